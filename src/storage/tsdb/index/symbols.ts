// The symbol table of an index. Strings stay in the file. Memory holds the position of every 32nd string, and recently
// used strings.
//
//   length <4b> | count <4b> | count strings, each after its length as a varint | CRC32 <4b>
//               ^ #start                                                        ^ #end
//
// A symbol is a label name or value, which the index stores once.
import type { Cursor } from '../block/cursor.ts'
import { textOf } from '../block/cursor.ts'
import { corrupt } from '../block/corrupt.ts'
import type { PagedFile } from '../block/pages.ts'
import { ReadBuffer } from '../block/read-buffers.ts'
import { SectionStream } from '../block/section-stream.ts'

const stride = 32
/** Enough for most symbols of version 1, whose end is not known. */
const lookAheadBytes = 2048
/** Shared by all tables. */
const buffer = new ReadBuffer()

export class Symbols {
  readonly count: number
  readonly #file: PagedFile
  readonly #version: number
  readonly #start: number
  readonly #end: number
  /** File offsets of symbols 0, 32, 64, … and of the end, relative to #start. */
  readonly #places: Uint32Array
  /** The recently used symbols, by reference. The page cache limits and empties this map. */
  readonly #remembered: Map<number, string>

  /** Reads and checks the section once. Throws STORAGE_CORRUPT. */
  constructor(file: PagedFile, version: number, offset: number) {
    const head = file.read(offset, 8)
    const view = new DataView(head.buffer, head.byteOffset, 8)
    const length = view.getUint32(0)
    this.count = view.getUint32(4)
    this.#file = file
    this.#remembered = file.symbols
    this.#version = version
    this.#start = offset + 4
    this.#end = offset + 4 + length
    if (this.count > length) throw corrupt(file.path, offset, `${this.count} symbols in ${length} bytes`)
    this.#places = new Uint32Array(Math.ceil(this.count / stride) + 1).fill(length)
    const stream = new SectionStream(file, this.#start, this.#end)
    stream.ensure(4).skip(4)
    for (let i = 0; i < this.count; i++) {
      if (i % stride === 0) this.#places[i / stride] = stream.position - this.#start
      stream.skipBlob()
    }
    stream.verify('symbol table')
  }

  /** @param reference index of the symbol; in version 1 its file offset. */
  lookup(reference: number): string {
    const known = this.#remembered.get(reference)
    if (known !== undefined) return known
    const text = this.#read(reference)
    this.#file.cache.symbols.add(this.#remembered, reference, text)
    return text
  }

  /** The texts of some symbols, sorted by their bytes. References have the same order, also in version 1. */
  sortedTexts(references: Iterable<number>): string[] {
    return Array.from(Uint32Array.from(references).sort(), (reference) => this.lookup(reference))
  }

  *all(): Generator<string> {
    const stream = new SectionStream(this.#file, this.#start, this.#end)
    stream.ensure(4).skip(4)
    for (let i = 0; i < this.count; i++) yield this.#text(stream.blob(), stream.position)
  }

  #read(reference: number): string {
    if (this.#version === 1) {
      if (reference < this.#start + 4 || reference >= this.#end)
        throw corrupt(this.#file.path, reference, 'no symbol lies there')
      return this.#at(reference, 0, lookAheadBytes)
    }
    if (reference >= this.count)
      throw corrupt(this.#file.path, this.#start, `symbol ${reference} of ${this.count} does not exist`)
    const group = Math.floor(reference / stride)
    const start = this.#places[group]!
    return this.#at(this.#start + start, reference % stride, this.#places[group + 1]! - start)
  }

  /** The symbol that is `skip` entries behind the one at a file offset. */
  #at(offset: number, skip: number, expectedBytes: number): string {
    // Reads more and more bytes until they hold the whole symbol
    for (let size = expectedBytes; ; size *= 8) {
      const bytes = this.#bytes(offset, Math.min(size, this.#end - offset))
      const text = this.#scan(bytes, skip, offset)
      if (text !== null) return text
      if (offset + bytes.length >= this.#end)
        throw corrupt(this.#file.path, offset, 'the symbol table ends within a symbol')
    }
  }

  /**
   * Bypasses the page cache if the table is much larger than the cache. Series refer to symbols in random order, so
   * each lookup would otherwise load a whole page.
   */
  #bytes(offset: number, length: number): Uint8Array {
    const file = this.#file
    if (this.#end - this.#start <= 2 * file.cache.budgetBytes) return file.read(offset, length)
    if (!buffer.has(file, offset, length)) buffer.fill(file, offset, length)
    return buffer.bytes.subarray(offset - buffer.start, offset - buffer.start + length)
  }

  /** Null if the bytes end before the symbol does. */
  #scan(bytes: Uint8Array, skip: number, offset: number): string | null {
    let at = 0
    for (let left = skip; ; left--) {
      let length = 0
      let scale = 1
      let byte: number
      do {
        if (at >= bytes.length) return null
        byte = bytes[at++]!
        length += (byte & 0x7f) * scale
        scale *= 128
      } while (byte >= 0x80)
      if (at + length > bytes.length) return null
      if (left === 0) return this.#text(bytes.subarray(at, at + length), offset + at)
      at += length
    }
  }

  #text(bytes: Uint8Array, offset: number): string {
    const text = textOf(bytes)
    if (text === null) throw corrupt(this.#file.path, offset, 'a symbol is not UTF-8')
    return text
  }
}

/** Reads a label name or value of a postings table. */
export function tableText(cursor: Cursor, bytes: Uint8Array): string {
  const text = textOf(bytes)
  if (text === null) throw cursor.fail('a label is not UTF-8')
  return text
}
