// Range functions that follow the samples of a window in time order, where floats and histograms may alternate.
// A window is the samples that one step reads. A `WindowFrame` has the series' floats, and `lo` and `hi` have the
// bounds of each step's window in them. A sample's start time is when its counter began at zero, and `startedAnew`
// tells whether start times show a counter reset.
import { startedAnew, unknownStart } from '../kernels/counter.ts'
import { firstAfter, type WindowFrame } from '../kernels/window.ts'
import type { Histogram } from '../../core/model/histogram.ts'
import { equals } from '../../core/model/histogram-arithmetic.ts'
import { detectReset } from '../../core/model/histogram-reset.ts'
import { floatSample } from '../vector.ts'
import { histogramInstantGrowth, type HistogramSeries, type AnnotationContext } from './range-histograms.ts'

/** The frame's window of this step, and the histograms of `series` from `histogramBegin` to before `histogramEnd`. */
type MixedWindow = Readonly<{
  frame: WindowFrame
  step: number
  series: HistogramSeries
  histogramBegin: number
  histogramEnd: number
}>

/**
 * Counts the resets or the changes in a window's floats and histograms, taken in time order. A switch between the two
 * kinds is both a reset and a change. Returns null if an anchored range has no samples of its own.
 * @param anchorMs the start of an anchored range, which begins with the last sample up to then; otherwise null.
 */
export function mixedEvents(window: MixedWindow, countsResets: boolean, anchorMs: number | null): number | null {
  const { frame, step, series, histogramBegin, histogramEnd } = window
  const { lo, hi, times, values, startTimes } = frame
  const floatBegin = lo[step]!
  const floatEnd = hi[step]!

  let nextFloat = floatBegin
  let nextHistogram = histogramBegin
  if (anchorMs !== null) {
    nextFloat = firstAfter(times, floatBegin, floatEnd, anchorMs)
    nextHistogram = firstAfter(series.times, histogramBegin, histogramEnd, anchorMs)
    if (nextFloat === floatEnd && nextHistogram === histogramEnd) return null

    // Step back to the last sample up to the anchor, if there is one
    const floatBeforeMs = nextFloat > floatBegin ? times[nextFloat - 1]! : -Infinity
    const histogramBeforeMs = nextHistogram > histogramBegin ? series.times[nextHistogram - 1]! : -Infinity
    if (histogramBeforeMs > floatBeforeMs) nextHistogram--
    else if (floatBeforeMs !== -Infinity) nextFloat--
  }

  let count = 0
  let isFirst = true
  let previousHistogram: Histogram | null = null
  let previousValue = 0
  let previousTime = 0
  let previousStart = unknownStart
  while (nextFloat < floatEnd || nextHistogram < histogramEnd) {
    // Take the earlier of the next float and the next histogram
    let histogram: Histogram | null = null
    let value = 0
    let time: number
    let start = unknownStart
    const takesFloat =
      nextHistogram >= histogramEnd || (nextFloat < floatEnd && times[nextFloat]! < series.times[nextHistogram]!)
    if (takesFloat) {
      value = values[nextFloat]!
      time = times[nextFloat]!
      if (startTimes !== null) start = startTimes[nextFloat]!
      nextFloat++
    } else {
      histogram = series.histograms[nextHistogram]!
      time = series.times[nextHistogram]!
      if (series.starts !== null) start = series.starts[nextHistogram]!
      nextHistogram++
    }

    if (!isFirst) {
      const switchesKind = (histogram === null) !== (previousHistogram === null)
      if (switchesKind) count++
      else if (countsResets) {
        if (startedAnew(previousStart, previousTime, start, time)) count++
        else if (histogram === null ? value < previousValue : detectReset(histogram, previousHistogram!)) count++
      } else if (histogram !== null) {
        if (!equals(histogram, previousHistogram!)) count++
      } else {
        const areBothNaN = value !== value && previousValue !== previousValue
        if (value !== previousValue && !areBothNaN) count++
      }
    }

    isFirst = false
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
export function mixedInstantGrowth(window: MixedWindow, isRate: boolean, context: AnnotationContext): Histogram | null {
  const { frame, step, series, histogramBegin, histogramEnd } = window
  const { lo, hi, times, values, startTimes, out, present, base } = frame
  const floatBegin = lo[step]!
  const sampleCount = hi[step]! - floatBegin + (histogramEnd - histogramBegin)
  if (sampleCount < 2) return null

  // Step back over the last sample, so that one of these two indexes points to the sample before it
  let floatIndex = hi[step]! - 1
  let histogramIndex = histogramEnd - 1
  const isLastFloat = floatIndex >= floatBegin && times[floatIndex]! > series.times[histogramIndex]!
  if (isLastFloat) floatIndex--
  else histogramIndex--

  const hasFloatLeft = floatIndex >= floatBegin
  const hasHistogramLeft = histogramIndex >= histogramBegin
  const isPreviousFloat = hasFloatLeft && (!hasHistogramLeft || times[floatIndex]! > series.times[histogramIndex]!)
  if (isLastFloat !== isPreviousFloat) {
    context.annotations.mixedFloatsHistograms(context.name, context.span)
    return null
  }

  const previous = isLastFloat ? floatIndex : histogramIndex
  const last = previous + 1
  if (!isLastFloat) {
    if (series.times[last] === series.times[previous]) return null
    const { starts } = series
    return histogramInstantGrowth(
      series.histograms[previous]!,
      series.times[previous]!,
      starts === null ? unknownStart : starts[previous]!,
      series.histograms[last]!,
      series.times[last]!,
      starts === null ? unknownStart : starts[last]!,
      isRate,
      context,
    )
  }

  const elapsedMs = times[last]! - times[previous]!
  const hasFallen = values[last]! < values[previous]!
  const hasRestarted =
    startTimes !== null && startedAnew(startTimes[previous]!, times[previous]!, startTimes[last]!, times[last]!)
  const wasReset = isRate && (hasFallen || hasRestarted)
  const growth = wasReset ? values[last]! : values[last]! - values[previous]!
  out[base + step] = isRate ? growth / (elapsedMs / 1000) : growth
  present[base + step] = floatSample
  return null
}
