// Quantiles and fractions of one histogram, classic or native. Source: prometheus promql/quantile.go.
import type { Histogram } from '../../core/model/histogram.ts'
import { usesCustomBuckets } from '../../core/model/histogram-arithmetic.ts'
import { BucketList } from '../../core/model/histogram-buckets.ts'
import { fractionBelow } from '../../core/model/histogram-trim.ts'
import { Compensated } from '../../core/model/compensated.ts'
import type { Annotations } from '../annotations.ts'
import type { Span } from '../ast.ts'

/** The smallest positive float with full precision. */
const smallestNormal = 2.2250738585072014e-308

/** A smaller relative difference between the counts of two classic buckets is a rounding error. */
const countTolerance = 1e-12
const initialBucketCapacity = 16

/** Whether two numbers differ by less than their sum times epsilon. Source: prometheus util/almost. */
export function almostEqual(a: number, b: number, epsilon: number): boolean {
  if (a === b || (Number.isNaN(a) && Number.isNaN(b))) return true
  const sum = Math.abs(a) + Math.abs(b)
  const difference = Math.abs(a - b)
  if (a === 0 || b === 0 || sum < smallestNormal) return difference < epsilon * smallestNormal
  return difference / Math.min(sum, Number.MAX_VALUE) < epsilon
}

/** Buckets of a classic histogram: upper bounds with cumulative counts. The object is reused from step to step. */
export class ClassicBuckets {
  length = 0
  bounds = new Float64Array(initialBucketCapacity)
  counts = new Float64Array(initialBucketCapacity)
  /**
   * For an annotation: whether `quantile` had to correct falling counts. The next three fields have the lowest and
   * highest corrected bound, and the largest correction.
   */
  wasCorrected = false
  minBucket = Infinity
  maxBucket = -Infinity
  maxDiff = 0

  clear(): void {
    this.length = 0
  }

  /** Bounds must be ascending. Counts of equal bounds are added. */
  add(bound: number, count: number): void {
    if (this.length > 0 && this.bounds[this.length - 1] === bound) {
      this.counts[this.length - 1]! += count
      return
    }
    if (this.length === this.bounds.length) {
      const bounds = new Float64Array(this.length * 2)
      const counts = new Float64Array(this.length * 2)
      bounds.set(this.bounds)
      counts.set(this.counts)
      this.bounds = bounds
      this.counts = counts
    }
    this.bounds[this.length] = bound
    this.counts[this.length++] = count
  }

  /** Interpolates within the bucket of the φ-quantile. Corrects counts that are not monotonic. */
  quantile(phi: number): number {
    const { bounds, counts, length } = this
    this.wasCorrected = false
    if (Number.isNaN(phi)) return NaN
    if (phi < 0) return -Infinity
    if (phi > 1) return Infinity
    if (bounds[length - 1] !== Infinity) return NaN

    this.#makeMonotonic()
    if (length < 2) return NaN
    const observations = counts[length - 1]!
    if (observations === 0) return NaN

    // The rank is the number of observations up to the quantile. Find the first bucket that reaches it
    let rank = phi * observations
    let bucket = 0
    // A binary search as in Prometheus, because a linear one finds another bucket if a count is NaN
    for (let end = length - 1; bucket < end;) {
      const middle = (bucket + end) >>> 1
      if (counts[middle]! >= rank) end = middle
      else bucket = middle + 1
    }

    // The +Inf bucket cannot be interpolated, nor can a first bucket without a positive bound
    if (bucket === length - 1) return bounds[length - 2]!
    if (bucket === 0 && bounds[0]! <= 0) return bounds[0]!

    let start = 0
    let count = counts[bucket]!
    if (bucket > 0) {
      start = bounds[bucket - 1]!
      count -= counts[bucket - 1]!
      rank -= counts[bucket - 1]!
    }
    return start + (bounds[bucket]! - start) * (rank / count)
  }

  /**
   * Counts must not fall while bounds rise. Tiny differences are rounding errors and are ignored; others are corrected
   * and recorded.
   */
  #makeMonotonic(): void {
    this.minBucket = Infinity
    this.maxBucket = -Infinity
    this.maxDiff = 0
    let previousCount = this.counts[0]!
    for (let i = 1; i < this.length; i++) {
      const count = this.counts[i]!
      if (count === previousCount) continue
      if (almostEqual(previousCount, count, countTolerance)) {
        this.counts[i] = previousCount
        continue
      }
      if (count < previousCount) {
        this.counts[i] = previousCount
        this.wasCorrected = true
        this.minBucket = Math.min(this.minBucket, this.bounds[i]!)
        this.maxBucket = Math.max(this.maxBucket, this.bounds[i]!)
        this.maxDiff = Math.max(this.maxDiff, previousCount - count)
        continue
      }
      previousCount = count
    }
  }

  /** The share of observations between two values. */
  fraction(lower: number, upper: number): number {
    const { bounds, counts, length } = this
    if (bounds[length - 1] !== Infinity) return NaN
    const total = counts[length - 1]!
    if (total === 0 || Number.isNaN(lower) || Number.isNaN(upper)) return NaN
    if (lower >= upper) return 0

    // A rank is a number of observations: `rank` is that below the current bucket, and `lowerRank` and `upperRank` are
    // those below the two values, once they are found.
    let rank = 0
    let lowerRank: number | null = null
    let upperRank: number | null = null
    let start = bounds[0]! <= 0 ? -Infinity : 0
    for (let i = 0; i < length; i++) {
      if (i > 0) start = bounds[i - 1]!
      const end = bounds[i]!
      const count = counts[i]!
      const interpolateRank = (value: number): number =>
        start === -Infinity ? count : rank + ((count - rank) * (value - start)) / (end - start)

      // A value is either at or below the bucket's start, or inside the bucket, or left for a later one
      if (lowerRank === null && start >= lower) lowerRank = rank
      if (upperRank === null && start >= upper) upperRank = rank
      if (lowerRank !== null && upperRank !== null) break
      if (lowerRank === null && start < lower && end > lower) lowerRank = interpolateRank(lower)
      if (upperRank === null && start < upper && end > upper) upperRank = interpolateRank(upper)
      if (lowerRank !== null && upperRank !== null) break
      rank = count
    }

    if (lowerRank === null || lowerRank > total) lowerRank = total
    if (upperRank === null || upperRank > total) upperRank = total
    return (upperRank - lowerRank) / total
  }
}

/** Reused for all histograms. `fill` lists a histogram's buckets in it, ascending, with their bounds and counts. */
const buckets = new BucketList()

/**
 * The φ-quantile of a native histogram. Interpolates exponential buckets on a logarithmic scale, others linearly.
 * `name` and `span` are the metric's name and the position in the query, for annotations.
 */
export function nativeQuantile(
  phi: number,
  histogram: Histogram,
  name: string,
  span: Span,
  annotations: Annotations,
): number {
  if (phi < 0) return -Infinity
  if (phi > 1) return Infinity
  if (histogram.count === 0 || Number.isNaN(phi)) return NaN
  buckets.fill(histogram)
  const isCustom = usesCustomBuckets(histogram)
  const hasNaN = Number.isNaN(histogram.sum) // observations of NaN are in the count but in no bucket

  // Find the bucket that has the quantile. For high quantiles, the search begins at the last bucket. `rank` is the
  // number of observations that the search must pass, and `count` the number that it has passed
  const isAscending = hasNaN || phi < 0.5
  let rank = (isAscending ? phi : 1 - phi) * histogram.count
  let count = 0
  let bucket = -1
  for (let visited = 0; visited < buckets.length; visited++) {
    bucket = isAscending ? visited : buckets.length - 1 - visited
    if (buckets.counts[bucket] === 0) continue
    count += buckets.counts[bucket]!
    if (count >= rank) break
  }

  const hasBuckets = buckets.length > 0
  let lower = hasBuckets ? buckets.lower[bucket]! : 0
  let upper = hasBuckets ? buckets.upper[bucket]! : 0
  const bucketCount = hasBuckets ? buckets.counts[bucket]! : 0
  const negatives = histogram.negativeBuckets.length
  const positives = histogram.positiveBuckets.length
  // Narrow the zero bucket if all other buckets have one sign, and avoid interpolating towards an infinite bound
  if (!isCustom && lower < 0 && upper > 0) {
    if (negatives === 0 && positives > 0) lower = 0
    else if (positives === 0 && negatives > 0) upper = 0
  } else if (isCustom) {
    if (lower === -Infinity) {
      if (upper <= 0) return upper
      lower = 0
    } else if (upper === Infinity) return lower
  }

  if (count > histogram.count) count = histogram.count
  // The buckets do not reach the rank, because of rounding errors or observations of NaN
  if (count < rank) {
    if (!hasNaN) return upper
    annotations.quantileNaNResult(name, span)
    return NaN
  }

  // From here on, the rank counts from the bucket's lower bound
  rank = isAscending ? rank - (count - bucketCount) : count - rank
  if (hasNaN) {
    for (let j = bucket + 1; j < buckets.length; j++) count += buckets.counts[j]!
    if (count < histogram.count) annotations.quantileNaNSkew(name, span)
  }

  const fraction = rank / bucketCount
  const isZeroBucket = lower <= 0 && upper >= 0
  if (isCustom || isZeroBucket) return lower + (upper - lower) * fraction
  const logLower = Math.log2(Math.abs(lower))
  const logUpper = Math.log2(Math.abs(upper))
  if (lower > 0) return 2 ** (logLower + (logUpper - logLower) * fraction)
  return -(2 ** (logUpper + (logLower - logUpper) * (1 - fraction)))
}

/** The share of a native histogram's observations between two values. */
export function nativeFraction(
  lower: number,
  upper: number,
  histogram: Histogram,
  name: string,
  span: Span,
  annotations: Annotations,
): number {
  if (histogram.count === 0 || Number.isNaN(lower) || Number.isNaN(upper)) return NaN
  if (lower >= upper) return 0
  buckets.fill(histogram)
  const isCustom = usesCustomBuckets(histogram)

  // A rank is a number of observations: `rank` is that below the current bucket, and `lowerRank` and `upperRank` are
  // those below the two values, once they are found. `count` includes the current bucket.
  let count = 0
  let rank = 0
  let lowerRank = 0
  let upperRank = 0
  let hasLowerRank = false
  let hasUpperRank = false
  let i = 0
  for (; i < buckets.length; i++) {
    const bucketCount = buckets.counts[i]!
    count += bucketCount

    // As for quantiles, narrow the zero bucket and a first custom bucket
    let from = buckets.lower[i]!
    let to = buckets.upper[i]!
    const isZeroBucket = !isCustom && from <= 0 && to >= 0
    if (isCustom) {
      if (from === -Infinity && to > 0) from = 0
    } else if (isZeroBucket) {
      if (histogram.negativeBuckets.length === 0 && histogram.positiveBuckets.length > 0) from = 0
      else if (histogram.positiveBuckets.length === 0 && histogram.negativeBuckets.length > 0) to = 0
    }

    const interpolateRank = (value: number): number => {
      if (!isCustom && !isZeroBucket) return rank + bucketCount * fractionBelow(from, to, value, 'exponential')
      return from === -Infinity ? bucketCount : rank + bucketCount * fractionBelow(from, to, value, 'linear')
    }

    if (!hasLowerRank && from >= lower) {
      lowerRank = rank
      hasLowerRank = true
    }
    if (!hasUpperRank && from >= upper) {
      upperRank = rank
      hasUpperRank = true
    }
    if (hasLowerRank && hasUpperRank) break

    if (!hasLowerRank && from < lower && to > lower) {
      lowerRank = interpolateRank(lower)
      hasLowerRank = true
    }
    if (!hasUpperRank && from < upper && to > upper) {
      upperRank = interpolateRank(upper)
      hasUpperRank = true
    }
    if (hasLowerRank && hasUpperRank) break
    rank += bucketCount
  }

  // Observations of NaN are in the histogram's count but in no bucket, so the remaining buckets must be counted
  if (Number.isNaN(histogram.sum)) {
    for (let j = i + 1; j < buckets.length; j++) count += buckets.counts[j]!
    if (count < histogram.count) annotations.fractionNaN(name, span)
  } else count = histogram.count
  if (!hasLowerRank || lowerRank > count) lowerRank = count
  if (!hasUpperRank || upperRank > count) upperRank = count
  return (upperRank - lowerRank) / histogram.count
}

/** A Kahan sum, reused for all histograms. Its value is `sum + rest`. */
const variance = new Compensated()

/** Estimates the variance of a native histogram's observations, as if each were in the middle of its bucket. */
export function nativeVariance(histogram: Histogram): number {
  buckets.fill(histogram)
  const isCustom = usesCustomBuckets(histogram)
  const mean = histogram.sum / histogram.count
  variance.set(0, 0)
  for (let i = 0; i < buckets.length; i++) {
    const count = buckets.counts[i]!
    if (count === 0) continue
    const lower = buckets.lower[i]!
    const upper = buckets.upper[i]!
    let middle: number
    if (isCustom) middle = (upper + lower) / 2
    else if (lower <= 0 && upper >= 0) middle = 0
    else {
      middle = Math.sqrt(upper * lower)
      if (upper < 0) middle = -middle
    }
    const delta = middle - mean
    variance.add(count * delta * delta)
  }
  return (variance.sum + variance.rest) / histogram.count
}

/** The functions that map a native histogram to a float. */
export const histogramFunctions: ReadonlyMap<string, (histogram: Histogram) => number> = new Map([
  ['histogram_count', (histogram: Histogram) => histogram.count],
  ['histogram_sum', (histogram) => histogram.sum],
  ['histogram_avg', (histogram) => histogram.sum / histogram.count],
  ['histogram_stdvar', nativeVariance],
  ['histogram_stddev', (histogram) => Math.sqrt(nativeVariance(histogram))],
])
