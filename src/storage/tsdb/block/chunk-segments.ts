// Chunk segments of a block: chunks/000001, 000002, … Source: prometheus tsdb/docs/format/chunks.md,
// tsdb/chunks/chunks.go.
//
//   ┌ magic 0x85BD40DD <u32> │ version 1 <u8> │ 0 <3 bytes> │ chunks … ┐      chunk  ┌ length <uvarint> │ encoding <u8> │ data │ CRC <u32> ┐
//
// The CRC covers encoding and data. A chunk is referenced by (number of the segment from 0) × 2^32 + its offset.
import { ByteWriter } from '../../../core/base/bytes.ts'
import { crc32cOfView } from '../../../core/base/crc32c.ts'
import type { Steps } from '../../../core/base/steps.ts'
import type { SampleColumns } from '../../../core/model/samples.ts'
import type { Disk } from '../../../core/ports/disk.ts'
import { chunkEncoding, decodeChunk, isChunkEncoding } from '../chunks/decode.ts'
import { decodeXorWithin } from '../chunks/xor.ts'
import { corrupt, decodeAt } from './corrupt.ts'
import { FileWriter } from './file-writer.ts'
import { type PageCache, PagedFile } from './pages.ts'
import { bufferBytes, ReadBuffer, type ReadBuffers } from './read-buffers.ts'

export type { ChunkData } from '../chunks/encode.ts'

export const segmentMagic = 0x85bd40dd
export const segmentHeaderBytes = 8
export const segmentBytesDefault = 512 << 20
/** Larger than a chunk of 65,535 samples can be. */
const chunkBytesMax = 64 << 20
/** 2^32: the factor of the segment's number in a chunk's reference. */
const refUnit = 4294967296
/** The most bytes of a chunk's length field. */
const lengthBytesMax = 5
const checksumBytes = 4
/** Reading this much takes hardly longer than reading one chunk, and is enough for nearly all chunks. */
export const readBytesMin = 4 << 10

export class ChunkSegmentsWriter {
  readonly #disk: Disk
  readonly #directory: string
  readonly #segmentBytesMax: number
  #file: FileWriter | null = null
  /** Full files that are not durable yet. */
  readonly #full: FileWriter[] = []
  /** The number of the current segment, from 0; −1 before the first. */
  #segment = -1
  /** A buffer for the length and encoding of a chunk. */
  readonly #head = new ByteWriter(16)

  constructor(disk: Disk, directory: string, segmentBytesMax: number) {
    disk.makeDirectory(directory)
    this.#disk = disk
    this.#directory = directory
    this.#segmentBytesMax = segmentBytesMax
  }

  /** Adds a chunk and returns its reference. */
  add(encoding: number, data: Uint8Array): number {
    const head = this.#head
    head.length = 0
    head.uvarint(data.length)
    head.u8(encoding)
    const size = head.length + data.length + 4
    let file = this.#file
    if (file === null || (file.position + size > this.#segmentBytesMax && file.position > segmentHeaderBytes))
      file = this.#cut()
    const ref = this.#segment * refUnit + file.position
    // Writes only the length. The encoding follows after `startCrc`, because the checksum covers it.
    for (let i = 0; i < head.length - 1; i++) file.u8(head.bytes[i]!)
    file.startCrc()
    file.u8(encoding)
    file.raw(data)
    file.putCrc()
    return ref
  }

  *finish(): Steps {
    if (this.#file !== null) this.#full.push(this.#file)
    this.#file = null
    for (let file = this.#full.shift(); file !== undefined; file = this.#full.shift()) {
      this.#file = file
      yield* file.finish()
      this.#file = null
    }
    this.#disk.syncDirectory(this.#directory)
  }

  abort(): void {
    for (const file of this.#full.splice(0)) file.abort()
    this.#file?.abort()
    this.#file = null
  }

  /** Begins the next segment file. */
  #cut(): FileWriter {
    if (this.#file !== null) this.#full.push(this.#file)
    this.#segment++
    const file = new FileWriter(this.#disk, `${this.#directory}/${segmentName(this.#segment)}`)
    file.u32(segmentMagic)
    file.u32(1 << 24) // version 1, and three bytes of padding
    this.#file = file
    return file
  }
}

export class ChunkSegmentsReader {
  readonly #files: PagedFile[]
  /** By segment: whether its header has been checked. */
  readonly #checked: boolean[]
  /** Encoding of the chunk that was read last. */
  encoding = 0
  readonly #foreignEncoding: number
  readonly #directory: string
  readonly #buffers: ReadBuffers
  /** The data of the chunk that was read last is [#start, #end) in this buffer. */
  #buffer = new ReadBuffer()
  #start = 0
  #end = 0

  /** @param foreignEncoding encoding of chunks that only the caller can decode; 0: there are none. */
  constructor(disk: Disk, cache: PageCache, directory: string, foreignEncoding = 0) {
    this.#foreignEncoding = foreignEncoding
    const names = disk.list(directory).filter((name) => /^\d+$/.test(name))
    names.sort((a, b) => Number(a) - Number(b))
    // References count the files, so after a gap they would lead to valid chunks of other series
    const gap = names.findIndex((name, i) => Number(name) !== i + 1)
    if (gap >= 0 && Number(names[0]) > 0) throw corrupt(`${directory}/${segmentName(gap)}`, 0, 'the segment is missing')
    this.#files = names.map((name) => new PagedFile(disk, cache, `${directory}/${name}`))
    this.#checked = names.map(() => false)
    this.#directory = directory
    this.#buffers = cache.buffers
  }

  get sizeBytes(): number {
    return this.#files.reduce((sum, file) => sum + file.size, 0)
  }

  /**
   * The chunk's data, as a view that must not be changed and stays valid. Sets `encoding`. Throws STORAGE_CORRUPT.
   * @param lastRef the last of the following chunks that the caller may need, so that one read of the file fetches many
   * of them.
   */
  read(ref: number, lastRef: number): Uint8Array {
    this.#load(ref, lastRef)
    // The returned view must stay valid, so the next read may not overwrite this memory
    this.#buffer.isShared = true
    return this.#buffer.bytes.subarray(this.#start, this.#end)
  }

  /** Like `read`, but appends the chunk's samples with times in [startMs, endMs] to `into`. */
  decode(ref: number, lastRef: number, startMs: number, endMs: number, into: SampleColumns): void {
    this.#load(ref, lastRef)
    const { bytes, view } = this.#buffer
    try {
      if (this.encoding === chunkEncoding.xor)
        decodeXorWithin(bytes, view, this.#start, this.#end - this.#start, startMs, endMs, into)
      else decodeChunk(this.encoding, bytes.subarray(this.#start, this.#end), startMs, endMs, into)
    } catch (thrown) {
      // Throws the error again, with the file and the offset
      decodeAt(this.#files[Math.floor(ref / refUnit)]!.path, ref % refUnit, () => {
        throw thrown
      })
    }
  }

  /** Checks a chunk, and returns its size. Reads far ahead, because the caller checks all chunks in order. */
  verify(ref: number): number {
    this.#load(ref, Infinity)
    return this.#end - this.#start
  }

  /** Opens all files, so that they can be read even after they are removed. */
  hold(): void {
    for (const file of this.#files) file.hold()
  }

  close(): void {
    for (const file of this.#files) file.close()
  }

  /** Finds a chunk in the buffer, or reads it there, and checks it. */
  #load(ref: number, lastRef: number): void {
    const segment = Math.floor(ref / refUnit)
    const offset = ref - segment * refUnit
    const file = this.#files[segment]
    if (file === undefined)
      throw corrupt(`${this.#directory}/${segmentName(segment)}`, offset, 'the segment is missing')
    if (!this.#checked[segment]) this.#checkHeader(file, segment)
    const aheadBytes = Math.min(bufferBytes, Math.max(0, lastRef - ref) + readBytesMin)
    // Even the smallest chunk has more than `lengthBytesMax` bytes, so this stays within an intact file
    this.#need(file, offset, lengthBytesMax, aheadBytes)
    let length = 0
    let lengthBytes = 0
    for (let scale = 1, byte = 0x80; byte >= 0x80; scale *= 128) {
      if (lengthBytes === lengthBytesMax) throw corrupt(file.path, offset, 'no chunk begins here')
      byte = this.#buffer.bytes[offset - this.#buffer.start + lengthBytes++]!
      length += (byte & 0x7f) * scale
    }
    if (length > chunkBytesMax) throw corrupt(file.path, offset, `a chunk of ${length} bytes`)
    this.#need(file, offset, lengthBytes + 1 + length + checksumBytes, aheadBytes)
    const { bytes, view, start } = this.#buffer
    const at = (offset - start + lengthBytes) | 0
    const end = (at + 1 + length) | 0
    if (crc32cOfView(view, at, end) !== view.getUint32(end))
      throw corrupt(file.path, offset, 'checksum of the chunk does not match')
    const encoding = bytes[at]!
    if (!isChunkEncoding(encoding) && (encoding === 0 || encoding !== this.#foreignEncoding))
      throw corrupt(file.path, offset, `chunk encoding ${encoding} is unknown`)
    this.encoding = encoding
    this.#start = at + 1
    this.#end = end
  }

  /**
   * Makes sure that the buffer has `length` bytes from `offset` on. If they have to be read, reads `aheadBytes` if the
   * file has them.
   */
  #need(file: PagedFile, offset: number, length: number, aheadBytes: number): void {
    if (this.#buffer.has(file, offset, length)) return
    file.need(offset, length)
    this.#buffer = this.#buffers.of(file)
    this.#buffer.fill(file, offset, Math.max(length, Math.min(aheadBytes, file.size - offset)))
  }

  #checkHeader(file: PagedFile, segment: number): void {
    const view = new DataView(file.readDirect(0, segmentHeaderBytes).buffer)
    if (view.getUint32(0) !== segmentMagic) throw corrupt(file.path, 0, `magic is 0x${view.getUint32(0).toString(16)}`)
    if (view.getUint8(4) !== 1)
      throw corrupt(file.path, 4, `chunk segment version ${view.getUint8(4)} is not supported`)
    this.#checked[segment] = true
  }
}

export function segmentName(segment: number): string {
  return String(segment + 1).padStart(6, '0')
}
