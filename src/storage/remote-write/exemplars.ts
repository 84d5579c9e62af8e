// Groups the stored exemplars of a log record by series, so that each can be sent with a sample of its series.
import type { WriteBatch } from '../../../protocols/bus/batch-parts.ts'
import type { SentExemplar } from '../../../protocols/remote/write-request.ts'
import { decision } from '../shards/shared/decisions.ts'

/**
 * The exemplars of a record by ref, which is the number by which the record names a series. `newestMs` is the time of
 * the series' newest stored sample in the record.
 */
export type RecordExemplars = Map<number, { unsent: SentExemplar[]; newestMs: number }>

/**
 * @param decisions what the storage did with each of the record's floats, histograms and exemplars, in this order; null
 * if it has stored all.
 */
export function exemplarsByRef(batch: WriteBatch, decisions: Uint8Array | null): RecordExemplars {
  const { length: floatCount, refs, times, histograms } = batch
  const sampleCount = floatCount + histograms.length
  const byRef: RecordExemplars = new Map()

  for (let i = 0; i < batch.exemplars.length; i++) {
    if (decisions?.[sampleCount + i] === decision.dropped) continue
    const { ref, labels, value, timeMs, hasTime } = batch.exemplars[i]!
    // An exemplar without a timestamp of its own gets the time of the record, unless it was assigned another
    const isUndated = !hasTime && !timeMs
    const exemplar = { labels, value, timeMs: isUndated ? batch.appendedMs : timeMs }
    const group = byRef.get(ref)
    if (group === undefined) byRef.set(ref, { unsent: [exemplar], newestMs: -Infinity })
    else group.unsent.push(exemplar)
  }

  // Finds the newest stored sample of each of these series
  for (let i = 0; i < sampleCount; i++) {
    const histogram = i < floatCount ? null : histograms[i - floatCount]!
    const group = byRef.get(histogram === null ? refs[i]! : histogram.ref)
    if (group === undefined || decisions?.[i] === decision.dropped) continue
    group.newestMs = Math.max(group.newestMs, histogram === null ? times[i]! : histogram.timeMs)
  }
  return byRef
}

/**
 * Removes and returns the exemplars to send with a sample. Exemplars that are newer than the sample wait for a later
 * sample of the record, if there is one, so that they stay in order across all refs of a series.
 */
export function takeExemplars(byRef: RecordExemplars | null, ref: number, timeMs: number): SentExemplar[] | undefined {
  const group = byRef?.get(ref)
  if (group === undefined) return undefined

  const { unsent, newestMs } = group
  const hasLaterSample = timeMs < newestMs
  if (hasLaterSample) {
    const firstNewer = unsent.findIndex((exemplar) => exemplar.timeMs > timeMs)
    if (firstNewer >= 0) return unsent.splice(0, firstNewer)
  }
  return unsent.splice(0)
}
