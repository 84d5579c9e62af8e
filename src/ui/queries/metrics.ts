// Lists metrics by the names that programs gave them, each with a useful expression.
import { matcherText, type Matcher } from '../alerts/matchers.ts'

export type MetricType = 'counter' | 'gauge' | 'histogram' | 'summary' | 'unknown'
export type Metric = Readonly<{
  name: string
  type: MetricType
  help: string
  /** Whether it has separate series for its buckets, as classic histograms do. */
  hasBuckets: boolean
}>
export type Metadata = Readonly<Record<string, readonly Readonly<{ type: string; help: string; unit: string }>[]>>

/** Groups names to metrics: `_bucket`, `_sum` and `_count` of a histogram are one metric. */
export function metricsOf(names: readonly string[], metadata: Metadata): Metric[] {
  const all = new Set(names)
  const found = new Map<string, Metric>()
  for (const name of names) {
    const family = name.replace(/_(bucket|sum|count)$/, '')
    const isPart = family !== name && (all.has(`${family}_bucket`) || metadata[family]?.[0]?.type === 'summary')
    const shown = isPart ? family : name
    if (found.has(shown)) continue
    const about = metadata[shown]?.[0] ?? metadata[shown.replace(/_total$/, '')]?.[0]
    const hasBuckets = all.has(`${shown}_bucket`)
    found.set(shown, { name: shown, type: typeOf(shown, about?.type, hasBuckets), help: about?.help ?? '', hasBuckets })
  }
  return [...found.values()]
}

function typeOf(name: string, declared: string | undefined, hasBuckets: boolean): MetricType {
  if (hasBuckets) return 'histogram'
  if (declared === 'counter' || declared === 'gauge' || declared === 'histogram' || declared === 'summary') return declared
  return /_(total|count|sum|bucket)$/.test(name) ? 'counter' : 'unknown'
}

/** Shows the rate of a counter, a quantile of a histogram, and the mean of other metrics. @param by a label to group by, or ''. */
export function expressionOf({ name, type, hasBuckets }: Metric, filters: readonly Matcher[], by = '', quantile = 0.9): string {
  const isPlain = /^[a-zA-Z_:][\w:]*$/.test(name)
  const named = (suffix: string): string => {
    const inside = [...(isPlain ? [] : [JSON.stringify(name + suffix)]), ...filters.map(matcherText)].join(', ')
    return `${isPlain ? name + suffix : ''}${inside === '' ? '' : `{${inside}}`}`
  }
  const grouping = (labels: readonly string[]): string => {
    const all = labels.filter((label) => label !== '').map((label) => (/^[a-zA-Z_]\w*$/.test(label) ? label : JSON.stringify(label)))
    return all.length === 0 ? ' ' : ` by (${all.join(', ')}) `
  }
  if (type === 'histogram') {
    const inner = hasBuckets ? `sum${grouping(['le', by])}(rate(${named('_bucket')}[5m]))` : `sum${grouping([by])}(rate(${named('')}[5m]))`
    return `histogram_quantile(${quantile}, ${inner})`
  }
  if (type === 'summary') return `sum${grouping([by])}(rate(${named('_sum')}[5m])) / sum${grouping([by])}(rate(${named('_count')}[5m]))`
  return type === 'counter' ? `sum${grouping([by])}(rate(${named('')}[5m]))` : `avg${grouping([by])}(${named('')})`
}

/** A selector that finds series of the metric, for any of its suffixes. */
export const selectorOf = (metric: Metric, filters: readonly Matcher[]): string => {
  const name = metric.hasBuckets ? `${metric.name}_bucket` : metric.type === 'summary' ? `${metric.name}_count` : metric.name
  return `{${[`__name__=${JSON.stringify(name)}`, ...filters.map(matcherText)].join(', ')}}`
}
