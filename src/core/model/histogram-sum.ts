// Sums of native histograms with compensated rounding (Kahan–Neumaier) in every count. Source: prometheus
// FloatHistogram.KahanAdd.
//
// The `compensation`, or `rest`, of a count collects its rounding errors. A side is the positive or negative buckets.
import { unpooled } from './bucket-pool.ts'
import { Compensated } from './compensated.ts'
import { counterReset, type Histogram } from './histogram.ts'
import {
  add,
  boundsMatch,
  collision,
  combinedReset,
  commonBounds,
  dropWithinZero,
  mapToBounds,
  noCompensation,
  plus,
  reconcileZero,
  setSide,
  toSparse,
  usesCustomBuckets,
  type Combined,
  type MutableHistogram,
} from './histogram-arithmetic.ts'
import { reducedIndex } from './histogram-bounds.ts'
import {
  polarities,
  reduceSide,
  sideCounts,
  sideOf,
  sideSpans,
  spansOf,
  type Polarity,
  type Side,
} from './histogram-buckets.ts'

/** A sum of histograms, and the compensation for rounding. Both have the same buckets. */
export type HistogramSum = Readonly<{ value: Histogram; compensation: Histogram }>

const kahan = new Compensated()

/** Starts a sum with a copy of one histogram. */
export function startSum(histogram: Histogram): HistogramSum {
  return { value: unpooled(histogram), compensation: zeroesLike(histogram) }
}

function zeroesLike(histogram: Histogram): Histogram {
  return {
    ...histogram,
    zeroCount: 0,
    count: 0,
    sum: 0,
    positiveBuckets: new Float64Array(histogram.positiveBuckets.length),
    negativeBuckets: new Float64Array(histogram.negativeBuckets.length),
  }
}

/** Adds a histogram to a compensated sum. Null if one has exponential and the other custom buckets. */
export function addToSum(sum: HistogramSum, other: Histogram): Combined<HistogramSum> | null {
  const previous = sum.value
  const isCustom = usesCustomBuckets(previous)
  if (isCustom !== usesCustomBuckets(other)) return null
  const hint = combinedReset(previous.counterReset, other.counterReset)
  const resetCollision = hint === collision
  let value: MutableHistogram = {
    ...previous,
    isFloat: true,
    counterReset: resetCollision ? counterReset.unknown : hint,
  }
  let compensation: MutableHistogram = { ...sum.compensation }

  if (!isCustom) {
    // Widens both zero buckets to the same threshold
    const zero = reconcileZero(value, compensation, other)
    value = { ...zero.value }
    compensation = { ...zero.compensation! }
    kahan.set(value.zeroCount, compensation.zeroCount)
    kahan.add(zero.otherZeroCount)
    kahan.add(zero.otherZeroCompensation)
    value.zeroCount = kahan.sum
    compensation.zeroCount = kahan.rest
  }

  kahan.set(value.count, compensation.count)
  kahan.add(other.count)
  value.count = kahan.sum
  compensation.count = kahan.rest

  kahan.set(value.sum, compensation.sum)
  kahan.add(other.sum)
  value.sum = kahan.sum
  compensation.sum = kahan.rest

  if (isCustom && !boundsMatch(previous.customBounds, other.customBounds)) {
    // Adds both histograms into the coarser buckets whose bounds they share, and keeps those that are not empty
    const bounds = commonBounds(previous.customBounds, other.customBounds)
    const values = new Float64Array(bounds.length + 1)
    const rest = new Float64Array(bounds.length + 1)
    const previousRest = sum.compensation.positiveBuckets
    mapToBounds(sideOf(previous, 'positive'), previousRest, previous.customBounds, bounds, values, rest, plus)
    mapToBounds(sideOf(other, 'positive'), noCompensation, other.customBounds, bounds, values, rest, plus)
    const merged = toSparse(values, rest)
    value.customBounds = bounds.length === 0 ? null : bounds
    compensation.customBounds = value.customBounds
    setSide(value, 'positive', merged.values)
    setSide(compensation, 'positive', merged.rest)
    return { result: { value, compensation }, resetCollision, boundsReconciled: true }
  }

  if (isCustom) {
    const sumSide = sideOf(value, 'positive')
    const otherSide = sideOf(other, 'positive')
    addSideToSum(value, compensation, sumSide, compensation.positiveBuckets, otherSide, noCompensation, 'positive')
    return { result: { value, compensation }, resetCollision, boundsReconciled: false }
  }

  // Exponential buckets are added at the lower of the two resolutions
  const schema = Math.min(previous.schema, other.schema)
  for (const polarity of polarities) {
    const previousRest = sideCounts(compensation, polarity)
    const reducedSum = reduceCompensated(sideOf(value, polarity), previousRest, previous.schema, schema)
    const reducedOther = reduceCompensated(sideOf(other, polarity), noCompensation, other.schema, schema)

    // The zero count already includes the first buckets. Their compensations are dropped with them
    const otherSide = dropWithinZero(reducedOther.side, schema, value.zeroThreshold)
    let otherRest = reducedOther.rest
    if (otherSide !== reducedOther.side && otherRest !== null)
      otherRest = otherRest.subarray(reducedOther.side.counts.length - otherSide.counts.length)
    addSideToSum(value, compensation, reducedSum.side, reducedSum.rest!, otherSide, otherRest, polarity)
  }
  value.schema = schema
  compensation.schema = schema
  compensation.zeroThreshold = value.zeroThreshold
  return { result: { value, compensation }, resetCollision, boundsReconciled: false }
}

/** Adds one compensated sum to another. */
export function mergeSums(a: HistogramSum, b: HistogramSum): Combined<HistogramSum> | null {
  const first = addToSum(a, b.value)
  if (first === null) return null
  const second = addToSum(first.result, b.compensation)
  if (second === null) return null
  return {
    result: second.result,
    resetCollision: first.resetCollision,
    boundsReconciled: first.boundsReconciled || second.boundsReconciled,
  }
}

/** The value of a compensated sum. */
export function finishSum(sum: HistogramSum): Histogram {
  const added = add(sum.value, sum.compensation)
  return added === null ? sum.value : added.result
}

/** Adds `sumSide` and `other` bucket by bucket, and stores the result in `value` and `compensation`. */
function addSideToSum(
  value: MutableHistogram,
  compensation: MutableHistogram,
  sumSide: Side,
  sumRest: Float64Array,
  other: Side,
  otherRest: Float64Array | null,
  polarity: Polarity,
): void {
  const indexes = new Int32Array(sumSide.indexes.length + other.indexes.length)
  const counts = new Float64Array(indexes.length)
  const rest = new Float64Array(indexes.length)
  let length = 0
  let i = 0
  let j = 0
  while (i < sumSide.indexes.length || j < other.indexes.length) {
    const sumIndex = i < sumSide.indexes.length ? sumSide.indexes[i]! : Infinity
    const otherIndex = j < other.indexes.length ? other.indexes[j]! : Infinity
    indexes[length] = Math.min(sumIndex, otherIndex)
    if (sumIndex < otherIndex) {
      counts[length] = sumSide.counts[i]!
      rest[length] = sumRest[i++]!
    } else if (otherIndex < sumIndex) {
      counts[length] = other.counts[j]!
      rest[length] = otherRest === null ? 0 : otherRest[j]!
      j++
    } else {
      kahan.set(sumSide.counts[i]!, sumRest[i++]!)
      kahan.add(other.counts[j]!)
      if (otherRest !== null && otherRest[j] !== 0) kahan.add(otherRest[j]!)
      j++
      counts[length] = kahan.sum
      rest[length] = kahan.rest
    }
    length++
  }

  const hasSameBuckets = length === sumSide.indexes.length && sumSide.counts === sideCounts(value, polarity)
  const spans = hasSameBuckets ? sideSpans(value, polarity) : spansOf(indexes, length)
  setSide(value, polarity, { spans, counts: length === counts.length ? counts : counts.slice(0, length) })
  setSide(compensation, polarity, { spans, counts: length === rest.length ? rest : rest.slice(0, length) })
}

/** Converts a side and its compensations from the schema `from` to the lower schema `to`. */
function reduceCompensated(
  side: Side,
  rest: Float64Array | null,
  from: number,
  to: number,
): { side: Side; rest: Float64Array | null } {
  if (from === to) return { side, rest }
  const reduced = reduceSide(side, from, to)
  const counts = new Float64Array(reduced.indexes.length)
  const reducedRest = new Float64Array(reduced.indexes.length)
  let lastBucket = -1
  for (let i = 0; i < side.indexes.length; i++) {
    const index = reducedIndex(side.indexes[i]!, from, to)
    if (lastBucket >= 0 && reduced.indexes[lastBucket] === index) {
      kahan.set(counts[lastBucket]!, reducedRest[lastBucket]!)
      kahan.add(side.counts[i]!)
      kahan.add(rest === null ? 0 : rest[i]!)
      counts[lastBucket] = kahan.sum
      reducedRest[lastBucket] = kahan.rest
    } else {
      lastBucket++
      counts[lastBucket] = side.counts[i]!
      reducedRest[lastBucket] = rest === null ? 0 : rest[i]!
    }
  }
  return { side: { indexes: reduced.indexes, counts }, rest: reducedRest }
}
