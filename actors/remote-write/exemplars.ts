// Groups the stored exemplars of a log record by series, so that each can be sent with a sample of its series.
import type { WriteBatch } from '../../protocols/bus/batch-parts.ts'
import type { SentExemplar } from '../../protocols/remote/write-request.ts'
import { decision } from '../storage-shard/shared/decisions.ts'

export function exemplarsByRef(batch: WriteBatch, decisions: Uint8Array | null): Map<number, SentExemplar[]> {
  const byRef = new Map<number, SentExemplar[]>()
  let entry = batch.length + batch.histograms.length
  for (const { ref, labels, value, timeMs, hasTime } of batch.exemplars) {
    if (decisions?.[entry++] === decision.dropped) continue
    const exemplar = { labels, value, timeMs: hasTime ? timeMs : timeMs || batch.appendedMs }
    const own = byRef.get(ref)
    if (own === undefined) byRef.set(ref, [exemplar])
    else own.push(exemplar)
  }
  return byRef
}
