// The series of one target in columns, found by their fingerprints. Targets expose their series in the same order each
// time, so the row after the last one found is tried before the hash table.
import { firstCapacity, growTo } from '../../core/base/grow-column.ts'
import type { SeriesHandle } from '../../core/model/appender.ts'
import type { Fingerprint } from '../../../protocols/exposition/fingerprint.ts'

/** The slot of a fingerprint mixes its high half with the low half, shifted by this many bits. */
const lowHalfShift = 11

export class KeyedSeries<Extra> {
  length = 0
  handles = new Uint32Array(firstCapacity)
  /** Bits whose meaning the caller defines. */
  flags = new Uint8Array(firstCapacity)
  /** State that only some features need. Either empty, or with an entry for each row. */
  readonly extras: Extra[] = []
  /** The two halves of each row's fingerprint. */
  #highs = new Int32Array(firstCapacity)
  #lows = new Int32Array(firstCapacity)
  /** A hash table with linear probing. Each slot holds a row plus one, so that 0 means empty. */
  #table = new Uint32Array(firstCapacity * 2)
  /** The row after the last one found. */
  #expectedRow = 0

  /** Half of the row's fingerprint. */
  hashOf(row: number): number {
    return this.#lows[row]! >>> 0
  }

  /** The row of a series; −1 if it has none. */
  find({ high, low }: Fingerprint): number {
    let row = this.#expectedRow
    const isExpected = row < this.length && this.#lows[row] === low && this.#highs[row] === high
    if (!isExpected) row = this.#table[this.#findSlot(high, low)]! - 1
    if (row >= 0) this.#expectedRow = row + 1
    return row
  }

  /** Adds a series that has no row, after all others. */
  add({ high, low }: Fingerprint, handle: SeriesHandle, flags: number): number {
    if (this.length === this.handles.length) this.#resize(this.length * 2)
    const row = this.length++
    this.#highs[row] = high
    this.#lows[row] = low
    this.handles[row] = handle
    this.flags[row] = flags
    this.#table[this.#findSlot(high, low)] = row + 1
    return row
  }

  /** Removes the rows for which `isKept` is false, and renumbers the rest. */
  retain(isKept: (row: number) => boolean): void {
    const { handles, flags, extras } = this
    let length = 0
    for (let row = 0; row < this.length; row++) {
      if (!isKept(row)) continue
      this.#highs[length] = this.#highs[row]!
      this.#lows[length] = this.#lows[row]!
      handles[length] = handles[row]!
      flags[length] = flags[row]!
      if (extras.length > 0) extras[length] = extras[row]!
      length++
    }
    if (length === this.length) return

    this.length = length
    if (extras.length > 0) extras.length = length

    // Shrinks the columns until at least a quarter of them is used.
    let capacity = handles.length
    while (capacity > Math.max(firstCapacity, length * 4)) capacity /= 2
    if (capacity < handles.length) this.#resize(capacity)
    else this.#rebuildTable()
  }

  /** The slot with this fingerprint, or the empty one where it belongs. */
  #findSlot(high: number, low: number): number {
    const table = this.#table
    const mask = table.length - 1
    const firstSlot = (high ^ (low >>> lowHalfShift)) & mask
    for (let slot = firstSlot; ; slot = (slot + 1) & mask) {
      const row = table[slot]! - 1
      if (row < 0) return slot
      if (this.#lows[row] === low && this.#highs[row] === high) return slot
    }
  }

  /** @param capacity a power of two. */
  #resize(capacity: number): void {
    const { length } = this
    this.#highs = growTo(this.#highs.subarray(0, length), capacity)
    this.#lows = growTo(this.#lows.subarray(0, length), capacity)
    this.handles = growTo(this.handles.subarray(0, length), capacity)
    this.flags = growTo(this.flags.subarray(0, length), capacity)
    this.#table = new Uint32Array(capacity * 2)
    this.#rebuildTable()
  }

  #rebuildTable(): void {
    this.#table.fill(0)
    for (let row = 0; row < this.length; row++) {
      const slot = this.#findSlot(this.#highs[row]!, this.#lows[row]!)
      this.#table[slot] = row + 1
    }
  }
}
