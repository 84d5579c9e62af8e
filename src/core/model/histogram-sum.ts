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
  populated,
  reconcileZero,
  setSide,
  usesCustomBuckets,
  type Combined,
  type MutableHistogram,
} from './histogram-arithmetic.ts'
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
  const a = sum.value
  const custom = usesCustomBuckets(a)
  if (custom !== usesCustomBuckets(other)) return null
  const hint = combinedReset(a.counterReset, other.counterReset)
  const resetCollision = hint === collision
  let value: MutableHistogram = { ...a, isFloat: true, counterReset: resetCollision ? counterReset.unknown : hint }
  let compensation: MutableHistogram = { ...sum.compensation }
  if (!custom) {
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
  if (custom) {
    if (!boundsMatch(a.customBounds, other.customBounds)) {
      // Adds both histograms into the coarser buckets whose bounds they share, and keeps those that are not empty
      const bounds = commonBounds(a.customBounds, other.customBounds)
      const values = new Float64Array(bounds.length + 1)
      const rest = new Float64Array(bounds.length + 1)
      mapToBounds(sideOf(a, 'positive'), sum.compensation.positiveBuckets, a.customBounds, bounds, values, rest, 1)
      mapToBounds(sideOf(other, 'positive'), null, other.customBounds, bounds, values, rest, 1)
      const both = populated(values, rest)
      value.customBounds = compensation.customBounds = bounds.length === 0 ? null : bounds
      setSide(value, 'positive', both.values)
      setSide(compensation, 'positive', both.rest)
      return { result: { value, compensation }, resetCollision, boundsReconciled: true }
    }
    addSideToSum(
      value,
      compensation,
      sideOf(value, 'positive'),
      compensation.positiveBuckets,
      sideOf(other, 'positive'),
      null,
      'positive',
    )
    return { result: { value, compensation }, resetCollision, boundsReconciled: false }
  }
  const schema = Math.min(a.schema, other.schema)
  for (const polarity of polarities) {
    const restBefore = sideCounts(compensation, polarity)
    const own = reduceCompensated(sideOf(value, polarity), restBefore, a.schema, schema)
    const theirs = reduceCompensated(sideOf(other, polarity), null, other.schema, schema)
    let otherSide = theirs.side
    let otherRest = theirs.rest
    // The zero count already includes the first buckets. Their compensations are dropped with them
    const kept = dropWithinZero(otherSide, schema, value.zeroThreshold)
    if (kept !== otherSide && otherRest !== null)
      otherRest = otherRest.subarray(otherSide.counts.length - kept.counts.length)
    otherSide = kept
    addSideToSum(value, compensation, own.side, own.rest!, otherSide, otherRest, polarity)
  }
  value.schema = compensation.schema = schema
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

/** Adds the sides `own` and `other` bucket by bucket, and stores the result in `value` and `compensation`. */
function addSideToSum(
  value: MutableHistogram,
  compensation: MutableHistogram,
  own: Side,
  ownRest: Float64Array,
  other: Side,
  otherRest: Float64Array | null,
  polarity: Polarity,
): void {
  const indexes = new Int32Array(own.indexes.length + other.indexes.length)
  const counts = new Float64Array(indexes.length)
  const rest = new Float64Array(indexes.length)
  let n = 0
  let i = 0
  let j = 0
  while (i < own.indexes.length || j < other.indexes.length) {
    const x = i < own.indexes.length ? own.indexes[i]! : Infinity
    const y = j < other.indexes.length ? other.indexes[j]! : Infinity
    indexes[n] = Math.min(x, y)
    if (x < y) {
      counts[n] = own.counts[i]!
      rest[n] = ownRest[i++]!
    } else if (y < x) {
      counts[n] = other.counts[j]!
      rest[n] = otherRest === null ? 0 : otherRest[j]!
      j++
    } else {
      kahan.set(own.counts[i]!, ownRest[i++]!)
      kahan.add(other.counts[j]!)
      if (otherRest !== null && otherRest[j] !== 0) kahan.add(otherRest[j]!)
      j++
      counts[n] = kahan.sum
      rest[n] = kahan.rest
    }
    n++
  }
  // Reuses the spans if the sum has the same buckets as before
  const spans =
    n === own.indexes.length && own.counts === sideCounts(value, polarity)
      ? sideSpans(value, polarity)
      : spansOf(indexes, n)
  setSide(value, polarity, { spans, counts: n === counts.length ? counts : counts.slice(0, n) })
  setSide(compensation, polarity, { spans, counts: n === rest.length ? rest : rest.slice(0, n) })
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
  const restOut = new Float64Array(reduced.indexes.length)
  let n = -1
  for (let i = 0; i < side.indexes.length; i++) {
    const index = reduceSide(
      { indexes: side.indexes.subarray(i, i + 1), counts: side.counts.subarray(i, i + 1) },
      from,
      to,
    ).indexes[0]!
    if (n >= 0 && reduced.indexes[n] === index) {
      kahan.set(counts[n]!, restOut[n]!)
      kahan.add(side.counts[i]!)
      kahan.add(rest === null ? 0 : rest[i]!)
      counts[n] = kahan.sum
      restOut[n] = kahan.rest
    } else {
      n++
      counts[n] = side.counts[i]!
      restOut[n] = rest === null ? 0 : rest[i]!
    }
  }
  return { side: { indexes: reduced.indexes, counts }, rest: restOut }
}
