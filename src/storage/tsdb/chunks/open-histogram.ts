// A histogram chunk that is being filled, and the rules for which samples it can take.
// Source: chunkenc/histogram.go and float_histogram.go.
//
//   sample fits ────────────────────────▶ appended
//   sample has buckets the chunk lacks ─▶ the chunk is written anew with them (recoded), then appended
//   chunk has buckets the sample lacks ─▶ if they are 0 so far (or gauge): the sample is widened, then appended; else a counter reset
//   counter reset, other schema, zero threshold or bounds, gauge ⇄ counter, fresh after stale ─▶ a new chunk, its header says why
import { assert } from '../../../core/base/assert.ts'
import { compact, equals } from '../../../core/model/histogram-arithmetic.ts'
import { bucketCount, spansAlike } from '../../../core/model/histogram-buckets.ts'
import { checkIndexes } from '../../../core/model/histogram-check.ts'
import { counterReset, customBucketsSchema, type Histogram, type Span } from '../../../core/model/histogram.ts'
import { SampleColumns } from '../../../core/model/samples.ts'
import { isStale, staleNaN } from '../../../core/model/staleness.ts'
import { chunkEncoding, decodeChunk } from './decode.ts'
import { FloatHistogramSamples } from './float-histogram.ts'
import { bucketIndices, emptyLayout, layoutOf, spansOf, type HistogramLayout } from './histogram-layout.ts'
import {
  atBuckets,
  atCount,
  atSum,
  atZeroCount,
  histogramHeader,
  HistogramSamples,
  resetHeader,
  type ResetHeader,
} from './histogram.ts'
import type { PackedNumbers } from './packed-numbers.ts'
import { StartTimesWriter } from './start-times.ts'

/** The format counts samples in 16 bits, and in 14 if the chunk has start times. */
const formatSamplesMax = 0xffff
const formatSamplesMaxWithStarts = 0x3fff
/** A chunk is full at this size, well below the 16 MiB of which the head can record the length. */
const fullChunkBytes = 1 << 20

/** Integer chunks store differences of differences, which are up to four times a count, and exact up to 2^53. */
const integerCountMax = 2 ** 51

/** Whether a histogram needs a float chunk. Huge integers do, and PromQL converts them to floats anyway. */
export function isFloatChunk(histogram: Histogram): boolean {
  return histogram.isFloat || histogram.count > integerCountMax
}

/** Whether the next sample needs a new chunk. */
export function isFullChunk(samples: number, bytes: number, samplesMax: number): boolean {
  return samples >= Math.min(samplesMax, formatSamplesMax) || bytes >= fullChunkBytes
}

/** What a chunk needs besides the state of its encoder to be continued. */
type Stored = Readonly<{
  data: Uint8Array
  bits: number
  layout: HistogramLayout
  endsStale: boolean
  minTime: number
  maxTime: number
}>

/**
 * The result of comparing a histogram with a chunk. `fit` is `stale` for a staleness marker, which needs no buckets,
 * and null if the histogram needs a new chunk. `header` then says whether a counter reset is the reason.
 */
type Comparison = Readonly<{ fit: Fit | 'stale' | null; header: ResetHeader }>
/** How the positive and the negative buckets of a histogram fit a chunk. */
type Fit = Readonly<{ positive: Union; negative: Union }>
/** The indices of the buckets that the chunk or the sample has, and which of the two lacks some of them. */
type Union = Readonly<{ indices: readonly number[]; chunkLacks: boolean; sampleLacks: boolean }>
/** The chunk and the sample have the same buckets, so no indices are needed. */
const sameBuckets: Union = { indices: [], chunkLacks: false, sampleLacks: false }

export class OpenHistogramChunk {
  readonly isFloat: boolean
  /** The number of samples. */
  count = 0
  minTime = 0
  maxTime = 0
  /** What the chunk says about a counter reset before its first sample, or that it has gauges. */
  #resetHeader: ResetHeader = resetHeader.unknown
  #layout: HistogramLayout = emptyLayout
  #endsStale = false
  #samples: HistogramSamples | FloatHistogramSamples
  /** Null: the chunk has no start times. */
  #starts: StartTimesWriter | null

  /** An empty chunk, for `unpack`. Others are made by `start` or `resume`. */
  constructor(isFloat: boolean, withStarts: boolean) {
    this.isFloat = isFloat
    this.#samples = isFloat ? new FloatHistogramSamples() : new HistogramSamples()
    this.#starts = withStarts ? new StartTimesWriter() : null
  }

  /**
   * Starts a chunk with one sample.
   * @param previous the previous chunk of the series, for the reset header; null if there is none or it held floats.
   * @param startTime null: a chunk without start times; otherwise in ms, 0 = unknown.
   */
  static start(
    time: number,
    histogram: Histogram,
    previous: OpenHistogramChunk | null,
    startTime: number | null = null,
  ): OpenHistogramChunk {
    const chunk = new OpenHistogramChunk(isFloatChunk(histogram), startTime !== null)
    chunk.#add(time, histogram, startTime ?? 0)
    if (histogram.counterReset === counterReset.gauge) chunk.#resetHeader = resetHeader.gauge
    else if (histogram.counterReset === counterReset.reset) chunk.#resetHeader = resetHeader.reset
    else if (previous !== null && previous.isFloat === chunk.isFloat) {
      const { header } = previous.#compareCounter(histogram)
      // A float chunk says `notReset` where an integer chunk says `unknown`
      const keepsHeader = !chunk.isFloat || header === resetHeader.reset
      chunk.#resetHeader = keepsHeader ? header : resetHeader.notReset
    }
    return chunk
  }

  /** Opens an encoded chunk to append to it. Throws PromhiveError DECODE. */
  static resume(isFloat: boolean, bytes: Uint8Array, withStarts = false): OpenHistogramChunk {
    const chunk = new OpenHistogramChunk(isFloat, withStarts)
    chunk.#rewrite(bytes)
    return chunk
  }

  get encoding(): (typeof chunkEncoding)['histogram' | 'floatHistogram' | 'histogramSt' | 'floatHistogramSt'] {
    if (this.#starts !== null) return this.isFloat ? chunkEncoding.floatHistogramSt : chunkEncoding.histogramSt
    return this.isFloat ? chunkEncoding.floatHistogram : chunkEncoding.histogram
  }

  /** Number of buckets of the newest sample. */
  get lastBuckets(): number {
    return this.#endsStale ? 0 : this.#bucketCount
  }

  get #bucketCount(): number {
    return bucketCount(this.#layout.positiveSpans) + bucketCount(this.#layout.negativeSpans)
  }

  /** The newest sample, with all buckets of the chunk. */
  last(): Histogram {
    const { last } = this.#samples
    const negativeFrom = atBuckets + bucketCount(this.#layout.positiveSpans)
    return {
      isFloat: this.isFloat,
      ...this.#layout,
      zeroCount: last[atZeroCount]!,
      count: last[atCount]!,
      sum: this.#endsStale ? staleNaN : last[atSum]!,
      positiveBuckets: last.slice(atBuckets, negativeFrom),
      negativeBuckets: last.slice(negativeFrom, atBuckets + this.#bucketCount),
      counterReset: counterReset.unknown,
    }
  }

  get byteLength(): number {
    return (this.#samples.writer.position + 7) >>> 3
  }

  get bitLength(): number {
    return this.#samples.writer.position
  }

  get layout(): HistogramLayout {
    return this.#layout
  }

  get isGauge(): boolean {
    return this.#resetHeader === resetHeader.gauge
  }

  get endsStale(): boolean {
    return this.#endsStale
  }

  isFull(samplesMax: number): boolean {
    return isFullChunk(this.count, this.byteLength, samplesMax)
  }

  /** Whether the newest sample is this histogram. Empty buckets do not count, because the chunk may have added some. */
  endsWith(histogram: Histogram): boolean {
    if (this.#endsStale || isStale(histogram.sum)) return this.#endsStale && isStale(histogram.sum)
    return equals(compact(this.last()), compact(histogram))
  }

  /** A copy of the chunk's data. */
  bytes(): Uint8Array {
    return this.#withHeader(this.#samples.writer.written())
  }

  /** Writes the chunk's data, then the state of its encoder. Only for chunks without start times. */
  pack(into: PackedNumbers): void {
    into.putBytes(this.#withHeader(this.#samples.writer.bytes), this.byteLength)
    this.#samples.pack(into, this.#bucketCount)
  }

  /** Becomes the chunk that was packed. `from` must stand at the end of its data. */
  unpack(from: PackedNumbers, { data, bits, layout, endsStale, minTime, maxTime }: Stored): void {
    const { count, reset } = histogramHeader(data, 'plain')
    this.count = count
    this.#resetHeader = reset
    this.minTime = minTime
    this.maxTime = maxTime
    this.#samples.writer.load(data, bits)
    this.#endsStale = endsStale
    this.#layout = layout
    this.#samples.unpack(from, this.#bucketCount, maxTime)
  }

  /** Fills in the first three bytes, whose format is in histogram.ts. */
  #withHeader(out: Uint8Array): Uint8Array {
    out[0] = this.count >>> 8
    out[1] = this.count & 0xff
    if (this.#starts === null) out[2] = this.#resetHeader
    else {
      out[0] |= this.#resetHeader
      out[2] = this.#starts.header
    }
    return out
  }

  /**
   * Appends a sample, and writes the chunk anew if its buckets change. `time` must be later than the previous one.
   * The caller starts a new chunk when histograms change between floats and integers.
   * @returns this chunk, or a new one that holds the sample; this chunk is then complete.
   */
  append(time: number, histogram: Histogram, startTime = 0): OpenHistogramChunk {
    assert(this.isFloat === isFloatChunk(histogram), 'histogram of the other kind appended to a chunk')
    const samplesMax = this.#starts === null ? formatSamplesMax : formatSamplesMaxWithStarts
    assert(this.count < samplesMax, 'histogram chunk is full')

    const isGauge = histogram.counterReset === counterReset.gauge
    const { fit, header } = isGauge ? this.#compareGauge(histogram) : this.#compareCounter(histogram)
    if (fit === null || header === resetHeader.reset || (fit !== 'stale' && !canMerge(fit))) {
      const next = new OpenHistogramChunk(this.isFloat, this.#starts !== null)
      next.#add(time, histogram, startTime)
      // A new float chunk of counters says `unknown`, unless there was a reset
      if (isGauge) next.#resetHeader = resetHeader.gauge
      else if (!this.isFloat || header === resetHeader.reset) next.#resetHeader = header
      return next
    }
    if (fit === 'stale') {
      this.#add(time, histogram, startTime)
      return this
    }

    // Gives the sample the buckets that only the chunk has, and then the chunk those that only the sample has
    const { positive, negative } = fit
    const chunkLacksBuckets = positive.chunkLacks || negative.chunkLacks
    let sample = histogram
    if (positive.sampleLacks || negative.sampleLacks) {
      if (isGauge) {
        sample = widen(histogram, spansOf(positive.indices), spansOf(negative.indices))
      } else if (chunkLacksBuckets) {
        const positiveSpans = positive.sampleLacks ? spansOf(positive.indices) : histogram.positiveSpans
        const negativeSpans = negative.sampleLacks ? spansOf(negative.indices) : histogram.negativeSpans
        sample = widen(histogram, positiveSpans, negativeSpans)
      } else {
        sample = widen(histogram, this.#layout.positiveSpans, this.#layout.negativeSpans)
      }
    }
    if (chunkLacksBuckets) this.#rewrite(this.bytes(), sample)
    this.#add(time, sample, startTime)
    return this
  }

  #add(time: number, histogram: Histogram, startTime: number): void {
    const isMarker = isStale(histogram.sum)
    if (this.count === 0) {
      this.#layout = isMarker ? emptyLayout : layoutOf(histogram)
      this.minTime = time
      this.#samples.first(time, histogram, isMarker)
    } else this.#samples.next(time, histogram, isMarker)
    this.#starts?.put(this.#samples.writer, this.count, time, this.maxTime, startTime)
    this.count++
    this.maxTime = time
    this.#endsStale = isMarker
  }

  /** Fills this chunk from `bytes`. If `wider` is given, every sample gets its spans. */
  #rewrite(bytes: Uint8Array, wider: Histogram | null = null): void {
    const columns = new SampleColumns()
    const withStarts = this.#starts !== null
    decodeChunk(this.encoding, bytes, -Infinity, Infinity, columns)
    if (withStarts) this.#starts = new StartTimesWriter()
    this.#samples = this.isFloat ? new FloatHistogramSamples() : new HistogramSamples()
    this.count = 0
    for (let i = 0; i < columns.length; i++) {
      const histogram = columns.histograms![i]!
      const sample = wider === null ? histogram : widen(histogram, wider.positiveSpans, wider.negativeSpans)
      this.#add(columns.times[i]!, sample, columns.startTimes?.[i] ?? 0)
    }
    this.#resetHeader = histogramHeader(bytes, withStarts ? 'with start times' : 'plain').reset
  }

  #hasSameSchemaAndThreshold(histogram: Histogram): boolean {
    return histogram.schema === this.#layout.schema && histogram.zeroThreshold === this.#layout.zeroThreshold
  }

  #hasSameBounds(histogram: Histogram): boolean {
    if (histogram.schema !== customBucketsSchema) return true
    const a = this.#layout.customBounds!
    const b = histogram.customBounds ?? new Float64Array(0)
    return a.length === b.length && a.every((bound, i) => bound === b[i])
  }

  #compareCounter(histogram: Histogram): Comparison {
    const { notReset, reset, unknown, gauge } = resetHeader
    if (this.count > 0 && this.#resetHeader === gauge) return { fit: null, header: this.isFloat ? unknown : notReset }
    if (histogram.counterReset === counterReset.reset) return { fit: null, header: reset }
    if (isStale(histogram.sum)) return { fit: 'stale', header: notReset }
    if (this.#endsStale) return { fit: null, header: unknown }

    const { last } = this.#samples
    if (histogram.count < last[atCount]!) return { fit: null, header: reset }
    if (!this.#hasSameSchemaAndThreshold(histogram)) return { fit: null, header: unknown }
    if (!this.#hasSameBounds(histogram) || histogram.zeroCount < last[atZeroCount]!) return { fit: null, header: reset }

    const { positiveSpans, negativeSpans } = this.#layout
    const positive = unionUnlessReset(
      positiveSpans,
      last,
      atBuckets,
      histogram.positiveSpans,
      histogram.positiveBuckets,
    )
    const negative = unionUnlessReset(
      negativeSpans,
      last,
      atBuckets + bucketCount(positiveSpans),
      histogram.negativeSpans,
      histogram.negativeBuckets,
    )
    if (positive === null || negative === null) return { fit: null, header: reset }
    return { fit: { positive, negative }, header: notReset }
  }

  #compareGauge(histogram: Histogram): Comparison {
    const header = resetHeader.gauge
    if (this.count > 0 && this.#resetHeader !== resetHeader.gauge) return { fit: null, header }
    if (isStale(histogram.sum)) return { fit: 'stale', header }
    if (this.#endsStale || !this.#hasSameSchemaAndThreshold(histogram) || !this.#hasSameBounds(histogram))
      return { fit: null, header }
    const { positiveSpans, negativeSpans } = this.#layout
    if (spansAlike(positiveSpans, histogram.positiveSpans) && spansAlike(negativeSpans, histogram.negativeSpans))
      return { fit: { positive: sameBuckets, negative: sameBuckets }, header }
    const positive = union(bucketIndices(positiveSpans), bucketIndices(histogram.positiveSpans))
    const negative = union(bucketIndices(negativeSpans), bucketIndices(histogram.negativeSpans))
    return { fit: { positive, negative }, header }
  }
}

/** False if the merged buckets are so far apart that the offset of a span would overflow. */
function canMerge({ positive, negative }: Fit): boolean {
  return checkIndexes(spansOf(positive.indices)) === null && checkIndexes(spansOf(negative.indices)) === null
}

/** Merges two ascending lists of bucket indices. */
function union(chunk: Int32Array, sample: Int32Array): Union {
  const indices: number[] = []
  let chunkLacks = false
  let sampleLacks = false
  let a = 0
  let b = 0
  while (a < chunk.length || b < sample.length) {
    const nextOfChunk = a < chunk.length ? chunk[a]! : Infinity
    const nextOfSample = b < sample.length ? sample[b]! : Infinity
    indices.push(Math.min(nextOfChunk, nextOfSample))
    if (nextOfChunk < nextOfSample) sampleLacks = true
    if (nextOfSample < nextOfChunk) chunkLacks = true
    if (nextOfChunk <= nextOfSample) a++
    if (nextOfSample <= nextOfChunk) b++
  }
  return { indices, chunkLacks, sampleLacks }
}

/**
 * The union of both histograms' buckets, or null if a bucket has shrunk or disappeared, which is a counter reset.
 * The earlier histogram's buckets are in `last`, from index `firstBucket` on.
 */
function unionUnlessReset(
  spansBefore: readonly Span[],
  last: Float64Array,
  firstBucket: number,
  spans: readonly Span[],
  buckets: Float64Array,
): Union | null {
  if (spansAlike(spansBefore, spans)) return hasShrunk(last, firstBucket, buckets) ? null : sameBuckets

  const oldCounts = last.subarray(firstBucket)
  const oldIndices = bucketIndices(spansBefore)
  const newIndices = bucketIndices(spans)
  let b = 0
  for (let a = 0; a < oldIndices.length; a++) {
    while (b < newIndices.length && newIndices[b]! < oldIndices[a]!) b++
    const isStillPresent = newIndices[b] === oldIndices[a]
    // Only an empty bucket may disappear
    const isReset = isStillPresent ? oldCounts[a]! > buckets[b]! : oldCounts[a] !== 0
    if (isReset) return null
  }
  return union(oldIndices, newIndices)
}

/** Whether a bucket is smaller than in `last`, which has the same buckets from index `firstBucket` on. */
export function hasShrunk(last: Float64Array, firstBucket: number, buckets: Float64Array): boolean {
  for (let i = 0; i < buckets.length; i++) if (last[firstBucket + i]! > buckets[i]!) return true
  return false
}

/** Gives the same histogram with spans that cover all of its buckets and more; the added buckets are 0. */
function widen(histogram: Histogram, positiveSpans: readonly Span[], negativeSpans: readonly Span[]): Histogram {
  if (isStale(histogram.sum)) return histogram
  return {
    ...histogram,
    positiveSpans,
    negativeSpans,
    positiveBuckets: spreadBuckets(
      bucketIndices(histogram.positiveSpans),
      histogram.positiveBuckets,
      bucketIndices(positiveSpans),
    ),
    negativeBuckets: spreadBuckets(
      bucketIndices(histogram.negativeSpans),
      histogram.negativeBuckets,
      bucketIndices(negativeSpans),
    ),
  }
}

/** Moves buckets from the indices `from` to their places among the wider indices `to`. */
function spreadBuckets(from: Int32Array, buckets: Float64Array, to: Int32Array): Float64Array {
  const out = new Float64Array(to.length)
  let a = 0
  for (let b = 0; b < to.length && a < from.length; b++) {
    if (to[b] !== from[a]) continue
    out[b] = buckets[a]!
    a++
  }
  assert(a === from.length, 'a bucket has no place in the wider spans')
  return out
}
