// The postings offset table of an index, which leads from a label pair to its posting list. The table stays in the
// file. Memory holds the position of every 32nd value of each name, and the page cache the values of names that were
// listed recently. Tables of version 1 are not sorted, and are kept in memory as a whole.
//
// An entry has the number of its keys (always 2), the name, the value, and the offset of the posting list.
import { utf8Bytes } from '../../../core/base/bytes.ts'
import { threadCaches } from '../../../core/base/memory/thread-caches.ts'
import { compareBytes, Cursor } from '../block/cursor.ts'
import { corrupt } from '../block/corrupt.ts'
import type { PagedFile } from '../block/pages.ts'
import { SectionStream } from '../block/section-stream.ts'
import { tableText } from './symbols.ts'

const stride = 32
/** Memory of a cached value, in addition to its text. */
const cachedValueBytes = 100

/** Where the entries of one label name are in the file. Each of its `count` values has one. */
interface NameEntries {
  /** File offsets of the entries 0, 32, 64, … of a name. */
  places: number[]
  count: number
  /** Size of its entries in the file. */
  bytes: number
}

/** A label value, and the file offset of its posting list. */
export type TableValue = readonly [value: string, offset: number]

export class PostingsTable {
  readonly #file: PagedFile
  readonly #names = new Map<string, NameEntries>()
  /** The whole table of version 1: offsets of posting lists by name, then by value. Null in later versions. */
  readonly #unsorted: Map<string, Map<string, number>> | null
  readonly #cursor = new Cursor()

  /** Reads and checks the section once. Throws STORAGE_CORRUPT. */
  constructor(file: PagedFile, version: number, offset: number) {
    // The section begins with its length and the number of entries
    const head = file.read(offset, 8)
    const view = new DataView(head.buffer, head.byteOffset, 8)
    const length = view.getUint32(0)
    const count = view.getUint32(4)
    this.#file = file
    this.#unsorted = version === 1 ? new Map() : null

    // The stream includes that number, because the checksum covers it. `ensure(n)` buffers the next n bytes, and `blob`
    // reads bytes that are prefixed with their length
    const stream = new SectionStream(file, offset + 4, offset + 4 + length)
    stream.ensure(4).skip(4)
    let lastName: Uint8Array = new Uint8Array(0)
    let entry: NameEntries = { places: [], count: 0, bytes: 0 }
    // The empty name stands for the posting list of all series
    this.#names.set('', entry)
    for (let i = 0; i < count; i++) {
      const position = stream.position
      const keys = stream.ensure(1).u8()
      if (keys !== 2) throw corrupt(file.path, position, `a postings table entry has ${keys} keys`)
      const name = stream.blob()
      if (compareBytes(name, lastName) !== 0) {
        const text = tableText(stream.cursor, name)
        lastName = name.slice()
        entry = this.#names.get(text) ?? { places: [], count: 0, bytes: 0 }
        this.#names.set(text, entry)
      }

      const valueBytes = stream.blob()
      const value = this.#unsorted === null ? '' : tableText(stream.cursor, valueBytes)
      const offsetOfList = stream.ensure(10).uvarint()
      if (this.#unsorted !== null) {
        const text = tableText(stream.cursor, lastName)
        const values = this.#unsorted.get(text) ?? new Map<string, number>()
        this.#unsorted.set(text, values.set(value, offsetOfList))
      } else if (entry.count % stride === 0) entry.places.push(position)
      entry.count++
      entry.bytes += stream.position - position
    }
    stream.verify('postings table')
  }

  /** Label names, sorted by their bytes. */
  names(): string[] {
    const names = [...this.#names.keys()].filter((name) => name !== '')
    return this.#unsorted === null ? names : names.sort((a, b) => compareBytes(utf8Bytes(a), utf8Bytes(b)))
  }

  /** Number of values of a name; 0 if the name does not exist. */
  valueCount(name: string): number {
    return this.#names.get(name)?.count ?? 0
  }

  /** File offset of the posting list of a pair; −1 if there is none. */
  find(name: string, value: string): number {
    if (this.#unsorted !== null) return this.#unsorted.get(name)?.get(value) ?? -1
    const entry = this.#names.get(name)
    if (entry === undefined || entry.count === 0) return -1

    const wanted = bytesOf(value)
    const { places } = entry
    // A binary search finds the last group of 32 entries that begins at or before the value. That group is scanned
    let low = 0
    for (let high = places.length - 1; low < high;) {
      const middle = (low + high + 1) >>> 1
      if (compareNext(this.#group(entry, middle), wanted) <= 0) low = middle
      else high = middle - 1
    }
    for (const cursor = this.#group(entry, low); cursor.remaining > 0;) {
      const order = compareNext(cursor, wanted)
      const offset = cursor.uvarint()
      if (order >= 0) return order === 0 ? offset : -1
    }
    return -1
  }

  /**
   * All values of a name, sorted by their bytes (not in version 1). A list that is too long for the cache is read while
   * it is iterated.
   */
  values(name: string): Iterable<TableValue> {
    if (this.#unsorted !== null) return this.#unsorted.get(name) ?? []
    const entry = this.#names.get(name)
    if (entry === undefined || entry.count === 0) return []
    const sizeBytes = entry.count * cachedValueBytes + entry.bytes
    // `decoded` caches the list in the page cache, and returns null if it is too large for that
    return this.#file.decoded(name, sizeBytes, () => Array.from(this.#readValues(entry))) ?? this.#readValues(entry)
  }

  *#readValues(entry: NameEntries): Generator<TableValue> {
    const start = entry.places[0]!
    const stream = new SectionStream(this.#file, start, start + entry.bytes)
    for (let i = 0; i < entry.count; i++) {
      // Skips the number of keys and the name
      stream.ensure(1).u8()
      stream.blob()
      const value = tableText(stream.cursor, stream.blob())
      yield [value, stream.ensure(10).uvarint()]
    }
  }

  /** Sets the cursor to the entries from one of a name's places up to the next. */
  #group({ places, bytes }: NameEntries, index: number): Cursor {
    const start = places[index]!
    const end = index + 1 < places.length ? places[index + 1]! : places[0]! + bytes
    return this.#file.seek(this.#cursor, start, end - start)
  }
}

/** Compares the value of the entry at the cursor, and leaves the cursor at the offset of its list. */
function compareNext(cursor: Cursor, wanted: Uint8Array): number {
  // Skips the number of keys and the name
  cursor.u8()
  cursor.skip(cursor.uvarint())
  const length = cursor.uvarint()
  const { bytes, at } = cursor
  cursor.skip(length)
  for (let i = 0; i < length && i < wanted.length; i++)
    if (bytes[at + i] !== wanted[i]) return bytes[at + i]! - wanted[i]!
  return length - wanted.length
}

const encodedValues = new Map<string, Uint8Array>()

/**
 * A value in UTF-8. It is cached, with an estimate of its memory, because a selector looks for the same values in each
 * block, and encoding one takes longer than finding it.
 */
function bytesOf(value: string): Uint8Array {
  return (
    encodedValues.get(value) ??
    threadCaches.selections.keep(encodedValues, value, utf8Bytes(value), 200 + 3 * value.length)
  )
}
