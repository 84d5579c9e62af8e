// The routes that take a PromQL expression: instant and range queries, cost estimates, exemplars, formatting, parsing
// and query plans. The file first declares what they need from the backend. Errors have Prometheus' messages.
import type { QueryPlan } from '../../../../protocols/http/query-plan.ts'
import type { QueryOfServer, QueryParts } from '../../../../protocols/http/query-parts.ts'
import type { Cancellation } from '../../../core/base/cancel.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import { limits } from '../../../core/base/limits.ts'
import { printGoDuration } from '../../../core/model/go-duration.ts'
import { type Labels, labelsToObject, quote } from '../../../core/model/labels.ts'
import type { Matcher } from '../../../core/model/matcher.ts'
import type { MetricType } from '../../../core/model/metadata.ts'
import { formatSampleValue } from '../../../core/model/number-text.ts'
import { type ApiResponse, noContent, success, successBytes, successStream } from '../edge/envelope.ts'
import { badRequest, type Form } from '../edge/form.ts'
import type { ApiRequest, Route } from '../edge/routes.ts'
import {
  type ApiRoute,
  json,
  limitParameter,
  type Operation,
  type Parameter,
  parameter,
  partialResponseParameter,
  timeParameter,
} from './openapi-operation.ts'
import { described, flag, integer, listOf, ref, text } from './openapi-schemas.ts'
import {
  parseBoolean,
  parseDurationMs,
  optionalDuration,
  invalidParameter,
  parseLimit,
  maxTimeMs,
  minTimeMs,
  noLimit,
  parsePartialResponse,
  parseBucketParameters,
  type BucketParameters,
  requiredTime,
  optionalTime,
  wholeMs,
} from './parameters.ts'
import { type EdgeOf, originOf, type OriginRequest, type RequestOrigin } from './prometheus-edge.ts'
import type { ResponseHold } from '../../../core/base/query-memory/reservation.ts'
import { planBytes } from '../../../core/base/memory/plan-size.ts'
import type { PartialResponse } from '../../../../protocols/http/prometheus-responses.ts'

/** `scope`: matchers that restrict a request to the series of a tenant. */
export type Scoped = Readonly<{ scope?: readonly Matcher[] }>

/**
 * Functions for PromQL texts. All throw PromhiveError PROMQL_PARSE with the same message as Prometheus:
 * `1:5: parse error: …`.
 */
export interface QueryLanguage {
  /** A series selector such as `up{job="a"}`. */
  selector(text: string): readonly Matcher[]
  /** All selectors in an expression. */
  selectorsOf(query: string): readonly (readonly Matcher[])[]
  /** Formats the expression. */
  format(query: string): string
  /** Returns the syntax tree in the JSON format of /api/v1/parse_query. */
  tree(query: string): unknown
  /** Returns the parts from which an expression is calculated, each with its text. */
  parts(query: string): QueryParts
}

export type QueryOptions = Readonly<{
  query: string
  /** Matchers that all series of the query must pass (scoped-backend.ts). */
  scope?: readonly Matcher[]
  /** The client's timeout, in addition to the server's. Null for only the server's. */
  timeoutMs: number | null
  /** The maximum number of series in the response; 0 for no limit. If series are omitted, `truncated` is set. */
  limit: number
  /** Null for the server's default. */
  lookbackMs: number | null
  stats: 'none' | 'basic' | 'all'
  /** Whether functions such as `rate` use the start timestamps of samples. Null for the server's setting. */
  useStartTimestamps: boolean | null
  /**
   * Limits in addition to those of the server, 0 for none, and whether the response contains the query's cost.
   * Null without --enable-feature=query-cost.
   */
  cost: Readonly<{ seriesMax: number; samplesReadMax: number; durationMaxMs: number; isShown: boolean }> | null
  /** Default: true. */
  partialResponse?: PartialResponse
  /** Whether a large response may be streamed. Default: false. */
  isStreamed?: boolean
  /** Whether a range query may reuse the steps of an earlier one. Default: false. */
  mayReuse?: boolean
  /** Parameters for reading samples from object storage. */
  bucket?: BucketParameters
  /** Who has sent the query, for the query log. */
  origin: RequestOrigin
}>

/** The times at which a query is evaluated. `stepMs` is 0 for an instant query. */
type StepRange = Readonly<{ startMs: number; endMs: number; stepMs: number }>

export type InstantQuery = QueryOptions & Readonly<{ timeMs: number }>

/** `asColumns` returns values without their times, see src/promql/result-json.ts. */
export type RangeQuery = QueryOptions & Readonly<{ startMs: number; endMs: number; stepMs: number; asColumns: boolean }>

/** Compares a range with the `baselineMs` before it. Without selectors, it compares all series. */
export type ChangesQuery = QueryOptions &
  Readonly<{
    selectors: readonly (readonly Matcher[])[]
    startMs: number
    endMs: number
    baselineMs: number
    /** Whether similar series share one entry of the result. */
    isGrouped: boolean
    /** The types that targets and senders have declared. */
    declarations: readonly Readonly<{ job: string | null; metric: string; type: MetricType }>[]
    /** The series of these targets rank after all others. */
    lastTargets: readonly Readonly<{ job: string; instance: string }>[]
    /** Whether the buckets of histograms are read too. */
    comparesBuckets: boolean
  }>

/**
 * The result as the storage worker wrote it. `data` is the JSON of the response's field `data`, in parts that are sent
 * unchanged. The parts may be in the worker's shared memory, so `releasePages` must be called when they have been sent
 * or are not needed. ../edge/routes-plugin.ts does this for responses.
 */
export type QueryResponse = Readonly<{
  data: readonly Uint8Array[]
  /** Only with `isStreamed`: the bytes that follow `data`. */
  rest?: AsyncIterable<Uint8Array>
  /** Only with `isStreamed`: the memory that is reserved for a large response. The caller must release it. */
  hold?: ResponseHold
  truncated: boolean
  warnings: readonly string[]
  infos: readonly string[]
}>

export interface QueryBackend {
  query(query: InstantQuery, signal: Cancellation): Promise<QueryResponse>
  queryRange(query: RangeQuery, signal: Cancellation): Promise<QueryResponse>
  /** Estimates what a query would read, without evaluating it. */
  cost(
    query: QueryOptions,
    range: StepRange,
    signal: Cancellation,
  ): Promise<
    Readonly<{ estimate: Readonly<{ seriesTouched: number; samplesRead: number }>; warnings: readonly string[] }>
  >
  /** Evaluates a query, and returns where its operations have run. */
  explain(
    query: QueryOptions,
    range: StepRange,
    signal: Cancellation,
  ): Promise<Readonly<{ plan: QueryPlan; warnings: readonly string[] }>>
  /** The data is `Changes` (protocols/http/changes.ts). The text of the query is not used. */
  changes(query: ChangesQuery, signal: Cancellation): Promise<QueryResponse>
  exemplars(
    query: Scoped &
      Readonly<{
        selectors: readonly (readonly Matcher[])[]
        startMs: number
        endMs: number
        partialResponse?: PartialResponse
      }>,
    signal: AbortSignal,
  ): Promise<Found<SeriesExemplars>>
  /** The clients' queries that are running on this node, and the slowest ones of the last hour. */
  known(): Readonly<{ running: readonly KnownQuery[]; slowest: readonly KnownQuery[] }>
  /** Stops a query. Returns false if no query with this number is running. */
  stop(id: number): boolean
  /** The lookback of instant vectors, which /federate uses too. */
  readonly lookbackMs: number
}

export type KnownQuery = Omit<QueryOfServer, 'startedAt'> & Readonly<{ startedMs: number }>

export type SeriesExemplars = Readonly<{
  seriesLabels: Labels
  exemplars: readonly Readonly<{ labels: Labels; value: number; timeMs: number }>[]
}>

/**
 * The result of a lookup, such as of series, labels or exemplars. If the request has a `limit`, the backend should
 * return at least one value more where there is one: the route then drops the excess, and warns of the truncation.
 */
export type Found<T> = Readonly<{ values: readonly T[]; warnings: readonly string[]; infos?: readonly string[] }>

const queryParameter = (description: string): Parameter =>
  parameter('query', description, text, { example: 'sum by (job) (rate(http_requests_total[5m]))', required: true })

const optionParameters: readonly Parameter[] = [
  parameter('timeout', 'Timeout, in addition to --query.timeout.', ref('Duration'), { example: '30s' }),
  parameter('lookback_delta', 'How old a sample may be, instead of --query.lookback-delta.', ref('Duration'), {
    example: '5m',
  }),
  parameter('stats', 'true: statistics of the query as a whole; all: of every step too.', text, { example: 'all' }),
  parameter(
    'cost',
    'Adds the estimated and actual cost to the answer. Like the limits, requires --enable-feature=query-cost.',
    flag,
    { example: true },
  ),
  parameter(
    'max_series',
    'Most series that its selectors may find together; not more than global.query_max_series.',
    integer,
    { example: 10_000 },
  ),
  parameter('max_samples_read', 'Most samples it may read; not more than global.query_max_samples_read.', integer, {
    example: 1_000_000,
  }),
  parameter('max_query_duration', 'Maximum duration, at most global.query_max_duration.', ref('Duration'), {
    example: '10s',
  }),
  partialResponseParameter,
]

const instantParameters: readonly Parameter[] = [
  limitParameter('series'),
  timeParameter('time', 'Default: now.'),
  queryParameter('The expression.'),
  ...optionParameters,
]

const rangeParameters: readonly Parameter[] = [
  limitParameter('series'),
  timeParameter('start', 'First step.', { required: true }),
  timeParameter('end', 'The last possible step.', { required: true }),
  parameter('step', 'From one step to the next.', ref('Duration'), { example: '15s', required: true }),
  queryParameter('The expression: a scalar or an instant vector.'),
  ...optionParameters,
]

const nocacheParameter = parameter(
  'nocache',
  'Evaluates all steps, instead of reusing those of an earlier query.',
  flag,
  { example: true },
)

const estimateDescription = 'Nothing is evaluated. Needs --enable-feature=query-cost.'
/** The warning for a response that `limit` has cut. */
export const truncationWarning = 'results truncated due to limit'

export type QueryEdge = EdgeOf<Readonly<{ language: QueryLanguage; queries: QueryBackend }>>

/** A request with one query, or one query of a batch (query-batch-route.ts). */
type QueryRequest = OriginRequest & Pick<ApiRequest, 'form' | 'cancellation' | 'memory'>

export const queryHandlers = {
  async instant(edge: QueryEdge, request: QueryRequest): Promise<ApiResponse> {
    const { form, cancellation } = request
    const limit = parseLimit(form)
    const timeMs = optionalTime(form, 'time', edge.clock.nowMs())
    const options = await queryOptions(edge, request, limit)
    const query = { ...options, timeMs }
    const result = await withParameterName('query', () => edge.backend.queries.query(query, cancellation))
    return queryResponse(result, form.first('stats'))
  },

  async range(edge: QueryEdge, request: QueryRequest): Promise<ApiResponse> {
    const { form, cancellation } = request
    const limit = parseLimit(form)
    const { startMs, endMs, stepMs } = parseStepRange(form)
    const options = await queryOptions(edge, request, limit)
    const query = { ...options, startMs, endMs, stepMs, asColumns: form.first('columns') === '1' }
    const result = await withParameterName('query', () => edge.backend.queries.queryRange(query, cancellation))
    return queryResponse(result, form.first('stats'))
  },
}

export function queryRoutes(edge: QueryEdge): ApiRoute[] {
  const { backend } = edge
  const getAndPost = ['GET', 'POST']
  return [
    {
      methods: getAndPost,
      readsOnly: true,
      path: '/api/v1/query',
      right: 'read',
      forTenants: true,
      openapi: {
        tag: 'query',
        id: 'query',
        summary: 'Value of an expression at one time',
        parameters: instantParameters,
        response: json('QueryOutputBody', ref('QueryData')),
      },
      serverOnly: true,
      handler: (request) => queryHandlers.instant(edge, request),
    },
    {
      methods: getAndPost,
      readsOnly: true,
      path: '/api/v1/query_range',
      right: 'read',
      forTenants: true,
      openapi: {
        tag: 'query',
        id: 'query-range',
        summary: 'Values of an expression over a range of time',
        description: 'At most 11,000 steps.',
        parameters: [...rangeParameters, nocacheParameter],
        response: json('QueryRangeOutputBody', ref('QueryData')),
      },
      serverOnly: true,
      handler: (request) => queryHandlers.range(edge, request),
    },
    ...costRoutes(edge),
    {
      methods: getAndPost,
      readsOnly: true,
      path: '/api/v1/query_exemplars',
      right: 'read',
      forTenants: true,
      openapi: {
        tag: 'query',
        id: 'query-exemplars',
        summary: 'Exemplars of the series an expression selects',
        parameters: [
          timeParameter('start', 'Default: the beginning.'),
          timeParameter('end', 'Default: the end.'),
          queryParameter('All its selectors count.'),
          partialResponseParameter,
        ],
        response: json('QueryExemplarsOutputBody', listOf(ref('SeriesExemplars'))),
      },
      serverOnly: true,
      handler: async ({ form, signal }) => {
        const startMs = optionalTime(form, 'start', minTimeMs)
        const endMs = optionalTime(form, 'end', maxTimeMs)
        if (endMs < startMs) throw badRequest('end timestamp must not be before start timestamp')
        const selectors = backend.language.selectorsOf(form.first('query'))
        if (selectors.length === 0) return noContent
        const query = {
          selectors,
          startMs,
          endMs,
          partialResponse: parsePartialResponse(form, edge.options.partialResponse),
        }
        const { values, warnings } = await backend.queries.exemplars(query, signal)
        return success(values.map(exemplarsData), warnings)
      },
    },
    ...languageRoutes(edge),
  ]
}

function exemplarsData({ seriesLabels, exemplars }: SeriesExemplars): object {
  return {
    seriesLabels: labelsToObject(seriesLabels),
    exemplars: exemplars.map(({ labels, value, timeMs }) => ({
      labels: labelsToObject(labels),
      value: formatSampleValue(value),
      timestamp: timeMs / 1000,
    })),
  }
}

/** Routes that only parse a query. */
function languageRoutes({ backend }: QueryEdge): ApiRoute[] {
  const getAndPost = ['GET', 'POST']
  return [
    {
      methods: getAndPost,
      readsOnly: true,
      path: '/api/v1/format_query',
      right: 'read',
      forTenants: true,
      openapi: {
        tag: 'query',
        id: 'format-query',
        summary: 'An expression, written over several lines',
        parameters: [queryParameter('The expression.')],
        response: json('FormatQueryOutputBody', text),
      },
      serverOnly: true,
      handler: ({ form }) => withParameterName('query', () => success(backend.language.format(form.first('query')))),
    },
    {
      methods: getAndPost,
      readsOnly: true,
      path: '/api/v1/parse_query',
      right: 'read',
      forTenants: true,
      openapi: {
        tag: 'query',
        id: 'parse-query',
        summary: 'An expression as a syntax tree',
        parameters: [queryParameter('The expression.')],
        response: json(
          'ParseQueryOutputBody',
          described({ type: 'object' }, 'A node of the syntax tree, whose fields depend on its type.'),
        ),
      },
      serverOnly: true,
      handler: ({ form }) => withParameterName('query', () => success(backend.language.tree(form.first('query')))),
    },
  ]
}

/** Adds `invalid parameter "query":` to messages of the parser. */
async function withParameterName<T>(parameter: string, run: () => T | Promise<T>): Promise<T> {
  try {
    return await run()
  } catch (thrown) {
    if (thrown instanceof PromhiveError && thrown.code === 'PROMQL_PARSE')
      throw invalidParameter(parameter, thrown.message)
    throw thrown
  }
}

/** Routes that estimate the cost of a query. They have the same parameters as the query. */
function costRoutes(edge: QueryEdge): ApiRoute[] {
  const { backend, clock } = edge
  const route = (path: string, openapi: Operation, parseRange: (form: Form) => StepRange): ApiRoute => ({
    methods: ['GET', 'POST'],
    readsOnly: true,
    path,
    right: 'read',
    forTenants: true,
    openapi,
    serverOnly: true,
    handler: async (request) => {
      if (!edge.options.enableQueryCost)
        throw new PromhiveError('NOT_FOUND', 'estimates need --enable-feature=query-cost')
      const { form, cancellation } = request
      const limit = parseLimit(form)
      const range = parseRange(form)
      const options = await queryOptions(edge, request, limit)
      const { estimate, warnings } = await withParameterName('query', () =>
        backend.queries.cost(options, range, cancellation),
      )
      return success({ estimate }, [...warnings, ...statsWarnings(form.first('stats'))])
    },
  })
  return [
    route(
      '/api/v1/query_cost',
      {
        tag: 'query',
        id: 'query-cost',
        summary: 'What an expression at one time would read',
        description: estimateDescription,
        parameters: instantParameters,
        response: json('QueryCostOutputBody', ref('QueryCostData')),
      },
      (form) => instantRange(optionalTime(form, 'time', clock.nowMs())),
    ),
    route(
      '/api/v1/query_range_cost',
      {
        tag: 'query',
        id: 'query-range-cost',
        summary: 'What an expression over a range of time would read',
        description: estimateDescription,
        parameters: rangeParameters,
        response: json('QueryCostOutputBody', ref('QueryCostData')),
      },
      parseStepRange,
    ),
  ]
}

/** Not in Prometheus' API. Takes the parameters of an instant query or, with `step`, those of a range query. */
export function queryPlanRoute(edge: QueryEdge): Route {
  return {
    methods: ['GET', 'POST'],
    readsOnly: true,
    path: '/api/promhive/query_plan',
    right: 'read',
    forTenants: true,
    api: true,
    serverOnly: true,
    handler: async (request) => {
      const { form, cancellation } = request
      const timeMs = optionalTime(form, 'time', edge.clock.nowMs())
      const range = form.first('step') === '' ? instantRange(timeMs) : parseStepRange(form)
      const options = await queryOptions(edge, request, noLimit)
      const { plan, warnings } = await withParameterName('query', () =>
        edge.backend.queries.explain(options, range, cancellation),
      )
      return success(plan, warnings)
    },
  }
}

const instantRange = (timeMs: number): StepRange => ({ startMs: timeMs, endMs: timeMs, stepMs: 0 })

function parseStepRange(form: Form): StepRange {
  const startMs = requiredTime(form, 'start')
  const endMs = requiredTime(form, 'end')
  if (endMs < startMs) throw invalidParameter('end', 'end timestamp must not be before start time')
  const stepMs = wholeMs(parseStepMs(form))
  if (stepMs <= 0) {
    throw invalidParameter(
      'step',
      'zero or negative query resolution step widths are not accepted. Try a positive integer',
    )
  }
  if (Math.floor((endMs - startMs) / stepMs) > limits.queryPointsMax) {
    throw badRequest(
      'exceeded maximum resolution of 11,000 points per timeseries. Try decreasing the query resolution (?step=XX)',
    )
  }
  return { startMs, endMs, stepMs }
}

function parseStepMs(form: Form): number {
  try {
    return parseDurationMs(form.first('step'))
  } catch (thrown) {
    throw invalidParameter('step', (thrown as Error).message)
  }
}

/**
 * Reads the parameters that all kinds of queries share. It also reserves memory, and may wait for that.
 * @param limit the maximum number of series; 0 for no limit.
 */
export async function queryOptions(edge: QueryEdge, request: QueryRequest, limit: number): Promise<QueryOptions> {
  const { form } = request
  const timeoutMs = optionalDuration(form, 'timeout')
  if (timeoutMs !== null && timeoutMs <= 0) {
    throw invalidParameter('timeout', `timeout must be positive, got ${printGoDuration(timeoutMs)}`)
  }

  const lookbackText = form.first('lookback_delta')
  let lookbackMs: number | null = null
  if (lookbackText !== '') {
    try {
      lookbackMs = wholeMs(parseDurationMs(lookbackText))
    } catch (thrown) {
      throw badRequest(`error parsing lookback delta duration: ${(thrown as Error).message}`)
    }
    // as in Prometheus, zero and negative values select the server's default
    if (lookbackMs <= 0) lookbackMs = null
  }

  // Reserves memory for planning the query
  await request.memory.acquire(planBytes(form.first('query')))
  return {
    query: form.first('query'),
    timeoutMs,
    limit,
    lookbackMs,
    stats: statsLevel(form.first('stats')),
    useStartTimestamps: parseStartTimestampsHeader(request),
    cost: edge.options.enableQueryCost ? parseCostOptions(form) : null,
    partialResponse: parsePartialResponse(form, edge.options.partialResponse),
    isStreamed: true,
    mayReuse: parseBoolean(form.first('nocache')) !== true,
    ...parseBucketParameters(form),
    origin: originOf(edge, request),
  }
}

function statsLevel(text: string): QueryOptions['stats'] {
  if (text === '') return 'none'
  return text === 'all' ? 'all' : 'basic'
}

const startTimestampsHeader = 'X-Prometheus-Use-Start-Timestamps'

function parseStartTimestampsHeader({ header }: QueryRequest): boolean | null {
  const givenText = header(startTimestampsHeader.toLowerCase())
  if (givenText === '') return null
  const value = parseBoolean(givenText)
  if (value !== null) return value
  throw badRequest(
    `error parsing ${startTimestampsHeader} header: strconv.ParseBool: parsing ${quote(givenText)}: invalid syntax`,
  )
}

function parseCostOptions(form: Form): NonNullable<QueryOptions['cost']> {
  const parseCount = (name: string): number => {
    const givenText = form.first(name)
    if (givenText === '') return noLimit
    if (!/^\d+$/.test(givenText))
      throw badRequest(`error parsing ${name}: strconv.ParseUint: parsing ${quote(givenText)}: invalid syntax`)
    return Number(givenText)
  }
  const seriesMax = parseCount('max_series')
  const samplesReadMax = parseCount('max_samples_read')

  const durationText = form.first('max_query_duration')
  let durationMaxMs = noLimit
  if (durationText !== '') {
    try {
      durationMaxMs = parseDurationMs(durationText)
    } catch (thrown) {
      throw badRequest(`error parsing max_query_duration: ${(thrown as Error).message}`)
    }
    if (durationMaxMs < 0)
      throw badRequest(`error parsing max_query_duration: must not be negative, got ${printGoDuration(durationMaxMs)}`)
  }

  const showCostText = form.first('cost')
  const isShown = showCostText === '' ? false : parseBoolean(showCostText)
  if (isShown === null) throw invalidParameter('cost', 'must be a boolean')
  return { seriesMax, samplesReadMax, durationMaxMs, isShown }
}

function queryResponse(result: QueryResponse, stats: string): ApiResponse {
  const { data, rest, hold, infos, truncated } = result
  const warnings = [...result.warnings, ...(truncated ? [truncationWarning] : []), ...statsWarnings(stats)]
  const response = rest === undefined ? successBytes(data, warnings, infos) : successStream(data, rest, warnings, infos)
  return { ...response, hold }
}

function statsWarnings(stats: string): readonly string[] {
  if (stats === '' || stats === 'true' || stats === 'all') return []
  return [
    `value ${quote(stats)} for parameter "stats" is deprecated and will be rejected in the next major release, use "true" or "all"`,
  ]
}
