// Reads a section of a file from start to end in large steps, without the page cache, and checks its CRC at the end.
import { crc32c } from '../../../core/base/crc32c.ts'
import { corrupt } from './corrupt.ts'
import { Cursor } from './cursor.ts'
import type { PagedFile } from './pages.ts'

const stepBytes = 256 << 10
const varintBytesMax = 10
const checksumBytes = 4

export class SectionStream {
  readonly cursor = new Cursor()
  readonly #file: PagedFile
  readonly #end: number
  /** File offset of the first byte that has not been read yet. */
  #readOffset: number
  /** File offset of the cursor's first byte. */
  #cursorOffset: number
  #crc = 0
  /** Reused, because V8 would let the dead buffers of a large index exceed a small memory limit. */
  #buffer = new Uint8Array(0)

  /** Reads the bytes [start, end) of a file. */
  constructor(file: PagedFile, start: number, end: number) {
    // Throws if the file is too short
    file.need(start, end - start)
    this.#file = file
    this.#readOffset = start
    this.#cursorOffset = start
    this.#end = end
    this.cursor.reset(new Uint8Array(0), file.path, start)
  }

  /** File offset of the next byte to be read. */
  get position(): number {
    return this.#cursorOffset + this.cursor.at
  }

  /** Makes `count` bytes, or all remaining ones, available through the cursor. May overwrite earlier bytes. */
  ensure(count: number): Cursor {
    const { cursor } = this
    if (cursor.remaining >= count || this.#readOffset === this.#end) return cursor

    // Moves the bytes that the cursor has not consumed to the front of the buffer, and reads more behind them
    const unconsumed = cursor.bytes.subarray(cursor.at, cursor.end)
    const bytesToRead = Math.min(this.#end - this.#readOffset, Math.max(stepBytes, count) - unconsumed.length)
    const length = unconsumed.length + bytesToRead
    if (length > this.#buffer.length) this.#buffer = new Uint8Array(length)
    const bytes = this.#buffer.subarray(0, length)
    bytes.set(unconsumed)
    this.#file.readInto(bytes.subarray(unconsumed.length), this.#readOffset)

    this.#crc = crc32c(bytes, unconsumed.length, length, this.#crc)
    this.#cursorOffset = this.#readOffset - unconsumed.length
    this.#readOffset += bytesToRead
    cursor.reset(bytes, this.#file.path, this.#cursorOffset)
    return cursor
  }

  /** Reads a length, then returns as many bytes, which are valid until the next read. */
  blob(): Uint8Array {
    // Peeks at the length, to make the whole entry available at once
    const cursor = this.ensure(varintBytesMax)
    const lengthIndex = cursor.at
    const length = cursor.uvarint()
    const size = cursor.at - lengthIndex + length
    cursor.at = lengthIndex
    return this.ensure(size).blob()
  }

  /** Skips a length and as many bytes. */
  skipBlob(): void {
    const length = this.ensure(varintBytesMax).uvarint()
    this.ensure(length).skip(length)
  }

  /** Reads to the end, and compares the CRC of the whole section with the four bytes behind it. */
  verify(sectionName: string): void {
    const start = this.#cursorOffset
    while (this.#readOffset < this.#end) {
      // Discards what the cursor has, so that `ensure` reads the next step
      this.cursor.at = this.cursor.end
      this.ensure(1)
    }

    const expected = this.#file.seek(new Cursor(), this.#end, checksumBytes).u32be()
    if (expected !== this.#crc) throw corrupt(this.#file.path, start, `checksum of the ${sectionName} does not match`)
  }
}
