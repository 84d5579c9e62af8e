// What retention rules do to the disk of one server or node: those of its file, or others that a user tries.

export type RuleRemoval = Readonly<{
  atMs: number
  /** The samples before this time go. */
  untilMs: number
  series: number
  bytes: number
}>

/** Sizes are estimates. */
export type RulePreview = Readonly<{
  /** The selector; '' for all series. Null for the series without a rule, which have the general retention. */
  match: string | null
  /** Null without a limit. */
  timeMs: number | null
  /** The most that were stored for one time. */
  series: number
  bytes: number
  oldestMs: number | null
  /** What its blocks will take at the present growth; null if they grow without a limit. */
  neededBytes: number | null
  /** What goes first; null if nothing will, or while the rules are held. */
  next: RuleRemoval | null
}>
