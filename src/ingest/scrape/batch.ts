// The samples of one scrape, in columns. All targets of a thread share one builder,
// because the appender copies a batch before `append` returns.
import { firstCapacity, growTo } from '../../core/base/grow-column.ts'
import type { ExemplarSample, HistogramSample, SampleBatch, SeriesHandle } from '../../core/model/appender.ts'
import { ReusedBuckets } from '../../core/model/bucket-pool.ts'
import type { Histogram } from '../../core/model/histogram.ts'
import { isStale, isStaleAt, staleHigh, staleLow } from '../../core/model/staleness.ts'

export class BatchBuilder {
  length = 0
  /** The series of each sample, as the number that the appender has given it. */
  handles = new Uint32Array(firstCapacity)
  values: Float64Array = new Float64Array(firstCapacity)
  /** The memory of `values` as two words each. Staleness markers are NaNs, whose exact bits a number may lose. */
  bits: Uint32Array = new Uint32Array(this.values.buffer)
  /** The time of the scrape. */
  timeMs = 0
  /** The time of each sample; null while all have the time of the scrape. */
  times: Float64Array | null = null
  /** The memory of `times`, kept for reuse while `times` is null. */
  #reusedTimes: Float64Array = new Float64Array(0)
  /** The start time of each sample, 0 if it has none; null while no sample has one. */
  #startTimes: Float64Array | null = null
  histograms: HistogramSample[] = []
  /** Memory for the buckets of `histograms`. */
  readonly buckets = new ReusedBuckets()
  exemplars: ExemplarSample[] = []
  hasStaleMarkers = false

  begin(timeMs: number): void {
    this.timeMs = timeMs
    this.truncate()
  }

  /** Removes all samples, and keeps the time of the scrape. */
  truncate(): void {
    this.length = 0
    this.times = null
    this.#startTimes = null
    this.histograms = []
    this.buckets.reset()
    this.exemplars = []
    this.hasStaleMarkers = false
  }

  reserve(sampleCount: number): void {
    const neededCapacity = this.length + sampleCount
    if (neededCapacity <= this.handles.length) return

    const capacity = Math.max(neededCapacity, this.handles.length * 2)
    this.handles = growTo(this.handles, capacity)
    this.bits = growTo(this.bits, capacity * 2)
    this.values = new Float64Array(this.bits.buffer)
    if (this.times !== null) {
      this.times = growTo(this.times, capacity)
      this.#reusedTimes = this.times
    }
    if (this.#startTimes !== null) this.#startTimes = growTo(this.#startTimes, capacity)
  }

  push(handle: SeriesHandle, value: number): void {
    if (this.length === this.handles.length) this.reserve(1)
    const i = this.length++
    this.handles[i] = handle
    this.values[i] = value
    if (this.times !== null) this.times[i] = this.timeMs
  }

  /** Like `push`, for a sample with a timestamp of its own. */
  pushAt(handle: SeriesHandle, value: number, timeMs: number): void {
    if (this.length === this.handles.length) this.reserve(1)
    if (this.times === null) {
      if (this.#reusedTimes.length < this.handles.length) this.#reusedTimes = new Float64Array(this.handles.length)
      this.times = this.#reusedTimes
      this.times.fill(this.timeMs, 0, this.length)
    }
    const i = this.length++
    this.handles[i] = handle
    this.values[i] = value
    this.times[i] = timeMs
  }

  /** Sets the start time of the newest sample. */
  setStartTime(startTimeMs: number): void {
    this.#startTimes ??= new Float64Array(this.handles.length)
    this.#startTimes[this.length - 1] = startTimeMs
  }

  /**
   * Adds a staleness marker, as its exact bits.
   * @param histogram the marker for a series of native histograms; null for a series of floats.
   */
  pushStale(handle: SeriesHandle, histogram: Histogram | null = null): void {
    this.hasStaleMarkers = true
    if (histogram !== null) {
      this.histograms.push({ handle, timeMs: this.timeMs, histogram })
      return
    }

    if (this.length === this.handles.length) this.reserve(1)
    const i = this.length++
    this.handles[i] = handle
    this.bits[i * 2] = staleLow
    this.bits[i * 2 + 1] = staleHigh
    if (this.times !== null) this.times[i] = this.timeMs
  }

  /** Removes the samples and staleness markers for which `isDropped` returns true. */
  drop(isDropped: (isMarker: boolean, handle: SeriesHandle) => boolean): void {
    const { handles, bits, times } = this
    let keptCount = 0
    for (let i = 0; i < this.length; i++) {
      if (isDropped(isStaleAt(bits, i), handles[i]!)) continue
      handles[keptCount] = handles[i]!
      bits[keptCount * 2] = bits[i * 2]!
      bits[keptCount * 2 + 1] = bits[i * 2 + 1]!
      if (times !== null) times[keptCount] = times[i]!
      if (this.#startTimes !== null) this.#startTimes[keptCount] = this.#startTimes[i]!
      keptCount++
    }
    this.#startTimes?.fill(0, keptCount, this.length)
    this.length = keptCount
    this.histograms = this.histograms.filter(({ handle, histogram }) => !isDropped(isStale(histogram.sum), handle))
  }

  /** Views of the columns, valid until the next `begin`. */
  batch(): SampleBatch {
    return {
      length: this.length,
      handles: this.handles.subarray(0, this.length),
      values: this.values.subarray(0, this.length),
      times: this.times === null ? null : this.times.subarray(0, this.length),
      timeMs: this.timeMs,
      ...(this.#startTimes !== null && { startTimes: this.#startTimes.subarray(0, this.length) }),
      ...(this.histograms.length > 0 && { histograms: this.histograms }),
      ...(this.exemplars.length > 0 && { exemplars: this.exemplars }),
    }
  }
}
