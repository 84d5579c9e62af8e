// The label set of every series as a list of pair ids, in order of their names.
//
//   pages   Uint32Array: [count, pair id…] per series, none across two pages        at   Uint32Array[series]: page << 16 | entry
//
// A pair is a label name with a value (label-pairs.ts). A place is where a list begins: page << 16 | entry.
import { assert } from '../../../core/base/assert.ts'
import { firstCapacity, lengthen } from '../../../core/base/grow-column.ts'

const pageBits = 16
/**
 * Entries of the first page that are used. They are so few that the second page begins before V8 optimizes the
 * functions here (see firstCapacity); memory that is never written costs nothing.
 */
const firstPageEntries = 256
/** A series cannot have more pairs than this. */
export const labelPageEntries = 1 << pageBits
const inPage = labelPageEntries - 1

export class LabelLists {
  /** The place of each series' list. */
  #at = new Uint32Array(firstCapacity)
  readonly #pages: Uint32Array[] = []
  /** The first free entry of the newest page. It begins as full, so that the first list adds a page. */
  #used = labelPageEntries
  /**
   * By number of pairs, the start of a linked list of free places: a place + 1, or 0 if there is none. The last entry
   * of a free place has the link to the next one.
   */
  readonly #free: number[] = []

  /** Number of labels of all series together. */
  total = 0

  get byteLength(): number {
    return this.#pages.length * labelPageEntries * 4
  }

  /** Makes room for this number of series. */
  grow(series: number): void {
    this.#at = lengthen(this.#at, series)
  }

  /** The page with the list of a series: the number of pairs, then the pairs. */
  page(series: number): Uint32Array {
    return this.#pages[this.#at[series]! >>> pageBits]!
  }
  /** The index of the series' list in its page. */
  start(series: number): number {
    return this.#at[series]! & inPage
  }

  equals(series: number, pairs: readonly number[]): boolean {
    const at = this.#at[series]!
    const page = this.#pages[at >>> pageBits]!
    const start = at & inPage
    if (page[start] !== pairs.length) return false
    for (let k = 0; k < pairs.length; k++) if (page[start + 1 + k] !== pairs[k]) return false
    return true
  }

  set(series: number, pairs: readonly number[]): void {
    const place = this.#place(pairs.length)
    const page = this.#pages[place >>> pageBits]!
    let at = place & inPage
    page[at++] = pairs.length
    this.total += pairs.length
    for (const pair of pairs) page[at++] = pair
    this.#at[series] = place
  }

  /** Frees the list of a removed series. */
  release(series: number): void {
    const at = this.#at[series]!
    const count = this.#pages[at >>> pageBits]![at & inPage]!
    this.total -= count
    this.#pages[at >>> pageBits]![(at & inPage) + count] = this.#free[count] ?? 0
    this.#free[count] = at + 1
  }

  /**
   * Sets the lists of `n` series, beginning with `first`.
   * @param lists for each series, the number of its pairs and their indexes in `pairs`.
   */
  setAll(first: number, n: number, lists: Uint32Array, pairs: Uint32Array): void {
    const places = this.#at
    let page = this.#pages.at(-1) ?? new Uint32Array(0)
    let at = this.#used
    for (let i = 0, from = 0; i < n; i++) {
      const count = lists[from++]!
      const end = from + count
      if (at + count >= labelPageEntries) {
        page = new Uint32Array(labelPageEntries)
        this.#pages.push(page)
        at = 0
      }
      places[first + i] = ((this.#pages.length - 1) << pageBits) | at
      page[at++] = count
      while (from < end) page[at++] = pairs[lists[from++]!]!
    }
    this.#used = at
    this.total += lists.length - n
  }

  /** Finds room for a count and this many pairs. */
  #place(count: number): number {
    const free = (this.#free[count] ?? 0) - 1
    if (free >= 0) {
      this.#free[count] = this.#pages[free >>> pageBits]![(free & inPage) + count]!
      return free
    }
    if (this.#used + count + 1 > labelPageEntries) {
      assert(count < labelPageEntries, `a series has ${count} labels`)
      this.#pages.push(new Uint32Array(labelPageEntries))
      this.#used = this.#pages.length === 1 ? labelPageEntries - Math.max(firstPageEntries, count + 1) : 0
    }
    const place = (this.#pages.length - 1) * labelPageEntries + this.#used
    this.#used += count + 1
    return place
  }
}
