// Reads the samples of a bare range selector such as `x[5m]`, which are the result of an instant query.
import type { Steps } from '../../core/base/steps.ts'
import { histogramSize } from '../../core/model/histogram-arithmetic.ts'
import type { Labels } from '../../core/model/labels.ts'
import type { SampleColumns, SeriesSet } from '../../core/model/samples.ts'
import { executionError, type Budget } from '../budget.ts'
import { removeStale, splitHistograms } from '../functions/sample-kinds.ts'
import { stripBuckets } from '../histogram-stats.ts'
import { firstAtOrBeyond } from '../kernels/counter.ts'
import { interpolated } from '../kernels/extended-growth.ts'
import { firstAfter } from '../kernels/window.ts'
import { rawSeriesBytes } from '../memory.ts'
import { readTimesOf, type Leaf, type RawWork } from './leaf-definition.ts'
import type { LeafStats, RawSeries } from './leaf-result.ts'

/** The work for a series besides that for its samples, in the units of `budget.tick`. */
const workPerSeries = 16

/**
 * Reads the first `seriesCount` series of a set, with pauses between them.
 * @param leaf the selector and its times.
 * @param columns scratch memory for the samples of one series.
 */
export function* rawSteps(
  leaf: Leaf,
  work: RawWork,
  set: SeriesSet,
  seriesCount: number,
  columns: SampleColumns,
  stats: LeafStats,
  budget: Budget,
): Steps<RawSeries[]> {
  const { firstMs: endMs } = readTimesOf(leaf)
  const startMs = endMs - work.rangeMs
  // `anchored` also reads the lookback before the range, and `smoothed` that on both sides
  const marginMs = work.anchored || work.smoothed ? leaf.lookbackMs : 0
  const readStartMs = startMs - marginMs
  const readEndMs = work.smoothed ? endMs + marginMs : endMs

  const out: RawSeries[] = []
  for (let i = 0; i < seriesCount; i++) {
    set.read(i, columns)
    budget.tick(columns.length + workPerSeries)
    if (budget.takePause()) yield
    if (columns.length === 0) continue

    // Leave only floats in the columns
    if (leaf.statsOnly && columns.histograms !== null) stripBuckets(columns)
    const series = columns.histograms === null ? null : splitHistograms(columns)
    const floatCount = removeStale(columns)

    const { times, values } = columns
    const begin = firstAfter(times, 0, floatCount, readStartMs)
    const end = firstAfter(times, begin, floatCount, readEndMs)
    const histogramBegin = series === null ? 0 : firstAfter(series.times, 0, series.length, readStartMs)
    const histogramEnd = series === null ? 0 : firstAfter(series.times, histogramBegin, series.length, readEndMs)
    if (histogramBegin < histogramEnd && marginMs > 0)
      throw executionError(`${work.anchored ? 'anchored' : 'smoothed'} modifier is not supported with histograms`)

    const raw: RawSeries =
      marginMs > 0 && begin < end
        ? withSamplesAtBounds(set.labels(i), times, values, begin, end, startMs, endMs, work.smoothed)
        : {
            labels: set.labels(i),
            times: times.slice(begin, end),
            values: values.slice(begin, end),
            histogramTimes: series === null ? new Float64Array(0) : series.times.slice(histogramBegin, histogramEnd),
            histograms: series === null ? [] : series.histograms.slice(histogramBegin, histogramEnd),
          }

    let size = raw.times.length
    for (const histogram of raw.histograms) size += histogramSize(histogram)
    if (size === 0) continue
    budget.take(size)
    budget.reserve(rawSeriesBytes(raw))
    // The statistics have an entry for each step, and an instant query has only one
    stats.samples[0]! += size
    stats.read[0]! += size
    out.push(raw)
  }
  return out
}

/** The samples of an anchored or smoothed range, with one more at each of its bounds. */
function withSamplesAtBounds(
  labels: Labels,
  times: Float64Array,
  values: Float64Array,
  begin: number,
  end: number,
  startMs: number,
  endMs: number,
  smoothed: boolean,
): RawSeries {
  const emptySeries: RawSeries = {
    labels,
    times: new Float64Array(0),
    values: new Float64Array(0),
    histogramTimes: new Float64Array(0),
    histograms: [],
  }

  // Of the samples [begin, end), `first` and `last` give the values at the bounds
  let last = end - 1
  let first = Math.max(begin, firstAfter(times, begin, last, startMs) - 1)
  if (smoothed) last = firstAtOrBeyond(times, begin, last, endMs)
  if (times[last]! <= startMs) return emptySeries
  const left =
    smoothed && times[first]! < startMs
      ? interpolated(times[first]!, values[first]!, times[first + 1]!, values[first + 1]!, startMs)
      : values[first]!
  const right =
    smoothed && last > begin && times[last]! > endMs
      ? interpolated(times[last - 1]!, values[last - 1]!, times[last]!, values[last]!, endMs)
      : values[last]!

  // Between `left` and `right`, keep only the samples strictly inside the range
  if (times[first]! <= startMs) first++
  if (times[last]! >= endMs) last--
  const innerEnd = Math.max(first, last + 1)
  return {
    ...emptySeries,
    times: Float64Array.from([startMs, ...times.subarray(first, innerEnd), endMs]),
    values: Float64Array.from([left, ...values.subarray(first, innerEnd), right]),
  }
}
