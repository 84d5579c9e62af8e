// Runs queries in a storage worker, from text to JSON. A single worker gets a query as one request. Otherwise one worker coordinates: it
// plans the query, hands out its leaves (the parts that read samples) stage by stage, and evaluates the rest on their results.
//
//   main ─queryStart─▶ coordinator ─leaves─▶ main ─runLeaves─▶ every worker ─results─▶ main ─queryProvide─▶ coordinator ─▶ … ─▶ response
import type { WorkerState, WorkerResponse, Handlers, RequestContext } from '../storage-shard/worker/state.ts'
import { PromhiveError } from '../../src/base/errors.ts'
import type { SharedPages } from '../../src/base/shared-pages.ts'
import type { Histogram } from '../../src/model/histogram.ts'
import type { Expr } from '../../src/promql/ast.ts'
import {
  Budget,
  Evaluation,
  sampledLeaves,
  leafSteps,
  leavesSteps,
  packLeafResult,
  plan,
  unpackLeafResult,
  vectorSamplesOf,
  withoutSteps,
  type HiddenSteps,
  type Leaf,
  type Plan,
  type QueryResult,
  type QueryValue,
  type Steps,
} from '../../src/promql/engine.ts'
import { parseExpr, printProblem } from '../../src/promql/parse/parse.ts'
import { queryValueSteps } from '../../src/promql/result-json.ts'
import type { ReadView } from '../../src/tsdb/head/read-view.ts'
import { remotePart } from '../remote-read/series-part.ts'
import { mergedSource, type SeriesPart } from '../../src/tsdb/query/merged-source.ts'
import { WrittenResponse } from '../storage-shard/worker/written-response.ts'
import type {
  CostResponse,
  LeavesRequest,
  QueryRequest,
  QueryResponse,
  SampleCounts,
  StageResponse,
  VectorResponse,
} from './query-protocol.ts'
import { writeCost, writeStats } from './stats-json.ts'

/** Limit of warnings, and of infos, in a response. */
const annotationsMax = 10

type Timing = { startedMs: number; preparedMs: number; evaluatedMs: number }
type Coordinated = {
  request: QueryRequest
  planned: Plan
  evaluation: Evaluation
  budget: Budget
  stage: number
  timing: Timing
  context: RequestContext
  /** Steps that are left out of the response, because samples are missing. */
  hidden: HiddenSteps
}

export type QueryOperation = 'query' | 'queryStart' | 'runLeaves' | 'queryProvide' | 'queryDrop'

export function queryRequests({ head, blocks, hinted, pages, setup, shards: own }: WorkerState): Handlers<QueryOperation> {
  const coordinated = new Map<number, Coordinated>()
  let nextId = 1
  const sourceOf = (
    view: ReadView,
    { shards }: RequestContext,
    more: readonly SeriesPart[] = [],
    fromMs?: number,
  ): ReturnType<typeof mergedSource> =>
    mergedSource(head, () => [...more, ...blocks.parts(shards), ...hinted.parts(shards)], {
      view,
      shards,
      ...(fromMs !== undefined && { fromMs }),
    })
  return {
    *query(request, context) {
      const timing = { startedMs: context.monotonicMs(), preparedMs: 0, evaluatedMs: 0 }
      const planned = planOf(request)
      timing.preparedMs = context.monotonicMs()
      const view = head.views.open()
      const budget = budgetOf(request, context, view)
      const evaluation = new Evaluation(planned, budget)
      try {
        if (request.form === 'cost') {
          const source = sourceOf(view, context)
          for (const [i, leaf] of sampledLeaves(planned).entries()) evaluation.count(i, [yield* leafSteps(leaf, source, budget)])
          return { body: costResponse(request, evaluation, timing, context) }
        }
        yield* leavesSteps(planned, evaluation, sourceOf(view, context), budget)
      } finally {
        view.close()
      }
      const result = yield* evaluation.resultSteps()
      timing.evaluatedMs = context.monotonicMs()
      return yield* responseSteps(request, result, timing, budget, context, pages)
    },
    *queryStart(request, context) {
      const timing = { startedMs: context.monotonicMs(), preparedMs: 0, evaluatedMs: 0 }
      const planned = planOf(request)
      timing.preparedMs = context.monotonicMs()
      const budget = budgetOf(request, context, null, () => started.context)
      const started: Coordinated = {
        request,
        planned,
        evaluation: new Evaluation(planned, budget),
        budget,
        stage: 0,
        timing,
        context,
        hidden: [],
      }
      const id = nextId++
      coordinated.set(id, started)
      return yield* nextSteps(id, started, context)
    },
    *runLeaves({ leaves, request, remote, localFromMs }, context) {
      const view = head.views.open()
      try {
        const budget = budgetOf(request, context, view)
        const { shards } = context
        const isMeant = (shard: number): boolean => own.has(shard) && (shards === null || shards[shard] === 1)
        const local = sourceOf(view, context)
        const packed: ReturnType<typeof packLeafResult>[] = []
        for (const [i, leaf] of leaves.entries()) {
          const elsewhere = remote?.[i] ?? []
          const source =
            elsewhere.length === 0 ? local : sourceOf(view, context, [remotePart(elsewhere, setup.shardsTotal, isMeant)], localFromMs?.[i])
          packed.push(packLeafResult(yield* leafSteps(leaf, source, budget)))
          if (budget.takePause()) yield
        }
        return { body: packed.map(({ message }) => message), transfer: packed.flatMap(({ transfer }) => transfer) }
      } finally {
        view.close()
      }
    },
    *queryProvide({ id, results, hidden = [] }, context) {
      const going = coordinated.get(id)
      if (going === undefined) throw new Error(`BUG: query ${id} is not known`)
      going.context = context
      const isEstimate = going.request.form === 'cost'
      const leaves = isEstimate ? going.planned.leaves.keys() : going.planned.stages[going.stage]!
      for (const [i, leaf] of Array.from(leaves).entries()) {
        going.budget.poll()
        if (going.budget.takePause()) yield
        const ofLeaf = results.map((of) => unpackLeafResult(of[i]!))
        if (isEstimate) going.evaluation.count(leaf, ofLeaf)
        else going.evaluation.provide(leaf, ofLeaf)
      }
      going.stage++
      going.hidden = [...going.hidden, ...hidden]
      return yield* nextSteps(id, going, context)
    },
    queryDrop({ id }) {
      coordinated.delete(id)
      return { body: null }
    },
  }

  /** Returns the leaves of the next stage, or the response. */
  function* nextSteps(
    id: number,
    { request, planned, evaluation, budget, stage, timing, hidden }: Coordinated,
    context: RequestContext,
  ): Steps<WorkerResponse<StageResponse>> {
    if (request.form === 'cost') {
      if (stage === 0 && planned.leaves.length > 0) return { body: { kind: 'leaves', id, leaves: sampledLeaves(planned) } }
      coordinated.delete(id)
      return { body: { kind: 'answer', answer: costResponse(request, evaluation, timing, context) } }
    }
    const leaves = planned.stages[stage]
    if (leaves !== undefined) {
      return { body: { kind: 'leaves', id, leaves: leaves.map((leaf): Leaf => evaluation.leaf(leaf)) } }
    }
    coordinated.delete(id)
    const whole = yield* evaluation.resultSteps()
    const result = { ...whole, value: withoutSteps(whole.value, hidden) }
    timing.evaluatedMs = context.monotonicMs()
    const { body, transfer } = yield* responseSteps(request, result, timing, budget, context, pages)
    return {
      body: { kind: 'answer', answer: body },
      ...(transfer === undefined ? {} : { transfer }),
    }
  }
}

/**
 * @param view the query's view of the data; null if the query reads none.
 * @param asking returns the current request of a query that spans several. Cancelling that request cancels the work.
 */
function budgetOf(
  { samplesMax, seriesMax, samplesReadMax, timeoutMs }: LeavesRequest['request'],
  context: RequestContext,
  view: ReadView | null,
  asking = (): RequestContext => context,
): Budget {
  const { monotonicMs } = context
  const freeze = (): void => view?.freeze()
  return new Budget({
    samplesMax,
    seriesMax,
    samplesReadMax,
    deadlineMs: monotonicMs() + timeoutMs,
    nowMs: monotonicMs,
    isCanceled: () => asking().cancelled(),
    pause: () => asking().pause(freeze),
  })
}

function costResponse(request: QueryRequest, evaluation: Evaluation, timing: Timing, context: RequestContext): CostResponse {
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

/** Caches syntax trees, because dashboards and rules repeat the same queries. The oldest are removed first. */
const trees = new Map<string, Expr>()
const treesMax = 256

function planOf(request: QueryRequest): Plan {
  const { query, promql } = request
  const key = `${Number(promql.experimentalFunctions)}${Number(promql.binopFillModifiers)}${query}`
  let expr = trees.get(key)
  if (expr === undefined) {
    const parsed = parseExpr(query, promql)
    if (parsed.expr === null || parsed.problems.length > 0)
      throw new PromhiveError('PROMQL_PARSE', printProblem(query, parsed.problems[0]!))
    expr = parsed.expr
    if (trees.size >= treesMax) trees.delete(trees.keys().next().value!)
    if (query.length < 4096) trees.set(key, expr)
  }
  return plan(expr, {
    startMs: request.startMs,
    endMs: request.endMs,
    stepMs: request.stepMs,
    lookbackMs: request.lookbackMs,
    defaultSubqueryStepMs: request.defaultSubqueryStepMs,
    features: promql,
  })
}

function* responseSteps(
  request: QueryRequest,
  result: QueryResult,
  timing: Timing,
  budget: Budget,
  context: RequestContext,
  pages: SharedPages,
): Steps<WorkerResponse<QueryResponse | VectorResponse>> {
  const { warnings, infos } = result.annotations.print(request.query, annotationsMax)
  const prepareMs = timing.preparedMs - timing.startedMs
  const evalMs = timing.evaluatedMs - timing.preparedMs
  if (request.form === 'vector') {
    const { value } = result
    if (value.kind !== 'vector' && value.kind !== 'scalar')
      throw new PromhiveError('PROMQL_EXECUTION', 'rule result is not a vector or scalar')
    const samples = vectorSamplesOf(value)
    const histograms = samples.map(({ histogram }) => histogram)
    const body: VectorResponse = {
      labels: samples.map(({ labels }) => labels),
      values: Float64Array.from(samples, ({ value: number }) => number),
      histograms: histograms.some((histogram: Histogram | null) => histogram !== null) ? histograms : null,
      warnings: [...warnings, ...infos],
      prepareMs,
      evalMs,
      sortMs: 0,
      samples: sampleCounts(request, result),
    }
    return { body }
  }
  const { value, truncated } = limited(result.value, request.limit)
  const samples = sampleCounts(request, result)
  const written = new WrittenResponse(pages)
  let finished = false
  try {
    const { out } = written
    yield* queryValueSteps(value, out, budget, request.form === 'columns')
    const sortMs = context.monotonicMs() - timing.evaluatedMs
    if (request.stats !== 'none' || request.estimate !== null) {
      // Removes the closing brace, to append members to the object
      out.unwriteByte()
      if (request.stats !== 'none') writeStats(out, result.stats, { queuedMs: request.queuedMs, prepareMs, evalMs, sortMs }, request)
      if (request.estimate !== null) writeCost(out, request.estimate, result.stats)
      out.byte(125)
    }
    const { data, transfer } = written.finish()
    finished = true
    const body: QueryResponse = { data, truncated, warnings, infos, prepareMs, evalMs, sortMs, samples }
    return { body, transfer }
  } finally {
    if (!finished) written.drop()
  }
}

function sampleCounts({ stats: asked, promql }: QueryRequest, { stats }: QueryResult): SampleCounts {
  const perStep = asked === 'all' && promql.perStepStats
  return {
    total: stats.totalQueryableSamples,
    read: stats.samplesRead,
    peak: stats.peakSamples,
    series: stats.seriesTouched,
    perStep: perStep ? { total: stats.totalQueryableSamplesPerStep, read: stats.samplesReadPerStep } : null,
  }
}

/** Limits a result to `limit` series. */
function limited(value: QueryValue, limit: number): { value: QueryValue; truncated: boolean } {
  if (limit <= 0) return { value, truncated: false }
  switch (value.kind) {
    case 'vector':
      if (value.vector.length <= limit) break
      return { value: { ...value, vector: { ...value.vector, length: limit } }, truncated: true }
    case 'matrix':
      if (value.order.length <= limit) break
      return { value: { ...value, order: value.order.subarray(0, limit) }, truncated: true }
    case 'samples':
      if (value.series.length <= limit) break
      return { value: { ...value, series: value.series.slice(0, limit) }, truncated: true }
    case 'scalar':
    case 'string':
      break
  }
  return { value, truncated: false }
}
