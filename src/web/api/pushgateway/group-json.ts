// Converts a group, the metrics that were pushed under one grouping key, to the format of /api/v1/metrics.
import { BucketList } from '../../../core/model/histogram-buckets.ts'
import { labelsToObject } from '../../../core/model/labels.ts'
import { formatFloatG } from '../../../core/model/number-text.ts'
import {
  valuesOf,
  type FamilyType,
  type PushedFamily,
  type PushedMetric,
} from '../../../../protocols/exposition/families.ts'
import type { HistogramMessage } from '../../../../protocols/exposition/protobuf-messages.ts'
import { toHistogram } from '../../../../protocols/exposition/protobuf.ts'
import type { WireBucket } from '../../../../protocols/http/prometheus-responses.ts'

export type GroupView = Readonly<{
  labels: Readonly<Record<string, string>>
  isLastPushGood: boolean
  families: readonly Readonly<{ family: PushedFamily; timeMs: number }>[]
}>

export function groupJson({ labels, isLastPushGood, families }: GroupView): Record<string, unknown> {
  const json: Record<string, unknown> = { labels, last_push_successful: isLastPushGood }
  for (const { family, timeMs } of families) {
    const { name, type, help, metrics } = family
    json[name] = {
      time_stamp: new Date(timeMs).toISOString(),
      type,
      ...(help !== '' && { help }),
      metrics: metrics.map((metric) => metricJson(type, metric)),
    }
  }
  return Object.fromEntries(Object.entries(json).sort(([a], [b]) => (a < b ? -1 : 1)))
}

export function metricJson(type: FamilyType, metric: PushedMetric): Record<string, unknown> {
  const { values, summary, histogram } = valuesOf(metric)
  const labels = labelsToObject(metric.labels)

  if (summary !== null) {
    // `summary.quantiles` alternates quantiles and their values
    const quantiles: Record<string, string> = {}
    for (let i = 0; i < summary.quantiles.length; i += 2)
      quantiles[formatFloatG(summary.quantiles[i]!)] = formatFloatG(summary.quantiles[i + 1]!)
    return { count: String(summary.count), labels, quantiles, sum: formatFloatG(summary.sum) }
  }

  if (histogram !== null) {
    const classic = histogram.buckets.map(({ upperBound, count }) => [formatFloatG(upperBound), String(count)] as const)
    const native = classic.length === 0 ? nativeBuckets(histogram) : []
    const buckets = native.length > 0 ? native : Object.fromEntries(classic)
    return { buckets, count: String(histogram.countFloat || histogram.count), labels, sum: formatFloatG(histogram.sum) }
  }

  return { labels, value: formatFloatG(plainValue(type, values)) }
}

/** The value of a metric that is neither a summary nor a histogram. */
function plainValue(type: FamilyType, values: ReturnType<typeof valuesOf>['values']): number {
  if (type === 'COUNTER') return values.counter
  return type === 'GAUGE' ? values.gauge : values.untyped
}

/** Only the schemas in this range have exponential buckets. */
const exponentialSchemas = { min: -4, max: 8 }

/**
 * The native buckets that have observations. A malformed histogram gives none, so that the other metrics can still be
 * listed.
 */
function nativeBuckets(message: HistogramMessage): WireBucket[] {
  if (message.schema < exponentialSchemas.min || message.schema > exponentialSchemas.max) return []

  const list = new BucketList()
  try {
    // The metric's name would only appear in the error, which is dropped
    const noName = ''
    list.fill(toHistogram(message, 'histogram', noName))
  } catch (thrown) {
    if (thrown instanceof RangeError) return []
    throw thrown
  }

  const buckets: WireBucket[] = []
  // Each bucket is: a code for the bounds that belong to it, the lower bound, the upper bound, and the count
  for (let i = 0; i < list.length; i++) {
    if (list.counts[i] !== 0)
      buckets.push([
        list.inclusive[i]!,
        formatFloatG(list.lower[i]!),
        formatFloatG(list.upper[i]!),
        String(list.counts[i]),
      ])
  }
  return buckets
}
