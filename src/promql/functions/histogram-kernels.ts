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
/**
 * Scratch memory that `contains` fills. `indexes`: the bucket index of each bucket of `outer`. `places`: for each
 * bucket of `inner`, the position of the same bucket in `outer.positiveBuckets`.
 */
const indexes = new Int32Array(bucketsMax)
const places = new Int32Array(bucketsMax)
/** Scratch memory for the bucket counts of a difference. */
const counts = new Float64Array(bucketsMax)
const kahan = new Compensated()

/**
 * Whether the fast operations apply: both histograms have the same schema and bounds, neither has negative buckets, and
 * `outer` has all buckets of `inner`. If so, `indexes` and `places` are set.
 */
function contains(outer: Histogram, inner: Histogram): boolean {
  const { schema, zeroThreshold, positiveBuckets } = outer
  if (
    inner.schema !== schema ||
    inner.zeroThreshold !== zeroThreshold ||
    !boundsMatch(outer.customBounds, inner.customBounds)
  )
    return false
  if (outer.negativeBuckets.length + inner.negativeBuckets.length > 0) return false
  const { length } = inner.positiveBuckets
  if (positiveBuckets.length > bucketsMax || length > positiveBuckets.length) return false
  if (expand(outer.positiveSpans, indexes) !== positiveBuckets.length || expand(inner.positiveSpans, places) !== length)
    return false
  if (
    length > 0 &&
    zeroThreshold !== 0 &&
    (usesCustomBuckets(outer) || exponentialBound(places[0]!, schema) <= zeroThreshold)
  )
    return false
  for (let i = 0, at = 0; i < length; i++) {
    while (at < positiveBuckets.length && indexes[at]! < places[i]!) at++
    if (at === positiveBuckets.length || indexes[at] !== places[i]) return false
    places[i] = at++
  }
  return true
}

/** Writes the index of each bucket of the spans to `into`. Returns their number, or −1 if they do not fit. */
function expand(spans: readonly Span[], into: Int32Array): number {
  let n = 0
  let index = 0
  for (const { offset, length } of spans) {
    if (n + length > into.length) return -1
    index += offset
    for (let i = 0; i < length; i++) into[n++] = index++
  }
  return n
}

/**
 * (last − first) × factor as a gauge without empty buckets. Its buckets are pooled. Null if the general operations are
 * needed.
 */
export function scaledDifference(last: Histogram, first: Histogram, factor: number): Histogram | null {
  if (!contains(last, first)) return null
  const { length } = last.positiveBuckets
  for (let i = 0; i < length; i++) counts[i] = last.positiveBuckets[i]!
  for (let i = 0; i < first.positiveBuckets.length; i++) counts[places[i]!]! -= first.positiveBuckets[i]!
  let kept = 0
  for (let i = 0; i < length; i++) {
    if (counts[i] === 0) continue
    indexes[kept] = indexes[i]!
    counts[kept++] = counts[i]!
  }
  const positiveBuckets = pooledBuckets(kept)
  for (let i = 0; i < kept; i++) positiveBuckets[i] = counts[i]! * factor
  return {
    isFloat: true,
    schema: last.schema,
    zeroThreshold: last.zeroThreshold,
    zeroCount: (usesCustomBuckets(last) ? last.zeroCount : last.zeroCount - first.zeroCount) * factor,
    count: (last.count - first.count) * factor,
    sum: (last.sum - first.sum) * factor,
    positiveSpans: spansOf(indexes, kept),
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
  if (!contains(sum.value, other)) return false
  const value: MutableHistogram = sum.value
  const rest: MutableHistogram = sum.compensation
  // `collision` means that the two counter reset hints contradict each other.
  const hint = combinedReset(value.counterReset, other.counterReset)
  value.counterReset = hint === collision ? counterReset.unknown : hint
  value.isFloat = true
  if (!usesCustomBuckets(value)) {
    value.zeroCount = added(value.zeroCount, rest.zeroCount, other.zeroCount)
    // Also add the compensation of `other`, which is 0. That turns −0 into 0
    value.zeroCount = added(value.zeroCount, kahan.rest, 0)
    rest.zeroCount = kahan.rest
  }
  value.count = added(value.count, rest.count, other.count)
  rest.count = kahan.rest
  value.sum = added(value.sum, rest.sum, other.sum)
  rest.sum = kahan.rest
  const sums = value.positiveBuckets
  const rests = rest.positiveBuckets
  for (let i = 0; i < other.positiveBuckets.length; i++) {
    const at = places[i]!
    sums[at] = added(sums[at]!, rests[at]!, other.positiveBuckets[i]!)
    rests[at] = kahan.rest
  }
  return true
}

/** Adds a value to a Kahan sum with the compensation `rest`. Leaves the new compensation in `kahan.rest`. */
function added(sum: number, rest: number, value: number): number {
  kahan.set(sum, rest)
  kahan.add(value)
  return kahan.sum
}
