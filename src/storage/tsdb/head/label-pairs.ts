// Stores each distinct pair of label name and value of a storage worker once. A series is then a short list of pair
// ids, and each posting list belongs to a pair id. A pair is stored and found by its canonical label bytes, without
// making a string.
//
//   arena    Uint8Array   pair bytes one after the other          starts, lengths  Uint32Array[pairs]; length 0 = the id is free
//   table    Uint32Array  open addressing: pair id + 1, 0 = free  hashes           Uint32Array[pairs]
//   names    one entry per label name, with the ids of its pairs
//
// Pairs that no series has any more are removed, so that changing values (pods, versions) do not accumulate.
//
// The canonical bytes of a pair are its name and its value in UTF-8, each after its length as a varint.
import { threadCaches } from '../../../core/base/memory/thread-caches.ts'
import { assert } from '../../../core/base/assert.ts'
import { commonPrefix, copyRange, viewOf } from '../../../core/base/byte-ranges.ts'
import { ByteReader, ByteWriter, utf8Text } from '../../../core/base/bytes.ts'
import type { JsonBytes } from '../../../core/model/json-bytes.ts'
import { firstCapacity, lengthen } from '../../../core/base/grow-column.ts'
import { freeColumn } from '../../../core/base/short-lived-columns.ts'
import { compareText } from '../../../core/model/labels.ts'
import { hashBytes } from '../../../core/model/label-bytes.ts'

/** The arena is compacted only if it has at least this many unused bytes. */
const deadBytesMin = 1 << 16

/** The memory of a string, besides its characters. */
const stringBytes = 24

export class LabelPairs {
  /** The memory of the strings that were put into `#values` since it was last emptied. */
  #valueBytes = 0
  /** All ids, used and free, are below this number. */
  count = 0
  #arena = new Uint8Array(firstCapacity * 8)
  #view = viewOf(this.#arena)
  #used = 0
  /** Bytes of the arena that belong to removed pairs. */
  #dead = 0
  #starts = new Uint32Array(firstCapacity)
  #lengths = new Uint32Array(firstCapacity)
  #hashes = new Uint32Array(firstCapacity)
  #nameIds = new Uint32Array(firstCapacity)
  #table = new Uint32Array(firstCapacity * 4)
  /** By pair: a cache of its value as a string. */
  readonly #values: (string | undefined)[] = []
  /** `bytes`: the size of the name with its length. */
  readonly #names: { name: string; bytes: number; pairs: number[] }[] = []
  readonly #nameIndex = new Map<string, number>()
  /**
   * The start of a linked list of free ids: an id + 1, or 0 if the list is empty. A free id's entry in `#hashes` has
   * the link to the next one.
   */
  #freePair = 0
  readonly #freeNames: number[] = []
  readonly #key = new ByteWriter(256)
  /**
   * A cache that finds the id of a name without making a string. The index is a hash of the name's length, first byte
   * and last byte. The entry is the id + 1 of a pair that probably has this name, or 0.
   */
  readonly #recent = new Uint32Array(256)

  /** Number of pairs. */
  size = 0

  /** Memory of this table in bytes, without strings. */
  get byteLength(): number {
    return this.#arena.length + (this.#hashes.length * 4 + this.#table.length) * 4
  }

  /** Size of all names and values. */
  get textBytes(): number {
    return this.#used - this.#dead
  }

  /** The id of the pair in bytes[from, to). Adds the pair if it is new. */
  intern(bytes: Uint8Array, from: number, to: number): number {
    const hash = hashBytes(bytes, from, to)
    const mask = this.#table.length - 1
    let slot = hash & mask
    for (let entry = this.#table[slot]!; entry !== 0; entry = this.#table[(slot = (slot + 1) & mask)]!) {
      if (this.#hashes[entry - 1] === hash && this.#has(entry - 1, bytes, from, to)) return entry - 1
    }
    return this.#add(hash, bytes, from, to)
  }

  /** The id of a pair; −1 if no series has it. */
  find(name: string, value: string): number {
    const key = this.#key
    key.length = 0
    key.text(name)
    key.text(value)
    return this.findBytes(key.bytes, 0, key.length)
  }

  /** Like `find`, for the pair in bytes[from, to). */
  findBytes(bytes: Uint8Array, from: number, to: number): number {
    const hash = hashBytes(bytes, from, to)
    const mask = this.#table.length - 1
    let slot = hash & mask
    for (let entry = this.#table[slot]!; entry !== 0; entry = this.#table[(slot = (slot + 1) & mask)]!) {
      if (this.#hashes[entry - 1] === hash && this.#has(entry - 1, bytes, from, to)) return entry - 1
    }
    return -1
  }

  name(pair: number): string {
    return this.#names[this.#nameIds[pair]!]!.name
  }

  nameId(pair: number): number {
    return this.#nameIds[pair]!
  }

  /** All ids of names are below this number. */
  get nameCount(): number {
    return this.#names.length
  }

  /** The id of a label name; −1 if no series has a label of this name. */
  findName(name: string): number {
    return this.#nameIndex.get(name) ?? -1
  }

  /** Gives an array that has a 1 at the id of each of these names. */
  nameMask(names: readonly string[]): Uint8Array {
    const mask = new Uint8Array(this.nameCount)
    for (const name of names) {
      const id = this.findName(name)
      if (id >= 0) mask[id] = 1
    }
    return mask
  }

  value(pair: number): string {
    let value = this.#values[pair]
    if (value === undefined) {
      value = utf8Text(this.#arena.subarray(this.#valueAt(pair), this.#starts[pair]! + this.#lengths[pair]!))
      this.#valueBytes += stringBytes + value.length
      if (this.#valueBytes > threadCaches.labelValueBytesMax) {
        this.#values.fill(undefined)
        this.#valueBytes = 0
      }
      this.#values[pair] = value
    }
    return value
  }

  /** The index of the value's text in the arena: after the name, and after the value's length. */
  #valueAt(pair: number): number {
    const arena = this.#arena
    let at = this.#starts[pair]! + this.#names[this.#nameIds[pair]!]!.bytes
    while (arena[at]! >= 0x80) at++
    return at + 1
  }

  /** Orders pairs by name, then by value, without making strings. */
  compare(a: number, b: number): number {
    if (this.#nameIds[a] !== this.#nameIds[b]) return compareText(this.name(a), this.name(b))
    const i = this.#valueAt(a)
    const j = this.#valueAt(b)
    const ofA = this.#starts[a]! + this.#lengths[a]! - i
    const ofB = this.#starts[b]! + this.#lengths[b]! - j
    const same = commonPrefix(this.#view, i, this.#view, j, Math.min(ofA, ofB))
    return same === ofA || same === ofB ? ofA - ofB : this.#arena[i + same]! - this.#arena[j + same]!
  }

  /** Size of the pair in a label set of Prometheus, where the length of a text takes one byte, or four from 255 on. */
  prometheusBytes(pair: number): number {
    const start = this.#starts[pair]!
    const length = this.#lengths[pair]!
    if (length < 128) return length
    const reader = new ByteReader(this.#arena, start, start + length)
    const name = reader.raw(reader.uvarint()).length
    const value = reader.uvarint()
    return name + (name < 255 ? 1 : 4) + value + (value < 255 ? 1 : 4)
  }

  /** A hash of 53 bits that is the same on every thread and node. */
  fingerprint(pair: number): number {
    const start = this.#starts[pair]!
    return (hashBytes(this.#arena, start, start + this.#lengths[pair]!, 1) >>> 11) * 2 ** 32 + this.#hashes[pair]!
  }

  /** All label names, in no particular order. */
  names(): string[] {
    return [...this.#nameIndex.keys()]
  }

  /** Ids of all pairs with this name. Must not be kept or changed. */
  pairsOf(name: string): readonly number[] {
    const id = this.#nameIndex.get(name)
    return id === undefined ? [] : this.#names[id]!.pairs
  }

  /** Appends the canonical bytes of a pair. */
  write(pair: number, into: ByteWriter): void {
    into.raw(this.#arena.subarray(this.#starts[pair], this.#starts[pair]! + this.#lengths[pair]!))
  }

  /** Appends `"name":"value"`, taken directly from the pair's bytes. */
  writeJson(pair: number, into: JsonBytes): void {
    const arena = this.#arena
    const nameAt = this.#starts[pair]! + 1
    const end = nameAt - 1 + this.#lengths[pair]!
    const nameLength = arena[nameAt - 1]!
    const valueAt = nameAt + nameLength + 1
    // Nearly all pairs have lengths of one byte, and need no escaping.
    // 34, 58 and 92 are the quote, the colon and the backslash. Bytes below 32 need escaping too.
    if (nameLength < 128 && arena[valueAt - 1]! < 128) {
      into.room(end - nameAt + 5)
      const { bytes } = into
      let at = into.at
      bytes[at++] = 34
      let i = nameAt
      for (; i < valueAt - 1; i++) {
        const byte = arena[i]!
        if (byte < 32 || byte === 34 || byte === 92) break
        bytes[at++] = byte
      }
      if (i === valueAt - 1) {
        bytes[at++] = 34
        bytes[at++] = 58
        bytes[at++] = 34
        for (i = valueAt; i < end; i++) {
          const byte = arena[i]!
          if (byte < 32 || byte === 34 || byte === 92) break
          bytes[at++] = byte
        }
        if (i === end) {
          bytes[at++] = 34
          into.at = at
          return
        }
      }
    }
    into.string(this.name(pair))
    into.byte(58)
    into.string(this.value(pair))
  }

  bytesOf(pair: number): number {
    return this.#lengths[pair]!
  }

  /** Whether the pair has the bytes [from, to). False for a free id. */
  isPair(pair: number, view: DataView, from: number, to: number): boolean {
    const length = to - from
    return (
      this.#lengths[pair] === length && commonPrefix(this.#view, this.#starts[pair]!, view, from, length) === length
    )
  }

  /** Like `isPair`, for bytes without a view. */
  #has(pair: number, bytes: Uint8Array, from: number, to: number): boolean {
    const start = this.#starts[pair]!
    if (this.#lengths[pair] !== to - from) return false
    const arena = this.#arena
    for (let i = from, j = start; i < to; i++, j++) if (bytes[i] !== arena[j]) return false
    return true
  }

  #add(hash: number, bytes: Uint8Array, from: number, to: number): number {
    const length = to - from
    if (this.#used + length > this.#arena.length) this.#compact(length)
    let pair = this.#freePair - 1
    if (pair >= 0) this.#freePair = this.#hashes[pair]!
    else pair = this.count++
    this.size++
    if (pair >= this.#hashes.length) {
      this.#starts = lengthen(this.#starts, pair * 2)
      this.#lengths = lengthen(this.#lengths, pair * 2)
      this.#hashes = lengthen(this.#hashes, pair * 2)
      this.#nameIds = lengthen(this.#nameIds, pair * 2)
    }
    this.#arena.set(bytes.subarray(from, to), this.#used)
    this.#starts[pair] = this.#used
    this.#lengths[pair] = length
    this.#used += length
    this.#hashes[pair] = hash
    const nameId = this.#nameOf(pair, bytes, from, to)
    this.#nameIds[pair] = nameId
    this.#names[nameId]!.pairs.push(pair)
    if (this.count * 2 > this.#table.length) this.#rehash(this.#table.length * 2)
    else this.#place(pair)
    return pair
  }

  /** The id of a new pair's name. Adds the name if it is new. */
  #nameOf(pair: number, bytes: Uint8Array, from: number, to: number): number {
    const length = bytes[from]!
    if (length < 128) {
      const slot = (length * 31 + bytes[from + 1]! * 7 + bytes[from + length]!) & 255
      const known = this.#recent[slot]! - 1
      if (known >= 0 && length < this.#lengths[known]!) {
        const arena = this.#arena
        const start = this.#starts[known]!
        let i = 0
        while (i <= length && bytes[from + i] === arena[start + i]) i++
        if (i > length) return this.#nameIds[known]!
      }
      this.#recent[slot] = pair + 1
    }
    const reader = new ByteReader(bytes, from, to)
    const name = utf8Text(reader.raw(reader.uvarint()))
    let nameId = this.#nameIndex.get(name)
    if (nameId === undefined) {
      nameId = this.#freeNames.pop() ?? this.#names.length
      this.#names[nameId] = { name, bytes: reader.position - from, pairs: [] }
      this.#nameIndex.set(name, nameId)
    }
    return nameId
  }

  /** Removes pairs that no series has any more. Their ids will be used again. */
  release(pairs: readonly number[]): void {
    if (pairs.length === 0) return
    const touched = new Set<number>()
    this.#recent.fill(0) // their ids may soon belong to other pairs
    for (const pair of pairs) {
      assert(this.#lengths[pair] !== 0, `label pair ${pair} is given back twice`)
      this.#dead += this.#lengths[pair]!
      this.#lengths[pair] = 0
      if (this.#values[pair] !== undefined) this.#values[pair] = undefined
      this.#hashes[pair] = this.#freePair
      this.#freePair = pair + 1
      this.size--
      touched.add(this.#nameIds[pair]!)
    }
    for (const id of touched) {
      const entry = this.#names[id]!
      let kept = 0
      for (const pair of entry.pairs) if (this.#lengths[pair] !== 0) entry.pairs[kept++] = pair
      entry.pairs.length = kept
      if (kept > 0) continue
      this.#nameIndex.delete(entry.name)
      this.#freeNames.push(id)
    }
    this.#rehash(this.#table.length)
    if (this.#dead > deadBytesMin && this.#dead * 2 > this.#used) this.#compact(0)
  }

  /** Moves the pairs to a new arena with room to grow, without the gaps that removed ones have left. */
  #compact(moreBytes: number): void {
    const arena = new Uint8Array(2 ** Math.ceil(Math.log2((this.textBytes + moreBytes) * 1.125 + 1)))
    const view = viewOf(arena)
    let used = 0
    for (let pair = 0; pair < this.count; pair++) {
      const length = this.#lengths[pair]!
      if (length === 0) continue
      copyRange(this.#view, this.#starts[pair]!, view, used, length)
      this.#starts[pair] = used
      used += length
    }
    freeColumn(this.#arena)
    this.#arena = arena
    this.#view = view
    this.#used = used
    this.#dead = 0
  }

  /** Enters a pair in the hash table. */
  #place(pair: number): void {
    const mask = this.#table.length - 1
    let slot = this.#hashes[pair]! & mask
    while (this.#table[slot] !== 0) slot = (slot + 1) & mask
    this.#table[slot] = pair + 1
  }

  #rehash(size: number): void {
    this.#table = size === this.#table.length ? this.#table.fill(0) : new Uint32Array(size)
    for (let pair = 0; pair < this.count; pair++) if (this.#lengths[pair] !== 0) this.#place(pair)
  }
}
