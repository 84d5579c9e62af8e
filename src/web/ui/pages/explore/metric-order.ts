// The order in which Explore lists metrics. It uses only their names, because ranking by their samples would read every
// series.

/** The beginning of the name, which usually names a program or a part of it. */
export const prefixOf = (name: string): string => /^[a-zA-Z]+/.exec(name)?.[0] ?? name

/** Metrics of the monitoring itself and of client libraries. */
const internalMetrics = /^(ALERTS|(alertmanager|prometheus|promhive|promhttp|scrape|net_conntrack|go|nodejs|process)_)/
/** Metrics that are constant by convention. */
const constantMetrics = /_(info|created)$/

const isListedLast = (name: string): boolean => internalMetrics.test(name) || constantMetrics.test(name)

/**
 * Prefixes with few metrics come first, so that an exporter's hundreds of metrics do not bury those of an application.
 */
export function inListOrder<T extends Readonly<{ name: string }>>(metrics: readonly T[]): T[] {
  return [...Map.groupBy(metrics, ({ name }) => prefixOf(name)).values()]
    .sort((a, b) => a.length - b.length)
    .flat()
    .sort((a, b) => Number(isListedLast(a.name)) - Number(isListedLast(b.name)))
}
