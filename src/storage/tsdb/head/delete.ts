// Deletes samples from the head by rewriting the others, so that queries need not filter.
import type { Matcher } from '../../../core/model/matcher.ts'
import { compileMatchers } from '../../../core/model/matching.ts'
import { SampleColumns } from '../../../core/model/samples.ts'
import type { Head } from './head.ts'
import { readInOrder } from './read.ts'
import { selectSeries } from './select.ts'

type Deletion = Readonly<{ matchers: readonly Matcher[]; startMs: number; endMs: number }>

/** With this lower bound, no appended histogram is too old. */
const noMinValidMs = -Infinity

/** Returns the number of series that were rewritten. */
export function deleteSamples(head: Head, shard: number, deletion: Deletion): number {
  // Paused queries must learn that their data is about to move
  head.views.beforeRemoval()

  // Selects only this shard's series: the array has a 1 for each wanted shard
  const wantedShards = new Uint8Array(shard + 1)
  wantedShards[shard] = 1
  const samples = new SampleColumns()
  let rewritten = 0
  const matching = selectSeries(head, compileMatchers(deletion.matchers), wantedShards).slice()
  for (const series of matching) {
    // For a series from an HA pair, records up to when its samples were deleted
    head.replicas.noteDeletion(series, deletion.endMs)
    head.outOfOrder.delete(series, deletion.startMs, deletion.endMs)

    samples.clear()
    readInOrder(head, series, -Infinity, Infinity, samples)
    let losesSamples = false
    for (let i = 0; i < samples.length && !losesSamples; i++)
      losesSamples = samples.times[i]! >= deletion.startMs && samples.times[i]! <= deletion.endMs
    if (!losesSamples) continue

    // Empties the series, and appends the samples outside of the range again
    rewritten++
    const newestMs = head.xor.times[series]!
    head.clearSamples(series)
    for (let i = 0; i < samples.length; i++) {
      const time = samples.times[i]!
      if (time >= deletion.startMs && time <= deletion.endMs) continue
      const histogram = samples.histograms?.[i] ?? null
      if (histogram !== null) head.appendHistogram(series, time, histogram, noMinValidMs)
      else head.append(series, samples.times, samples.bits, i)
    }

    // The series keeps its newest timestamp, so that deleted samples are rejected if they are sent again. The open
    // chunk now ends earlier, and would continue from the wrong time, so it is closed
    if (head.xor.times[series] !== newestMs) {
      head.closeChunk(series)
      head.xor.times[series] = newestMs
    }
  }
  return rewritten
}
