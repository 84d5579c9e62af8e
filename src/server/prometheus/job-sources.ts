// Promhive generates a dashboard for each job. This file looks up the jobs, metrics and labels for that.
import type { DashboardSource } from '../../web/api/prometheus/dashboards/read-routes.ts'
import type { Jobs } from '../../web/dashboards/library.ts'
import { statusValuesMax, type LabelValues } from '../../web/dashboards/own/job-metrics.ts'
import { labelValue, metricNameLabel } from '../../core/model/labels.ts'
import { equals, type Matcher } from '../../core/model/matcher.ts'
import type { Scope } from '../../core/model/scope.ts'
import type { Clock } from '../../core/ports/clock.ts'

/** An open page requests its dashboard every few seconds, and each metric takes several lookups. */
const cacheMs = 60_000
const cacheEntriesMax = 2_000
/** A small graph has one line for each value of a label. One more than its limit shows that a label has too many. */
const labelValuesMax = statusValuesMax + 1

/**
 * Returns a function that makes the lookups for a source. All sources share one cache, whose keys include `scope`. So
 * the caller must already have restricted `source` to that scope.
 */
export function cachedJobLookups(clock: Pick<Clock, 'monotonicMs'>): (source: DashboardSource, scope?: Scope) => Jobs {
  const cache = new Map<string, LabelValues>()
  let clearedMs = -Infinity
  const cached = async (key: string, find: () => Promise<LabelValues>): Promise<LabelValues> => {
    if (clock.monotonicMs() - clearedMs > cacheMs || cache.size >= cacheEntriesMax) {
      cache.clear()
      clearedMs = clock.monotonicMs()
    }
    const found = cache.get(key) ?? (await find())
    cache.set(key, found)
    return found
  }

  return ({ labelNames, labelValues, metadata }, scope) => ({
    list: () => labelValues('job', []),
    async metrics(job) {
      const selectorFor = (name: string): Matcher[] => [equals('job', job), equals(metricNameLabel, name)]
      const names = await labelValues(metricNameLabel, [equals('job', job)])
      const entries = (await metadata())
        .filter(({ target }) => labelValue(target, 'job') === job)
        .flatMap((targetMetadata) => targetMetadata.entries)

      // The labels of `up` are those of the targets. Only other labels are specific to a metric
      const targetLabels = new Set(['job', 'instance', ...(await labelNames(selectorFor('up')))])
      const isMetricLabel = (label: string): boolean => !label.startsWith('__') && !targetLabels.has(label)
      const findLabels = async (name: string): Promise<LabelValues> => {
        const labels = await labelNames(selectorFor(name))
        const lookups = labels.filter(isMetricLabel).map(async (label) => {
          const values = await labelValues(label, selectorFor(name), labelValuesMax)
          return [label, values.slice(0, labelValuesMax)] as const
        })
        return new Map(await Promise.all(lookups))
      }

      return {
        names,
        types: new Map(entries.map(({ metric, type, help }) => [metric, { type, help }])),
        labelsOf: (name) => cached(JSON.stringify([scope?.text, job, name]), () => findLabels(name)),
      }
    },
  })
}
