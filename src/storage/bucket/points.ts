// Samples of one series, some of which may be downsampled points.
//
// A downsampled point stands for all samples in a window of time. The window's length is the point's resolution.
import { growTo } from '../../core/base/grow-column.ts'
import { SampleColumns } from '../../core/model/samples.ts'

const rawResolutionMs = 0

export class Points {
  columns = new SampleColumns()
  /** For each sample, the resolution of its block in ms, 0 for raw samples; null if all are raw. */
  resolutions: Float64Array | null = null
  /** The memory of `resolutions`, which is reused after `clear`. */
  #resolutionsBuffer = new Float64Array(0)

  clear(): void {
    this.columns.clear()
    this.resolutions = null
  }

  /** Sets the resolution of the samples [from, to). Until then, it is 0. */
  setResolution(from: number, to: number, resolutionMs: number): void {
    const capacity = this.columns.times.length
    if (this.resolutions === null && resolutionMs === rawResolutionMs) return
    if (this.resolutions === null) this.#resolutionsBuffer.fill(rawResolutionMs)
    if (this.#resolutionsBuffer.length < capacity) this.#resolutionsBuffer = growTo(this.#resolutionsBuffer, capacity)
    this.resolutions = this.#resolutionsBuffer.fill(resolutionMs, from, to)
  }

  /** Appends the samples [from, to) of other points, bit for bit. */
  append({ columns: source, resolutions }: Points, from: number, to: number): void {
    const { columns } = this
    const start = columns.length
    columns.reserve(to - from)

    // First the times, histograms and start times. The values follow below
    const hasHistograms = source.histograms !== null || columns.histograms !== null
    const hasStartTimes = source.startTimes !== null || columns.startTimes !== null
    if (!hasHistograms && !hasStartTimes) {
      columns.times.set(source.times.subarray(from, to), start)
      columns.length += to - from
    } else
      for (let i = from; i < to; i++)
        columns.push(source.times[i]!, 0, source.histograms?.[i] ?? null, source.startTimes?.[i] ?? 0)

    // Values are copied as two 32-bit words each, which preserves staleness markers
    columns.bits.set(source.bits.subarray(from * 2, to * 2), start * 2)
    // A weight is the number of samples that a point stands for
    if (source.weights !== null) for (let i = from; i < to; i++) columns.weigh(start + i - from, source.weights[i]!)

    if (resolutions === null) return this.setResolution(start, columns.length, rawResolutionMs)
    // Resolutions are copied in runs of equal ones
    let runEnd = from
    for (let runStart = from; runStart < to; runStart = runEnd) {
      while (runEnd < to && resolutions[runEnd] === resolutions[runStart]) runEnd++
      this.setResolution(start + runStart - from, start + runEnd - from, resolutions[runStart]!)
    }
  }
}

/** The last millisecond before the window of a downsampled point. */
export function beforeWindow(timeMs: number, resolutionMs: number): number {
  return Math.floor(timeMs / resolutionMs) * resolutionMs - 1
}
