// What the log feeder (log-feeder.ts) needs from the rest of a hive, mainly to recover a replica whose log is
// truncated, lost or replaced. A log is identified by its first offset.
import type { LogReadFailure, LogRecord } from '../../../../cluster/ports.ts'
import { isLaterLog } from '../../../../protocols/bus/cluster-table.ts'
import type { Offset, ShardId } from '../../../core/model/ids.ts'

/** The progress of a replica: its last record, in the log that begins at `log`. */
export type ReplicaPosition = Readonly<{ log: Offset; offset: Offset }>

/**
 * Whether a replica cannot continue reading because its log was lost or replaced, and not merely trimmed or damaged.
 */
export function isLogLost(
  others: OtherReplicas,
  shard: ShardId,
  { log, offset }: ReplicaPosition,
  failure: LogReadFailure,
): boolean {
  // `regressed`: the log ends before records that were already applied
  if (failure.kind === 'regressed') return true
  // `truncated`: the next record is gone
  if (failure.kind !== 'truncated') return false

  // A new partial replica starts at the beginning of the log, however many records have been trimmed since
  const hasNoRecordYet = offset < log
  if (hasNoRecordYet && others.isPartial(shard) && others.isCurrentLog(shard, log)) return false

  // `failure.first` is the first offset that NATS has. A log that replaces a lost one begins at a far higher offset
  return isLaterLog(failure.first, offset + 1)
}

export interface OtherReplicas {
  /**
   * Called when the log no longer has a shard's next record. Returns true if the shard will be copied from another
   * node, and false if no node has it, in which case the gap is skipped.
   */
  replaceIfPossible(shard: ShardId): boolean
  /** Whether NATS fails to respond for a shard's log. Never rejects. */
  isLogDown(shard: ShardId): Promise<boolean>
  /** Whether the log that begins at this offset is the one that the hive writes to now. */
  isCurrentLog(shard: ShardId, log: Offset): boolean
  /** Whether this log is expected to end, because NATS is being moved to other servers. */
  isRetiredLog(shard: ShardId, log: Offset): boolean
  /**
   * Called when NATS has lost a replica's log or its tail, or when that log is no longer in use. Resolves with the
   * position from which the replica continues, in the same log or a new one. Null means that it has diverged from the
   * other replicas and will be replaced.
   * @param isDropped whether the replica has been dropped meanwhile. Its position is then meaningless, and the recovery
   * must end.
   */
  continueLog(shard: ShardId, replica: ReplicaPosition, isDropped: () => boolean): Promise<ReplicaPosition | null>
  /**
   * Whether this is a partial replica: built only from what the log still contains, while the in-sync replicas are
   * down.
   */
  isPartial(shard: ShardId): boolean
  /** Whether the table of the hive has this shard. A split creates the new shard's replicas before it is listed. */
  isListed(shard: ShardId): boolean
  /** Whether this node is copying or dropping its replica of a shard. */
  isMoving(shard: ShardId): boolean
  /** Called after each failed attempt of a replica to split. */
  cannotSplit(shard: ShardId): void
  /** Called when a replica has split. */
  hasSplit(): void
  /** Whether applying a shard's records may be deferred, because another node acks them and serves its queries. */
  mayWait(shard: ShardId): boolean
  /**
   * Reads this node's on-disk copy of the records it received, from an offset on, in case NATS has lost them. Never
   * throws.
   */
  received(shard: ShardId, from: Offset): AsyncIterable<LogRecord>
  /** Called when a replica's snapshot covers all records up to this offset. */
  saved(shard: ShardId, offset: Offset): void
}
