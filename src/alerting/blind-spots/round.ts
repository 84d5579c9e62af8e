import type { SubjectRecord } from '../../../protocols/bus/blind-spot-records.ts'

/** One round of the periodic checks for blind spots: its time, and the settings that all checks share. */
export type Round = Readonly<{
  nowMs: number
  /** --query.lookback-delta. What is missing for less than this is still visible to rules. */
  lookbackMs: number
  /** --blind-spots.expect-after */
  expectAfterMs: number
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
