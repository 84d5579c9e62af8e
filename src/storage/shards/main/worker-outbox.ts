// Batches the records for a storage worker, because a message between threads costs more than applying a record.
// Records that nobody waits for are deferred for some seconds, or until a request needs them.
import type { Clock } from '../../../core/ports/clock.ts'
import type { WorkerRecord } from '../shared/worker-protocol.ts'
import { hasDeletions } from '../../../../protocols/bus/write-batch.ts'
import { RecordBacklog } from './record-backlog.ts'

/** The size of a message with replayed records. */
const replayBytes = 256 << 10
/**
 * Limits on the age and total size of deferred records. Applied together, many samples need only one lookup of their
 * series.
 */
const waitMs = 10_000
const waitBytesMax = 4 << 20

/** Passing a buffer to a thread costs more than copying this many bytes. */
export const smallBytesMax = 4 << 10

export class WorkerOutbox {
  /** Tracks the records that the worker has been sent and has yet to apply. */
  readonly backlog: RecordBacklog
  readonly #clock: Clock
  readonly #send: (records: readonly WorkerRecord[], transfer: readonly ArrayBuffer[]) => void
  #records: WorkerRecord[] = []
  #bytes = 0
  #isFlushing = false
  /** The deferred records of each shard. */
  readonly #waiting = new Map<number, WorkerRecord[]>()
  #waitingBytes = 0
  #isSendScheduled = false

  constructor(clock: Clock, send: (records: readonly WorkerRecord[], transfer: readonly ArrayBuffer[]) => void) {
    this.backlog = new RecordBacklog(clock)
    this.#clock = clock
    this.#send = send
  }

  /**
   * @param isMoreComing whether the next records follow immediately, as in a replay, so that they can share the
   * message.
   */
  add(record: WorkerRecord, isMoreComing: boolean): void {
    this.#queueWaiting(record.shard)
    this.#queue(record)
    if ((isMoreComing && this.#bytes < replayBytes) || this.#isFlushing) return
    this.#isFlushing = true
    queueMicrotask(() => this.flush())
  }

  /** Defers a record that no caller waits for. */
  defer(record: WorkerRecord): void {
    // Deletions are not deferred: applied late, one would also affect blocks that were backfilled after it.
    if (hasDeletions(record.bytes)) return this.add(record, false)
    if (!this.#isSendScheduled) {
      this.#isSendScheduled = true
      this.#clock.after(waitMs, () => {
        this.#isSendScheduled = false
        this.sendAllDeferred()
      })
    }
    const records = this.#waiting.get(record.shard)
    if (records === undefined) this.#waiting.set(record.shard, [record])
    else records.push(record)
    this.#waitingBytes += record.bytes.length
    if (this.#waitingBytes > Math.min(waitBytesMax, this.backlog.bytesMax)) this.sendAllDeferred()
  }

  /** The offset of a shard's newest deferred record; undefined if there is none. */
  newestWaiting(shard: number): number | undefined {
    return this.#waiting.get(shard)?.at(-1)?.offset
  }

  /** Sends the deferred records of some shards now, in one message. */
  sendDeferred(shards: readonly number[]): void {
    if (!shards.some((shard) => this.#waiting.has(shard))) return
    for (const shard of shards) this.#queueWaiting(shard)
    this.flush()
  }

  sendAllDeferred(): void {
    for (const shard of this.#waiting.keys()) this.#queueWaiting(shard)
    this.flush()
  }

  flush(): void {
    this.#isFlushing = false
    if (this.#records.length === 0) return
    const records = joinSmall(this.#records)
    this.backlog.sent(this.#bytes)
    this.#records = []
    this.#bytes = 0
    // A record with its own buffer is transferred to the worker, and one within a larger buffer is copied
    const transfer = records.flatMap(({ bytes }) =>
      bytes.byteLength === bytes.buffer.byteLength ? [bytes.buffer as ArrayBuffer] : [],
    )
    this.#send(records, transfer)
  }

  /** Drops the deferred records of a shard. */
  forget(shard: number): void {
    this.#takeWaiting(shard)
  }

  clear(): void {
    this.#records = []
    this.#bytes = 0
    this.#waiting.clear()
    this.#waitingBytes = 0
    this.backlog.clear()
  }

  #queue(record: WorkerRecord): void {
    this.#records.push(record)
    this.#bytes += record.bytes.length
  }

  /** Moves the deferred records of a shard into the next message, so that they precede newer ones. */
  #queueWaiting(shard: number): void {
    for (const record of this.#takeWaiting(shard)) this.#queue(record)
  }

  #takeWaiting(shard: number): readonly WorkerRecord[] {
    const records = this.#waiting.get(shard)
    if (records === undefined) return noRecords
    this.#waiting.delete(shard)
    for (const { bytes } of records) this.#waitingBytes -= bytes.length
    return records
  }
}

/** Moves small records into one buffer. */
function joinSmall(records: readonly WorkerRecord[]): WorkerRecord[] {
  // Each record begins at a multiple of 8, because columns in records of the first format version are read in place
  const roomOf = ({ bytes: { length } }: WorkerRecord): number => (length > smallBytesMax ? 0 : (length + 7) & ~7)
  const joined = new Uint8Array(records.reduce((sum, record) => sum + roomOf(record), 0))
  let at = 0
  return records.map((record) => {
    if (roomOf(record) === 0) return record
    const bytes = joined.subarray(at, at + record.bytes.length)
    bytes.set(record.bytes)
    at += roomOf(record)
    return { ...record, bytes }
  })
}

const noRecords: readonly WorkerRecord[] = []
