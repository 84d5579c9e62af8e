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
import { allSeriesKey, noPostings } from './format.ts'
import { tableText } from './symbols.ts'

const entriesPerGroup = 32
const keysPerEntry = 2
const u32Bytes = 4
const uvarintBytesMax = 10
/** Memory of a cached value, in addition to its text. */
const cachedValueBytes = 100

/** Where the entries of one label name are in the file. Each of its `count` values has one. */
interface NameEntries {
  /** The file offset of each group: of the entries 0, 32, 64, … of the name. */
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
    const head = file.read(offset, 2 * u32Bytes)
    const view = new DataView(head.buffer, head.byteOffset, 2 * u32Bytes)
    const length = view.getUint32(0)
    const count = view.getUint32(u32Bytes)
    this.#file = file
    this.#unsorted = version === 1 ? new Map() : null

    // The stream includes the number of entries, because the checksum covers it. `ensure(n)` buffers the next n bytes,
    // and `blob` reads bytes that are prefixed with their length
    const start = offset + u32Bytes
    const stream = new SectionStream(file, start, start + length)
    stream.ensure(u32Bytes).skip(u32Bytes)

    let lastName: Uint8Array = new Uint8Array(0)
    let entry: NameEntries = { places: [], count: 0, bytes: 0 }
    this.#names.set(allSeriesKey, entry)
    for (let i = 0; i < count; i++) {
      const position = stream.position
      const keys = stream.ensure(1).u8()
      if (keys !== keysPerEntry) throw corrupt(file.path, position, `a postings table entry has ${keys} keys`)
      const name = stream.blob()
      if (compareBytes(name, lastName) !== 0) {
        const text = tableText(stream.cursor, name)
        lastName = name.slice()
        entry = this.#names.get(text) ?? { places: [], count: 0, bytes: 0 }
        this.#names.set(text, entry)
      }

      const valueBytes = stream.blob()
      if (this.#unsorted !== null) {
        const value = tableText(stream.cursor, valueBytes)
        const offsetOfList = stream.ensure(uvarintBytesMax).uvarint()
        const text = tableText(stream.cursor, lastName)
        const values = this.#unsorted.get(text) ?? new Map<string, number>()
        this.#unsorted.set(text, values.set(value, offsetOfList))
      } else {
        // Skips the offset of the list
        stream.ensure(uvarintBytesMax).uvarint()
        if (entry.count % entriesPerGroup === 0) entry.places.push(position)
      }
      entry.count++
      entry.bytes += stream.position - position
    }
    stream.verify('postings table')
  }

  /** Label names, sorted by their bytes. */
  names(): string[] {
    const names = [...this.#names.keys()].filter((name) => name !== allSeriesKey)
    return this.#unsorted === null ? names : names.sort((a, b) => compareBytes(utf8Bytes(a), utf8Bytes(b)))
  }

  /** Number of values of a name; 0 if the name does not exist. */
  valueCount(name: string): number {
    return this.#names.get(name)?.count ?? 0
  }

  /** File offset of the posting list of a pair, or `noPostings`. */
  find(name: string, value: string): number {
    if (this.#unsorted !== null) return this.#unsorted.get(name)?.get(value) ?? noPostings
    const entry = this.#names.get(name)
    if (entry === undefined || entry.count === 0) return noPostings

    const wanted = encodeValue(value)
    const { places } = entry
    // A binary search finds the last group of 32 entries that begins at or before the value. That group is scanned
    let low = 0
    for (let high = places.length - 1; low < high;) {
      const middle = (low + high + 1) >>> 1
      if (compareNext(this.#seekGroup(entry, middle), wanted) <= 0) low = middle
      else high = middle - 1
    }

    const cursor = this.#seekGroup(entry, low)
    while (cursor.remaining > 0) {
      const order = compareNext(cursor, wanted)
      const offset = cursor.uvarint()
      if (order >= 0) return order === 0 ? offset : noPostings
    }
    return noPostings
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
    const cached = this.#file.decoded(name, sizeBytes, () => Array.from(this.#readValues(entry)))
    return cached ?? this.#readValues(entry)
  }

  *#readValues(entry: NameEntries): Generator<TableValue> {
    const start = entry.places[0]!
    const stream = new SectionStream(this.#file, start, start + entry.bytes)
    for (let i = 0; i < entry.count; i++) {
      // Skips the number of keys and the name
      stream.ensure(1).u8()
      stream.blob()
      const value = tableText(stream.cursor, stream.blob())
      yield [value, stream.ensure(uvarintBytesMax).uvarint()]
    }
  }

  /** Sets the cursor to one group of a name's entries. */
  #seekGroup({ places, bytes }: NameEntries, index: number): Cursor {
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
/** The estimated memory of an entry of that cache, in bytes. */
const encodedValueCost = { fixed: 200, perCharacter: 3 }

/**
 * A value in UTF-8. It is cached, because a selector looks for the same values in each block, and encoding one takes
 * longer than finding it.
 */
function encodeValue(value: string): Uint8Array {
  const cached = encodedValues.get(value)
  if (cached !== undefined) return cached
  const memoryBytes = encodedValueCost.fixed + encodedValueCost.perCharacter * value.length
  // `keep` adds the value to the Map, within the thread's budget for caches, and returns it
  return threadCaches.selections.keep(encodedValues, value, utf8Bytes(value), memoryBytes)
}
