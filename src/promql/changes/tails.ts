// Finds a rise of the share of a histogram's observations that are above one of its bounds. If 3 % of the requests
// become slow, the 99th percentile can double while the mean hardly moves.
// A tail is that share above one bound. Arrays have an entry for each step: first those of the baseline, and then those
// of the range that is compared with it.
import type { Comparison } from './comparison.ts'
import { averageOf, scoreOf } from './score.ts'

/** `levels` are the rates of the observations up to the bound. */
export type Bucket = Readonly<{ bound: number; levels: Float64Array }>
/** `levels` are the shares of the observations above the bound. */
export type Tail = Readonly<{ bound: number; levels: Float64Array; score: number }>

/**
 * The largest shares above a bound that still count as a tail, in the baseline and in the range. If most observations
 * cross a bound, the mean shows whether they have moved far.
 */
const sharesMax = { before: 0.1, during: 0.5 }
/** The least unit in which a rise is scored. With it, a share must rise by about one percentage point to stand out. */
const shareUnit = 0.003
/**
 * The least number of extra observations above the bound: as a count, and in standard deviations of the expected count.
 * A few slow requests of a quiet service may be chance.
 */
const excessMin = { observations: 10, deviations: 4 }

/**
 * The tail with the highest score; null if none has grown.
 * @param counts the rates of all observations.
 */
export function grownTail(buckets: readonly Bucket[], counts: Float64Array, comparison: Comparison): Tail | null {
  let best: Tail | null = null
  // Begin with the highest bound, so that it wins among equal scores: it is the most informative
  for (const bucket of buckets.toSorted((a, b) => b.bound - a.bound)) {
    if (!hasGrown(bucket.levels, counts, comparison)) continue
    const levels = counts.map((count, step) => {
      const shareBelow = bucket.levels[step]! / count
      return count > 0 ? Math.max(0, 1 - shareBelow) : NaN
    })
    const score = scoreOf(levels, comparison, shareUnit) ?? 0
    if (score > (best?.score ?? 0)) best = { bound: bucket.bound, levels, score }
  }
  return best
}

/** @param below the rates of the observations up to the bound. */
function hasGrown(below: Float64Array, counts: Float64Array, comparison: Comparison): boolean {
  const { baselineSteps, steps, startMs, endMs } = comparison
  const before = shareAbove(below, counts, 0, baselineSteps)
  const during = shareAbove(below, counts, baselineSteps, steps)
  const isTail = before <= sharesMax.before && during <= sharesMax.during
  if (!isTail) return false

  const observations = (averageOf(counts, baselineSteps, steps)! * (endMs - startMs)) / 1000
  const excess = (during - before) * observations
  // The standard deviation of a count of random events is the square root of its expected value
  const deviation = Math.sqrt(before * observations)
  return excess >= Math.max(excessMin.observations, excessMin.deviations * deviation)
}

/** The share of observations above the bound, in the steps [from, to) that have both rates; NaN if there are none. */
function shareAbove(below: Float64Array, counts: Float64Array, from: number, to: number): number {
  let above = 0
  let total = 0
  for (let k = from; k < to; k++) {
    if (Number.isNaN(counts[k]! - below[k]!)) continue
    above += counts[k]! - below[k]!
    total += counts[k]!
  }
  return Math.max(0, above / total)
}
