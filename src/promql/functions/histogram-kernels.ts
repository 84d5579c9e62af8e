// The two operations behind `sum(rate(…))` on native histograms, for the usual case in which no bucket has to be added
// or merged. They give the same bits as the general operations of src/core/model/, without their temporary arrays.
import { pooledBuckets } from '../../core/model/bucket-pool.ts'
import { Compensated } from '../../core/model/compensated.ts'
import { counterReset, type Histogram, type Span } from '../../core/model/histogram.ts'
import {
  boundsMatch,
  collision,
  combinedReset,
  usesCustomBuckets,
  type MutableHistogram,
} from '../../core/model/histogram-arithmetic.ts'
import { exponentialBound } from '../../core/model/histogram-bounds.ts'
import { noBuckets, noSpans, spansOf } from '../../core/model/histogram-buckets.ts'
import type { HistogramSum } from '../../core/model/histogram-sum.ts'

/** Larger histograms are left to the general operations. */
export const bucketsMax = 1024
/** Scratch memory that `alignBuckets` fills: the index that the spans of `outer` give to each of its buckets. */
const indexes = new Int32Array(bucketsMax)
/** Also filled by `alignBuckets`: for each bucket of `inner`, its position in `outer.positiveBuckets`. */
const positions = new Int32Array(bucketsMax)
/** Scratch memory for the bucket counts of a difference. */
const counts = new Float64Array(bucketsMax)
const kahan = new Compensated()

/**
 * Finds the buckets of `inner` in `outer`, and fills `indexes` and `positions`. Returns whether the fast operations
 * apply: both histograms have the same schema and bounds, neither has negative buckets, and `outer` has all buckets of
 * `inner`.
 */
function alignBuckets(outer: Histogram, inner: Histogram): boolean {
  const { schema, zeroThreshold } = outer
  if (inner.schema !== schema || inner.zeroThreshold !== zeroThreshold) return false
  if (!boundsMatch(outer.customBounds, inner.customBounds)) return false
  if (outer.negativeBuckets.length > 0 || inner.negativeBuckets.length > 0) return false

  const outerLength = outer.positiveBuckets.length
  const innerLength = inner.positiveBuckets.length
  if (outerLength > bucketsMax || innerLength > outerLength) return false

  // `positions` first gets the bucket indexes of `inner`. The loop below replaces each by its position in `outer`
  const innerIndexes = positions
  if (expandSpans(outer.positiveSpans, indexes) !== outerLength) return false
  if (expandSpans(inner.positiveSpans, innerIndexes) !== innerLength) return false

  // A bucket that may lie within the zero bucket needs the general operations
  if (innerLength > 0 && zeroThreshold !== 0) {
    if (usesCustomBuckets(outer) || exponentialBound(innerIndexes[0]!, schema) <= zeroThreshold) return false
  }

  let position = 0
  for (let i = 0; i < innerLength; i++) {
    while (position < outerLength && indexes[position]! < innerIndexes[i]!) position++
    if (position === outerLength || indexes[position] !== innerIndexes[i]) return false
    positions[i] = position++
  }
  return true
}

/** Writes the index of each bucket of the spans to `into`. Returns their number, or −1 if they do not fit. */
function expandSpans(spans: readonly Span[], into: Int32Array): number {
  let count = 0
  let index = 0
  for (const { offset, length } of spans) {
    if (count + length > into.length) return -1
    index += offset
    for (let i = 0; i < length; i++) into[count++] = index++
  }
  return count
}

/**
 * (last − first) × factor as a gauge without empty buckets. The buckets' memory comes from a pool. Null if the general
 * operations are needed.
 */
export function scaledDifference(last: Histogram, first: Histogram, factor: number): Histogram | null {
  if (!alignBuckets(last, first)) return null

  const { length } = last.positiveBuckets
  for (let i = 0; i < length; i++) counts[i] = last.positiveBuckets[i]!
  for (let i = 0; i < first.positiveBuckets.length; i++) counts[positions[i]!]! -= first.positiveBuckets[i]!

  // Remove the empty buckets
  let nonEmptyCount = 0
  for (let i = 0; i < length; i++) {
    if (counts[i] === 0) continue
    indexes[nonEmptyCount] = indexes[i]!
    counts[nonEmptyCount++] = counts[i]!
  }

  const positiveBuckets = pooledBuckets(nonEmptyCount)
  for (let i = 0; i < nonEmptyCount; i++) positiveBuckets[i] = counts[i]! * factor
  return {
    isFloat: true,
    schema: last.schema,
    zeroThreshold: last.zeroThreshold,
    zeroCount: (usesCustomBuckets(last) ? last.zeroCount : last.zeroCount - first.zeroCount) * factor,
    count: (last.count - first.count) * factor,
    sum: (last.sum - first.sum) * factor,
    positiveSpans: spansOf(indexes, nonEmptyCount),
    negativeSpans: noSpans,
    positiveBuckets,
    negativeBuckets: noBuckets,
    customBounds: last.customBounds,
    counterReset: counterReset.gauge,
  }
}

/**
 * Adds `other` to `sum` in place, so nothing else may refer to `sum`. Returns false, and changes nothing, if the
 * general `addToSum` is needed.
 */
export function addInPlace(sum: HistogramSum, other: Histogram): boolean {
  if (!alignBuckets(sum.value, other)) return false

  // A Kahan sum keeps the rounding errors of all fields and buckets in a second histogram, here called `rest`
  const value: MutableHistogram = sum.value
  const rest: MutableHistogram = sum.compensation
  // `collision` means that the two counter reset hints contradict each other.
  const hint = combinedReset(value.counterReset, other.counterReset)
  value.counterReset = hint === collision ? counterReset.unknown : hint
  value.isFloat = true

  if (!usesCustomBuckets(value)) {
    value.zeroCount = addCompensated(value.zeroCount, rest.zeroCount, other.zeroCount)
    // Also add the compensation of `other`, which is 0. That turns −0 into 0
    value.zeroCount = addCompensated(value.zeroCount, kahan.rest, 0)
    rest.zeroCount = kahan.rest
  }
  value.count = addCompensated(value.count, rest.count, other.count)
  rest.count = kahan.rest
  value.sum = addCompensated(value.sum, rest.sum, other.sum)
  rest.sum = kahan.rest

  const sums = value.positiveBuckets
  const rests = rest.positiveBuckets
  for (let i = 0; i < other.positiveBuckets.length; i++) {
    const position = positions[i]!
    sums[position] = addCompensated(sums[position]!, rests[position]!, other.positiveBuckets[i]!)
    rests[position] = kahan.rest
  }
  return true
}

/** Adds a value to a Kahan sum with the compensation `rest`. Leaves the new compensation in `kahan.rest`. */
function addCompensated(sum: number, rest: number, value: number): number {
  kahan.set(sum, rest)
  kahan.add(value)
  return kahan.sum
}
