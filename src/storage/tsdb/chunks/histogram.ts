// Integer histogram chunks (encodings 2 and 5). Source: prometheus tsdb/docs/format/chunks.md, chunkenc/histogram.go,
// histogram_st.go.
//
//   2   ┌ samples <u16 BE> │ counter reset <2 bits>, 0 <6 bits> │ layout │ samples … ┐
//   5   ┌ counter reset <2 bits>, samples <14 bits> │ start time header <u8> │ layout │ samples … ┐
//
//   first sample   time <varbit int> │ count, zero count <varbit uint> │ sum <f64> │ buckets <varbit int>
//   later ones     ΔΔtime, ΔΔcount, ΔΔzero count <varbit int> │ sum <xor> │ ΔΔbuckets <varbit int>; a stale one ends after its sum
//
// Buckets are stored as differences between neighbours; Histogram holds absolute counts. Counts are exact up to 2^53.
import type { ReusedBuckets } from '../../../core/model/bucket-pool.ts'
import { bucketCount, noBuckets } from '../../../core/model/histogram-buckets.ts'
import { counterReset, type CounterReset, type Histogram } from '../../../core/model/histogram.ts'
import type { SampleColumns } from '../../../core/model/samples.ts'
import { isStaleAt } from '../../../core/model/staleness.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import { BitReader, BitWriter } from './bits.ts'
import { emptyLayout, layoutOf, putLayout, readLayout, withKnownSchema } from './histogram-layout.ts'
import { runBytes, widthOfBits, type PackedNumbers } from './packed-numbers.ts'
import { StartTimes } from './start-times.ts'
import { addVarbitInts, putVarbitInt, putVarbitInts, putVarbitUint, readVarbitInt, readVarbitUint } from './varbit.ts'
import { chunkTimeMax } from './xor-append.ts'
import { XorValues } from './xor-values.ts'

export const histogramHeaderBytes = 3

/** What the top two bits of a chunk's header say about counter resets before its first sample. */
export const resetHeader = { unknown: 0x00, notReset: 0x40, reset: 0x80, gauge: 0xc0 } as const
export type ResetHeader = (typeof resetHeader)[keyof typeof resetHeader]

// Indexes of a sample's numbers in the state of an encoder. The negative buckets follow the positive ones
export const atCount = 0
export const atZeroCount = 1
export const atSum = 2
export const atBuckets = 3

/** The fields of a histogram that is a staleness marker. Only its sum, which is not here, marks it. */
export const staleHistogram = {
  schema: 0,
  zeroThreshold: 0,
  zeroCount: 0,
  count: 0,
  positiveSpans: [],
  negativeSpans: [],
  positiveBuckets: new Float64Array(0),
  negativeBuckets: new Float64Array(0),
  customBounds: null,
  counterReset: counterReset.unknown,
} as const

/** Encodings 5 and 6 have start times. */
export type HistogramFormat = 'plain' | 'with start times'

/** Reads the number of samples, the reset header and the start time header. */
export function histogramHeader(
  chunk: Uint8Array,
  format: HistogramFormat,
): { count: number; reset: ResetHeader; start: number } {
  if (chunk.length < histogramHeaderBytes) {
    throw new PromhiveError('DECODE', `cannot decode histogram chunk: it has ${chunk.length} bytes`)
  }
  const first = chunk[0]!
  if (format === 'with start times')
    return { count: ((first & 0x3f) << 8) | chunk[1]!, reset: (first & 0xc0) as ResetHeader, start: chunk[2]! }
  return { count: (first << 8) | chunk[1]!, reset: (chunk[2]! & 0xc0) as ResetHeader, start: 0 }
}

/**
 * The reset hint of a chunk's i-th sample.
 * For the first sample of a counter it is always `unknown`, because the previous chunk may have been deleted.
 */
export function resetHint(header: ResetHeader, index: number): CounterReset {
  if (header === resetHeader.gauge) return counterReset.gauge
  return index > 0 ? counterReset.notReset : counterReset.unknown
}

const reader = new BitReader()
const starts = new StartTimes()
const sum = new XorValues(1, 'reader')
/** Reused by each call of the decoder or the encoder. A histogram with more buckets gets an array of its own. */
const scratch = new Float64Array(1024)

/**
 * Appends the histograms with times in [startMs, endMs]. Throws PromhiveError DECODE, after the histograms before the
 * damage were appended.
 */
export function decodeHistogram(
  chunk: Uint8Array,
  startMs: number,
  endMs: number,
  into: SampleColumns,
  format: HistogramFormat,
): void {
  const header = histogramHeader(chunk, format)
  if (header.count === 0) return
  reader.reset(chunk, histogramHeaderBytes)
  starts.reset(header.start)
  const layout = readLayout(reader)
  const positives = bucketCount(layout.positiveSpans)
  const buckets = positives + bucketCount(layout.negativeSpans)
  // The difference of each bucket from its neighbour, then how these last changed
  const state = buckets * 2 <= scratch.length ? scratch.fill(0, 0, buckets * 2) : new Float64Array(buckets * 2)
  let time = 0
  let delta = 0
  let count = 0
  let countDelta = 0
  let zeroCount = 0
  let zeroDelta = 0
  for (let i = 0; i < header.count; i++) {
    const timeBefore = time
    let stale = false
    if (i === 0) {
      time = readVarbitInt(reader)
      count = readVarbitUint(reader)
      zeroCount = readVarbitUint(reader)
      sum.readFirst(reader, 0)
      addVarbitInts(reader, state, 0, buckets)
      stale = isStaleAt(sum.bits, 0)
    } else {
      delta += readVarbitInt(reader)
      time += delta
      countDelta += readVarbitInt(reader)
      count += countDelta
      zeroDelta += readVarbitInt(reader)
      zeroCount += zeroDelta
      sum.read(reader, 0)
      stale = isStaleAt(sum.bits, 0)
      if (!stale) readBuckets(state, buckets)
    }
    if (time > chunkTimeMax || time < -chunkTimeMax)
      throw new PromhiveError('DECODE', `cannot decode histogram chunk: time ${time} of sample ${i}`)
    starts.read(reader, i, time, timeBefore)
    if (time > endMs) return
    if (time < startMs) continue
    const histogram: Histogram = stale
      ? { isFloat: false, ...staleHistogram, sum: sum.numbers[0]! }
      : withKnownSchema({
          isFloat: false,
          schema: layout.schema,
          zeroThreshold: layout.zeroThreshold,
          zeroCount,
          count,
          sum: sum.numbers[0]!,
          positiveSpans: layout.positiveSpans,
          negativeSpans: layout.negativeSpans,
          positiveBuckets: absolute(state, 0, positives, into.reusedBuckets),
          negativeBuckets: absolute(state, positives, buckets - positives, into.reusedBuckets),
          customBounds: layout.customBounds,
          counterReset: resetHint(header.reset, i),
        })
    into.push(time, sum.numbers[0]!, histogram, starts.value)
  }
}

function readBuckets(state: Float64Array, buckets: number): void {
  addVarbitInts(reader, state, buckets, buckets * 2)
  for (let b = 0; b < buckets; b++) state[b]! += state[buckets + b]!
}

/** Adds up the differences between neighbours to counts, in the query's reusable memory if it has some. */
function absolute(differences: Float64Array, from: number, length: number, reused: ReusedBuckets | null): Float64Array {
  if (length === 0) return noBuckets
  const out = reused?.take(length) ?? new Float64Array(length)
  let count = 0
  for (let b = 0; b < length; b++) out[b] = count += differences[from + b]!
  return out
}

/** Writes consecutive samples that have the same layout. open-histogram.ts decides which samples may share a chunk. */
export class HistogramSamples {
  readonly writer = new BitWriter(histogramHeaderBytes)
  /** The numbers of the newest sample that is not stale. The array may be longer. */
  last = new Float64Array(0)
  /**
   * How `last` changed with that sample. For a bucket, this is the change of its difference from the bucket before it.
   */
  #deltas = new Float64Array(0)
  readonly #sum = new XorValues(1, 'writer')
  #time = 0
  /** The time between the two newest samples. */
  #delta = 0

  /** Writes the layout and the first sample. `stale`: the sample is a staleness marker. */
  first(time: number, histogram: Histogram, stale: boolean): void {
    const { count, zeroCount, positiveBuckets, negativeBuckets } = stale ? staleHistogram : histogram
    putLayout(this.writer, stale ? emptyLayout : layoutOf(histogram))
    this.#reserve(atBuckets + positiveBuckets.length + negativeBuckets.length)
    putVarbitInt(this.writer, (this.#time = time))
    putVarbitUint(this.writer, (this.last[atCount] = count))
    putVarbitUint(this.writer, (this.last[atZeroCount] = zeroCount))
    this.#sum.putFirst(this.writer, 0, (this.last[atSum] = histogram.sum))
    this.#putBuckets(positiveBuckets, atBuckets)
    this.#putBuckets(negativeBuckets, atBuckets + positiveBuckets.length)
    this.#deltas.fill(0)
  }

  next(time: number, histogram: Histogram, stale: boolean): void {
    this.#putTotals(time, histogram, stale)
    if (stale) return
    this.#putBuckets(histogram.positiveBuckets, atBuckets)
    this.#putBuckets(histogram.negativeBuckets, atBuckets + histogram.positiveBuckets.length)
  }

  /**
   * The fast path for `unpack`, `next` and `pack`, for a sample in which no count has fallen and the packed buckets
   * keep their size. For any other, it returns false, and has moved only the two cursors.
   */
  nextPacked(
    from: PackedNumbers,
    into: PackedNumbers,
    timeBefore: number,
    time: number,
    histogram: Histogram,
  ): boolean {
    const { positiveBuckets, negativeBuckets } = histogram
    if (
      negativeBuckets.length > 0 ||
      histogram.counterReset === counterReset.reset ||
      !repackGrown(from, into, positiveBuckets)
    )
      return false
    this.#reserve(atBuckets)
    this.#unpackTotals(from, timeBefore)
    if (histogram.count < this.last[atCount]! || histogram.zeroCount < this.last[atZeroCount]!) return false
    this.#putTotals(time, histogram, false)
    putVarbitInts(this.writer, scratch, positiveBuckets.length)
    this.#packTotals(into)
    return true
  }

  /** Writes a sample without its buckets: time, count, zero count and sum. */
  #putTotals(time: number, histogram: Histogram, stale: boolean): void {
    const delta = time - this.#time
    putVarbitInt(this.writer, delta - this.#delta)
    this.#delta = delta
    this.#time = time
    if (stale) {
      putVarbitInt(this.writer, 0)
      putVarbitInt(this.writer, 0)
      this.#sum.put(this.writer, 0, histogram.sum)
      return
    }
    this.#putCount(histogram.count, atCount)
    this.#putCount(histogram.zeroCount, atZeroCount)
    this.#sum.put(this.writer, 0, (this.last[atSum] = histogram.sum))
  }

  /** Saves the state besides the writer and the newest time. The head keeps it in this form between two samples. */
  pack(into: PackedNumbers, buckets: number): void {
    into.reserve(2 * (buckets + 1))
    into.putAll(this.last, atBuckets, atBuckets + buckets)
    into.putAll(this.#deltas, atBuckets, atBuckets + buckets)
    this.#packTotals(into)
  }

  unpack(from: PackedNumbers, buckets: number, time: number): void {
    this.#reserve(atBuckets + buckets)
    from.readAll(this.last, atBuckets, atBuckets + buckets)
    from.readAll(this.#deltas, atBuckets, atBuckets + buckets)
    this.#unpackTotals(from, time)
  }

  #packTotals(into: PackedNumbers): void {
    this.#sum.pack(into, 1)
    // The indexes below `atSum` are those of the count and the zero count
    into.reserve(1 + 2 * atSum)
    into.put(this.#delta)
    for (let at = 0; at < atSum; at++) {
      into.put(this.last[at]!)
      into.put(this.#deltas[at]!)
    }
  }

  #unpackTotals(from: PackedNumbers, time: number): void {
    this.#sum.unpack(from, 1)
    this.last[atSum] = this.#sum.numbers[0]!
    this.#time = time
    this.#delta = from.next()
    for (let at = 0; at < atSum; at++) {
      this.last[at] = from.next()
      this.#deltas[at] = from.next()
    }
  }

  #reserve(numbers: number): void {
    if (numbers <= this.last.length) return
    this.last = new Float64Array(numbers)
    this.#deltas = new Float64Array(numbers)
  }

  #putCount(count: number, at: number): void {
    const delta = count - this.last[at]!
    putVarbitInt(this.writer, delta - this.#deltas[at]!)
    this.#deltas[at] = delta
    this.last[at] = count
  }

  #putBuckets(buckets: Float64Array, from: number): void {
    const { last, writer } = this
    const deltas = this.#deltas
    const changes = buckets.length <= scratch.length ? scratch : new Float64Array(buckets.length)
    let neighbour = 0
    let lastNeighbour = 0
    for (let b = 0, at = from; b < buckets.length; b++, at++) {
      const delta = buckets[b]! - neighbour - (last[at]! - lastNeighbour)
      changes[b] = delta - deltas[at]!
      deltas[at] = delta
      lastNeighbour = last[at]!
      last[at] = neighbour = buckets[b]!
    }
    putVarbitInts(writer, changes, buckets.length)
  }
}

/**
 * Reads the packed buckets of the previous sample and their deltas (two runs, see packed-numbers.ts), and packs those
 * of the new sample in the same pass. Leaves the numbers to write to the chunk in `scratch`. False if a bucket has
 * shrunk, or a run needs another width.
 */
function repackGrown(from: PackedNumbers, into: PackedNumbers, buckets: Float64Array): boolean {
  const length = buckets.length | 0
  const source = from.view
  const width = source.getUint8(from.at)
  if (width === 0 || length > scratch.length) return false
  const deltasAt = from.at + runBytes(length, width)
  const deltaWidth = source.getUint8(deltasAt)
  if (deltaWidth === 0) return false
  into.reserve(2 * (length + 1))
  const target = into.view
  const shift = into.at - from.at
  target.setUint8(into.at, width)
  target.setUint8(deltasAt + shift, deltaWidth)
  const changes = scratch
  // Each number is read as a 32-bit word. Shifting left and back by the unused bits leaves it with its sign.
  const unused = 32 - width * 8
  const deltaUnused = 32 - deltaWidth * 8
  let bits = 0
  let deltaBits = 0
  let neighbourGrowth = 0
  for (let b = 0, at = from.at + 1, deltaAt = deltasAt + 1; b < length; b++, at += width, deltaAt += deltaWidth) {
    const exact = buckets[b]!
    const count = exact | 0
    const growth = count - ((source.getInt32(at, true) << unused) >> unused)
    if (count !== exact || growth < 0) return false
    const delta = growth - neighbourGrowth
    changes[b] = delta - ((source.getInt32(deltaAt, true) << deltaUnused) >> deltaUnused)
    target.setInt32(at + shift, count, true)
    target.setInt32(deltaAt + shift, delta, true)
    bits |= count
    deltaBits |= delta ^ (delta >> 31)
    neighbourGrowth = growth
  }
  from.at = deltasAt + runBytes(length, deltaWidth)
  into.at = from.at + shift
  return widthOfBits(bits) === width && widthOfBits(deltaBits) === deltaWidth
}
