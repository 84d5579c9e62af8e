// The functions through which rules read the storage. The server or tool that runs the rules provides them.
import type { Span } from '../../core/base/span.ts'
import type { Histogram } from '../../core/model/histogram.ts'
import type { Labels } from '../../core/model/labels.ts'
import type { Matcher } from '../../core/model/matcher.ts'
import type { Requester } from '../../core/model/usage/requester.ts'
import type { TimedSamples } from './samples.ts'

/** An instant vector in columns. Sample i has `histograms[i]` where that is not null, else `values[i]`. */
export type QueryVector = Readonly<{
  labels: readonly Labels[]
  values: Float64Array
  histograms?: readonly (Histogram | null)[]
  /** Warnings and infos of the query. */
  warnings: readonly string[]
  /**
   * Which samples could not be read, in sentences, so that existing series may be missing from the result. Absent: the
   * result is complete.
   */
  lacks?: readonly string[]
  /** While senders are refused: the values of `instance` that are known to lack none of their samples. */
  completeInstances?: ReadonlySet<string> | undefined
  /** An estimate of the query's work, in series. Unlike its duration, it does not depend on the load or the network. */
  cost?: number
  /** Whether the query would have succeeded in a batch (`BatchFunction`). */
  canBatch?: boolean
}>
/** `durationMs` is the query's share of the time of its batch. */
export type BatchedVector = QueryVector & Readonly<{ cost: number; durationMs: number }>

/** The origin of a query, as the query log shows it. */
export type QueryOrigin = (
  | Readonly<{ httpRequest: Readonly<{ clientIP: string; method: string; path: string }> }>
  | Readonly<{ ruleGroup: Readonly<{ file: string; name: string }> }>
) &
  // These fields are not logged
  Readonly<{
    /** The span that the query belongs to, if it is traced. */
    span?: Span | null
    /** Results of the query's rule group that the storage does not have yet. */
    unsynced?: readonly TimedSamples[]
    /** The client to whose costs the query counts. */
    requester?: Requester | undefined
  }>

/**
 * Runs an instant query over local and remote storage. A scalar result comes back as one sample without labels; a
 * string or matrix result is refused with "rule result is not a vector or scalar".
 * Throws PromhiveError as the engine does (QUERY_CANCELED when `signal` is aborted).
 * @param scope restricts all series that the query reads.
 */
export type QueryFunction = (
  expr: string,
  timeMs: number,
  signal: AbortSignal,
  origin?: QueryOrigin,
  scope?: readonly Matcher[],
) => Promise<QueryVector>

/**
 * Runs several queries as one. Resolves with no vectors if any of them fails, reads a bucket, or gets a warning from a
 * source.
 */
export type BatchFunction = (
  exprs: readonly string[],
  timeMs: number,
  signal: AbortSignal,
  origin: QueryOrigin,
  scope?: readonly Matcher[],
) => Promise<readonly BatchedVector[]>

/** The last float sample of each series, staleness markers included, in columns. */
export type LastSamples = Readonly<{
  labels: readonly Labels[]
  times: Float64Array
  values: Float64Array
  /** Why series may be missing; absent if none is. */
  lacks?: readonly string[]
}>

/**
 * The newest float sample (staleness markers included) of every series that matches, within the closed range. Rules use
 * it to read back what they have written, such as ALERTS_FOR_STATE after a start.
 */
export type SelectLastFunction = (
  matchers: readonly Matcher[],
  startMs: number,
  endMs: number,
  signal: AbortSignal,
  scope?: readonly Matcher[],
) => Promise<LastSamples>
