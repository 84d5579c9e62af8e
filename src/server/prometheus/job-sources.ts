// Promhive generates a dashboard for each job. This file looks up the jobs, metrics and labels for that.
import type { DashboardSource } from '../../web/api/prometheus/dashboards/read-routes.ts'
import type { Jobs } from '../../web/dashboards/library.ts'
import { statusValuesMax, type LabelValues } from '../../web/dashboards/own/job-metrics.ts'
import { labelValue, metricNameLabel } from '../../core/model/labels.ts'
import type { Matcher } from '../../core/model/matcher.ts'
import type { Scope } from '../../core/model/scope.ts'
import type { Clock } from '../../core/ports/clock.ts'

/** An open page requests its dashboard every few seconds, and each metric takes several lookups. */
const cacheMs = 60_000
const cachedMax = 2_000

const equal = (name: string, value: string): Matcher => ({ name, kind: '=', value })

/**
 * Returns a function that makes the lookups for a source. All sources share one cache, whose keys include `scope`. So
 * the caller must already have restricted `source` to that scope.
 */
export function jobSources(clock: Pick<Clock, 'monotonicMs'>): (source: DashboardSource, scope?: Scope) => Jobs {
  const cache = new Map<string, LabelValues>()
  let clearedMs = -Infinity
  const cached = async (key: string, find: () => Promise<LabelValues>): Promise<LabelValues> => {
    if (clock.monotonicMs() - clearedMs > cacheMs || cache.size >= cachedMax) {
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
      const seriesOf = (name: string): Matcher[] => [equal('job', job), equal(metricNameLabel, name)]
      const names = await labelValues(metricNameLabel, [equal('job', job)])
      const entries = (await metadata())
        .filter(({ target }) => labelValue(target, 'job') === job)
        .flatMap((one) => one.entries)
      // The labels of `up` are those of the targets. Only other labels are specific to a metric
      const ofTargets = new Set(['job', 'instance', ...(await labelNames(seriesOf('up')))])
      const findLabels = async (name: string): Promise<LabelValues> => {
        const own = (await labelNames(seriesOf(name))).filter(
          (label) => !label.startsWith('__') && !ofTargets.has(label),
        )
        // One value more than the limit shows that a label would give more lines than a small graph can show
        const valuesOf = async (label: string) =>
          (await labelValues(label, seriesOf(name), statusValuesMax + 1)).slice(0, statusValuesMax + 1)
        return new Map(await Promise.all(own.map(async (label) => [label, await valuesOf(label)] as const)))
      }
      return {
        names,
        types: new Map(entries.map(({ metric, type, help }) => [metric, { type, help }])),
        labelsOf: (name) => cached(JSON.stringify([scope?.text, job, name]), () => findLabels(name)),
      }
    },
  })
}
