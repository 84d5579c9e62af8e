// What the name of a metric says about it. Names decide rather than metadata, because remote write often sends none.

const partSuffix = /_(bucket|count|sum|created|gcount|gsum)$/

/** The name of the histogram or summary, if the metric is a part of one. */
export const withoutPartSuffix = (name: string): string => name.replace(partSuffix, '')

/**
 * Groups the metrics that belong to one histogram or summary, by its name. Every other metric is a group of its own.
 * A lone `…_count` or `…_sum` is an ordinary gauge.
 */
export function familiesOf<T extends Readonly<{ name: string }>>(metrics: readonly T[]): Map<string, T[]> {
  const names = new Set(metrics.map(({ name }) => name))
  const hasPart = (base: string, suffix: string): boolean => names.has(`${base}_${suffix}`)
  return Map.groupBy(metrics, ({ name }) => {
    const base = withoutPartSuffix(name)
    const isHistogramOrSummary = hasPart(base, 'bucket') || (hasPart(base, 'count') && hasPart(base, 'sum'))
    return isHistogramOrSummary ? base : name
  })
}

const generatedPatterns = [
  /^(up|ALERTS|ALERTS_FOR_STATE)$/,
  /^scrape_(duration_seconds|samples_\w+|series_added|timeout_seconds|sample_limit|body_size_bytes)$/,
]

/** Whether the server adds the metric to every scrape, or writes it for alerts. */
export const isGenerated = (name: string): boolean => generatedPatterns.some((pattern) => pattern.test(name))

const healthPatterns = [
  // Promhive, and the programs that it replaces
  /^(promhive|prometheus|alertmanager|pushgateway|net_conntrack|nodejs_eventloop)_/,
  /^push_(failure_)?time_seconds$/,
  // Any target: its process, and whether its collectors work
  /^(process|promhttp)_/,
  /_(up|healthy|health)$/,
  /(^|_)scrape_(\w+_)?(success|errors?|failures?)(_total)?$/,
  /_(collector|reload)_success(ful)?$/,
  /^probe_(success|duration_seconds)$/,
  /^target_info$/,
]

/** Whether the metric shows that monitoring works. Such a metric is needed in an outage, even if never read before. */
export function isAboutHealth(name: string): boolean {
  return isGenerated(name) || healthPatterns.some((pattern) => pattern.test(name))
}
