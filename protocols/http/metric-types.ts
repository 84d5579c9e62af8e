// Derives the metrics and their types from two responses of the API: the names of all series, and the metadata. A type
// that the metadata declares takes precedence. Without one, the type is guessed from the name.

const types = ['counter', 'gauge', 'histogram', 'summary'] as const
type MetricType = (typeof types)[number] | 'unknown'
export type Metric = Readonly<{
  name: string
  type: MetricType
  help: string
  /** Whether it has separate series for its buckets, as classic histograms do. */
  hasBuckets: boolean
}>
export type Metadata = Readonly<Record<string, readonly Readonly<{ type: string; help: string }>[]>>

const timeInSecondsSuffix = /_(timestamp|m?time|expiry|expiration)_seconds$/
/** `threads_created` is a count. */
const timeSuffix = /_(timestamp|cert_expiry|(?<!threads_)created)$/

/**
 * Whether a gauge of this name may hold seconds since 1970. Some hold a duration instead, which only their value shows.
 */
export const mayBeTimestamp = (name: string): boolean =>
  timeInSecondsSuffix.test(name) || timeSuffix.test(name) || name === 'ALERTS_FOR_STATE'

/** Groups names to metrics: `_bucket`, `_sum` and `_count` of a histogram are one metric. */
export function metricsOf(names: readonly string[], metadata: Metadata): Metric[] {
  const seriesNames = new Set(names)
  const declaredType = (name: string): MetricType | undefined => {
    const declared = metadata[name]?.[0]?.type
    return types.find((type) => type === declared)
  }
  const declaredOrGuessedType = (name: string): MetricType => {
    const type = declaredType(name)
    if (type !== undefined) return type
    if (seriesNames.has(`${name}_bucket`)) return 'histogram'
    if (seriesNames.has(`${name}_sum`) && seriesNames.has(`${name}_count`)) return 'summary'
    return /_(total|count|sum)$/.test(name) ? 'counter' : 'unknown'
  }

  const metrics = new Map<string, Metric>()
  for (const seriesName of names) {
    // A series belongs to a histogram or summary, unless it has a declared type of its own
    const family = seriesName.replace(/_(bucket|sum|count)$/, '')
    const isPartOfFamily =
      declaredType(seriesName) === undefined && ['histogram', 'summary'].includes(declaredOrGuessedType(family))
    const name = isPartOfFamily ? family : seriesName
    const type = declaredOrGuessedType(name)
    // OpenMetrics declares a counter without its suffix
    const entries = metadata[name] ?? metadata[name.replace(/_total$/, '')]
    const help = entries?.[0]?.help ?? ''
    metrics.set(name, { name, type, help, hasBuckets: type === 'histogram' && seriesNames.has(`${name}_bucket`) })
  }
  return [...metrics.values()]
}
