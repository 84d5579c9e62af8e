// A preview of what retention rules remove from the disk of one server or node. The rules are either those of its
// file, or others that a user is trying out. A rule says how long the series that match a selector are kept. All other
// series have the general retention (--storage.tsdb.retention.time).

export type RuleRemoval = Readonly<{
  atMs: number
  /** The samples before this time are removed. */
  untilMs: number
  series: number
  bytes: number
}>

/** Sizes are estimates. */
export type RulePreview = Readonly<{
  /** The selector; '' for all series. Null for the series without a rule, which have the general retention. */
  match: string | null
  /** How long the samples are kept; null without a limit. */
  timeMs: number | null
  /** The largest number of series that were stored for any one time. */
  series: number
  bytes: number
  oldestMs: number | null
  /** The space that its blocks will take at the present growth; null if they grow without a limit. */
  neededBytes: number | null
  /** The next removal; null if there will be none, or while something keeps the rules from acting. */
  next: RuleRemoval | null
}>
