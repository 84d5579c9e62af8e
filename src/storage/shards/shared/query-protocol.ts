// The messages that the query service (query-service.ts) and the storage workers (worker-query.ts) exchange. A query is
// planned into leaves, which read samples and run in stages on all workers, and the rest, which one worker evaluates as
// the coordinator.
//
// The service sends a `QueryRequest` to the coordinator, and gets a `StageResponse`. While that has leaves, the service
// sends them to all workers (`LeavesRequest`), and returns their results to the coordinator (`ProvideRequest`).
import type { Histogram } from '../../../core/model/histogram.ts'
import type { Labels } from '../../../core/model/labels.ts'
import type { Matcher } from '../../../core/model/matcher.ts'
import type { PartialResponse } from '../../../../protocols/http/prometheus-responses.ts'
import type { PromqlFeatures } from '../../../promql/ast.ts'
import type { Comparison } from '../../../promql/changes/comparison.ts'
import type { ProfileOptions } from '../../../promql/changes/profiles.ts'
import type { ExtendedLeaf, HiddenSteps, PackedLeafResult, QueryCost } from '../../../promql/engine.ts'
import type { Isolation } from './isolation.ts'
import type { ChangesRequest, ReadReport, ReuseOutcome } from './reuse-protocol.ts'

/** A query for a storage worker. */
export type QueryRequest = Readonly<{
  query: string
  /**
   * With the form `vector`: queries that are evaluated in place of `query`, each with its own limits, and share their
   * stages.
   */
  batch?: readonly string[]
  /** With the form `json`: the response is a ranking of changes. `query` is then only for logs and lists. */
  ranking?: RankingRequest | undefined
  startMs: number
  endMs: number
  /** 0 for an instant query. */
  stepMs: number
  /**
   * The form of the result. `json` is the API's `data` as bytes, and `columns` is the same with a column for each
   * series of a range query. `vector` is for rules, `cost` is only an estimate, and `plan` evaluates the query to
   * report where its operations have run.
   */
  form: 'json' | 'columns' | 'vector' | 'cost' | 'plan'
  /** Limit of series in the response; 0 = none. */
  limit: number
  stats: 'none' | 'basic' | 'all'
  lookbackMs: number
  timeoutMs: number
  samplesMax: number
  /** Limits of series and samples that all selectors may read; 0 = none. */
  seriesMax: number
  samplesReadMax: number
  /** Estimated cost, which the response shows next to the actual cost. */
  estimate: QueryCost | null
  defaultSubqueryStepMs: number
  /**
   * Joins and label functions may run on the shards only with leaves that read no samples before this time, because
   * older samples may come from elsewhere, such as the bucket. Default: Infinity.
   */
  pushdownFromMs?: number
  promql: PromqlFeatures
  /** Matchers that restrict the query to a tenant's series. */
  scope?: readonly Matcher[] | undefined
  /**
   * External labels that the server's own series appear to have. Those named in `hidden` select series, but are not
   * shown.
   */
  external?: Readonly<{ labels: Labels; hidden: readonly string[] }> | undefined
  /** Time that the query has waited in the queue, for the statistics. */
  queuedMs: number
  /** Default: true. */
  partialResponse?: PartialResponse
  /** Whether a large response may end after its first piece, so that the rest has to be fetched with `queryMore`. */
  isStreamed?: boolean
  bucket?: BucketOptions
  /** Range queries with the same key may reuse each other's steps. Without a key, all steps are evaluated. */
  reuseKey?: string
  /** The unfinished appends, which the query must not see. */
  isolation?: Isolation
}>

/** A request for "what changed" (changes-query.ts). Without selectors, all series are compared. */
export type RankingRequest = Readonly<{
  selectors: readonly (readonly Matcher[])[]
  comparison: Comparison
  /** Whether similar series take one entry. */
  isGrouped: boolean
  profileOptions: ProfileOptions
  /** The series of these targets rank after all others. */
  lastTargets: readonly Readonly<{ job: string; instance: string }>[]
}>

/** How the history in object storage is read. */
export type BucketOptions = Readonly<{
  /** The labels that tell the servers of an HA pair apart. With an empty list, their series are not merged. */
  replicaLabels?: readonly string[]
  /** The coarsest resolution of downsampled blocks that may be read, in ms. */
  resolution?: number | 'auto'
  /** By default, a rule reads the series of other servers only with selectors that ask for them. */
  isRule?: boolean
  /** In a trial beside a Prometheus (`promhive try`): reads only the samples of that Prometheus. */
  isComparison?: boolean
}>

/** What a query has read. `perStep` is set if it was requested and promql-per-step-stats is on. */
export type SampleCounts = Readonly<{
  /** Counts a sample once for each step whose range has it, whereas `read` counts it only when it is new. */
  total: number
  read: number
  /** The most samples in memory at once. */
  peak: number
  series: number
  perStep: Readonly<{ total: Float64Array; read: Float64Array }> | null
}>

type Timings = Readonly<{
  prepareMs: number
  evalMs: number
  sortMs: number
  samples: SampleCounts
  /** Warnings about samples that could not be read; undefined if the result is complete. */
  lacks?: readonly string[]
}>
/** A piece of a response's bytes. Unless `isLast` is set, `queryMore` fetches the next one. */
export type ResponsePiece = Readonly<{ data: readonly Uint8Array[]; isLast: boolean }>
export type QueryResponse = Timings &
  ResponsePiece &
  Readonly<{ truncated: boolean; warnings: readonly string[]; infos: readonly string[]; reuse?: ReuseOutcome }>
/** The response for the form `cost`. */
export type CostResponse = Timings & Readonly<{ cost: QueryCost; warnings: readonly string[] }>
/** The response for the form `plan`: a QueryPlan (protocols/http/query-plan.ts) as JSON. */
export type PlanResponse = Timings & Readonly<{ plan: string; warnings: readonly string[] }>
export type VectorResponse = Timings &
  Readonly<{
    labels: readonly Labels[]
    values: Float64Array
    histograms: readonly (Histogram | null)[] | null
    warnings: readonly string[]
    /** Whether the query may run in a `batch`. False if a source had a warning, or the bucket was read. */
    canBatch?: boolean
    /** See `Read.completeInstances`. */
    completeInstances?: ReadonlySet<string>
  }>
export type BatchResponse = Readonly<{ vectors: readonly VectorResponse[] }>
export type FinalResponse = QueryResponse | VectorResponse | BatchResponse | CostResponse | PlanResponse

/** The leaves of one stage, which every worker runs. */
export type LeavesRequest = Readonly<{
  leaves: readonly ExtendedLeaf[]
  /** The query's limits: its budget. */
  request: Pick<QueryRequest, 'samplesMax' | 'seriesMax' | 'samplesReadMax' | 'timeoutMs'>
  isolation?: Isolation
  /** In a batch: the first leaf of each query, at which a new budget begins. */
  starts?: readonly number[]
  /** Whether the response may be MessagePack; see `LeavesResponse`. */
  mayEncode?: boolean
  /** Set if the query keeps or reuses steps. */
  changes?: ChangesRequest | undefined
  /** For each leaf, the series of other servers. */
  remote?: readonly (readonly RemoteColumns[])[]
  /** Like `remote`, but as chunks. Only trials (`promhive try`) set it, because nodes before 0.6 would ignore it. */
  flat?: readonly (readonly FlatSeries[])[]
  /**
   * For each leaf, the time from which the storage is used, because `remote` or `flat` has the earlier samples. It has
   * no effect on a leaf without such series.
   */
  localFromMs?: readonly number[]
}>

/**
 * A result for each leaf, or the same list as MessagePack. Main threads only pass results on, and one buffer costs them
 * far less than many small columns. Results with `coverage` (how far samples fill each step's window) are never
 * encoded.
 */
export type LeavesResponse = readonly ReportedLeafResult[] | Uint8Array

/** If the request has `changes`, the first result of each worker has a `report`. */
export type ReportedLeafResult = PackedLeafResult & Readonly<{ report?: ReadReport }>

/**
 * Many series in a few typed arrays. Series i has the `labelIds` from `labelStarts[i]` up to `labelStarts[i + 1]`, and
 * the chunks from `chunkStarts[i]` up to `chunkStarts[i + 1]`. An id is an index into `texts`.
 */
export type FlatSeries = Readonly<{
  texts: readonly string[]
  /** Label names and values, alternating. */
  labelIds: Uint32Array
  /** By series: the id of its metric name, and the hash of its labels. */
  nameIds: Uint32Array
  hashes: Uint32Array
  labelStarts: Uint32Array
  chunkStarts: Uint32Array
  /** Chunk k has the `bytes` from `byteStarts[k]` up to `byteStarts[k + 1]`. */
  chunks: Readonly<{
    encodings: Uint8Array
    minTimes: Float64Array
    maxTimes: Float64Array
    byteStarts: Uint32Array
    bytes: Uint8Array
  }>
  /** Samples outside of this closed range do not count, although the chunks may have some. */
  startMs: number
  endMs: number
}>

/** The samples of a series from outside this storage. */
export type RemoteColumns = Readonly<{
  labels: Labels
  times: Float64Array
  values: Float64Array
  histograms: readonly (Histogram | null)[] | null
  /** For each sample, the number of samples that it stands for; undefined or null: 1. */
  weights?: Float64Array | null
}>

/**
 * A leaf's results from the bucket. They replace the storage's results at the steps for which `steps` has a 1, and may
 * add series.
 */
export type LeafOverlay = Readonly<{ steps: Uint8Array; results: readonly PackedLeafResult[] }>

/** Gives the coordinator the results of a stage's leaves. */
export type ProvideRequest = Readonly<{
  /** Identifies the query in its coordinator, as given in the `StageResponse`. */
  id: number
  /** The response of each worker that ran the leaves. */
  results: LeavesResponse[]
  overlays?: LeafOverlay[]
  /** The steps for which some samples cannot be read. */
  hidden?: HiddenSteps
  /** True if no source has added a warning or an info so far, or has replaced or hidden steps. */
  isPlain?: boolean
}>

/** The coordinator's response after each stage: the leaves to run next, or the final result. */
export type StageResponse =
  | Readonly<{
      kind: 'leaves'
      id: number
      leaves: readonly ExtendedLeaf[]
      starts: readonly number[]
      changes?: ChangesRequest | undefined
    }>
  | Readonly<{ kind: 'answer'; answer: FinalResponse }>

/** Selects the responses that are not encoded as MessagePack. */
export function plainResults(responses: readonly LeavesResponse[]): (readonly ReportedLeafResult[])[] {
  return responses.flatMap((response) => (response instanceof Uint8Array ? [] : [response]))
}
