// The write-ahead log of a single machine. All shards share one sequence of segment files (log-format.ts), in which
// each record is tagged with its shard. Appends are committed in batches, so that many of them share one sync:
//
//   append ─▶ queue ─▶ batch ─▶ writeSynced ─▶ index ─▶ append resolves, followers get the same bytes
//               ▲        │                         records that arrive in the meantime form the next batch
//               └────────┘
//
// A failed batch is removed from the file before anything else is written, so a record that was not acknowledged as
// `ok` or `ambiguous` is not in the log. Records get their offsets when their batch is written, so a rejected record
// leaves no gap.
//
// A follower is a reader that gets each record of a shard as soon as it is durable. A publisher is a writer, and
// `sequence` its own count of its records. To trim is to declare old records unneeded; a segment is removed once all
// its records are trimmed.
import { assert } from '../../src/core/base/assert.ts'
import { crc32c } from '../../src/core/base/crc32c.ts'
import { messageOf, PromhiveError } from '../../src/core/base/errors.ts'
import { limits } from '../../src/core/base/limits.ts'
import { makeDurableDirectory, type Disk } from '../../src/core/ports/disk.ts'
import type { AppendOutcome, Log, LogReadFailure, LogRecord } from '../ports.ts'
import { readFailed } from '../read-failure.ts'
import {
  encodeRecordHead,
  encodeSegmentHead,
  encodeTable,
  kindTable,
  recordAlignment,
  recordBytes,
  recordHeadBytes,
  segmentHeadBytes,
  segmentName,
  segmentVersion,
  tableShard,
} from './log-format.ts'
import type { Segment, ShardIndex } from './log-index.ts'
import { openLog, shardIndex, type OpenedLog } from './log-open.ts'
import { packRecord, type LogCompression } from './log-packing.ts'
import { LogReader } from './log-read.ts'

export type EmbeddedLogOptions = Readonly<{
  disk: Disk
  /** Created if it is missing. No other process may write to it; the caller ensures this with a lock. */
  directory: string
  segmentBytes?: number
  /** How records are compressed. Default: only those with the names of many series. */
  compression?: LogCompression
  /** Called after every commit with its duration and its number of records. `nowMs` must be given, too. */
  onCommit?: (durationMs: number, records: number) => void
  nowMs?: () => number
  /** Yields to the event loop during long reads, so that other work can run. Default: does not yield. */
  pause?: () => Promise<void>
}>

/** State of a log's files. */
export interface LogFiles {
  /** Damage that was found when the log was opened; usually empty. */
  readonly damage: readonly string[]
  /** Bytes of an incomplete write that were removed when the log was opened. */
  readonly tornBytes: number
  /** Bytes on disk, and numbers of the first and the last segment. */
  size(): { bytes: number; firstSegment: number; lastSegment: number }
  readonly failedWrites: number
  /** Bytes that compression has saved since the log was opened. */
  readonly savedBytes: number
}

export interface EmbeddedLog extends Log, LogFiles {
  /**
   * Ends the last segment, unless it is empty, so that a trim can remove it. If this fails, appends continue in that
   * segment.
   */
  beginSegment(): Promise<void>
  /** The bytes on disk that would remain if each shard were trimmed up to and including its offset. */
  bytesAfter(offsets: readonly number[]): number
}

/** Limits of one commit; the record that crosses a limit still belongs to it. */
const batchBytesMax = 8 * 1024 * 1024
const batchRecordsMax = 4096
/**
 * Appends are rejected while more bytes than this are queued. A publisher has only one append per shard in flight, so
 * only a bug or a hanging disk can reach the limit.
 */
const queuedBytesMax = 256 * 1024 * 1024
/** Records up to this size are copied into one buffer with their headers; larger ones are written without copying. */
const copiedBytesMax = 8 * 1024
const initialStagingBytes = 256 * 1024

/** An append that waits for its commit. */
type PendingAppend = {
  shard: number
  record: Uint8Array
  /** The bytes that are written for the record, and their kind in the record's head. */
  body: Uint8Array
  kind: number
  crc: number
  publisher: number
  sequence: number
  resolve: (outcome: AppendOutcome) => void
}

type Follower = {
  /** The offset of the next record for the handler. */
  nextOffset: number
  /** Whether it has read all stored records, and now gets new ones directly. */
  isLive: boolean
  handler: (record: LogRecord) => void
  failed: (why: LogReadFailure) => void
}

/** Opens or creates the log. Throws PromhiveError if the directory can't be used. Damage is not fatal: see `damage`. */
export async function openEmbeddedLog(options: EmbeddedLogOptions): Promise<EmbeddedLog> {
  const { disk, directory } = options
  const pause = options.pause ?? (() => Promise.resolve())
  makeDurableDirectory(disk, directory)
  const opened = await openLog(disk, directory, pause)
  return new DiskLog(options, opened, pause)
}

class DiskLog implements EmbeddedLog {
  readonly damage: readonly string[]
  readonly tornBytes: number
  failedWrites = 0
  savedBytes = 0
  readonly #options: EmbeddedLogOptions
  readonly #segmentBytes: number
  readonly #compression: LogCompression
  readonly #segments: Segment[]
  readonly #shards: Map<number, ShardIndex>
  readonly #followers = new Map<number, Set<Follower>>()
  readonly #reader: LogReader
  readonly #pause: () => Promise<void>
  /** The number of the last batch. */
  #lastBatch: number
  #queue: PendingAppend[] = []
  #queuedBytes = 0
  #committing: Promise<void> | null = null
  /** Set while `beginSegment` waits for the running commit. */
  #segmentRequest: PromiseWithResolvers<void> | null = null
  /** Segments are removed one after the other. */
  #trimming: Promise<void> = Promise.resolve()
  /** Set while the bytes of a failed batch are still in the file. Nothing is written until they have been truncated. */
  #needsRepair = false
  #isClosed = false
  /** A buffer that is reused for the headers and small records of each batch. */
  #staging = new Uint8Array(initialStagingBytes)
  #stagingView = new DataView(this.#staging.buffer)

  constructor(options: EmbeddedLogOptions, opened: OpenedLog, pause: () => Promise<void>) {
    this.#options = options
    this.#segmentBytes = options.segmentBytes ?? limits.walSegmentBytes
    this.#compression = options.compression ?? 'none'
    this.#segments = opened.segments
    this.#shards = opened.shards
    this.#lastBatch = opened.batch
    this.damage = opened.damage
    this.tornBytes = opened.tornBytes
    this.#pause = pause
    this.#reader = new LogReader(this.#shards)
  }

  append(
    shard: number,
    record: Uint8Array,
    id: Readonly<{ publisher: number; sequence: number }>,
  ): Promise<AppendOutcome> {
    assert(Number.isInteger(shard) && shard >= 0 && shard < tableShard, `shard ${shard}`)
    if (record.length > limits.walRecordBytesMax)
      return Promise.resolve({ kind: 'tooBig', bytesMax: limits.walRecordBytesMax })
    if (this.#isClosed) return Promise.resolve({ kind: 'unavailable', why: 'the log is closed' })
    if (this.#queuedBytes > queuedBytesMax)
      return Promise.resolve({ kind: 'unavailable', why: `${this.#queuedBytes} bytes are waiting for the disk` })

    return new Promise((resolve) => {
      const { body, kind } = packRecord(record, this.#compression)
      this.savedBytes += record.length - body.length
      this.#queue.push({
        shard,
        record,
        body,
        kind,
        crc: crc32c(body),
        publisher: id.publisher,
        sequence: id.sequence,
        resolve,
      })
      this.#queuedBytes += record.length
      // The commit begins in a microtask, so that all appends of one turn share it.
      this.#committing ??= Promise.resolve().then(() => this.#commitAll())
    })
  }

  beginSegment(): Promise<void> {
    if (this.#isClosed) return Promise.resolve()
    this.#segmentRequest ??= Promise.withResolvers()
    this.#committing ??= Promise.resolve().then(() => this.#commitAll())
    return this.#segmentRequest.promise
  }

  read(shard: number, from: number): AsyncIterable<LogRecord> {
    return this.#read(shard, from, this.end(shard))
  }

  async *#read(shard: number, from: number, end: number): AsyncGenerator<LogRecord, void, undefined> {
    if (from > end + 1) throw readFailed(shard, from, { kind: 'regressed', last: end })
    for (let next = from; next <= end;) {
      const span = this.#reader.span(shard, next, end)
      if ('failure' in span) throw readFailed(shard, from, span.failure)
      yield* span.records
      next += span.records.length
      await this.#pause()
    }
  }

  follow(
    shard: number,
    from: number,
    handler: (record: LogRecord) => void,
    failed: (why: LogReadFailure) => void,
    room?: () => Promise<void>,
  ): () => void {
    const follower: Follower = { nextOffset: from, isLive: false, handler, failed }
    const followers = this.#followers.getOrInsertComputed(shard, () => new Set<Follower>())
    followers.add(follower)
    void this.#catchUp(shard, follower, followers, room)
    return () => void followers.delete(follower)
  }

  /**
   * Feeds a follower from the disk until it has caught up. From then on, `#publish` passes it each new record.
   * @param room resolves when the follower can take more records.
   */
  async #catchUp(
    shard: number,
    follower: Follower,
    followers: Set<Follower>,
    room?: () => Promise<void>,
  ): Promise<void> {
    await room?.()
    while (followers.has(follower) && !this.#isClosed) {
      const end = this.end(shard)
      if (follower.nextOffset === end + 1) {
        follower.isLive = true
        return
      }
      const span =
        follower.nextOffset > end
          ? ({ failure: { kind: 'regressed', last: end } } as const)
          : this.#reader.span(shard, follower.nextOffset, end)
      if ('failure' in span) {
        followers.delete(follower)
        follower.failed(span.failure)
        return
      }
      for (const record of span.records) {
        if (!followers.has(follower)) return
        follower.nextOffset++
        follower.handler(record)
      }
      await this.#pause()
      await room?.()
    }
  }

  end(shard: number): number {
    return this.#shards.get(shard)?.last ?? 0
  }

  first(shard: number): number {
    return this.#shards.get(shard)?.first ?? 1
  }

  trim(shard: number, before: number): Promise<void> {
    const index = this.#shards.get(shard)
    if (index === undefined) return Promise.resolve()
    index.trimmed = Math.max(index.trimmed, Math.min(before, index.last + 1))
    const done = this.#trimming.then(() => this.#dropTrimmed())
    this.#trimming = done.catch(() => {})
    return done
  }

  async #dropTrimmed(): Promise<void> {
    const { disk, directory } = this.#options
    while (this.#segments.length > 1 && this.#isFullyTrimmed(this.#segments[0]!)) {
      const segment = this.#segments[0]!
      disk.remove(`${directory}/${segmentName(segment.number)}`)
      this.#segments.shift()
      segment.file.close()
      for (const [id, last] of segment.lastWithin) this.#shards.get(id)!.drop(segment, last + 1)
      // Syncing after each removal, oldest first, ensures that a crash never leaves a gap. A segment that reappears
      // after a crash is removed again by the next trim.
      await disk.syncNames(directory)
    }
  }

  #isFullyTrimmed(segment: Segment): boolean {
    // `lastWithin` has each shard's last offset in the segment
    for (const [shard, last] of segment.lastWithin) if (this.#shards.get(shard)!.trimmed <= last) return false
    return true
  }

  bytesAfter(offsets: readonly number[]): number {
    const isNeeded = ([shard, lastOffset]: readonly [number, number]): boolean =>
      lastOffset > (offsets[shard] ?? 0) && lastOffset >= this.#shards.get(shard)!.trimmed
    const firstNeeded = this.#segments.findIndex(({ lastWithin }) => lastWithin.entries().some(isNeeded))
    // The last segment always stays
    const remaining = firstNeeded < 0 ? this.#segments.slice(-1) : this.#segments.slice(firstNeeded)
    return remaining.reduce((sum, { size }) => sum + size, 0)
  }

  async close(): Promise<void> {
    this.#isClosed = true
    await this.#committing
    await this.#trimming
    for (const followers of this.#followers.values()) followers.clear()
    for (const segment of this.#segments) segment.file.close()
  }

  size(): { bytes: number; firstSegment: number; lastSegment: number } {
    let bytes = 0
    for (const segment of this.#segments) bytes += segment.size
    return { bytes, firstSegment: this.#segments[0]?.number ?? 0, lastSegment: this.#segments.at(-1)?.number ?? 0 }
  }

  async #commitAll(): Promise<void> {
    while (this.#queue.length > 0 || this.#segmentRequest !== null) {
      if (this.#segmentRequest !== null) {
        await this.#createSegmentEarly().then(this.#segmentRequest.resolve, this.#segmentRequest.reject)
        this.#segmentRequest = null
        continue
      }

      const batch = this.#takeBatch()
      const startMs = this.#nowMs()
      const failure = await this.#commit(batch)
      if (failure === null) this.#options.onCommit?.(this.#nowMs() - startMs, batch.length)
      else for (const item of batch) item.resolve(failure)
    }
    this.#committing = null
  }

  #nowMs(): number {
    return this.#options.nowMs?.() ?? 0
  }

  /** Removes the appends of the next commit from the queue. */
  #takeBatch(): PendingAppend[] {
    const countMax = Math.min(this.#queue.length, batchRecordsMax)
    let bytes = 0
    let count = 0
    for (; count < countMax && bytes < batchBytesMax; count++) bytes += this.#queue[count]!.record.length
    this.#queuedBytes -= bytes
    return this.#queue.splice(0, count)
  }

  /**
   * Writes a batch. Returns null if it is durable and its appends have been resolved, or else the failure with which
   * the caller must resolve all of them.
   */
  async #commit(batch: readonly PendingAppend[]): Promise<AppendOutcome | null> {
    try {
      if (this.#needsRepair) await this.#repair()
      const bytes = batch.reduce((sum, item) => sum + recordBytes(item.body.length), 0)
      let segment = this.#segments.at(-1)
      if (segment === undefined || !this.#canTake(segment, bytes)) segment = await this.#createSegment()

      const encoded = this.#encodeBatch(batch, segment)
      try {
        await segment.file.writeSynced(encoded.parts, segment.size)
      } catch (thrown) {
        this.failedWrites++
        this.#needsRepair = true
        try {
          await this.#repair()
        } catch (repairError) {
          return { kind: 'ambiguous', why: `${messageOf(thrown)}; ${messageOf(repairError)}` }
        }
        throw thrown
      }

      this.#publish(batch, segment, encoded.offsets)
      segment.size += encoded.bytes
      return null
    } catch (thrown) {
      const isDiskFull = thrown instanceof PromhiveError && thrown.code === 'STORAGE_FULL'
      return { kind: isDiskFull ? 'full' : 'unavailable', why: messageOf(thrown) }
    }
  }

  /** Whether a batch can be appended to a segment. A segment without records takes a batch of any size. */
  #canTake(segment: Segment, batchBytes: number): boolean {
    const isFull = segment.size + batchBytes > this.#segmentBytes && hasRecords(segment)
    return !isFull && segment.version === segmentVersion
  }

  /** Begins a new segment although the last one is not full, unless the last one has no record. */
  async #createSegmentEarly(): Promise<void> {
    if (this.#needsRepair) await this.#repair()
    const lastSegment = this.#segments.at(-1)
    if (lastSegment !== undefined && hasRecords(lastSegment)) await this.#createSegment()
  }

  /** Removes the bytes that a failed batch may have left. Throws if this fails. */
  async #repair(): Promise<void> {
    const segment = this.#segments.at(-1)!
    segment.file.truncate(segment.size)
    await segment.file.sync()
    this.#needsRepair = false
  }

  /**
   * Creates a new segment. Its header, its table of each shard's first and last offset, and its directory entry are
   * synced before the first record is written, asynchronously, so that a slow disk delays only the log.
   */
  async #createSegment(): Promise<Segment> {
    const { disk, directory } = this.#options
    const number = (this.#segments.at(-1)?.number ?? 0) + 1
    const path = `${directory}/${segmentName(number)}`

    const rows = Array.from(this.#shards, ([shard, index]) => ({ shard, first: index.first, last: index.last }))
    const table = encodeTable(rows)
    const bytes = new Uint8Array(segmentHeadBytes + recordBytes(table.length))
    bytes.set(encodeSegmentHead(number, segmentVersion))
    bytes.set(table, segmentHeadBytes + recordHeadBytes)
    this.#lastBatch++
    encodeRecordHead(bytes, new DataView(bytes.buffer), segmentHeadBytes, {
      bodyBytes: table.length,
      bodyCrc: crc32c(table),
      shard: tableShard,
      kind: kindTable,
      batch: this.#lastBatch,
      publisher: 0,
      sequence: 0,
      offset: 0,
      batchStart: segmentHeadBytes,
      position: segmentHeadBytes,
    })

    // Somebody may have deleted the log while it was open
    makeDurableDirectory(disk, directory)
    const file = disk.open(path, 'create')
    try {
      file.write(bytes, 0)
      await file.sync()
      await disk.syncNames(directory)
    } catch (thrown) {
      this.failedWrites++
      file.close()
      try {
        disk.remove(path)
      } catch {
        // The file has no record, so the next start removes it, or the next attempt replaces it.
      }
      throw thrown
    }

    const segment: Segment = { number, file, version: segmentVersion, size: bytes.length, lastWithin: new Map() }
    this.#segments.push(segment)
    return segment
  }

  /** Makes the staging buffer large enough for a batch. Of a large record, it holds only the header and the padding. */
  #growStaging(batch: readonly PendingAppend[]): void {
    let neededBytes = 0
    for (const { body } of batch)
      neededBytes += body.length > copiedBytesMax ? recordHeadBytes + recordAlignment : recordBytes(body.length)
    if (neededBytes <= this.#staging.length) return
    this.#staging = new Uint8Array(neededBytes * 2)
    this.#stagingView = new DataView(this.#staging.buffer)
  }

  /**
   * Gives the records of a batch their offsets, and returns the parts to write, in order. Headers, small records and
   * padding are copied into the staging buffer. A large record is a part of its own, between two pieces of that buffer.
   */
  #encodeBatch(
    batch: readonly PendingAppend[],
    segment: Segment,
  ): { parts: Uint8Array[]; offsets: number[]; bytes: number } {
    this.#lastBatch++
    this.#growStaging(batch)
    const staging = this.#staging
    const parts: Uint8Array[] = []
    const offsets: number[] = []
    const lastOffsetByShard = new Map<number, number>()
    // The piece of the staging buffer that is not in `parts` yet
    let pieceStart = 0
    let pieceEnd = 0
    // Where the next record starts in the file
    let position = segment.size
    for (const item of batch) {
      const length = item.body.length
      const offset = (lastOffsetByShard.get(item.shard) ?? this.end(item.shard)) + 1
      lastOffsetByShard.set(item.shard, offset)
      offsets.push(offset)

      encodeRecordHead(staging, this.#stagingView, pieceEnd, {
        bodyBytes: length,
        bodyCrc: item.crc,
        shard: item.shard,
        kind: item.kind,
        batch: this.#lastBatch,
        publisher: item.publisher,
        sequence: item.sequence,
        offset,
        batchStart: segment.size,
        position,
      })
      pieceEnd += recordHeadBytes

      const padding = recordBytes(length) - recordHeadBytes - length
      if (length > copiedBytesMax) {
        parts.push(staging.subarray(pieceStart, pieceEnd), item.body)
        // The next piece starts with this record's padding, which is placed so that the header after it is aligned
        if (padding > 0) pieceEnd += recordAlignment
        pieceStart = pieceEnd - padding
        staging.fill(0, pieceStart, pieceEnd)
      } else {
        staging.set(item.body, pieceEnd)
        staging.fill(0, pieceEnd + length, pieceEnd + length + padding)
        pieceEnd += length + padding
      }
      position += recordBytes(length)
    }
    if (pieceEnd > pieceStart) parts.push(staging.subarray(pieceStart, pieceEnd))
    return { parts, offsets, bytes: position - segment.size }
  }

  /** Makes a durable batch readable, and notifies its publishers and followers. */
  #publish(batch: readonly PendingAppend[], segment: Segment, offsets: readonly number[]): void {
    let position = segment.size
    batch.forEach((item, i) => {
      const offset = offsets[i]!
      shardIndex(this.#shards, item.shard).add(segment, offset, position, item.body.length)
      position += recordBytes(item.body.length)
      item.resolve({ kind: 'ok', offset })
    })

    batch.forEach((item, i) => {
      const followers = this.#followers.get(item.shard)
      if (followers === undefined) return
      const record: LogRecord = {
        offset: offsets[i]!,
        publisher: item.publisher,
        sequence: item.sequence,
        bytes: item.record,
      }
      for (const follower of followers) {
        if (!follower.isLive || follower.nextOffset !== record.offset) continue
        follower.nextOffset++
        try {
          follower.handler(record)
        } catch (thrown) {
          // A bug in a handler must not stop the log. It ends only that follower, and is rethrown as an uncaught error.
          followers.delete(follower)
          queueMicrotask(() => {
            throw thrown
          })
        }
      }
    })
  }
}

/** Whether a segment has a record besides its table. */
function hasRecords({ lastWithin }: Segment): boolean {
  return lastWithin.size > 0
}
