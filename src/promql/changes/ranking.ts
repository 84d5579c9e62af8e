// The part of "what changed" that combines the results of all shards. It joins the parts of each histogram or summary
// (a family), scores each profile, and sorts the changes. A profile has a series' level at each step (profiles.ts).
// The steps cover a baseline, and then the range that the user asks about. A profile's measure says what its levels
// are, and its presence whether the series began, ended or continued. Functions named `…Steps` yield to let other work
// run.
import { keyBytes } from '../../core/base/query-memory/estimate.ts'
import type { Steps } from '../../core/base/steps.ts'
import {
  compareLabels,
  labelsKey,
  labelValue,
  metricName,
  metricNameLabel,
  withLabel,
  withoutLabels,
  type Labels,
} from '../../core/model/labels.ts'
import type { Budget } from '../budget.ts'
import type { Comparison } from './comparison.ts'
import { hasFiniteBound, type Measure, type Presence, type Profiles } from './profiles.ts'
import { averageOf, scoreMin, scoreOf, scoreOfPresence } from './score.ts'
import { grownTail, type Bucket } from './tails.ts'

/**
 * `mean` is the average observation of a histogram or summary, `observations` their rate, and `tail` their share above
 * a bound.
 */
export type Quantity = 'value' | 'rate' | 'mean' | 'observations' | 'tail'

export type Change = Readonly<{
  labels: Labels
  quantity: Quantity
  presence: Presence
  score: number
  /** The average level in the baseline, and in the range; null if there is no level in that time. */
  before: number | null
  during: number | null
  levels: Float64Array
  /** Only for a `tail`: the bucket bound above which the observations are counted. */
  bound?: number
  /** The earlier values of the labels in which the series differs from one that it has replaced. */
  replaced?: readonly (readonly [name: string, value: string])[]
}>

type Profile = Readonly<{ labels: Labels; presence: Presence; levels: Float64Array }>
/** Profiles by measure and by the key of their labels, so that a series counts once if several selectors find it. */
type ProfilesByMeasure = Record<Measure, Map<string, Profile>>

/** For the budget: the memory of a profile and its change, and the work of making them. */
const bytesPerProfile = 400
const workPerProfile = 512
/** The labels that tell the quantiles or buckets of one family apart. */
const partLabels = new Set(['quantile', 'le'])
const highQuantileMin = 0.9

export const byScore = (a: Change, b: Change): number => b.score - a.score || compareLabels(a.labels, b.labels)

/** Returns the changes that stand out, the highest score first. */
export function* rankingSteps(
  shardProfiles: readonly Profiles[],
  comparison: Comparison,
  budget: Budget,
): Steps<Change[]> {
  const byMeasure = yield* indexSteps(shardProfiles, comparison, budget)
  const changes: Change[] = []
  function* addIfStandsOutSteps(change: Change): Steps<void> {
    if (change.score >= scoreMin) changes.push(change)
    budget.tick(workPerProfile + comparison.steps)
    if (budget.takePause()) yield
  }

  const buckets = yield* bucketsByFamilySteps(byMeasure.bucket, budget)
  const listedFamilies = new Set<string>()
  for (const [key, counts] of byMeasure.count) {
    const sums = byMeasure.sum.get(key)
    if (sums === undefined) continue
    const change = histogramChange({ sums, counts, buckets: buckets.get(key) ?? [] }, comparison, budget)
    if (change.score >= scoreMin) listedFamilies.add(key)
    yield* addIfStandsOutSteps(change)
  }

  /** Whether a series is left out because the change of its histogram or summary stands for it. */
  const isCoveredByFamily = (labels: Labels): boolean => {
    // Only nodes before 0.10 send a bucket as a series of its own. Leave it out
    if (hasFiniteBound(labels)) return true
    const key = labelsKey(familyOf(labels))
    if (isHighQuantile(labels)) return listedFamilies.has(key)
    if (!byMeasure.count.has(key)) return false
    return byMeasure.sum.has(key) || metricName(labels).endsWith('_bucket')
  }
  for (const quantity of ['value', 'rate'] as const) {
    for (const profile of byMeasure[quantity].values())
      if (!isCoveredByFamily(profile.labels)) yield* addIfStandsOutSteps(changeOf(profile, quantity, comparison))
  }

  // These series may count rare events, so they are listed with the lowest score that is reported.
  for (const profile of byMeasure.events.values())
    if (!isCoveredByFamily(profile.labels))
      yield* addIfStandsOutSteps({ ...changeOf(profile, 'value', comparison), score: scoreMin })

  return changes.sort(byScore)
}

/** Whether a series is the tail of a summary. The quantile 1 is not: it is one observation, which varies too much. */
function isHighQuantile(labels: Labels): boolean {
  const quantile = Number(labelValue(labels, 'quantile'))
  return quantile >= highQuantileMin && quantile < 1
}

function* bucketsByFamilySteps(profiles: ReadonlyMap<string, Profile>, budget: Budget): Steps<Map<string, Bucket[]>> {
  const byFamily = new Map<string, Bucket[]>()
  for (const { labels, levels } of profiles.values()) {
    const key = labelsKey(withoutLabels(labels, partLabels))
    const bound = Number(labelValue(labels, 'le'))
    const buckets = byFamily.get(key) ?? []
    if (Number.isFinite(bound)) buckets.push({ bound, levels })
    byFamily.set(key, buckets)

    budget.tick(workPerProfile)
    if (budget.takePause()) yield
  }
  return byFamily
}

function* indexSteps(
  shardProfiles: readonly Profiles[],
  { steps }: Comparison,
  budget: Budget,
): Steps<ProfilesByMeasure> {
  const index: ProfilesByMeasure = {
    value: new Map(),
    rate: new Map(),
    sum: new Map(),
    count: new Map(),
    bucket: new Map(),
    events: new Map(),
  }
  for (const { labels, measures, presences, levels } of shardProfiles) {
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

type HistogramParts = Readonly<{ sums: Profile; counts: Profile; buckets: readonly Bucket[] }>

/**
 * The change of a histogram's mean or of its rate of observations, whichever scores higher. If neither stands out,
 * the growth of its tail, if there is any.
 */
function histogramChange({ sums, counts, buckets }: HistogramParts, comparison: Comparison, budget: Budget): Change {
  const means = budget.stepColumn(comparison.steps)
  for (let k = 0; k < means.length; k++) means[k] = counts.levels[k]! > 0 ? sums.levels[k]! / counts.levels[k]! : NaN

  const mean = changeOf({ ...counts, levels: means }, 'mean', comparison)
  const observations = changeOf(counts, 'observations', comparison)
  const larger = mean.score > observations.score ? mean : observations
  if (larger.score >= scoreMin) return larger

  budget.tick(buckets.length * comparison.steps)
  const tail = grownTail(buckets, counts.levels, comparison)
  if (tail === null) return larger
  budget.reserveCells(comparison.steps, Float64Array.BYTES_PER_ELEMENT)
  return { ...changeOf({ ...counts, levels: tail.levels }, 'tail', comparison), ...tail }
}

function changeOf({ labels, presence, levels }: Profile, quantity: Quantity, comparison: Comparison): Change {
  const { baselineSteps, steps } = comparison
  const levelScore = scoreOf(levels, comparison) ?? 0
  const presenceScore = presence === 'continued' ? 0 : scoreOfPresence
  const score = Math.max(levelScore, presenceScore)
  const before = averageOf(levels, 0, baselineSteps)
  const during = averageOf(levels, baselineSteps, steps)
  return { labels, quantity, presence, score, before, during, levels }
}
