// Range functions that follow the samples of a window in time order, where floats and histograms may alternate.
// A window is the samples that one step `k` reads. Its floats are those from `lo[k]` to before `hi[k]` in the frame,
// and a float result goes to `out[base + k]`. A start time of 0 is unknown, and `startedAnew` tells whether start times
// show a counter reset.
import { startedAnew } from '../kernels/counter.ts'
import { firstAfter, type WindowFrame } from '../kernels/window.ts'
import type { Histogram } from '../../core/model/histogram.ts'
import { equals } from '../../core/model/histogram-arithmetic.ts'
import { detectReset } from '../../core/model/histogram-reset.ts'
import { floatSample } from '../vector.ts'
import { histogramInstantGrowth, type HistogramSeries, type Noting } from './range-histograms.ts'

/** Window `k` of the frame's floats, and the histograms from `a` to before `b`. */
type MixedWindow = Readonly<{ frame: WindowFrame; k: number; series: HistogramSeries; a: number; b: number }>

/**
 * Counts the resets, or else the changes, in a window's floats and histograms, taken in time order. A switch between
 * the two kinds counts as both. Returns −1 if an anchored range has no samples of its own.
 * @param anchorMs the start of an anchored range, which begins with the last sample up to then; otherwise null.
 */
export function mixedEvents({ frame, series, a, b, k }: MixedWindow, resets: boolean, anchorMs: number | null): number {
  const { lo, hi, times, values, startTimes } = frame
  // `f` and `h` are the indexes of the next float and the next histogram
  let f = lo[k]!
  const fEnd = hi[k]!
  let h = a
  if (anchorMs !== null) {
    const fIn = firstAfter(times, f, fEnd, anchorMs)
    const hIn = firstAfter(series.times, a, b, anchorMs)
    if (fIn === fEnd && hIn === b) return -1
    const fAnchor = fIn > f ? times[fIn - 1]! : -Infinity
    const hAnchor = hIn > a ? series.times[hIn - 1]! : -Infinity
    f = fIn
    h = hIn
    if (fAnchor !== -Infinity || hAnchor !== -Infinity) {
      if (fAnchor >= hAnchor) f--
      else h--
    }
  }
  let count = 0
  let first = true
  let previousHistogram: Histogram | null = null
  let previousValue = 0
  let previousTime = 0
  let previousStart = 0
  while (f < fEnd || h < b) {
    let histogram: Histogram | null = null
    let value = 0
    let time: number
    let start = 0
    if (h >= b || (f < fEnd && times[f]! < series.times[h]!)) {
      value = values[f]!
      time = times[f]!
      if (startTimes !== null) start = startTimes[f]!
      f++
    } else {
      histogram = series.histograms[h]!
      time = series.times[h]!
      if (series.starts !== null) start = series.starts[h]!
      h++
    }
    if (!first) {
      if ((histogram === null) !== (previousHistogram === null)) count++
      else if (resets) {
        const anew = startedAnew(previousStart, previousTime, start, time)
        if (anew || (histogram === null ? value < previousValue : detectReset(histogram, previousHistogram!))) count++
      } else if (histogram !== null) {
        if (!equals(histogram, previousHistogram!)) count++
      } else if (value !== previousValue && (value === value || previousValue === previousValue)) count++
    }
    first = false
    previousHistogram = histogram
    previousValue = value
    previousTime = time
    previousStart = start
  }
  return count
}

/**
 * irate or idelta of the last two samples of a window that has histograms. Returns the result if both are histograms.
 * If both are floats, writes the result to the frame, and returns null. One of each gives only a warning.
 */
export function mixedInstantGrowth(
  { frame, series, a, b, k }: MixedWindow,
  isRate: boolean,
  noting: Noting,
): Histogram | null {
  const { lo, hi, times, values, startTimes, out, present, base } = frame
  // Step back over the last sample, so that `f` or `h` is the index of the sample before it
  let f = hi[k]! - 1
  let h = b - 1
  if (f - lo[k]! + 1 + b - a < 2) return null
  const lastIsFloat = f >= lo[k]! && times[f]! > series.times[h]!
  if (lastIsFloat) f--
  else h--
  const beforeIsFloat = f >= lo[k]! && (h < a || times[f]! > series.times[h]!)
  if (lastIsFloat !== beforeIsFloat) {
    noting.annotations.mixedFloatsHistograms(noting.name, noting.span)
    return null
  }
  if (!lastIsFloat) {
    const elapsed = series.times[h + 1]! - series.times[h]!
    if (elapsed === 0) return null
    const starts = series.starts
    return histogramInstantGrowth(
      series.histograms[h]!,
      series.times[h]!,
      starts === null ? 0 : starts[h]!,
      series.histograms[h + 1]!,
      series.times[h + 1]!,
      starts === null ? 0 : starts[h + 1]!,
      isRate,
      noting,
    )
  }
  const elapsed = times[f + 1]! - times[f]!
  const anew =
    isRate &&
    (values[f + 1]! < values[f]! ||
      (startTimes !== null && startedAnew(startTimes[f]!, times[f]!, startTimes[f + 1]!, times[f + 1]!)))
  const growth = anew ? values[f + 1]! : values[f + 1]! - values[f]!
  out[base + k] = isRate ? growth / (elapsed / 1000) : growth
  present[base + k] = floatSample
  return null
}
