// `query instant|range|series|labels|changes|costs`. Source of the first four: prometheus cmd/promtool/query.go. Their
// values are formatted as in prometheus/common's model.
import { changesApi, type Changes } from '../../../protocols/http/changes.ts'
import type { QueryData, WireBucket, WireSample, WireSeries } from '../../../protocols/http/prometheus-responses.ts'
import { queryCostsApi, type QueryCostsData } from '../../../protocols/http/usage/query-costs.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { escapeJson } from '../../core/base/escapes.ts'
import { hourMs } from '../../core/base/time/units.ts'
import { compareText, quote } from '../../core/model/labels.ts'
import { formatFloatF, formatFloatG, parseGoFloat } from '../../core/model/number-text.ts'
import type { Http } from '../../core/ports/http.ts'
import { ApiClient, readNamedTime, secondsText, type ApiServer } from './api-client.ts'
import { exitCodes, type CheckIo, type ExitCode } from './check/io.ts'
import { changesText } from './query-changes.ts'
import { costsText } from './query-costs.ts'

export type QueryFormat = 'promql' | 'json'

/**
 * A `stepMs` or `baselineMs` of 0 means the default. `changes` lists the series that differ from the baseline period
 * before the range. `costs` lists who loads the server with queries.
 */
export type QueryRequest =
  | Readonly<{ kind: 'instant'; expr: string; time: string }>
  | Readonly<{ kind: 'range'; expr: string; start: string; end: string; stepMs: number }>
  | Readonly<{ kind: 'series'; match: readonly string[]; start: string; end: string }>
  | Readonly<{ kind: 'labels'; name: string; match: readonly string[]; start: string; end: string }>
  | Readonly<{
      kind: 'changes'
      match: readonly string[]
      start: string
      end: string
      baselineMs: number
      limit: string
    }>
  | Readonly<{ kind: 'costs'; by: string; range: string; limit: string }>

export type QueryIo = CheckIo & Readonly<{ http: Http; nowMs(): number }>

/** How far from now series and labels are searched for if no time is given. */
const searchRangeMs = 9999 * hourMs
/** The range in which changes are looked for if no start is given. */
const changesRangeMs = 15 * 60_000
/** The range of a range query without a start, and the number of its steps if no step is given. */
const defaultRangeMs = 5 * 60_000
const defaultStepCount = 250

/** Queries the server and prints the result. Times are Unix seconds or RFC 3339; '' = default. */
export async function query(
  server: ApiServer,
  request: QueryRequest & Readonly<{ acceptsPartial?: boolean }>,
  format: QueryFormat,
  io: QueryIo,
): Promise<ExitCode> {
  let call: ApiCall
  try {
    call = prepareRequest(request, io.nowMs())
  } catch (thrown) {
    io.printError(messageOf(thrown))
    return exitCodes.failure
  }

  let client: ApiClient
  try {
    client = new ApiClient(server, io.http, io)
  } catch (thrown) {
    io.printError(`error creating API client: ${messageOf(thrown)}`)
    return exitCodes.failure
  }

  try {
    const partial = request.acceptsPartial === true ? [['partial_response', 'true'] as const] : []
    const { data, warnings } = await client.request(call.method, call.path, [...call.parameters, ...partial])
    for (const warning of warnings) io.printError(`query warning: ${warning}`)
    io.print(format === 'json' ? jsonText(request.kind, data) : promqlText(request.kind, data))
    return exitCodes.success
  } catch (thrown) {
    io.printError(`query error: ${messageOf(thrown)}`)
    return exitCodes.failure
  } finally {
    await client.close()
  }
}

type ApiCall = Readonly<{ method: 'GET' | 'POST'; path: string; parameters: readonly (readonly [string, string])[] }>

/** Validates the times, and returns what to send. */
function prepareRequest(request: QueryRequest, nowMs: number): ApiCall {
  switch (request.kind) {
    case 'instant': {
      const timeMs = request.time === '' ? nowMs : readNamedTime('evaluation', request.time)
      return {
        method: 'POST',
        path: '/api/v1/query',
        parameters: [
          ['query', request.expr],
          ['time', secondsText(timeMs)],
        ],
      }
    }
    case 'range': {
      const endMs = request.end === '' ? nowMs : readNamedTime('end', request.end)
      const startMs = request.start === '' ? endMs - defaultRangeMs : readNamedTime('start', request.start)
      if (startMs >= endMs) throw new PromhiveError('BAD_REQUEST', 'start time is not before end time')

      const rangeSeconds = (endMs - startMs) / 1000
      const defaultStepSeconds = Math.max(1, Math.floor(rangeSeconds / defaultStepCount))
      const stepMs = request.stepMs === 0 ? defaultStepSeconds * 1000 : request.stepMs
      return {
        method: 'POST',
        path: '/api/v1/query_range',
        parameters: [
          ['query', request.expr],
          ['start', secondsText(startMs)],
          ['end', secondsText(endMs)],
          ['step', secondsText(stepMs)],
        ],
      }
    }
    case 'changes': {
      const endMs = request.end === '' ? nowMs : readNamedTime('end', request.end)
      const startMs = request.start === '' ? endMs - changesRangeMs : readNamedTime('start', request.start)
      return {
        method: 'POST',
        path: `/${changesApi}`,
        parameters: [
          ['start', secondsText(startMs)],
          ['end', secondsText(endMs)],
          ['baseline', request.baselineMs === 0 ? '' : secondsText(request.baselineMs)],
          ['limit', request.limit],
          ['group', 'true'],
          ...request.match.map((selector): [string, string] => ['match[]', selector]),
        ],
      }
    }
    case 'costs': {
      const { by, range, limit } = request
      return { method: 'GET', path: `/${queryCostsApi}`, parameters: Object.entries({ by, range, limit }) }
    }
    case 'series':
    case 'labels': {
      const startMs = request.start === '' ? nowMs - searchRangeMs : readNamedTime('start', request.start)
      const endMs = request.end === '' ? nowMs + searchRangeMs : readNamedTime('end', request.end)
      const parameters: [string, string][] = [
        ['start', secondsText(startMs)],
        ['end', secondsText(endMs)],
        ...request.match.map((selector): [string, string] => ['match[]', selector]),
      ]
      if (request.kind === 'series') return { method: 'POST', path: '/api/v1/series', parameters }
      return { method: 'GET', path: `/api/v1/label/${encodeURIComponent(request.name)}/values`, parameters }
    }
  }
}

type Metric = WireSeries['metric']
type Histogram = NonNullable<WireSeries['histogram']>
/** The result type `columns` is requested only by Promhive's web UI. */
type QueryResult = Exclude<QueryData, { resultType: 'columns' }>

function promqlText(kind: QueryRequest['kind'], data: unknown): string {
  if (kind === 'changes') return changesText(data as Changes)
  if (kind === 'costs') return costsText(data as QueryCostsData)
  if (kind === 'labels') return (data as readonly string[]).join('\n')
  if (kind === 'series') return (data as readonly Metric[]).map(labelSetText).join('\n')

  const response = data as QueryResult
  switch (response.resultType) {
    case 'vector': {
      const lines = response.result.map(({ metric, value, histogram }) => {
        const sample = value === undefined ? histogramText(histogram!) : sampleText(value)
        return `${metricText(metric)} => ${sample}`
      })
      return lines.join('\n')
    }
    case 'matrix': {
      const seriesTexts = sortLikePromtool(response.result).map(({ metric, values = [], histograms = [] }) => {
        const samples = [...values.map(sampleText), ...histograms.map(histogramText)]
        return `${metricText(metric)} =>\n${samples.join('\n')}`
      })
      return seriesTexts.join('\n')
    }
    case 'scalar':
      return `scalar: ${sampleText(response.result)}`
    case 'string': {
      const [, text] = response.result
      return text
    }
  }
}

/** Sorts by the number of labels, then by the labels, which are sorted by name. @see common model.LabelSet.Before */
function sortLikePromtool(streams: readonly WireSeries[]): WireSeries[] {
  const compare = (a: Metric, b: Metric): number => {
    const byCount = Object.keys(a).length - Object.keys(b).length
    if (byCount !== 0) return byCount
    for (const name of [...new Set([...Object.keys(a), ...Object.keys(b)])].sort(compareText)) {
      if (!(name in a)) return 1
      if (!(name in b)) return -1
      const order = compareText(a[name]!, b[name]!)
      if (order !== 0) return order
    }
    return 0
  }
  return streams.toSorted((a, b) => compare(a.metric, b.metric))
}

function labelTexts(metric: Metric): string[] {
  return Object.entries(metric)
    .sort(([a], [b]) => compareText(a, b))
    .map(([name, value]) => `${name}=${quote(value)}`)
}

export function labelSetText(metric: Metric): string {
  return `{${labelTexts(metric).join(', ')}}`
}

/** `name{label="value", …}`, as Go prints a metric. */
export function metricText({ __name__: name, ...labels }: Metric): string {
  const texts = labelTexts(labels as Metric)
  if (texts.length === 0) return name ?? '{}'
  return `${name ?? ''}{${texts.join(', ')}}`
}

function valueText(text: string): string {
  return formatFloatF(parseGoFloat(text) ?? NaN)
}

function sampleText([time, value]: WireSample): string {
  return `${valueText(value)} @[${formatFloatF(time)}]`
}

function histogramText([time, { count, sum, buckets = [] }]: Histogram): string {
  const withSixDecimals = (text: string): string => {
    const value = parseGoFloat(text) ?? NaN
    return Number.isFinite(value) ? value.toFixed(6) : formatFloatF(value)
  }
  const bucketsText = buckets.map(bucketText).join(' ')
  const totals = `Count: ${withSixDecimals(count)}, Sum: ${withSixDecimals(sum)}`
  return `${totals}, Buckets: [${bucketsText}] @[${formatFloatF(time)}]`
}

/** The API's codes for which edges belong to a bucket. */
const includedEdges = { upper: 0, lower: 1, neither: 2, both: 3 } as const

function bucketText([boundaries, lower, upper, count]: WireBucket): string {
  const edge = (text: string): string => formatFloatG(parseGoFloat(text) ?? NaN)
  const open = boundaries === includedEdges.lower || boundaries === includedEdges.both ? '[' : '('
  const close = boundaries === includedEdges.upper || boundaries === includedEdges.both ? ']' : ')'
  return `${open}${edge(lower)},${edge(upper)}${close}:${valueText(count)}`
}

/** Formats JSON like Go: sorted keys, numbers without exponents, and escapes for HTML. */
function jsonText(kind: QueryRequest['kind'], data: unknown): string {
  return escapeJson(JSON.stringify(normalizeData(kind, data)))
}

/** The `normalize…` functions sort the labels, and rewrite the numbers as Go prints them. */
function normalizeData(kind: QueryRequest['kind'], data: unknown): unknown {
  if (kind === 'labels' || kind === 'changes' || kind === 'costs') return data
  if (kind === 'series') return (data as readonly Metric[]).map(sortedMetric)
  return normalizeResult(data as QueryResult)
}

function normalizeResult(response: QueryResult): unknown {
  switch (response.resultType) {
    case 'vector':
      return response.result.map(({ metric, value, histogram }) => ({
        metric: sortedMetric(metric),
        ...(value === undefined ? { histogram: normalizeHistogram(histogram!) } : { value: normalizeSample(value) }),
      }))
    case 'matrix':
      return response.result.map(({ metric, values = [], histograms = [] }) => ({
        metric: sortedMetric(metric),
        ...((values.length > 0 || histograms.length === 0) && { values: values.map(normalizeSample) }),
        ...(histograms.length > 0 && { histograms: histograms.map(normalizeHistogram) }),
      }))
    case 'scalar':
      return normalizeSample(response.result)
    case 'string':
      return response.result
  }
}

function sortedMetric(metric: Metric): Metric {
  return Object.fromEntries(Object.entries(metric).sort(([a], [b]) => compareText(a, b)))
}

function normalizeSample([time, value]: WireSample): WireSample {
  return [time, valueText(value)]
}

function normalizeHistogram([time, { count, sum, buckets = [] }]: Histogram): Histogram {
  const normalizedBuckets = buckets.map(([boundaries, lower, upper, bucketCount]): WireBucket => [
    boundaries,
    valueText(lower),
    valueText(upper),
    valueText(bucketCount),
  ])
  return [time, { count: valueText(count), sum: valueText(sum), buckets: normalizedBuckets }]
}
