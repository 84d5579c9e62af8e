// What the dashboard of a job knows about its metrics, and the parts of expressions that all its panels use.
//
// That dashboard is generated from the metrics of a scrape job. `$instance` is its variable for choosing instances. A
// histogram with `hasBuckets` is a classic one, and without it a native one.
import type { Metric } from '../../../../protocols/http/metric-types.ts'

/** A label with more values would give more lines than a small graph can show. */
export const labelValuesMax = 10
/** The higher limit for status labels, such as `code`, whose values are worth more lines. */
export const statusValuesMax = 20

/** The values of each label. If a label has more than `statusValuesMax` values, some may be missing. */
export type LabelValues = ReadonlyMap<string, readonly string[]>

export type JobMetrics = Readonly<{
  names: readonly string[]
  /** Metadata by metric. The type is `counter`, `gauge`, `histogram`, `summary` or ''. */
  types: ReadonlyMap<string, Readonly<{ type: string; help: string }>>
  /** The labels of the job's series with this name, without those of its targets. */
  labelsOf: (name: string) => Promise<LabelValues>
}>

export type LabelledMetric = Metric & Readonly<{ labels: LabelValues }>

/** Whether a label's name suggests that it has the outcome of an operation. */
export const isStatus = (label: string): boolean =>
  /(^|[_.])(code|status|state|result|outcome)$|^statusCode$/.test(label)

/** Adds a metric's labels. Histograms and summaries are looked up by `_count`, which lacks `le` and `quantile`. */
export const withLabels = async (metric: Metric, { labelsOf }: JobMetrics): Promise<LabelledMetric> => ({
  ...metric,
  labels: await labelsOf(metric.hasBuckets || metric.type === 'summary' ? `${metric.name}_count` : metric.name),
})

/** The series of a job on the chosen instances. */
export function selectorOf(job: string, name: string, ...moreMatchers: readonly string[]): string {
  const matchers = [`job=${JSON.stringify(job)}`, 'instance=~"$instance"', ...moreMatchers].join(', ')
  const isLegacyName = /^[a-zA-Z_:][\w:]*$/.test(name)
  return isLegacyName ? `${name}{${matchers}}` : `{${JSON.stringify(name)}, ${matchers}}`
}

/** Takes the parameters of `selectorOf`: the job, the metric's name, and further matchers. */
export const rateOf = (...selector: Parameters<typeof selectorOf>): string =>
  `rate(${selectorOf(...selector)}[$__rate_interval])`

/** A label's name in PromQL, which quotes names outside the legacy alphabet. */
export const labelText = (label: string): string => (/^[a-zA-Z_]\w*$/.test(label) ? label : JSON.stringify(label))

export const aggregated = (operator: 'sum' | 'avg', labels: readonly string[], expr: string): string =>
  labels.length === 0 ? `${operator}(${expr})` : `${operator} by (${labels.map(labelText).join(', ')}) (${expr})`

export function quantileOf(job: string, { name, hasBuckets }: Metric, quantile: number, by: readonly string[]): string {
  const buckets = hasBuckets
    ? aggregated('sum', ['le', ...by], rateOf(job, `${name}_bucket`))
    : aggregated('sum', by, rateOf(job, name))
  return `histogram_quantile(${quantile}, ${buckets})`
}

/** The mean of a summary's observations. */
export function meanOf(job: string, { name }: Metric, by: readonly string[]): string {
  const sum = aggregated('sum', by, rateOf(job, `${name}_sum`))
  const count = aggregated('sum', by, rateOf(job, `${name}_count`))
  return `${sum} / ${count}`
}
