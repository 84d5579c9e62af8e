// Float histogram chunks (encodings 3 and 6). They are like integer histogram chunks (histogram.ts), but counts and
// buckets are floats: whole in the first sample, XOR-compressed in the later ones.
// Source: prometheus tsdb/docs/format/chunks.md, chunkenc/float_histogram.go, float_histogram_st.go.
//
// A sample's numbers are in one array: count, zero count and sum at the indexes `atCount`, `atZeroCount` and `atSum`,
// and the buckets from `atBuckets` on. The layout is the schema, zero threshold and spans that all samples share.
import type { ReusedBuckets } from '../../../core/model/bucket-pool.ts'
import type { Histogram } from '../../../core/model/histogram.ts'
import { bucketCount } from '../../../core/model/histogram-buckets.ts'
import type { SampleColumns } from '../../../core/model/samples.ts'
import { isStaleAt } from '../../../core/model/staleness.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import { BitReader, BitWriter } from './bits.ts'
import { emptyLayout, layoutOf, putLayout, readLayout, sampleReader } from './histogram-layout.ts'
import {
  atBuckets,
  atCount,
  atSum,
  atZeroCount,
  histogramHeader,
  histogramHeaderBytes,
  resetHint,
  staleHistogram,
  type HistogramFormat,
} from './histogram.ts'
import type { PackedNumbers } from './packed-numbers.ts'
import { StartTimes } from './start-times.ts'
import { putVarbitInt, readVarbitInt } from './varbit.ts'
import { chunkTimeMax } from './xor-append.ts'
import { XorValues } from './xor-values.ts'

const reader = new BitReader()
const startTimes = new StartTimes()

/**
 * Appends the histograms with times in [startMs, endMs]. Throws PromhiveError DECODE, after the histograms before the
 * damage were appended.
 */
export function decodeFloatHistogram(
  chunk: Uint8Array,
  startMs: number,
  endMs: number,
  into: SampleColumns,
  format: HistogramFormat,
): void {
  const header = histogramHeader(chunk, format)
  if (header.count === 0) return
  reader.reset(chunk, histogramHeaderBytes)
  startTimes.reset(header.start)
  const layout = readLayout(reader)
  const readSample = sampleReader(layout)
  const positiveCount = bucketCount(layout.positiveSpans)
  const numberCount = atBuckets + positiveCount + bucketCount(layout.negativeSpans)
  const values = new XorValues(numberCount, 'reader')

  let time = 0
  let timeDelta = 0
  for (let i = 0; i < header.count; i++) {
    const timeBefore = time
    if (i === 0) {
      time = readVarbitInt(reader)
      for (let k = 0; k < numberCount; k++) values.readFirst(reader, k)
    } else {
      timeDelta += readVarbitInt(reader)
      time += timeDelta
      for (let k = 0; k < atBuckets; k++) values.read(reader, k)
      // A staleness marker has a special sum, and no buckets
      if (!isStaleAt(values.bits, atSum)) for (let k = atBuckets; k < numberCount; k++) values.read(reader, k)
    }

    if (time > chunkTimeMax || time < -chunkTimeMax)
      throw new PromhiveError('DECODE', `cannot decode histogram chunk: time ${time} of sample ${i}`)
    startTimes.read(reader, i, time, timeBefore)
    if (time > endMs) return
    if (time < startMs) continue

    const sum = values.numbers[atSum]!
    const histogram: Histogram | null = isStaleAt(values.bits, atSum)
      ? { isFloat: true, ...staleHistogram, sum }
      : readSample({
          isFloat: true,
          schema: layout.schema,
          zeroThreshold: layout.zeroThreshold,
          zeroCount: values.numbers[atZeroCount]!,
          count: values.numbers[atCount]!,
          sum,
          positiveSpans: layout.positiveSpans,
          negativeSpans: layout.negativeSpans,
          positiveBuckets: copyBuckets(values.numbers, atBuckets, atBuckets + positiveCount, into.reusedBuckets),
          negativeBuckets: copyBuckets(values.numbers, atBuckets + positiveCount, numberCount, into.reusedBuckets),
          customBounds: layout.customBounds,
          counterReset: resetHint(header.reset, i),
        })
    if (histogram !== null) into.push(time, sum, histogram, startTimes.value)
  }
}

/** Copies buckets, into the query's reusable memory if it has some. */
function copyBuckets(numbers: Float64Array, from: number, to: number, reused: ReusedBuckets | null): Float64Array {
  if (reused === null) return numbers.slice(from, to)
  const out = reused.take(to - from)
  for (let i = from; i < to; i++) out[i - from] = numbers[i]!
  return out
}

/** Writes consecutive samples that have the same layout. open-histogram.ts decides which samples may share a chunk. */
export class FloatHistogramSamples {
  readonly writer = new BitWriter(histogramHeaderBytes)
  /** Empty until the layout is known. */
  #values = new XorValues(0, 'writer')
  #time = 0
  /** The time between the two newest samples. */
  #timeDelta = 0

  /** The numbers of the newest sample. The array may be longer. */
  get last(): Float64Array {
    return this.#values.numbers
  }

  /** Writes the layout and the first sample. `isMarker` says that it is a staleness marker. */
  first(time: number, histogram: Histogram, isMarker: boolean): void {
    const layout = isMarker ? emptyLayout : layoutOf(histogram)
    putLayout(this.writer, layout)
    const positiveCount = bucketCount(layout.positiveSpans)
    this.#values = new XorValues(atBuckets + positiveCount + bucketCount(layout.negativeSpans), 'writer')

    this.#time = time
    putVarbitInt(this.writer, time)
    this.#values.putFirst(this.writer, atCount, isMarker ? 0 : histogram.count)
    this.#values.putFirst(this.writer, atZeroCount, isMarker ? 0 : histogram.zeroCount)
    this.#values.putFirst(this.writer, atSum, histogram.sum)
    if (isMarker) return
    histogram.positiveBuckets.forEach((bucket, b) => this.#values.putFirst(this.writer, atBuckets + b, bucket))
    histogram.negativeBuckets.forEach((bucket, b) =>
      this.#values.putFirst(this.writer, atBuckets + positiveCount + b, bucket),
    )
  }

  /** Writes a sample after the first. */
  next(time: number, histogram: Histogram, isMarker: boolean): void {
    const timeDelta = time - this.#time
    putVarbitInt(this.writer, timeDelta - this.#timeDelta)
    this.#timeDelta = timeDelta
    this.#time = time
    this.#values.put(this.writer, atCount, isMarker ? 0 : histogram.count)
    this.#values.put(this.writer, atZeroCount, isMarker ? 0 : histogram.zeroCount)
    this.#values.put(this.writer, atSum, histogram.sum)
    if (isMarker) return
    const { positiveBuckets: positive, negativeBuckets: negative } = histogram
    for (let b = 0; b < positive.length; b++) this.#values.put(this.writer, atBuckets + b, positive[b]!)
    for (let b = 0; b < negative.length; b++)
      this.#values.put(this.writer, atBuckets + positive.length + b, negative[b]!)
  }

  /** Saves the encoder's state for the head. The caller saves the writer's bytes and the newest time. */
  pack(into: PackedNumbers, buckets: number): void {
    this.#values.pack(into, atBuckets + buckets)
    into.reserve(1)
    into.put(this.#timeDelta)
  }

  /** Restores what `pack` has saved. `time` is that of the newest sample. */
  unpack(from: PackedNumbers, buckets: number, time: number): void {
    if (this.last.length < atBuckets + buckets) this.#values = new XorValues(atBuckets + buckets, 'writer')
    this.#values.unpack(from, atBuckets + buckets)
    this.#time = time
    this.#timeDelta = from.next()
  }
}
