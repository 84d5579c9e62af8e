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
  recordBytes,
  recordHeadBytes,
  segmentHeadBytes,
  segmentName,
  segmentVersion,
  tableShard,
} from './log-format.ts'
import type { Segment, ShardIndex } from './log-index.ts'
import { openLog, shardIndex, type LogProgress } from './log-open.ts'
import { packRecord, type LogCompression } from './log-packing.ts'
import { LogReader } from './log-read.ts'

export type EmbeddedLogOptions = Readonly<{
  disk: Disk
  /** Created if it is missing. No other process may write to it; the caller ensures this with a lock. */
  directory: string
  segmentBytes?: number
  /** How records are compressed. Default: only those with the names of many series. */
  compression?: LogCompression
  /** Called while the log is opened. */
  onProgress?: (progress: LogProgress) => void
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
const batchBytesMax = 8 << 20
const batchRecordsMax = 4096
/**
 * Appends are rejected while more bytes than this are queued. A publisher has only one append per shard in flight, so
 * only a bug or a hanging disk can reach the limit.
 */
const queuedBytesMax = 256 << 20
/** Records up to this size are copied into one buffer with their headers; larger ones are written without copying. */
const copiedBytesMax = 8 << 10

/** An append that waits for its commit. */
type Waiting = {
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
  next: number
  /** Whether it has read all stored records, and now gets new ones directly. */
  live: boolean
  handler: (record: LogRecord) => void
  failed: (why: LogReadFailure) => void
}

/** Opens or creates the log. Throws PromhiveError if the directory can't be used. Damage is not fatal: see `damage`. */
export async function openEmbeddedLog(options: EmbeddedLogOptions): Promise<EmbeddedLog> {
  const { disk, directory } = options
  const pause = options.pause ?? (() => Promise.resolve())
  makeDurableDirectory(disk, directory)
  const opened = await openLog(disk, directory, pause, options.onProgress ?? (() => {}))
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
  #batch: number
  #queue: Waiting[] = []
  #queuedBytes = 0
  #committing: Promise<void> | null = null
  /** Set while `beginSegment` waits for the running commit. */
  #beginning: PromiseWithResolvers<void> | null = null
  /** Segments are removed one after the other. */
  #trimming: Promise<void> = Promise.resolve()
  /** Set while the bytes of a failed batch are still in the file. Nothing is written until they have been truncated. */
  #unrepaired = false
  #closed = false
  /** A buffer that is reused for the headers and small records of each batch. */
  #staging = new Uint8Array(256 << 10)
  #stagingView = new DataView(this.#staging.buffer)

  constructor(options: EmbeddedLogOptions, opened: Awaited<ReturnType<typeof openLog>>, pause: () => Promise<void>) {
    this.#options = options
    this.#segmentBytes = options.segmentBytes ?? limits.walSegmentBytes
    this.#compression = options.compression ?? 'none'
    this.#segments = opened.segments
    this.#shards = opened.shards
    this.#batch = opened.batch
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
    if (this.#closed) return Promise.resolve({ kind: 'unavailable', why: 'the log is closed' })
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
    if (this.#closed) return Promise.resolve()
    this.#beginning ??= Promise.withResolvers()
    this.#committing ??= Promise.resolve().then(() => this.#commitAll())
    return this.#beginning.promise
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
    const follower: Follower = { next: from, live: false, handler, failed }
    let followers = this.#followers.get(shard)
    if (followers === undefined) this.#followers.set(shard, (followers = new Set()))
    followers.add(follower)
    void this.#catchUp(shard, follower, followers, room)
    return () => void followers.delete(follower)
  }

  /** Feeds a follower from the disk until it has caught up. From then on, `#publish` passes it each new record. */
  async #catchUp(
    shard: number,
    follower: Follower,
    followers: Set<Follower>,
    room?: () => Promise<void>,
  ): Promise<void> {
    await room?.()
    while (followers.has(follower) && !this.#closed) {
      const end = this.end(shard)
      if (follower.next === end + 1) {
        follower.live = true
        return
      }
      const span =
        follower.next > end
          ? ({ failure: { kind: 'regressed', last: end } } as const)
          : this.#reader.span(shard, follower.next, end)
      if ('failure' in span) {
        followers.delete(follower)
        follower.failed(span.failure)
        return
      }
      for (const record of span.records) {
        if (!followers.has(follower)) return
        follower.next++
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
    while (this.#segments.length > 1 && this.#trimmedAway(this.#segments[0]!)) {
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

  #trimmedAway(segment: Segment): boolean {
    // `lastWithin` has each shard's last offset in the segment
    for (const [shard, last] of segment.lastWithin) if (this.#shards.get(shard)!.trimmed <= last) return false
    return true
  }

  bytesAfter(offsets: readonly number[]): number {
    const isNeeded = ([shard, last]: readonly [number, number]): boolean =>
      last > (offsets[shard] ?? 0) && last >= this.#shards.get(shard)!.trimmed
    const first = this.#segments.findIndex(({ lastWithin }) => lastWithin.entries().some(isNeeded))
    // The last segment always stays
    return this.#segments.slice(first < 0 ? -1 : first).reduce((sum, { size }) => sum + size, 0)
  }

  async close(): Promise<void> {
    this.#closed = true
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
    while (this.#queue.length > 0 || this.#beginning !== null) {
      if (this.#beginning !== null) {
        await this.#beginEarly().then(this.#beginning.resolve, this.#beginning.reject)
        this.#beginning = null
        continue
      }

      let bytes = 0
      let count = 0
      while (count < this.#queue.length && count < batchRecordsMax && bytes < batchBytesMax)
        bytes += this.#queue[count++]!.record.length
      const batch = this.#queue.splice(0, count)
      this.#queuedBytes -= bytes
      const startMs = this.#options.nowMs?.() ?? 0
      const outcome = await this.#commit(batch)
      if (outcome !== null) for (const item of batch) item.resolve(outcome)
      else if (this.#options.onCommit !== undefined)
        this.#options.onCommit((this.#options.nowMs?.() ?? 0) - startMs, count)
    }
    this.#committing = null
  }

  /**
   * Writes a batch. Returns null if it is durable and its appends have been resolved, or else the outcome for all of
   * them.
   */
  async #commit(batch: readonly Waiting[]): Promise<AppendOutcome | null> {
    try {
      if (this.#unrepaired) await this.#repair()
      const bytes = batch.reduce((sum, item) => sum + recordBytes(item.body.length), 0)
      let segment = this.#segments.at(-1)
      const isFull = segment !== undefined && segment.size + bytes > this.#segmentBytes && segment.lastWithin.size > 0
      if (segment === undefined || isFull || segment.version !== segmentVersion) segment = await this.#begin()
      const placed = this.#place(batch, segment)
      try {
        await segment.file.writeSynced(placed.parts, segment.size)
      } catch (thrown) {
        this.failedWrites++
        this.#unrepaired = true
        try {
          await this.#repair()
        } catch (again) {
          return { kind: 'ambiguous', why: `${messageOf(thrown)}; ${messageOf(again)}` }
        }
        throw thrown
      }
      this.#publish(batch, segment, placed.offsets)
      segment.size += placed.bytes
      return null
    } catch (thrown) {
      const full = thrown instanceof PromhiveError && thrown.code === 'STORAGE_FULL'
      return { kind: full ? 'full' : 'unavailable', why: messageOf(thrown) }
    }
  }

  /** Begins a new segment although the last one is not full, unless that has no record. */
  async #beginEarly(): Promise<void> {
    if (this.#unrepaired) await this.#repair()
    if ((this.#segments.at(-1)?.lastWithin.size ?? 0) > 0) await this.#begin()
  }

  /** Removes the bytes that a failed batch may have left. Throws if this fails. */
  async #repair(): Promise<void> {
    const segment = this.#segments.at(-1)!
    segment.file.truncate(segment.size)
    await segment.file.sync()
    this.#unrepaired = false
  }

  /**
   * Creates a new segment. Its header, its table of each shard's first and last offset, and its directory entry are
   * synced before the first record is written, asynchronously, so that a slow disk delays only the log.
   */
  async #begin(): Promise<Segment> {
    const { disk, directory } = this.#options
    const number = (this.#segments.at(-1)?.number ?? 0) + 1
    const path = `${directory}/${segmentName(number)}`
    const rows = Array.from(this.#shards, ([shard, index]) => ({ shard, first: index.first, last: index.last }))
    const table = encodeTable(rows)
    const bytes = new Uint8Array(segmentHeadBytes + recordBytes(table.length))
    bytes.set(encodeSegmentHead(number, segmentVersion))
    bytes.set(table, segmentHeadBytes + recordHeadBytes)
    encodeRecordHead(bytes, new DataView(bytes.buffer), segmentHeadBytes, {
      bodyBytes: table.length,
      bodyCrc: crc32c(table),
      shard: tableShard,
      kind: kindTable,
      batch: ++this.#batch,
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
    const segment: Segment = {
      number,
      file,
      version: segmentVersion,
      size: bytes.length,
      lastWithin: new Map(),
    }
    this.#segments.push(segment)
    return segment
  }

  /**
   * Copies headers, small records and padding into the staging buffer. Large records are written in between, from their
   * own memory.
   */
  #place(batch: readonly Waiting[], segment: Segment): { parts: Uint8Array[]; offsets: number[]; bytes: number } {
    const number = ++this.#batch
    const parts: Uint8Array[] = []
    const offsets: number[] = []
    const lasts = new Map<number, number>()
    let staged = 0
    for (const { body } of batch)
      staged += body.length > copiedBytesMax ? recordHeadBytes + 8 : recordBytes(body.length)
    if (staged > this.#staging.length) {
      this.#staging = new Uint8Array(staged * 2)
      this.#stagingView = new DataView(this.#staging.buffer)
    }
    const staging = this.#staging
    // `from` to `at` is the piece of the staging buffer that is not in `parts` yet. `position` is in the file
    let from = 0
    let at = 0
    let position = segment.size
    for (const item of batch) {
      const length = item.body.length
      const offset = (lasts.get(item.shard) ?? this.end(item.shard)) + 1
      lasts.set(item.shard, offset)
      offsets.push(offset)
      encodeRecordHead(staging, this.#stagingView, at, {
        bodyBytes: length,
        bodyCrc: item.crc,
        shard: item.shard,
        kind: item.kind,
        batch: number,
        publisher: item.publisher,
        sequence: item.sequence,
        offset,
        batchStart: segment.size,
        position,
      })
      at += recordHeadBytes
      const padding = recordBytes(length) - recordHeadBytes - length
      if (length > copiedBytesMax) {
        parts.push(staging.subarray(from, at), item.body)
        // The padding starts the next piece of staging; the piece after it must be aligned for its header.
        from = at + 8 - padding
        staging.fill(0, from, at + 8)
        if (padding === 0) from = at
        else at += 8
      } else {
        staging.set(item.body, at)
        staging.fill(0, at + length, at + length + padding)
        at += length + padding
      }
      position += recordBytes(length)
    }
    if (at > from) parts.push(staging.subarray(from, at))
    return { parts, offsets, bytes: position - segment.size }
  }

  /** Makes a durable batch readable, and notifies its publishers and followers. */
  #publish(batch: readonly Waiting[], segment: Segment, offsets: readonly number[]): void {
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
        if (!follower.live || follower.next !== record.offset) continue
        follower.next++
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
