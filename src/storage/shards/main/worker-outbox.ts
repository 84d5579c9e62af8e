// Batches the records for a storage worker, because a message between threads costs more than applying a record.
// Records that nobody waits for are deferred for some seconds, or until a request needs them.
import { pushTo } from '../../../core/base/multi-map.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import type { WorkerRecord } from '../shared/worker-protocol.ts'
import { hasDeletions } from '../../../../protocols/bus/write-batch.ts'
import { RecordBacklog } from './record-backlog.ts'

/** The size of a message with replayed records. */
const replayMessageBytes = 256 << 10
/**
 * Limits on the age and total size of deferred records. Applied together, many samples need only one lookup of their
 * series.
 */
const deferMsMax = 10_000
const deferredBytesMax = 4 << 20

/** Passing a buffer to a thread costs more than copying this many bytes. */
export const smallBytesMax = 4 << 10
/** Joined records begin at multiples of this, because the first version of the record format is read in place. */
const alignmentBytes = 8

export class WorkerOutbox {
  /** Tracks the records that the worker has been sent and has yet to apply. */
  readonly backlog: RecordBacklog
  readonly #clock: Clock
  readonly #send: (records: readonly WorkerRecord[], transfer: readonly ArrayBuffer[]) => void
  /** The records of the next message. */
  #records: WorkerRecord[] = []
  #bytes = 0
  #isFlushQueued = false
  /** The deferred records of each shard. */
  readonly #deferred = new Map<number, WorkerRecord[]>()
  #deferredBytes = 0
  #isDeferTimerSet = false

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
    this.#queueDeferred(record.shard)
    this.#queue(record)
    const waitsForMore = isMoreComing && this.#bytes < replayMessageBytes
    if (waitsForMore || this.#isFlushQueued) return
    this.#isFlushQueued = true
    queueMicrotask(() => this.flush())
  }

  /** Defers a record that no caller waits for. */
  defer(record: WorkerRecord): void {
    // Deletions are not deferred: applied late, one would also affect blocks that were backfilled after it.
    if (hasDeletions(record.bytes)) {
      const isMoreComing = false
      this.add(record, isMoreComing)
      return
    }

    if (!this.#isDeferTimerSet) {
      this.#isDeferTimerSet = true
      this.#clock.after(deferMsMax, () => {
        this.#isDeferTimerSet = false
        this.sendAllDeferred()
      })
    }

    pushTo(this.#deferred, record.shard, record)
    this.#deferredBytes += record.bytes.length
    if (this.#deferredBytes > Math.min(deferredBytesMax, this.backlog.bytesMax)) this.sendAllDeferred()
  }

  /** The offset of a shard's newest deferred record; undefined if there is none. */
  newestDeferred(shard: number): number | undefined {
    return this.#deferred.get(shard)?.at(-1)?.offset
  }

  /** Sends the deferred records of some shards now, in one message. */
  sendDeferred(shards: readonly number[]): void {
    if (!shards.some((shard) => this.#deferred.has(shard))) return
    for (const shard of shards) this.#queueDeferred(shard)
    this.flush()
  }

  sendAllDeferred(): void {
    for (const shard of this.#deferred.keys()) this.#queueDeferred(shard)
    this.flush()
  }

  flush(): void {
    this.#isFlushQueued = false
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
    this.#takeDeferred(shard)
  }

  clear(): void {
    this.#records = []
    this.#bytes = 0
    this.#deferred.clear()
    this.#deferredBytes = 0
    this.backlog.clear()
  }

  #queue(record: WorkerRecord): void {
    this.#records.push(record)
    this.#bytes += record.bytes.length
  }

  /** Moves the deferred records of a shard into the next message, so that they precede newer ones. */
  #queueDeferred(shard: number): void {
    for (const record of this.#takeDeferred(shard)) this.#queue(record)
  }

  #takeDeferred(shard: number): readonly WorkerRecord[] {
    const records = this.#deferred.get(shard)
    if (records === undefined) return noRecords
    this.#deferred.delete(shard)
    for (const { bytes } of records) this.#deferredBytes -= bytes.length
    return records
  }
}

/** Moves small records into one buffer. */
function joinSmall(records: readonly WorkerRecord[]): WorkerRecord[] {
  // The space that a record takes in the joined buffer; 0 for a large record, which keeps its own buffer
  const joinedBytesOf = ({ bytes: { length } }: WorkerRecord): number =>
    length > smallBytesMax ? 0 : Math.ceil(length / alignmentBytes) * alignmentBytes
  const joined = new Uint8Array(records.reduce((sum, record) => sum + joinedBytesOf(record), 0))
  let position = 0
  return records.map((record) => {
    if (joinedBytesOf(record) === 0) return record
    const bytes = joined.subarray(position, position + record.bytes.length)
    bytes.set(record.bytes)
    position += joinedBytesOf(record)
    return { ...record, bytes }
  })
}

const noRecords: readonly WorkerRecord[] = []
