// `metric.labels({ method: 'GET' })`: a metric with some fixed labels. If all labels are fixed, it is a single series,
// which is looked up once. Otherwise, the remaining labels are passed with each call.
import type { LabelObject } from './label-table.ts'
import { noLabels, type Metric } from './metric.ts'

/**
 * @param methods methods of the metric whose first argument is labels.
 * @param createSeries creates the object for a single series.
 */
export function fixLabels(
  metric: Metric,
  fixed: LabelObject,
  methods: readonly string[],
  createSeries: (labels: LabelObject) => object,
): object {
  const unfixedNames = metric.table.names.filter((name) => fixed[name] === undefined)
  // In a partial table, as for prom-client, missing labels count as empty, so any labels name a single series
  if (unfixedNames.length === 0 || metric.table.isPartial) return createSeries(fixed)
  metric.table.checkNames(fixed)

  // The result has each of `methods`, which adds the fixed labels and calls the metric's method of the same name
  const metricMethods = metric as unknown as Record<string, (labels: LabelObject, ...args: unknown[]) => unknown>
  const partlyFixed: Record<string, unknown> = {
    labels: (moreLabels: LabelObject) => fixLabels(metric, { ...fixed, ...moreLabels }, methods, createSeries),
  }
  for (const name of methods) {
    partlyFixed[name] = (labels: LabelObject = noLabels, ...args: unknown[]) =>
      metricMethods[name]!({ ...labels, ...fixed }, ...args)
  }
  return partlyFixed
}
