// Lets a query see each scrape, write request and rule result either whole or not at all. Such an append is divided
// among shards, which apply their parts at different moments, and a query reads them at different moments too. It could
// then find a new series without the staleness marker of its predecessor, or the buckets of a histogram from two
// scrapes.
//
//   query begins ─▶ each publisher lists its unfinished appends ─▶ all stages carry the lists ─▶ workers hide these and all later appends
//                   (main/unfinished-appends.ts)                                                 (worker/recent-samples.ts)
//
// An append is finished when all shards have applied it, so an acknowledged sample is never hidden. Waiting for
// unfinished appends instead would make each query as slow as the slowest disk, and would not keep out those that begin
// between two stages.
import type { HiddenAppends } from '../../../../protocols/bus/append-report.ts'
import type { SpooledId } from '../../../../protocols/bus/peer-message.ts'
import type { NodeId } from '../../../core/model/ids.ts'

/** What a query must not see, for each publisher (a node's appender). Nothing is hidden for unlisted publishers. */
export type Isolation = readonly HiddenAppends[]

/**
 * The maximum time for which a sample is hidden after it was applied. A shard that hangs therefore delays the samples
 * of other shards only briefly.
 */
export const hiddenMsMax = 5_000
/**
 * The same limit in a hive. It is higher, because an append may wait five seconds for an ack, and a query another five
 * for a replica, before either falls back to another route.
 */
export const hiveHiddenMsMax = 15_000

/**
 * Lets a follower answer a query without asking NATS for the end of the log, like the read index of Raft. A shard's
 * leader is the replica that acks its records, and the other replicas are followers.
 */
export type ReadIndex = Readonly<{
  /** The index holds only for this revision of the hive's table. */
  revision: number
  /** By shard, the newest record that the leader had applied or any node had written when the query began. */
  offsets: readonly number[]
  /** By shard, the node that vouches for the offset. */
  leaders: readonly (number | undefined)[]
}>

/**
 * For each node that has responded: the newest records whose writes it has acknowledged, and that replicas may lack.
 */
export type UnappliedByNode = ReadonlyMap<NodeId, readonly SpooledId[]>

/** What a query of a hive must see. Only a healthy hive has an `index`. */
export type AcknowledgedWrites = Readonly<{ index?: ReadIndex | undefined; unapplied?: UnappliedByNode | undefined }>

/** What a query must not see, and in a hive what it must see. */
export type Visibility = AcknowledgedWrites & Readonly<{ isolation: Isolation }>
