// Groups the stored exemplars of a log record by series, so that each can be sent with a sample of its series.
import type { WriteBatch } from '../../../protocols/bus/batch-parts.ts'
import type { SentExemplar } from '../../../protocols/remote/write-request.ts'
import { decision } from '../shards/shared/decisions.ts'

/** By ref, the exemplars that are not sent yet, and the time of the newest stored sample. */
export type RecordExemplars = Map<number, { left: SentExemplar[]; newestMs: number }>

/**
 * A ref is the number by which the record names a series.
 * @param decisions what the storage did with each of the record's floats, histograms and exemplars, in this order; null
 * if it has stored all.
 */
export function exemplarsByRef(batch: WriteBatch, decisions: Uint8Array | null): RecordExemplars {
  const byRef: RecordExemplars = new Map()
  let entry = batch.length + batch.histograms.length
  for (const { ref, labels, value, timeMs, hasTime } of batch.exemplars) {
    if (decisions?.[entry++] === decision.dropped) continue
    const exemplar = { labels, value, timeMs: hasTime ? timeMs : timeMs || batch.appendedMs }
    const own = byRef.get(ref)
    if (own === undefined) byRef.set(ref, { left: [exemplar], newestMs: -Infinity })
    else own.left.push(exemplar)
  }
  // Finds the newest stored sample of each of these series. `length` is the number of floats
  const { length, refs, times, histograms } = batch
  for (let i = 0; i < length + histograms.length; i++) {
    const own = byRef.get(i < length ? refs[i]! : histograms[i - length]!.ref)
    if (own === undefined || decisions?.[i] === decision.dropped) continue
    own.newestMs = Math.max(own.newestMs, i < length ? times[i]! : histograms[i - length]!.timeMs)
  }
  return byRef
}

/**
 * Removes and returns the exemplars to send with a sample. Exemplars that are newer than the sample wait for a later
 * sample of the record, if there is one, so that they stay in order across all refs of a series.
 */
export function takeExemplars(all: RecordExemplars | null, ref: number, timeMs: number): SentExemplar[] | undefined {
  const own = all?.get(ref)
  if (own === undefined) return undefined
  const newer = timeMs < own.newestMs ? own.left.findIndex((one) => one.timeMs > timeMs) : -1
  return own.left.splice(0, newer < 0 ? Infinity : newer)
}
