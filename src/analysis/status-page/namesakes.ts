// Sorts the targets that have the same job and instance into those of one check, and the others.
import { largest, smallest } from '../../core/base/extremes.ts'
import {
  labelPairs,
  labelValue,
  metricName,
  metricNameLabel,
  withoutLabels,
  type Labels,
} from '../../core/model/labels.ts'
import type { KnownTarget } from '../../core/model/targets/lookup.ts'
import { availabilityMetrics } from '../availability/series.ts'
import { teamOf } from '../availability/targets.ts'
import { isAbout } from './chosen-checks.ts'
import type { CheckName } from './records.ts'
import type { Results } from './states.ts'

/** The labels of targets. A check has several if it is probed from several places. */
export type Namesakes = Readonly<{ own: readonly Labels[]; others: readonly Labels[] }>

/** An alert's own job and instance name its target, whose severity may change. */
const uncomparedLabels = new Set([metricNameLabel, 'job', 'instance', 'severity'])

/** A series may lack a label of its target. */
export const contradict = (seriesLabels: Labels, targetLabels: Labels): boolean =>
  (teamOf(targetLabels) === '' && teamOf(seriesLabels) !== '') ||
  labelPairs(withoutLabels(targetLabels, uncomparedLabels)).some(
    ([name, value]) => ![value, ''].includes(labelValue(seriesLabels, name)),
  )

/**
 * The others include removed targets, whose alerts outlast them.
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
    isAbout(name, labels) && own.some((target) => !contradict(labels, target.labels)) ? 'current' : 'foreign',
  )
  // A series that ended when the check's own began is from the same target, before its labels were changed
  const beganMs = smallest(current.map(({ times }) => times[0]!))
  const overlapMsMin = largest([0, ...own.map(({ intervalMs }) => intervalMs)])
  const concurrent = foreign.filter(({ times, values }) =>
    times.some((timeMs, index) => timeMs > beganMs + overlapMsMin && !Number.isNaN(values[index])),
  )
  return { own: own.map(({ labels }) => labels), others: [...others, ...concurrent].map(({ labels }) => labels) }
}
