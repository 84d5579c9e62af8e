// Groups similar changes, so that 64 CPUs or the series of a replaced pod take one row. Changes are similar if they
// have the same job and metric, and go in the same direction.
// A change is a series that "what changed" reports. Its `presence` says whether it began, ended or continued, `before`
// and `during` are its average levels, and `replaced` is set if it has replaced another series.
import { labelValue, metricName, type Labels } from '../../core/model/labels.ts'
import type { Change } from './ranking.ts'

/**
 * If more metrics of a job than this have begun, a whole target has probably started, and all these changes form one
 * group. The same holds for metrics that have ended.
 */
const separateMetricsMax = 3

/** Takes changes with the highest score first, and keeps that order among the groups and within them. */
export function groupsOf(changes: readonly Change[]): Change[][] {
  const trendAndJob = (change: Change): string => `${trendOf(change)} ${labelValue(change.labels, 'job')}`

  const metricsByTrend = new Map<string, Set<string>>()
  for (const change of changes) {
    if (change.presence === 'continued' || change.replaced !== undefined) continue
    const key = trendAndJob(change)
    const metrics = metricsByTrend.get(key) ?? new Set<string>()
    metrics.add(metricName(change.labels))
    metricsByTrend.set(key, metrics)
  }

  const groups = Map.groupBy(changes, (change) => {
    const key = trendAndJob(change)
    const isWholeTarget = (metricsByTrend.get(key)?.size ?? 0) > separateMetricsMax
    return JSON.stringify(isWholeTarget ? [key] : [key, metricName(change.labels), change.quantity])
  })
  return [...groups.values()]
}

/** The labels that all changes of a group have. */
export function commonLabels(group: readonly Change[]): Labels {
  const { labels } = group[0]!
  const common: string[] = []
  for (let i = 0; i < labels.length; i += 2) {
    const name = labels[i]!
    const value = labels[i + 1]!
    if (group.every((change) => labelValue(change.labels, name) === value)) common.push(name, value)
  }
  return common
}

/** One of 'replaced', 'began', 'ended', 'rose' and 'fell'. */
function trendOf({ presence, before, during, replaced }: Change): string {
  if (replaced !== undefined) return 'replaced'
  if (presence !== 'continued') return presence
  return during! > before! ? 'rose' : 'fell'
}
