// Prepares the counters of downsampled blocks for `rate` and similar functions.
//
// A point stands for the samples in one window of time. The length of the windows is the resolution, which is 0 for raw
// samples. The points of a counter continue to grow over resets. After the last point of a chunk comes the counter's
// true last value, meaning the one that was scraped, with the same timestamp.
import type { SampleColumns } from '../../../core/model/samples.ts'
import { beforeWindow, type Points } from '../points.ts'

/**
 * Joins the points of consecutive chunks into one counter without resets, and appends it to `into`. The points are
 * floats in the order of time; where chunks overlap, the first one counts.
 * Source: thanos pkg/compact/downsample/downsample.go, ApplyCounterResetsSeriesIterator.
 * @returns the true last value; NaN where there is none.
 */
export function joinCounters({ length, times, values }: SampleColumns, into: SampleColumns): number {
  into.reserve(length)
  const { times: joinedTimes, values: totals } = into
  let joinedCount = into.length
  let lastMs = -Infinity
  let lastValue = NaN
  let total = 0
  for (let i = 0; i < length; i++) {
    const value = values[i]!
    // Skips NaN
    if (value !== value) continue
    const time = times[i]!
    if (time > lastMs) {
      // After a reset, the counter has grown from zero
      const growth = value >= lastValue ? value - lastValue : value
      const isFirst = lastMs === -Infinity
      total = isFirst ? value : total + growth
      joinedTimes[joinedCount] = time
      totals[joinedCount++] = total
      lastMs = time
      lastValue = value
    } else if (time === lastMs) {
      // The true last value of a chunk
      lastValue = value
    }
  }
  into.length = joinedCount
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
  let keptCount = 0
  /**
   * The first point that has not yet been moved down over dropped ones. Points are moved in runs, because only about
   * one in a hundred is dropped.
   */
  let runStart = 0
  // Moves the points [runStart, runEnd) down, so that they follow the kept ones. `bits` has two words for each value.
  const keepRun = (runEnd: number): void => {
    for (const column of [times, resolutions, weights, startTimes, histograms])
      column?.copyWithin(keptCount, runStart, runEnd)
    bits.copyWithin(keptCount * 2, runStart * 2, runEnd * 2)
    keptCount += runEnd - runStart
  }

  for (let i = 0; i + 1 < length; i++) {
    const resolutionMs = resolutions[i]!
    const nextMs = times[i + 1]!
    const isAligned = nextMs - times[i]! === resolutionMs
    if (isAligned || resolutionMs === 0 || resolutions[i + 1] !== resolutionMs) continue

    const windowEndMs = beforeWindow(times[i]!, resolutionMs) + resolutionMs
    let previousMs = -Infinity
    if (i > runStart) previousMs = times[i - 1]!
    else if (keptCount > 0) previousMs = times[keptCount - 1]!
    const isNextInSameWindow = nextMs <= windowEndMs
    const isNextInFollowingWindow = nextMs > windowEndMs && nextMs <= windowEndMs + resolutionMs
    const followsGap = previousMs <= windowEndMs - resolutionMs * 2

    if (isNextInSameWindow && !followsGap && histograms === null) {
      // Of two points in one window, the first is dropped, and its number of samples (its weight) goes to the second.
      // Histograms stay, because they are not added up over resets.
      if (weights !== null) weights[i + 1]! += weights[i]!
      keepRun(i)
      runStart = i + 1
    } else if (isNextInFollowingWindow) {
      times[i] = windowEndMs
    }
  }

  keepRun(length)
  columns.length = keptCount
  resolutions.fill(0, keptCount, length)
}
