// Admits the queries of this node, a limited number at a time and each with a deadline, and runs them in the storage
// workers, next to the data. With several workers, a hive, remote read or a bucket, a query runs in stages: its leaves
// (the parts that read samples) go to all sources (queryable.ts), and one worker combines their results.
//
//   query ─▶ memory (memory-queue.ts) ─▶ slot (query-slots.ts) ─▶ storage worker: parse, plan, leaves, evaluate, write JSON ─▶ bytes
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
import type { MetricsRegistry, Numbers } from '../../core/base/metrics.ts'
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
import { CostMetrics } from './cost-metrics.ts'
import { QueryCosts } from './costs/query-costs.ts'
import type { QueryCost } from '../../promql/engine.ts'
import type {
  BatchResponse,
  BucketOptions,
  CostResponse,
  FinalResponse,
  PlanResponse,
  QueryRequest,
  QueryResponse,
  SampleCounts,
  VectorResponse,
} from '../shards/shared/query-protocol.ts'
import { priorities, type Priority } from '../../core/base/query-memory/pool.ts'
import type { Reservation, ResponseHold } from '../../core/base/query-memory/reservation.ts'
import { PhaseMetrics, traceQuery } from './query-phases.ts'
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
  /** Whether all nodes can run leaves that also apply functions and operators to their series. Default: they can. */
  supportsLeafOperations?: () => boolean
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
  /** Whether an incomplete response is returned with a warning, or refused; default: true. */
  partialResponse?: boolean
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
  #turn = 0
  readonly #queriesGauge: Numbers
  readonly #queued: PhaseMetrics
  readonly #prepared: PhaseMetrics
  readonly #evaluated: PhaseMetrics
  readonly #sorted: PhaseMetrics
  readonly #samplesTotal: Numbers
  readonly #samplesRead: Numbers
  /** Null if the feature query-cost is off. */
  readonly #cost: CostMetrics | null
  /** Counts partial responses. */
  readonly #partial: Numbers
  readonly #reuse: ReuseControl

  constructor(options: QueryServiceOptions) {
    this.#options = options
    this.costs = new QueryCosts(options.clock, options.scopeLabel ?? (() => ''))
    this.#slots = new QuerySlots(options.active, options.clock)
    this.#tenantSlots = { rules: new TenantSlots(options.clock), clients: new TenantSlots(options.clock) }
    const { metrics } = options
    this.#queriesGauge = metrics.gauge(
      'prometheus_engine_queries',
      'The current number of queries being executed or waiting.',
    )
    metrics
      .gauge('prometheus_engine_queries_concurrent_max', 'The max number of concurrent queries.')
      .set(options.concurrencyMax)
    const durations = metrics.summary(
      'prometheus_engine_query_duration_seconds',
      'Query timings',
      [0.5, 0.9, 0.99],
      ['slice'],
    )
    const histograms = metrics.histogram(
      'prometheus_engine_query_duration_histogram_seconds',
      'The duration of various parts of PromQL query execution.',
      [0.01, 0.1, 1, 10],
      ['slice'],
    )
    this.#samplesTotal = metrics.counter(
      'prometheus_engine_query_samples_total',
      'The total number of samples loaded by all queries (full window per step for range-vector).',
    )
    this.#samplesRead = metrics.counter(
      'prometheus_engine_query_samples_read_total',
      'The total number of samples read by all queries (only new points per step for range-vector).',
    )
    this.#cost = options.costLimits() === null ? null : new CostMetrics(metrics)
    const partialHelp = 'Queries that could not read all samples, those of rules included.'
    this.#partial = metrics.counter('promhive_partial_responses_total', partialHelp)
    this.#reuse = new ReuseControl({ metrics, logger: options.logger, isOn: options.reusesSteps === true })
    const slice = (name: string): PhaseMetrics => new PhaseMetrics(durations, histograms, name)
    this.#queued = slice('queue_time')
    this.#prepared = slice('prepare_time')
    this.#evaluated = slice('inner_eval')
    this.#sorted = slice('result_sort')
  }

  get queryable(): Queryable {
    return this.#options.queryable
  }

  async instant(query: QueryInput & Readonly<{ timeMs: number }>, signal: Cancellation): Promise<QueryAnswer> {
    const range = { startMs: query.timeMs, endMs: query.timeMs, stepMs: 0 }
    return this.#forClient<QueryResponse>(
      await this.#withEstimate(this.#request(query, range, 'json'), query, signal),
      query,
      signal,
    )
  }

  async range(
    query: QueryInput & Readonly<{ startMs: number; endMs: number; stepMs: number; asColumns: boolean }>,
    signal: Cancellation,
  ): Promise<QueryAnswer> {
    const request = this.#request(query, query, query.asColumns ? 'columns' : 'json')
    return this.#forClient<QueryResponse>(await this.#withEstimate(request, query, signal), query, signal)
  }

  /**
   * Estimates what a query would read, from a few series of each selector.
   * @param range stepMs is 0 for an instant query.
   */
  async cost(
    query: QueryInput,
    range: Readonly<{ startMs: number; endMs: number; stepMs: number }>,
    signal: Cancellation,
  ): Promise<Readonly<{ estimate: QueryCost; warnings: readonly string[] }>> {
    // The limits of query-cost do not apply to an estimate (0: no limit)
    const request = { ...this.#request(query, range, 'cost'), seriesMax: 0, samplesReadMax: 0 }
    const { cost, warnings } = await this.#run<CostResponse>(request, null, signal)
    return { estimate: cost, warnings }
  }

  /**
   * Evaluates a query, and returns where its operations have run instead of its result.
   * @param range stepMs is 0 for an instant query.
   */
  async explain(
    query: QueryInput,
    range: Readonly<{ startMs: number; endMs: number; stepMs: number }>,
    signal: Cancellation,
  ): Promise<Readonly<{ plan: QueryPlan; warnings: readonly string[] }>> {
    const { plan, warnings } = await this.#forClient<PlanResponse>(this.#request(query, range, 'plan'), query, signal)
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
    return vectorOf(await this.#run<VectorResponse>(this.#ruleRequest(expr, timeMs, origin, scope), origin, signal))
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
    return this.#request(
      { ...input, ...(scope && { scope }), bucket: { isRule: !isOfClient(origin) } },
      range,
      'vector',
    )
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
  #request(
    input: Omit<QueryInput, 'origin'>,
    range: Readonly<{ startMs: number; endMs: number; stepMs: number }>,
    form: QueryRequest['form'],
  ): QueryRequest {
    const options = this.#options
    const ceilings = options.costLimits()
    const limits = ceilings === null ? null : lowerLimits(ceilings, input.cost ?? noCostLimits, options.timeoutMs)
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
      timeoutMs: Math.min(limits === null ? options.timeoutMs : limits.durationMaxMs, input.timeoutMs ?? Infinity),
      samplesMax: options.samplesMax,
      seriesMax: limits?.seriesMax ?? 0,
      samplesReadMax: limits?.samplesReadMax ?? 0,
      estimate: null,
      defaultSubqueryStepMs: options.evaluationIntervalMs(),
      plainLeaves: options.supportsLeafOperations?.() === false,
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
  async #forClient<T extends FinalResponse>(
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
    const id = this.running.enter(request.query, clientIP, clock.nowMs(), cancel)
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
    const queued = (): number => startedMs! - receivedMs
    const quotas = (request.scope && this.#options.quotasOf?.(request.scope)) ?? []
    let releaseTenantSlots: (() => void) | null = null

    this.#queriesGauge.inc()
    try {
      if (quotas.length > 0) {
        releaseTenantSlots = await this.#tenantSlots[priority === priorities.rule ? 'rules' : 'clients'].enter(
          quotas,
          request.timeoutMs,
          signal,
        )
        demand.timeoutMs -= clock.monotonicMs() - receivedMs
      }

      // The callback runs again if the query has to restart with more memory
      const response = await workers.queryMemory.run(demand, async (reservation) => {
        const leftMs = (): number => request.timeoutMs - (clock.monotonicMs() - receivedMs)
        const releaseSlot =
          this.#slots.tryEnter(request.query, priority) ??
          (await this.#slots.wait(request.query, priority, leftMs(), reservation))
        startedMs = clock.monotonicMs()
        const attempt = { ...request, queuedMs: queued(), timeoutMs: request.timeoutMs - queued() }
        return this.#respond<T>(attempt, releaseSlot, reservation, origin).catch((thrown: unknown) => {
          if (request.batch === undefined) throw thrown
          // A failed batch is not logged, and does not wait for more memory, because its queries then run alone
          reservation.cancel()
          return failedBatch as T
        })
      })

      this.#recordSuccess(request, origin, response, receivedMs, queued())
      return response
    } catch (thrown) {
      // A query that never left the queue is not recorded
      if (startedMs === null) throw thrown
      this.#queued.observe(queued())
      this.#cost?.failed(thrown, this.#options.costLimits() ?? noCostLimits, request.timeoutMs)
      // As in Prometheus, a query that cannot be parsed is neither logged nor counted
      if (!isParseError(thrown)) {
        const queuedMs = queued()
        const evalMs = clock.monotonicMs() - startedMs
        this.#log(request, origin, messageOf(thrown), { queuedMs, prepareMs: 0, evalMs, sortMs: 0 }, noSamples)
        if (origin?.span)
          traceQuery(origin.span, request.query, receivedMs, clock.monotonicMs(), {
            queuedMs,
            prepareMs: 0,
            evalMs,
            sortMs: 0,
          })
      }
      throw thrown
    } finally {
      releaseTenantSlots?.()
      this.#queriesGauge.inc(-1)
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
    const { clock } = this.#options
    this.#reuse.record(request, response)
    for (const [i, one] of partsOf(response).entries()) {
      const query = request.batch?.[i] ?? request.query
      this.#queued.observe(queuedMs)
      this.#prepared.observe(one.prepareMs)
      this.#evaluated.observe(one.evalMs)
      this.#sorted.observe(one.sortMs)
      this.#samplesTotal.inc(one.samples.total)
      this.#samplesRead.inc(one.samples.read)
      if (request.form !== 'cost') this.#cost?.answered(one.samples)
      if (this.#options.log.isOn) this.#log({ ...request, query }, origin, null, { queuedMs, ...one }, one.samples)
      if (origin?.span) traceQuery(origin.span, query, receivedMs, clock.monotonicMs(), { queuedMs, ...one })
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
      const canceled = (): void =>
        reject(new PromhiveError('QUERY_CANCELED', 'query was canceled in expression evaluation'))
      // After its deadline, the worker may be busy with other queries, and the caller must not wait for that
      const timer = this.#options.clock.after(request.timeoutMs, () => {
        reject(new PromhiveError('QUERY_TIMEOUT', 'query timed out in expression evaluation'))
        reservation.cancel()
      })
      if (reservation.aborted) canceled()
      else reservation.addEventListener('abort', canceled)

      // Keeps the memory reserved until the work has stopped, which may be after the promise has been rejected
      const release = reservation.retain()
      const end = (): void => {
        timer.cancel()
        reservation.removeEventListener('abort', canceled)
        releaseSlot()
        release()
      }

      this.#evaluate<T>(request, reservation, origin).then(
        (response) => {
          reservation.onEnd = () => this.costs.recordWork(request, origin, reservation.workMs, partsOf(response))
          // After an abort, the promise is already rejected and nobody will send the response, so its pages are freed
          if (!reservation.aborted)
            resolve(
              request.isStreamed === true && isLarge(response)
                ? { ...response, hold: reservation.keepForResponse() }
                : response,
            )
          else if ('data' in response) releasePages(response.data)
          end()
        },
        (thrown: unknown) => {
          // The queries of a failed batch, and a restarted query, count when they run again
          if (request.batch === undefined && !reservation.isRestarted && !isParseError(thrown))
            reservation.onEnd = () =>
              this.costs.recordWork(request, origin, reservation.workMs, [{ samples: noSamples }])
          end()
          reject(thrown instanceof Error ? thrown : new Error(String(thrown)))
        },
      )
    })
  }

  #log(
    { query, startMs, endMs, stepMs }: QueryRequest,
    origin: QueryOrigin | null,
    error: string | null,
    timings: LoggedQuery['timings'],
    samples: SampleCounts,
  ): void {
    const { log } = this.#options
    if (log.isOn) log.write({ query, startMs, endMs, stepMs, error, timings, samples, origin })
  }

  /**
   * A single worker runs the whole query. Of several workers, one coordinates, and all run the leaves, stage by stage.
   * Workers take turns as coordinators, but a query that may reuse steps goes to the worker that keeps them.
   */
  async #evaluate<T>({ scope, ...request }: QueryRequest, signal: Reservation, origin: QueryOrigin | null): Promise<T> {
    // A rule also sees its group's results that still wait for the disk (`unsynced`)
    const queryable = withScope(withUnsynced(this.queryable, origin?.unsynced ?? []), scope)
    // Null unless a single worker has all samples
    const direct = queryable.direct()
    const isolate = async (): Promise<Visibility> =>
      this.#options.isolation?.(signal.rank.priority === priorities.rule ? request.startMs : undefined) ?? {
        isolation: [],
      }
    const read = new Read(signal, origin?.span ?? null)
    read.isOfRule = origin !== null && 'ruleGroup' in origin
    if (direct === null) return this.#inStages<T>(queryable, request, signal, read, isolate)

    const visibility = await isolate()
    read.acknowledged = visibility
    // Null if the response would need a warning about missing samples, which only a query in stages can add
    const response = await direct.query({ ...request, isolation: visibility.isolation }, read)
    return response
      ? (this.#withStream(response, 0, signal) as T)
      : this.#inStages<T>(queryable, request, signal, read, async () => visibility)
  }

  /** If the worker has written only the first piece of a response, replaces its data by a stream of all pieces. */
  #withStream<T extends FinalResponse>(response: T, worker: number, reservation: Reservation): T {
    if (!('isLast' in response) || response.isLast) return response
    return { ...response, data: [], rest: responseStream(this.#options.workers, worker, response.data, reservation) }
  }

  /** Runs the leaves that the coordinator asks for and gives it their results, until it returns the response. */
  async #inStages<T>(
    queryable: Queryable,
    request: QueryRequest,
    signal: Reservation,
    read: Read,
    isolate: () => Promise<Visibility>,
  ): Promise<T> {
    const { workers } = this.#options
    // Set if the query may reuse steps. Requests with the same key share them
    const { reuseKey } = request
    const coordinator = reuseKey === undefined ? this.#turn++ % workers.count : workerOfKey(reuseKey, workers.count)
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
        canBatch &&= read.warnings.length + read.infos.length + overlays.length + hidden.length === 0
        if (!canBatch && request.batch !== undefined) return failedBatch as T
        if (signal.aborted) throw new PromhiveError('QUERY_CANCELED', 'query was canceled in expression evaluation')

        stage = await workers.request(
          coordinator,
          operations.queryProvide,
          { id, results, overlays, hidden, isPlain: canBatch },
          signal,
          columnBuffers([...plainResults(results).flat(), ...overlays.flatMap((overlay) => overlay.results)]),
        )
      }

      id = null
      const answer = this.#withStream(stage.answer, coordinator, signal)
      const { lacks, warnings, infos } = read
      // Add the sources' warnings and infos, if there are some. `vectors` marks a batch, and `values` a rule's result
      if (canBatch || 'vectors' in answer) return answer as T
      if (lacks.length > 0) this.#partial.inc()
      return {
        ...answer,
        ...('values' in answer && { canBatch }),
        warnings: [...answer.warnings, ...warnings],
        ...('infos' in answer && { infos: [...answer.infos, ...infos] }),
        ...(lacks.length > 0 && { lacks }),
      } as T
    } finally {
      if (id !== null) await workers.request(coordinator, operations.queryDrop, { id }).catch(() => {})
    }
  }
}

/** An empty response makes the caller run the batch's queries one by one. */
const failedBatch: BatchResponse = { vectors: [] }

function partsOf(response: FinalResponse): readonly Exclude<FinalResponse, BatchResponse>[] {
  return 'vectors' in response ? response.vectors : [response]
}

/** Whether a response keeps its memory reserved while it is sent. A smaller one fits into the buffer of a socket. */
function isLarge(response: FinalResponse): boolean {
  return 'data' in response && (!response.isLast || response.data.length > 1 || response.data[0]!.length > 64 << 10)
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
  const fewer = 'select fewer series, aggregate them (for example with sum by)'
  return stepMs === 0 ? `${fewer}, shorten the ranges` : `${fewer}, use a larger step or a shorter range`
}

const noSamples: SampleCounts = { total: 0, read: 0, peak: 0, series: 0, perStep: null }
