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
// leaves one intact. A write shard is one of an endpoint's parallel senders; `shard` alone is a shard of the storage.
import { ByteWriter, utf8Bytes, utf8Text } from '../../core/base/bytes.ts'
import { crc32c } from '../../core/base/crc32c.ts'
import { messageOf } from '../../core/base/errors.ts'
import { isShortage } from '../../core/base/file-errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import { count, integer, list, object, text } from '../../core/base/shape.ts'
import { makeDurableDirectory, replaceFileAsync, type Disk } from '../../core/ports/disk.ts'
import { ProgressNote } from './progress-note.ts'
import { sectionShape, type Progress } from './sections.ts'
import type { AnnouncedBefore, Base } from '../../../protocols/bus/peer-responses.ts'

export const baseMagic = 0x31425250
const headBytes = 32
/** Stands in place of a record's length, and marks the start of the next publisher. */
const nextPublisher = 0xffffffff
/** A row for each write shard, with two numbers for each log: an offset, and an entry within that record. */
const rowsShape = list(list(integer))
/**
 * One endpoint's progress. `done`: the positions up to which it has sent. `sending`: where the requests in flight end.
 * `turn`: see `#turn`. `section` describes the endpoint's section of the configuration.
 */
const entryShape = object({ key: text, turn: count, done: rowsShape, sending: rowsShape, section: sectionShape })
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
   * Stores the progress before each request. May return a promise: true allows the request, false asks for another
   * call.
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
  /** The progress in places.json as text, to skip writes that would change nothing. */
  #written = ''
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
    const found = new Map<string, ReturnType<typeof entryShape>>()
    const keepIfNewest = (entry: ReturnType<typeof entryShape>): void => {
      // Ignore an entry that is malformed, or was written for another number of shards
      const rows = [...entry.done, ...entry.sending]
      if (
        entry.done.length === 0 ||
        entry.done.length !== entry.sending.length ||
        rows.some((row) => row.length !== shards * 2)
      )
        return
      this.#turn = Math.max(this.#turn, entry.turn)
      if (entry.turn >= (found.get(entry.key)?.turn ?? 0)) found.set(entry.key, entry)
    }

    const parsed = (name: string): unknown => JSON.parse(utf8Text(this.#disk.read(`${this.#directory}/${name}`)))
    for (const name of this.#disk.list(this.#directory)) {
      try {
        if (name === 'places.json') fileShape(parsed(name), '').endpoints.forEach(keepIfNewest)
        else if (/^now-.*\.json$/.test(name)) keepIfNewest(entryShape(parsed(name), ''))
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

    const columns = (rows: readonly (readonly number[])[]): Float64Array[] => rows.map((row) => Float64Array.from(row))
    return new Map(
      Array.from(found, ([key, { done, sending, section }]) => [
        key,
        { done: columns(done), sending: columns(sending), section },
      ]),
    )
  }

  #entry(key: string, { done, sending, section }: Progress): ReturnType<typeof entryShape> {
    return {
      key,
      turn: ++this.#turn,
      done: done.map((row) => [...row]),
      sending: sending.map((row) => [...row]),
      section,
    }
  }

  async write(endpoints: ReadonlyMap<string, Progress>): Promise<ReadonlyMap<string, Progress>> {
    const state = JSON.stringify(
      Array.from(endpoints, ([key, { done, sending, section }]) => [key, done, sending, section]),
    )
    if (state === this.#written) return endpoints
    const entries = Array.from(endpoints, ([key, positions]) => this.#entry(key, positions))
    await this.#replace('places.json', utf8Bytes(JSON.stringify({ version: 1, endpoints: entries }) + '\n'))
    this.#written = state
    return endpoints
  }

  async note(key: string, positions: Progress): Promise<boolean> {
    if (!this.#notes.has(key)) this.#notes.set(key, new ProgressNote(this.#disk, this.#notesOf(key)))
    await this.#notes.get(key)!.write(JSON.stringify(this.#entry(key, positions)))
    return true
  }

  /** Deletes the note of a removed endpoint. The next `write` drops its entry from places.json. */
  forget(key: string): void {
    this.close([key])
    for (const path of this.#notesOf(key)) this.#disk.remove(path)
  }

  /** Closes files; the next note opens them again. */
  close(keys: Iterable<string> = [...this.#notes.keys()]): void {
    for (const key of keys) {
      this.#notes.get(key)?.close()
      this.#notes.delete(key)
    }
  }

  #notesOf(key: string): string[] {
    return ['', '-2'].map((suffix) => `${this.#directory}/now-${crc32c(utf8Bytes(key)).toString(16)}${suffix}.json`)
  }

  async #replace(name: string, bytes: Uint8Array): Promise<void> {
    const disk = this.#disk
    const path = `${this.#directory}/${name}`
    makeDurableDirectory(disk, this.#directory)
    await replaceFileAsync(disk, { path, draft: `${path}.tmp` }, (file) => file.write(bytes, 0))
    await disk.syncNames(this.#directory)
  }

  /**
   * The progress of a hive's shard when this node shut down. It is used if no other node knows the progress. Null if
   * unknown.
   */
  readSent(shard: number): Uint8Array | null {
    const path = this.#sentOf(shard)
    return this.#disk.exists(path) ? this.#disk.read(path) : null
  }

  writeSent(shard: number, sent: Uint8Array): Promise<void> {
    return this.#replace(`sent-${shard}.json`, sent)
  }

  #sentOf(shard: number): string {
    return `${this.#directory}/sent-${shard}.json`
  }

  /** The offsets of a shard's bases, in ascending order. */
  bases(shard: number): number[] {
    const found = this.#disk.list(this.#directory).flatMap((name) => {
      const match = /^base-(\d+)-(\d+)$/.exec(name)
      return match !== null && Number(match[1]) === shard ? [Number(match[2])] : []
    })
    return found.sort((a, b) => a - b)
  }

  /** Null if the base is damaged. */
  readBase(shard: number, offset: number): Base | null {
    const path = `${this.#directory}/base-${shard}-${offset}`
    if (!this.#disk.exists(path)) return null
    const bytes = this.#disk.read(path)
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
    if (
      bytes.length < headBytes ||
      view.getUint32(0, true) !== baseMagic ||
      view.getUint32(4, true) !== crc32c(bytes, 8, bytes.length)
    ) {
      this.#logger.error({ path }, 'a file of remote write is damaged')
      return null
    }

    let records: Uint8Array[] = []
    const publishers: AnnouncedBefore[] = []
    const beginPublisher = (at: number): void =>
      void publishers.push({
        publisher: view.getFloat64(at, true),
        sequence: view.getFloat64(at + 8, true),
        records: (records = []),
      })

    // The first publisher is part of the header
    if (view.getFloat64(16, true) >= 0) beginPublisher(16)
    for (let at = headBytes; at < bytes.length;) {
      const length = view.getUint32(at, true)
      at += 4
      if (length === nextPublisher) {
        beginPublisher(at)
        at += 16
        continue
      }
      records.push(bytes.subarray(at, at + length))
      at += length
    }
    return { offset, publishers }
  }

  async writeBase(shard: number, { offset, publishers }: Base, takenMs: number): Promise<void> {
    const out = new ByteWriter(headBytes)
    out.u32(baseMagic)
    out.u32(0) // the checksum, which is set below
    out.f64(takenMs)
    if (publishers.length === 0) {
      out.f64(-1)
      out.f64(0)
    }
    for (const [i, { publisher, sequence, records }] of publishers.entries()) {
      if (i > 0) out.u32(nextPublisher)
      out.f64(publisher)
      out.f64(sequence)
      for (const record of records) {
        out.u32(record.length)
        out.raw(record)
      }
    }

    out.view.setUint32(4, crc32c(out.bytes, 8, out.length), true)
    await this.#replace(`base-${shard}-${offset}`, out.written())
  }

  baseTakenMs(shard: number, offset: number): number {
    const file = this.#disk.open(`${this.#directory}/base-${shard}-${offset}`, 'read')
    const head = new Uint8Array(headBytes)
    file.read(head, 0)
    file.close()
    return new DataView(head.buffer).getFloat64(8, true)
  }

  removeBase(shard: number, offset: number): void {
    this.#disk.remove(`${this.#directory}/base-${shard}-${offset}`)
  }

  baseBytes(): number {
    const names = this.#disk.list(this.#directory).filter((name) => /^base-\d+-\d+$/.test(name))
    return names.reduce((sum, name) => sum + this.#disk.stat(`${this.#directory}/${name}`).sizeBytes, 0)
  }

  /** Deletes all files, because there are no endpoints any more. */
  clear(): void {
    this.#written = ''
    this.close()
    this.#disk.remove(this.#directory)
  }
}
