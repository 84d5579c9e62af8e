import type { SubjectRecord } from '../../../protocols/bus/blind-spot-records.ts'

/**
 * One round of the periodic checks for blind spots: its time, and the settings that all checks share. A blind spot is a
 * fault that keeps alerts from firing or being delivered. A subject is something that is watched, such as a job, and
 * its record is what the nodes know about it.
 */
export type Round = Readonly<{
  nowMs: number
  /** --query.lookback-delta. What is missing for less than this is still visible to rules. */
  lookbackMs: number
  /** --blind-spots.expect-after: how long something must have been present before its absence counts as a fault. */
  expectAfterMs: number
  /** The same for a target of an agent that is no pod. */
  expectTargetAfterMs: number
  /**
   * False for a while after a start, a freeze or a partition, until senders and service discovery have caught up. The
   * absence of something means nothing then.
   */
  isSteady: boolean
  /**
   * Whether this node may end a record because it does not know the subject. The nodes of a hive may have different
   * configurations, and some parts of a configuration arrive after the start.
   */
  mayForget: (record: SubjectRecord) => boolean
}>
