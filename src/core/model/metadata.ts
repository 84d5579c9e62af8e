import { metricNameLabel } from './labels.ts'

/** Metric types, in the order of their numbers in protobuf messages. */
export const metricTypes = [
  'unknown',
  'counter',
  'gauge',
  'histogram',
  'gaugehistogram',
  'summary',
  'info',
  'stateset',
] as const
export type MetricType = (typeof metricTypes)[number]
export type Metadata = Readonly<{ type: MetricType; help: string; unit: string }>

export function isMetricType(text: string): text is MetricType {
  return (metricTypes as readonly string[]).includes(text)
}

/** The label with a metric's type. With --enable-feature=type-and-unit-labels, series have it. */
export const metricTypeLabel = '__type__'
export const metricUnitLabel = '__unit__'

/** `__name__`, `__type__`, `__unit__`: these describe the metric itself, and are removed when its meaning changes. */
export const metadataLabels: ReadonlySet<string> = new Set([metricNameLabel, metricTypeLabel, metricUnitLabel])
