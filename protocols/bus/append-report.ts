// What each node reports at the start of a query, so that the query sees each append whole or not at all
// (src/storage/shards/shared/isolation.ts).
//
// An append, such as one scrape, is divided into a record for each shard, and is unfinished until all shards have
// applied their parts. A publisher is one run of a writing node, and a sequence is its number for a record.
import type { ShardId } from '../../src/core/model/ids.ts'

/** Identifies a record that its writer still keeps, usually in its spool: on its own disk, while the log is down. */
export type SpooledId = Readonly<{ shard: ShardId; publisher: number; sequence: number }>

/** The entries [from, to) of a record. Its histograms are numbered after its floats. */
export type EntryRange = [shard: number, sequence: number, from: number, to: number]

/** The samples of one publisher that a query must not see. */
export type HiddenAppends = Readonly<{
  publisher: number
  /** By shard: all records after this sequence are hidden. */
  sequences: readonly number[]
  /** The entries of unfinished appends, which are hidden too. */
  unfinished: readonly EntryRange[]
  /** The newest record of each shard whose appends have stopped waiting for its ack. Releases up to 0.5 omit it. */
  unacked?: readonly (readonly [shard: number, sequence: number])[]
  /**
   * Whether the publisher has so many spooled records that replicas may lack them for long. Releases up to 0.6 omit it.
   */
  hasBacklog?: boolean
  /**
   * The node's newest records that it has acknowledged to clients, and that replicas may lack. Missing if there are
   * none, and in releases up to 0.8.
   */
  unapplied?: readonly SpooledId[]
}>

/**
 * One node's part of a read index: the offsets that replicas must have applied before they answer the query.
 * `offsets`: by shard, the newest record that the node has written or, as the leader, knows of.
 * `led`: the shards for which the node has all acknowledged records.
 * `revision`: the revision of the hive's table for which both hold.
 */
export type ShardProgress = Readonly<{ revision: number; offsets: readonly number[]; led: readonly number[] }>

/** Release 0.3 sends no `progress`. */
export type AppendReport = HiddenAppends & Readonly<{ progress?: ShardProgress | null | undefined }>
