// Finds the samples of this node's unfinished appends in its records, so that queries can leave them out
// (shared/isolation.ts).
//
// An append, such as one scrape, is divided among shards, and a query must see all of it or nothing. A `Part` is the
// range of one append's samples in a record, and its `owner` is that append. Each shard has an outbox, in which records
// are built and then sealed: encoded for sending.
import { hiddenMsMax } from '../shared/isolation.ts'
import type { Part, ShardOutbox } from './shard-outbox.ts'
import type { EntryRange, HiddenAppends } from '../../../../protocols/bus/append-report.ts'

/** Bounds the list of records if a transaction is abandoned. */
const listedMsMax = 6 * hiddenMsMax

/** An append is unfinished while it waits for a shard, may get more samples, or belongs to an open transaction. */
const isUnfinished = ({ owner }: Part): boolean =>
  owner.parts > 0 || !owner.sealed || owner.transaction?.isOpen === true

/**
 * Lists a new record, and forgets old ones that have nothing left to hide. Must be called when a record has been
 * sealed, while the outbox still has its parts.
 */
export function noteSealed(outbox: ShardOutbox, floats: number, nowMs: number): void {
  const { unfinished, sequence, parts } = outbox
  while (
    unfinished.length > 0 &&
    (nowMs - unfinished[0]!.sealedMs > listedMsMax || !unfinished[0]!.parts.some(isUnfinished))
  )
    unfinished.shift()
  unfinished.push({ sequence, parts, floats, sealedMs: nowMs })
}

/** What a query that begins now must not see: the samples of unfinished appends, and all later records. */
export function hiddenAppends(publisher: number, outboxes: readonly ShardOutbox[]): HiddenAppends {
  const ranges: EntryRange[] = []
  const add = (shard: number, sequence: number, from: number, to: number): void => {
    const last = ranges.at(-1)
    // Extends the last range, [shard, sequence, from, to], if the new one directly follows it
    if (last?.[0] === shard && last[1] === sequence && last[3] === from) last[3] = to
    else if (from < to) ranges.push([shard, sequence, from, to])
  }

  for (const outbox of outboxes) {
    if (outbox.unfinished.length === 0) continue
    outbox.unfinished = outbox.unfinished.filter(({ parts }) => parts.some(isUnfinished))
    for (const { sequence, parts, floats } of outbox.unfinished) {
      const hidden = parts.filter(isUnfinished)
      for (const { from, to } of hidden) add(outbox.shard, sequence, from, to)
      // A record's histograms are numbered after its floats
      for (const { histogramFrom, histogramTo } of hidden)
        add(outbox.shard, sequence, floats + histogramFrom, floats + histogramTo)
    }
  }

  // By shard, the newest record whose appends have given up waiting for its ack. It is not hidden, but may not be
  // applied yet
  const unacked = outboxes.flatMap(({ shard, unackedSequence }) =>
    unackedSequence === null ? [] : [[shard, unackedSequence] as const],
  )
  return {
    publisher,
    // By shard, the number of the last sealed record. All later ones are hidden
    sequences: outboxes.map(({ sequence }) => sequence),
    unfinished: ranges,
    ...(unacked.length > 0 && { unacked }),
  }
}
