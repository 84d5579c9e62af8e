// The functions of a hive that a node's storage workers need: whether the log of a replica continues, and where.
import type { LogRecord } from '../../../cluster/ports.ts'

/** The progress of a replica: its last record, in the log that begins at `log`. */
export type ReplicaPosition = Readonly<{ log: number; offset: number }>

export interface OtherReplicas {
  /** Called when the log no longer has the next record of a shard. True: the shard is copied from another node. False: no node has it, and the gap is skipped. */
  isCopiedAnew(shard: number): boolean
  /** Whether the log that begins at this offset is the one that the hive writes to now. */
  isInUse(shard: number, log: number): boolean
  /**
   * Called when the servers have lost a replica's log or its end, or when this log is no longer in use. Resolves with the position where the replica continues, in the same log
   * or in a new one; null if it can't, because other replicas have continued with other records: then the replica is replaced.
   */
  continueLog(shard: number, replica: ReplicaPosition): Promise<ReplicaPosition | null>
  /** Whether this replica was created from the records that the log still contains, while nodes with more are unavailable. */
  isPartial(shard: number): boolean
  /** Whether records of a shard may be applied later, because another node acknowledges them to their writers and answers queries. */
  mayWait(shard: number): boolean
  /** Records that a replica has received from this offset on, also before this start: the servers may have lost them. Never throws. */
  received(shard: number, from: number): AsyncIterable<LogRecord>
  /** A snapshot of a replica has all records up to this offset. */
  saved(shard: number, offset: number): void
}
