// Finds the metrics and their types in the responses for names and metadata. A declared type takes precedence.
// Without one, the type is guessed from the name.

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

/**
 * Whether a gauge of this name may hold seconds since 1970. Some hold a duration instead, which only their value shows.
 */
export const mayBeTimestamp = (name: string): boolean =>
  /_(timestamp|m?time|expiry|expiration)_seconds$|_(timestamp|cert_expiry|(?<!threads_)created)$|^ALERTS_FOR_STATE$/.test(
    name,
  )

/** Groups names to metrics: `_bucket`, `_sum` and `_count` of a histogram are one metric. */
export function metricsOf(names: readonly string[], metadata: Metadata): Metric[] {
  const all = new Set(names)
  const found = new Map<string, Metric>()
  const declared = (name: string): MetricType | undefined => types.find((type) => type === metadata[name]?.[0]?.type)
  const typeOf = (name: string): MetricType => {
    const type = declared(name)
    if (type !== undefined) return type
    if (all.has(`${name}_bucket`)) return 'histogram'
    if (all.has(`${name}_sum`) && all.has(`${name}_count`)) return 'summary'
    return /_(total|count|sum)$/.test(name) ? 'counter' : 'unknown'
  }
  for (const series of names) {
    const family = series.replace(/_(bucket|sum|count)$/, '')
    const name = declared(series) === undefined && ['histogram', 'summary'].includes(typeOf(family)) ? family : series
    const type = typeOf(name)
    // OpenMetrics declares a counter without its suffix
    const help = (metadata[name] ?? metadata[name.replace(/_total$/, '')])?.[0]?.help ?? ''
    found.set(name, { name, type, help, hasBuckets: type === 'histogram' && all.has(`${name}_bucket`) })
  }
  return [...found.values()]
}
