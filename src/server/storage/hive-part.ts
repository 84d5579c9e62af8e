// The interface through which a node's storage uses its hive. ../hive/member-storage.ts implements it.
//
// Terms:
//   publisher    one run of a node's appender. Its id has the node's number, and an epoch that grows at each start
//   sequence     the number that a publisher gives to each of its records
//   ref          a number that stands for a series in records, after the publisher has announced the labels once
//   ack          a replica's message that it has applied a publisher's record
//   dense block  a block in Promhive's own, smaller format
import type { HiveRemoteWriteDependencies } from '../../replication/sending/remote-write.ts'
import type { RetentionInHive } from '../../storage/retention/maintenance.ts'
import type { RuleAgreement } from '../../storage/retention/rules/rule-retention.ts'
import type { RemoteWrite } from '../../storage/remote-write/manager.ts'
import type { UnstoredPeers } from '../../replication/reading/unstored-peers.ts'
import type { SelectOnNode } from '../../storage/unstored/queryable.ts'
import type { LogAppender, RecordLog } from '../../storage/shards/main/appender.ts'
import type { SeriesHolders } from '../../storage/shards/shared/operations.ts'
import type { OtherReplicas } from '../../storage/shards/main/other-replicas.ts'
import type { ReadableLog, StorageWorkers } from '../../storage/shards/main/workers.ts'
import type { Offset, ShardId } from '../../core/model/ids.ts'
import type { Layout } from '../../storage/data-directory/layout.ts'

/**
 * The functions that differ in a hive: all nodes share the log, this node has replicas of some shards,
 * and other nodes answer for the others.
 */
export interface HivePart extends RetentionInHive {
  /** Decides how a replica continues after its log was trimmed, lost or replaced. */
  readonly recovery: OtherReplicas
  /** Lets the nodes agree on their retention rules. */
  readonly retentionRules: RuleAgreement
  /** The identity of the hive. */
  readonly id: string
  /** Called before any block is opened. @param previous the layout of the last run. */
  prepareBlocks(previous: Pick<Layout, 'hive' | 'needs'>): void
  /** The current number of shards. */
  readonly shards: number
  /** The number of shards before any split. */
  readonly firstShards: number
  /** Keeps releases that cannot read dense blocks from joining the hive. Throws UNAVAILABLE. */
  allowDenseBlocks(): Promise<void>
  /** The shards of which this node has replicas. */
  readonly held: readonly ShardId[]
  /** Resolves when the start and end of the logs are known, or when they are found to be unavailable. */
  openLog(): Promise<ReadableLog & RecordLog>
  /**
   * Returns this run's publisher id, which is higher than all earlier ones of this node.
   * @param newestEpoch the highest epoch that is found in this node's shards.
   */
  publisher(newestEpoch: number, wasCleanShutdown: boolean): number
  /** The sequence of the oldest record that this node may have to send to a shard again. */
  resendsFrom(shard: ShardId): number
  /**
   * Called if a replica does not know which series this node's refs stand for: the node then announces them again
   * before the next record.
   */
  announceAgain(shard: ShardId): void
  /** Why received samples should be sent again later; null if the hive keeps up with them. */
  whyOverloaded(): string | null
  /**
   * Called before appends to an unresponsive shard succeed without an ack. While shards split, this spools their
   * records, that is, keeps them on this node's disk, because they may have to be sent to a new shard too.
   */
  beforeUnacked(shard: ShardId): Promise<void>
  /** Whether the hive has fewer shards than it is meant to have. */
  isSplitting(): boolean
  /** Called for each append of remote write or OTLP. */
  noteReceivedWrite(): void
  /** Why scrapes, or other writes, are refused at present; null if they are accepted. */
  refusal(isScrape: boolean): string | null
  /** The memory for the series of one shard; null while a member runs a release without series limits. */
  shardHeadBytes(shard: ShardId): number | null
  /** Whether all members admit the remaining buckets of a classic histogram at a series limit. */
  completesHistograms(): boolean
  /** Whether all members accept a sender's backlog up to the age that a record states. */
  acceptsLongBacklogs(): boolean
  /** The log rejects larger records. */
  readonly recordBytesMax: number
  /**
   * Called when a replica on this node has applied a record.
   * @param refusals the samples that the replica has rejected; null if none.
   * @param modulus the replica has the series whose hash, modulo this number, is `shard`.
   */
  applied(shard: ShardId, offset: Offset, refusals: Uint32Array | null, publisher: number, modulus: number): void
  /**
   * Called when all existing data is open: from then on, this node takes part in the hive. Returns access to all
   * series.
   * @param limitBytes the size above which retention deletes old samples; 0 if there is no limit.
   */
  opened(
    workers: StorageWorkers,
    appender: LogAppender,
    wasCleanShutdown: boolean,
    limitBytes: () => number,
  ): SeriesHolders
  /** Lets the rules of other nodes read the samples that this one has only in memory. Returns access to theirs. */
  shareUnstored(select: SelectOnNode): Pick<UnstoredPeers, 'list'>
  /** Starts outgoing remote write. The nodes of the hive divide the sending among them. */
  remoteWrite(workers: StorageWorkers, deps: RemoteWriteOfHive): Pick<RemoteWrite, 'apply' | 'stop'>
  stop(): void
}

export type RemoteWriteOfHive = Pick<HiveRemoteWriteDependencies, 'remoteWrite' | 'allMetadata'>
