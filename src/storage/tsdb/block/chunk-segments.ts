// Chunk segments of a block: chunks/000001, 000002, … Source: prometheus tsdb/docs/format/chunks.md,
// tsdb/chunks/chunks.go.
//
//   ┌ magic 0x85BD40DD <u32> │ version 1 <u8> │ 0 <3 bytes> │ chunks … ┐      chunk  ┌ length <uvarint> │ encoding <u8> │ data │ CRC <u32> ┐
//
// The CRC covers encoding and data. A chunk is referenced by (number of the segment from 0) × 2^32 + its offset.
import { ByteWriter } from '../../../core/base/bytes.ts'
import { crc32c } from '../../../core/base/crc32c.ts'
import type { Steps } from '../../../core/base/steps.ts'
import type { SampleColumns } from '../../../core/model/samples.ts'
import type { Disk } from '../../../core/ports/disk.ts'
import { chunkEncoding, decodeChunk, isChunkEncoding } from '../chunks/decode.ts'
import { isSteadyDense } from '../chunks/dense/decode.ts'
import { decodeXorWithin, isSteadyXor } from '../chunks/xor.ts'
import { corrupt, decodeAt, fileStart } from './corrupt.ts'
import { FileWriter } from './file-writer.ts'
import { type PageCache, PagedFile } from './pages.ts'
import { bufferBytes, ReadBuffer, type ReadBuffers } from './read-buffers.ts'

export type { ChunkData } from '../chunks/encode.ts'

export const segmentMagic = 0x85bd40dd
export const segmentHeaderBytes = 8
const segmentVersion = 1
const versionOffset = 4
export const segmentBytesDefault = 512 << 20
/** Larger than a chunk of 65,535 samples can be. */
const chunkBytesMax = 64 << 20
/** 2^32: the factor of the segment's number in a chunk's reference. */
const refUnit = 4294967296
/** The most bytes of a chunk's length field. */
const lengthBytesMax = 5
const encodingBytes = 1
const checksumBytes = 4
/** No chunk has this encoding. */
export const noEncoding = 0
/** As the last chunk that a caller needs: all that follow. */
const allFollowingChunks = Infinity
/** Reading this much takes hardly longer than reading one chunk, and is enough for nearly all chunks. */
export const readBytesMin = 4 << 10

export class ChunkSegmentsWriter {
  readonly #disk: Disk
  readonly #directory: string
  readonly #segmentBytesMax: number
  #file: FileWriter | null = null
  /** Full files that are not durable yet. */
  readonly #fullFiles: FileWriter[] = []
  /** The number of the current segment, from 0; −1 before the first. */
  #segment = -1
  /** A buffer for the length and encoding of a chunk. */
  readonly #chunkHeader = new ByteWriter(16)

  constructor(disk: Disk, directory: string, segmentBytesMax: number) {
    disk.makeDirectory(directory)
    this.#disk = disk
    this.#directory = directory
    this.#segmentBytesMax = segmentBytesMax
  }

  /** Adds a chunk and returns its reference. */
  add(encoding: number, data: Uint8Array): number {
    const header = this.#chunkHeader
    header.length = 0
    header.uvarint(data.length)
    header.u8(encoding)
    const size = header.length + data.length + checksumBytes

    let file = this.#file ?? this.#beginSegment()
    // An empty segment takes a chunk of any size
    const hasChunks = file.position > segmentHeaderBytes
    if (hasChunks && file.position + size > this.#segmentBytesMax) file = this.#beginSegment()

    const ref = this.#segment * refUnit + file.position
    // Writes only the length. The encoding follows after `startCrc`, because the checksum covers it.
    for (let i = 0; i < header.length - encodingBytes; i++) file.u8(header.bytes[i]!)
    file.startCrc()
    file.u8(encoding)
    file.raw(data)
    file.putCrc()
    return ref
  }

  /** Makes all files durable. */
  *finish(): Steps {
    if (this.#file !== null) this.#fullFiles.push(this.#file)
    this.#file = null
    while (this.#fullFiles.length > 0) {
      // Becomes the current file again, so that `abort` closes it during a pause
      this.#file = this.#fullFiles.shift()!
      yield* this.#file.finish()
      this.#file = null
    }
    this.#disk.syncDirectory(this.#directory)
  }

  abort(): void {
    for (const file of this.#fullFiles.splice(0)) file.abort()
    this.#file?.abort()
    this.#file = null
  }

  #beginSegment(): FileWriter {
    if (this.#file !== null) this.#fullFiles.push(this.#file)
    this.#segment++
    const file = new FileWriter(this.#disk, `${this.#directory}/${segmentName(this.#segment)}`)
    file.u32(segmentMagic)
    file.u32(segmentVersion << 24) // three bytes of padding follow the version
    this.#file = file
    return file
  }
}

export class ChunkSegmentsReader {
  readonly #files: PagedFile[]
  /** By segment: whether its header has been checked. */
  readonly #isHeaderChecked: boolean[]
  /** Encoding of the chunk that was read last. */
  encoding = noEncoding
  readonly #foreignEncoding: number
  readonly #directory: string
  readonly #buffers: ReadBuffers
  /** The data of the chunk that was read last is [#start, #end) in this buffer. */
  #buffer = new ReadBuffer()
  #start = 0
  #end = 0

  /** @param foreignEncoding encoding of chunks that only the caller can decode. */
  constructor(disk: Disk, cache: PageCache, directory: string, foreignEncoding = noEncoding) {
    this.#foreignEncoding = foreignEncoding
    const names = disk.list(directory).filter((name) => /^\d+$/.test(name))
    names.sort((a, b) => Number(a) - Number(b))

    // A reference names a file by its position in this list. After a missing file, references would thus lead to valid
    // chunks of other series. Files that are numbered from 0 are not checked
    const missingSegment = names.findIndex((name, i) => Number(name) !== i + 1)
    if (missingSegment >= 0 && Number(names[0]) > 0)
      throw corrupt(`${directory}/${segmentName(missingSegment)}`, fileStart, 'the segment is missing')

    this.#files = names.map((name) => new PagedFile(disk, cache, `${directory}/${name}`))
    this.#isHeaderChecked = names.map(() => false)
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
    try {
      this.#decodeLoaded(startMs, endMs, into)
    } catch (thrown) {
      this.#failAt(ref, thrown)
    }
  }

  /**
   * Like `decode` for a whole chunk, which begins at `minTime`. If all its samples have the same value and distance,
   * appends only the first. Returns the number of samples that it has left out.
   */
  decodeUnlessSteady(ref: number, lastRef: number, minTime: number, into: SampleColumns): number {
    this.#load(ref, lastRef)
    const { bytes, view } = this.#buffer
    try {
      const isSteady =
        this.encoding === chunkEncoding.xor
          ? isSteadyXor(bytes, this.#start, this.#end)
          : this.encoding === chunkEncoding.dense && isSteadyDense(bytes.subarray(this.#start, this.#end))
      this.#decodeLoaded(minTime, isSteady ? minTime : Infinity, into)
      // Both encodings begin with the number of samples
      return isSteady ? view.getUint16(this.#start) - 1 : 0
    } catch (thrown) {
      return this.#failAt(ref, thrown)
    }
  }

  #decodeLoaded(startMs: number, endMs: number, into: SampleColumns): void {
    const { bytes, view } = this.#buffer
    if (this.encoding === chunkEncoding.xor)
      decodeXorWithin(bytes, view, this.#start, this.#end - this.#start, startMs, endMs, into)
    else decodeChunk(this.encoding, bytes.subarray(this.#start, this.#end), startMs, endMs, into)
  }

  /** Throws an error of a decoder again, with the chunk's file and offset. */
  #failAt(ref: number, thrown: unknown): never {
    const { path } = this.#files[Math.floor(ref / refUnit)]!
    return decodeAt(path, ref % refUnit, () => {
      throw thrown
    })
  }

  /** Checks a chunk, and returns its size. Reads far ahead, because the caller checks all chunks in order. */
  verify(ref: number): number {
    this.#load(ref, allFollowingChunks)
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
    if (!this.#isHeaderChecked[segment]) this.#checkHeader(file, segment)

    const aheadBytes = Math.min(bufferBytes, Math.max(0, lastRef - ref) + readBytesMin)
    // Even the smallest chunk has more than `lengthBytesMax` bytes, so this stays within an intact file
    this.#ensureBuffered(file, offset, lengthBytesMax, aheadBytes)

    // Reads the length, a varint: 7 bits in each byte, and the top bit is set if another byte follows
    let length = 0
    let lengthBytes = 0
    for (let scale = 1, byte = 0x80; byte >= 0x80; scale *= 128) {
      if (lengthBytes === lengthBytesMax) throw corrupt(file.path, offset, 'no chunk begins here')
      byte = this.#buffer.bytes[offset - this.#buffer.start + lengthBytes]!
      lengthBytes++
      length += (byte & 0x7f) * scale
    }
    if (length > chunkBytesMax) throw corrupt(file.path, offset, `a chunk of ${length} bytes`)

    this.#ensureBuffered(file, offset, lengthBytes + encodingBytes + length + checksumBytes, aheadBytes)
    const { bytes, view, start } = this.#buffer
    // `| 0` lets V8 compute with integers
    const encodingIndex = (offset - start + lengthBytes) | 0
    const end = (encodingIndex + encodingBytes + length) | 0
    if (crc32c(view, encodingIndex, end) !== view.getUint32(end))
      throw corrupt(file.path, offset, 'checksum of the chunk does not match')

    const encoding = bytes[encodingIndex]!
    const isForeignEncoding = encoding !== noEncoding && encoding === this.#foreignEncoding
    if (!isChunkEncoding(encoding) && !isForeignEncoding)
      throw corrupt(file.path, offset, `chunk encoding ${encoding} is unknown`)
    this.encoding = encoding
    this.#start = encodingIndex + encodingBytes
    this.#end = end
  }

  /**
   * Makes sure that the buffer has `length` bytes from `offset` on. If they have to be read, reads `aheadBytes` if the
   * file has them.
   */
  #ensureBuffered(file: PagedFile, offset: number, length: number, aheadBytes: number): void {
    if (this.#buffer.has(file, offset, length)) return
    // Throws if the file is too short
    file.need(offset, length)
    this.#buffer = this.#buffers.of(file)
    this.#buffer.fill(file, offset, Math.max(length, Math.min(aheadBytes, file.size - offset)))
  }

  #checkHeader(file: PagedFile, segment: number): void {
    const view = new DataView(file.readDirect(fileStart, segmentHeaderBytes).buffer)
    const magic = view.getUint32(fileStart)
    if (magic !== segmentMagic) throw corrupt(file.path, fileStart, `magic is 0x${magic.toString(16)}`)
    const version = view.getUint8(versionOffset)
    if (version !== segmentVersion)
      throw corrupt(file.path, versionOffset, `chunk segment version ${version} is not supported`)
    this.#isHeaderChecked[segment] = true
  }
}

export function segmentName(segment: number): string {
  return String(segment + 1).padStart(6, '0')
}
