// rate, increase and delta with the modifier `anchored` or `smoothed`. Source: prometheus promql/functions.go.
//
// The kernel handles the windows k in [from, to) of one series (window.ts). Window k has the samples from lo[k] to
// before hi[k]. Its result goes to out[base + k], and present[base + k] = 1 says that there is one. A sample's start
// time is when its counter began at zero, and `startedAnew` tells whether start times show a reset between two samples.
import { firstAtOrBeyond, startedAnew, unknownStart } from './counter.ts'
import { firstAfter, type WindowFrame } from './window.ts'

/** Whether the start time of the sample at `timeMs` means that the counter was reset after `limitMs`. */
function startedAfter(limitMs: number, start: number, timeMs: number): boolean {
  return start !== unknownStart && start > limitMs && start < timeMs
}

/**
 * Instead of extrapolating, this subtracts the value at the range's start (`left`) from that at its end (`right`). The
 * value at a bound is that of the last sample up to it (anchored), or is interpolated between the samples around it
 * (smoothed). A counter's start time counts as a further point with the value 0.
 *
 * So windows here are wider than the range: they include `lookbackMs` before it and, if smoothed, after it.
 * @param rangeEndMs the end of the range itself at step 0.
 */
export function extendedGrowth(
  frame: WindowFrame,
  from: number,
  to: number,
  smoothed: boolean,
  isCounter: boolean,
  perSecond: boolean,
  rangeEndMs: number,
  lookbackMs: number,
): void {
  const { times, values, lo, hi, out, present, base, stepMs, rangeMs } = frame
  const starts = isCounter ? frame.startTimes : null
  const interpolate = isCounter ? interpolatedCounter : interpolated
  for (let k = from; k < to; k++) {
    const begin = lo[k]!
    const end = hi[k]!
    if (end === begin) continue
    const endMs = rangeEndMs + k * stepMs
    const startMs = endMs - rangeMs

    // `first` is the last sample at or before the start, or else the window's first. If smoothed, `last` is the first
    // sample at or after the end, or else the window's last.
    let last = end - 1
    // As in Prometheus, the search leaves out the last sample
    let first = Math.max(begin, firstAfter(times, begin, last, startMs) - 1)
    if (smoothed) last = firstAtOrBeyond(times, begin, last, endMs)
    if (times[last]! <= startMs) continue

    const firstMs = times[first]!
    const firstStart = starts === null ? unknownStart : starts[first]!
    const beganInLookback = startedAfter(startMs - lookbackMs, firstStart, firstMs)
    // All samples are after the range, and no start time shows that the counter existed within it
    const areAllAfterRange = smoothed && firstMs > endMs
    if (areAllAfterRange && (!beganInLookback || startedAfter(endMs, firstStart, firstMs))) continue

    // Find the value at the range's start, between an earlier and a later point. `leftStart` is the counter's start
    // time as of that bound, for detecting resets below.
    let left = values[first]!
    let leftStart = firstStart > startMs && firstMs !== startMs ? unknownStart : firstStart
    if (firstMs > startMs) {
      // No sample precedes the range, but the counter may be known to have begun at 0
      if (beganInLookback)
        left = smoothed && firstStart <= startMs ? interpolatedCounter(firstStart, 0, firstMs, left, startMs) : 0
    } else if (firstMs < startMs) {
      let earlierMs = firstMs
      let earlierValue = left
      let laterMs = times[first + 1]!
      let laterValue = values[first + 1]!
      const nextStart = starts === null ? unknownStart : starts[first + 1]!
      if (startedAfter(startMs, nextStart, laterMs)) {
        // The reset came after the bound, so its zero is the later point
        laterMs = nextStart
        laterValue = 0
      } else if (startedAnew(firstStart, firstMs, nextStart, laterMs)) {
        // The reset came by the bound, so its zero is the earlier point
        earlierMs = nextStart
        earlierValue = 0
        leftStart = nextStart
      }
      left = smoothed ? interpolate(earlierMs, earlierValue, laterMs, laterValue, startMs) : earlierValue
    }

    // Find the value at the range's end in the same way
    const lastMs = times[last]!
    const lastStart = starts === null ? unknownStart : starts[last]!
    let right = values[last]!
    let rightStart = lastStart > endMs ? unknownStart : lastStart
    if (lastMs > endMs) {
      if (last === begin) {
        if (beganInLookback) right = lastStart <= endMs ? interpolatedCounter(lastStart, 0, lastMs, right, endMs) : 0
      } else {
        let earlierMs = times[last - 1]!
        let earlierValue = values[last - 1]!
        let laterMs = lastMs
        let laterValue = right
        const previousStart = starts === null ? unknownStart : starts[last - 1]!
        if (startedAfter(endMs, lastStart, lastMs)) {
          laterMs = lastStart
          laterValue = 0
          rightStart = previousStart
        } else if (startedAnew(previousStart, earlierMs, lastStart, lastMs)) {
          earlierMs = lastStart
          earlierValue = 0
        }
        right = interpolate(earlierMs, earlierValue, laterMs, laterValue, endMs)
      }
    }

    let growth = right - left
    if (isCounter) {
      // Add back the value before each reset between the bounds
      if (firstMs <= startMs) first++
      if (lastMs >= endMs) last--
      let correction = 0
      let previous = left
      let previousMs = startMs
      let previousStart = leftStart
      for (let i = first; i <= last; i++) {
        const sampleStart = starts === null ? unknownStart : starts[i]!
        if (values[i]! < previous || startedAnew(previousStart, previousMs, sampleStart, times[i]!))
          correction += previous
        previous = values[i]!
        previousMs = times[i]!
        previousStart = sampleStart
      }
      if (right < previous || startedAnew(previousStart, previousMs, rightStart, endMs)) correction += previous
      growth += correction
    }
    out[base + k] = perSecond ? growth / (rangeMs / 1000) : growth
    present[base + k] = 1
  }
}

/** The value at `timeMs` on the line between two samples. */
export function interpolated(
  earlierMs: number,
  earlierValue: number,
  laterMs: number,
  laterValue: number,
  timeMs: number,
): number {
  return earlierValue + ((laterValue - earlierValue) * (timeMs - earlierMs)) / (laterMs - earlierMs)
}

/** Like `interpolated`. If the counter was reset between the samples, it is assumed to rise from 0. */
function interpolatedCounter(
  earlierMs: number,
  earlierValue: number,
  laterMs: number,
  laterValue: number,
  timeMs: number,
): number {
  const wasReset = laterValue < earlierValue
  return interpolated(earlierMs, wasReset ? 0 : earlierValue, laterMs, laterValue, timeMs)
}
