// Adds zeros at the start times of series (--enable-feature=created-timestamp-zero-ingestion),
// so that queries count a counter's first value as an increase. A handle is the storage's number for a series.
import type { Appender, AppendResult, HistogramSample } from '../../src/core/model/appender.ts'
import type { Histogram } from '../../src/core/model/histogram.ts'
import { origin } from '../../src/core/model/senders/sample-origin.ts'
import type { WriteColumns } from './write-columns.ts'

export class StartZeros {
  /**
   * Zeros that are older than all preceding samples of the request, which is the usual case.
   * They are appended first and separately, because it is normal that the storage rejects them.
   */
  readonly #first = { handles: [] as number[], times: [] as number[], histograms: [] as HistogramSample[] }
  /** The numbers of other zeros, for floats and for histograms. Each is written directly before its sample. */
  between = 0
  histogramsBetween = 0
  /** The time of each series' newest sample in the request. */
  readonly #newest = new Map<number, number>()
  /** The time of the oldest sample in the request. */
  #oldestMs = Infinity

  clear(): void {
    this.#first.handles.length = 0
    this.#first.times.length = 0
    this.#first.histograms = []
    this.between = 0
    this.histogramsBetween = 0
    this.#oldestMs = Infinity
    this.#newest.clear()
  }

  /** Notes a sample, and returns where its zero belongs; null if it has none. */
  #place(handle: number, startMs: number, timeMs: number): 'first' | 'between' | null {
    if (timeMs === 0) return null
    const newestMs = this.#newest.get(handle) ?? -Infinity
    this.#newest.set(handle, timeMs)
    this.#oldestMs = Math.min(this.#oldestMs, timeMs)
    if (startMs === 0 || startMs >= timeMs || startMs <= newestMs) return null
    // A series has one handle for each order in which its labels are sent. So any preceding sample may belong to this
    // series, and the zero may only be appended first if it is older than all of them.
    return startMs < this.#oldestMs ? 'first' : 'between'
  }

  /** Must be called before a sample is added. `startMs` is 0 if unknown. */
  before(columns: WriteColumns, handle: number, startMs: number, timeMs: number): void {
    const place = this.#place(handle, startMs, timeMs)
    if (place === 'first') {
      this.#first.handles.push(handle)
      this.#first.times.push(startMs)
    } else if (place === 'between') {
      this.between++
      columns.add(handle, startMs, 0)
      columns.markZero(handle, startMs)
    }
  }

  /** Like `before`, for a native histogram. Must be called after the histogram is added. */
  beforeLastHistogram(columns: WriteColumns): void {
    const { histograms } = columns
    const { handle, timeMs, startTimeMs = 0, histogram } = histograms.at(-1)!
    const place = this.#place(handle, startTimeMs, timeMs)
    if (place === null) return
    const zero = { handle, timeMs: startTimeMs, histogram: emptyHistogram(histogram) }
    if (place === 'first') this.#first.histograms.push(zero)
    else {
      this.histogramsBetween++
      histograms.splice(-1, 0, zero)
      columns.markZero(handle, startTimeMs)
    }
  }

  /** Appends the zeros, then the samples. Returns the result for the samples only, null if there are none. */
  async append(appender: Appender, columns: WriteColumns): Promise<AppendResult | null> {
    const { handles, times, histograms } = this.#first
    const { length } = handles
    // Both appends are started before either is awaited. The batch's `timeMs` is unused, because it has `times`.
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
    const samples = columns.isEmpty ? null : appender.append(columns.batch())
    return (await Promise.all([samples, zeros]))[0]
  }
}

/** A histogram with the same kind of buckets, but without observations. */
function emptyHistogram(of: Histogram): Histogram {
  const noBuckets = new Float64Array(0)
  const none = { zeroCount: 0, count: 0, sum: 0, positiveSpans: [], negativeSpans: [] }
  return { ...of, ...none, positiveBuckets: noBuckets, negativeBuckets: noBuckets }
}
