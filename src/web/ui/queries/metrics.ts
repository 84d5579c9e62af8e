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
  const isPlain = /^[a-zA-Z_:][\w:]*$/.test(name)
  /** The selector for the name with this suffix. A name with unusual characters is quoted inside the braces. */
  const named = (suffix: string): string => {
    const inside = [...(isPlain ? [] : [JSON.stringify(name + suffix)]), ...filters.map(matcherText)].join(', ')
    return `${isPlain ? name + suffix : ''}${inside === '' ? '' : `{${inside}}`}`
  }
  const grouping = (labels: readonly string[]): string => {
    const all = labels
      .filter((label) => label !== '')
      .map((label) => (/^[a-zA-Z_]\w*$/.test(label) ? label : JSON.stringify(label)))
    return all.length === 0 ? ' ' : ` by (${all.join(', ')}) `
  }
  if (type === 'histogram') {
    const inner = hasBuckets
      ? `sum${grouping(['le', by])}(rate(${named('_bucket')}[5m]))`
      : `sum${grouping([by])}(rate(${named('')}[5m]))`
    return `histogram_quantile(${quantile}, ${inner})`
  }
  if (type === 'summary')
    return `sum${grouping([by])}(rate(${named('_sum')}[5m])) / sum${grouping([by])}(rate(${named('_count')}[5m]))`
  return type === 'counter' ? `sum${grouping([by])}(rate(${named('')}[5m]))` : `avg${grouping([by])}(${named('')})`
}

/** A selector that finds series of the metric, for any of its suffixes. */
export const selectorOf = (metric: Metric, filters: readonly Matcher[]): string => {
  const name = metric.hasBuckets
    ? `${metric.name}_bucket`
    : metric.type === 'summary'
      ? `${metric.name}_count`
      : metric.name
  return `{${[`__name__=${JSON.stringify(name)}`, ...filters.map(matcherText)].join(', ')}}`
}
