// Counts the series of a head that are in some state. Each count reads all series.
import type { Head } from './head.ts'

/** Number of series with an open chunk. */
export function openChunks(head: Head): number {
  let open = head.histogramSeries
  for (let series = 0; series < head.count; series++) if (head.xor.counts[series]! > 0) open++
  return open
}

/** Number of series whose newest sample is a staleness marker. */
export function staleSeries(head: Head): number {
  let stale = 0
  for (let series = 0; series < head.count; series++) if (head.alive[series] === 1 && head.isStaleSeries(series)) stale++
  return stale
}

/** Number of stale series that may be removed. */
export function endedSeries(head: Head): number {
  let ended = 0
  for (let series = 0; series < head.count; series++) if (head.hasEnded(series)) ended++
  return ended
}
