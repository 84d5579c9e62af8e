// The buckets of a native histogram, by index, or as (lower, upper, count) from the lowest to the highest.
// Chunks and protocols have spans, which are converted to explicit indexes here. The indexes are cached for each list
// of spans, because all samples of a chunk share one.
import { assert } from '../base/assert.ts'
import { customBucketsSchema, type Histogram, type Span } from './histogram.ts'
import { bucketBound, reducedIndex } from './histogram-bounds.ts'

export const noSpans: readonly Span[] = []
export const noBuckets = new Float64Array(0)

const indexesOfSpans = new WeakMap<readonly Span[], Int32Array>()

/**
 * The bucket index of each count, ascending. The result has at most `length` entries, even if the spans are invalid. It
 * is cached, so it must not be changed.
 */
function bucketIndexes(spans: readonly Span[], length: number): Int32Array {
  const cached = indexesOfSpans.get(spans)
  if (cached !== undefined && cached.length === length) return cached
  const out = new Int32Array(length)
  let filled = 0
  let index = 0
  for (const span of spans) {
    index += span.offset
    for (let i = 0; i < span.length && filled < length; i++) out[filled++] = index++
  }
  const indexes = filled === length ? out : out.slice(0, filled)
  if (spans.length > 0) indexesOfSpans.set(spans, indexes)
  return indexes
}

/** The spans for `count` ascending indexes. */
export function spansOf(indexes: ArrayLike<number>, count: number): readonly Span[] {
  if (count === 0) return noSpans
  const out: { offset: number; length: number }[] = []
  let end = 0 // one past the last index of the previous span
  for (let i = 0; i < count;) {
    const first = indexes[i]!
    let length = 1
    while (i + length < count && indexes[i + length]! === first + length) length++
    out.push({ offset: first - end, length })
    end = first + length
    i += length
  }
  return out
}

/** Whether two lists of spans have the same lengths and offsets. */
export function spansAlike(a: readonly Span[], b: readonly Span[]): boolean {
  if (a === b) return true
  if (a.length !== b.length) return false
  for (let i = 0; i < a.length; i++) if (a[i]!.offset !== b[i]!.offset || a[i]!.length !== b[i]!.length) return false
  return true
}

/** Whether two lists of spans describe the same indexes. Empty spans, and spans that touch, make no difference. */
export function spansMatch(a: readonly Span[], b: readonly Span[]): boolean {
  if (spansAlike(a, b)) return true
  const indexesA = bucketIndexes(a, bucketCount(a))
  const indexesB = bucketIndexes(b, bucketCount(b))
  if (indexesA.length !== indexesB.length) return false
  for (let i = 0; i < indexesA.length; i++) if (indexesA[i] !== indexesB[i]) return false
  return true
}

export function bucketCount(spans: readonly Span[]): number {
  let sum = 0
  for (const span of spans) sum += span.length
  return sum
}

/** Indexes and counts of the positive or negative buckets. */
export type Side = Readonly<{ indexes: Int32Array; counts: Float64Array }>

export type Polarity = 'positive' | 'negative'
export const polarities: readonly Polarity[] = ['positive', 'negative']

export function sideSpans(histogram: Histogram, polarity: Polarity): readonly Span[] {
  return polarity === 'positive' ? histogram.positiveSpans : histogram.negativeSpans
}

export function sideCounts(histogram: Histogram, polarity: Polarity): Float64Array {
  return polarity === 'positive' ? histogram.positiveBuckets : histogram.negativeBuckets
}

export function sideOf(histogram: Histogram, polarity: Polarity): Side {
  const counts = sideCounts(histogram, polarity)
  return { indexes: bucketIndexes(sideSpans(histogram, polarity), counts.length), counts }
}

/** Converts the counts from the schema `from` to the lower schema `to` by adding neighbouring buckets. */
export function reduceSide(side: Side, from: number, to: number): Side {
  if (from === to) return side
  assert(to < from, `cannot raise the resolution from schema ${from} to ${to}`)
  const indexes = new Int32Array(side.indexes.length)
  const counts = new Float64Array(side.indexes.length)
  let length = 0
  for (let i = 0; i < side.indexes.length; i++) {
    const index = reducedIndex(side.indexes[i]!, from, to)
    if (length > 0 && indexes[length - 1] === index) counts[length - 1]! += side.counts[i]!
    else {
      indexes[length] = index
      counts[length++] = side.counts[i]!
    }
  }
  return { indexes: indexes.subarray(0, length), counts: counts.subarray(0, length) }
}

// Which bounds belong to a bucket. The numbers are the boundary rules of Prometheus' API
const includesUpper = 0
const includesLower = 1
/** For an exponential bucket whose bounds are so small that both are rounded to 0. */
const includesNeither = 2
const includesBoth = 3

/** The buckets of a histogram in ascending order, as columns. The object is meant to be reused. */
export class BucketList {
  length = 0
  lower = new Float64Array(64)
  upper = new Float64Array(64)
  counts = new Float64Array(64)
  /** For each bucket, `includesUpper`, `includesLower` or `includesBoth`. */
  inclusive = new Uint8Array(64)

  #reserve(count: number): void {
    if (count <= this.lower.length) return
    const capacity = Math.max(count, this.lower.length * 2)
    this.lower = new Float64Array(capacity)
    this.upper = new Float64Array(capacity)
    this.counts = new Float64Array(capacity)
    this.inclusive = new Uint8Array(capacity)
  }

  /**
   * Fills the list with all buckets: negative ones from the lowest, the zero bucket if its count is above 0, then
   * positive ones. Buckets that overlap the zero bucket are cut at the zero threshold, as in Prometheus'
   * AllBucketIterator.
   */
  fill(histogram: Histogram): void {
    const { schema, zeroThreshold, customBounds } = histogram
    const negative = sideOf(histogram, 'negative')
    const positive = sideOf(histogram, 'positive')
    this.#reserve(negative.indexes.length + positive.indexes.length + 1)
    let length = 0
    const isCustom = schema === customBucketsSchema

    for (let i = negative.indexes.length - 1; i >= 0; i--) {
      const index = negative.indexes[i]!
      this.lower[length] = -bucketBound(index, schema, customBounds)
      let upper = -bucketBound(index - 1, schema, customBounds)
      if (upper < 0 && upper > -zeroThreshold) upper = -zeroThreshold
      this.upper[length] = upper
      if (isCustom) this.inclusive[length] = includesUpper
      else this.inclusive[length] = this.lower[length]! < 0 ? includesLower : includesNeither
      this.counts[length++] = negative.counts[i]!
    }

    if (histogram.zeroCount > 0) {
      this.lower[length] = -zeroThreshold
      this.upper[length] = zeroThreshold
      this.inclusive[length] = includesBoth
      this.counts[length++] = histogram.zeroCount
    }

    // The upper bound of a bucket is reused as the lower bound of the next. NaN means that there is no previous bucket
    let previousUpper = NaN
    let previousIndex = NaN
    for (let i = 0; i < positive.indexes.length; i++) {
      const index = positive.indexes[i]!
      let lower = previousIndex === index - 1 ? previousUpper : bucketBound(index - 1, schema, customBounds)
      const upper = bucketBound(index, schema, customBounds)
      previousUpper = upper
      previousIndex = index
      if (lower > 0 && lower < zeroThreshold) lower = zeroThreshold
      this.lower[length] = lower
      this.upper[length] = upper
      if (isCustom) this.inclusive[length] = index === 0 ? includesBoth : includesUpper
      else this.inclusive[length] = upper > 0 ? includesUpper : includesNeither
      this.counts[length++] = positive.counts[i]!
    }
    this.length = length
  }
}
