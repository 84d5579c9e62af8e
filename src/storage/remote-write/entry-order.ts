// The order in which an endpoint handles the entries of a record. Entries are numbered with the floats first and then
// the histograms, and that is the usual order. With n entries in the record, the index in a position (positions.ts) is
// the entry's number in the usual order, and 2n + its rank in mixed order. Earlier releases used the indexes below 2n
// for all records, so their positions skip nothing in mixed order.
import type { WriteBatch } from '../../../protocols/bus/batch-parts.ts'
import { HistogramOrder, orderKey } from '../../../protocols/bus/histogram-order.ts'
import type { AnnouncedSeries } from '../shards/shared/announced.ts'
import type { SentSeries } from './sent-series.ts'

/**
 * If a histogram is older than a float of its series, returns all entries in the order in which the storage appends
 * them; else null.
 */
export function mixedOrder(
  { length, refs, times, histograms }: WriteBatch,
  announced: AnnouncedSeries,
  { hashes }: SentSeries,
): number[] | null {
  if (length === 0 || histograms.length === 0) return null
  // Outside a hive, two refs of a series share only its hash.
  const keyOf = (ref: number): number => orderKey(ref, hashes[(announced.refs[ref] ?? 0) - 1], announced.replicas)
  const order = new HistogramOrder(histograms, (index) => keyOf(histograms[index]!.ref))
  const entries: number[] = []
  const addHistogram = (index: number): void => void entries.push(length + index)
  for (let i = 0; i < length; i++) {
    order.before(keyOf(refs[i]!), times[i]!, addHistogram)
    entries.push(i)
  }
  if (entries.length === length) return null
  order.rest(addHistogram)
  return entries
}
