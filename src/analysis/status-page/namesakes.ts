// Sorts the targets that have the same job and instance into those of one check, and the others.
import { largest } from '../../core/base/extremes.ts'
import { labelPairs, labelValue, metricName, labelsEqual, withoutLabels, type Labels } from '../../core/model/labels.ts'
import { metadataLabels } from '../../core/model/metadata.ts'
import type { KnownTarget } from '../../core/model/targets/lookup.ts'
import { availabilityMetrics } from '../availability/series.ts'
import { isAbout } from './chosen-checks.ts'
import type { CheckName } from './records.ts'
import type { Results } from './states.ts'

/** The labels of targets. A check has several if it is probed from several places. */
export type Namesakes = Readonly<{ own: readonly Labels[]; others: readonly Labels[] }>

/** They say nothing about which of several targets with one name is meant. A target's severity may change. */
const uncomparedLabels = new Set([...metadataLabels, 'job', 'instance', 'severity'])
const compared = (labels: Labels): Labels => withoutLabels(labels, uncomparedLabels)

/** How many labels a series shares with a target; −1 if they differ in one. A series may lack some, and have more. */
function agreement(seriesLabels: Labels, targetLabels: Labels): number {
  const shared = labelPairs(compared(targetLabels))
    .filter(([name]) => labelValue(seriesLabels, name) !== '')
    .toArray()
  return shared.every(([name, value]) => labelValue(seriesLabels, name) === value) ? shared.length : -1
}

/** Whether the labels of a series fit another target better than any of the check. */
export function isOfOther(seriesLabels: Labels, { own, others }: Namesakes): boolean {
  const best = (targets: readonly Labels[]) => largest([-1, ...targets.map((one) => agreement(seriesLabels, one))])
  return best(others) > best(own)
}

/**
 * The others include removed targets, whose alerts outlast them, and those of agents and federated servers.
 * @param targets the present targets with the check's job and instance.
 * @param series the recent results with these two labels.
 */
export function namesakesOf(
  name: CheckName,
  targets: readonly KnownTarget[],
  series: readonly (Results & Readonly<{ labels: Labels }>)[],
): Namesakes {
  const { own = [], others = [] } = Object.groupBy(targets, ({ labels }) => (isAbout(name, labels) ? 'own' : 'others'))
  // Only `up` has exactly the labels of its target
  const ups = series.filter(({ labels }) => metricName(labels) === availabilityMetrics.up)
  const { current = [], foreign = [] } = Object.groupBy(ups, ({ labels }) =>
    own.some((target) => labelsEqual(compared(labels), compared(target.labels))) ? 'current' : 'foreign',
  )
  // A series that only fills a gap in the check's own is from the same target, while it had other labels
  const intervalMs = largest(own.map((target) => target.intervalMs))
  const concurrent = foreign.filter((other) => current.some((series) => runsBeside(other, series, intervalMs)))
  return { own: own.map(({ labels }) => labels), others: [...others, ...concurrent].map(({ labels }) => labels) }
}

/** Whether samples of `other` lie between successive results of `series`. One may, while its labels are changed. */
function runsBeside(other: Results, series: Results, intervalMs: number): boolean {
  const isResult = (index: number): boolean => !Number.isNaN(series.values[index])
  const between = other.times.filter((timeMs, index) => {
    const next = series.times.findIndex((ownMs) => ownMs >= timeMs)
    if (next < 1 || Number.isNaN(other.values[index]) || !isResult(next - 1) || !isResult(next)) return false
    return series.times[next]! - series.times[next - 1]! < 2 * intervalMs
  })
  return between.length > 1
}
