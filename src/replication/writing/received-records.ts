// A local write-ahead log of the records that this node's replicas have received since their last snapshots. NATS has
// the records too, but may lose them while all replicas of a shard are down. Writes are batched, normally ten a second.
// A file is removed once snapshots cover all its records.
//
//   ‹directory›/NNNNNNNN.records     magic 'PHRR', version 1, parts …
//   part    length u32 │ CRC-32 of the entries u32 │ entries
//   entry   length of the bytes u32 │ shard u32 │ offset f64 │ publisher f64 │ sequence f64 │ bytes
//
// Each write adds one part. An entry is one record: `offset` is its place in the shard's log, `publisher` the id of its
// writer, and `sequence` its number among that writer's records.
import { ByteWriter } from '../../core/base/bytes.ts'
import { crc32 } from '../../core/base/crc32.ts'
import { messageOf } from '../../core/base/errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import { freeColumn } from '../../core/base/short-lived-columns.ts'
import { takeSlices } from '../../core/base/slices.ts'
import type { Steps } from '../../core/base/steps.ts'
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
/** The byte positions of the fields in the heads of a file, a part and an entry. All numbers are little-endian. */
const fileField = { magic: 0, version: 4 } as const
const partField = { length: 0, checksum: 4 } as const
const entryField = { length: 0, shard: 4, offset: 8, publisher: 16, sequence: 24 } as const
const littleEndian = true
/** A new file begins at this size. Only whole files are removed, so smaller files free their space sooner. */
const fileBytesDefault = 16 << 20
/** Above this size, waiting records are written immediately. */
const writeNowBytes = 1 << 20
/** Above this size of the waiting records, the disk is too slow, and new records are not stored. */
const waitingBytesMax = 64 << 20

type Entry = LogRecord & Readonly<{ shard: ShardId }>
/** A file on disk. `lastOffsets` has each shard's last record in it, until a snapshot covers that record. */
type RecordsFile = { readonly path: string; readonly lastOffsets: Map<number, number> }
/** The file that is being appended to. `metadata` is its element of `#files`. */
type OpenFile = { readonly file: DiskFile; size: number; readonly metadata: RecordsFile }

export class ReceivedRecords {
  readonly #deps: ReceivedRecordsDependencies
  /** The oldest first. */
  readonly #files: RecordsFile[] = []
  /** By shard: the offset of the last record received. At a start, it is read from the files. */
  readonly #receivedTo = new Map<number, number>()
  /** By shard: the last offset that a snapshot covers. */
  readonly #snapshotTo = new Map<number, number>()
  /** Two buffers that swap roles: `#nextPart` collects entries while `#sparePart` is being written. */
  #nextPart = emptyPart()
  #sparePart = emptyPart()
  #currentFile: OpenFile | null = null
  #lastFileNumber = 0
  #isWriteScheduled = false
  /** Whether the last write has failed. Writes are then retried less often, without further warnings. */
  #hasFailed = false
  /** The end of the queue of writes, which run one at a time. */
  #lastWrite: Promise<void> = Promise.resolve()
  #pendingWriteSoon: Promise<void> | null = null
  /**
   * Whether the disk had no record files at this start, so that what the replicas received before a crash cannot be
   * restored.
   */
  readonly isNew: boolean
  /** Times the writes, so that the hive can detect a slow disk. */
  readonly writeTimer: SyncTimer

  private constructor(deps: ReceivedRecordsDependencies, isNew: boolean) {
    this.#deps = deps
    this.isNew = isNew
    this.writeTimer = new SyncTimer(deps.clock)
  }

  /** Reads the files of earlier runs. They may have gigabytes, so the node sends its heartbeats in between. */
  static async open(deps: ReceivedRecordsDependencies): Promise<ReceivedRecords> {
    const { disk, directory, clock } = deps
    makeDurableDirectory(disk, directory)
    const names = disk.list(directory).filter((name) => name.endsWith('.records'))
    const records = new ReceivedRecords(deps, names.length === 0)
    await takeSlices(records.#loadFiles(names), clock)
    return records
  }

  *#loadFiles(names: readonly string[]): Steps {
    for (const name of names) {
      const fileNumber = Number.parseInt(name, 10) || 0
      this.#lastFileNumber = Math.max(this.#lastFileNumber, fileNumber)

      const path = `${this.#deps.directory}/${name}`
      const lastOffsets = this.#readLastOffsets(path)
      for (const [shard, offset] of lastOffsets)
        this.#receivedTo.set(shard, Math.max(offset, this.#receivedTo.get(shard) ?? 0))
      this.#files.push({ path, lastOffsets })
      yield
    }
  }

  #readLastOffsets(path: string): Map<number, number> {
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
    // Records are read again after a node or worker restart
    const isDuplicate = offset <= (this.#receivedTo.get(shard) ?? 0)
    const isDiskTooSlow = this.#nextPart.length > waitingBytesMax
    if (isDuplicate || isDiskTooSlow) return
    this.#receivedTo.set(shard, offset)

    const part = this.#nextPart
    part.u32(bytes.length)
    part.u32(shard)
    part.f64(offset)
    part.f64(publisher)
    part.f64(sequence)
    part.raw(bytes)

    if (part.length > writeNowBytes && !this.#hasFailed) void this.write()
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
    this.#pendingWriteSoon ??= this.#deps.clock.sleep(writeSoonMs).then(() => {
      this.#pendingWriteSoon = null
      return this.write()
    })
    return this.#pendingWriteSoon
  }

  /** Resolves when the records that `take` has accepted so far are on disk, or the write has failed. */
  write(): Promise<void> {
    this.#lastWrite = this.#lastWrite.then(() => this.#writePart())
    return this.#lastWrite
  }

  async #writePart(): Promise<void> {
    const part = this.#nextPart
    const hasEntries = part.length !== partHeadBytes
    if (!hasEntries) return

    this.#nextPart = this.#sparePart
    this.#sparePart = part
    const bytes = part.written()
    part.view.setUint32(partField.length, part.length - partHeadBytes, littleEndian)
    part.view.setUint32(partField.checksum, crc32(bytes.subarray(partHeadBytes)), littleEndian)

    try {
      this.#currentFile ??= await this.#createFile()
      const current = this.#currentFile
      await this.writeTimer.time(() => current.file.writeSynced([bytes], current.size))
      current.size += part.length

      for (const { shard, offset } of readEntries(bytes, partHeadBytes)) {
        const isNewerThanSnapshot = offset > (this.#snapshotTo.get(shard) ?? 0)
        if (isNewerThanSnapshot) current.metadata.lastOffsets.set(shard, offset)
      }
      if (current.size > (this.#deps.fileBytes ?? fileBytesDefault)) this.#closeFile()
      this.#hasFailed = false
      removeEntries(part)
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
      part.raw(this.#nextPart.written().subarray(partHeadBytes))
      removeEntries(this.#nextPart)
      this.#sparePart = this.#nextPart
      this.#nextPart = part
      this.#writeLater()
    }
  }

  async #createFile(): Promise<OpenFile> {
    const { disk, directory } = this.#deps
    this.#lastFileNumber++
    const path = `${directory}/${String(this.#lastFileNumber).padStart(8, '0')}.records`
    const metadata = { path, lastOffsets: new Map<number, number>() }
    const file = disk.open(path, 'create')
    this.#files.push(metadata)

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
    return { file, size: head.length, metadata }
  }

  #closeFile(): void {
    this.#currentFile?.file.close()
    this.#currentFile = null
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

    let nextOffset = from
    for (const { path, lastOffsets } of this.#files.slice()) {
      if ((lastOffsets.get(shard) ?? 0) < nextOffset) continue
      // At a start, all shards read at once. Each copies only its own records, so that it does not hold the whole file
      // while it yields.
      const records: LogRecord[] = []
      this.#forEachEntry(path, ({ shard: entryShard, ...record }) => {
        const expectedOffset = nextOffset + records.length
        if (entryShard === shard && record.offset === expectedOffset)
          records.push({ ...record, bytes: record.bytes.slice() })
      })
      nextOffset += records.length
      yield* records
    }
  }

  /**
   * Calls `visit` for each entry of a file. `visit` must copy the bytes that it keeps, because the file's memory is
   * freed afterwards.
   */
  #forEachEntry(path: string, visit: (entry: Entry) => void): void {
    const file = this.#deps.disk.read(path)
    for (const entry of readFileEntries(file)) visit(entry)
    // A small file may share its buffer with other data, and must not be freed then.
    const ownsBuffer = file.byteLength === file.buffer.byteLength
    // `freeColumn` frees the memory of any typed array at once, without waiting for the garbage collector
    if (ownsBuffer) freeColumn(file)
  }

  async close(): Promise<void> {
    await this.write()
    this.#closeFile()
  }
}

/** A part without entries. `#writePart` fills in its header. */
function emptyPart(): ByteWriter {
  const initialBytes = 16 << 10
  const part = new ByteWriter(initialBytes)
  removeEntries(part)
  return part
}

/** Leaves only the room for the part's head. */
function removeEntries(part: ByteWriter): void {
  part.length = partHeadBytes
}

/** The entries of a whole file, up to the first incomplete write. */
function* readFileEntries(file: Uint8Array): Generator<Entry, void, undefined> {
  const view = new DataView(file.buffer, file.byteOffset, file.byteLength)
  if (file.length < fileHeadBytes) return
  if (view.getUint32(fileField.magic, littleEndian) !== magic) return
  if (view.getUint32(fileField.version, littleEndian) !== version) return

  let partStart = fileHeadBytes
  while (partStart + partHeadBytes <= file.length) {
    const entriesBytes = view.getUint32(partStart + partField.length, littleEndian)
    const entriesStart = partStart + partHeadBytes
    const partEnd = entriesStart + entriesBytes
    if (entriesBytes === 0 || partEnd > file.length) return

    const checksum = view.getUint32(partStart + partField.checksum, littleEndian)
    if (crc32(file.subarray(entriesStart, partEnd)) !== checksum) return

    yield* readEntries(file.subarray(0, partEnd), entriesStart)
    partStart = partEnd
  }
}

/** The entries from the position `from` to the end of `bytes`. */
function* readEntries(bytes: Uint8Array, from: number): Generator<Entry, void, undefined> {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  let start = from
  while (start < bytes.length) {
    const end = start + entryHeadBytes + view.getUint32(start + entryField.length, littleEndian)
    yield {
      shard: view.getUint32(start + entryField.shard, littleEndian),
      offset: view.getFloat64(start + entryField.offset, littleEndian),
      publisher: view.getFloat64(start + entryField.publisher, littleEndian),
      sequence: view.getFloat64(start + entryField.sequence, littleEndian),
      bytes: bytes.subarray(start + entryHeadBytes, end),
    }
    start = end
  }
}
