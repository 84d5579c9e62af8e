// Stores series in memory, for promqltest and for unit tests of rules.
import { counterReset, type CounterReset, type Histogram } from '../../core/model/histogram.ts'
import { boundsMatch, withCounterReset } from '../../core/model/histogram-arithmetic.ts'
import { detectReset } from '../../core/model/histogram-reset.ts'
import { compareLabels, labelsKey, labelValue, type Labels } from '../../core/model/labels.ts'
import { compileMatchers } from '../../core/model/matching.ts'
import type { SampleColumns, SelectQuery, SeriesSet, SeriesSource } from '../../core/model/samples.ts'
import { isStale } from '../../core/model/staleness.ts'

export const unknownStartTimeMs = 0

type StoredSeries = {
  labels: Labels
  times: number[]
  /** Staleness markers are stored as bits: see core/model/staleness.ts. */
  values: number[]
  histograms: (Histogram | null)[]
  /** The start time of each sample's counter, or `unknownStartTimeMs`. */
  startTimes: number[]
  hasHistograms: boolean
  /** Histograms with the counter reset hints that a storage would return; null if samples were added since. */
  hinted: (Histogram | null)[] | null
}

export class MemoryStorage implements SeriesSource {
  readonly #series = new Map<string, StoredSeries>()

  get seriesCount(): number {
    return this.#series.size
  }

  clear(): void {
    this.#series.clear()
  }

  /** Samples of a series may be added in any order. Among equal times, the last one counts. */
  append(
    labels: Labels,
    timeMs: number,
    value: number,
    histogram: Histogram | null = null,
    startTimeMs = unknownStartTimeMs,
  ): void {
    const key = labelsKey(labels)
    const series = this.#series.getOrInsertComputed(key, () => ({
      labels,
      times: [],
      values: [],
      histograms: [],
      startTimes: [],
      hasHistograms: false,
      hinted: null,
    }))

    let index = series.times.length
    while (index > 0 && series.times[index - 1]! >= timeMs) index--
    const replacedCount = series.times[index] === timeMs ? 1 : 0
    series.times.splice(index, replacedCount, timeMs)
    series.values.splice(index, replacedCount, value)
    series.histograms.splice(index, replacedCount, histogram)
    series.startTimes.splice(index, replacedCount, startTimeMs)
    series.hinted = null
    series.hasHistograms ||= histogram !== null
  }

  /** Selects series, sorted by labels. */
  select({ matchers, startMs, endMs }: SelectQuery): SeriesSet {
    const compiled = compileMatchers(matchers)
    const selected = [...this.#series.values()]
      .filter((series) => compiled.every((matcher) => matcher.matches(labelValue(series.labels, matcher.name))))
      .sort((a, b) => compareLabels(a.labels, b.labels))
    return {
      length: selected.length,
      labels: (index) => selected[index]!.labels,
      read: (index, into) => {
        into.clear()
        copySamples(selected[index]!, startMs, endMs, into)
      },
    }
  }
}

function copySamples(series: StoredSeries, startMs: number, endMs: number, into: SampleColumns): void {
  if (series.hasHistograms) series.hinted ??= withHints(series)
  for (let i = 0; i < series.times.length; i++) {
    const timeMs = series.times[i]!
    if (timeMs < startMs || timeMs > endMs) continue
    into.push(timeMs, series.values[i]!, series.hasHistograms ? series.hinted![i]! : null, series.startTimes[i]!)
  }
}

/** A chunk of Prometheus' head never crosses a multiple of this duration. */
const chunkRangeMs = 7_200_000

/**
 * The histograms with the counter reset hints that they would have if read from chunks: "unknown" for the first one of
 * a chunk, and "no reset" for the others. Gauges have chunks of their own.
 * A new chunk begins after floats and staleness markers, at resets, when the layout changes, and with each chunk range.
 */
function withHints(series: StoredSeries): (Histogram | null)[] {
  let previous: Histogram | null = null
  let previousMs = 0
  return series.histograms.map((histogram, i) => {
    const timeMs = series.times[i]!
    if (histogram === null) {
      previous = null
      return null
    }
    if (isStale(histogram.sum)) {
      previous = null
      return histogram
    }

    const isInSameChunkRange = Math.floor(timeMs / chunkRangeMs) === Math.floor(previousMs / chunkRangeMs)
    let hint: CounterReset = counterReset.unknown
    if (histogram.counterReset === counterReset.gauge) hint = counterReset.gauge
    else if (previous !== null && isInSameChunkRange && continuesChunk(histogram, previous))
      hint = counterReset.notReset

    previous = histogram
    previousMs = timeMs
    return withCounterReset(histogram, hint)
  })
}

/** Whether a counter histogram can follow `previous` in one chunk: it has the same layout, and is no reset. */
function continuesChunk(histogram: Histogram, previous: Histogram): boolean {
  if (previous.counterReset === counterReset.gauge || histogram.counterReset === counterReset.reset) return false
  if (histogram.schema !== previous.schema || histogram.zeroThreshold !== previous.zeroThreshold) return false
  if (detectReset(withCounterReset(histogram, counterReset.unknown), previous)) return false
  return histogram.customBounds === null || boundsMatch(histogram.customBounds, previous.customBounds)
}
