// What each node reports to a query that begins, so that the query sees no part of an append
// (src/storage/shared/isolation.ts).

/** The entries [from, to) of a record. Its histograms are numbered after its floats. */
export type EntryRange = [shard: number, sequence: number, from: number, to: number]

/** What a query does not see of one publisher: `unfinished`, and by shard all records after `sequences`. */
export type HiddenAppends = Readonly<{
  publisher: number
  sequences: readonly number[]
  unfinished: readonly EntryRange[]
  /** The newest record of each shard whose appends have stopped waiting for its ack. Releases up to 0.5 omit it. */
  unacked?: readonly (readonly [shard: number, sequence: number])[]
  /**
   * Whether the publisher has so many spooled records that replicas may lack them for long. Releases up to 0.6 omit it.
   */
  hasBacklog?: boolean
}>

/** One node's part of a read index. `led`: the shards for which it has all acknowledged records. */
export type ShardProgress = Readonly<{ revision: number; offsets: readonly number[]; led: readonly number[] }>

/** Release 0.3 sends no `progress`. */
export type AppendReport = HiddenAppends & Readonly<{ progress?: ShardProgress | null | undefined }>
