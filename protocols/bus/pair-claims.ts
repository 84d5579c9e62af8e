// The request and the result of an election between the two servers of an HA pair (src/ingest/ha-pairs/election/).
// Both scrape the same targets and send them by remote write. For each target and time, one is elected as the leader.

/** Describes the samples that one remote-write request has of one target from one server (a source). */
export type Claim = Readonly<{
  /** The tenant's labels. */
  tenant: string
  /** A hash of the labels that identify the pair, such as `cluster` (src/ingest/ha-pairs/election/sources.ts). */
  site: number
  /** A hash of the labels that identify the target. */
  target: number
  /** Names the server of the pair that has sent the samples. */
  replica: string
  /** The distinct timestamps, ascending; at least one. */
  times: readonly number[]
  /** The newest of `times` that has a sample other than a staleness marker; null if there is none. */
  sampleMs: number | null
  /**
   * One series of the source: that with the lowest rank, which is a hash of its labels that puts `up` first. Its
   * samples show the scrape interval, and its rank shows which servers send equal series.
   */
  probe: Probe | null
  /** The samples have waited for so long that the leader is no longer expected to send its own for these times. */
  isOverdue: boolean
  /**
   * The last result that the receiver has for this source. It lets an election continue after a restart, or on another
   * node.
   */
  known?: Timeline | undefined
}>
export type Probe = Readonly<{ rank: number; times: number[]; values: number[] }>

/** The closed range from a server's first elected scrape to its last. */
export type Term = { readonly replica: string; fromMs: number; toMs: number }
export type Timeline = Readonly<{
  /** Sorted, and without overlaps. */
  terms: readonly Readonly<Term>[]
  /** The last ranges in which several scrapes in a row have failed. */
  failures: readonly Readonly<Term>[]
  /** The estimated scrape interval. */
  stepMs: number
  /** Whether the server has dropped the target. */
  hasEnded: boolean
}>
