// A local write-ahead log of the records that this node's replicas have received since their last snapshots. NATS has
// the records too, but may lose them while all replicas of a shard are down. Writes are batched, normally ten a second.
// A file is removed once snapshots cover all its records.
//
//   ‹directory›/NNNNNNNN.records     magic 'PHRR', version 1, parts …
//   part    length u32 │ CRC-32 of the entries u32 │ entries
//   entry   length of the bytes u32 │ shard u32 │ offset f64 │ publisher f64 │ sequence f64 │ bytes
import { ByteWriter } from '../../core/base/bytes.ts'
import { crc32 } from '../../core/base/crc32.ts'
import { messageOf } from '../../core/base/errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import { freeColumn } from '../../core/base/short-lived-columns.ts'
import type { Clock } from '../../core/ports/clock.ts'
import { makeDurableDirectory, type Disk, type DiskFile } from '../../core/ports/disk.ts'
import type { LogRecord } from '../../../cluster/ports.ts'
import { pollEveryMs, writeEveryMs } from '../../../actors/membership/timers.ts'
import type { Offset, ShardId } from '../../core/model/ids.ts'
import { SyncTimer } from '../disk/sync-timer.ts'

export type ReceivedRecordsDependencies = Readonly<{
  disk: Disk
  directory: string
  clock: Clock
  logger: Logger
  /** The size at which a new file begins. Default: `fileBytesDefault`. */
  fileBytes?: number
}>

/** Callers of `writeSoon` within this time share one write. */
const writeSoonMs = 20
/** 'PHRR', little-endian. */
const magic = 0x52524850
const version = 1
const fileHeadBytes = 8
const partHeadBytes = 8
const entryHeadBytes = 32
/** A new file begins at this size. Only whole files are removed, so smaller files free their space sooner. */
const fileBytesDefault = 16 << 20
/**
 * Above `writeNowBytes`, waiting records are written immediately; above `waitingBytesMax`, the disk is too slow and new
 * records are not stored.
 */
const writeNowBytes = 1 << 20
const waitingBytesMax = 64 << 20

type Entry = LogRecord & Readonly<{ shard: ShardId }>
/** A file on disk. `lastOffsets` has each shard's last record in it, until a snapshot covers that record. */
type RecordsFile = { readonly path: string; readonly lastOffsets: Map<number, number> }
/** The file that is being appended to. `listed` is its entry in `#files`. */
type OpenFile = { readonly file: DiskFile; size: number; readonly listed: RecordsFile }

export class ReceivedRecords {
  readonly #deps: ReceivedRecordsDependencies
  /** The oldest first. */
  readonly #files: RecordsFile[] = []
  /** By shard: the offset of the last record received. At a start, it is read from the files. */
  readonly #receivedTo = new Map<number, number>()
  /** By shard: the last offset that a snapshot covers. */
  readonly #snapshotTo = new Map<number, number>()
  /** Two buffers that swap roles: `#next` collects entries while `#spare` is being written. */
  #next = emptyPart()
  #spare = emptyPart()
  #open: OpenFile | null = null
  #lastFileNumber = 0
  #isWriteScheduled = false
  /** Whether the last write has failed. Writes are then retried less often, without further warnings. */
  #hasFailed = false
  #writing: Promise<void> = Promise.resolve()
  #pendingWriteSoon: Promise<void> | null = null
  /**
   * Whether the disk had no record files at this start, so that what the replicas received before a crash cannot be
   * restored.
   */
  readonly isNew: boolean
  /** Times the writes, so that the hive can detect a slow disk. */
  readonly writeTimer: SyncTimer

  constructor(deps: ReceivedRecordsDependencies) {
    this.#deps = deps
    this.writeTimer = new SyncTimer(deps.clock)

    const { disk, directory } = deps
    makeDurableDirectory(disk, directory)
    for (const name of disk.list(directory).filter((name) => name.endsWith('.records'))) {
      this.#lastFileNumber = Math.max(this.#lastFileNumber, Number.parseInt(name, 10) || 0)
      const path = `${directory}/${name}`
      const lastOffsets = this.#lastOffsetsOf(path)
      for (const [shard, offset] of lastOffsets)
        this.#receivedTo.set(shard, Math.max(offset, this.#receivedTo.get(shard) ?? 0))
      this.#files.push({ path, lastOffsets })
    }
    this.isNew = this.#files.length === 0
  }

  #lastOffsetsOf(path: string): Map<number, number> {
    const lastOffsets = new Map<number, number>()
    try {
      this.#forEachEntry(path, ({ shard, offset }) => lastOffsets.set(shard, offset))
    } catch (thrown) {
      this.#deps.logger.warn(
        { err: messageOf(thrown) },
        'Cannot read the records that this node’s replicas received before this start',
      )
    }
    return lastOffsets
  }

  /** Stores a record that has arrived for the replica of a shard. Copies its bytes. */
  take(shard: ShardId, { offset, publisher, sequence, bytes }: LogRecord): void {
    // Skip records that are read again after a node or worker restart, and all records while the disk is too slow.
    if (offset <= (this.#receivedTo.get(shard) ?? 0) || this.#next.length > waitingBytesMax) return
    this.#receivedTo.set(shard, offset)

    const next = this.#next
    next.u32(bytes.length)
    next.u32(shard)
    next.f64(offset)
    next.f64(publisher)
    next.f64(sequence)
    next.raw(bytes)

    if (next.length > writeNowBytes && !this.#hasFailed) void this.write()
    this.#writeLater()
  }

  #writeLater(): void {
    if (this.#isWriteScheduled) return
    this.#isWriteScheduled = true
    this.#deps.clock.after(this.#hasFailed ? pollEveryMs : writeEveryMs, () => {
      this.#isWriteScheduled = false
      void this.write()
    })
  }

  /** Calls `write` after a short delay, so that many callers can share one write. */
  writeSoon(): Promise<void> {
    return (this.#pendingWriteSoon ??= this.#deps.clock.sleep(writeSoonMs).then(() => {
      this.#pendingWriteSoon = null
      return this.write()
    }))
  }

  /** Resolves when the records that `take` has accepted so far are on disk, or the write has failed. */
  write(): Promise<void> {
    return (this.#writing = this.#writing.then(() => this.#writePart()))
  }

  async #writePart(): Promise<void> {
    const part = this.#next
    // The part has no entries
    if (part.length === partHeadBytes) return

    this.#next = this.#spare
    this.#spare = part
    const bytes = part.written()
    part.view.setUint32(0, part.length - partHeadBytes, true)
    part.view.setUint32(4, crc32(bytes.subarray(partHeadBytes)), true)

    try {
      const open = (this.#open ??= await this.#openFile())
      await this.writeTimer.time(() => open.file.writeSynced([bytes], open.size))
      open.size += part.length
      for (const { shard, offset } of entriesIn(bytes, partHeadBytes))
        if (offset > (this.#snapshotTo.get(shard) ?? 0)) open.listed.lastOffsets.set(shard, offset)
      if (open.size > (this.#deps.fileBytes ?? fileBytesDefault)) this.#closeFile()
      this.#hasFailed = false
      part.length = partHeadBytes
    } catch (thrown) {
      // Readers stop at a torn write, so the next write must go to a new file.
      this.#closeFile()
      if (!this.#hasFailed)
        this.#deps.logger.warn(
          { err: messageOf(thrown) },
          'Cannot write received records to disk: after a crash, this node would need them from NATS. Check the disk',
        )
      this.#hasFailed = true

      // Retry this part, followed by the records that have arrived since.
      part.raw(this.#next.written().subarray(partHeadBytes))
      this.#next.length = partHeadBytes
      this.#spare = this.#next
      this.#next = part
      this.#writeLater()
    }
  }

  async #openFile(): Promise<OpenFile> {
    const { disk, directory } = this.#deps
    const path = `${directory}/${String(++this.#lastFileNumber).padStart(8, '0')}.records`
    const listed = { path, lastOffsets: new Map<number, number>() }
    const file = disk.open(path, 'create')
    this.#files.push(listed)

    const head = new ByteWriter(fileHeadBytes)
    head.u32(magic)
    head.u32(version)
    try {
      await file.writeSynced([head.written()], 0)
      await disk.syncNames(directory)
    } catch (thrown) {
      file.close()
      throw thrown
    }
    return { file, size: head.length, listed }
  }

  #closeFile(): void {
    this.#open?.file.close()
    this.#open = null
  }

  /** Called when a snapshot covers a shard up to `offset`. Removes the files that are no longer needed. */
  saved(shard: ShardId, offset: Offset): void {
    this.#snapshotTo.set(shard, offset)
    for (const file of this.#files.slice()) {
      const { lastOffsets } = file
      const last = lastOffsets.get(shard)
      if (last !== undefined && last <= offset) lastOffsets.delete(shard)
      // The newest file may still grow.
      if (lastOffsets.size === 0 && file !== this.#files.at(-1)) this.#remove(file)
    }
  }

  #remove(file: RecordsFile): void {
    this.#files.splice(this.#files.indexOf(file), 1)
    try {
      this.#deps.disk.remove(file.path)
    } catch (thrown) {
      this.#deps.logger.warn(
        { err: messageOf(thrown) },
        'Cannot remove a file of received records that is no longer needed',
      )
    }
  }

  /** Forgets a shard whose replica is gone: a later replica may begin at another offset. */
  forget(shard: ShardId): void {
    // As if a snapshot covered all its records
    this.saved(shard, Infinity)
    this.#snapshotTo.delete(shard)
    this.#receivedTo.delete(shard)
  }

  /** Yields a shard's records, starting at the offset `from`. Stops at the first offset that is missing. */
  async *read(shard: ShardId, from: Offset): AsyncGenerator<LogRecord, void, undefined> {
    if ((this.#receivedTo.get(shard) ?? 0) < from) return
    await this.write()

    let next = from
    for (const { path, lastOffsets } of this.#files.slice()) {
      if ((lastOffsets.get(shard) ?? 0) < next) continue
      // At a start, all shards read at once. Each copies only its own records, so that it does not hold the whole file
      // while it yields.
      const records: LogRecord[] = []
      this.#forEachEntry(path, ({ shard: entryShard, ...record }) => {
        if (entryShard === shard && record.offset === next + records.length)
          records.push({ ...record, bytes: record.bytes.slice() })
      })
      next += records.length
      yield* records
    }
  }

  /**
   * Calls `visit` for each entry of a file. `visit` must copy the bytes that it keeps, because the file's memory is
   * freed afterwards.
   */
  #forEachEntry(path: string, visit: (entry: Entry) => void): void {
    const file = this.#deps.disk.read(path)
    for (const entry of entriesOf(file)) visit(entry)
    // A small file may share its buffer with other data, and must not be freed then.
    if (file.byteLength === file.buffer.byteLength) freeColumn(file)
  }

  async close(): Promise<void> {
    await this.write()
    this.#closeFile()
  }
}

/** A part without entries. `#writePart` fills in its header. */
function emptyPart(): ByteWriter {
  const part = new ByteWriter(16 << 10)
  part.length = partHeadBytes
  return part
}

/** The entries of a whole file, up to the first incomplete write. */
function* entriesOf(file: Uint8Array): Generator<Entry, void, undefined> {
  const view = new DataView(file.buffer, file.byteOffset, file.byteLength)
  if (file.length < fileHeadBytes || view.getUint32(0, true) !== magic || view.getUint32(4, true) !== version) return

  for (let at = fileHeadBytes; at + partHeadBytes <= file.length;) {
    const from = at + partHeadBytes
    const end = from + view.getUint32(at, true)
    if (end === from || end > file.length || crc32(file.subarray(from, end)) !== view.getUint32(at + 4, true)) return
    yield* entriesIn(file.subarray(0, end), from)
    at = end
  }
}

function* entriesIn(bytes: Uint8Array, from: number): Generator<Entry, void, undefined> {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  for (let at = from; at < bytes.length;) {
    const end = at + entryHeadBytes + view.getUint32(at, true)
    yield {
      shard: view.getUint32(at + 4, true),
      offset: view.getFloat64(at + 8, true),
      publisher: view.getFloat64(at + 16, true),
      sequence: view.getFloat64(at + 24, true),
      bytes: bytes.subarray(at + entryHeadBytes, end),
    }
    at = end
  }
}
