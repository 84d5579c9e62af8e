// Stores the files from which remote write resumes after a restart or a crash. They are in
// ‹data›/promhive/remote-write:
//
//   places.json             the progress of all endpoints, written every few seconds
//   now-‹endpoint›.json,    notes with the progress of one endpoint, written before each request. They allow a
//   now-‹endpoint›-2.json   request that was in flight to be resent unchanged: a receiver that already has some of
//                           a request's samples would reject the others too
//   base-‹shard›-‹offset›   a base: the series refs of a shard that are valid after this record of its log
//                           (announced.ts). A reader can start there
//   sent-‹shard›.json       in a hive, the progress of a shard when this node shut down
//
//   base   u32 magic "PRB1" · u32 CRC32C of the rest · f64 takenMs · f64 publisher · f64 sequence · (u32 length, bytes)
//          for each record. Little-endian. Publisher −1 means that there is none.
//          The records of each further publisher are preceded by u32 2^32−1 · f64 publisher · f64 sequence.
//
// Records name series by refs, whose labels a publisher (one run of a node) announces only once. So a base has, for
// each publisher, records that repeat these announcements. The two notes are overwritten in turn, so that a crash
// leaves one intact.
import { ByteWriter, utf8Bytes, utf8Text } from '../../core/base/bytes.ts'
import { crc32c } from '../../core/base/crc32c.ts'
import { messageOf } from '../../core/base/errors.ts'
import { isShortage } from '../../core/base/file-errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import { count, integer, list, object, text } from '../../core/base/shape.ts'
import { makeDurableDirectory, replaceFileInBackground, type Disk } from '../../core/ports/disk.ts'
import { ProgressNote } from './progress-note.ts'
import { sectionShape, type Progress } from './sections.ts'
import { shardingShape } from './sharding.ts'
import type { AnnouncedBefore, Base } from '../../../protocols/bus/peer-responses.ts'

export const baseMagic = 0x31425250
const headerBytes = 32
const checksumOffset = 4
/** The checksum covers all bytes from here on. */
const takenMsOffset = 8
const firstPublisherOffset = 16
/** A publisher's id and its sequence number. */
const publisherBytes = 16
const noPublisher = -1
/** Stands in place of a record's length, and marks the start of the next publisher. */
const nextPublisherMarker = 0xffffffff
const littleEndian = true
const baseNamePattern = /^base-(\d+)-(\d+)$/

/** A row for each write shard, with two numbers for each log: an offset, and an entry within that record. */
const rowsShape = list(list(integer))
/**
 * One endpoint's progress. `done`: the positions up to which it has sent. `sending`: where the requests in flight end.
 * `turn`: see `#turn`. `section` describes the endpoint's section of the configuration.
 */
const entryShape = object({
  key: text,
  turn: count,
  done: rowsShape,
  sending: rowsShape,
  section: sectionShape,
  sharding: shardingShape,
})
type Entry = ReturnType<typeof entryShape>
const fileShape = object({ version: count, endpoints: list(entryShape) })

/** Stores the progress of endpoints, and bases. A hive has another implementation, which keeps the progress on NATS. */
export interface PositionStore {
  /** The progress by endpoint. */
  read(shards: number): Map<string, Progress>
  /**
   * Stores the progress, and returns the progress that is durable. A store may put off the write, unless `isEnding`
   * says that sending stops.
   */
  write(endpoints: ReadonlyMap<string, Progress>, isEnding: boolean): Promise<ReadonlyMap<string, Progress>>
  /**
   * Stores the progress before each request. The request may be sent if this returns nothing, or resolves with true.
   * If it resolves with false, the progress is not stored yet, and it must be called again.
   */
  note(key: string, positions: Progress): void | Promise<boolean>
  forget(key: string): void
  /** The offsets of a shard's bases, in ascending order. */
  bases(shard: number): number[]
  /** Null if the base is damaged. */
  readBase(shard: number, offset: number): Base | null
  writeBase(shard: number, base: Base, takenMs: number): Promise<void>
  /** When a base was made. */
  baseTakenMs(shard: number, offset: number): number
  removeBase(shard: number, offset: number): void
  /** The size of all bases on disk. A hive does not measure it. */
  baseBytes?(): number
  /** Called when there are no endpoints any more. */
  clear(): void
  /** Closes all files; the next note opens them again. */
  close(): void
}

export class PositionsFile implements PositionStore {
  readonly #disk: Disk
  readonly #directory: string
  readonly #logger: Logger
  readonly #onLost: () => void
  /** The progress in places.json as text, to skip writes that would change nothing. Null before the first write. */
  #writtenState: string | null = null
  /** A sequence number for stored progress: of two entries for an endpoint, the one with the higher number is newer. */
  #turn = 0
  /** Open files by endpoint. */
  readonly #notes = new Map<string, ProgressNote>()

  /** @param onLost is called if the stored progress is damaged. */
  constructor(disk: Disk, dataDirectory: string, logger: Logger, onLost: () => void = () => {}) {
    this.#onLost = onLost
    this.#disk = disk
    this.#directory = `${dataDirectory}/promhive/remote-write`
    this.#logger = logger
  }

  /** The progress by endpoint. If the file can't be read, logs this, and endpoints begin with new samples. */
  read(shards: number): Map<string, Progress> {
    const newestEntries = new Map<string, Entry>()
    const keepIfNewest = (entry: Entry): void => {
      // Ignore an entry that is malformed, or was written for another number of shards
      const { done, sending } = entry
      if (done.length === 0 || done.length !== sending.length) return
      if ([...done, ...sending].some((row) => row.length !== shards * 2)) return

      this.#turn = Math.max(this.#turn, entry.turn)
      if (entry.turn >= (newestEntries.get(entry.key)?.turn ?? 0)) newestEntries.set(entry.key, entry)
    }

    const readJson = (name: string): unknown => JSON.parse(utf8Text(this.#disk.read(`${this.#directory}/${name}`)))
    // Shapes name the path to a wrong value in their errors
    const rootPath = ''
    for (const name of this.#disk.list(this.#directory)) {
      try {
        if (name === 'places.json') fileShape(readJson(name), rootPath).endpoints.forEach(keepIfNewest)
        else if (/^now-.*\.json$/.test(name)) keepIfNewest(entryShape(readJson(name), rootPath))
      } catch (thrown) {
        // A lack of resources does not mean that the file is damaged
        if (isShortage(thrown)) throw thrown
        // A note is incomplete if the machine crashed while it was written. Its request was not sent then.
        if (name !== 'places.json') continue
        this.#logger.error(
          { path: `${this.#directory}/${name}`, err: messageOf(thrown) },
          'the progress of remote write is lost',
        )
        this.#onLost()
      }
    }

    const toPositions = (rows: readonly (readonly number[])[]): Float64Array[] =>
      rows.map((row) => Float64Array.from(row))
    return new Map(
      Array.from(newestEntries, ([key, { done, sending, section, sharding }]) => [
        key,
        { done: toPositions(done), sending: toPositions(sending), section, sharding },
      ]),
    )
  }

  #nextEntry(key: string, { done, sending, section, sharding }: Progress): Entry {
    return {
      key,
      turn: ++this.#turn,
      done: done.map((row) => [...row]),
      sending: sending.map((row) => [...row]),
      section,
      sharding,
    }
  }

  async write(endpoints: ReadonlyMap<string, Progress>): Promise<ReadonlyMap<string, Progress>> {
    const state = JSON.stringify(
      Array.from(endpoints, ([key, { done, sending, section, sharding }]) => [key, done, sending, section, sharding]),
    )
    if (state === this.#writtenState) return endpoints
    const entries = Array.from(endpoints, ([key, progress]) => this.#nextEntry(key, progress))
    await this.#replaceFile('places.json', utf8Bytes(JSON.stringify({ version: 1, endpoints: entries }) + '\n'))
    this.#writtenState = state
    return endpoints
  }

  async note(key: string, progress: Progress): Promise<boolean> {
    if (!this.#notes.has(key)) this.#notes.set(key, new ProgressNote(this.#disk, this.#notePaths(key)))
    await this.#notes.get(key)!.write(JSON.stringify(this.#nextEntry(key, progress)))
    return true
  }

  /** Deletes the note of a removed endpoint. The next `write` drops its entry from places.json. */
  forget(key: string): void {
    this.close([key])
    for (const path of this.#notePaths(key)) this.#disk.remove(path)
  }

  /** Closes files; the next note opens them again. */
  close(keys: Iterable<string> = [...this.#notes.keys()]): void {
    for (const key of keys) {
      this.#notes.get(key)?.close()
      this.#notes.delete(key)
    }
  }

  #notePaths(key: string): string[] {
    const stem = `${this.#directory}/now-${crc32c(utf8Bytes(key)).toString(16)}`
    return [`${stem}.json`, `${stem}-2.json`]
  }

  async #replaceFile(name: string, bytes: Uint8Array): Promise<void> {
    makeDurableDirectory(this.#disk, this.#directory)
    await replaceFileInBackground(this.#disk, `${this.#directory}/${name}`, bytes)
  }

  /**
   * The progress of a hive's shard when this node shut down. It is used if no other node knows the progress. Null if
   * unknown.
   */
  readSent(shard: number): Uint8Array | null {
    const path = this.#sentPath(shard)
    return this.#disk.exists(path) ? this.#disk.read(path) : null
  }

  writeSent(shard: number, sent: Uint8Array): Promise<void> {
    return this.#replaceFile(`sent-${shard}.json`, sent)
  }

  #sentPath(shard: number): string {
    return `${this.#directory}/sent-${shard}.json`
  }

  /** The offsets of a shard's bases, in ascending order. */
  bases(shard: number): number[] {
    const offsets = this.#disk.list(this.#directory).flatMap((name) => {
      const match = baseNamePattern.exec(name)
      if (match === null) return []
      const [, baseShard, offset] = match
      return Number(baseShard) === shard ? [Number(offset)] : []
    })
    return offsets.sort((a, b) => a - b)
  }

  /** Null if the base is damaged. */
  readBase(shard: number, offset: number): Base | null {
    const path = `${this.#directory}/base-${shard}-${offset}`
    if (!this.#disk.exists(path)) return null
    const bytes = this.#disk.read(path)
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
    const isIntact =
      bytes.length >= headerBytes &&
      view.getUint32(0, littleEndian) === baseMagic &&
      view.getUint32(checksumOffset, littleEndian) === crc32c(bytes, takenMsOffset, bytes.length)
    if (!isIntact) {
      this.#logger.error({ path }, 'a file of remote write is damaged')
      return null
    }

    const publishers: AnnouncedBefore[] = []
    // The records of the publisher that was read last
    let records: Uint8Array[] = []
    const beginPublisher = (position: number): void => {
      const publisher = view.getFloat64(position, littleEndian)
      const sequence = view.getFloat64(position + Float64Array.BYTES_PER_ELEMENT, littleEndian)
      records = []
      publishers.push({ publisher, sequence, records })
    }

    // The first publisher is part of the header
    const hasPublisher = view.getFloat64(firstPublisherOffset, littleEndian) >= 0
    if (hasPublisher) beginPublisher(firstPublisherOffset)

    let position = headerBytes
    while (position < bytes.length) {
      const length = view.getUint32(position, littleEndian)
      position += Uint32Array.BYTES_PER_ELEMENT
      if (length === nextPublisherMarker) {
        beginPublisher(position)
        position += publisherBytes
        continue
      }
      records.push(bytes.subarray(position, position + length))
      position += length
    }
    return { offset, publishers }
  }

  async writeBase(shard: number, { offset, publishers }: Base, takenMs: number): Promise<void> {
    const out = new ByteWriter(headerBytes)
    out.u32(baseMagic)
    out.u32(0) // the checksum, which is set below
    out.f64(takenMs)
    if (publishers.length === 0) {
      out.f64(noPublisher)
      out.f64(0) // the sequence number
    }
    for (const [i, { publisher, sequence, records }] of publishers.entries()) {
      if (i > 0) out.u32(nextPublisherMarker)
      out.f64(publisher)
      out.f64(sequence)
      for (const record of records) {
        out.u32(record.length)
        out.raw(record)
      }
    }

    out.view.setUint32(checksumOffset, crc32c(out.bytes, takenMsOffset, out.length), littleEndian)
    await this.#replaceFile(`base-${shard}-${offset}`, out.written())
  }

  baseTakenMs(shard: number, offset: number): number {
    const file = this.#disk.open(`${this.#directory}/base-${shard}-${offset}`, 'read')
    const header = new Uint8Array(headerBytes)
    file.read(header, 0)
    file.close()
    return new DataView(header.buffer).getFloat64(takenMsOffset, littleEndian)
  }

  removeBase(shard: number, offset: number): void {
    this.#disk.remove(`${this.#directory}/base-${shard}-${offset}`)
  }

  baseBytes(): number {
    const names = this.#disk.list(this.#directory).filter((name) => baseNamePattern.test(name))
    return names.reduce((sum, name) => sum + this.#disk.stat(`${this.#directory}/${name}`).sizeBytes, 0)
  }

  /** Deletes all files, because there are no endpoints any more. */
  clear(): void {
    this.#writtenState = null
    this.close()
    this.#disk.remove(this.#directory)
  }
}
