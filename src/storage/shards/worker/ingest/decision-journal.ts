// Keeps a shard's decisions, that is, which samples of each record it has stored or dropped, so that remote write sends
// only stored ones. They are kept for as long as the log has their records. The newest ones are only in memory, because
// a replay makes them again. Before each snapshot they go to a file in the shard's directory, which new replicas copy
// too:
//
//   decisions-‹first offset›-‹last offset›   ┌ CRC-32C of the rest <u32 LE> │ a list of RecordDecisions as MessagePack ┐
import { msgpackCodec } from '../../../../../protocols/msgpack.ts'
import { ByteWriter } from '../../../../core/base/bytes.ts'
import { crc32c } from '../../../../core/base/crc32c.ts'
import { messageOf } from '../../../../core/base/errors.ts'
import type { Logger } from '../../../../core/base/logger.ts'
import { finishSteps, type Steps } from '../../../../core/base/steps.ts'
import { syncDirectorySteps, type Disk } from '../../../../core/ports/disk.ts'
import { corrupt } from '../../../tsdb/block/corrupt.ts'
import { encodeDecisions, type DecisionRange, type RecordDecisions } from '../../shared/decisions.ts'
import { decisionFiles } from '../../shared/shard-files.ts'

/** Decisions that take more memory than this are written without waiting for a snapshot. */
const unsavedBytesMax = 512 << 10
/** Estimates of the memory for one record's decisions, and for each run of equal decisions in it. */
const recordBytes = 256
const runBytes = 8

const checksumOffset = 0
const checksumBytes = 4
const codec = msgpackCodec()

/** The decisions on the records with offsets `from` to `until`. `bytes` estimates their memory. */
type UnsavedDecisions = { readonly from: number; until: number; bytes: number; readonly records: RecordDecisions[] }

export class DecisionJournal {
  readonly #disk: Disk
  readonly #directory: string
  readonly #log: Logger
  /** The decisions that are in no file yet. */
  #unsaved: UnsavedDecisions | null = null

  constructor(disk: Disk, directory: string, log: Logger) {
    this.#disk = disk
    this.#directory = directory
    this.#log = log
  }

  /** Must be called for each applied record. @param decisions null if all entries were stored in order. */
  add(offset: number, decisions: Uint8Array | null): void {
    if (this.#unsaved !== null) {
      // A file covers consecutive offsets, so a gap in them begins a new one
      const hasGap = offset !== this.#unsaved.until + 1
      if (hasGap || this.#unsaved.bytes > unsavedBytesMax) this.#saveOrDiscard()
    }

    this.#unsaved ??= { from: offset, until: offset, bytes: 0, records: [] }
    const unsaved = this.#unsaved
    unsaved.until = offset
    if (decisions === null) return
    const runs = encodeDecisions(decisions)
    unsaved.records.push([offset, runs])
    unsaved.bytes += recordBytes + runBytes * runs.length
  }

  /** Makes all decisions durable. Throws the errors of the disk. */
  save(): void {
    finishSteps(this.saveSteps())
  }

  /** Like `save`, for the decisions that exist at the first step. */
  *saveSteps(): Steps {
    const unsaved = this.#unsaved
    if (unsaved === null) return

    const { from, until, bytes, records } = unsaved
    const packed = codec.pack(records)
    const fileBytes = new ByteWriter(checksumBytes + packed.length)
    fileBytes.u32(crc32c(packed))
    fileBytes.raw(packed)

    // The draft has a fixed name, so that crashes leave at most one temporary file
    const draft = `${this.#directory}/decisions.tmp`
    const file = this.#disk.open(draft, 'create')
    try {
      file.write(fileBytes.written(), 0)
      // Whoever runs these steps may await the sync in the background. If it does not, the sync blocks here
      const wasSyncAwaited = yield () => file.sync()
      if (wasSyncAwaited !== true) file.syncNow()
      // Another call has saved or discarded these decisions during the pause
      if (this.#unsaved !== unsaved) return
      this.#disk.rename(draft, this.#pathOf(from, until))
    } finally {
      file.close()
      this.#disk.remove(draft)
    }

    // Decisions that were added during the pause remain unsaved
    const addedMeanwhile = {
      from: until + 1,
      until: unsaved.until,
      bytes: unsaved.bytes - bytes,
      records: recordsFrom(records, until + 1),
    }
    this.#unsaved = unsaved.until === until ? null : addedMeanwhile
    yield* syncDirectorySteps(this.#disk, this.#directory)
  }

  /**
   * The decisions on consecutive records from offset `from` on, which must not be after `applied`, the shard's last
   * record. `records` is null for a range whose decisions are unknown.
   */
  read(from: number, applied: number): DecisionRange {
    const unsaved = this.#unsaved
    if (unsaved !== null && unsaved.from <= from && from <= unsaved.until)
      return { until: unsaved.until, records: recordsFrom(unsaved.records, from) }

    const file = decisionFiles(this.#disk, this.#directory).find(({ until }) => until >= from)
    // No file has this record, so decisions are unknown up to the next file or the unsaved ones
    if (file === undefined || file.from > from) {
      const nextUnsavedOffset = unsaved !== null && unsaved.from > from ? unsaved.from : Infinity
      const nextKnownOffset = Math.min(file?.from ?? Infinity, nextUnsavedOffset)
      return { until: Math.min(applied, nextKnownOffset - 1), records: null }
    }

    const records = this.#tryOrLog('read', () => recordsFrom(this.#readFile(this.#pathOf(file.from, file.until)), from))
    return { until: file.until, records }
  }

  /** Removes the files about records that the log no longer has. `first` is the log's first offset. */
  trim(first: number): void {
    this.#tryOrLog('remove', () => {
      for (const { from, until } of decisionFiles(this.#disk, this.#directory))
        if (until < first) this.#disk.remove(this.#pathOf(from, until))
    })
  }

  /** Whether a file has decisions on records after `last`. */
  isAhead(last: number): boolean {
    const files = this.#tryOrLog('read', () => decisionFiles(this.#disk, this.#directory)) ?? []
    return files.some(({ until }) => until > last)
  }

  /** Called when the log has lost its records after `last`, whose offsets new records will reuse. */
  regress(last: number): void {
    this.#saveOrDiscard()
    for (const { from, until } of decisionFiles(this.#disk, this.#directory)) {
      if (from > last) this.#disk.remove(this.#pathOf(from, until))
      // The name determines the range of a file, so renaming it is enough
      else if (until > last) this.#disk.rename(this.#pathOf(from, until), this.#pathOf(from, last))
    }
  }

  /** Decisions that cannot be written are dropped, and count as unknown from then on. */
  #saveOrDiscard(): void {
    this.#tryOrLog('write', () => this.save())
    this.#unsaved = null
  }

  #readFile(path: string): RecordDecisions[] {
    const bytes = this.#disk.read(path)
    if (!hasValidChecksum(bytes)) throw corrupt(path, checksumOffset, 'checksum does not match')
    return codec.unpack(bytes.subarray(checksumBytes)) as RecordDecisions[]
  }

  #pathOf(from: number, until: number): string {
    return `${this.#directory}/decisions-${from}-${until}`
  }

  /** A failure must not end the worker, because remote write can send records without their decisions. */
  #tryOrLog<T>(verb: string, action: () => T): T | null {
    try {
      return action()
    } catch (thrown) {
      this.#log.error(
        { err: messageOf(thrown) },
        `cannot ${verb} the list of rejected samples that is kept for remote write`,
      )
      return null
    }
  }
}

function hasValidChecksum(bytes: Uint8Array): boolean {
  if (bytes.length <= checksumBytes) return false
  const littleEndian = true
  const storedChecksum = new DataView(bytes.buffer, bytes.byteOffset).getUint32(checksumOffset, littleEndian)
  return storedChecksum === crc32c(bytes, checksumBytes)
}

/** The records whose offset is at least `from`. */
function recordsFrom(records: readonly RecordDecisions[], from: number): RecordDecisions[] {
  return records.slice(records.findLastIndex(([offset]) => offset < from) + 1)
}
