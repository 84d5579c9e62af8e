// The files of the head's chunk segments (../chunk-store.ts), and reads of single chunks from them.
//
//   file   ┌ bytes of the segment │ their CRC32C <u32 LE> ┐
//
// The file has one checksum, but a read must not cost a whole file. So the running value of that checksum after every
// 256 bytes is kept in memory: any range can be checked by continuing from the value before it. Nothing else is cached,
// because a block cut reads more chunks than any cache holds, and the operating system caches the files anyway.
import { crc32c } from '../../../../core/base/crc32c.ts'
import { viewOf } from '../../../../core/base/byte-ranges.ts'
import { PromhiveError } from '../../../../core/base/errors.ts'
import type { Disk, DiskFile } from '../../../../core/ports/disk.ts'
import { lookAheadBytes } from '../../chunks/xor.ts'

/** The distance between two running checksums. */
const checksumStrideBytes = 256
/**
 * Reading this much takes hardly longer than reading one chunk, and often fetches the chunks of the next series too.
 */
const readBytes = 4 << 10
/** The CRC at the end of a file. */
const trailerBytes = 4
const littleEndian = true

/** Entry `i` is the CRC of the first `i × checksumStrideBytes` bytes, and the last one of all `length` bytes. */
function runningChecksums(bytes: Uint8Array, length: number): Uint32Array {
  const view = viewOf(bytes)
  const sums = new Uint32Array(Math.ceil(length / checksumStrideBytes) + 1)
  for (let i = 1; i < sums.length; i++) {
    const start = (i - 1) * checksumStrideBytes
    const end = Math.min(length, start + checksumStrideBytes)
    sums[i] = crc32c(view, start, end, sums[i - 1])
  }
  return sums
}

/** Writes the first `length` bytes, without syncing them. Returns their running checksums. */
export function writeSegmentFile(file: DiskFile, bytes: Uint8Array, length: number): Uint32Array {
  const sums = runningChecksums(bytes, length)
  const trailer = new Uint8Array(trailerBytes)
  viewOf(trailer).setUint32(0, sums.at(-1)!, littleEndian)
  file.write(bytes.subarray(0, length), 0)
  file.write(trailer, length)
  return sums
}

/**
 * Reads and checks a whole file. Throws STORAGE_CORRUPT, NOT_FOUND.
 * @param length the bytes that the caller needs. The file has more if it was written again for a later snapshot.
 */
export function readSegmentFile(
  disk: Disk,
  path: string,
  length: number,
): Readonly<{ bytes: Uint8Array; checksums: Uint32Array }> {
  const bytes = disk.read(path)
  const end = bytes.length - trailerBytes
  if (end < length) throw damaged(path, `${bytes.length} bytes, expected ${length + trailerBytes}`)

  const checksums = runningChecksums(bytes, length)
  const view = viewOf(bytes)
  // Continues the checksum over any bytes beyond `length`
  const fileChecksum = crc32c(view, length, end, checksums.at(-1))
  if (view.getUint32(end, littleEndian) !== fileChecksum) throw damaged(path, 'checksum does not match')
  return { bytes, checksums }
}

/** An open file, with the part that was read last. */
export class SegmentReader {
  /** Has some spare bytes at its end, because the XOR decoder reads a little beyond a chunk. */
  bytes = new Uint8Array(readBytes + lookAheadBytes)
  view = viewOf(this.bytes)
  readonly #file: DiskFile
  readonly #length: number
  readonly #checksums: Uint32Array
  /** `bytes` has [#start, #end) of the file, of which [#checkedStart, #checkedEnd) has been checked. */
  #start = 0
  #end = 0
  #checkedStart = 0
  #checkedEnd = 0

  constructor(file: DiskFile, length: number, checksums: Uint32Array) {
    this.#file = file
    this.#length = length
    this.#checksums = checksums
  }

  /**
   * Makes a range of the file available in `bytes` until the next call, and returns its index there. Throws
   * STORAGE_CORRUPT.
   */
  load(offset: number, length: number): number {
    if (offset >= this.#checkedStart && offset + length <= this.#checkedEnd) return offset - this.#start
    if (offset + length > this.#length) throw damaged(this.#file.path, `no chunk begins at ${offset}`)

    // Widens the range to the nearest running checksums
    const lastChecksumIndex = Math.ceil((offset + length) / checksumStrideBytes)
    const start = offset - (offset % checksumStrideBytes)
    const end = Math.min(this.#length, lastChecksumIndex * checksumStrideBytes)
    if (start < this.#start || end > this.#end) this.#readIntoBuffer(start, end)

    // The checked part grows if the range continues it, and otherwise begins anew
    if (start < this.#checkedStart || start > this.#checkedEnd) {
      this.#checkedStart = start
      this.#checkedEnd = start
    }
    const checksumBefore = this.#checksums[this.#checkedEnd / checksumStrideBytes]
    const checksum = crc32c(this.view, this.#checkedEnd - this.#start, end - this.#start, checksumBefore)
    if (checksum !== this.#checksums[lastChecksumIndex]) throw damaged(this.#file.path, 'checksum does not match')
    this.#checkedEnd = end
    return offset - this.#start
  }

  close(): void {
    this.#file.close()
  }

  #readIntoBuffer(start: number, end: number): void {
    const capacity = Math.max(readBytes, end - start)
    if (capacity + lookAheadBytes !== this.bytes.length) {
      this.bytes = new Uint8Array(capacity + lookAheadBytes)
      this.view = viewOf(this.bytes)
    }

    // The buffer counts as empty first, in case the read throws
    this.#start = start
    this.#end = start
    this.#checkedStart = start
    this.#checkedEnd = start
    this.#end += this.#file.read(this.bytes, start)
    if (this.#end < end) throw damaged(this.#file.path, `the file ends after ${this.#end} bytes`)
  }
}

function damaged(path: string, why: string): PromhiveError {
  return new PromhiveError('STORAGE_CORRUPT', `cannot read head chunks ${path}: ${why}`)
}

export function fileName(file: number): string {
  return String(file).padStart(8, '0')
}
