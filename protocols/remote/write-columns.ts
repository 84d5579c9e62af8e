import { growTo } from '../../src/core/base/grow-column.ts'
import type { ExemplarSample, HistogramSample, SampleBatch } from '../../src/core/model/appender.ts'
import { origin, type Origin } from '../../src/core/model/senders/sample-origin.ts'
import { isStale } from '../../src/core/model/staleness.ts'

const usualCapacity = 4096
/** Columns that a huge request has made larger than this are not reused. */
const reusedCapacityMax = 1 << 20

/**
 * A batch of received samples that is being filled. The columns are reused for every request. Sample i belongs to
 * handles[i], the storage's number for its series.
 */
export class WriteColumns {
  length = 0
  handles: Uint32Array
  values: Float64Array
  times: Float64Array
  /** The kind of sender, which affects how late the storage accepts the samples. */
  origin: Origin = origin.plain
  /** Start times of samples, 0 if unknown; null if no sample has one. */
  startTimes: Float64Array | null = null
  histograms: HistogramSample[] = []
  exemplars: ExemplarSample[] = []
  /**
   * By handle: the times of the zero samples that start-zeros.ts has added where a series starts. The sender did not
   * send them, so it is no error if the storage refuses them.
   */
  zeros: SampleBatch['zeros']
  #hasTakenEnded = false

  constructor(capacity = usualCapacity) {
    this.handles = new Uint32Array(Math.max(1, capacity))
    this.values = new Float64Array(this.handles.length)
    this.times = new Float64Array(this.handles.length)
  }

  /** Adds the handles of series with a staleness marker to `into`. Further calls for the same batch do nothing. */
  takeEnded(into: Set<number>): void {
    if (this.#hasTakenEnded || this.isEmpty) return
    this.#hasTakenEnded = true
    const { values, handles, length } = this
    for (let i = 0; i < length; i++) if (Number.isNaN(values[i]) && isStale(values[i]!)) into.add(handles[i]!)
    for (const { handle, histogram } of this.histograms) if (isStale(histogram.sum)) into.add(handle)
  }
  clear(): void {
    this.#hasTakenEnded = false
    this.length = 0
    this.startTimes = null
    this.zeros = undefined
    if (this.histograms.length > 0) this.histograms = []
    if (this.exemplars.length > 0) this.exemplars = []
    if (this.handles.length > reusedCapacityMax) {
      this.handles = new Uint32Array(usualCapacity)
      this.values = new Float64Array(usualCapacity)
      this.times = new Float64Array(usualCapacity)
    }
  }
  get isEmpty(): boolean {
    return this.length === 0 && this.histograms.length === 0 && this.exemplars.length === 0
  }
  add(handle: number, timeMs: number, value: number): void {
    if (this.length === this.handles.length) this.grow()
    const i = this.length++
    this.handles[i] = handle
    this.values[i] = value
    this.times[i] = timeMs
  }
  /** Copies a float sample from another batch. */
  copy(from: SampleBatch | WriteColumns, index: number): void {
    // A batch without `times` has one time for all its samples
    const timeMs = from.times === null ? (from as SampleBatch).timeMs : from.times[index]!
    this.add(from.handles[index]!, timeMs, from.values[index]!)
    if (from.startTimes) this.startedAt(from.startTimes[index]!)
  }
  /** Sets the start time of the last sample; 0 if unknown. */
  startedAt(startTimeMs: number): void {
    if (startTimeMs === 0) return
    this.startTimes ??= new Float64Array(this.handles.length)
    this.startTimes[this.length - 1] = startTimeMs
  }
  markZero(handle: number, timeMs: number): void {
    this.zeros ??= new Map()
    const zeroTimes = this.zeros.get(handle) ?? new Set<number>()
    zeroTimes.add(timeMs)
    this.zeros.set(handle, zeroTimes)
  }
  /** Makes room for more samples. */
  reserve(samples: number): void {
    while (this.length + samples > this.handles.length) this.grow()
  }
  grow(): void {
    const capacity = this.handles.length * 2
    const handles = new Uint32Array(capacity)
    handles.set(this.handles)
    // Values are copied as bits, because a staleness marker is a NaN whose exact bits must be preserved
    const values = new Float64Array(capacity)
    new Uint32Array(values.buffer).set(new Uint32Array(this.values.buffer))
    const times = new Float64Array(capacity)
    times.set(this.times)
    this.handles = handles
    this.values = values
    this.times = times
    if (this.startTimes !== null) this.startTimes = growTo(this.startTimes, capacity)
  }
  batch(): SampleBatch {
    // `timeMs` is unused, because each sample has its own time
    const batch: SampleBatch = {
      length: this.length,
      handles: this.handles,
      values: this.values,
      times: this.times,
      timeMs: 0,
    }
    return {
      ...batch,
      ...(this.origin !== origin.plain && { origin: this.origin }),
      ...(this.startTimes !== null && { startTimes: this.startTimes }),
      ...(this.zeros !== undefined && { zeros: this.zeros }),
      ...(this.histograms.length > 0 && { histograms: this.histograms }),
      ...(this.exemplars.length > 0 && { exemplars: this.exemplars }),
    }
  }
}
