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

const codec = msgpackCodec()

export class DecisionJournal {
  readonly #disk: Disk
  readonly #directory: string
  readonly #log: Logger
  /** The decisions on the records from `from` to `until`, which are in no file yet. */
  #unsaved: { readonly from: number; until: number; bytes: number; readonly records: RecordDecisions[] } | null = null

  constructor(disk: Disk, directory: string, log: Logger) {
    this.#disk = disk
    this.#directory = directory
    this.#log = log
  }

  /** Must be called for each applied record. @param decisions null if all entries were stored in order. */
  add(offset: number, decisions: Uint8Array | null): void {
    // A file covers consecutive offsets, so a gap in them begins a new one
    if (this.#unsaved !== null && (offset !== this.#unsaved.until + 1 || this.#unsaved.bytes > unsavedBytesMax))
      this.#saveOrDiscard()

    const unsaved = (this.#unsaved ??= { from: offset, until: offset, bytes: 0, records: [] })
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
    const out = new ByteWriter(4 + packed.length)
    out.u32(crc32c(packed))
    out.raw(packed)

    // The draft has a fixed name, so that crashes leave at most one temporary file
    const draft = `${this.#directory}/decisions.tmp`
    const file = this.#disk.open(draft, 'create')
    try {
      file.write(out.written(), 0)
      // The caller of the steps returns true if it has awaited the sync. Otherwise the sync blocks here
      if ((yield () => file.sync()) !== true) file.syncNow()
      // Another call has saved or discarded these decisions during the pause
      if (this.#unsaved !== unsaved) return
      this.#disk.rename(draft, this.#pathOf(from, until))
    } finally {
      file.close()
      this.#disk.remove(draft)
    }

    // Decisions that were added during the pause remain unsaved
    const later = {
      from: until + 1,
      until: unsaved.until,
      bytes: unsaved.bytes - bytes,
      records: recordsFrom(records, until + 1),
    }
    this.#unsaved = unsaved.until === until ? null : later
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
      const nextKnown = Math.min(
        file?.from ?? Infinity,
        unsaved !== null && unsaved.from > from ? unsaved.from : Infinity,
      )
      return { until: Math.min(applied, nextKnown - 1), records: null }
    }

    const records = this.#try('read', () => recordsFrom(this.#readFile(this.#pathOf(file.from, file.until)), from))
    return { until: file.until, records }
  }

  /** Removes the files about records that the log no longer has. `first` is the log's first offset. */
  trim(first: number): void {
    this.#try('remove', () => {
      for (const { from, until } of decisionFiles(this.#disk, this.#directory))
        if (until < first) this.#disk.remove(this.#pathOf(from, until))
    })
  }

  /** Whether a file has decisions on records after `last`. */
  isAhead(last: number): boolean {
    const files = this.#try('read', () => decisionFiles(this.#disk, this.#directory)) ?? []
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
    this.#try('write', () => this.save())
    this.#unsaved = null
  }

  #readFile(path: string): RecordDecisions[] {
    const bytes = this.#disk.read(path)
    if (bytes.length <= 4 || new DataView(bytes.buffer, bytes.byteOffset).getUint32(0, true) !== crc32c(bytes, 4))
      throw corrupt(path, 0, 'checksum does not match')
    return codec.unpack(bytes.subarray(4)) as RecordDecisions[]
  }

  #pathOf(from: number, until: number): string {
    return `${this.#directory}/decisions-${from}-${until}`
  }

  /** A failure must not end the worker, because remote write can send records without their decisions. */
  #try<T>(verb: string, action: () => T): T | null {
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

function recordsFrom(records: readonly RecordDecisions[], from: number): RecordDecisions[] {
  return records.slice(records.findLastIndex(([offset]) => offset < from) + 1)
}
