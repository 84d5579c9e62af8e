// Deletes samples from the head by rewriting the others, so that queries need not filter.
import type { Matcher } from '../../../core/model/matcher.ts'
import { compileMatchers } from '../../../core/model/matching.ts'
import { SampleColumns } from '../../../core/model/samples.ts'
import type { Head } from './head.ts'
import { readInOrder } from './read.ts'
import { selectSeries } from './select.ts'

type Deletion = Readonly<{ matchers: readonly Matcher[]; startMs: number; endMs: number }>

/** Returns the number of series that were rewritten. */
export function deleteSamples(head: Head, shard: number, deletion: Deletion): number {
  // Paused queries must learn that their data is about to move
  head.views.beforeRemoval()
  // Selects only this shard's series: the array has a 1 for each wanted shard
  const mine = new Uint8Array(shard + 1)
  mine[shard] = 1
  const kept = new SampleColumns()
  let changed = 0
  for (const series of selectSeries(head, compileMatchers(deletion.matchers), mine).slice()) {
    // For a series from an HA pair, records up to when its samples were deleted
    head.replicas.noteDeletion(series, deletion.endMs)
    head.outOfOrder.delete(series, deletion.startMs, deletion.endMs)
    kept.clear()
    readInOrder(head, series, -Infinity, Infinity, kept)
    let touched = false
    for (let i = 0; i < kept.length && !touched; i++)
      touched = kept.times[i]! >= deletion.startMs && kept.times[i]! <= deletion.endMs
    if (!touched) continue
    changed++
    // The time of the series' newest sample
    const last = head.xor.times[series]!
    head.clearSamples(series)
    for (let i = 0; i < kept.length; i++) {
      const time = kept.times[i]!
      if (time >= deletion.startMs && time <= deletion.endMs) continue
      const histogram = kept.histograms?.[i] ?? null
      // With −Infinity as the lower bound, no histogram is too old
      if (histogram !== null) head.appendHistogram(series, time, histogram, -Infinity)
      else head.append(series, kept.times, kept.bits, i)
    }
    // the series keeps its newest timestamp, so that deleted samples are rejected if they are sent again; the open
    // chunk ends at an earlier one, so it is closed
    if (head.xor.times[series] !== last) {
      head.closeChunk(series)
      head.xor.times[series] = last
    }
  }
  return changed
}
