// A useful expression for each type of metric.
import type { Metric } from '../../../../protocols/http/metric-types.ts'
import { matcherText, type Matcher } from '../alerts/matchers.ts'

/**
 * Shows the rate of a counter, a quantile of a histogram, and the mean of other metrics.
 * @param by a label to group by, or ''.
 */
export function expressionOf(
  { name, type, hasBuckets }: Metric,
  filters: readonly Matcher[],
  by = '',
  quantile = 0.9,
): string {
  const selector = (suffix = ''): string => namedSelector(name, suffix, filters)
  const summedRate = (labels: readonly string[], suffix = ''): string =>
    `sum${groupingClause(labels)}(rate(${selector(suffix)}[5m]))`

  const labels = by === '' ? [] : [by]
  switch (type) {
    case 'histogram': {
      // A native histogram has no series for its buckets
      const rates = hasBuckets ? summedRate(['le', ...labels], '_bucket') : summedRate(labels)
      return `histogram_quantile(${quantile}, ${rates})`
    }
    case 'summary':
      return `${summedRate(labels, '_sum')} / ${summedRate(labels, '_count')}`
    case 'counter':
      return summedRate(labels)
    default:
      return `avg${groupingClause(labels)}(${selector()})`
  }
}

/** `name_suffix{filters}`. A name with unusual characters is quoted inside the braces. */
function namedSelector(name: string, suffix: string, filters: readonly Matcher[]): string {
  const fullName = name + suffix
  const matchers = filters.map(matcherText)
  const isPlain = /^[a-zA-Z_:][\w:]*$/.test(name)
  if (!isPlain) return `{${[JSON.stringify(fullName), ...matchers].join(', ')}}`
  return matchers.length === 0 ? fullName : `${fullName}{${matchers.join(', ')}}`
}

/** The text between an aggregation's name and its operand: ` by (a, b) `, or only a space. */
function groupingClause(labels: readonly string[]): string {
  const names = labels.map((label) => (/^[a-zA-Z_]\w*$/.test(label) ? label : JSON.stringify(label)))
  return names.length === 0 ? ' ' : ` by (${names.join(', ')}) `
}

/** The name of some of the metric's series, which for a classic histogram or a summary has a suffix. */
function seriesName({ name, type, hasBuckets }: Metric): string {
  if (hasBuckets) return `${name}_bucket`
  return type === 'summary' ? `${name}_count` : name
}

/** A selector that finds series of the metric. */
export const selectorOf = (metric: Metric, filters: readonly Matcher[]): string => {
  const name = seriesName(metric)
  return `{${[`__name__=${JSON.stringify(name)}`, ...filters.map(matcherText)].join(', ')}}`
}
