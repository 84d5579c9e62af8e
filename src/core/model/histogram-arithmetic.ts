// Arithmetic of native histograms. Every operation returns a new histogram and leaves its arguments unchanged,
// so that samples can be shared.
// Source: prometheus model/histogram/float_histogram.go. Sums are compensated (Kahan–Neumaier) wherever Prometheus does
// so: a second number, the `compensation` or `rest`, collects the rounding errors of a count. It is null for a plain
// histogram. A side is the positive or the negative buckets, and a hint is the field `counterReset`.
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

function mapped(histogram: Histogram, each: (count: number) => number): MutableHistogram {
  return {
    ...histogram,
    isFloat: true,
    zeroCount: each(histogram.zeroCount),
    count: each(histogram.count),
    sum: each(histogram.sum),
    positiveBuckets: histogram.positiveBuckets.map(each),
    negativeBuckets: histogram.negativeBuckets.map(each),
  }
}

/** Multiplies all counts and the sum. With a negative factor, the result is a gauge. */
export function multiply(histogram: Histogram, factor: number): Histogram {
  const out = mapped(histogram, (count) => count * factor)
  if (factor < 0) out.counterReset = counterReset.gauge
  return out
}

/** Divides all counts and the sum. After a division by 0 there are no buckets, as in Prometheus. */
export function divide(histogram: Histogram, divisor: number): Histogram {
  const out = mapped(histogram, (count) => count / divisor)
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
  return combine(a, b, 1)
}

/**
 * a − b, with the counter reset hint of an addition. Null if one histogram has exponential and the other custom
 * buckets.
 */
export function subtract(a: Histogram, b: Histogram): Combined<Histogram> | null {
  return combine(a, b, -1)
}

/** a + sign × b, at the lower of the two resolutions. */
function combine(a: Histogram, b: Histogram, sign: 1 | -1): Combined<Histogram> | null {
  const custom = usesCustomBuckets(a)
  if (custom !== usesCustomBuckets(b)) return null
  const hint = combinedReset(a.counterReset, b.counterReset)
  const out: MutableHistogram = {
    ...a,
    isFloat: true,
    count: a.count + sign * b.count,
    sum: a.sum + sign * b.sum,
    counterReset: hint === collision ? counterReset.unknown : hint,
  }
  const resetCollision = hint === collision
  if (custom) {
    if (boundsMatch(a.customBounds, b.customBounds)) {
      setSide(
        out,
        'positive',
        mergeSides(
          a.positiveSpans,
          a.positiveBuckets,
          sideOf(a, 'positive'),
          b.positiveSpans,
          sideOf(b, 'positive'),
          sign,
        ),
      )
      return { result: out, resetCollision, boundsReconciled: false }
    }
    const bounds = commonBounds(a.customBounds, b.customBounds)
    const values = new Float64Array(bounds.length + 1)
    const rest = new Float64Array(bounds.length + 1)
    mapToBounds(sideOf(a, 'positive'), null, a.customBounds, bounds, values, rest, 1)
    mapToBounds(sideOf(b, 'positive'), null, b.customBounds, bounds, values, rest, sign)
    setSide(out, 'positive', populated(values, rest).values)
    out.customBounds = bounds.length === 0 ? null : bounds
    return { result: out, resetCollision, boundsReconciled: true }
  }
  const zero = reconcileZero(a, null, b)
  out.zeroThreshold = zero.value.zeroThreshold
  out.zeroCount = zero.value.zeroCount + sign * zero.otherZeroCount
  const schema = Math.min(a.schema, b.schema)
  out.schema = schema
  for (const polarity of polarities) {
    const own = reduceSide(sideOf(zero.value, polarity), a.schema, schema)
    const other = reduceSide(sideOf(b, polarity), b.schema, schema)
    const spans = sideSpans(zero.value, polarity)
    const counts = sideCounts(zero.value, polarity)
    const unchanged = a.schema === schema && b.schema === schema
    setSide(
      out,
      polarity,
      mergeSides(
        unchanged ? spans : null,
        counts,
        own,
        unchanged ? sideSpans(b, polarity) : null,
        dropWithinZero(other, schema, out.zeroThreshold),
        sign,
      ),
    )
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
  let skip = 0
  while (skip < side.indexes.length && exponentialBound(side.indexes[skip]!, schema) <= threshold) skip++
  return skip === 0 ? side : { indexes: side.indexes.subarray(skip), counts: side.counts.subarray(skip) }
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
  if (spansA !== null && spansB !== null && b.counts.length === countsA.length && spansAlike(spansA, spansB)) {
    const counts = new Float64Array(countsA.length) // the common case: both from one series, or from series with the same layout
    for (let i = 0; i < counts.length; i++) counts[i] = countsA[i]! + sign * b.counts[i]!
    return { spans: spansA, counts }
  }
  const indexes = new Int32Array(a.indexes.length + b.indexes.length)
  const counts = new Float64Array(indexes.length)
  let n = 0
  let i = 0
  let j = 0
  while (i < a.indexes.length || j < b.indexes.length) {
    const x = i < a.indexes.length ? a.indexes[i]! : Infinity
    const y = j < b.indexes.length ? b.indexes[j]! : Infinity
    indexes[n] = Math.min(x, y)
    counts[n++] = x < y ? a.counts[i++]! : y < x ? sign * b.counts[j++]! : a.counts[i++]! + sign * b.counts[j++]!
  }
  return { spans: spansOf(indexes, n), counts: counts.slice(0, n) }
}

/** The result of `combinedReset` if one hint says "reset" and the other "not reset". */
export const collision = -1

export function combinedReset(own: CounterReset, other: CounterReset): CounterReset | typeof collision {
  if (own === other || own === counterReset.gauge) return own
  if (other === counterReset.gauge) return counterReset.gauge
  if (own === counterReset.unknown || other === counterReset.unknown) return counterReset.unknown
  return collision
}

export function boundsMatch(a: Float64Array | null, b: Float64Array | null): boolean {
  if (a === b) return true
  const x = a ?? noBuckets
  const y = b ?? noBuckets
  if (x.length !== y.length) return false
  for (let i = 0; i < x.length; i++) if (x[i] !== y[i]) return false
  return true
}

export function commonBounds(a: Float64Array | null, b: Float64Array | null): Float64Array {
  const x = a ?? noBuckets
  const y = b ?? noBuckets
  const out = new Float64Array(Math.min(x.length, y.length))
  let n = 0
  for (let i = 0, j = 0; i < x.length && j < y.length;) {
    if (x[i] === y[j]) {
      out[n++] = x[i++]!
      j++
    } else if (x[i]! < y[j]!) i++
    else j++
  }
  return out.slice(0, n)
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
  const own = bounds ?? noBuckets
  let at = 0
  for (let i = 0; i < side.indexes.length; i++) {
    const index = side.indexes[i]!
    // `target.length` is the bucket that ends at +Inf
    let to = target.length
    if (index < own.length) {
      while (at < target.length && target[at]! < own[index]!) at++
      to = at
    }
    kahan.set(values[to]!, rest[to]!)
    kahan.add(sign * side.counts[i]!)
    if (sideRest !== null) kahan.add(sideRest[i]!)
    values[to] = kahan.sum
    rest[to] = kahan.rest
  }
}

/** Converts arrays with a count and a compensation for every bucket index to spans, without the empty buckets. */
export function populated(values: Float64Array, rest: Float64Array): { values: SpannedSide; rest: SpannedSide } {
  const indexes = new Int32Array(values.length)
  const counts = new Float64Array(values.length)
  const rests = new Float64Array(values.length)
  let n = 0
  for (let i = 0; i < values.length; i++) {
    if (values[i] === 0 && rest[i] === 0) continue
    indexes[n] = i
    rests[n] = rest[i]!
    counts[n++] = values[i]!
  }
  const spans = spansOf(indexes, n)
  return { values: { spans, counts: counts.slice(0, n) }, rest: { spans, counts: rests.slice(0, n) } }
}

/**
 * Count, threshold and compensation of a zero bucket that is widened to `threshold`, or further if this is within a
 * populated bucket.
 */
export function zeroCountFor(
  histogram: Histogram,
  compensation: Histogram | null,
  threshold: number,
): { count: number; threshold: number; rest: number } {
  const restBefore = compensation === null ? 0 : compensation.zeroCount
  if (threshold === histogram.zeroThreshold) return { count: histogram.zeroCount, threshold, rest: restBefore }
  const { schema } = histogram
  for (;;) {
    kahan.set(histogram.zeroCount, restBefore)
    let widened = false
    for (const polarity of polarities) {
      const side = sideOf(histogram, polarity)
      const sideRest = compensation === null ? null : sideCounts(compensation, polarity)
      for (let i = 0; i < side.indexes.length; i++) {
        if (bucketBound(side.indexes[i]! - 1, schema, null) >= threshold) break
        kahan.add(side.counts[i]!)
        if (sideRest !== null) kahan.add(sideRest[i]!)
        const outer = bucketBound(side.indexes[i]!, schema, null)
        if (outer > threshold) {
          if (side.counts[i] !== 0) {
            threshold = outer
            widened = polarity === 'negative' // the positive side has to be counted again for the larger threshold
          }
          break
        }
      }
      if (widened) break
    }
    if (!widened) return { count: kahan.sum, threshold, rest: kahan.rest }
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
      const wider = zeroCountFor(other, null, value.zeroThreshold)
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
    let n = 0
    let within = true
    for (let i = 0; i < side.indexes.length; i++) {
      within = within && bucketBound(side.indexes[i]! - 1, value.schema, null) < value.zeroThreshold
      if (within || (side.counts[i] === 0 && (sideRest === null || sideRest[i] === 0))) continue
      indexes[n] = side.indexes[i]!
      rests[n] = sideRest === null ? 0 : sideRest[i]!
      counts[n++] = side.counts[i]!
    }
    const spans = spansOf(indexes, n)
    setSide(out, polarity, { spans, counts: counts.slice(0, n) })
    if (rest !== null) setSide(rest, polarity, { spans, counts: rests.slice(0, n) })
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
  let clean = true
  for (let i = 0; clean && i < counts.length; i++) clean = counts[i] !== 0
  for (let i = 0; clean && i < spans.length; i++)
    clean = spans[i]!.length > 0 && (i === 0 || spans[i]!.offset > emptyMax)
  if (clean) return null
  const side = { indexes: new Int32Array(counts.length), counts }
  let at = 0
  let index = 0
  for (const span of spans) {
    index += span.offset
    for (let i = 0; i < span.length && at < counts.length; i++) side.indexes[at++] = index++
  }
  // The first pass counts the buckets of the result, and the second one fills them
  let length = 0
  let before = 0
  for (let i = 0; i < at; i++) {
    if (counts[i] === 0) continue
    const gap = side.indexes[i]! - before - 1
    if (length > 0 && gap <= emptyMax) length += gap
    before = side.indexes[i]!
    length++
  }
  const indexes = new Int32Array(length)
  const kept = new Float64Array(length)
  let n = 0
  for (let i = 0; i < at; i++) {
    if (counts[i] === 0) continue
    if (n > 0 && side.indexes[i]! - indexes[n - 1]! - 1 <= emptyMax) {
      for (let fill = indexes[n - 1]! + 1; fill < side.indexes[i]!; fill++) indexes[n++] = fill
    }
    indexes[n] = side.indexes[i]!
    kept[n++] = counts[i]!
  }
  return { spans: spansOf(indexes, n), counts: kept }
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
  return Math.trunc((168 + 8 * elements + 8) / 16)
}
