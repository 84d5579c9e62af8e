// An external sort of series. A block needs them sorted by labels, but they arrive in any order, window by window, and
// may not fit into memory. So they are written to files that are each sorted, the runs, which are then merged.
//
//   record   key length <u32> │ chunks length <u32> │ key │ chunk … │ CRC32C <u32>        all three big-endian
//   chunk    encoding <u8> │ first time <f64> │ last time <f64> │ length <uvarint> │ data
import { ByteReader, ByteWriter } from '../../../core/base/bytes.ts'
import { crc32c } from '../../../core/base/crc32c.ts'
import { finishSteps } from '../../../core/base/steps.ts'
import type { Labels } from '../../../core/model/labels.ts'
import type { Room } from '../../../core/ports/disk-reserve.ts'
import type { Disk, DiskFile } from '../../../core/ports/disk.ts'
import { corrupt } from '../../tsdb/block/corrupt.ts'
import { FileWriter } from '../../tsdb/block/file-writer.ts'
import type { ChunkData } from '../../tsdb/chunks/encode.ts'

export type RunDependencies = Readonly<{ disk: Disk; directory: string; room: Room; newUlid(): string }>

/** `key` has the labels, see `keyOf`. `parts` are encoded lists of chunks, which may overlap. */
export type RunSeries = Readonly<{ key: string; parts: readonly Uint8Array[] }>

const headerBytes = 8
const checksumBytes = 4
const readBytes = 128 << 10
const bufferBytesDefault = 64 << 20
/** What a series takes in memory besides its key and chunks. */
const entryBytes = 100

// oxlint-disable no-control-regex
/**
 * The labels in UTF-8, one character for each byte, with zeros between them. Keys are sorted like their labels by `<`,
 * which is many times quicker than `compareLabels`. The bytes 0 and 1 within a label are escaped as 1 1 and 1 2.
 */
export function keyOf(labels: Labels): string {
  if (!/[^\x02-\x7f]/.test(labels.join(''))) return labels.join('\0')
  const escaped = labels.map((text) => text.replaceAll('\x01', '\x01\x02').replaceAll('\0', '\x01\x01'))
  return Buffer.from(escaped.join('\0')).toString('latin1')
}

export function labelsOf(key: string): Labels {
  if (!/[\x01\x80-\xff]/.test(key)) return key.split('\0')
  const escaped = Buffer.from(key, 'latin1').toString().split('\0')
  return escaped.map((text) => text.replace(/\x01./gs, (pair) => (pair === '\x01\x01' ? '\0' : '\x01')))
}
// oxlint-enable no-control-regex

export function chunksOf({ parts }: RunSeries): ChunkData[] {
  const chunks: ChunkData[] = []
  for (const part of parts) {
    for (const reader = new ByteReader(part); reader.remaining() > 0;)
      chunks.push({
        encoding: reader.u8(),
        minTime: reader.f64(),
        maxTime: reader.f64(),
        bytes: reader.raw(reader.uvarint()),
      })
  }
  return chunks
}

/** Collects series in memory, and writes them as a run whenever that is full. */
export class RunBuffer {
  readonly #deps: RunDependencies
  readonly #bytesMax: number
  readonly #chunks: ByteWriter
  /** The added series, each with the range of its bytes in `#chunks`. */
  #entries: { key: string; start: number; end: number }[] = []
  #entriesBytes = 0
  #runs: string[] = []

  constructor(deps: RunDependencies, bytesMax = bufferBytesDefault) {
    this.#deps = deps
    this.#bytesMax = bytesMax
    // The margin is for the series that fills the buffer
    this.#chunks = new ByteWriter(Math.ceil(bytesMax * 1.1))
  }

  add(labels: Labels, chunks: readonly ChunkData[]): void {
    const out = this.#chunks
    const start = out.length
    for (const { encoding, minTime, maxTime, bytes } of chunks) {
      out.u8(encoding)
      out.f64(minTime)
      out.f64(maxTime)
      out.uvarint(bytes.length)
      out.raw(bytes)
    }
    const key = keyOf(labels)
    this.#entries.push({ key, start, end: out.length })
    this.#entriesBytes += key.length + entryBytes
    if (out.length + this.#entriesBytes >= this.#bytesMax) this.#flush()
  }

  /** Returns the names of the runs with all that was added since the last call. They then belong to the caller. */
  finish(): string[] {
    this.#flush()
    return this.#runs.splice(0)
  }

  /** Drops all that was added since the last `finish`. */
  discard(): void {
    removeRuns(this.#runs.splice(0), this.#deps)
    this.#clear()
  }

  #flush(): void {
    if (this.#entries.length === 0) return
    this.#deps.room.check(this.#chunks.length + this.#entriesBytes)
    const { bytes } = this.#chunks
    const sorted = this.#entries.sort((a, b) => (a.key < b.key ? -1 : a.key === b.key ? 0 : 1)).values()
    const series = sorted.map(({ key, start, end }) => ({ key, parts: [bytes.subarray(start, end)] }))
    this.#runs.push(writeRun(series, this.#deps))
    this.#clear()
  }

  #clear(): void {
    this.#entries = []
    this.#entriesBytes = this.#chunks.length = 0
  }
}

/** Writes sorted series to a new file, syncs it, and returns its name. */
export function writeRun(sorted: Iterable<RunSeries>, { disk, directory, newUlid }: RunDependencies): string {
  const name = `run-${newUlid()}`
  const file = new FileWriter(disk, `${directory}/${name}`)
  try {
    for (const { key, parts } of sorted) {
      file.startCrc()
      file.u32(key.length)
      file.u32(parts.reduce((sum, part) => sum + part.length, 0))
      file.raw(Buffer.from(key, 'latin1'))
      for (const part of parts) file.raw(part)
      file.putCrc()
    }
    finishSteps(file.finish())
    return name
  } catch (thrown) {
    file.abort()
    disk.remove(file.path)
    throw thrown
  }
}

export function removeRuns(names: readonly string[], { disk, directory }: RunDependencies): void {
  for (const name of names) disk.remove(`${directory}/${name}`)
}

/** All series of the runs, sorted and each once. Throws STORAGE_CORRUPT. */
export function* mergeRuns(names: readonly string[], { disk, directory }: RunDependencies): Generator<RunSeries> {
  const files: DiskFile[] = []
  try {
    for (const name of names) files.push(disk.open(`${directory}/${name}`, 'read'))
    const cursors = files.map((file) => new RunCursor(file))
    for (;;) {
      let key: string | null = null
      for (const cursor of cursors) if (cursor.key !== null && (key === null || cursor.key < key)) key = cursor.key
      if (key === null) return
      const parts: Uint8Array[] = []
      for (const cursor of cursors) for (; cursor.key === key; cursor.advance()) parts.push(cursor.chunks)
      yield { key, parts }
    }
  } finally {
    for (const file of files) file.close()
  }
}

class RunCursor {
  /** Null after the last record. */
  key: string | null = null
  chunks: Uint8Array = new Uint8Array(0)
  readonly #file: DiskFile
  readonly #fileBytes: number
  /** The next record begins at `#at` in the buffer, which is `#position` in the file. */
  #buffer = Buffer.alloc(0)
  #at = 0
  #position = 0

  constructor(file: DiskFile) {
    this.#file = file
    this.#fileBytes = file.size()
    this.advance()
  }

  advance(): void {
    this.key = null
    if (this.#position === this.#fileBytes) return
    this.#load(headerBytes)
    const keyBytes = this.#buffer.readUInt32BE(this.#at)
    const length = headerBytes + keyBytes + this.#buffer.readUInt32BE(this.#at + 4)
    this.#load(length + checksumBytes)

    const start = this.#at
    const end = start + length
    if (crc32c(this.#buffer, start, end) !== this.#buffer.readUInt32BE(end))
      throw corrupt(this.#file.path, this.#position, 'the checksum does not match')
    const keyEnd = start + headerBytes + keyBytes
    this.key = this.#buffer.toString('latin1', start + headerBytes, keyEnd)
    this.chunks = this.#buffer.subarray(keyEnd, end)
    this.#at = end + checksumBytes
    this.#position += length + checksumBytes
  }

  /** Reads into a new buffer, because the chunks of earlier records may still be in use. */
  #load(bytes: number): void {
    if (this.#at + bytes <= this.#buffer.length) return
    if (this.#position + bytes > this.#fileBytes) throw corrupt(this.#file.path, this.#position, 'a record is cut off')
    const buffer = Buffer.allocUnsafe(Math.max(bytes, readBytes))
    this.#buffer = buffer.subarray(0, this.#file.read(buffer, this.#position))
    this.#at = 0
  }
}
