// Groups the exemplars of a log record by series, so that each can be sent with a sample of its series.
import type { BatchExemplar } from '../../protocols/bus/batch-parts.ts'
import type { SentExemplar } from '../../protocols/remote/write-request.ts'

/** @param appendedMs the timestamp for exemplars that have none. */
export function exemplarsByRef(exemplars: readonly BatchExemplar[], appendedMs: number): Map<number, SentExemplar[]> {
  const byRef = new Map<number, SentExemplar[]>()
  for (const { ref, labels, value, timeMs, hasTime } of exemplars) {
    const exemplar = { labels, value, timeMs: hasTime ? timeMs : appendedMs }
    const own = byRef.get(ref)
    if (own === undefined) byRef.set(ref, [exemplar])
    else own.push(exemplar)
  }
  return byRef
}
