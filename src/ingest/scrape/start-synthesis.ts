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
  #lastValue = 0
  /** What is subtracted from each value: the first one, or 0 after a reset. */
  #baseValue = 0
  #lastHistogram: Histogram | null = null
  #baseHistogram: Histogram | null = null

  /** The value since the start time; null for the first sample, which is not stored. */
  float(value: number, timeMs: number): number | null {
    const isFirst = this.startTimeMs === 0
    if (isFirst) this.#begin(value, timeMs)
    else if (value < this.#lastValue) this.#begin(0, timeMs - 1) // the latest possible time of the reset
    this.#lastValue = value
    return isFirst ? null : value - this.#baseValue
  }

  /** Like `float`, for a native histogram. */
  histogram(histogram: Histogram, timeMs: number): Histogram | null {
    const previous = this.#lastHistogram
    this.#lastHistogram = histogram
    if (previous === null) {
      this.#baseHistogram = histogram
      this.startTimeMs = timeMs
      return null
    }
    if (detectReset(histogram, previous)) {
      this.#baseHistogram = null
      this.startTimeMs = timeMs - 1
    }
    if (this.#baseHistogram === null) return histogram
    const difference = subtract(histogram, this.#baseHistogram)
    assert(difference !== null, 'histograms without a reset between them have the same kind of buckets')
    return { ...compact(difference.result), isFloat: histogram.isFloat, counterReset: histogram.counterReset }
  }

  #begin(baseValue: number, timeMs: number): void {
    this.#baseValue = baseValue
    this.startTimeMs = timeMs
  }
}

/** For each cumulative type, the suffixes that its series add to the name of the family. */
const suffixesByType: Readonly<Partial<Record<MetricType, RegExp>>> = {
  counter: /_total$/,
  histogram: /_(?:bucket|sum|count)$/,
  summary: /_(?:sum|count)$/,
}

/** Whether a series is cumulative, so that it can have a start time. This follows from the last `# TYPE` before it. */
export function isCumulative(name: string, family: string, type: MetricType): boolean {
  const suffix = suffixesByType[type]
  if (suffix === undefined) return false
  const isQuantile = type === 'summary' && !suffix.test(name)
  if (isQuantile) return false

  // The family of a counter may be named with or without `_total`.
  const baseName = type === 'counter' ? family.replace(suffix, '') : family
  return name.replace(suffix, '') === baseName
}
