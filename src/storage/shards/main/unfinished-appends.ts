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
/** The index of `to` in an `EntryRange`, which is [shard, sequence, from, to]. */
const rangeEndIndex = 3

/** An append is unfinished while it waits for a shard, may get more samples, or belongs to an open transaction. */
const isUnfinished = ({ owner }: Part): boolean =>
  owner.openParts > 0 || !owner.isSealed || owner.transaction?.isOpen === true

/**
 * Lists a new record, and forgets old ones that have nothing left to hide. Must be called when a record has been
 * sealed, while the outbox still has its parts.
 */
export function noteSealed(outbox: ShardOutbox, floats: number, nowMs: number): void {
  const { unfinished, sequence, parts } = outbox
  while (unfinished.length > 0) {
    const oldest = unfinished[0]!
    const isTooOld = nowMs - oldest.sealedMs > listedMsMax
    if (!isTooOld && oldest.parts.some(isUnfinished)) break
    unfinished.shift()
  }
  unfinished.push({ sequence, parts, floats, sealedMs: nowMs })
}

/**
 * What a query that begins now must not see: the samples of unfinished appends, and all later records.
 * @param publisher identifies this run of the node as the writer of the records.
 */
export function hiddenAppends(publisher: number, outboxes: readonly ShardOutbox[]): HiddenAppends {
  const ranges: EntryRange[] = []
  const addRange = (shard: number, sequence: number, from: number, to: number): void => {
    const lastRange = ranges.at(-1)
    if (lastRange !== undefined) {
      const [lastShard, lastSequence, , lastTo] = lastRange
      const continuesLastRange = lastShard === shard && lastSequence === sequence && lastTo === from
      if (continuesLastRange) {
        lastRange[rangeEndIndex] = to
        return
      }
    }
    if (from < to) ranges.push([shard, sequence, from, to])
  }

  for (const outbox of outboxes) {
    if (outbox.unfinished.length === 0) continue
    outbox.unfinished = outbox.unfinished.filter(({ parts }) => parts.some(isUnfinished))
    for (const { sequence, parts, floats } of outbox.unfinished) {
      const hidden = parts.filter(isUnfinished)
      for (const { from, to } of hidden) addRange(outbox.shard, sequence, from, to)
      // A record's histograms are numbered after its floats
      for (const { histogramFrom, histogramTo } of hidden)
        addRange(outbox.shard, sequence, floats + histogramFrom, floats + histogramTo)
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
