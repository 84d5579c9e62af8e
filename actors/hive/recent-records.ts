// The records of one shard that this node has written, and that a replica has acked but may not have on its disk yet. If NATS loses the
// log, they are sent again. Replicas drop a record whose sequence is below the writer's last one, so these must reach the new log before
// any later record, even one that is already in the spool.
import { appendAll } from '../../src/base/append-all.ts'
import type { Offset } from '../../src/model/ids.ts'
import { recentMs } from '../membership/timers.ts'
import type { HintedRecord, RecordId } from '../storage-shard/shared/operations.ts'

/** A sent record that is kept for resending. `offset` is its offset in the log, or Infinity if it must be sent again. */
export type SentRecord = Readonly<{ offset: Offset; record: HintedRecord; sentMs: number }>

export class RecentRecords {
  #kept: SentRecord[] = []
  /** Records that must be resent, because they were in a lost log and the new one has not accepted them yet. The oldest is first. */
  #due: SentRecord[] = []
  /** The offset of the last record that was discarded; 0 if none. */
  discardedTo: Offset = 0

  get oldest(): SentRecord | undefined {
    return this.#kept[0] ?? this.#due[0]
  }

  /** Adds records, and discards those that were sent more than `recentMs` ago. */
  add(records: readonly SentRecord[], nowMs: number): void {
    appendAll(this.#kept, records)
    while (this.#kept.length > 0 && this.#kept[0]!.sentMs < nowMs - recentMs) this.discardedTo = this.#kept.shift()!.offset
  }

  /** Called when a new log has replaced the lost one. Marks the kept records for resending, and returns those that were not marked yet. */
  lose(): SentRecord[] {
    const lost = this.#kept.splice(0)
    this.#due = [...lost, ...this.#due]
    return lost
  }

  /** The oldest record that must be resent, if it has the same publisher as the given record and must precede it. */
  dueBefore({ publisher, sequence }: RecordId): SentRecord | undefined {
    const first = this.#due[0]
    return first?.record.publisher === publisher && first.record.sequence < sequence ? first : undefined
  }

  /** Called when the new log has accepted a record. */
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
