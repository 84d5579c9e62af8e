// Finds a series by the hash of its labels, with open addressing: a slot has a series + 1, or 0, and collisions use the
// next free slot.
//
// A series' labels are given as pairs: the ids of its label names with their values.
import { firstCapacity } from '../../../core/base/grow-column.ts'
import type { LabelLists } from './label-lists.ts'

type SeriesColumns = Readonly<{ hashes: Uint32Array; labelLists: LabelLists; shards: ArrayLike<number> }>

const anyShard = -1
const emptySlot = 0

export class SeriesTable {
  #slots = new Uint32Array(firstCapacity)

  get byteLength(): number {
    return this.#slots.byteLength
  }

  /**
   * The series with this hash and these pairs; −1 if there is none.
   * @param shard limits the search to one shard, because a shard that has yet to split has the same series as its
   * child.
   */
  find(
    hash: number,
    pairs: readonly number[],
    { hashes, labelLists, shards }: SeriesColumns,
    shard = anyShard,
  ): number {
    const slots = this.#slots
    const mask = slots.length - 1
    for (let slot = hash & mask; slots[slot] !== emptySlot; slot = (slot + 1) & mask) {
      const series = slots[slot]! - 1
      const hasSameLabels = hashes[series] === hash && labelLists.equals(series, pairs)
      if (!hasSameLabels) continue
      if (shard === anyShard || shards[series] === shard) return series
    }
    return -1
  }

  /** False if this number of series would fill more than half of the table. Then it must be rebuilt. */
  hasRoomFor(series: number): boolean {
    return series * 2 <= this.#slots.length
  }

  add(series: number, hash: number): void {
    const slots = this.#slots
    const mask = slots.length - 1
    let slot = hash & mask
    while (slots[slot] !== emptySlot) slot = (slot + 1) & mask
    slots[slot] = series + 1
  }

  /**
   * Rebuilds the table from all living series, with room for twice `live` series. The table never shrinks. `count` is
   * the length of the columns, which also have entries of removed series.
   */
  rebuild(live: number, count: number, alive: Uint8Array, hashes: Uint32Array): void {
    if (this.hasRoomFor(live + 1)) this.#slots.fill(emptySlot)
    else {
      const slotsMin = (live + 1) * 2
      this.#slots = new Uint32Array(2 ** Math.ceil(Math.log2(slotsMin)))
    }
    for (let series = 0; series < count; series++) if (alive[series] === 1) this.add(series, hashes[series]!)
  }
}
