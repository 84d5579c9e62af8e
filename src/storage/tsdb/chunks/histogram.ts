// Integer histogram chunks (encodings 2 and 5). Source: prometheus tsdb/docs/format/chunks.md, chunkenc/histogram.go,
// histogram_st.go.
//
//   2   ┌ samples <u16 BE> │ counter reset <2 bits>, 0 <6 bits> │ layout │ samples … ┐
//   5   ┌ counter reset <2 bits>, samples <14 bits> │ start time header <u8> │ layout │ samples … ┐
//
//   first sample   time <varbit int> │ count, zero count <varbit uint> │ sum <f64> │ buckets <varbit int>
//   later ones     ΔΔtime, ΔΔcount, ΔΔzero count <varbit int> │ sum <xor> │ ΔΔbuckets <varbit int>; a stale one ends after its sum
//
// Buckets are stored as differences between neighbours; Histogram holds absolute counts. Counts are exact up to 2^51.
// A varbit is a number of variable width (varbit.ts), and ΔΔ is the change of a number's delta since the last sample.
// The layout is the schema, zero threshold and spans that all samples share (histogram-layout.ts).
import type { ReusedBuckets } from '../../../core/model/bucket-pool.ts'
import { bucketCount, noBuckets } from '../../../core/model/histogram-buckets.ts'
import { counterReset, type CounterReset, type Histogram } from '../../../core/model/histogram.ts'
import type { SampleColumns } from '../../../core/model/samples.ts'
import { isStaleAt } from '../../../core/model/staleness.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import { BitReader, BitWriter } from './bits.ts'
import { emptyLayout, layoutOf, putLayout, readLayout, sampleReader } from './histogram-layout.ts'
import { runBytes, variableWidth, widthOfBits, type PackedNumbers } from './packed-numbers.ts'
import { StartTimes } from './start-times.ts'
import { addVarbitInts, putVarbitInt, putVarbitInts, putVarbitUint, readVarbitInt, readVarbitUint } from './varbit.ts'
import { chunkTimeMax } from './xor-append.ts'
import { XorValues } from './xor-values.ts'

export const histogramHeaderBytes = 3

/** What the top two bits of a chunk's header say about counter resets before its first sample. */
export const resetHeader = { unknown: 0x00, notReset: 0x40, reset: 0x80, gauge: 0xc0 } as const
export type ResetHeader = (typeof resetHeader)[keyof typeof resetHeader]
const resetMask = 0b1100_0000
const noStartTimesHeader = 0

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
  const second = chunk[1]!
  const third = chunk[2]!
  if (format === 'with start times')
    return { count: ((first & ~resetMask) << 8) | second, reset: (first & resetMask) as ResetHeader, start: third }
  return { count: (first << 8) | second, reset: (third & resetMask) as ResetHeader, start: noStartTimesHeader }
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
const startTimes = new StartTimes()
/** `XorValues` holds a list of floats. Here its only float is the sum, at this index. */
const sumSlot = 0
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
  startTimes.reset(header.start)
  const layout = readLayout(reader)
  const readSample = sampleReader(layout)
  const positiveCount = bucketCount(layout.positiveSpans)
  const buckets = positiveCount + bucketCount(layout.negativeSpans)

  // The first half has the difference of each bucket from its neighbour. The second half has the deltas of these
  // differences: how they changed with the last sample
  const state = buckets * 2 <= scratch.length ? scratch.fill(0, 0, buckets * 2) : new Float64Array(buckets * 2)
  let time = 0
  let timeDelta = 0
  let count = 0
  let countDelta = 0
  let zeroCount = 0
  let zeroDelta = 0

  for (let i = 0; i < header.count; i++) {
    const timeBefore = time
    let isMarker = false
    if (i === 0) {
      time = readVarbitInt(reader)
      count = readVarbitUint(reader)
      zeroCount = readVarbitUint(reader)
      sum.readFirst(reader, sumSlot)
      addVarbitInts(reader, state, 0, buckets)
      isMarker = isStaleAt(sum.bits, sumSlot)
    } else {
      timeDelta += readVarbitInt(reader)
      time += timeDelta
      countDelta += readVarbitInt(reader)
      count += countDelta
      zeroDelta += readVarbitInt(reader)
      zeroCount += zeroDelta
      sum.read(reader, sumSlot)
      isMarker = isStaleAt(sum.bits, sumSlot)
      if (!isMarker) readBuckets(state, buckets)
    }

    if (time > chunkTimeMax || time < -chunkTimeMax)
      throw new PromhiveError('DECODE', `cannot decode histogram chunk: time ${time} of sample ${i}`)
    startTimes.read(reader, i, time, timeBefore)
    if (time > endMs) return
    if (time < startMs) continue

    const histogram: Histogram | null = isMarker
      ? { isFloat: false, ...staleHistogram, sum: sum.numbers[sumSlot]! }
      : readSample({
          isFloat: false,
          schema: layout.schema,
          zeroThreshold: layout.zeroThreshold,
          zeroCount,
          count,
          sum: sum.numbers[sumSlot]!,
          positiveSpans: layout.positiveSpans,
          negativeSpans: layout.negativeSpans,
          positiveBuckets: absoluteCounts(state, 0, positiveCount, into.reusedBuckets),
          negativeBuckets: absoluteCounts(state, positiveCount, buckets - positiveCount, into.reusedBuckets),
          customBounds: layout.customBounds,
          counterReset: resetHint(header.reset, i),
        })
    if (histogram !== null) into.push(time, sum.numbers[sumSlot]!, histogram, startTimes.value)
  }
}

/** Adds the next sample's changes to the deltas in the second half of `state`, and then these to the first half. */
function readBuckets(state: Float64Array, buckets: number): void {
  addVarbitInts(reader, state, buckets, buckets * 2)
  for (let b = 0; b < buckets; b++) state[b]! += state[buckets + b]!
}

/** Adds up the differences between neighbours to counts, in the query's reusable memory if it has some. */
function absoluteCounts(
  differences: Float64Array,
  from: number,
  length: number,
  reused: ReusedBuckets | null,
): Float64Array {
  if (length === 0) return noBuckets
  const out = reused?.take(length) ?? new Float64Array(length)
  let count = 0
  for (let b = 0; b < length; b++) {
    count += differences[from + b]!
    out[b] = count
  }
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
  #timeDelta = 0

  /** Writes the layout and the first sample. `isMarker` says that it is a staleness marker. */
  first(time: number, histogram: Histogram, isMarker: boolean): void {
    const { count, zeroCount, positiveBuckets, negativeBuckets } = isMarker ? staleHistogram : histogram
    putLayout(this.writer, isMarker ? emptyLayout : layoutOf(histogram))
    this.#reserve(atBuckets + positiveBuckets.length + negativeBuckets.length)
    this.#time = time
    this.last[atCount] = count
    this.last[atZeroCount] = zeroCount
    this.last[atSum] = histogram.sum

    putVarbitInt(this.writer, time)
    putVarbitUint(this.writer, count)
    putVarbitUint(this.writer, zeroCount)
    this.#sum.putFirst(this.writer, sumSlot, histogram.sum)
    this.#putBuckets(positiveBuckets, atBuckets)
    this.#putBuckets(negativeBuckets, atBuckets + positiveBuckets.length)
    this.#deltas.fill(0)
  }

  /** Writes a sample after the first. */
  next(time: number, histogram: Histogram, isMarker: boolean): void {
    this.#putTotals(time, histogram, isMarker)
    if (isMarker) return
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
    if (negativeBuckets.length > 0 || histogram.counterReset === counterReset.reset) return false
    const areBucketsRepacked = repackGrown(from, into, positiveBuckets)
    if (!areBucketsRepacked) return false

    this.#reserve(atBuckets)
    this.#unpackTotals(from, timeBefore)
    if (histogram.count < this.last[atCount]! || histogram.zeroCount < this.last[atZeroCount]!) return false

    const isMarker = false
    this.#putTotals(time, histogram, isMarker)
    // `repackGrown` has left the buckets' numbers in `scratch`
    putVarbitInts(this.writer, scratch, positiveBuckets.length)
    this.#packTotals(into)
    return true
  }

  /** Writes a sample without its buckets: time, count, zero count and sum. */
  #putTotals(time: number, histogram: Histogram, isMarker: boolean): void {
    const delta = time - this.#time
    putVarbitInt(this.writer, delta - this.#timeDelta)
    this.#timeDelta = delta
    this.#time = time
    if (isMarker) {
      // Count and zero count are written as unchanged
      putVarbitInt(this.writer, 0)
      putVarbitInt(this.writer, 0)
      this.#sum.put(this.writer, sumSlot, histogram.sum)
      return
    }
    this.#putCount(histogram.count, atCount)
    this.#putCount(histogram.zeroCount, atZeroCount)
    this.last[atSum] = histogram.sum
    this.#sum.put(this.writer, sumSlot, histogram.sum)
  }

  /**
   * Saves the encoder's state in the form in which the head keeps it between two samples. The caller saves the writer's
   * bytes and the newest time.
   */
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
    into.put(this.#timeDelta)
    for (let index = 0; index < atSum; index++) {
      into.put(this.last[index]!)
      into.put(this.#deltas[index]!)
    }
  }

  #unpackTotals(from: PackedNumbers, time: number): void {
    this.#sum.unpack(from, 1)
    this.last[atSum] = this.#sum.numbers[sumSlot]!
    this.#time = time
    this.#timeDelta = from.next()
    for (let index = 0; index < atSum; index++) {
      this.last[index] = from.next()
      this.#deltas[index] = from.next()
    }
  }

  #reserve(numbers: number): void {
    if (numbers <= this.last.length) return
    this.last = new Float64Array(numbers)
    this.#deltas = new Float64Array(numbers)
  }

  #putCount(count: number, index: number): void {
    const delta = count - this.last[index]!
    putVarbitInt(this.writer, delta - this.#deltas[index]!)
    this.#deltas[index] = delta
    this.last[index] = count
  }

  #putBuckets(buckets: Float64Array, from: number): void {
    const { last, writer } = this
    const deltas = this.#deltas
    const changes = buckets.length <= scratch.length ? scratch : new Float64Array(buckets.length)
    let neighbour = 0
    let lastNeighbour = 0
    for (let b = 0, index = from; b < buckets.length; b++, index++) {
      // How the bucket's difference from its neighbour has changed since the last sample
      const delta = buckets[b]! - neighbour - (last[index]! - lastNeighbour)
      changes[b] = delta - deltas[index]!
      deltas[index] = delta
      lastNeighbour = last[index]!
      neighbour = buckets[b]!
      last[index] = neighbour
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
  // Each run begins with the width of its numbers in bytes
  const width = source.getUint8(from.at)
  if (width === variableWidth || length > scratch.length) return false
  const deltaRunStart = from.at + runBytes(length, width)
  const deltaWidth = source.getUint8(deltaRunStart)
  if (deltaWidth === variableWidth) return false

  into.reserve(2 * (length + 1))
  const target = into.view
  // Each number is written this many bytes after the offset at which it was read
  const targetShift = into.at - from.at
  target.setUint8(into.at, width)
  target.setUint8(deltaRunStart + targetShift, deltaWidth)

  const changes = scratch
  // Each number is read as a 32-bit word. Shifting left and back by the unused bits leaves it with its sign.
  const unusedBits = 32 - width * 8
  const deltaUnusedBits = 32 - deltaWidth * 8
  // The OR of all new numbers shows at the end whether they fit the widths
  let countBitsUnion = 0
  let deltaBitsUnion = 0
  let neighbourGrowth = 0
  let countOffset = from.at + 1
  let deltaOffset = deltaRunStart + 1
  const littleEndian = true
  for (let b = 0; b < length; b++, countOffset += width, deltaOffset += deltaWidth) {
    const exact = buckets[b]!
    const count = exact | 0
    const lastCount = (source.getInt32(countOffset, littleEndian) << unusedBits) >> unusedBits
    const growth = count - lastCount
    if (count !== exact || growth < 0) return false

    const delta = growth - neighbourGrowth
    const lastDelta = (source.getInt32(deltaOffset, littleEndian) << deltaUnusedBits) >> deltaUnusedBits
    changes[b] = delta - lastDelta
    target.setInt32(countOffset + targetShift, count, littleEndian)
    target.setInt32(deltaOffset + targetShift, delta, littleEndian)
    countBitsUnion |= count
    deltaBitsUnion |= delta ^ (delta >> 31)
    neighbourGrowth = growth
  }

  from.at = deltaRunStart + runBytes(length, deltaWidth)
  into.at = from.at + targetShift
  return widthOfBits(countBitsUnion) === width && widthOfBits(deltaBitsUnion) === deltaWidth
}
