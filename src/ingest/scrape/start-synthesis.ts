// Gives start times to counters and histograms whose targets do not state them (`--enable-feature=st-synthesis`). The
// first sample is the base for counting: it is not stored, but subtracted from later samples. Source: prometheus
// scrape/st_synthesis.go.
import { assert } from '../../core/base/assert.ts'
import { compact, subtract } from '../../core/model/histogram-arithmetic.ts'
import { detectReset } from '../../core/model/histogram-reset.ts'
import type { Histogram } from '../../core/model/histogram.ts'
import type { MetricType } from '../../core/model/metadata.ts'

/** The state of one series. */
export class StartSynthesis {
  /** 0 before the first sample. */
  startTimeMs = 0
  /** The previous value as it was scraped, to detect resets. */
  #last = 0
  /** What is subtracted from each value: the first one, or 0 after a reset. */
  #origin = 0
  #lastHistogram: Histogram | null = null
  #originHistogram: Histogram | null = null

  /** The value since the start time; null for the first sample, which is not stored. */
  float(value: number, timeMs: number): number | null {
    const isFirst = this.startTimeMs === 0
    if (isFirst) this.#begin(value, timeMs)
    else if (value < this.#last) this.#begin(0, timeMs - 1) // the latest possible time of the reset
    this.#last = value
    return isFirst ? null : value - this.#origin
  }

  /** Like `float`, for a native histogram. */
  histogram(histogram: Histogram, timeMs: number): Histogram | null {
    const before = this.#lastHistogram
    this.#lastHistogram = histogram
    if (before === null) {
      this.#originHistogram = histogram
      this.startTimeMs = timeMs
      return null
    }
    if (detectReset(histogram, before)) {
      this.#originHistogram = null
      this.startTimeMs = timeMs - 1
    }
    if (this.#originHistogram === null) return histogram
    const difference = subtract(histogram, this.#originHistogram)
    assert(difference !== null, 'histograms without a reset between them have the same kind of buckets')
    return { ...compact(difference.result), isFloat: histogram.isFloat, counterReset: histogram.counterReset }
  }

  #begin(origin: number, timeMs: number): void {
    this.#origin = origin
    this.startTimeMs = timeMs
  }
}

/** For each cumulative type, the suffixes that its series add to the name of the family. */
const parts: Readonly<Partial<Record<MetricType, RegExp>>> = {
  counter: /_total$/,
  histogram: /_(?:bucket|sum|count)$/,
  summary: /_(?:sum|count)$/,
}

/** Whether a series is cumulative, so that it can have a start time. This follows from the last `# TYPE` before it. */
export function isCumulative(name: string, family: string, type: MetricType): boolean {
  const suffix = parts[type]
  if (suffix === undefined || (type === 'summary' && !suffix.test(name))) return false
  return name.replace(suffix, '') === (type === 'counter' ? family.replace(suffix, '') : family)
}
