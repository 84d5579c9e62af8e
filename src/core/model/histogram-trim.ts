// PromQL's `</` and `>/`, which remove the observations above or below a value from a histogram. A bucket that contains
// the value is divided by interpolation, and the sum is estimated from the middles of the buckets. Source: prometheus
// FloatHistogram.TrimBuckets.
import type { Histogram } from './histogram.ts'
import { compact, usesCustomBuckets, type MutableHistogram } from './histogram-arithmetic.ts'
import { bucketBound } from './histogram-bounds.ts'
import { polarities, sideOf } from './histogram-buckets.ts'

/**
 * The share of a bucket's observations below `value`, which is within the bucket: interpolated linearly,
 * or on a logarithmic scale for exponential buckets.
 */
export function fractionBelow(
  lower: number,
  upper: number,
  value: number,
  interpolation: 'linear' | 'exponential',
): number {
  if (interpolation === 'linear') return (value - lower) / (upper - lower)
  const logLower = Math.log2(Math.abs(lower))
  const logUpper = Math.log2(Math.abs(upper))
  const logValue = Math.log2(Math.abs(value))
  if (value > 0) return (logValue - logLower) / (logUpper - logLower)
  return 1 - (logValue - logUpper) / (logLower - logUpper)
}

/** @param keepBelow true for `</`, false for `>/`. */
export function trimHistogram(histogram: Histogram, cutoff: number, keepBelow: boolean): Histogram {
  const isCustom = usesCustomBuckets(histogram)
  let count = 0
  let sum = 0
  let isTrimmed = false
  const populated = { positive: false, negative: false }
  const out: MutableHistogram = { ...histogram, isFloat: true }

  for (const polarity of polarities) {
    const isPositive = polarity === 'positive'
    const { indexes, counts } = sideOf(histogram, polarity)
    const keptCounts = counts.slice()
    for (let i = 0; i < indexes.length; i++) {
      const bucketCount = counts[i]!
      if (bucketCount === 0) continue
      if (isPositive) populated.positive = true
      else populated.negative = true

      // The inner bound is the one that is nearer to zero
      const outer = bucketBound(indexes[i]!, histogram.schema, histogram.customBounds)
      const inner = bucketBound(indexes[i]! - 1, histogram.schema, histogram.customBounds)
      const lower = isPositive ? inner : -outer
      const upper = isPositive ? outer : -inner
      const keepsAll = keepBelow ? upper <= cutoff : lower >= cutoff
      const keepsPart = keepBelow ? lower < cutoff : upper > cutoff
      if (keepsAll) {
        count += bucketCount
        sum += estimateMean(lower, upper, isPositive, isCustom) * bucketCount
      } else if (keepsPart) {
        const part = splitBucket(lower, upper, bucketCount, cutoff, keepBelow, isPositive, isCustom)
        count += part.count
        sum += part.mean * part.count
        if (part.count !== bucketCount) {
          keptCounts[i] = part.count
          isTrimmed = true
        }
      } else {
        keptCounts[i] = 0
        isTrimmed = true
      }
    }
    if (isPositive) out.positiveBuckets = keptCounts
    else out.negativeBuckets = keptCounts
  }

  if (histogram.zeroCount > 0) {
    const part = splitZero(histogram, cutoff, keepBelow, populated)
    if (part.count !== histogram.zeroCount) {
      out.zeroCount = part.count
      isTrimmed = true
    }
    sum += part.mean * part.count
    count += part.count
  }

  if (!isTrimmed) return histogram
  out.count = count
  out.sum = sum
  return compact(out)
}

/** The part of a bucket that is kept: its count, and the estimated mean of its observations. */
type Part = Readonly<{ count: number; mean: number }>

/** Splits the zero bucket. If only one side of the histogram is populated, the bucket is assumed to end at 0. */
function splitZero(
  histogram: Histogram,
  cutoff: number,
  keepBelow: boolean,
  populated: { positive: boolean; negative: boolean },
): Part {
  const upper = populated.negative && !populated.positive ? 0 : histogram.zeroThreshold
  const lower = populated.positive && !populated.negative ? 0 : -histogram.zeroThreshold
  const wholeBucket = { count: histogram.zeroCount, mean: (lower + upper) / 2 }
  const nothing = { count: 0, mean: 0 }
  if (cutoff <= lower) return keepBelow ? nothing : wholeBucket
  if (cutoff >= upper) return keepBelow ? wholeBucket : nothing
  return keepBelow
    ? { count: histogram.zeroCount * ((cutoff - lower) / (upper - lower)), mean: (lower + cutoff) / 2 }
    : { count: histogram.zeroCount * ((upper - cutoff) / (upper - lower)), mean: (cutoff + upper) / 2 }
}

function splitBucket(
  lower: number,
  upper: number,
  count: number,
  cutoff: number,
  keepBelow: boolean,
  isPositive: boolean,
  isCustom: boolean,
): Part {
  if (lower === -Infinity || upper === Infinity) return splitInfinite(lower, upper, count, cutoff, keepBelow)

  let countBelow: number
  if (cutoff <= lower) countBelow = 0
  else if (cutoff >= upper) countBelow = count
  else countBelow = count * fractionBelow(lower, upper, cutoff, isCustom ? 'linear' : 'exponential')
  return keepBelow
    ? { count: countBelow, mean: estimateMean(lower, cutoff, isPositive, isCustom) }
    : { count: count - countBelow, mean: estimateMean(cutoff, upper, isPositive, isCustom) }
}

const isInfinite = (bound: number): boolean => bound === Infinity || bound === -Infinity
const finiteOrZero = (bound: number): number => (isInfinite(bound) ? 0 : bound)

/** Splits a bucket with an infinite bound. Its distribution is unknown, so it is usually kept or dropped as a whole. */
function splitInfinite(lower: number, upper: number, count: number, cutoff: number, keepBelow: boolean): Part {
  if (lower === -Infinity) {
    if (keepBelow) {
      if (cutoff >= upper) return { count, mean: 0 }
      // If the upper bound is positive, the bucket is assumed to start at 0
      if (cutoff > 0 && upper > 0 && upper !== Infinity) return { count: (count * cutoff) / upper, mean: cutoff / 2 }
      return upper <= 0 ? { count, mean: cutoff } : { count: 0, mean: finiteOrZero(upper) }
    }
    if (cutoff <= lower) return { count, mean: 0 }
    if (cutoff >= 0 && upper > cutoff && upper !== Infinity)
      return { count: count * (1 - cutoff / upper), mean: (cutoff + upper) / 2 }
    return { count: 0, mean: finiteOrZero(upper) }
  }

  // The upper bound is infinite
  if (keepBelow) return { count: 0, mean: finiteOrZero(lower) }
  return cutoff >= lower ? { count, mean: cutoff } : { count: 0, mean: finiteOrZero(lower) }
}

/** The estimated mean of a bucket's observations: the arithmetic middle if `isLinear`, otherwise the geometric one. */
function estimateMean(lower: number, upper: number, isPositive: boolean, isLinear: boolean): number {
  if (isInfinite(lower)) {
    if (isInfinite(upper)) return 0
    return upper > 0 ? upper / 2 : upper
  }
  if (isInfinite(upper)) return lower
  if (isLinear) return (lower + upper) / 2
  const geometric = Math.sqrt(Math.abs(lower * upper))
  return isPositive ? geometric : -geometric
}
