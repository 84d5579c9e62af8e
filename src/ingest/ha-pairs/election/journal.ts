// Persists the HA pair state of a receiver on its own disk: the held samples (pair-writer.ts), which have already been
// acknowledged, and the last timeline of each source (sources.ts). The shards' log contains the held samples too, but
// it may be trimmed while they are still needed.
//
// A record contains timelines and a write batch whose refs are the receiver's handles. The labels of a series are
// written only once, in an announcement when it is opened. So before the log can be trimmed it must be compacted: the
// announcements of the open series and all timelines are copied to its end.
//
// Recovery reads announcements and timelines from offset `base`, and samples from offset `floor`. Every record stores
// both offsets, and those of the last record apply.
//
//   ─ trimmed ─┼─ `base`: announcements and timelines count ─┼─ `floor`: samples count too ─┤ the last record has both offsets
//
// Held samples are those of a standby server that are kept in case the elected server fails. A source is one target as
// one server sends it, and its timeline says which server was elected when. A handle is the number of an open series.
import { growTo } from '../../../core/base/grow-column.ts'
import type { SeriesHandle } from '../../../core/model/appender.ts'
import { readAnnouncements } from '../../../../protocols/bus/announcements.ts'
import type { WriteBatch } from '../../../../protocols/bus/batch-parts.ts'
import { decodeWriteBatch, WriteBatchBuilder } from '../../../../protocols/bus/write-batch.ts'
import { msgpackCodec } from '../../../../protocols/msgpack.ts'
import { WriteColumns } from '../../../../protocols/remote/write-columns.ts'
import type { Timeline } from '../../../../protocols/bus/pair-claims.ts'
import { isSameTimeline } from './terms.ts'

export interface JournalLog {
  /** The offset of the last record; 0 if there is none. */
  end(): number
  /** Resolves when the record is durable. A rejected record does not use up an offset. */
  append(record: Uint8Array): Promise<void>
  /** Reads up to the present end, or up to the first damage. */
  read(from: number): AsyncIterable<Readonly<{ offset: number; bytes: Uint8Array }>>
  /** Never rejects. */
  trim(before: number): Promise<void>
  close(): Promise<void>
  /** The log is not compacted before it has grown by this size. */
  readonly segmentBytes: number
}

type JournalRecord = Readonly<{
  version: number
  base: number
  floor: number
  timelines: [string, Timeline][]
  batch: Uint8Array
}>

const version = 1
const recordBytesMax = 256 << 10
const timelinesPerRecordMax = 500
const codec = msgpackCodec()

export class Journal {
  readonly #timelinesMax: number
  /** By the key of the source, the least recently changed first. */
  readonly #timelines = new Map<string, Timeline>()
  /** Null until `open`; nothing is written without it. */
  #log: JournalLog | null = null
  /** The offset of the record that is being built. */
  offset = 1
  readonly #builder = new WriteBatchBuilder()
  /** The timelines for the record that is being built. */
  #changed: [string, Timeline][] = []
  #base = 1
  #floor = 1
  /** Whether `#base` or `#floor` has changed since the last record was sealed. */
  #hasMoved = false
  /**
   * Records that are not durable yet. A record that the log rejects stays queued, because later records need its
   * announcements.
   */
  readonly #queue: Uint8Array[] = []
  #writing: Promise<void> = Promise.resolve()
  /** Whether the last flush has failed. */
  hasFailed = false
  /** By handle: the offset of the record that announces the series; 0 if the series is not open. */
  #announcedAt = new Float64Array(0)
  /** The size of all records that this run has sealed. */
  #writtenBytes = 0
  /** The value of `#writtenBytes` above which the log is compacted next. */
  #compactsAtBytes = 0
  /**
   * The range of offsets that holds the copies made by the last compaction. `from` becomes the new base once no sample
   * before `to` is held any more.
   */
  #copies: Readonly<{ from: number; to: number }> | null = null

  constructor(timelinesMax: number) {
    this.#timelinesMax = timelinesMax
  }

  /**
   * Reads the log of the previous run, and returns the samples that it may have been holding. The caller must
   * hold them again before it calls `advance`.
   * @param reopen opens a series from the bytes that were passed to `announce`.
   */
  async open(log: JournalLog, reopen: (series: Uint8Array) => SeriesHandle): Promise<WriteColumns> {
    this.#log = log
    const from = (this.#base = this.#floor = this.offset = log.end() + 1)
    // Reads only the last record, whose offsets apply.
    for await (const { base, floor } of this.#read(Math.max(1, log.end()))) {
      this.#base = base
      this.#floor = floor
    }
    // Only the series that still have samples from `floor` on are opened again.
    const wanted = new Set<number>()
    for await (const { batch } of this.#read(this.#floor)) {
      for (const ref of batch.refs) wanted.add(ref)
      for (const { ref } of batch.histograms) wanted.add(ref)
    }
    const handles = new Map<number, SeriesHandle>()
    const samples = new WriteColumns()
    for await (const { offset, batch, timelines } of this.#read(this.#base)) {
      for (const [key, timeline] of timelines) this.#remember(key, timeline)
      readAnnouncements(batch.announcements, (ref, bytes, start, end) => {
        if (wanted.has(ref)) handles.set(ref, reopen(bytes.subarray(start, end)))
      })
      if (offset >= this.#floor) addSamples(batch, handles, samples)
    }
    this.#endCopies(from, 0)
    return samples
  }

  async *#read(
    from: number,
  ): AsyncGenerator<Omit<JournalRecord, 'batch'> & Readonly<{ offset: number; batch: WriteBatch }>> {
    for await (const { offset, bytes } of this.#log!.read(from)) {
      const record = codec.unpack(bytes) as JournalRecord
      if (record.version === version) yield { ...record, offset, batch: decodeWriteBatch(record.batch) }
    }
  }

  get timelines(): ReadonlyMap<string, Timeline> {
    return this.#timelines
  }

  setTimeline(key: string, timeline: Timeline): void {
    const known = this.#timelines.get(key)
    if (known !== undefined && isSameTimeline(known, timeline)) return
    this.#remember(key, timeline)
    if (this.#log === null) return
    this.#changed.push([key, timeline])
    this.#sealIfFull()
  }

  #remember(key: string, timeline: Timeline): void {
    this.#timelines.delete(key)
    this.#timelines.set(key, timeline)
    if (this.#timelines.size > this.#timelinesMax) this.#timelines.delete(this.#timelines.keys().next().value!)
  }

  announce(handle: SeriesHandle, series: Uint8Array): void {
    if (this.#log === null) return
    if (handle >= this.#announcedAt.length)
      this.#announcedAt = growTo(this.#announcedAt, Math.ceil(1.25 * (handle + 1)))
    this.#announcedAt[handle] = this.offset
    this.#builder.announce(handle, series)
    this.#sealIfFull()
  }

  release(handle: SeriesHandle): void {
    if (this.#log === null) return
    this.#announcedAt[handle] = 0
    // A record's announcements precede its samples, so the next series with this handle must be in a later record
    if (!this.#builder.empty) this.#seal()
  }

  /** Adds one sample. `entry` indexes the floats first, and the histograms after them. */
  add({ length, handles, times, values, startTimes, histograms }: WriteColumns, entry: number): void {
    if (this.#log === null) return
    if (entry < length) {
      this.#builder.add(handles[entry]!, times[entry]!, values[entry]!)
      if (startTimes !== null) this.#builder.startedAt(startTimes[entry]!)
    } else {
      const { handle, timeMs, histogram, startTimeMs = 0 } = histograms[entry - length]!
      this.#builder.addHistogram({ ref: handle, timeMs, histogram, startTimeMs })
    }
    this.#sealIfFull()
  }

  #sealIfFull(): void {
    if (this.#builder.byteLength > recordBytesMax || this.#changed.length >= timelinesPerRecordMax) this.#seal()
  }

  /** Completes the record that is being built, and queues it for the next flush. */
  #seal(): void {
    const record: JournalRecord = {
      version,
      base: this.#base,
      floor: this.#floor,
      timelines: this.#changed,
      // The journal does not need the batch's time of appending, so that is 0.
      batch: this.#builder.encode(0),
    }
    const bytes = new Uint8Array(codec.pack(record))
    this.#queue.push(bytes)
    this.#writtenBytes += bytes.length
    this.#changed = []
    this.#hasMoved = false
    this.offset++
  }

  /** Resolves when everything so far is durable. Calls during a write share the next record. */
  flush(): Promise<void> {
    const { offset } = this
    const write = async (): Promise<void> => {
      if (offset === this.offset && (!this.#builder.empty || this.#changed.length > 0 || this.#hasMoved)) this.#seal()
      for (; this.#queue.length > 0; this.#queue.shift()) await this.#log!.append(this.#queue[0]!)
      this.hasFailed = false
    }
    const written = this.#writing.then(write)
    this.#writing = written.catch(() => void (this.hasFailed = true))
    return written
  }

  /**
   * Declares that samples before offset `floor` are no longer needed, trims the log, and compacts it if it has grown
   * enough. Calls must not overlap.
   */
  async advance(floor: number): Promise<void> {
    if (this.#log === null) return
    this.#hasMoved ||= floor !== this.#floor
    this.#floor = floor
    if (this.#copies !== null && floor >= this.#copies.to) {
      this.#base = this.#copies.from
      this.#copies = null
      this.#hasMoved = true
    }
    await this.flush()
    await this.#log.trim(this.#base)
    if (this.#copies === null && this.#writtenBytes > this.#compactsAtBytes) await this.#compact()
  }

  async close(): Promise<void> {
    await this.#log?.close()
  }

  /** Copies the announcements of all open series, and all timelines, to the end of the log. */
  async #compact(): Promise<void> {
    const from = this.offset
    const bytesBefore = this.#writtenBytes
    await this.flush()
    for await (const { offset, batch } of this.#read(this.#base)) {
      readAnnouncements(batch.announcements, (ref, bytes, start, end) => {
        if (this.#announcedAt[ref] === offset) this.announce(ref, bytes.subarray(start, end))
      })
    }
    this.#endCopies(from, bytesBefore)
    await this.flush()
  }

  /**
   * Completes a compaction or a recovery: writes all timelines, records the range of the copies, and sets the size at
   * which to compact again.
   * @param bytesBefore `#writtenBytes` before the first copy.
   */
  #endCopies(from: number, bytesBefore: number): void {
    for (const entry of this.#timelines) {
      this.#changed.push(entry)
      this.#sealIfFull()
    }
    this.#seal()
    this.#copies = { from, to: this.offset }
    this.#compactsAtBytes =
      this.#writtenBytes + Math.max(this.#log!.segmentBytes, 2 * (this.#writtenBytes - bytesBefore))
  }
}

/** Skips samples whose ref has no handle, which happens only if the log is damaged. */
function addSamples(batch: WriteBatch, handles: ReadonlyMap<number, SeriesHandle>, into: WriteColumns): void {
  for (let i = 0; i < batch.length; i++) {
    const handle = handles.get(batch.refs[i]!)
    if (handle === undefined) continue
    into.add(handle, batch.times[i]!, batch.values[i]!)
    into.startedAt(batch.startTimes?.[i] ?? 0)
  }
  for (const { ref, ...sample } of batch.histograms)
    if (handles.has(ref)) into.histograms.push({ ...sample, handle: handles.get(ref)! })
}
