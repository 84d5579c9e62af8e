// Runs queries in a storage worker, from text to JSON. A single worker gets a query as one request. Otherwise one
// worker coordinates: it plans the query, hands out its leaves (the parts that read samples) stage by stage, and
// evaluates the rest on their results.
//
//   main ─queryStart─▶ coordinator ─leaves─▶ main ─runLeaves─▶ every worker ─results─▶ main ─queryProvide─▶ coordinator ─▶ … ─▶ response
//
// Functions named `…Steps` are generators, which yield so that the worker can do other work. A batch is several queries
// of rules that share their requests. A request's `form` selects the response: `json` or `columns` for clients,
// `vector` for rules, `cost` for an estimate, and `plan` for an explanation.
//
// A leaf stops early if its series are sparse: most have samples at only a few steps. A survey then estimates the sizes
// of all leaves, and the query starts again, divided into slices of time that need less memory.
//
// A range query that was asked before evaluates only its newest steps, and reuses the others. It starts again with more
// steps if older ones turn out to have changed (reuse/query-reuse.ts).
import type { WorkerState, WorkerResponse, Handlers, RequestContext } from '../shards/worker/state.ts'
import type { Changes } from '../../../protocols/http/changes.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import type { MemoryAccount } from '../../core/base/query-memory/account.ts'
import { copiedBytes } from '../../core/base/query-memory/estimate.ts'
import type { Histogram } from '../../core/model/histogram.ts'
import {
  Budget,
  Evaluation,
  LeafSchedule,
  sampledLeaves,
  leafSteps,
  leavesSteps,
  narrowableSeries,
  Narrowing,
  unpackedBytes,
  packLeafResult,
  pushdownSteps,
  unpackLeafResult,
  vectorSamplesOf,
  withoutSteps,
  type HiddenSteps,
  type Leaf,
  type PackedLeafResult,
  type Plan,
  type QueryResult,
  type QueryValue,
} from '../../promql/engine.ts'
import { overlaid } from '../../promql/leaf/overlay.ts'
import { notingCoverage } from '../../promql/leaf/windows.ts'
import { stoppingIfSparse, surveyedSliceCount, surveyLeaves } from '../../promql/plan/slicing.ts'
import type { Steps } from '../../core/base/steps.ts'
import { queryValueSteps } from '../../promql/result-json.ts'
import { freeVector } from '../../promql/vector.ts'
import type { ReadView } from '../tsdb/head/read-view.ts'
import { flatPart } from './remote-read/flat-series.ts'
import { remotePart } from './remote-read/series-part.ts'
import type { SeriesSource } from '../../core/model/samples.ts'
import type { SeriesPart } from '../tsdb/query/merged-source.ts'
import { storedSeries } from '../shards/worker/readable-series.ts'
import type {
  CostResponse,
  FinalResponse,
  LeavesResponse,
  LeafOverlay,
  LeavesRequest,
  ProvideRequest,
  QueryRequest,
  ReportedLeafResult,
  ResponsePiece,
  StageResponse,
  VectorResponse,
} from '../shards/shared/query-protocol.ts'
import { changesJsonSteps, changesSteps } from './changes-query.ts'
import { Explanation } from './explanation.ts'
import { writeCost, writeStats } from './stats-json.ts'
import { ResponseWriter } from './response-writer.ts'
import type { SharedPages } from '../../core/base/memory/shared-pages.ts'
import { compareLabels, withoutLabels } from '../../core/model/labels.ts'
import { withDefaults } from '../../promql/external-labels.ts'
import { affecting, refuseLosses } from '../shards/shared/losses.ts'
import { msgpackCodec } from '../../../protocols/msgpack.ts'
import { planOf } from './query-plans.ts'
import { plainResults } from '../shards/shared/query-protocol.ts'
import type { ReadScope } from '../shards/worker/change-log.ts'
import { QueryReuse } from './reuse/query-reuse.ts'
import { seriesCount } from './reuse/series-count.ts'
import type { StepCache } from './reuse/step-cache.ts'
import { labelTextBytes, limited, sampleCounts } from './result-sizes.ts'
import { costOf } from './rule-vectors.ts'

/** A response shows at most this many warnings and this many infos. A further entry says how many are omitted. */
const annotationsMax = 10
/** Larger results of leaves are not encoded, because their columns are cheaper to transfer than to copy. */
const encodedBytesMax = 4 << 20
const closeBrace = 125
const codec = msgpackCodec()

type Timing = { startedMs: number; preparedMs: number; evaluatedMs: number }
/**
 * A query that this worker evaluates. It may span several requests: one for each stage, and one for each piece of the
 * response.
 */
type QueryState = {
  /** Identifies its memory reservation. Only the queries of one batch have the same id. */
  id: number
  request: QueryRequest
  planned: Plan
  evaluation: Evaluation
  budget: Budget
  memory: MemoryAccount
  /** The memory to which the response is written. */
  pages: SharedPages
  /** Chooses the leaves of each stage. Null if the query does not run in stages, or is only a cost estimate. */
  schedule: LeafSchedule | null
  /** Lets one side of a join add a matcher to the other side's selector, so that it reads less. Null if not allowed. */
  narrowing: Narrowing | null
  /** Null unless the form is `plan`. */
  explanation: Explanation | null
  timing: Timing
  /** The current request. Cancelling it cancels the work. */
  context: RequestContext
  /** Steps that are left out of the response, because samples are missing. */
  hidden: HiddenSteps
  /** Null until a JSON response begins. `queryMore` fetches its further pieces. */
  writer: ResponseWriter | null
  /** Whether another request for this query will follow. */
  continues: boolean
  /** The number of its leaves in the current stage. */
  staged: number
  /** The sparsity that a leaf measured when it stopped early. Null unless the query waits for the survey. */
  stoppedSparsity: number | null
  /** Null unless the request may reuse steps. */
  reuse: QueryReuse | null
  /** In a batch: this query's result, which is kept until the other queries have finished. */
  vector?: VectorResponse
}

export type QueryOperation = 'query' | 'queryStart' | 'runLeaves' | 'queryProvide' | 'queryMore' | 'queryDrop'

/** Runs the leaves of one stage on this worker's shards. */
function* stageSteps(
  state: WorkerState,
  { leaves, starts, mayEncode, request, remote, flat, localFromMs, isolation, changes }: LeavesRequest,
  context: RequestContext,
): Steps<WorkerResponse<LeavesResponse>> {
  const { head, blocks, queried, recent } = state
  // The view of the head hides the appends that some shard has yet to apply (`isolation`). Hints are samples that
  // their writers have sent directly to this replica while NATS is down, and that the log has yet to deliver
  const hidden = recent.capsOf(isolation)
  const view = head.views.open(hidden)
  const hints = state.hinted.openParts(context.shards, isolation)
  // Only for a query that may reuse steps: `endRead` returns a report of what has changed since its previous request
  const endRead =
    changes && state.changes.beginRead({ shards: context.shards, hidden, hints: hints.parts }, changes.since)
  const sourceOf = (more: readonly SeriesPart[] = [], fromMs = -Infinity): SeriesSource =>
    storedSeries(state, { view, shards: context.shards, fromMs, hints: hints.parts }, more)
  try {
    let budget = budgetOf(request, context.memory, view, context)
    // Selects, by their hashes, the series of other servers that belong to this worker's shards
    const { total, isMeant } = blocks.hashFilter(context.shards)
    const local = sourceOf()
    const packed: ReturnType<typeof packLeafResult>[] = []
    for (const [i, leaf] of leaves.entries()) {
      // `starts` has the first leaf of each query in a batch, and each query has its own limits
      if (i > 0 && starts?.includes(i)) budget = budgetOf(request, context.memory, view, context)
      // Record which metrics are in use. A search for changes does not count: it also reads metrics that nobody needs
      if (leaf.comparison === undefined) queried.queried(leaf.matchers)
      // Series of other servers come with the request: as chunks in `flat`, or as samples in `remote`
      const elsewhere = flat?.[i]?.map((series) => flatPart(series, total, isMeant)) ?? []
      if (remote?.[i]?.length) elsewhere.push(remotePart(remote[i], total, isMeant))
      // Before `localFromMs`, only the other servers' samples are used
      const source = elsewhere.length === 0 ? local : sourceOf(elsewhere, localFromMs?.[i])
      // The caller uses `coverage` to find the steps that may lack samples
      const coverage = leaf.notesCoverage === true ? new Uint8Array(leaf.grid.steps) : null
      const plain = yield* leafSteps(leaf, coverage === null ? source : notingCoverage(source, leaf, coverage), budget)
      // Apply the joins and label functions that the coordinator has pushed down to the shards
      const result = yield* pushdownSteps(leaf, plain, budget)
      if (leaf.checksNarrowing === true) result.isNarrowable = narrowableSeries(leaf, source, budget) !== null
      packed.push(packLeafResult(coverage === null ? result : { ...result, coverage }))
      if (budget.takePause()) yield
    }

    // Small results are encoded as one buffer, which only the coordinator decodes. Results with `coverage` are not,
    // because they are read on their way to the coordinator
    const messages: ReportedLeafResult[] = packed.map(({ message }) => message)
    if (endRead !== undefined)
      messages[0] = { ...messages[0]!, report: { ...seriesCount(changes!, local, budget), ...endRead() } }
    if (
      mayEncode === true &&
      context.memory.usedBytes < encodedBytesMax &&
      leaves.every((leaf) => leaf.notesCoverage !== true)
    ) {
      const bytes = new Uint8Array(codec.pack(messages))
      budget.reserve(bytes.length)
      return { body: bytes, transfer: [bytes.buffer] }
    }

    // Columns are transferred to the main thread, but labels and raw samples are copied
    for (const { message } of packed) budget.reserve(copiedBytes(message.labels) + copiedBytes(message.result.raw))
    return { body: messages, transfer: packed.flatMap(({ transfer }) => transfer) }
  } finally {
    hints.close()
    view.close()
  }
}

/** The worker's handlers. `query` runs a whole query or batch here; `queryDrop` ends a query that was abandoned. */
export function queryRequests(state: WorkerState, keptSteps: StepCache): Handlers<QueryOperation> {
  const { head, pages, queryMemory, queried, recent } = state
  /** Queries that wait for their next request: single ones, and batches. */
  const waiting = new Map<number, readonly QueryState[]>()
  return {
    *query(request, context) {
      const vectors: VectorResponse[] = []
      const hidden = recent.capsOf(request.isolation)
      const view = head.views.open(hidden)
      const hints = state.hinted.openParts(context.shards, request.isolation)
      try {
        for (const one of requestsOf(request)) {
          const query = begin(one, context, view)
          const response = yield* serve(
            [query],
            wholeSteps(query, view, { shards: context.shards, hidden, hints: hints.parts }),
          )
          if (request.batch === undefined) return response
          vectors.push(response.body as VectorResponse)
          if (query.budget.takePause()) yield
        }
        return { body: { vectors } }
      } finally {
        hints.close()
        view.close()
      }
    },
    queryStart(request, context) {
      const queries = requestsOf(request).map((one) => begin(one, context, null))
      const { form } = request
      // A cost estimate needs no schedule: it has one stage, which reads a few series of each leaf
      for (const query of form === 'cost' ? [] : queries) query.schedule = scheduleOf(query)
      return serve(queries, nextSteps(queries, form === 'cost' ? sampledLeaves(queries[0]!.planned) : []))
    },
    runLeaves: (request, context) => stageSteps(state, request, context),
    queryProvide({ id, results, overlays = [], hidden = [], isPlain = false }, context) {
      const queries = resume(id, context)
      for (const query of queries) query.hidden = [...query.hidden, ...hidden]
      for (const { reuse } of queries) reuse?.noteStage(plainResults(results), { isPlain })
      return serve(queries, provideSteps(queries, results, overlays))
    },
    queryMore({ id }, context) {
      const queries = resume(id, context)
      return serve(queries, pieceSteps(queries[0]!))
    },
    queryDrop({ id }) {
      waiting.get(id)?.forEach(end)
      waiting.delete(id)
      return { body: null }
    },
  }

  /** Plans a query and opens its memory account. `view` is null for a coordinator, which reads no samples itself. */
  function begin(request: QueryRequest, context: RequestContext, view: ReadView | null): QueryState {
    const timing = { startedMs: context.monotonicMs(), preparedMs: 0, evaluatedMs: 0 }
    const poll = (): void => checkPlanning(request, context, timing)
    const whole = planOf(request, poll)
    const reuse = request.reuseKey === undefined ? null : new QueryReuse(keptSteps, request.reuseKey, request, whole)
    const evaluated = evaluatedPart({ request, reuse })
    const planned = sliceable(request, evaluated === request ? whole : planOf(evaluated, poll))
    timing.preparedMs = context.monotonicMs()
    const id = context.reservation
    const memory = queryMemory.open(id)
    const budget = budgetOf(afterPlanning(request, timing), memory, view, context, () => query.context)
    const evaluation = new Evaluation(planned, budget)
    const explanation = request.form === 'plan' ? new Explanation(planned, request.query) : null
    const query: QueryState = {
      id,
      request,
      planned,
      evaluation,
      budget,
      memory,
      pages,
      schedule: null,
      narrowing: narrowingOf(request, planned, evaluation, budget),
      explanation,
      timing,
      context,
      hidden: [],
      writer: null,
      continues: false,
      staged: 0,
      stoppedSparsity: null,
      reuse,
    }
    return query
  }

  function resume(id: number, context: RequestContext): readonly QueryState[] {
    const queries = waiting.get(id)
    if (queries === undefined)
      throw new PromhiveError('UNAVAILABLE', 'cannot continue the query: its storage worker has been restarted')
    waiting.delete(id)
    for (const query of queries) Object.assign(query, { context, continues: false })
    return queries
  }

  /** Runs one request of a query. Afterwards the query waits for its next request, or has ended. */
  function* serve<T>(queries: readonly QueryState[], steps: Steps<T>): Steps<T> {
    try {
      return yield* steps
    } finally {
      if (queries[0]!.continues) waiting.set(queries[0]!.id, queries)
      else queries.forEach(end)
    }
  }

  function end({ writer, memory, reuse }: QueryState): void {
    reuse?.close()
    writer?.drop()
    memory.close()
  }

  /** Evaluates a query whose series are all in this worker. */
  function* wholeSteps(query: QueryState, view: ReadView, scope: ReadScope): Steps<WorkerResponse<FinalResponse>> {
    const { request, planned, budget, timing, context, reuse } = query
    const changes = reuse?.changesRequest
    const endRead = changes && state.changes.beginRead(scope, changes.since)
    const source = storedSeries(state, { view, shards: scope.shards, hints: scope.hints })
    for (const { leaf } of planned.leaves) if (leaf.comparison === undefined) queried.queried(leaf.matchers)
    if (request.form === 'cost') {
      const { evaluation } = query
      for (const [i, leaf] of sampledLeaves(planned).entries())
        evaluation.count(i, [yield* leafSteps(leaf, source, budget)])
      return { body: costResponse(request, evaluation, timing, context) }
    }

    // Fail if the storage has lost samples in the range. The caller then repeats the query in stages, with warnings
    const throwIfSamplesLost = (): void =>
      refuseLosses(
        affecting(
          state.manifests.losses,
          query.planned.leaves.map(({ leaf }) => leaf),
        ),
      )

    let result: QueryResult | Changes | null = null
    while (result === null) {
      throwIfSamplesLost()
      // `slices` is null unless a leaf has stopped at sparse series
      const slices = yield* leavesSteps(query.planned, query.evaluation, source, budget, query.narrowing)
      if (slices !== null) {
        restartInSlices(query, slices)
        yield* leavesSteps(query.planned, query.evaluation, source, budget, query.narrowing)
      }
      throwIfSamplesLost()
      if (endRead !== undefined)
        reuse!.noteRead({ ...seriesCount(reuse!.changesRequest!, source, budget), ...endRead() })
      // All samples have been read, unless further queries of the batch or another attempt need the view
      if (request.batch === undefined && reuse?.isPartial !== true) view.close()
      result = yield* resultSteps(query)
    }
    if (request.batch === undefined) view.close()
    return yield* responseSteps(query, result)
  }
}

function scheduleOf({ planned, evaluation, budget, narrowing, request }: QueryState): LeafSchedule {
  const { pushdownFromMs = Infinity } = request
  return new LeafSchedule(planned, evaluation, budget, { pushdownFromMs, narrowing })
}

/** Null if the query shows its statistics, or has limits of query-cost: both must count what Prometheus reads. */
function narrowingOf(request: QueryRequest, plan: Plan, evaluation: Evaluation, budget: Budget): Narrowing | null {
  const { stats, estimate, seriesMax, samplesReadMax } = request
  const isCounted = stats !== 'none' || estimate !== null || seriesMax > 0 || samplesReadMax > 0
  return isCounted ? null : new Narrowing(plan, evaluation, budget)
}

/**
 * Lets the query be divided into slices of time (src/promql/plan/slicing.ts), unless it has limits of query-cost, or
 * reads a bucket or a remote server: each slice would count its series, and send its requests, again.
 */
function sliceable({ form, seriesMax, samplesReadMax, pushdownFromMs = -Infinity }: QueryRequest, plan: Plan): Plan {
  if (form === 'cost' || form === 'plan' || seriesMax > 0 || samplesReadMax > 0) return plan
  // From `pushdownFromMs` on, only the shards are read
  return plan.leaves.every(({ leaf }) => leaf.startMs >= pushdownFromMs) ? stoppingIfSparse(plan) : plan
}

/** The request without the steps that it reuses. */
function evaluatedPart({ request, reuse }: Pick<QueryState, 'request' | 'reuse'>): QueryRequest {
  return reuse?.isPartial === true ? { ...request, startMs: reuse.startMs } : request
}

/** Starts again after a leaf has stopped at sparse series. */
function restartInSlices(query: QueryState, slices: number): void {
  restart(
    query,
    planOf(evaluatedPart(query), () => query.budget.poll(), slices),
  )
}

/** Discards what the query has evaluated. */
function restart(query: QueryState, plan: Plan): void {
  const { budget } = query
  query.planned = plan
  query.stoppedSparsity = null
  query.evaluation = new Evaluation(query.planned, budget)
  query.narrowing = narrowingOf(query.request, query.planned, query.evaluation, budget)
  query.schedule &&= scheduleOf(query)
  // The discarded samples and their memory no longer count
  budget.give(budget.current)
  query.evaluation.settleMemory()
}

function requestsOf(request: QueryRequest): QueryRequest[] {
  return request.batch?.map((query) => ({ ...request, query })) ?? [request]
}

/** Divides a stage's results among the queries, in the order of their leaves, and begins the next stage. */
function* provideSteps(
  queries: readonly QueryState[],
  results: ProvideRequest['results'],
  overlays: LeafOverlay[],
): Steps<WorkerResponse<StageResponse>> {
  // `splice` empties the request's lists, so that merged results can be garbage-collected before the request ends
  const lists = results
    .splice(0)
    .map((one) => (one instanceof Uint8Array ? (codec.unpack(one) as PackedLeafResult[]) : [...one]))
  for (const query of queries.filter(({ staged }) => staged > 0)) {
    yield* mergeSteps(
      query,
      lists.map((list) => list.splice(0, query.staged)),
      overlays.splice(0, query.staged),
    )
    query.evaluation.settleMemory()
  }
  return yield* nextSteps(queries, [])
}

/**
 * Gives a stage's results to the query.
 * @param results by worker, then by leaf.
 * @param overlays by leaf: results from the bucket, which replace some steps.
 */
function* mergeSteps(query: QueryState, results: PackedLeafResult[][], overlays: LeafOverlay[]): Steps<void> {
  const all = results.flat().map(({ result }) => result)
  // If a leaf stops at sparse series, the next stage is a survey, after which the query starts again
  if (query.stoppedSparsity !== null)
    return restartInSlices(query, surveyedSliceCount(query.planned, query.stoppedSparsity, all, query.budget))
  query.stoppedSparsity = all.find(({ sparsity }) => sparsity !== undefined)?.sparsity ?? null
  if (query.stoppedSparsity !== null) return

  const { schedule, explanation, evaluation, budget } = query
  for (const packed of [...results.flat(), ...overlays.flatMap((overlay) => overlay.results)])
    budget.reserve(unpackedBytes(packed))
  explanation?.noteStage(results.length)
  for (const i of (schedule?.stage ?? query.planned.leaves).keys()) {
    budget.poll()
    if (budget.takePause()) yield
    const packed = results.map((of) => of[i]!)
    const overlay = overlays[i]
    explanation?.noteRun(schedule!.stage[i]!, packed.length, [...packed, ...(overlay?.results ?? [])])
    const local = packed.map(unpackLeafResult)
    const ofLeaf = overlay === undefined ? local : overlaid(local, overlay.steps, overlay.results.map(unpackLeafResult))
    // A cost estimate needs only the statistics
    if (schedule === null) evaluation.count(i, ofLeaf)
    else schedule.provide(i, ofLeaf)
  }
  results.length = overlays.length = 0
}

/**
 * Returns the leaves of the next stage, or the response.
 * @param sampled for an estimate, the leaves that have yet to run.
 */
function* nextSteps(queries: readonly QueryState[], sampled: readonly Leaf[]): Steps<WorkerResponse<StageResponse>> {
  const leaves: Leaf[] = []
  const starts: number[] = []
  for (const query of queries.filter(({ vector }) => vector === undefined)) {
    const { request, evaluation, timing, context } = query
    const { own, result } = query.schedule === null ? { own: sampled, result: null } : yield* stageOf(query)
    query.staged = own.length
    starts.push(leaves.length)
    for (const leaf of own) leaves.push(leaf)
    if (own.length > 0) continue
    // This query needs no more leaves
    const response =
      result === null
        ? { body: costResponse(request, evaluation, timing, context) }
        : yield* responseSteps(query, result)
    if (request.batch === undefined) return { ...response, body: { kind: 'answer', answer: response.body } }
    query.vector = response.body as VectorResponse
  }

  const first = queries[0]!
  first.continues = leaves.length > 0
  if (first.continues)
    return { body: { kind: 'leaves', id: first.id, leaves, starts, changes: first.reuse?.changesRequest } }

  // The queries of a batch have waited for each other, so its time is divided by their costs
  const vectors = queries.map(({ vector }) => vector!)
  const msPerCost =
    (first.context.monotonicMs() - first.timing.preparedMs) /
    vectors.reduce((sum, { samples }) => sum + costOf(samples), 0)
  return {
    body: {
      kind: 'answer',
      answer: { vectors: vectors.map((one) => ({ ...one, evalMs: costOf(one.samples) * msPerCost })) },
    },
  }
}

/** The query's `own` leaves for the next stage. If it needs no more, its result. */
function* stageOf(query: QueryState): Steps<Readonly<{ own: readonly Leaf[]; result: QueryResult | Changes | null }>> {
  for (;;) {
    const own = query.stoppedSparsity === null ? yield* query.schedule!.nextSteps() : surveyLeaves(query.planned)
    if (own.length > 0) return { own, result: null }
    const result = yield* resultSteps(query)
    if (result !== null) return { own, result }
  }
}

/** Evaluates the rest of a query whose leaves have been provided. Null if it has started again, with more steps. */
function* resultSteps(query: QueryState): Steps<QueryResult | Changes | null> {
  const { evaluation, reuse, budget } = query
  const { ranking } = query.request
  if (ranking !== undefined) return yield* changesSteps(query.request, ranking, evaluation.leafResults, budget)
  if (reuse === null) return yield* evaluation.resultSteps()
  const result = yield* reuse.resultSteps(evaluation, budget)
  if (result === null)
    restart(
      query,
      sliceable(
        query.request,
        planOf(evaluatedPart(query), () => budget.poll()),
      ),
    )
  return result
}

/**
 * @param view the query's view of the data; null if the query reads none.
 * @param currentRequest returns the current request of a query that spans several.
 */
function budgetOf(
  { samplesMax, seriesMax, samplesReadMax, timeoutMs }: LeavesRequest['request'],
  memory: MemoryAccount,
  view: ReadView | null,
  context: RequestContext,
  currentRequest = (): RequestContext => context,
): Budget {
  const { monotonicMs } = context
  // The worker applies records during a pause. Freezing the view hides their samples from the query
  const freeze = (): void => view?.freeze()
  return new Budget({
    samplesMax,
    seriesMax,
    samplesReadMax,
    memory,
    deadlineMs: monotonicMs() + timeoutMs,
    nowMs: monotonicMs,
    isCanceled: () => currentRequest().cancelled(),
    pause: () => currentRequest().pause(freeze),
  })
}

function costResponse(
  request: QueryRequest,
  evaluation: Evaluation,
  timing: Timing,
  context: RequestContext,
): CostResponse {
  const { cost } = evaluation
  const samples = { total: 0, read: cost.samplesRead, peak: 0, series: cost.seriesTouched, perStep: null }
  const warnings = /\binfo\s*\(/.test(request.query)
    ? ['query cost estimate is incomplete: info() selects additional series at runtime']
    : []
  return {
    cost,
    warnings,
    prepareMs: timing.preparedMs - timing.startedMs,
    evalMs: context.monotonicMs() - timing.preparedMs,
    sortMs: 0,
    samples,
  }
}

/** Subtracts the time of planning from the request's timeout. */
function afterPlanning(request: QueryRequest, { startedMs, preparedMs }: Timing): QueryRequest {
  return { ...request, timeoutMs: request.timeoutMs - (preparedMs - startedMs) }
}

function checkPlanning({ timeoutMs }: QueryRequest, context: RequestContext, { startedMs }: Timing): void {
  if (context.cancelled()) throw new PromhiveError('QUERY_CANCELED', 'query was canceled in query preparation')
  if (context.monotonicMs() - startedMs >= timeoutMs)
    throw new PromhiveError('QUERY_TIMEOUT', 'query timed out in query preparation')
}

/** Returns the response to a query, or the first piece of it. */
function* responseSteps(query: QueryState, whole: QueryResult | Changes): Steps<WorkerResponse<FinalResponse>> {
  // Only the result of "what changed" has this field
  if ('compared' in whole) return yield* rankingResponseSteps(query, whole)

  const { request, timing, memory, pages, context, reuse } = query
  const result = { ...whole, value: withoutSteps(labelledSamples(whole.value, query), query.hidden) }
  timing.evaluatedMs = context.monotonicMs()
  const { warnings, infos } = result.annotations.print(request.query, annotationsMax)
  const prepareMs = timing.preparedMs - timing.startedMs
  const evalMs = timing.evaluatedMs - timing.preparedMs

  if (query.explanation !== null) {
    const explained = query.explanation.result(query.schedule?.tasks ?? [], query.narrowing?.matchers)
    const plan = JSON.stringify({ ...explained, reuse: reuse?.explanation })
    return { body: { plan, warnings, prepareMs, evalMs, sortMs: 0, samples: sampleCounts(request, result) } }
  }

  if (request.form === 'vector')
    return { body: vectorResponse(query, result, { warnings: [...warnings, ...infos], prepareMs, evalMs }) }

  const { value, truncated } = limited(result.value, request.limit)
  const samples = sampleCounts(request, result)
  const isStreamed = request.isStreamed === true
  // A stream lasts as long as its client needs, and cannot be refused halfway. So it gets a budget without limits
  const unlimited = { ...request, samplesMax: Infinity, timeoutMs: Infinity }
  const budget = isStreamed ? budgetOf(unlimited, memory, null, context, () => query.context) : query.budget
  const sortMs = (): number => context.monotonicMs() - timing.evaluatedMs
  query.writer = new ResponseWriter(pages, budget, memory, isStreamed, function* (out) {
    yield* queryValueSteps(value, out, budget, request.form === 'columns')
    // Free the columns now: a large result would otherwise stay until the next full garbage collection
    if (value.kind === 'matrix') freeVector(value.vector)
    if (request.stats === 'none' && request.estimate === null) return
    // Removes the closing brace, to append members to the object
    out.unwriteByte()
    const timings = { queuedMs: request.queuedMs, prepareMs, evalMs, sortMs: sortMs() }
    if (request.stats !== 'none') writeStats(out, result.stats, timings, request)
    if (request.estimate !== null) writeCost(out, request.estimate, result.stats)
    out.byte(closeBrace)
  })

  // Checks the size of the labels against the original budget, while the response can still be refused
  if (isStreamed) query.budget.answerBytes(labelTextBytes(value))
  const piece = yield* pieceSteps(query)
  const body = { ...piece.body, truncated, warnings, infos, prepareMs, evalMs, sortMs: sortMs(), samples }
  return { ...piece, body: reuse === null ? body : { ...body, reuse: reuse.outcome } }
}

/** The response to "what changed", which is not streamed. */
function* rankingResponseSteps(query: QueryState, changes: Changes): Steps<WorkerResponse<FinalResponse>> {
  const { evaluation, budget, timing, memory, pages, context } = query
  const { seriesTouched: series, samplesRead: read } = evaluation.cost
  const samples = { total: read, read, peak: budget.peak, series, perStep: null }
  const prepareMs = timing.preparedMs - timing.startedMs
  const evalMs = context.monotonicMs() - timing.preparedMs

  const isStreamed = false
  query.writer = new ResponseWriter(pages, budget, memory, isStreamed, (out) => changesJsonSteps(changes, out, budget))
  const piece = yield* pieceSteps(query)
  const body = { ...piece.body, truncated: false, warnings: [], infos: [], prepareMs, evalMs, sortMs: 0, samples }
  return { ...piece, body }
}

/** The response to the query of a rule. */
function vectorResponse(
  { request, memory }: QueryState,
  result: QueryResult,
  { warnings, prepareMs, evalMs }: Pick<VectorResponse, 'warnings' | 'prepareMs' | 'evalMs'>,
): VectorResponse {
  const { value } = result
  if (value.kind !== 'vector' && value.kind !== 'scalar')
    throw new PromhiveError('PROMQL_EXECUTION', 'rule result is not a vector or scalar')
  // Reserves memory for the samples as objects, and for the copy of the labels that the rule gets
  if (value.kind === 'vector') memory.reserve(value.vector.length * 100 + copiedBytes(value.vector.labels))
  const samples = vectorSamplesOf(value)
  const histograms = samples.map(({ histogram }) => histogram)
  return {
    labels: samples.map(({ labels }) => labels),
    values: Float64Array.from(samples, ({ value: number }) => number),
    histograms: histograms.some((histogram: Histogram | null) => histogram !== null) ? histograms : null,
    warnings,
    prepareMs,
    evalMs,
    sortMs: 0,
    samples: sampleCounts(request, result),
  }
}

/**
 * Adds the external labels to the result of a bare range selector. No label function can add them to a range vector.
 */
function labelledSamples(value: QueryValue, { request: { external }, planned }: QueryState): QueryValue {
  if (external === undefined || value.kind !== 'samples' || planned.leaves[0]?.leaf.work.kind !== 'raw') return value
  const shown = withoutLabels(external.labels, new Set(external.hidden))
  const series = value.series.map((one) => ({ ...one, labels: withDefaults(one.labels, shown) }))
  return { ...value, series: series.sort((a, b) => compareLabels(a.labels, b.labels)) }
}

function* pieceSteps(query: QueryState): Steps<WorkerResponse<ResponsePiece>> {
  const piece = yield* query.writer!.nextPiece()
  query.continues = !piece.body.isLast
  return piece
}
