// The services of the overview: jobs that count the requests which they serve, with the expressions for their rate,
// errors and latency.
import { metricsOf, type Metric } from '../../../../../protocols/http/metric-types.ts'
import type { WireSeries } from '../../../../../protocols/http/prometheus-responses.ts'
import { countSuffix, durationSuffix, failures, requestRank } from '../../../../../protocols/http/request-metrics.ts'
import { combined, tag } from './combined-query.ts'
import { ownJobs } from './own-jobs.ts'

/** Selects metrics that may count requests. Excludes recording rules, and `promhttp_*`, which counts only scrapes. */
export const namesSelector = '{__name__=~".*(request|response|call|handl|duration).*", __name__!~"promhttp_.*|.*:.*"}'

const statusLabels = [
  'code',
  'status',
  'status_code',
  'statusCode',
  'grpc_code',
  'http_status_code',
  'http_response_status_code',
]
const isFailure = (status: string): boolean => new RegExp(`^(${failures})$`).test(status)
/** A status of HTTP such as `200` or `5xx`, or gRPC's `OK`. */
const statusPattern = /^([1-5](\d\d|xx)|OK)$/
/** Limits the metrics that the query reads. */
const sourcesMax = 20
/** If a job's metric has more series, the job gets no sparklines or latency from that metric, to limit the cost. */
const seriesMax = 2_000
/** From these shares of errors on, a service is a warning, and then bad. */
const warningShare = 0.01
const badShare = 0.05

/**
 * A metric that counts requests. Metrics with the same prefix are about the same requests. `classic` and `native` are
 * the two kinds of histograms.
 */
export type Source = Readonly<{ name: string; prefix: string; kind: 'counter' | 'summary' | 'classic' | 'native' }>

/**
 * Short prefixes come first, because common conventions such as `http_requests_total` have them. Counters win ties. A
 * `requestRank` of 0 marks a metric about the requests that a job serves.
 */
export function sourcesOf(names: readonly string[]): readonly Source[] {
  return metricsOf(names, {})
    .filter(({ name }) => requestRank(name) === 0 && /^[a-zA-Z_]\w*$/.test(name))
    .flatMap(({ name, type }) => sourceOf(name, type) ?? [])
    .sort((a, b) => a.prefix.length - b.prefix.length || Number(b.kind === 'counter') - Number(a.kind === 'counter'))
    .slice(0, sourcesMax)
}

/** Null if the metric's name has no suffix of a count or a duration. */
function sourceOf(name: string, type: Metric['type']): Source | null {
  if (type === 'counter')
    return countSuffix.test(name) ? { name, prefix: name.replace(countSuffix, ''), kind: 'counter' } : null
  if (!durationSuffix.test(name)) return null

  const prefix = name.replace(durationSuffix, '')
  if (type === 'histogram') return { name, prefix, kind: 'classic' }
  if (type === 'summary') return { name, prefix, kind: 'summary' }
  // Any other duration may be a native histogram. If it is not, the functions for histograms return nothing
  return { name, prefix, kind: 'native' }
}

const allOf = (...matchers: string[]): string => matchers.filter((matcher) => matcher !== '').join(', ')

function rateExpression({ name, kind }: Source, matchers: string): string {
  const suffix = kind === 'classic' || kind === 'summary' ? '_count' : ''
  const rate = `rate(${name}${suffix}{${matchers}}[5m])`
  return kind === 'native' ? `histogram_count(${rate})` : rate
}

/**
 * One query with two results for each source: its rates by job and status, and its number of series by job. The label
 * `tag` names the result of each series.
 * @param matcher selects some targets; '' for all.
 */
export const servicesQuery = (sources: readonly Source[], matcher: string): string =>
  combined(
    Object.fromEntries(
      sources.flatMap((source) => [
        [source.name, `sum by (job, ${statusLabels.join()}) (${rateExpression(source, allOf('job!=""', matcher))})`],
        [`series ${source.name}`, `count by (job) (${rateExpression(source, allOf('job!=""', matcher))})`],
      ]),
    ),
  )

export type Service = Readonly<{
  job: string
  /** The name of the metric that counts its requests. */
  metric: string
  perSecond: number
  /** Null if no label has the status, or without requests. */
  errorShare: number | null
  level: 'good' | 'warning' | 'bad'
  /** Latency is the 90th percentile in seconds. */
  expressions: Partial<Record<'rate' | 'errors' | 'latency', string>>
}>

const levelsWorstFirst = ['bad', 'warning', 'good']

/**
 * The worst first. Within a level, the jobs of the monitoring itself come last.
 * @param samples the result of `servicesQuery` with the same `matcher`.
 */
export function servicesOf(
  sources: readonly Source[],
  samples: readonly WireSeries[],
  matcher = '',
): readonly Service[] {
  const levelRank = ({ level }: Service): number => levelsWorstFirst.indexOf(level)
  const jobRank = ({ job }: Service): number => (ownJobs.includes(job) ? 1 : 0)
  return [...Map.groupBy(samples, ({ metric }) => metric['job']!)]
    .flatMap(([job, jobSamples]) => serviceOf(job, sources, jobSamples, matcher) ?? [])
    .sort((a, b) => levelRank(a) - levelRank(b) || jobRank(a) - jobRank(b) || a.job.localeCompare(b.job))
}

const sumOf = (samples: readonly WireSeries[]): number => samples.reduce((sum, { value }) => sum + Number(value![1]), 0)

function serviceOf(
  job: string,
  sources: readonly Source[],
  samples: readonly WireSeries[],
  matcher: string,
): Service | null {
  const resultOf = (name: string) => samples.filter(({ metric }) => metric[tag] === name)
  /** The label that has a source's status codes; undefined if there is none. */
  const statusLabelOf = ({ name }: Source) =>
    statusLabels.find((label) => resultOf(name).some(({ metric }) => statusPattern.test(metric[label] ?? '')))
  const hasFewSeries = ({ name }: Source): boolean => sumOf(resultOf(`series ${name}`)) <= seriesMax

  const jobSources = sources.filter(({ name }) => resultOf(name).length > 0)
  // A histogram counts its observations too, and may be the only metric with the status
  const requests = jobSources.find((source) => statusLabelOf(source) !== undefined) ?? jobSources[0]
  if (requests === undefined) return null

  const statusLabel = statusLabelOf(requests)
  const perSecond = sumOf(resultOf(requests.name))
  let errorShare: number | null = null
  if (statusLabel !== undefined && perSecond > 0) {
    const failed = resultOf(requests.name).filter(({ metric }) => isFailure(metric[statusLabel] ?? ''))
    errorShare = sumOf(failed) / perSecond
  }

  const jobMatcher = allOf(`job=${JSON.stringify(job)}`, matcher)
  const expressions: Service['expressions'] = {}
  if (hasFewSeries(requests)) {
    expressions.rate = `sum(${rateExpression(requests, jobMatcher)})`
    if (statusLabel !== undefined) {
      const failureRate = rateExpression(requests, `${jobMatcher}, ${statusLabel}=~"${failures}"`)
      // `or vector(0)`: a series for failed requests usually does not exist until the first failure
      expressions.errors = `(sum(${failureRate}) or vector(0)) / ${expressions.rate}`
    }
  }
  const histogram = jobSources.find(
    ({ prefix, kind }) => prefix === requests.prefix && (kind === 'classic' || kind === 'native'),
  )
  if (histogram !== undefined && hasFewSeries(histogram)) expressions.latency = latencyExpression(histogram, jobMatcher)

  return { job, metric: requests.name, perSecond, errorShare, level: errorLevel(errorShare ?? 0), expressions }
}

function errorLevel(errorShare: number): Service['level'] {
  if (errorShare >= badShare) return 'bad'
  return errorShare >= warningShare ? 'warning' : 'good'
}

function latencyExpression({ name, kind }: Source, matchers: string): string {
  const buckets = `sum by (le) (rate(${name}${kind === 'classic' ? '_bucket' : ''}{${matchers}}[5m]))`
  return `histogram_quantile(0.9, ${buckets})${name.endsWith('_milliseconds') ? ' / 1000' : ''}`
}
