// Reads a section of a file from start to end in large steps, without the page cache, and checks its CRC at the end.
import { crc32c } from '../../../core/base/crc32c.ts'
import { corrupt } from './corrupt.ts'
import { Cursor } from './cursor.ts'
import type { PagedFile } from './pages.ts'

const stepBytes = 256 << 10

export class SectionStream {
  readonly cursor = new Cursor()
  readonly #file: PagedFile
  readonly #end: number
  /** File offset of the first byte that has not been read yet. */
  #next: number
  /** File offset of the cursor's first byte. */
  #base: number
  #crc = 0
  /** Reused, because V8 would let the dead buffers of a large index exceed a small memory limit. */
  #buffer = new Uint8Array(0)
  /** Reads the bytes [start, end) of a file. */
  constructor(file: PagedFile, start: number, end: number) {
    file.need(start, end - start)
    this.#file = file
    this.#next = start
    this.#base = start
    this.#end = end
    this.cursor.reset(new Uint8Array(0), file.path, start)
  }
  /** File offset of the next byte to be read. */
  get position(): number {
    return this.#base + this.cursor.at
  }
  get remaining(): number {
    return this.#end - this.position
  }
  /** Makes `count` bytes, or all remaining ones, available through the cursor. May overwrite earlier bytes. */
  ensure(count: number): Cursor {
    const { cursor } = this
    if (cursor.remaining >= count || this.#next === this.#end) return cursor
    const rest = cursor.bytes.subarray(cursor.at, cursor.end)
    const more = Math.min(this.#end - this.#next, Math.max(stepBytes, count) - rest.length)
    const length = rest.length + more
    if (length > this.#buffer.length) this.#buffer = new Uint8Array(length)
    const bytes = this.#buffer.subarray(0, length)
    bytes.set(rest)
    this.#file.readInto(bytes.subarray(rest.length), this.#next)
    this.#crc = crc32c(bytes, rest.length, length, this.#crc)
    this.#base = this.#next - rest.length
    this.#next += more
    cursor.reset(bytes, this.#file.path, this.#base)
    return cursor
  }
  /** Reads a length, then returns as many bytes, which are valid until the next read. */
  blob(): Uint8Array {
    // Peeks at the length, a varint of at most 10 bytes, to make the whole entry available at once
    const head = this.ensure(10)
    const before = head.at
    const length = head.uvarint()
    const size = head.at - before + length
    head.at = before
    return this.ensure(size).blob()
  }
  /** Skips a length and as many bytes. */
  skipBlob(): void {
    const length = this.ensure(10).uvarint()
    this.ensure(length).skip(length)
  }
  /** Reads to the end, and compares the CRC of the whole section with the four bytes behind it. */
  verify(what: string): void {
    const start = this.#base
    while (this.#next < this.#end) {
      this.cursor.at = this.cursor.end
      this.ensure(1)
    }
    const stored = this.#file.read(this.#end, 4)
    const expected = ((stored[0]! << 24) | (stored[1]! << 16) | (stored[2]! << 8) | stored[3]!) >>> 0
    if (expected !== this.#crc) throw corrupt(this.#file.path, start, `checksum of the ${what} does not match`)
  }
}
