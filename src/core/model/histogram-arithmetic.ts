// Arithmetic of native histograms. Every operation returns a new histogram and leaves its arguments unchanged,
// so that samples can be shared.
// Source: prometheus model/histogram/float_histogram.go. Sums are compensated (Kahan–Neumaier) wherever Prometheus does
// so: a second number, the `compensation` or `rest`, collects the rounding errors of a count.
// A side is the positive or the negative buckets, and a hint is the field `counterReset`.
import { counterReset, customBucketsSchema, type CounterReset, type Histogram, type Span } from './histogram.ts'
import { bucketBound, exponentialBound, isExponentialSchema } from './histogram-bounds.ts'
import {
  noBuckets,
  noSpans,
  polarities,
  reduceSide,
  sideCounts,
  sideOf,
  sideSpans,
  spansAlike,
  spansMatch,
  spansOf,
  type Polarity,
  type Side,
} from './histogram-buckets.ts'
import { Compensated } from './compensated.ts'

export type MutableHistogram = { -readonly [K in keyof Histogram]: Histogram[K] }

/** In place of the compensation of a plain histogram. */
export const noCompensation = null
/** The values of a parameter `sign`. */
export const plus = 1
const minus = -1

/** The result of an addition or subtraction, with what has to be reported. */
export type Combined<T> = Readonly<{
  result: T
  /** True if one histogram says "reset" and the other "not reset". The hint of the result is then unknown. */
  resetCollision: boolean
  /** True if custom bounds differ. The result then has only the bounds that both have. */
  boundsReconciled: boolean
}>

export function usesCustomBuckets(histogram: Histogram): boolean {
  return histogram.schema === customBucketsSchema
}

/** An empty histogram with the schema and bounds of another one. */
export function emptyLike(histogram: Histogram): Histogram {
  return {
    isFloat: true,
    schema: histogram.schema,
    zeroThreshold: 0,
    zeroCount: 0,
    count: 0,
    sum: 0,
    positiveSpans: noSpans,
    negativeSpans: noSpans,
    positiveBuckets: noBuckets,
    negativeBuckets: noBuckets,
    customBounds: histogram.customBounds,
    counterReset: counterReset.unknown,
  }
}

export function withCounterReset(histogram: Histogram, hint: CounterReset): Histogram {
  return histogram.counterReset === hint ? histogram : { ...histogram, counterReset: hint }
}

function mapCounts(histogram: Histogram, transform: (count: number) => number): MutableHistogram {
  return {
    ...histogram,
    isFloat: true,
    zeroCount: transform(histogram.zeroCount),
    count: transform(histogram.count),
    sum: transform(histogram.sum),
    positiveBuckets: histogram.positiveBuckets.map(transform),
    negativeBuckets: histogram.negativeBuckets.map(transform),
  }
}

/** Multiplies all counts and the sum. With a negative factor, the result is a gauge. */
export function multiply(histogram: Histogram, factor: number): Histogram {
  const out = mapCounts(histogram, (count) => count * factor)
  if (factor < 0) out.counterReset = counterReset.gauge
  return out
}

/** Divides all counts and the sum. After a division by 0 there are no buckets, as in Prometheus. */
export function divide(histogram: Histogram, divisor: number): Histogram {
  const out = mapCounts(histogram, (count) => count / divisor)
  if (divisor === 0) {
    out.positiveSpans = noSpans
    out.negativeSpans = noSpans
    out.positiveBuckets = noBuckets
    out.negativeBuckets = noBuckets
  } else if (divisor < 0) out.counterReset = counterReset.gauge
  return out
}

/** Null if one histogram has exponential and the other custom buckets. */
export function add(a: Histogram, b: Histogram): Combined<Histogram> | null {
  return combine(a, b, plus)
}

/**
 * a − b, with the counter reset hint of an addition. Null if one histogram has exponential and the other custom
 * buckets.
 */
export function subtract(a: Histogram, b: Histogram): Combined<Histogram> | null {
  return combine(a, b, minus)
}

/** a + sign × b, at the lower of the two resolutions. */
function combine(a: Histogram, b: Histogram, sign: 1 | -1): Combined<Histogram> | null {
  const isCustom = usesCustomBuckets(a)
  if (isCustom !== usesCustomBuckets(b)) return null
  const hint = combinedReset(a.counterReset, b.counterReset)
  const out: MutableHistogram = {
    ...a,
    isFloat: true,
    count: a.count + sign * b.count,
    sum: a.sum + sign * b.sum,
    counterReset: hint === collision ? counterReset.unknown : hint,
  }
  const resetCollision = hint === collision

  if (isCustom && boundsMatch(a.customBounds, b.customBounds)) {
    const sideA = sideOf(a, 'positive')
    const sideB = sideOf(b, 'positive')
    setSide(out, 'positive', mergeSides(a.positiveSpans, a.positiveBuckets, sideA, b.positiveSpans, sideB, sign))
    return { result: out, resetCollision, boundsReconciled: false }
  }

  if (isCustom) {
    // Adds both histograms into the coarser buckets whose bounds they share
    const bounds = commonBounds(a.customBounds, b.customBounds)
    const values = new Float64Array(bounds.length + 1)
    const rest = new Float64Array(bounds.length + 1)
    mapToBounds(sideOf(a, 'positive'), noCompensation, a.customBounds, bounds, values, rest, plus)
    mapToBounds(sideOf(b, 'positive'), noCompensation, b.customBounds, bounds, values, rest, sign)
    setSide(out, 'positive', toSparse(values, rest).values)
    out.customBounds = bounds.length === 0 ? null : bounds
    return { result: out, resetCollision, boundsReconciled: true }
  }

  // Exponential buckets need the same zero threshold and the same schema
  const zero = reconcileZero(a, noCompensation, b)
  const widenedA = zero.value
  out.zeroThreshold = widenedA.zeroThreshold
  out.zeroCount = widenedA.zeroCount + sign * zero.otherZeroCount
  const schema = Math.min(a.schema, b.schema)
  out.schema = schema
  const isSameSchema = a.schema === schema && b.schema === schema
  for (const polarity of polarities) {
    const sideA = reduceSide(sideOf(widenedA, polarity), a.schema, schema)
    const reducedB = reduceSide(sideOf(b, polarity), b.schema, schema)
    const sideB = dropWithinZero(reducedB, schema, out.zeroThreshold)
    const spansA = isSameSchema ? sideSpans(widenedA, polarity) : null
    const spansB = isSameSchema ? sideSpans(b, polarity) : null
    setSide(out, polarity, mergeSides(spansA, sideCounts(widenedA, polarity), sideA, spansB, sideB, sign))
  }
  return { result: out, resetCollision, boundsReconciled: false }
}

/** The buckets of one polarity, with spans instead of indexes. */
type SpannedSide = Readonly<{ spans: readonly Span[]; counts: Float64Array }>

export function setSide(out: MutableHistogram, polarity: Polarity, side: SpannedSide): void {
  if (polarity === 'positive') {
    out.positiveSpans = side.spans
    out.positiveBuckets = side.counts
  } else {
    out.negativeSpans = side.spans
    out.negativeBuckets = side.counts
  }
}

/** Removes buckets up to the zero threshold from the start of a side, because the zero count already includes them. */
export function dropWithinZero(side: Side, schema: number, threshold: number): Side {
  if (threshold === 0 || !isExponentialSchema(schema)) return side
  let dropped = 0
  while (dropped < side.indexes.length && exponentialBound(side.indexes[dropped]!, schema) <= threshold) dropped++
  return dropped === 0 ? side : { indexes: side.indexes.subarray(dropped), counts: side.counts.subarray(dropped) }
}

/**
 * a + sign × b for each bucket. The spans and `countsA` only allow a shortcut for equal layouts; the spans are null if
 * the resolution was reduced.
 */
function mergeSides(
  spansA: readonly Span[] | null,
  countsA: Float64Array,
  a: Side,
  spansB: readonly Span[] | null,
  b: Side,
  sign: 1 | -1,
): SpannedSide {
  // The common case: both histograms are from one series, or from series with the same buckets
  const hasSameLayout =
    spansA !== null && spansB !== null && b.counts.length === countsA.length && spansAlike(spansA, spansB)
  if (hasSameLayout) {
    const counts = new Float64Array(countsA.length)
    for (let i = 0; i < counts.length; i++) counts[i] = countsA[i]! + sign * b.counts[i]!
    return { spans: spansA, counts }
  }

  const indexes = new Int32Array(a.indexes.length + b.indexes.length)
  const counts = new Float64Array(indexes.length)
  let length = 0
  let i = 0
  let j = 0
  while (i < a.indexes.length || j < b.indexes.length) {
    const indexA = i < a.indexes.length ? a.indexes[i]! : Infinity
    const indexB = j < b.indexes.length ? b.indexes[j]! : Infinity
    indexes[length] = Math.min(indexA, indexB)
    if (indexA < indexB) counts[length] = a.counts[i++]!
    else if (indexB < indexA) counts[length] = sign * b.counts[j++]!
    else counts[length] = a.counts[i++]! + sign * b.counts[j++]!
    length++
  }
  return { spans: spansOf(indexes, length), counts: counts.slice(0, length) }
}

/** The result of `combinedReset` if one hint says "reset" and the other "not reset". */
export const collision = -1

export function combinedReset(a: CounterReset, b: CounterReset): CounterReset | typeof collision {
  if (a === b || a === counterReset.gauge) return a
  if (b === counterReset.gauge) return counterReset.gauge
  if (a === counterReset.unknown || b === counterReset.unknown) return counterReset.unknown
  return collision
}

export function boundsMatch(a: Float64Array | null, b: Float64Array | null): boolean {
  if (a === b) return true
  const boundsA = a ?? noBuckets
  const boundsB = b ?? noBuckets
  if (boundsA.length !== boundsB.length) return false
  for (let i = 0; i < boundsA.length; i++) if (boundsA[i] !== boundsB[i]) return false
  return true
}

export function commonBounds(a: Float64Array | null, b: Float64Array | null): Float64Array {
  const boundsA = a ?? noBuckets
  const boundsB = b ?? noBuckets
  const out = new Float64Array(Math.min(boundsA.length, boundsB.length))
  let length = 0
  for (let i = 0, j = 0; i < boundsA.length && j < boundsB.length;) {
    if (boundsA[i] === boundsB[j]) {
      out[length++] = boundsA[i++]!
      j++
    } else if (boundsA[i]! < boundsB[j]!) i++
    else j++
  }
  return out.slice(0, length)
}

const kahan = new Compensated()

/**
 * Adds the counts of `side` to the coarser buckets of the `target` bounds. The sums go to `values`, and their Kahan
 * compensations to `rest`.
 */
export function mapToBounds(
  side: Side,
  sideRest: Float64Array | null,
  bounds: Float64Array | null,
  target: Float64Array,
  values: Float64Array,
  rest: Float64Array,
  sign: 1 | -1,
): void {
  const sideBounds = bounds ?? noBuckets
  let boundIndex = 0
  for (let i = 0; i < side.indexes.length; i++) {
    const index = side.indexes[i]!
    // `target.length` is the bucket that ends at +Inf
    let targetBucket = target.length
    if (index < sideBounds.length) {
      while (boundIndex < target.length && target[boundIndex]! < sideBounds[index]!) boundIndex++
      targetBucket = boundIndex
    }
    kahan.set(values[targetBucket]!, rest[targetBucket]!)
    kahan.add(sign * side.counts[i]!)
    if (sideRest !== null) kahan.add(sideRest[i]!)
    values[targetBucket] = kahan.sum
    rest[targetBucket] = kahan.rest
  }
}

/** Converts arrays with a count and a compensation for every bucket index to spans, without the empty buckets. */
export function toSparse(values: Float64Array, rest: Float64Array): { values: SpannedSide; rest: SpannedSide } {
  const indexes = new Int32Array(values.length)
  const counts = new Float64Array(values.length)
  const rests = new Float64Array(values.length)
  let length = 0
  for (let i = 0; i < values.length; i++) {
    if (values[i] === 0 && rest[i] === 0) continue
    indexes[length] = i
    rests[length] = rest[i]!
    counts[length++] = values[i]!
  }
  const spans = spansOf(indexes, length)
  return { values: { spans, counts: counts.slice(0, length) }, rest: { spans, counts: rests.slice(0, length) } }
}

const noCustomBounds = null

/**
 * Count, threshold and compensation of a zero bucket that is widened to `threshold`. If that threshold is within a
 * populated bucket, the zero bucket is widened to the end of that bucket.
 */
export function zeroCountFor(
  histogram: Histogram,
  compensation: Histogram | null,
  threshold: number,
): { count: number; threshold: number; rest: number } {
  const initialRest = compensation === null ? 0 : compensation.zeroCount
  if (threshold === histogram.zeroThreshold) return { count: histogram.zeroCount, threshold, rest: initialRest }

  const { schema } = histogram
  for (;;) {
    kahan.set(histogram.zeroCount, initialRest)
    let mustRecount = false
    for (const polarity of polarities) {
      const side = sideOf(histogram, polarity)
      const sideRest = compensation === null ? null : sideCounts(compensation, polarity)
      for (let i = 0; i < side.indexes.length; i++) {
        // The inner bound is the one that is nearer to zero
        const inner = bucketBound(side.indexes[i]! - 1, schema, noCustomBounds)
        if (inner >= threshold) break
        kahan.add(side.counts[i]!)
        if (sideRest !== null) kahan.add(sideRest[i]!)
        const outer = bucketBound(side.indexes[i]!, schema, noCustomBounds)
        if (outer > threshold) {
          if (side.counts[i] !== 0) {
            threshold = outer
            // The positive side, which comes first, has been counted with the smaller threshold
            mustRecount = polarity === 'negative'
          }
          break
        }
      }
      if (mustRecount) break
    }
    if (!mustRecount) return { count: kahan.sum, threshold, rest: kahan.rest }
  }
}

/**
 * Widens the zero buckets of two histograms until they are equal. The other histogram is not changed; its new zero
 * count is returned.
 */
export function reconcileZero(
  value: Histogram,
  compensation: Histogram | null,
  other: Histogram,
): { value: Histogram; compensation: Histogram | null; otherZeroCount: number; otherZeroCompensation: number } {
  let otherZeroCount = other.zeroCount
  let otherThreshold = other.zeroThreshold
  let otherZeroCompensation = 0
  // A sender may give NaN as its threshold, with which a loop on `!==` would never end
  while (Math.abs(otherThreshold - value.zeroThreshold) > 0) {
    if (value.zeroThreshold > otherThreshold) {
      const wider = zeroCountFor(other, noCompensation, value.zeroThreshold)
      otherZeroCount = wider.count
      otherThreshold = wider.threshold
      otherZeroCompensation = wider.rest
    }
    if (otherThreshold > value.zeroThreshold) {
      const wider = zeroCountFor(value, compensation, otherThreshold)
      const trimmed = withoutZeroBuckets(
        { ...value, zeroCount: wider.count, zeroThreshold: wider.threshold },
        compensation,
      )
      value = trimmed.value
      compensation = trimmed.compensation === null ? null : { ...trimmed.compensation, zeroCount: wider.rest }
    }
  }
  return { value, compensation, otherZeroCount, otherZeroCompensation }
}

/** Removes empty buckets, and those within the zero bucket. */
function withoutZeroBuckets(
  value: Histogram,
  compensation: Histogram | null,
): { value: Histogram; compensation: Histogram | null } {
  const out: MutableHistogram = { ...value }
  const rest: MutableHistogram | null = compensation === null ? null : { ...compensation }
  for (const polarity of polarities) {
    const side = sideOf(value, polarity)
    const sideRest = compensation === null ? null : sideCounts(compensation, polarity)
    const indexes = new Int32Array(side.indexes.length)
    const counts = new Float64Array(side.indexes.length)
    const rests = new Float64Array(side.indexes.length)
    let length = 0
    let isWithinZero = true
    for (let i = 0; i < side.indexes.length; i++) {
      isWithinZero =
        isWithinZero && bucketBound(side.indexes[i]! - 1, value.schema, noCustomBounds) < value.zeroThreshold
      const isEmpty = side.counts[i] === 0 && (sideRest === null || sideRest[i] === 0)
      if (isWithinZero || isEmpty) continue
      indexes[length] = side.indexes[i]!
      rests[length] = sideRest === null ? 0 : sideRest[i]!
      counts[length++] = side.counts[i]!
    }
    const spans = spansOf(indexes, length)
    setSide(out, polarity, { spans, counts: counts.slice(0, length) })
    if (rest !== null) setSide(rest, polarity, { spans, counts: rests.slice(0, length) })
  }
  return { value: out, compensation: rest }
}

/** Converts a histogram to a lower resolution. As in Prometheus, the result has no counter reset hint. */
export function copyToSchema(histogram: Histogram, schema: number): Histogram {
  if (schema === histogram.schema) return histogram
  const out: MutableHistogram = {
    ...histogram,
    isFloat: true,
    schema,
    counterReset: counterReset.unknown,
    customBounds: null,
  }
  for (const polarity of polarities) {
    const side = reduceSide(sideOf(histogram, polarity), histogram.schema, schema)
    setSide(out, polarity, { spans: spansOf(side.indexes, side.indexes.length), counts: side.counts.slice() })
  }
  return out
}

/**
 * Removes empty buckets. Up to `emptyMax` consecutive empty buckets between populated ones are kept (or inserted),
 * so that fewer spans are needed.
 */
export function compact(histogram: Histogram, emptyMax = 0): Histogram {
  const positive = compactSide(histogram.positiveSpans, histogram.positiveBuckets, emptyMax)
  const negative = compactSide(histogram.negativeSpans, histogram.negativeBuckets, emptyMax)
  if (positive === null && negative === null) return histogram
  const out: MutableHistogram = { ...histogram }
  if (positive !== null) setSide(out, 'positive', positive)
  if (negative !== null) setSide(out, 'negative', negative)
  return out
}

/** Null if nothing has to be changed. */
function compactSide(spans: readonly Span[], counts: Float64Array, emptyMax: number): SpannedSide | null {
  let isCompact = true
  for (let i = 0; isCompact && i < counts.length; i++) isCompact = counts[i] !== 0
  for (let i = 0; isCompact && i < spans.length; i++)
    isCompact = spans[i]!.length > 0 && (i === 0 || spans[i]!.offset > emptyMax)
  if (isCompact) return null

  const oldIndexes = new Int32Array(counts.length)
  let oldLength = 0
  let index = 0
  for (const span of spans) {
    index += span.offset
    for (let i = 0; i < span.length && oldLength < counts.length; i++) oldIndexes[oldLength++] = index++
  }

  // The first pass counts the buckets of the result
  let length = 0
  let previousIndex = 0
  for (let i = 0; i < oldLength; i++) {
    if (counts[i] === 0) continue
    const gap = oldIndexes[i]! - previousIndex - 1
    if (length > 0 && gap <= emptyMax) length += gap
    previousIndex = oldIndexes[i]!
    length++
  }

  // The second pass fills them
  const indexes = new Int32Array(length)
  const compactCounts = new Float64Array(length)
  let filled = 0
  for (let i = 0; i < oldLength; i++) {
    if (counts[i] === 0) continue
    const isAfterSmallGap = filled > 0 && oldIndexes[i]! - indexes[filled - 1]! - 1 <= emptyMax
    if (isAfterSmallGap) {
      for (let empty = indexes[filled - 1]! + 1; empty < oldIndexes[i]!; empty++) indexes[filled++] = empty
    }
    indexes[filled] = oldIndexes[i]!
    compactCounts[filled++] = counts[i]!
  }
  return { spans: spansOf(indexes, filled), counts: compactCounts }
}

/**
 * Whether two histograms have the same data, bit by bit. Spans may be divided differently. The counter reset hint is
 * ignored.
 */
export function equals(a: Histogram, b: Histogram): boolean {
  if (a === b) return true
  return (
    a.schema === b.schema &&
    Object.is(a.count, b.count) &&
    Object.is(a.sum, b.sum) &&
    (a.schema !== customBucketsSchema || boundsMatch(a.customBounds, b.customBounds)) &&
    a.zeroThreshold === b.zeroThreshold &&
    Object.is(a.zeroCount, b.zeroCount) &&
    spansMatch(a.negativeSpans, b.negativeSpans) &&
    countsMatch(a.negativeBuckets, b.negativeBuckets) &&
    spansMatch(a.positiveSpans, b.positiveSpans) &&
    countsMatch(a.positiveBuckets, b.positiveBuckets)
  )
}

function countsMatch(a: Float64Array, b: Float64Array): boolean {
  if (a.length !== b.length) return false
  for (let i = 0; i < a.length; i++) if (!Object.is(a[i], b[i])) return false
  return true
}

/** Whether any count, the sum or a bound is infinite. */
export function overflows(histogram: Histogram): boolean {
  if (isInfinite(histogram.zeroCount) || isInfinite(histogram.count) || isInfinite(histogram.sum)) return true
  return (
    histogram.positiveBuckets.some(isInfinite) ||
    histogram.negativeBuckets.some(isInfinite) ||
    (histogram.customBounds !== null && histogram.customBounds.some(isInfinite))
  )
}

function isInfinite(value: number): boolean {
  return value === Infinity || value === -Infinity
}

/**
 * The size of a histogram for --query.max-samples, in units of 16 bytes, calculated like Prometheus: its Go struct,
 * spans, counts, bounds and a timestamp.
 */
export function histogramSize(histogram: Histogram): number {
  const elements =
    histogram.positiveSpans.length +
    histogram.negativeSpans.length +
    histogram.positiveBuckets.length +
    histogram.negativeBuckets.length +
    (histogram.customBounds === null ? 0 : histogram.customBounds.length)
  const structBytes = 168
  const elementBytes = 8
  const timestampBytes = 8
  return Math.trunc((structBytes + elementBytes * elements + timestampBytes) / 16)
}
