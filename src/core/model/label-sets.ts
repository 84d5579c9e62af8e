// Stores distinct label sets as ids in one column. They are compared as numbers, so a million label sets need no
// strings of their own. An id is the number that `LabelIds` has given to a label's name or value.
import { growTo } from '../base/grow-column.ts'
import { IdList, LabelIds } from './label-ids.ts'
import { type Labels, labelValue } from './labels.ts'

export class LabelSets {
  /** Number of sets, which are numbered from 0. */
  count = 0
  readonly #ids: LabelIds
  /**
   * The ids of all sets, one set after the other. The arrays begin small, because V8 allocates those of up to 64 bytes
   * in its own heap, many times faster than longer ones.
   */
  #column = new Uint32Array(16)
  /** Start of the ids of each set, and the end of the last one. */
  #starts = new Uint32Array(9)
  #hashes = new Uint32Array(8)
  /** A hash table with open addressing. An entry is the number of a set plus 1, or 0 if it is free. */
  #table = new Uint32Array(16)

  constructor(ids: LabelIds) {
    this.#ids = ids
  }

  /** Excludes the texts, which `LabelIds` counts. */
  get sizeBytes(): number {
    return this.#column.byteLength + this.#starts.byteLength + this.#hashes.byteLength + this.#table.byteLength
  }

  /**
   * Returns the number of a label set, and adds the set if it is new. In this case, the number is the previous `count`.
   */
  add(list: IdList): number {
    const existing = this.find(list)
    if (existing !== -1) return existing

    const { ids, length } = list
    const set = this.count++
    const start = this.#starts[set]!
    if (start + length > this.#column.length)
      this.#column = growTo(this.#column, Math.max(start + length, this.#column.length * 2))
    for (let i = 0; i < length; i++) this.#column[start + i] = ids[i]!

    if (set >= this.#hashes.length) {
      this.#hashes = growTo(this.#hashes, set * 2)
      this.#starts = growTo(this.#starts, set * 2 + 1)
    }
    this.#starts[set + 1] = start + length
    this.#hashes[set] = hashOf(list)

    // Keeps the table at most half full
    if (this.count * 2 > this.#table.length) this.#rehash(this.#table.length * 2)
    else this.#insertInTable(set)
    return set
  }

  /** The number of a label set; −1 if it is unknown. */
  find(list: IdList): number {
    const hash = hashOf(list)
    const mask = this.#table.length - 1
    let slot = hash & mask
    for (;;) {
      const entry = this.#table[slot]!
      if (entry === 0) return -1
      const set = entry - 1
      if (this.#hashes[set] === hash && this.#equals(set, list)) return set
      slot = (slot + 1) & mask
    }
  }

  /** The ids of a set, as a view. */
  idsOf(set: number): Uint32Array {
    return this.#column.subarray(this.#starts[set]!, this.#starts[set + 1]!)
  }

  labels(set: number): Labels {
    const start = this.#starts[set]!
    const end = this.#starts[set + 1]!
    const out = new Array<string>(end - start)
    for (let i = start; i < end; i++) out[i - start] = this.#ids.text(this.#column[i]!)
    return out
  }

  #equals(set: number, { ids, length }: IdList): boolean {
    const start = this.#starts[set]!
    if (this.#starts[set + 1]! - start !== length) return false
    for (let i = 0; i < length; i++) if (this.#column[start + i] !== ids[i]) return false
    return true
  }

  #insertInTable(set: number): void {
    const mask = this.#table.length - 1
    let slot = this.#hashes[set]! & mask
    while (this.#table[slot] !== 0) slot = (slot + 1) & mask
    this.#table[slot] = set + 1
  }

  #rehash(size: number): void {
    this.#table = new Uint32Array(size)
    for (let set = 0; set < this.count; set++) this.#insertInTable(set)
  }
}

/**
 * Numbers label sets from 0, in the order in which they first appear. Unlike a Map with `labelsKey`, it makes no string
 * for each set.
 */
export class LabelSetNumbers {
  readonly #ids = new LabelIds()
  readonly #sets = new LabelSets(this.#ids)
  readonly #list = new IdList()
  /** The texts of the ids in `#list`. Consecutive series share most of theirs, which then need no lookup. */
  readonly #texts: string[] = []
  readonly #reserve: ((bytes: number) => void) | undefined
  #reservedBytes = 0

  /** @param reserve gets the memory that each new set adds, and may throw. */
  constructor(reserve?: (bytes: number) => void) {
    this.#reserve = reserve
  }

  get count(): number {
    return this.#sets.count
  }

  /** The number of a label set. A new set gets the next number. */
  of(labels: Labels): number {
    this.#list.length = 0
    for (let i = 0; i < labels.length; i++) this.#push(labels[i]!)
    return this.#addCurrentList()
  }

  /**
   * Like `of`, but considers only the values of the labels in `names`. An instance must use either only `of`, or only
   * this method with always the same names.
   */
  ofValues(labels: Labels, names: readonly string[]): number {
    this.#list.length = 0
    for (let i = 0; i < names.length; i++) this.#push(labelValue(labels, names[i]!))
    return this.#addCurrentList()
  }

  #push(text: string): void {
    const list = this.#list
    const position = list.length
    // If the previous set had the same text here, its id is still in the list
    if (position < this.#texts.length && this.#texts[position] === text) list.length++
    else {
      this.#texts[position] = text
      list.push(this.#ids.of(text))
    }
  }

  #addCurrentList(): number {
    const countBefore = this.#sets.count
    const number = this.#sets.add(this.#list)
    const isNew = number === countBefore
    if (isNew && this.#reserve !== undefined) {
      const bytes = this.#ids.sizeBytes + this.#sets.sizeBytes
      this.#reserve(bytes - this.#reservedBytes)
      this.#reservedBytes = bytes
    }
    return number
  }
}

/** A multiplicative hash. Its two factors are primes of xxHash, which spread bits well. */
function hashOf({ ids, length }: IdList): number {
  let hash = length
  for (let i = 0; i < length; i++) {
    hash = Math.imul(hash ^ ids[i]!, 0x9e3779b1)
    hash ^= hash >>> 15
  }
  hash = Math.imul(hash, 0x85ebca6b)
  return (hash ^ (hash >>> 13)) >>> 0
}
