// The request and the result of an election between the two servers of an HA pair (src/ingest/ha-pairs/election/).
// Both scrape the same targets and send them by remote write. For each target and time, one is elected as the leader.

/**
 * Describes the samples that one remote-write request has of one target from one server. The combination of a target
 * and a server is called a source.
 */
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
  /** One series of the source. Its samples show the scrape interval, and its rank which servers send equal series. */
  probe: Probe | null
  /** Whether these samples have waited for so long that the leader is no longer expected to send any for `times`. */
  isOverdue: boolean
  /**
   * The last result for this source, as the node that has received the samples knows it. It lets an election continue
   * after a restart, or on another node.
   */
  known?: Timeline | undefined
}>

/** Of a source's series, the one with the lowest rank. The rank is a hash of a series' labels, and lowest for `up`. */
export type Probe = Readonly<{ rank: number; times: number[]; values: number[] }>

/** A period in which one server is the leader: from its first elected scrape to its last, inclusive. */
export type Term = { readonly replica: string; fromMs: number; toMs: number }

/** The result of an election: which server is the leader for a target at which times. */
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
