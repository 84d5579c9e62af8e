// Counters of downsampled blocks. Their points continue to grow over resets. After the last point of a chunk comes the
// counter's true last value, meaning the one that was scraped, with the same timestamp.
//
// A point stands for the samples in one window of time. The length of the windows is the resolution; raw samples have
// 0.
import type { SampleColumns } from '../../../core/model/samples.ts'
import { beforeWindow, type Points } from '../points.ts'

/**
 * Appends one counter without resets. Source: thanos pkg/compact/downsample/downsample.go,
 * ApplyCounterResetsSeriesIterator.
 * @param points floats, in the order of time; where they overlap, the first one counts.
 * @returns the true last value; NaN where there is none.
 */
export function joinCounters({ length, times, values }: SampleColumns, into: SampleColumns): number {
  into.reserve(length)
  const { times: joinedTimes, values: totals } = into
  let joined = into.length
  let lastMs = -Infinity
  let lastValue = NaN
  let total = 0
  for (let i = 0; i < length; i++) {
    const value = values[i]!
    // Skips NaN
    if (value !== value) continue
    const time = times[i]!
    if (time > lastMs) {
      total = lastMs === -Infinity ? value : total + (value >= lastValue ? value - lastValue : value)
      joinedTimes[joined] = lastMs = time
      totals[joined++] = total
      lastValue = value
    } else if (time === lastMs) lastValue = value
  }
  into.length = joined
  return lastValue
}

/**
 * Shifts a counter so that it ends with its true last value: later samples, from other blocks or the storage, continue
 * from that value.
 */
export function endAt({ length, values }: SampleColumns, lastValue: number): void {
  if (length === 0) return
  const shift = values[length - 1]! - lastValue
  if (shift !== 0) for (let i = 0; i < length; i++) values[i]! -= shift
}

/**
 * The first and last point of a chunk have the times of their samples, while the others have the ends of their windows,
 * up to one scrape interval later. That would distort rates around each edge of a chunk. So between chunks, each window
 * gets one point at its end.
 */
export function alignToWindows({ columns, resolutions }: Points): void {
  // Null means that all samples are raw
  if (resolutions === null) return
  const { times, bits, weights, startTimes, histograms, length } = columns
  let kept = 0
  /**
   * The first point that has not yet been moved down over dropped ones. Points are moved in runs, because only about
   * one in a hundred is dropped.
   */
  let from = 0
  // Moves the points [from, to) down, so that they follow the `kept` ones. `bits` has two words for each value.
  const keepUntil = (to: number): void => {
    for (const column of [times, resolutions, weights, startTimes, histograms]) column?.copyWithin(kept, from, to)
    bits.copyWithin(kept * 2, from * 2, to * 2)
    kept += to - from
  }
  for (let i = 0; i + 1 < length; i++) {
    const resolutionMs = resolutions[i]!
    if (times[i + 1]! - times[i]! === resolutionMs || resolutionMs === 0 || resolutions[i + 1] !== resolutionMs)
      continue
    const endMs = beforeWindow(times[i]!, resolutionMs) + resolutionMs
    const previousMs = i > from ? times[i - 1]! : kept > 0 ? times[kept - 1]! : -Infinity
    // Of two points in one window, the first is dropped, and its number of samples (its weight) goes to the second.
    // Histograms stay, because they are not added up over resets. The last point of a window is moved to its end.
    if (times[i + 1]! <= endMs && previousMs > endMs - resolutionMs * 2 && histograms === null) {
      if (weights !== null) weights[i + 1]! += weights[i]!
      keepUntil(i)
      from = i + 1
    } else if (times[i + 1]! > endMs && times[i + 1]! <= endMs + resolutionMs) times[i] = endMs
  }
  keepUntil(length)
  columns.length = kept
  resolutions.fill(0, kept, length)
}
