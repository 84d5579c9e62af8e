// Counts the series of a head that are in some state. Each count reads all series.
import type { Head } from './head.ts'

/** Number of series with an open chunk: histograms have a slot for it, and floats a count of samples above 0. */
export function openChunks(head: Head): number {
  let openCount = head.histograms.slots.size
  for (let series = 0; series < head.count; series++) if (head.xor.counts[series]! > 0) openCount++
  return openCount
}

/** Number of series whose newest sample is a native histogram, and of the buckets in their open chunks. */
export function histogramCounts(head: Head): Readonly<{ histogramSeries: number; histogramBuckets: number }> {
  let histogramSeries = 0
  let histogramBuckets = 0
  for (let series = 0; series < head.count; series++)
    if (head.xor.counts[series] === 0 && head.isHistogram(series)) histogramSeries++
  for (const { buckets } of head.histograms.slots.values()) histogramBuckets += buckets
  return { histogramSeries, histogramBuckets }
}

/** Number of series whose newest sample is a staleness marker. */
export function staleSeries(head: Head): number {
  let staleCount = 0
  for (let series = 0; series < head.count; series++)
    if (head.alive[series] === 1 && head.isStaleSeries(series)) staleCount++
  return staleCount
}

/** Number of stale series that may be removed, because no writer refers to them and they have no late samples. */
export function endedSeries(head: Head): number {
  let endedCount = 0
  for (let series = 0; series < head.count; series++) if (head.hasEnded(series)) endedCount++
  return endedCount
}
