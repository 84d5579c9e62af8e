// Counters of downsampled blocks. Their points continue to grow over resets. After the last point of a chunk comes the counter's true last
// value, with the same timestamp.
import { moveSample, type SampleColumns } from '../../model/samples.ts'
import { beforeWindow, type Points } from '../points.ts'

/**
 * Appends one counter without resets. Source: thanos pkg/compact/downsample/downsample.go, ApplyCounterResetsSeriesIterator.
 * @param pieces in the order of time; where they overlap, the first one counts.
 * @returns the true last value; NaN where there is none.
 */
export function joinCounters(pieces: Iterable<SampleColumns>, into: SampleColumns): number {
  let lastMs = -Infinity
  let lastValue = NaN
  let total = 0
  for (const { length, times, values } of pieces) {
    for (let i = 0; i < length; i++) {
      const value = values[i]!
      if (value !== value) continue
      const time = times[i]!
      if (time > lastMs) {
        total = lastMs === -Infinity ? value : total + (value >= lastValue ? value - lastValue : value)
        into.push(time, total)
        lastMs = time
        lastValue = value
      } else if (time === lastMs) lastValue = value
    }
  }
  return lastValue
}

/** Shifts a counter so that it ends with its true last value: later samples, from other blocks or the storage, continue from that value. */
export function endAt({ length, values }: SampleColumns, lastValue: number): void {
  if (length === 0) return
  const shift = values[length - 1]! - lastValue
  if (shift !== 0) for (let i = 0; i < length; i++) values[i]! -= shift
}

/**
 * The first and last point of a chunk have the times of their samples, while the others have the ends of their windows, up to one scrape
 * interval later. That would distort rates around each edge of a chunk. So between chunks, each window gets one point at its end.
 */
export function alignToWindows({ columns, resolutions }: Points): void {
  if (resolutions === null) return
  const { times, weights, histograms, length } = columns
  let kept = 0
  for (let i = 0; i < length; i++) {
    const resolutionMs = resolutions[i]!
    if (resolutionMs > 0 && i + 1 < length && resolutions[i + 1] === resolutionMs && times[i + 1]! - times[i]! !== resolutionMs) {
      const endMs = beforeWindow(times[i]!, resolutionMs) + resolutionMs
      const follows = kept > 0 && times[kept - 1]! > endMs - resolutionMs * 2
      // Histograms stay, because they are not added up over resets
      if (times[i + 1]! <= endMs && follows && histograms === null) {
        if (weights !== null) weights[i + 1]! += weights[i]!
        continue
      }
      if (times[i + 1]! > endMs && times[i + 1]! <= endMs + resolutionMs) times[i] = endMs
    }
    resolutions[kept] = resolutionMs
    moveSample(columns, i, kept++)
  }
  columns.length = kept
  resolutions.fill(0, kept, length)
}
