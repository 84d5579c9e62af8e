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

/** A chunk ends when it has this many closed windows. The open window then becomes its last point. */
const closedWindowsMax = samplesPerChunk - 1

export class Downsampler {
  readonly #resolutionMs: number

  // The five aggregates of the closed windows in the current chunk
  readonly #count = new SampleColumns()
  readonly #sum = new SampleColumns()
  readonly #min = new SampleColumns()
  readonly #max = new SampleColumns()
  readonly #counter = new SampleColumns()
  /** The finished chunks of the series. */
  #chunks: ChunkData[] = []

  // The window that is being filled: its last millisecond, the time of its newest sample, and its aggregates
  #windowEndMs = -Infinity
  #newestMs = -Infinity
  #windowSamples = 0
  #windowSum = 0
  #windowMin = Infinity
  #windowMax = -Infinity
  /** `#counterTotal` at the newest sample of the window. */
  #windowCounter = 0
  /** Null while the series has floats. */
  #windowHistogramSum: Histogram | null = null

  /** The first value of the chunk plus all growth since then. */
  #counterTotal = 0
  #previousValue = 0
  /** Null while the series has floats. */
  #previousHistogram: Histogram | null = null

  constructor(resolutionMs: number) {
    this.#resolutionMs = resolutionMs
  }

  /** All samples of the series, as they were scraped. */
  addSamples({ times, values, histograms, length }: SampleColumns): void {
    // A raw sample is treated as a point that stands for one sample, and whose aggregates all have its value
    const weight = 1
    const floats = { times, counts: null, sums: values, minima: values, maxima: values, counters: values }
    for (let i = 0; i < length; i++) {
      const time = times[i]!
      const histogram = histograms?.[i] ?? null
      if (histogram !== null) {
        if (!Number.isNaN(histogram.sum)) this.#addHistogram(time, weight, histogram, histogram)
        continue
      }

      const value = values[i]!
      if (Number.isNaN(value)) continue
      const isChunkFull = time > this.#windowEndMs && this.#count.length >= closedWindowsMax
      if (this.#previousHistogram !== null || isChunkFull) this.#endChunk()
      this.#advanceCounter(time, value)
      this.#addFloat(time, weight, value, value, value)
      // The fast path takes the following samples, and the loop continues where it has stopped
      if (histograms === null) {
        const stoppedAt = this.#addRun(floats, i + 1, length, closedWindowsMax)
        i = stoppedAt - 1
      }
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

    if (this.#previousHistogram !== null || this.#count.length >= closedWindowsMax) this.#endChunk()
    this.#advanceCounter(counter.times[0]!, counter.values[0]!)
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
    const noWindowLimit = Infinity
    let i = 0
    while (i < count.length) {
      this.#advanceCounter(count.times[i]!, counter.values[i + 1]!)
      this.#addFloat(count.times[i]!, count.values[i]!, sum.values[i]!, min.values[i]!, max.values[i]!)
      i = this.#addRun(floats, i + 1, count.length, noWindowLimit)
    }
    this.#previousValue = counter.values[counter.length - 1]!
  }

  /** The chunks of the series. The next series may follow. */
  finish(): ChunkData[] {
    this.#endChunk()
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
    let closedCount = count.length
    let windowEndMs = this.#windowEndMs
    let samples = this.#windowSamples
    let windowSum = this.#windowSum
    let windowMin = this.#windowMin
    let windowMax = this.#windowMax
    let counterTotal = this.#counterTotal
    let previousValue = this.#previousValue

    let i = from
    for (; i < to && !Number.isNaN(sums[i]); i++) {
      if (times[i]! > windowEndMs) {
        if (closedCount >= windowsMax) break
        // Close the window. The counter's entries are shifted by one, because it begins with the chunk's first value
        count.times[closedCount] = windowEndMs
        sum.times[closedCount] = windowEndMs
        min.times[closedCount] = windowEndMs
        max.times[closedCount] = windowEndMs
        counter.times[closedCount + 1] = windowEndMs
        count.values[closedCount] = samples
        sum.values[closedCount] = windowSum
        min.values[closedCount] = windowMin
        max.values[closedCount] = windowMax
        counter.values[closedCount + 1] = counterTotal
        closedCount++

        windowEndMs = (Math.floor(times[i]! / resolutionMs) + 1) * resolutionMs - 1
        samples = windowSum = 0
        windowMin = Infinity
        windowMax = -Infinity
      }
      samples += counts === null ? 1 : counts[i]!
      windowSum += sums[i]!
      windowMin = Math.min(windowMin, minima[i]!)
      windowMax = Math.max(windowMax, maxima[i]!)
      const value = counters[i]!
      counterTotal += value < previousValue ? value : value - previousValue
      previousValue = value
    }

    count.length = sum.length = min.length = max.length = closedCount
    counter.length = closedCount + 1
    this.#windowEndMs = windowEndMs
    this.#newestMs = times[i - 1]!
    this.#windowSamples = samples
    this.#windowSum = windowSum
    this.#windowMin = windowMin
    this.#windowMax = windowMax
    this.#counterTotal = this.#windowCounter = counterTotal
    this.#previousValue = previousValue
    return i
  }

  /** Adds a value to the counter. After a reset, the whole value counts as growth. */
  #advanceCounter(time: number, value: number): void {
    if (this.#counter.length === 0) {
      this.#counter.push(time, value)
      this.#counterTotal = value
    } else this.#counterTotal += value < this.#previousValue ? value : value - this.#previousValue
    this.#previousValue = value
  }

  #addFloat(time: number, samples: number, sum: number, min: number, max: number): void {
    // the growth up to this point belongs to the new window, so the previous window is closed without it
    this.#enterWindow(time)
    this.#windowSamples += samples
    this.#windowSum += sum
    this.#windowMin = Math.min(this.#windowMin, min)
    this.#windowMax = Math.max(this.#windowMax, max)
    this.#windowCounter = this.#counterTotal
  }

  #addHistogram(time: number, samples: number, sum: Histogram, counter: Histogram): void {
    const follows = this.#previousHistogram !== null && canFollow(counter, this.#previousHistogram)
    const isChunkFull = time > this.#windowEndMs && this.#count.length >= closedWindowsMax
    if (!follows || isChunkFull) this.#endChunk()
    this.#enterWindow(time)
    this.#windowSamples += samples
    this.#windowHistogramSum = this.#windowHistogramSum === null ? sum : add(this.#windowHistogramSum, sum)!.result
    this.#previousHistogram = counter
  }

  /** If the time is beyond the current window, closes that and begins the one with this time. */
  #enterWindow(time: number): void {
    if (time > this.#windowEndMs) {
      this.#closeWindow(this.#windowEndMs)
      this.#windowEndMs = (Math.floor(time / this.#resolutionMs) + 1) * this.#resolutionMs - 1
    }
    this.#newestMs = time
  }

  /** Appends the current window as a point at this time, unless it is empty. */
  #closeWindow(time: number): void {
    if (this.#windowSamples === 0) return
    this.#count.push(time, this.#windowSamples)
    if (this.#previousHistogram === null) {
      this.#sum.push(time, this.#windowSum)
      this.#min.push(time, this.#windowMin)
      this.#max.push(time, this.#windowMax)
      this.#counter.push(time, this.#windowCounter)
    } else {
      const isGauge = this.#previousHistogram.counterReset === counterReset.gauge
      // Sums of windows rise and fall, so they are stored as gauges
      this.#sum.push(time, 0, asFloat(this.#windowHistogramSum!, counterReset.gauge))
      this.#counter.push(time, 0, asFloat(this.#previousHistogram, isGauge ? counterReset.gauge : counterReset.unknown))
    }
    this.#windowSamples = 0
    this.#windowSum = 0
    this.#windowMin = Infinity
    this.#windowMax = -Infinity
    this.#windowHistogramSum = null
  }

  /**
   * Ends the chunk. Later samples may be in the same window, so the last point gets the time of its newest sample, not
   * the window's end.
   */
  #endChunk(): void {
    this.#closeWindow(Math.min(this.#windowEndMs, this.#newestMs))
    this.#windowEndMs = -Infinity
    const { length, times } = this.#count
    if (length > 0) {
      const maxTime = times[length - 1]!
      if (this.#previousHistogram === null) this.#counter.push(maxTime, this.#previousValue)
      const parts =
        this.#previousHistogram === null
          ? [this.#count, this.#sum, this.#min, this.#max, this.#counter]
          : [this.#count, this.#sum, null, null, this.#counter]
      this.#chunks.push({ encoding: downsampledEncoding, minTime: times[0]!, maxTime, bytes: encodeParts(parts) })
    }
    for (const columns of [this.#count, this.#sum, this.#min, this.#max, this.#counter]) columns.clear()
    this.#previousHistogram = null
  }
}

/** Whether both histograms fit into one chunk, and the counter was not reset between them. */
function canFollow(next: Histogram, previous: Histogram): boolean {
  if (
    next.schema !== previous.schema ||
    next.zeroThreshold !== previous.zeroThreshold ||
    !boundsMatch(next.customBounds, previous.customBounds)
  )
    return false
  const isGauge = next.counterReset === counterReset.gauge
  if (isGauge !== (previous.counterReset === counterReset.gauge)) return false
  if (isGauge) return true
  if (next.counterReset === counterReset.reset) return false
  // A hint that there was no reset is not trusted: it refers to the sample just before, which may not be `previous`
  return !detectReset(withCounterReset(next, counterReset.unknown), previous)
}

function asFloat(histogram: Histogram, hint: Histogram['counterReset']): Histogram {
  return { ...histogram, isFloat: true, counterReset: hint }
}

const chunkWriter = new ByteWriter(4096)

/** Encodes a chunk from its count, sum, min, max and counter. Null stands for a missing part. */
export function encodeParts(parts: readonly (SampleColumns | null)[]): Uint8Array {
  chunkWriter.length = 0
  for (const part of parts) {
    if (part === null) {
      chunkWriter.uvarint(0)
      continue
    }
    let encoding: number = chunkEncoding.xor
    let bytes: Uint8Array
    if (part.histograms === null) bytes = encodeXorView(part.times, part.bits, 0, part.length)
    else {
      const chunks = encodeChunks(part)
      assert(chunks.length === 1, 'consecutive histograms do not fit into a chunk')
      encoding = chunks[0]!.encoding
      bytes = chunks[0]!.bytes
    }
    chunkWriter.uvarint(bytes.length)
    chunkWriter.u8(encoding)
    chunkWriter.raw(bytes)
  }
  return chunkWriter.written().slice()
}
