// The state of a server's retention rules (--storage.retention.file). A rule says how long some series are kept.
// Changed rules take effect only after a delay, so that a mistake can be corrected before it removes samples.

export type RetentionRuleData = Readonly<{
  /** The selector; '' for all series. */
  match: string
  /** How long their samples are kept. */
  timeMs: number
}>

/** Why samples stay for now. With `space`, `damage`, `busy` and `failure`, a block cannot be rewritten. */
export const retentionHoldReasons = [
  'members', // Other nodes of the hive are not ready for the rules
  'file', // The file differs from the loaded rules
  'clock', // The time is in doubt
  'sidecar', // A Thanos sidecar has yet to upload a block
  'space',
  'damage',
  'busy',
  'failure',
] as const
export type RetentionHoldReason = (typeof retentionHoldReasons)[number]

/** Why samples stay although their time has passed. */
export type RetentionHold = Readonly<{
  reason: RetentionHoldReason
  why: string
  /** How many blocks wait; null if the hold concerns all of them. The reason `file` only pauses the delay. */
  blocks: number | null
}>

/** Samples from `startMs` to `endMs` that a join, backfill, import or restore has added. */
export type RetentionArrival = Readonly<{
  startMs: number
  endMs: number
  /** Until then, the rules remove none of them. */
  untilMs: number
}>

export type RetentionRulesStatus = Readonly<{
  file: string
  /** The rules whose delay has passed; none before the first delay ends. */
  inForce: readonly RetentionRuleData[]
  /**
   * The rules of the file, if they differ. Until `untilMs`, a sample is removed only if both sets would remove it.
   * `untilMs` is postponed while the server is stopped, and while the delay is paused.
   */
  waiting: Readonly<{ rules: readonly RetentionRuleData[]; untilMs: number }> | null
  /** Added samples that are old enough for a rule to remove them. Sorted by `untilMs`. */
  arrivals: readonly RetentionArrival[]
  /** True while the file differs from the loaded rules, or the members of a hive have different ones. */
  isDelayPaused: boolean
  holds: readonly RetentionHold[]
  /**
   * Warnings about retention rules that match nothing, are hidden by an earlier one, or are shorter than a window that
   * an alerting or recording rule reads.
   */
  warnings: readonly string[]
  /** Blocks that may have series whose time has passed, including those that are held. */
  pendingBlocks: number
  /** Since the server started. A series counts once for each block. */
  removed: Readonly<{ series: number; bytes: number }>
}>
