// Ranks the profiles of all shards: joins the parts of each histogram, scores, and sorts.
import { keyBytes } from '../../core/base/query-memory/estimate.ts'
import type { Steps } from '../../core/base/steps.ts'
import {
  compareLabels,
  labelsKey,
  metricName,
  metricNameLabel,
  withLabel,
  withoutLabels,
  type Labels,
} from '../../core/model/labels.ts'
import type { Budget } from '../budget.ts'
import type { Comparison } from './comparison.ts'
import type { Measure, Presence, Profiles } from './profiles.ts'
import { averageOf, scoreMin, scoreOf, scoreOfPresence } from './score.ts'

/** `mean` is the average observation of a histogram or summary, and `observations` their rate. */
export type Quantity = 'value' | 'rate' | 'mean' | 'observations'

export type Change = Readonly<{
  labels: Labels
  quantity: Quantity
  presence: Presence
  score: number
  /** Averages of the levels; null if there are none. */
  before: number | null
  during: number | null
  levels: Float64Array
}>

type Profile = Readonly<{ labels: Labels; presence: Presence; levels: Float64Array }>
/** For each measure, by the key of their labels. So a series that several selectors have found is there once. */
type ProfilesByMeasure = Record<Measure, Map<string, Profile>>

/** The objects of a profile and of its change, and the work of making them. */
const bytesPerProfile = 400
const workPerProfile = 512
const partLabels = new Set(['quantile', 'le'])

/** Returns the changes that stand out, the highest score first. */
export function* rankingSteps(all: readonly Profiles[], comparison: Comparison, budget: Budget): Steps<Change[]> {
  const { value, rate, sum, count } = yield* indexSteps(all, comparison, budget)
  const changes: Change[] = []
  function* add(change: Change): Steps<void> {
    if (change.score >= scoreMin) changes.push(change)
    budget.tick(workPerProfile + comparison.steps)
    if (budget.takePause()) yield
  }

  for (const [key, counts] of count) {
    const sums = sum.get(key)
    if (sums !== undefined) yield* add(histogramChange(sums, counts, comparison, budget))
  }

  const isCoveredByFamily = (labels: Labels): boolean => {
    const key = labelsKey(familyOf(labels))
    return count.has(key) && (sum.has(key) || metricName(labels).endsWith('_bucket'))
  }
  for (const [quantity, profiles] of [['value', value] as const, ['rate', rate] as const]) {
    for (const profile of profiles.values())
      if (!isCoveredByFamily(profile.labels)) yield* add(changeOf(profile, quantity, comparison))
  }

  return changes.sort((a, b) => b.score - a.score || compareLabels(a.labels, b.labels))
}

function* indexSteps(all: readonly Profiles[], { steps }: Comparison, budget: Budget): Steps<ProfilesByMeasure> {
  const index: ProfilesByMeasure = { value: new Map(), rate: new Map(), sum: new Map(), count: new Map() }
  for (const { labels, measures, presences, levels } of all) {
    for (let i = 0; i < labels.length; i++) {
      const key = labelsKey(labels[i]!)
      budget.reserve(bytesPerProfile + keyBytes(key))
      const profile = {
        labels: labels[i]!,
        presence: presences[i]!,
        levels: levels.subarray(i * steps, (i + 1) * steps),
      }
      index[measures[i]!].set(key, profile)

      budget.tick(workPerProfile)
      if (budget.takePause()) yield
    }
  }
  return index
}

/** The labels of the histogram or summary to which a series would belong. */
function familyOf(labels: Labels): Labels {
  const name = metricName(labels).replace(/_(sum|count|bucket)$/, '')
  return withLabel(withoutLabels(labels, partLabels), metricNameLabel, name)
}

/** The change of the mean or that of the rate of observations, whichever is larger. */
function histogramChange(sums: Profile, counts: Profile, comparison: Comparison, budget: Budget): Change {
  const means = budget.stepColumn(comparison.steps)
  for (let k = 0; k < means.length; k++) means[k] = counts.levels[k]! > 0 ? sums.levels[k]! / counts.levels[k]! : NaN

  const mean = changeOf({ ...counts, levels: means }, 'mean', comparison)
  const observations = changeOf(counts, 'observations', comparison)
  return mean.score > observations.score ? mean : observations
}

function changeOf({ labels, presence, levels }: Profile, quantity: Quantity, comparison: Comparison): Change {
  const { baselineSteps, steps } = comparison
  const score = Math.max(scoreOf(levels, comparison) ?? 0, presence === 'continued' ? 0 : scoreOfPresence)
  const before = averageOf(levels, 0, baselineSteps)
  const during = averageOf(levels, baselineSteps, steps)
  return { labels, quantity, presence, score, before, during, levels }
}
