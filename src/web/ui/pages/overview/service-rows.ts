// The services of the overview: jobs that count the requests which they serve, with the expressions for their rate,
// errors and latency.
import { metricsOf } from '../../../../../protocols/http/metric-types.ts'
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
/** Limits the metrics that the query reads. */
const sourcesMax = 20
/** If a job's metric has more series, the job gets no sparklines or latency from that metric, to limit the cost. */
const seriesMax = 2_000
/** From these shares of errors on, a service is a warning, and then bad. */
const warningShare = 0.01
const badShare = 0.05

/** A metric that counts requests. Metrics with the same prefix are about the same requests. */
export type Source = Readonly<{ name: string; prefix: string; kind: 'counter' | 'summary' | 'classic' | 'native' }>

/**
 * Short prefixes come first, because common conventions such as `http_requests_total` have them. Counters win ties. A
 * `requestRank` of 0 marks a metric about the requests that a job serves.
 */
export function sourcesOf(names: readonly string[]): readonly Source[] {
  return metricsOf(names, {})
    .filter(({ name }) => requestRank(name) === 0 && /^[a-zA-Z_]\w*$/.test(name))
    .flatMap(({ name, type }): Source[] => {
      if (type === 'counter')
        return countSuffix.test(name) ? [{ name, prefix: name.replace(countSuffix, ''), kind: 'counter' }] : []
      // If a metric without a suffix is no native histogram, the functions for histograms return nothing
      const kind = type === 'histogram' ? 'classic' : type === 'summary' ? type : 'native'
      return durationSuffix.test(name) ? [{ name, prefix: name.replace(durationSuffix, ''), kind }] : []
    })
    .sort((a, b) => a.prefix.length - b.prefix.length || Number(b.kind === 'counter') - Number(a.kind === 'counter'))
    .slice(0, sourcesMax)
}

function rateOf({ name, kind }: Source, matchers: string): string {
  const rate = `rate(${name}${kind === 'classic' || kind === 'summary' ? '_count' : ''}{${matchers}}[5m])`
  return kind === 'native' ? `histogram_count(${rate})` : rate
}

/**
 * One query with two results for each source: its rates by job and status, and its number of series by job. The label
 * `tag` names the result of each series.
 */
export const servicesQuery = (sources: readonly Source[]): string =>
  combined(
    Object.fromEntries(
      sources.flatMap((source) => [
        [source.name, `sum by (job, ${statusLabels.join()}) (${rateOf(source, 'job!=""')})`],
        [`series ${source.name}`, `count by (job) (${rateOf(source, 'job!=""')})`],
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

/** The worst first. @param samples the result of `servicesQuery`. */
export function servicesOf(sources: readonly Source[], samples: readonly WireSeries[]): readonly Service[] {
  const rank = ({ level, job }: Service): number =>
    2 * ['bad', 'warning', 'good'].indexOf(level) + Number(ownJobs.includes(job))
  return [...Map.groupBy(samples, ({ metric }) => metric['job']!)]
    .flatMap(([job, own]) => serviceOf(job, sources, own) ?? [])
    .sort((a, b) => rank(a) - rank(b) || a.job.localeCompare(b.job))
}

function serviceOf(job: string, sources: readonly Source[], samples: readonly WireSeries[]): Service | null {
  const resultOf = (name: string) => samples.filter(({ metric }) => metric[tag] === name)
  const sumOf = (some: readonly WireSeries[]): number => some.reduce((sum, { value }) => sum + Number(value![1]), 0)
  /** The label that has a source's status codes; undefined if there is none. */
  const statusOf = ({ name }: Source) =>
    statusLabels.find((label) => resultOf(name).some(({ metric }) => /^([1-5](\d\d|xx)|OK)$/.test(metric[label] ?? '')))
  const own = sources.filter(({ name }) => resultOf(name).length > 0)
  // A histogram counts its observations too, and may be the only metric with the status
  const count = own.find((source) => statusOf(source) !== undefined) ?? own[0]
  if (count === undefined) return null
  const status = statusOf(count)
  const perSecond = sumOf(resultOf(count.name))
  const failed = resultOf(count.name).filter(({ metric }) => isFailure(metric[status ?? ''] ?? ''))
  const errorShare = status === undefined || !(perSecond > 0) ? null : sumOf(failed) / perSecond
  const isSmall = ({ name }: Source): boolean => sumOf(resultOf(`series ${name}`)) <= seriesMax
  // The histogram about the same requests
  const duration = own.find(({ prefix, kind }) => prefix === count.prefix && (kind === 'classic' || kind === 'native'))
  const ofJob = `job=${JSON.stringify(job)}`
  const rate = `sum(${rateOf(count, ofJob)})`
  return {
    job,
    metric: count.name,
    perSecond,
    errorShare,
    level: (errorShare ?? 0) >= badShare ? 'bad' : (errorShare ?? 0) >= warningShare ? 'warning' : 'good',
    expressions: {
      ...(isSmall(count) && { rate }),
      // `or vector(0)`: a series for failed requests usually does not exist until the first failure
      ...(isSmall(count) &&
        status && { errors: `(sum(${rateOf(count, `${ofJob}, ${status}=~"${failures}"`)}) or vector(0)) / ${rate}` }),
      ...(duration && isSmall(duration) && { latency: latencyOf(duration, ofJob) }),
    },
  }
}

function latencyOf({ name, kind }: Source, matchers: string): string {
  const buckets = `sum by (le) (rate(${name}${kind === 'classic' ? '_bucket' : ''}{${matchers}}[5m]))`
  return `histogram_quantile(0.9, ${buckets})${name.endsWith('_milliseconds') ? ' / 1000' : ''}`
}
