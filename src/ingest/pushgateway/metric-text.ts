// Prints a metric for error messages like the original Pushgateway: as the text form of its protobuf message.
import { formatFloatG } from '../../core/model/number-text.ts'
import { valuesOf, type FamilyType, type PushedMetric } from '../../../protocols/exposition/families.ts'

export function metricText(type: FamilyType, metric: PushedMetric): string {
  const { values, summary, histogram } = valuesOf(metric)
  const parts: string[] = []
  for (let i = 0; i < metric.labels.length; i += 2) {
    parts.push(`label:<name:${JSON.stringify(metric.labels[i])} value:${JSON.stringify(metric.labels[i + 1])} > `)
  }
  /** Formats like Go's %g, but writes `inf`, `-inf` and `nan` as protobuf's text form does. */
  const number = (value: number): string =>
    Number.isFinite(value) ? formatFloatG(value) : formatFloatG(value).replace('+', '').toLowerCase()
  if (summary !== null) {
    parts.push(`summary:<sample_count:${summary.count} sample_sum:${number(summary.sum)} `)
    // The list alternates quantiles and their values.
    const { quantiles } = summary
    for (let i = 0; i < quantiles.length; i += 2)
      parts.push(`quantile:<quantile:${number(quantiles[i]!)} value:${number(quantiles[i + 1]!)} > `)
    parts.push('> ')
  } else if (histogram !== null) {
    parts.push(`histogram:<sample_count:${histogram.count} sample_sum:${number(histogram.sum)} `)
    for (const bucket of histogram.buckets)
      parts.push(`bucket:<cumulative_count:${bucket.count} upper_bound:${number(bucket.upperBound)} > `)
    parts.push('> ')
  } else {
    const kind = type === 'COUNTER' ? 'counter' : type === 'GAUGE' ? 'gauge' : 'untyped'
    parts.push(`${kind}:<value:${number(values[kind])} > `)
  }
  return parts.join('')
}
