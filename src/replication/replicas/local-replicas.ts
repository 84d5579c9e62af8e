// What the three parts that manage this node's replicas share:
//
//   shard-replicas.ts    keeps the state of each replica, and selects its next work
//   replica-work.ts      creates and replaces replicas
//   replica-dropper.ts   deletes them
import type { Membership } from '../../../actors/membership/membership.ts'
import type { LifeCycle } from '../../../actors/runtime/life-cycle.ts'
import type { SharedLog } from '../../../cluster/ports.ts'
import type { Logger } from '../../core/base/logger.ts'
import type { NodeId, Offset, ShardId } from '../../core/model/ids.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { StorageWorkers } from '../../storage/shards/main/workers.ts'
import type { DiskRoom } from '../disk/disk-room.ts'
import type { Peers } from '../peers/peers.ts'
import type { HiveLog } from '../writing/hive-log.ts'
import type { HandedOver } from './hand-over.ts'
import type { ReplicaFetcher } from './replica-fetcher.ts'
import type { Held, replicaMachine } from './replica-machine.ts'

export type ShardReplicasDependencies = Readonly<{
  workers: StorageWorkers
  membership: Membership
  hiveLog: HiveLog
  log: SharedLog
  fetcher: ReplicaFetcher
  /** Whether replicas fit on the disk: `admits` before a copy, and `fitsAfterCopy` after it. */
  diskRoom: Pick<DiskRoom, 'admits' | 'fitsAfterCopy'>
  /** Appends the samples that a replica received after an offset to the current log. */
  handOver: (shard: ShardId, offset: Offset, isWanted: () => boolean) => Promise<HandedOver>
  /**
   * Whether a replica that ends at this offset was restored from a snapshot and may lack later records that it had once
   * applied.
   */
  isTorn: (shard: ShardId, offset: Offset) => boolean
  peers: Pick<Peers, 'request'>
  clock: Clock
  logger: Logger
}>

export type Replica = {
  /** The state machine. Its state is the work that is running on the replica, or `idle`. */
  readonly life: LifeCycle<typeof replicaMachine>
  /**
   * Counts attempts to create, replace or drop the replica, so that a query can detect an attempt that began during its
   * read.
   */
  moves: number
  /** Counts how often the replica was dropped. */
  drops: number
  /** The replica cannot follow the shard's current log, and must be replaced. */
  isOutdated: boolean
  /** The samples that only this outdated replica had are in the current log. */
  isHandedOver: boolean
  /**
   * This node has seen the planner, which assigns replicas, prepare the replica's removal. So the replica was not
   * removed from the table while this node was down.
   */
  isRemovalPlanned: boolean
  /**
   * After a log is lost, the table lists the nodes that may have samples which the new log lacks: they owe these
   * samples. True while this node is removing itself from that list.
   */
  isClearingOwed: boolean
}

export type Work = Exclude<Replica['life']['state'], 'idle'>

/** The state of the replicas, which work must check again after each wait. */
export type LocalReplicas = Readonly<{
  replicaOf: (shard: ShardId) => Replica
  /**
   * What this node holds of the shard: nothing, or a replica. A `current` one follows the shard's current log, and an
   * `outdated` one cannot. A `former` one follows a replaced log or is splitting, and will become one of the two.
   */
  held: (shard: ShardId) => Held
  /** Whether the replica follows the shard's current log, and is not in the middle of a split. */
  matchesTable: (shard: ShardId) => boolean
  /** Whether an outdated replica must continue, because the shard has no better one. */
  isLastResort: (shard: ShardId) => boolean
  /** Whether a replica that the table does not list should be deleted. */
  mayDrop: (shard: ShardId) => boolean
  isStopped: () => boolean
}>

/** The nodes from which a shard can be copied: the other live nodes that the table lists with an in-sync replica. */
export function copySourcesOf(membership: Membership, shard: ShardId): NodeId[] {
  return membership.table.rows[shard]!.ready.filter((node) => node !== membership.number && membership.isAlive(node))
}
