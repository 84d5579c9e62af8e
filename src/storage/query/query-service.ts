// Admits the queries of this node, a limited number at a time and each with a deadline, and runs them in the storage
// workers, next to the data. With several workers, a hive, remote read or a bucket, a query runs in stages: its leaves
// (the parts that read samples) go to all sources (queryable.ts), and one worker combines their results.
//
//   query ─▶ memory (memory-queue.ts) ─▶ slot (query-slots.ts) ─▶ storage worker: parse, plan, evaluate ─▶ JSON
//
// That worker is the coordinator (worker-query.ts). A slot is the right to run, which limits the concurrency. A
// `Reservation` holds a query's memory, and is also the signal that cancels its work.
import type { QueryPlan } from '../../../protocols/http/query-plan.ts'
import { Cancel, type Cancellation } from '../../core/base/cancel.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { joinedColumns } from '../../core/base/grow-column.ts'
import { releasePages } from '../../core/base/memory/shared-pages.ts'
import type { Logger } from '../../core/base/logger.ts'
import type { Span } from '../../core/base/span.ts'
import type { MetricsRegistry } from '../../core/base/metrics.ts'
import type { Matcher } from '../../core/model/matcher.ts'
import type { Requester } from '../../core/model/usage/requester.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { PromqlFeatures } from '../../promql/ast.ts'
import { columnBuffers } from '../../promql/leaf/pack.ts'
import type { BatchedVector, LastSamples, QueryOrigin, QueryVector } from '../../alerting/rules/querying.ts'
import type { StorageWorkers } from '../shards/main/workers.ts'
import type { ActiveQueries } from './active-queries.ts'
import type { LoggedQuery, QueryLog } from './query-log.ts'
import { RunningQueries } from './running-queries.ts'
import { operations } from '../shards/shared/operations.ts'
import { lowerLimits, noCostLimits, type CostLimits } from './cost-limits.ts'
import { QueryCosts } from './costs/query-costs.ts'
import type { QueryCost } from '../../promql/engine.ts'
import type {
  BatchResponse,
  BucketOptions,
  CostResponse,
  FinalResponse,
  PlanResponse,
  ProvideRequest,
  QueryRequest,
  QueryResponse,
  SampleCounts,
  VectorResponse,
} from '../shards/shared/query-protocol.ts'
import { priorities, type Priority } from '../../core/base/query-memory/pool.ts'
import type { Reservation, ResponseHold } from '../../core/base/query-memory/reservation.ts'
import type { PartialResponse } from '../../../protocols/http/prometheus-responses.ts'
import { QueryMetrics } from './query-metrics.ts'
import { traceQuery } from './query-phases.ts'
import { QuerySlots } from './query-slots.ts'
import { responseStream } from './response-stream.ts'
import { Read, type Queryable } from './queryable.ts'
import { ReuseControl, workerOfKey } from './reuse/reuse-control.ts'
import { withScope } from './scoped-queryable.ts'
import type { Visibility } from '../shards/shared/isolation.ts'
import { TenantSlots, type TenantQuota } from './tenant-slots.ts'
import { plainResults } from '../shards/shared/query-protocol.ts'
import { vectorOf } from './rule-vectors.ts'
import { withUnsynced } from './unsynced-queryable.ts'

export type QueryServiceOptions = Readonly<{
  /** The storage workers of this node. One of them coordinates a query. */
  workers: StorageWorkers
  /** All sources of samples. */
  queryable: Queryable
  /** Adds the samples that only rules may read; default: there are none. */
  forRules?: (inner: Queryable) => Queryable
  /**
   * Returns the unfinished appends that a new query must not see, and in a hive its read index: the offsets that
   * replicas must have applied. Only a rule passes its timestamp. Default: nothing is hidden.
   */
  isolation?: (ruleTimeMs?: number) => Promise<Visibility>
  clock: Clock
  logger: Logger
  metrics: MetricsRegistry
  log: QueryLog
  /** Records running queries in a file. Each query needs one of the file's slots, which limits the concurrency. */
  active: ActiveQueries
  promql: PromqlFeatures
  timeoutMs: number
  concurrencyMax: number
  samplesMax: number
  lookbackMs: number
  /** Whether range queries may reuse the steps of earlier ones. Default: false. */
  reusesSteps?: boolean
  /** `global.evaluation_interval`: the default step of subqueries. */
  evaluationIntervalMs: () => number
  /** The limits of the configuration; null if the feature query-cost is off. */
  costLimits: () => CostLimits | null
  /** The label whose values are tenants; default: none. */
  scopeLabel?: () => string
  /** The tenants of a scope that have a limit of concurrent queries; default: none. */
  quotasOf?: (scope: readonly Matcher[]) => readonly TenantQuota[]
}>

export type QueryAnswer = Readonly<{
  data: readonly Uint8Array[]
  /** Only with `isStreamed`: the bytes that follow `data`. */
  rest?: AsyncIterable<Uint8Array>
  /** Only with `isStreamed`: the memory of a large response, which the caller must release. */
  hold?: ResponseHold
  truncated: boolean
  warnings: readonly string[]
  infos: readonly string[]
}>
/** What a request may set with --enable-feature=query-cost: lower limits, and whether the response shows the cost. */
export type CostInput = CostLimits & Readonly<{ isShown: boolean }>

export type QueryInput = Readonly<{
  query: string
  /** Null here and in `lookbackMs`: uses the setting of the server. */
  timeoutMs: number | null
  /** The most series in the response; 0: no limit. */
  limit: number
  lookbackMs: number | null
  stats: 'none' | 'basic' | 'all'
  /** Null: uses the setting of the server. */
  useStartTimestamps: boolean | null
  /** Null if the feature is off. */
  cost: CostInput | null
  /** Default: true. */
  partialResponse?: PartialResponse
  /** Whether the caller can take a streamed response; default: false. */
  isStreamed?: boolean
  /** Whether a range query may reuse the steps of an earlier one; default: false. */
  mayReuse?: boolean
  bucket?: BucketOptions
  /** Matchers that restrict the query to a tenant's series. */
  scope?: readonly Matcher[]
  /** External labels that the server's own series appear to have. */
  external?: QueryRequest['external']
  /** Set for "what changed": the response ranks series by their change, and `query` is only shown in logs and lists. */
  ranking?: QueryRequest['ranking']
  origin: Readonly<{ clientIp: string; method: string; path: string; span?: Span | null; requester?: Requester }>
}>

/** `stepMs` is 0 for an instant query. */
type QueryRange = Readonly<{ startMs: number; endMs: number; stepMs: number }>

const onlyWorker = 0
/** A response up to this size fits into the buffer of a socket. */
const smallResponseBytesMax = 64 * 1024

export class QueryService {
  /** Running queries of clients, without those of rules. */
  readonly running = new RunningQueries()
  /** The totals of finished queries, with those of rules. */
  readonly costs: QueryCosts
  readonly #options: QueryServiceOptions
  readonly #slots: QuerySlots
  /** Rules are counted separately, so that a tenant's dashboards do not delay its alerts. */
  readonly #tenantSlots: Readonly<Record<'rules' | 'clients', TenantSlots>>
  /** Counts queries in stages, to choose their coordinators round-robin. */
  #stagedQueries = 0
  readonly #metrics: QueryMetrics
  readonly #reuse: ReuseControl

  constructor(options: QueryServiceOptions) {
    this.#options = options
    this.costs = new QueryCosts(options.clock, options.scopeLabel ?? (() => ''))
    this.#slots = new QuerySlots(options.active, options.clock)
    this.#tenantSlots = { rules: new TenantSlots(options.clock), clients: new TenantSlots(options.clock) }

    const { metrics, concurrencyMax } = options
    this.#metrics = new QueryMetrics(metrics, { concurrencyMax, hasCostFeature: options.costLimits() !== null })
    this.#reuse = new ReuseControl({ metrics, logger: options.logger, isOn: options.reusesSteps === true })
  }

  get queryable(): Queryable {
    return this.#options.queryable
  }

  async instant(query: QueryInput & Readonly<{ timeMs: number }>, signal: Cancellation): Promise<QueryAnswer> {
    const range = { startMs: query.timeMs, endMs: query.timeMs, stepMs: 0 }
    const request = this.#buildRequest(query, range, 'json')
    return this.#runForClient<QueryResponse>(await this.#withEstimate(request, query, signal), query, signal)
  }

  async range(
    query: QueryInput & Readonly<{ startMs: number; endMs: number; stepMs: number; asColumns: boolean }>,
    signal: Cancellation,
  ): Promise<QueryAnswer> {
    const request = this.#buildRequest(query, query, query.asColumns ? 'columns' : 'json')
    return this.#runForClient<QueryResponse>(await this.#withEstimate(request, query, signal), query, signal)
  }

  /** Estimates what a query would read, from a few series of each selector. */
  async cost(
    query: QueryInput,
    range: QueryRange,
    signal: Cancellation,
  ): Promise<Readonly<{ estimate: QueryCost; warnings: readonly string[] }>> {
    // The limits of query-cost do not apply to an estimate
    const request = { ...this.#buildRequest(query, range, 'cost'), seriesMax: 0, samplesReadMax: 0 }
    const noOrigin = null
    const { cost, warnings } = await this.#run<CostResponse>(request, noOrigin, signal)
    return { estimate: cost, warnings }
  }

  /** Evaluates a query, and returns where its operations have run instead of its result. */
  async explain(
    query: QueryInput,
    range: QueryRange,
    signal: Cancellation,
  ): Promise<Readonly<{ plan: QueryPlan; warnings: readonly string[] }>> {
    const { plan, warnings } = await this.#runForClient<PlanResponse>(
      this.#buildRequest(query, range, 'plan'),
      query,
      signal,
    )
    return { plan: JSON.parse(plan) as QueryPlan, warnings }
  }

  /** Adds an estimate to the request if the response is to show it next to the actual cost. */
  async #withEstimate(request: QueryRequest, query: QueryInput, signal: Cancellation): Promise<QueryRequest> {
    if (query.cost?.isShown !== true) return request
    const { estimate } = await this.cost(query, request, signal)
    return { ...request, estimate }
  }

  /** Runs the query of a rule, and returns an instant vector. A scalar becomes a sample without labels. */
  async ruleQuery(
    expr: string,
    timeMs: number,
    signal: Cancellation,
    origin: QueryOrigin | null = null,
    scope?: readonly Matcher[],
  ): Promise<QueryVector> {
    const request = this.#ruleRequest(expr, timeMs, origin, scope)
    return vectorOf(await this.#run<VectorResponse>(request, origin, signal))
  }

  /**
   * Runs several queries of rules together; returns [] if they must run one by one. The queries share one slot, one
   * reservation of memory, and their requests to workers and nodes.
   */
  async ruleBatch(
    batch: readonly string[],
    timeMs: number,
    signal: Cancellation,
    origin: QueryOrigin,
    scope?: readonly Matcher[],
  ): Promise<BatchedVector[]> {
    const request = { ...this.#ruleRequest(batch.join('\n'), timeMs, origin, scope), batch }
    const { vectors } = await this.#run<BatchResponse>(request, origin, signal).catch(() => failedBatch)
    return vectors.map((response) => ({ ...vectorOf(response), durationMs: response.prepareMs + response.evalMs }))
  }

  #ruleRequest(query: string, timeMs: number, origin: QueryOrigin | null, scope?: readonly Matcher[]): QueryRequest {
    const input = {
      query,
      timeoutMs: null,
      limit: 0,
      lookbackMs: null,
      stats: 'none',
      useStartTimestamps: null,
      cost: null,
    } as const
    const range = { startMs: timeMs, endMs: timeMs, stepMs: 0 }
    const bucket = { isRule: !isOfClient(origin) }
    return this.#buildRequest({ ...input, ...(scope && { scope }), bucket }, range, 'vector')
  }

  /** For rules: the newest float of each matching series in the range, which may be a staleness marker. */
  async selectLast(
    matchers: readonly Matcher[],
    startMs: number,
    endMs: number,
    signal: Cancellation,
    scope?: readonly Matcher[],
  ): Promise<LastSamples> {
    const read = new Read(signal)
    read.isOfRule = true
    const responses = await withScope(this.queryable, scope).lastFloats({ matchers, startMs, endMs }, read)
    // `lacks` are the warnings about samples that could not be read
    const lacks = read.lacks.length === 0 ? {} : { lacks: read.lacks }
    if (responses.length === 1) return { ...responses[0]!, ...lacks }
    return {
      ...lacks,
      labels: responses.flatMap((response) => response.labels),
      times: joinedColumns(responses.map(({ times }) => times)),
      values: joinedColumns(responses.map(({ values }) => values)),
    }
  }

  /** Combines the input with the server's settings into a request for a worker. `form` selects the kind of response. */
  #buildRequest(input: Omit<QueryInput, 'origin'>, range: QueryRange, form: QueryRequest['form']): QueryRequest {
    const options = this.#options
    const ceilings = options.costLimits()
    const limits = ceilings === null ? null : lowerLimits(ceilings, input.cost ?? noCostLimits, options.timeoutMs)
    const serverTimeoutMs = limits === null ? options.timeoutMs : limits.durationMaxMs

    const request: QueryRequest = {
      query: input.query,
      scope: input.scope,
      external: input.external,
      ranking: input.ranking,
      startMs: range.startMs,
      endMs: range.endMs,
      stepMs: range.stepMs,
      form,
      limit: input.limit,
      stats: input.stats,
      lookbackMs: input.lookbackMs ?? options.lookbackMs,
      timeoutMs: Math.min(serverTimeoutMs, input.timeoutMs ?? Infinity),
      samplesMax: options.samplesMax,
      seriesMax: limits?.seriesMax ?? 0,
      samplesReadMax: limits?.samplesReadMax ?? 0,
      estimate: null,
      defaultSubqueryStepMs: options.evaluationIntervalMs(),
      promql:
        input.useStartTimestamps === null
          ? options.promql
          : { ...options.promql, useStartTimestamps: input.useStartTimestamps },
      queuedMs: 0,
      ...(input.bucket !== undefined && { bucket: input.bucket }),
    }
    return input.mayReuse === true && form !== 'cost' ? this.#reuse.allow(request) : request
  }

  /** Runs a query and lists it in `running`, through which it can be cancelled. A disconnect cancels it too. */
  async #runForClient<T extends FinalResponse>(
    request: QueryRequest,
    { origin, partialResponse = true, isStreamed = false }: QueryInput,
    signal: Cancellation,
  ): Promise<T> {
    const { clientIp: clientIP, method, path, span, requester } = origin
    const { clock } = this.#options
    const cancel = new Cancel()
    const onDisconnect = (): void => cancel.cancel()
    if (signal.aborted) onDisconnect()
    else signal.addEventListener('abort', onDisconnect, { once: true })

    const { query, startMs, endMs, stepMs } = request
    const caller = requester?.caller
    const user = caller?.kind === 'user' || caller?.kind === 'token' ? caller.name : ''
    const range = { startMs, endMs, stepMs }
    const id = this.running.enter({ query, range, startedMs: clock.nowMs(), client: clientIP, user }, cancel)
    try {
      return await this.#run<T>(
        { ...request, partialResponse, isStreamed },
        { httpRequest: { clientIP, method, path }, span: span ?? null, requester },
        cancel,
      )
    } finally {
      signal.removeEventListener('abort', onDisconnect)
      this.running.leave(id, clock.nowMs())
    }
  }

  /** Runs the query when there is memory and a concurrency slot for it, and records how it went. */
  async #run<T extends FinalResponse>(
    request: QueryRequest,
    origin: QueryOrigin | null,
    signal: Cancellation,
  ): Promise<T> {
    const { clock, workers } = this.#options
    const receivedMs = clock.monotonicMs()
    const priority = priorityOf(request, origin)
    const demand = { priority, signal, timeoutMs: request.timeoutMs, advice: adviceFor(request) }
    /** When the last attempt began to run; null if none has. */
    let startedMs = null as number | null
    const timeQueuedMs = (): number => startedMs! - receivedMs
    const quotas = (request.scope && this.#options.quotasOf?.(request.scope)) ?? []
    let releaseTenantSlots: (() => void) | null = null

    this.#metrics.currentQueries.inc()
    try {
      if (quotas.length > 0) {
        const tenantSlots = priority === priorities.rule ? this.#tenantSlots.rules : this.#tenantSlots.clients
        releaseTenantSlots = await tenantSlots.enter(quotas, request.timeoutMs, signal)
        demand.timeoutMs -= clock.monotonicMs() - receivedMs
      }

      // The callback runs again if the query has to restart with more memory
      const response = await workers.queryMemory.run(demand, async (reservation) => {
        const remainingMs = (): number => request.timeoutMs - (clock.monotonicMs() - receivedMs)
        const releaseSlot =
          this.#slots.tryEnter(request.query, priority) ??
          (await this.#slots.wait(request.query, priority, remainingMs(), reservation))
        startedMs = clock.monotonicMs()
        const attempt = { ...request, queuedMs: timeQueuedMs(), timeoutMs: request.timeoutMs - timeQueuedMs() }
        return this.#respond<T>(attempt, releaseSlot, reservation, origin).catch((thrown: unknown) => {
          if (request.batch === undefined) throw thrown
          // A failed batch is not logged, and does not wait for more memory, because its queries then run alone
          reservation.cancel()
          return failedBatch as T
        })
      })

      this.#recordSuccess(request, origin, response, receivedMs, timeQueuedMs())
      return response
    } catch (thrown) {
      // A query that never left the queue is not recorded
      if (startedMs === null) throw thrown
      this.#metrics.queued.observe(timeQueuedMs())
      this.#metrics.cost?.failed(thrown, this.#options.costLimits() ?? noCostLimits, request.timeoutMs)
      // As in Prometheus, a query that cannot be parsed is neither logged nor counted
      if (!isParseError(thrown)) {
        const timings = { queuedMs: timeQueuedMs(), prepareMs: 0, evalMs: clock.monotonicMs() - startedMs, sortMs: 0 }
        this.#log(request, { origin, error: messageOf(thrown), timings, samples: noSamples })
        if (origin?.span) traceQuery(origin.span, request.query, receivedMs, clock.monotonicMs(), timings)
      }
      throw thrown
    } finally {
      releaseTenantSlots?.()
      this.#metrics.currentQueries.inc(-1)
    }
  }

  /** Updates the metrics, the query log and the trace, for a query or for each query of a batch. */
  #recordSuccess(
    request: QueryRequest,
    origin: QueryOrigin | null,
    response: FinalResponse,
    receivedMs: number,
    queuedMs: number,
  ): void {
    const { clock, log } = this.#options
    const metrics = this.#metrics
    this.#reuse.record(request, response)

    for (const [i, part] of responseParts(response).entries()) {
      const query = request.batch?.[i] ?? request.query
      const { samples } = part
      metrics.queued.observe(queuedMs)
      metrics.prepared.observe(part.prepareMs)
      metrics.evaluated.observe(part.evalMs)
      metrics.sorted.observe(part.sortMs)
      metrics.samplesTotal.inc(samples.total)
      metrics.samplesRead.inc(samples.read)
      if (request.form !== 'cost') metrics.cost?.answered(samples)

      if (log.isOn) this.#log({ ...request, query }, { origin, error: null, timings: { queuedMs, ...part }, samples })
      if (origin?.span) traceQuery(origin.span, query, receivedMs, clock.monotonicMs(), { queuedMs, ...part })
    }
  }

  /**
   * Settles with the response, or rejects on a disconnect or timeout. The work is then cancelled, and frees its slot
   * and its memory once it has stopped.
   */
  #respond<T extends FinalResponse>(
    request: QueryRequest,
    releaseSlot: () => void,
    reservation: Reservation,
    origin: QueryOrigin | null,
  ): Promise<T> {
    return new Promise((resolve, reject) => {
      const onCancel = (): void =>
        reject(new PromhiveError('QUERY_CANCELED', 'query was canceled in expression evaluation'))
      // After its deadline, the worker may be busy with other queries, and the caller must not wait for that
      const timer = this.#options.clock.after(request.timeoutMs, () => {
        reject(new PromhiveError('QUERY_TIMEOUT', 'query timed out in expression evaluation'))
        reservation.cancel()
      })
      if (reservation.aborted) onCancel()
      else reservation.addEventListener('abort', onCancel)

      // Keeps the memory reserved until the work has stopped, which may be after the promise has been rejected
      const release = reservation.retain()
      const cleanUp = (): void => {
        timer.cancel()
        reservation.removeEventListener('abort', onCancel)
        releaseSlot()
        release()
      }

      this.#evaluate<T>(request, reservation, origin).then(
        (response) => {
          reservation.onEnd = () => this.costs.recordWork(request, origin, reservation.workMs, responseParts(response))
          // After an abort, the promise is already rejected and nobody will send the response, so its pages are freed
          if (reservation.aborted) {
            if ('data' in response) releasePages(response.data)
          } else {
            const holdsMemory = request.isStreamed === true && isLarge(response)
            resolve(holdsMemory ? { ...response, hold: reservation.keepForResponse() } : response)
          }
          cleanUp()
        },
        (thrown: unknown) => {
          // The queries of a failed batch, and a restarted query, count when they run again
          const runsAgain = request.batch !== undefined || reservation.isRestarted
          if (!runsAgain && !isParseError(thrown))
            reservation.onEnd = () =>
              this.costs.recordWork(request, origin, reservation.workMs, [{ samples: noSamples }])
          cleanUp()
          reject(thrown instanceof Error ? thrown : new Error(String(thrown)))
        },
      )
    })
  }

  #log(
    { query, startMs, endMs, stepMs }: QueryRequest,
    { origin, error, timings, samples }: Pick<LoggedQuery, 'origin' | 'error' | 'timings' | 'samples'>,
  ): void {
    const { log } = this.#options
    if (log.isOn) log.write({ query, startMs, endMs, stepMs, error, timings, samples, origin })
  }

  /**
   * A single worker runs the whole query. Of several workers, one coordinates, and all run the leaves, stage by stage.
   * Workers take turns as coordinators, but a query that may reuse steps goes to the worker that keeps them.
   */
  async #evaluate<T>({ scope, ...request }: QueryRequest, signal: Reservation, origin: QueryOrigin | null): Promise<T> {
    const isOfRule = origin !== null && 'ruleGroup' in origin
    const sources = (isOfRule ? this.#options.forRules?.(this.queryable) : null) ?? this.queryable
    // A rule also sees its group's results that still wait for the disk (`unsynced`)
    const queryable = withScope(withUnsynced(sources, origin?.unsynced ?? []), scope)
    // Null unless a single worker has all samples
    const direct = queryable.direct()
    const isolate = async (): Promise<Visibility> => {
      const ruleTimeMs = signal.rank.priority === priorities.rule ? request.startMs : undefined
      return this.#options.isolation?.(ruleTimeMs) ?? { isolation: [] }
    }
    const read = new Read(signal, origin?.span ?? null)
    read.isOfRule = isOfRule
    if (direct === null) return this.#runInStages<T>(queryable, request, signal, read, isolate)

    const visibility = await isolate()
    read.acknowledged = visibility
    // Null if the response would need a warning about missing samples, which only a query in stages can add
    const response = await direct.query({ ...request, isolation: visibility.isolation }, read)
    if (response) return this.#withStream(response, onlyWorker, signal) as T
    return this.#runInStages<T>(queryable, request, signal, read, async () => visibility)
  }

  /** If the worker has written only the first piece of a response, replaces its data by a stream of all pieces. */
  #withStream<T extends FinalResponse>(response: T, worker: number, reservation: Reservation): T {
    if (!('isLast' in response) || response.isLast) return response
    return { ...response, data: [], rest: responseStream(this.#options.workers, worker, response.data, reservation) }
  }

  /** `reuseKey` is set if the query may reuse steps. Requests with the same key share them. */
  #chooseCoordinator({ reuseKey }: QueryRequest): number {
    const { workers } = this.#options
    if (reuseKey !== undefined) return workerOfKey(reuseKey, workers.count)
    const turn = this.#stagedQueries++
    return turn % workers.count
  }

  /** Runs the leaves that the coordinator asks for and gives it their results, until it returns the response. */
  async #runInStages<T>(
    queryable: Queryable,
    request: QueryRequest,
    signal: Reservation,
    read: Read,
    isolate: () => Promise<Visibility>,
  ): Promise<T> {
    const { workers } = this.#options
    const coordinator = this.#chooseCoordinator(request)
    // Joins and label functions may run on the shards only for leaves that read nothing before this time
    const pushdownFromMs = await queryable.pushdownFromMs(request)
    // Fetch the isolation while the coordinator plans
    const isolating = isolate()
    let stage = await workers.request(coordinator, operations.queryStart, { ...request, pushdownFromMs }, signal)
    /** Identifies the unfinished query in the coordinator, which must drop it after a failure; otherwise null. */
    let id: number | null = null
    /**
     * False once a source has added a warning or an info, or has replaced or hidden steps of a result. A rule gets this
     * flag with its result, to know whether its query may run in a batch.
     */
    let canBatch = true

    try {
      while (stage.kind === 'leaves') {
        id = stage.id
        const { samplesMax, seriesMax, samplesReadMax, timeoutMs } = request
        const { isolation, ...acknowledged } = await isolating
        read.acknowledged = acknowledged
        const limits = { samplesMax, seriesMax, samplesReadMax, timeoutMs }
        const leaves = {
          leaves: stage.leaves,
          starts: stage.starts,
          changes: stage.changes,
          isolation,
          mayEncode: request.form === 'vector',
          request: limits,
        }
        // `handOver` keeps the results from counting twice, because the coordinator reserves memory for them too.
        // `overlays` are results from the bucket that replace some steps, and `hidden` are steps that lack samples
        const { results, overlays, hidden } = await signal.handOver(() => queryable.leaves(leaves, request, read))
        // Throws if samples are missing and the request accepts no partial response
        read.check(request)

        // Warnings and reads of the bucket apply to a whole stage, and would affect all queries of a batch. So the
        // batch fails, and its queries run alone.
        canBatch &&= [read.warnings, read.infos, overlays, hidden].every(({ length }) => length === 0)
        if (!canBatch && request.batch !== undefined) return failedBatch as T
        if (signal.aborted) throw new PromhiveError('QUERY_CANCELED', 'query was canceled in expression evaluation')

        const provided: ProvideRequest = { id, results, overlays, hidden, isPlain: canBatch }
        const bucketResults = overlays.flatMap((overlay) => overlay.results)
        const transferred = columnBuffers([...plainResults(results).flat(), ...bucketResults])
        stage = await workers.request(coordinator, operations.queryProvide, provided, signal, transferred)
      }

      id = null
      const answer = this.#withStream(stage.answer, coordinator, signal)
      const { lacks, warnings, infos, completeInstances } = read
      // Add the sources' warnings and infos, if there are some. `vectors` marks a batch, and `values` a rule's result
      if (canBatch || 'vectors' in answer) return answer as T
      return {
        ...answer,
        ...('values' in answer && { canBatch }),
        warnings: [...answer.warnings, ...warnings],
        ...('infos' in answer && { infos: [...answer.infos, ...infos] }),
        ...(lacks.length > 0 && { lacks }),
        ...('values' in answer && completeInstances !== null && { completeInstances }),
      } as T
    } finally {
      // The queries of a failed batch are counted when they run alone
      if (read.lacks.length > 0 && request.batch === undefined) this.#metrics.partialResponses.inc()
      if (id !== null) await workers.request(coordinator, operations.queryDrop, { id }).catch(() => {})
    }
  }
}

/** An empty response makes the caller run the batch's queries one by one. */
const failedBatch: BatchResponse = { vectors: [] }

function responseParts(response: FinalResponse): readonly Exclude<FinalResponse, BatchResponse>[] {
  return 'vectors' in response ? response.vectors : [response]
}

/** Whether a response keeps its memory reserved while it is sent. */
function isLarge(response: FinalResponse): boolean {
  if (!('data' in response)) return false
  const hasSeveralPages = !response.isLast || response.data.length > 1
  return hasSeveralPages || response.data[0]!.length > smallResponseBytesMax
}

/**
 * Queries of console templates have the form `vector`, like those of rules, but get the priority of the client that
 * requested them.
 */
function priorityOf({ form }: QueryRequest, origin: QueryOrigin | null): Priority {
  return form === 'vector' && !isOfClient(origin) ? priorities.rule : priorities.client
}

function isParseError(thrown: unknown): boolean {
  return thrown instanceof PromhiveError && thrown.code === 'PROMQL_PARSE'
}

function isOfClient(origin: QueryOrigin | null): boolean {
  return origin !== null && 'httpRequest' in origin
}

/** What the error suggests if a query needs too much memory. */
function adviceFor({ stepMs, ranking }: QueryRequest): string {
  if (ranking !== undefined) return 'narrow match[], lower the limit'
  const fewerSeries = 'select fewer series, aggregate them (for example with sum by)'
  return stepMs === 0 ? `${fewerSeries}, shorten the ranges` : `${fewerSeries}, use a larger step or a shorter range`
}

const noSamples: SampleCounts = { total: 0, read: 0, peak: 0, series: 0, perStep: null }
