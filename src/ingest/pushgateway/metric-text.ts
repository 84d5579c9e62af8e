// Prints a metric for error messages like the original Pushgateway: as the text form of its protobuf message.
import { formatFloatG } from '../../core/model/number-text.ts'
import { valuesOf, type FamilyType, type PushedMetric } from '../../../protocols/exposition/families.ts'

export function metricText(type: FamilyType, metric: PushedMetric): string {
  const { values, summary, histogram } = valuesOf(metric)
  const parts: string[] = []
  for (let i = 0; i < metric.labels.length; i += 2) {
    parts.push(`label:<name:${JSON.stringify(metric.labels[i])} value:${JSON.stringify(metric.labels[i + 1])} > `)
  }

  if (summary !== null) {
    parts.push(`summary:<sample_count:${summary.count} sample_sum:${formatNumber(summary.sum)} `)
    // The list alternates quantiles and their values.
    const { quantiles } = summary
    for (let i = 0; i < quantiles.length; i += 2)
      parts.push(`quantile:<quantile:${formatNumber(quantiles[i]!)} value:${formatNumber(quantiles[i + 1]!)} > `)
    parts.push('> ')
  } else if (histogram !== null) {
    parts.push(`histogram:<sample_count:${histogram.count} sample_sum:${formatNumber(histogram.sum)} `)
    for (const bucket of histogram.buckets)
      parts.push(`bucket:<cumulative_count:${bucket.count} upper_bound:${formatNumber(bucket.upperBound)} > `)
    parts.push('> ')
  } else {
    const field = valueField(type)
    parts.push(`${field}:<value:${formatNumber(values[field])} > `)
  }
  return parts.join('')
}

function valueField(type: FamilyType): 'counter' | 'gauge' | 'untyped' {
  if (type === 'COUNTER') return 'counter'
  if (type === 'GAUGE') return 'gauge'
  return 'untyped'
}

/** Formats like Go's %g, but writes `inf`, `-inf` and `nan` as protobuf's text form does. */
function formatNumber(value: number): string {
  const text = formatFloatG(value)
  return Number.isFinite(value) ? text : text.replace('+', '').toLowerCase()
}
