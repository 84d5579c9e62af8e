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

/** The size of each of the two lengths at the start of a record. */
const lengthBytes = 4
const headerBytes = 2 * lengthBytes
const checksumBytes = 4
const readBytesMin = 128 << 10
const bufferBytesDefault = 64 << 20
/** What a series takes in memory besides its key and chunks. */
const entryBytes = 100
/** The buffer is larger than its limit by this factor, to have room for the series that fills it. */
const bufferMargin = 1.1
const joinedRunsMax = 64

// oxlint-disable no-control-regex
/**
 * The labels in UTF-8, one character for each byte, with zeros between them. Keys are sorted like their labels by `<`,
 * which is many times quicker than `compareLabels`. The bytes 0 and 1 within a label are escaped as 1 1 and 1 2.
 */
export function keyOf(labels: Labels): string {
  const isPlainAscii = !/[^\x02-\x7f]/.test(labels.join(''))
  if (isPlainAscii) return labels.join('\0')

  const escaped = labels.map((text) => text.replaceAll('\x01', '\x01\x02').replaceAll('\0', '\x01\x01'))
  return Buffer.from(escaped.join('\0')).toString('latin1')
}

/** The inverse of `keyOf`. */
export function labelsOf(key: string): Labels {
  const isPlainAscii = !/[\x01\x80-\xff]/.test(key)
  if (isPlainAscii) return key.split('\0')

  const escaped = Buffer.from(key, 'latin1').toString().split('\0')
  return escaped.map((text) => text.replace(/\x01./gs, (pair) => (pair === '\x01\x01' ? '\0' : '\x01')))
}
// oxlint-enable no-control-regex

export function decodeChunks({ parts }: RunSeries): ChunkData[] {
  const chunks: ChunkData[] = []
  for (const part of parts) {
    const reader = new ByteReader(part)
    while (reader.remaining() > 0)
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
    this.#chunks = new ByteWriter(Math.ceil(bytesMax * bufferMargin))
  }

  add(labels: Labels, chunks: readonly ChunkData[]): void {
    const writer = this.#chunks
    const start = writer.length
    for (const { encoding, minTime, maxTime, bytes } of chunks) {
      writer.u8(encoding)
      writer.f64(minTime)
      writer.f64(maxTime)
      writer.uvarint(bytes.length)
      writer.raw(bytes)
    }

    const key = keyOf(labels)
    this.#entries.push({ key, start, end: writer.length })
    this.#entriesBytes += key.length + entryBytes
    if (writer.length + this.#entriesBytes >= this.#bytesMax) this.#flush()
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
    const sorted = this.#entries.sort(compareKeys).values()
    const series = sorted.map(({ key, start, end }) => ({ key, parts: [bytes.subarray(start, end)] }))
    this.#runs.push(writeRun(series, this.#deps))
    this.#clear()
  }

  #clear(): void {
    this.#entries = []
    this.#chunks.length = 0
    this.#entriesBytes = 0
  }
}

function compareKeys(a: Readonly<{ key: string }>, b: Readonly<{ key: string }>): number {
  if (a.key < b.key) return -1
  return a.key === b.key ? 0 : 1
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

/** Replaces runs by a single one, or returns none for none. Opens only a limited number of files at a time. */
export function joinRuns(names: readonly string[], deps: RunDependencies): string[] {
  const runs = [...names]
  while (runs.length > 1) {
    const joined = runs.splice(0, joinedRunsMax)
    deps.room.check(runBytes(joined, deps))
    runs.push(writeRun(mergeRuns(joined, deps), deps))
    removeRuns(joined, deps)
  }
  return runs
}

export function runBytes(names: readonly string[], { disk, directory }: RunDependencies): number {
  return names.reduce((sum, name) => sum + disk.stat(`${directory}/${name}`).sizeBytes, 0)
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

    // Each round yields the smallest key, with the chunks of all records that have it
    for (;;) {
      let key: string | null = null
      for (const cursor of cursors) {
        if (cursor.key === null) continue
        if (key === null || cursor.key < key) key = cursor.key
      }
      if (key === null) return

      const parts: Uint8Array[] = []
      for (const cursor of cursors) {
        while (cursor.key === key) {
          parts.push(cursor.chunks)
          cursor.advance()
        }
      }
      yield { key, parts }
    }
  } finally {
    for (const file of files) file.close()
  }
}

/** Reads the records of a run one by one. `key` and `chunks` are those of the current record. */
class RunCursor {
  /** Null after the last record. */
  key: string | null = null
  chunks: Uint8Array = new Uint8Array(0)
  readonly #file: DiskFile
  readonly #fileBytes: number
  #buffer = Buffer.alloc(0)
  /** Where the next record begins, in the buffer and in the file. */
  #bufferOffset = 0
  #fileOffset = 0

  constructor(file: DiskFile) {
    this.#file = file
    this.#fileBytes = file.size()
    this.advance()
  }

  advance(): void {
    this.key = null
    if (this.#fileOffset === this.#fileBytes) return
    this.#load(headerBytes)
    const keyBytes = this.#buffer.readUInt32BE(this.#bufferOffset)
    const chunksBytes = this.#buffer.readUInt32BE(this.#bufferOffset + lengthBytes)
    const length = headerBytes + keyBytes + chunksBytes
    this.#load(length + checksumBytes)

    const start = this.#bufferOffset
    const end = start + length
    if (crc32c(this.#buffer, start, end) !== this.#buffer.readUInt32BE(end))
      throw corrupt(this.#file.path, this.#fileOffset, 'the checksum does not match')

    const keyEnd = start + headerBytes + keyBytes
    this.key = this.#buffer.toString('latin1', start + headerBytes, keyEnd)
    this.chunks = this.#buffer.subarray(keyEnd, end)
    this.#bufferOffset = end + checksumBytes
    this.#fileOffset += length + checksumBytes
  }

  /**
   * Ensures that the buffer has this many bytes of the next record. It reads into a new buffer, because the chunks of
   * earlier records may still be in use.
   */
  #load(bytes: number): void {
    if (this.#bufferOffset + bytes <= this.#buffer.length) return
    if (this.#fileOffset + bytes > this.#fileBytes)
      throw corrupt(this.#file.path, this.#fileOffset, 'a record is cut off')
    const buffer = Buffer.allocUnsafe(Math.max(bytes, readBytesMin))
    this.#buffer = buffer.subarray(0, this.#file.read(buffer, this.#fileOffset))
    this.#bufferOffset = 0
  }
}
