// The score of a change: how far a series was from its earlier average during the range, in units of its earlier
// standard deviation plus 5 % of its largest value.
//
// The distance is a root mean square. So a series that only goes on varying scores about 1, and a change counts even if
// it fills a small part of the range, as it does just after an alert has fired. The 5 % keep tiny changes of steady
// series out, and bound the score: a series that goes from nothing to anything scores 20.
//
// A series that stands out only because of one past step gets `scoreMin`, the lowest score that is reported. Every busy
// machine has such spikes, but one of them may be a restart or an OOM kill.
//
// A series is given as its levels: a value or a rate for each step, NaN where it has none. The first `baselineSteps`
// steps are the baseline, and the others are the range that the user asks about.
import type { Comparison } from './comparison.ts'

/** Lower scores do not stand out. */
export const scoreMin = 3
/** The score of a series that began or ended. That is routine for pods, so it ranks below each change of values. */
export const scoreOfPresence = scoreMin
/** Fewer levels say too little about how much a series varies. */
export const baselineLevelsMin = 3
const shareOfLargest = 0.05

/**
 * Null if the series has too few levels to be compared.
 * @param unitMin is added to the unit in which the distance is measured, so that small absolute changes score low.
 */
export function scoreOf(levels: Float64Array, { baselineSteps, steps }: Comparison, unitMin = 0): number | null {
  const baselineCount = countLevels(levels, 0, baselineSteps)
  const rangeCount = countLevels(levels, baselineSteps, steps)
  if (baselineCount < baselineLevelsMin || rangeCount === 0) return null

  let largest = 0
  for (let k = 0; k < steps; k++) if (Math.abs(levels[k]!) > largest) largest = Math.abs(levels[k]!)
  if (largest === 0) return 0

  const baselineAverage = averageOf(levels, 0, baselineSteps)!
  const deviation = Math.sqrt(sumOfSquaredDistances(baselineAverage, levels, 0, baselineSteps) / baselineCount)
  const unit = deviation + shareOfLargest * largest + unitMin

  const squares = sumOfSquaredDistances(baselineAverage, levels, baselineSteps, steps)
  const score = Math.sqrt(squares / rangeCount) / unit

  const squaresWithoutOutlier = Math.max(0, squares - outlierSquare(baselineAverage, levels, baselineSteps))
  const scoreWithoutOutlier = Math.sqrt(squaresWithoutOutlier / rangeCount) / unit
  return scoreWithoutOutlier < scoreMin ? Math.min(score, scoreMin) : score
}

/**
 * The largest squared distance of a level from `center`, among the steps from `from` on. Returns 0 if the last level is
 * the farthest: it is no outlier, because its change may continue.
 */
function outlierSquare(center: number, levels: Float64Array, from: number): number {
  let largest = 0
  let previous = 0
  for (let k = from; k < levels.length; k++) {
    if (Number.isNaN(levels[k])) continue
    largest = Math.max(largest, previous)
    previous = (levels[k]! - center) ** 2
  }
  return largest > previous ? largest : 0
}

/** The average of the levels [from, to); null if there are none. */
export function averageOf(levels: Float64Array, from: number, to: number): number | null {
  const count = countLevels(levels, from, to)
  let sum = 0
  for (let k = from; k < to; k++) if (!Number.isNaN(levels[k])) sum += levels[k]!
  return count === 0 ? null : sum / count
}

function countLevels(levels: Float64Array, from: number, to: number): number {
  let count = 0
  for (let k = from; k < to; k++) if (!Number.isNaN(levels[k])) count++
  return count
}

function sumOfSquaredDistances(center: number, levels: Float64Array, from: number, to: number): number {
  let squares = 0
  for (let k = from; k < to; k++) if (!Number.isNaN(levels[k])) squares += (levels[k]! - center) ** 2
  return squares
}
