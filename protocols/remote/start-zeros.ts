// Adds zeros at the start times of series (--enable-feature=created-timestamp-zero-ingestion),
// so that queries count a counter's first value as an increase.
import type { Appender, AppendResult, HistogramSample } from '../../src/model/appender.ts'
import type { Histogram } from '../../src/model/histogram.ts'
import { origin } from '../../src/model/senders/sample-origin.ts'
import type { WriteColumns } from './write-columns.ts'

export class StartZeros {
  /**
   * Zeros before the first sample of their series in the request.
   * They are appended first and separately, because it is normal that the storage rejects them.
   */
  readonly #first = { handles: [] as number[], times: [] as number[], histograms: [] as HistogramSample[] }
  /** The number of zeros where a series restarted between two samples of the request. They are written among the samples. */
  between = 0
  histogramsBetween = 0
  readonly #timesBetween = new Map<number, Set<number>>()
  /** The time of each series' newest sample in the request. */
  readonly #newest = new Map<number, number>()

  clear(): void {
    this.#first.handles.length = 0
    this.#first.times.length = 0
    this.#first.histograms = []
    this.between = 0
    this.histogramsBetween = 0
    this.#timesBetween.clear()
    this.#newest.clear()
  }

  #noteBetween(handle: number, timeMs: number): void {
    this.#timesBetween.set(handle, (this.#timesBetween.get(handle) ?? new Set<number>()).add(timeMs))
  }

  /** Must be called before a sample is added. `startMs` is 0 if unknown. */
  before(columns: WriteColumns, handle: number, startMs: number, timeMs: number): void {
    if (timeMs === 0) return
    if (startMs !== 0 && startMs < timeMs) {
      const newest = this.#newest.get(handle)
      if (newest === undefined) {
        this.#first.handles.push(handle)
        this.#first.times.push(startMs)
      } else if (startMs > newest) {
        this.between++
        this.#noteBetween(handle, startMs)
        columns.add(handle, startMs, 0)
      }
    }
    this.#newest.set(handle, timeMs)
  }

  /** The same for the native histogram that was added last. Called after adding. */
  beforeLastHistogram({ histograms }: WriteColumns): void {
    const last = histograms.at(-1)!
    const { handle, timeMs, startTimeMs = 0, histogram } = last
    if (timeMs === 0) return
    if (startTimeMs !== 0 && startTimeMs < timeMs) {
      const zero = { handle, timeMs: startTimeMs, histogram: emptyHistogram(histogram) }
      const newest = this.#newest.get(handle)
      if (newest === undefined) this.#first.histograms.push(zero)
      else if (startTimeMs > newest) {
        this.histogramsBetween++
        this.#noteBetween(handle, startTimeMs)
        histograms.splice(-1, 0, zero)
      }
    }
    this.#newest.set(handle, timeMs)
  }

  /** Appends the zeros, then the samples. Returns the result for the samples only, null if there are none. */
  async append(appender: Appender, columns: WriteColumns): Promise<AppendResult | null> {
    const { handles, times, histograms } = this.#first
    const { length } = handles
    // both are handed over before waiting for either
    const zeros =
      length + histograms.length === 0
        ? null
        : appender.append({
            length,
            handles: Uint32Array.from(handles),
            values: new Float64Array(length),
            times: Float64Array.from(times),
            timeMs: 0,
            origin: origin.synthetic,
            ...(histograms.length > 0 && { histograms }),
          })
    const samples = columns.isEmpty
      ? null
      : appender.append({ ...columns.batch(), ...(this.#timesBetween.size > 0 && { zeros: this.#timesBetween }) })
    return (await Promise.all([samples, zeros]))[0]
  }
}

/** A histogram with the same kind of buckets, but without observations. */
function emptyHistogram(of: Histogram): Histogram {
  const noBuckets = new Float64Array(0)
  const none = { zeroCount: 0, count: 0, sum: 0, positiveSpans: [], negativeSpans: [] }
  return { ...of, ...none, positiveBuckets: noBuckets, negativeBuckets: noBuckets }
}
