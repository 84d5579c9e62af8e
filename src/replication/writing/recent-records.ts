// Keeps in memory the records that this node has written to one shard, for some seconds after their ack. Replicas write records to disk
// with a delay, so if they crash and NATS loses the log, only the writer still has these records. HiveLog then resends them to the new log.
//
// A replica drops a record as a duplicate unless its sequence is above the last one from the same publisher. So the resent records must
// reach the new log before any later record, even one that is already in the spool.
import { appendAll } from '../../base/append-all.ts'
import type { Offset } from '../../model/ids.ts'
import { recentMs } from '../../../actors/membership/timers.ts'
import type { HintedRecord, RecordId } from '../../storage/shared/operations.ts'

/** A sent record that is kept for resending. `offset` is its offset in the log, or Infinity if it must be sent again. */
export type SentRecord = Readonly<{ offset: Offset; record: HintedRecord; sentMs: number }>

export class RecentRecords {
  /** Acked records of the current log, oldest first. */
  #kept: SentRecord[] = []
  /** Records that must be resent, because they were in a lost log and the new one has not accepted them yet. The oldest is first. */
  #due: SentRecord[] = []
  /** The offset of the last record that `add` has discarded because of its age; 0 if none. */
  discardedTo: Offset = 0

  get oldest(): SentRecord | undefined {
    return this.#kept[0] ?? this.#due[0]
  }

  /** Adds records, and discards those that were sent more than `recentMs` ago. */
  add(records: readonly SentRecord[], nowMs: number): void {
    appendAll(this.#kept, records)
    while (this.#kept.length > 0 && this.#kept[0]!.sentMs < nowMs - recentMs) this.discardedTo = this.#kept.shift()!.offset
  }

  /** Called when a new log has replaced a lost one. Moves all records from `#kept` to `#due`, and returns the moved ones. */
  lose(): SentRecord[] {
    const lost = this.#kept.splice(0)
    this.#due = [...lost, ...this.#due]
    return lost
  }

  /** The record to resend before the given one: the oldest due record, if it has the same publisher and a lower sequence. */
  dueBefore({ publisher, sequence }: RecordId): SentRecord | undefined {
    const first = this.#due[0]
    return first?.record.publisher === publisher && first.record.sequence < sequence ? first : undefined
  }

  /** Called when NATS has accepted a record. If it is the oldest due record, it is no longer due. */
  accepted({ publisher, sequence }: RecordId): void {
    const first = this.#due[0]?.record
    if (first?.publisher === publisher && first.sequence === sequence) this.#due.shift()
  }

  /** Makes a copy for the child of a shard that has split, because the records also have the child's series. */
  clone(): RecentRecords {
    const copy = new RecentRecords()
    copy.#kept = this.#kept.slice()
    copy.#due = this.#due.slice()
    return copy
  }
}
