// Stores each distinct pair of label name and value of a storage worker once. A series is then a short list of pair
// ids, and each posting list belongs to a pair id. A pair is stored and found by its canonical label bytes, without
// making a string.
//
//   arena             the bytes of the pairs, one after the other
//   starts, lengths   by pair id: where its bytes are in the arena. A length of 0 means that the id is free
//   hashes            by pair id: the hash of its bytes
//   table             a hash table with open addressing. A slot has a pair id + 1, or 0 if it is free
//   names             one entry per label name, with the ids of its pairs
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
/** A smaller length takes one byte as a varint. In a longer varint, all bytes but the last are at least this. */
const oneByteLimit = 128
/** A compacted arena has at least an eighth more room than its pairs need. */
const arenaHeadroom = 1.125
/** Differs from the seed of `#hashes`, so that the second hash adds bits to a fingerprint. */
const fingerprintSeed = 1
const recentSlots = 256

const quote = 0x22
const colon = 0x3a
const backslash = 0x5c
/** Smaller bytes are control characters, which JSON must escape. */
const space = 0x20
/** Four quotes and a colon. */
const jsonPunctuationBytes = 5

/** The size of a text in a label set of Prometheus, where its length takes one byte, or four from 255 on. */
function prometheusTextBytes(length: number): number {
  return length + (length < 255 ? 1 : 4)
}

export class LabelPairs {
  /** The memory of the strings that were put into `#values` since it was last emptied. */
  #valueBytes = 0
  /** All ids, used and free, are below this number. */
  count = 0
  #arena = new Uint8Array(firstCapacity * 8)
  #view = viewOf(this.#arena)
  #usedBytes = 0
  /** Bytes of the arena that belong to removed pairs. */
  #deadBytes = 0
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
  #freeLink = 0
  readonly #freeNames: number[] = []
  readonly #key = new ByteWriter(256)
  /**
   * A cache that finds the id of a name without making a string. The index is a hash of the name's length, first byte
   * and last byte. The entry is the id + 1 of a pair that probably has this name, or 0.
   */
  readonly #recentPairs = new Uint32Array(recentSlots)

  /** Number of pairs. */
  size = 0

  /** Memory of this table in bytes, without strings. */
  get byteLength(): number {
    const columnBytes = this.#starts.byteLength + this.#lengths.byteLength + this.#hashes.byteLength
    return this.#arena.length + columnBytes + this.#nameIds.byteLength + this.#table.byteLength
  }

  /** Size of all names and values. */
  get textBytes(): number {
    return this.#usedBytes - this.#deadBytes
  }

  /** The id of the pair in bytes[from, to). Adds the pair if it is new. */
  intern(bytes: Uint8Array, from: number, to: number): number {
    const hash = hashBytes(bytes, from, to)
    const mask = this.#table.length - 1
    for (let slot = hash & mask; this.#table[slot] !== 0; slot = (slot + 1) & mask) {
      const pair = this.#table[slot]! - 1
      if (this.#hashes[pair] === hash && this.#equalsBytes(pair, bytes, from, to)) return pair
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
    for (let slot = hash & mask; this.#table[slot] !== 0; slot = (slot + 1) & mask) {
      const pair = this.#table[slot]! - 1
      if (this.#hashes[pair] === hash && this.#equalsBytes(pair, bytes, from, to)) return pair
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
      value = utf8Text(this.#arena.subarray(this.#valueOffset(pair), this.#starts[pair]! + this.#lengths[pair]!))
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
  #valueOffset(pair: number): number {
    const arena = this.#arena
    const nameId = this.#nameIds[pair]!
    let offset = this.#starts[pair]! + this.#names[nameId]!.bytes
    while (arena[offset]! >= oneByteLimit) offset++
    return offset + 1
  }

  /** Orders pairs by name, then by value, without making strings. */
  compare(a: number, b: number): number {
    if (this.#nameIds[a] !== this.#nameIds[b]) return compareText(this.name(a), this.name(b))
    const i = this.#valueOffset(a)
    const j = this.#valueOffset(b)
    const lengthA = this.#starts[a]! + this.#lengths[a]! - i
    const lengthB = this.#starts[b]! + this.#lengths[b]! - j
    const prefixLength = commonPrefix(this.#view, i, this.#view, j, Math.min(lengthA, lengthB))
    if (prefixLength === lengthA || prefixLength === lengthB) return lengthA - lengthB
    return this.#arena[i + prefixLength]! - this.#arena[j + prefixLength]!
  }

  /** Size of the pair in a label set of Prometheus. */
  prometheusBytes(pair: number): number {
    const start = this.#starts[pair]!
    const length = this.#lengths[pair]!
    if (length < oneByteLimit) return length
    const reader = new ByteReader(this.#arena, start, start + length)
    const nameLength = reader.raw(reader.uvarint()).length
    const valueLength = reader.uvarint()
    return prometheusTextBytes(nameLength) + prometheusTextBytes(valueLength)
  }

  /** A hash of 53 bits that is the same on every thread and node. */
  fingerprint(pair: number): number {
    const start = this.#starts[pair]!
    const high21Bits = hashBytes(this.#arena, start, start + this.#lengths[pair]!, fingerprintSeed) >>> 11
    return high21Bits * 2 ** 32 + this.#hashes[pair]!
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
    const nameStart = this.#starts[pair]! + 1
    const end = nameStart - 1 + this.#lengths[pair]!
    const nameLength = arena[nameStart - 1]!
    const valueStart = nameStart + nameLength + 1

    // Fast path: nearly all pairs have lengths of one byte, and need no escaping. The copy stops at a byte that does.
    // `into.at` moves only if the whole pair was copied, so otherwise the last three lines overwrite the attempt
    if (nameLength < oneByteLimit && arena[valueStart - 1]! < oneByteLimit) {
      into.room(end - nameStart + jsonPunctuationBytes)
      const { bytes } = into
      let offset = into.at
      bytes[offset++] = quote
      let i = nameStart
      for (; i < valueStart - 1; i++) {
        const byte = arena[i]!
        if (byte < space || byte === quote || byte === backslash) break
        bytes[offset++] = byte
      }
      if (i === valueStart - 1) {
        bytes[offset++] = quote
        bytes[offset++] = colon
        bytes[offset++] = quote
        for (i = valueStart; i < end; i++) {
          const byte = arena[i]!
          if (byte < space || byte === quote || byte === backslash) break
          bytes[offset++] = byte
        }
        if (i === end) {
          bytes[offset++] = quote
          into.at = offset
          return
        }
      }
    }

    into.string(this.name(pair))
    into.byte(colon)
    into.string(this.value(pair))
  }

  /** The length of a pair's canonical bytes. */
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
  #equalsBytes(pair: number, bytes: Uint8Array, from: number, to: number): boolean {
    const start = this.#starts[pair]!
    if (this.#lengths[pair] !== to - from) return false
    const arena = this.#arena
    for (let i = from, j = start; i < to; i++, j++) if (bytes[i] !== arena[j]) return false
    return true
  }

  #add(hash: number, bytes: Uint8Array, from: number, to: number): number {
    const length = to - from
    if (this.#usedBytes + length > this.#arena.length) this.#compact(length)

    let pair = this.#freeLink - 1
    if (pair >= 0) this.#freeLink = this.#hashes[pair]!
    else pair = this.count++
    this.size++
    if (pair >= this.#hashes.length) {
      this.#starts = lengthen(this.#starts, pair * 2)
      this.#lengths = lengthen(this.#lengths, pair * 2)
      this.#hashes = lengthen(this.#hashes, pair * 2)
      this.#nameIds = lengthen(this.#nameIds, pair * 2)
    }

    this.#arena.set(bytes.subarray(from, to), this.#usedBytes)
    this.#starts[pair] = this.#usedBytes
    this.#lengths[pair] = length
    this.#usedBytes += length
    this.#hashes[pair] = hash
    const nameId = this.#internName(pair, bytes, from, to)
    this.#nameIds[pair] = nameId
    this.#names[nameId]!.pairs.push(pair)

    // The table stays at most half full
    if (this.count * 2 > this.#table.length) this.#rehash(this.#table.length * 2)
    else this.#insertIntoTable(pair)
    return pair
  }

  /** The id of a new pair's name. Adds the name if it is new. */
  #internName(pair: number, bytes: Uint8Array, from: number, to: number): number {
    const length = bytes[from]!
    // Fast path: compares the name, with its length, to that of a recent pair
    if (length < oneByteLimit) {
      const firstByte = bytes[from + 1]!
      const lastByte = bytes[from + length]!
      const slot = (length * 31 + firstByte * 7 + lastByte) & (recentSlots - 1)
      const recentPair = this.#recentPairs[slot]! - 1
      if (recentPair >= 0 && length < this.#lengths[recentPair]!) {
        const arena = this.#arena
        const start = this.#starts[recentPair]!
        let i = 0
        while (i <= length && bytes[from + i] === arena[start + i]) i++
        if (i > length) return this.#nameIds[recentPair]!
      }
      this.#recentPairs[slot] = pair + 1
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
    const affectedNameIds = new Set<number>()
    // The cached ids may soon belong to other pairs
    this.#recentPairs.fill(0)
    for (const pair of pairs) {
      assert(this.#lengths[pair] !== 0, `label pair ${pair} is given back twice`)
      this.#deadBytes += this.#lengths[pair]!
      this.#lengths[pair] = 0
      if (this.#values[pair] !== undefined) this.#values[pair] = undefined
      this.#hashes[pair] = this.#freeLink
      this.#freeLink = pair + 1
      this.size--
      affectedNameIds.add(this.#nameIds[pair]!)
    }

    // Removes the freed ids from the lists of their names, and frees the names that have no pair left
    for (const id of affectedNameIds) {
      const entry = this.#names[id]!
      let remaining = 0
      for (const pair of entry.pairs) if (this.#lengths[pair] !== 0) entry.pairs[remaining++] = pair
      entry.pairs.length = remaining
      if (remaining > 0) continue
      this.#nameIndex.delete(entry.name)
      this.#freeNames.push(id)
    }

    this.#rehash(this.#table.length)
    const isMostlyDead = this.#deadBytes * 2 > this.#usedBytes
    if (this.#deadBytes > deadBytesMin && isMostlyDead) this.#compact()
  }

  /** Moves the pairs to a new arena with room to grow, without the gaps that removed ones have left. */
  #compact(moreBytes = 0): void {
    const bytesMin = (this.textBytes + moreBytes) * arenaHeadroom + 1
    const arena = new Uint8Array(2 ** Math.ceil(Math.log2(bytesMin)))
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
    this.#usedBytes = used
    this.#deadBytes = 0
  }

  /** Enters a pair in the hash table. */
  #insertIntoTable(pair: number): void {
    const mask = this.#table.length - 1
    let slot = this.#hashes[pair]! & mask
    while (this.#table[slot] !== 0) slot = (slot + 1) & mask
    this.#table[slot] = pair + 1
  }

  #rehash(size: number): void {
    this.#table = size === this.#table.length ? this.#table.fill(0) : new Uint32Array(size)
    for (let pair = 0; pair < this.count; pair++) if (this.#lengths[pair] !== 0) this.#insertIntoTable(pair)
  }
}
