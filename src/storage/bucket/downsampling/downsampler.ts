// Downsamples one series, from samples or from finer points. downsampled.ts describes the chunks. Source: thanos
// pkg/compact/downsample/downsample.go.
//
// The growth of a float counter between two chunks is known, because each chunk has its first and last true value.
// So finer points are merged only as whole chunks.
// A native histogram has no such values; there a chunk ends where its counter is reset.
//
// A point has the count, sum, minimum, maximum and counter of the samples in one window of `resolutionMs`. The counter
// adds up growth over resets, whereas a true value is one as it was scraped.
import { assert } from '../../../core/base/assert.ts'
import { ByteWriter } from '../../../core/base/bytes.ts'
import { add, boundsMatch, withCounterReset } from '../../../core/model/histogram-arithmetic.ts'
import { detectReset } from '../../../core/model/histogram-reset.ts'
import { counterReset, type Histogram } from '../../../core/model/histogram.ts'
import { SampleColumns } from '../../../core/model/samples.ts'
import { chunkEncoding } from '../../tsdb/chunks/decode.ts'
import { encodeChunks, samplesPerChunk, type ChunkData } from '../../tsdb/chunks/encode.ts'
import { encodeXorView } from '../../tsdb/chunks/xor.ts'
import { decodeParts, downsampledEncoding } from './downsampled.ts'

/** The input: finer points, or raw samples. For raw samples, `counts` is null, and the four value columns are one. */
type FloatColumns = Readonly<
  Record<'times' | 'sums' | 'minima' | 'maxima' | 'counters', Float64Array> & { counts: Float64Array | null }
>

export class Downsampler {
  readonly #resolutionMs: number
  /** The five aggregates of the closed windows in the current chunk. */
  readonly #count = new SampleColumns()
  readonly #sum = new SampleColumns()
  readonly #min = new SampleColumns()
  readonly #max = new SampleColumns()
  readonly #counter = new SampleColumns()
  /** The finished chunks of the series. */
  #chunks: ChunkData[] = []
  /** The window that is being filled: its last millisecond, the time of its newest sample, and its aggregates. */
  #endMs = -Infinity
  #lastMs = -Infinity
  #samples = 0
  #total = 0
  #lowest = Infinity
  #highest = -Infinity
  /** The first value of the chunk plus all growth since then, and the previous value. */
  #grown = 0
  #before = 0
  /** The sum of the window's histograms, and the previous histogram. Both are null while the series has floats. */
  #histograms: Histogram | null = null
  #histogram: Histogram | null = null

  constructor(resolutionMs: number) {
    this.#resolutionMs = resolutionMs
  }

  /** All samples of the series, as they were scraped. */
  addSamples({ times, values, histograms, length }: SampleColumns): void {
    const floats = { times, counts: null, sums: values, minima: values, maxima: values, counters: values }
    for (let i = 0; i < length; i++) {
      const time = times[i]!
      const histogram = histograms?.[i] ?? null
      if (histogram !== null) {
        if (!Number.isNaN(histogram.sum)) this.#addHistogram(time, 1, histogram, histogram)
        continue
      }
      const value = values[i]!
      if (Number.isNaN(value)) continue
      if (this.#histogram !== null || (time > this.#endMs && this.#count.length >= samplesPerChunk - 1)) this.#cut()
      this.#grow(time, value)
      this.#addFloat(time, 1, value, value, value)
      // The fast path takes the following samples, and the loop continues where it has stopped
      if (histograms === null) i = this.#addRun(floats, i + 1, length, samplesPerChunk - 1) - 1
    }
  }

  /** The next chunk of finer points. Throws PromhiveError DECODE. */
  addPoints(chunk: Uint8Array): void {
    const { count, sum, min, max, counter } = decodeParts(chunk)
    if (sum.histograms !== null) {
      for (let i = 0; i < count.length; i++)
        this.#addHistogram(
          count.times[i]!,
          count.values[i]!,
          sum.histograms[i]!,
          counter.histograms?.[i] ?? sum.histograms[i]!,
        )
      return
    }
    if (this.#histogram !== null || this.#count.length >= samplesPerChunk - 1) this.#cut()
    this.#grow(counter.times[0]!, counter.values[0]!)
    // The counter's entry 0 is the first true value, so that of window i is at i + 1
    const counters = counter.values.subarray(1)
    const floats = {
      times: count.times,
      counts: count.values,
      sums: sum.values,
      minima: min.values,
      maxima: max.values,
      counters,
    }
    for (let i = 0; i < count.length; i = this.#addRun(floats, i + 1, count.length, Infinity)) {
      this.#grow(count.times[i]!, counter.values[i + 1]!)
      this.#addFloat(count.times[i]!, count.values[i]!, sum.values[i]!, min.values[i]!, max.values[i]!)
    }
    this.#before = counter.values[counter.length - 1]!
  }

  /** The chunks of the series. The next series may follow. */
  finish(): ChunkData[] {
    this.#cut()
    const chunks = this.#chunks
    this.#chunks = []
    return chunks
  }

  /**
   * The fast path, which continues after `#addFloat` with its state in local variables. It stops at a NaN, and before
   * it would close more than `windowsMax` windows of the chunk. Returns the index at which it has stopped.
   */
  #addRun(
    { times, counts, sums, minima, maxima, counters }: FloatColumns,
    from: number,
    to: number,
    windowsMax: number,
  ): number {
    const parts = [this.#count, this.#sum, this.#min, this.#max, this.#counter] as const
    for (const part of parts) part.reserve(Math.min(to - from, windowsMax))
    const [count, sum, min, max, counter] = parts
    const resolutionMs = this.#resolutionMs
    let closed = count.length
    let endMs = this.#endMs
    let samples = this.#samples
    let total = this.#total
    let lowest = this.#lowest
    let highest = this.#highest
    let grown = this.#grown
    let before = this.#before
    let i = from
    for (; i < to && !Number.isNaN(sums[i]); i++) {
      if (times[i]! > endMs) {
        if (closed >= windowsMax) break
        // the counter has the chunk's first value before its windows
        count.times[closed] =
          sum.times[closed] =
          min.times[closed] =
          max.times[closed] =
          counter.times[closed + 1] =
            endMs
        count.values[closed] = samples
        sum.values[closed] = total
        min.values[closed] = lowest
        max.values[closed] = highest
        counter.values[++closed] = grown
        endMs = (Math.floor(times[i]! / resolutionMs) + 1) * resolutionMs - 1
        samples = total = 0
        lowest = Infinity
        highest = -Infinity
      }
      samples += counts === null ? 1 : counts[i]!
      total += sums[i]!
      lowest = Math.min(lowest, minima[i]!)
      highest = Math.max(highest, maxima[i]!)
      const value = counters[i]!
      grown += value < before ? value : value - before
      before = value
    }
    count.length = sum.length = min.length = max.length = closed
    counter.length = closed + 1
    this.#endMs = endMs
    this.#lastMs = times[i - 1]!
    this.#samples = samples
    this.#total = total
    this.#lowest = lowest
    this.#highest = highest
    this.#grown = this.#closing = grown
    this.#before = before
    return i
  }

  /** Adds a value to the counter. After a reset, the whole value counts as growth. */
  #grow(time: number, value: number): void {
    if (this.#counter.length === 0) {
      this.#counter.push(time, value)
      this.#grown = value
    } else this.#grown += value < this.#before ? value : value - this.#before
    this.#before = value
  }

  #addFloat(time: number, samples: number, sum: number, min: number, max: number): void {
    // the growth up to this point belongs to the new window, so the previous window is closed without it
    this.#open(time)
    this.#samples += samples
    this.#total += sum
    this.#lowest = Math.min(this.#lowest, min)
    this.#highest = Math.max(this.#highest, max)
    this.#closing = this.#grown
  }
  /** Value of the counter at the last point of the window. */
  #closing = 0

  #addHistogram(time: number, samples: number, sum: Histogram, counter: Histogram): void {
    const follows = this.#histogram !== null && canFollow(counter, this.#histogram)
    if (!follows || (time > this.#endMs && this.#count.length >= samplesPerChunk - 1)) this.#cut()
    this.#open(time)
    this.#samples += samples
    this.#histograms = this.#histograms === null ? sum : add(this.#histograms, sum)!.result
    this.#histogram = counter
  }

  /** If the time is beyond the current window, closes that and begins the one with this time. */
  #open(time: number): void {
    if (time > this.#endMs) {
      this.#close(this.#endMs)
      this.#endMs = (Math.floor(time / this.#resolutionMs) + 1) * this.#resolutionMs - 1
    }
    this.#lastMs = time
  }

  /** Appends the current window as a point at this time, unless it is empty. */
  #close(time: number): void {
    if (this.#samples === 0) return
    this.#count.push(time, this.#samples)
    if (this.#histogram === null) {
      this.#sum.push(time, this.#total)
      this.#min.push(time, this.#lowest)
      this.#max.push(time, this.#highest)
      this.#counter.push(time, this.#closing)
    } else {
      const isGauge = this.#histogram.counterReset === counterReset.gauge
      // Sums of windows rise and fall, so they are stored as gauges
      this.#sum.push(time, 0, asFloat(this.#histograms!, true))
      this.#counter.push(time, 0, asFloat(this.#histogram, isGauge))
    }
    this.#samples = 0
    this.#total = 0
    this.#lowest = Infinity
    this.#highest = -Infinity
    this.#histograms = null
  }

  /**
   * Ends the chunk. Later samples may be in the same window, so the last point gets the time of its newest sample, not
   * the window's end.
   */
  #cut(): void {
    this.#close(Math.min(this.#endMs, this.#lastMs))
    this.#endMs = -Infinity
    const { length, times } = this.#count
    if (length > 0) {
      const maxTime = times[length - 1]!
      if (this.#histogram === null) this.#counter.push(maxTime, this.#before)
      const parts =
        this.#histogram === null
          ? [this.#count, this.#sum, this.#min, this.#max, this.#counter]
          : [this.#count, this.#sum, null, null, this.#counter]
      this.#chunks.push({ encoding: downsampledEncoding, minTime: times[0]!, maxTime, bytes: encodeParts(parts) })
    }
    for (const columns of [this.#count, this.#sum, this.#min, this.#max, this.#counter]) columns.clear()
    this.#histogram = null
  }
}

/** Whether both histograms fit into one chunk, and the counter was not reset between them. */
function canFollow(next: Histogram, before: Histogram): boolean {
  if (
    next.schema !== before.schema ||
    next.zeroThreshold !== before.zeroThreshold ||
    !boundsMatch(next.customBounds, before.customBounds)
  )
    return false
  const isGauge = next.counterReset === counterReset.gauge
  if (isGauge !== (before.counterReset === counterReset.gauge)) return false
  // a reset hint refers to the previous sample, which may not be the one that is compared here
  return (
    isGauge ||
    (next.counterReset !== counterReset.reset && !detectReset(withCounterReset(next, counterReset.unknown), before))
  )
}

function asFloat(histogram: Histogram, isGauge: boolean): Histogram {
  return { ...histogram, isFloat: true, counterReset: isGauge ? counterReset.gauge : counterReset.unknown }
}

const out = new ByteWriter(4096)

/** Encodes a chunk from its count, sum, min, max and counter. Null stands for a missing part. */
export function encodeParts(parts: readonly (SampleColumns | null)[]): Uint8Array {
  out.length = 0
  for (const part of parts) {
    if (part === null) {
      out.uvarint(0)
      continue
    }
    let encoding: number = chunkEncoding.xor
    let bytes: Uint8Array
    if (part.histograms === null) bytes = encodeXorView(part.times, part.bits, 0, part.length)
    else {
      const chunks = encodeChunks(part)
      assert(chunks.length === 1, 'consecutive histograms do not fit into a chunk')
      ;({ encoding, bytes } = chunks[0]!)
    }
    out.uvarint(bytes.length)
    out.u8(encoding)
    out.raw(bytes)
  }
  return out.written().slice()
}
