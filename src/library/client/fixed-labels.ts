// `metric.labels({ method: 'GET' })`: a metric with some fixed labels. If all labels are fixed, it is a single series,
// which is looked up once. Otherwise, the remaining labels are passed with each call.
import type { LabelObject } from './label-table.ts'
import { noLabels, type Metric } from './metric.ts'

/**
 * @param methods methods of the metric whose first argument is labels.
 * @param one creates the object for a single series.
 */
export function fixLabels(
  metric: Metric,
  fixed: LabelObject,
  methods: readonly string[],
  one: (labels: LabelObject) => object,
): object {
  const rest = metric.table.names.filter((name) => fixed[name] === undefined)
  // In a partial table, as for prom-client, missing labels count as empty, so any labels name a single series
  if (rest.length === 0 || metric.table.isPartial) return one(fixed)
  metric.table.checkNames(fixed)
  // The result has each of `methods`, which adds the fixed labels and calls the metric's method of the same name
  const whole = metric as unknown as Record<string, (labels: LabelObject, ...more: unknown[]) => unknown>
  const part: Record<string, unknown> = {
    labels: (more: LabelObject) => fixLabels(metric, { ...fixed, ...more }, methods, one),
  }
  for (const name of methods) {
    part[name] = (labels: LabelObject = noLabels, ...more: unknown[]) => whole[name]!({ ...labels, ...fixed }, ...more)
  }
  return part
}
