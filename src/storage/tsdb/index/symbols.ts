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

const symbolsPerGroup = 32
/** The size of the length, and of the count. */
const u32Bytes = 4
/** If a read ends before the symbol does, the next one is so many times as long. */
const readGrowth = 8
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
  readonly #groupOffsets: Uint32Array
  /** The recently used symbols, by reference. The page cache limits and empties this map. */
  readonly #cached: Map<number, string>

  /** Reads and checks the section once. Throws STORAGE_CORRUPT. */
  constructor(file: PagedFile, version: number, offset: number) {
    const head = file.read(offset, 2 * u32Bytes)
    const view = new DataView(head.buffer, head.byteOffset, 2 * u32Bytes)
    const length = view.getUint32(0)
    this.count = view.getUint32(u32Bytes)
    this.#file = file
    this.#cached = file.symbols
    this.#version = version
    this.#start = offset + u32Bytes
    this.#end = this.#start + length
    if (this.count > length) throw corrupt(file.path, offset, `${this.count} symbols in ${length} bytes`)

    const groupCount = Math.ceil(this.count / symbolsPerGroup)
    this.#groupOffsets = new Uint32Array(groupCount + 1).fill(length)
    const stream = this.#streamSymbols()
    for (let i = 0; i < this.count; i++) {
      if (i % symbolsPerGroup === 0) this.#groupOffsets[i / symbolsPerGroup] = stream.position - this.#start
      stream.skipBlob()
    }
    stream.verify('symbol table')
  }

  /** @param reference index of the symbol; in version 1 its file offset. */
  lookup(reference: number): string {
    const cached = this.#cached.get(reference)
    if (cached !== undefined) return cached
    const text = this.#read(reference)
    this.#file.cache.symbols.add(this.#cached, reference, text)
    return text
  }

  /** The texts of some symbols, sorted by their bytes. References have the same order, also in version 1. */
  sortedTexts(references: Iterable<number>): string[] {
    const sorted = Uint32Array.from(references).sort()
    return Array.from(sorted, (reference) => this.lookup(reference))
  }

  *all(): Generator<string> {
    const stream = this.#streamSymbols()
    for (let i = 0; i < this.count; i++) yield this.#decode(stream.blob(), stream.position)
  }

  /** A stream at the first symbol. It passes over the count, because the checksum covers that too. */
  #streamSymbols(): SectionStream {
    const stream = new SectionStream(this.#file, this.#start, this.#end)
    stream.ensure(u32Bytes).skip(u32Bytes)
    return stream
  }

  #read(reference: number): string {
    if (this.#version === 1) {
      if (reference < this.#start + u32Bytes || reference >= this.#end)
        throw corrupt(this.#file.path, reference, 'no symbol lies there')
      const skipNone = 0
      return this.#readAfter(reference, skipNone, lookAheadBytes)
    }

    if (reference >= this.count)
      throw corrupt(this.#file.path, this.#start, `symbol ${reference} of ${this.count} does not exist`)
    const group = Math.floor(reference / symbolsPerGroup)
    const start = this.#groupOffsets[group]!
    const groupBytes = this.#groupOffsets[group + 1]! - start
    return this.#readAfter(this.#start + start, reference % symbolsPerGroup, groupBytes)
  }

  /** The symbol that is `skip` entries behind the one at a file offset. */
  #readAfter(offset: number, skip: number, expectedBytes: number): string {
    // Reads more and more bytes until they hold the whole symbol
    for (let size = expectedBytes; ; size *= readGrowth) {
      const bytes = this.#readBytes(offset, Math.min(size, this.#end - offset))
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
  #readBytes(offset: number, length: number): Uint8Array {
    const file = this.#file
    const usesPageCache = this.#end - this.#start <= 2 * file.cache.budgetBytes
    if (usesPageCache) return file.read(offset, length)

    if (!buffer.has(file, offset, length)) buffer.fill(file, offset, length)
    return buffer.bytes.subarray(offset - buffer.start, offset - buffer.start + length)
  }

  /** Skips `skip` symbols, and decodes the next. Null if the bytes end before it does. `offset` is for errors. */
  #scan(bytes: Uint8Array, skip: number, offset: number): string | null {
    let position = 0
    for (let toSkip = skip; ; toSkip--) {
      // Reads the symbol's length, a varint
      let length = 0
      let scale = 1
      let byte: number
      do {
        if (position >= bytes.length) return null
        byte = bytes[position++]!
        length += (byte & 0x7f) * scale
        scale *= 128
      } while (byte >= 0x80)

      if (position + length > bytes.length) return null
      if (toSkip === 0) return this.#decode(bytes.subarray(position, position + length), offset + position)
      position += length
    }
  }

  #decode(bytes: Uint8Array, offset: number): string {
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
