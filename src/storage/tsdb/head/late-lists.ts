// The late samples that are not in a chunk yet (out-of-order.ts): a linked list for each series, newest first, in
// columns that all series share. A backlog gives all series of a sender a few such samples, and columns of their own
// would take a kilobyte for each.
//
// A late sample is older than the newest one of its series.
import { growTo } from '../../../core/base/grow-column.ts'
import { unpooled } from '../../../core/model/bucket-pool.ts'
import type { Histogram } from '../../../core/model/histogram.ts'
import { SampleColumns } from '../../../core/model/samples.ts'

/** A float as bits, so that the staleness marker survives, or a histogram. */
export type LateValue = Readonly<{ high: number; low: number; histogram: Histogram | null }>

/** Index 0 is never allocated. It ends a list, and so also stands for an empty one. */
export const noEntry = 0
const firstEntry = 1
const growthFactor = 1.25
const growthEntriesMin = 64

/** An entry is an index in the columns, and a list is named by its first entry. */
export class LateLists {
  #times = new Float64Array(0)
  /** Two words for each entry: the lower and the upper half of its value. */
  #bits = new Uint32Array(0)
  /** The next older entry of the same list. */
  #next = new Uint32Array(0)
  readonly #histograms = new Map<number, Histogram>()
  /** The first entry that was never used. */
  #firstUnused = firstEntry
  /** The list of released entries. */
  #free = noEntry
  /** The number of entries in use. When it falls to 0, the columns are freed. */
  #liveEntries = 0
  readonly #columns = new SampleColumns()

  /** Whether a list has a sample in the closed range. */
  has(list: number, startMs: number, endMs: number): boolean {
    let entry = list
    while (entry !== noEntry && this.#times[entry]! > endMs) entry = this.#next[entry]!
    return entry !== noEntry && this.#times[entry]! >= startMs
  }

  /** Returns the list with the new sample. Its first entry may have changed. */
  insert(list: number, time: number, { high, low, histogram }: LateValue): number {
    const entry = this.#allocate()
    this.#times[entry] = time
    this.#bits[entry * 2] = low
    this.#bits[entry * 2 + 1] = high
    // `unpooled` copies the buckets out of memory that is going to be reused
    if (histogram !== null) this.#histograms.set(entry, unpooled(histogram))

    // Finds the two neighbours between which the entry belongs
    let newer = noEntry
    let older = list
    while (older !== noEntry && this.#times[older]! > time) {
      newer = older
      older = this.#next[older]!
    }
    this.#next[entry] = older
    if (newer === noEntry) return entry
    this.#next[newer] = entry
    return list
  }

  #allocate(): number {
    this.#liveEntries++
    const released = this.#free
    if (released !== noEntry) {
      this.#free = this.#next[released]!
      return released
    }

    const entry = this.#firstUnused++
    if (entry >= this.#next.length) this.#grow(Math.ceil(entry * growthFactor) + growthEntriesMin)
    return entry
  }

  #grow(capacity: number): void {
    this.#times = growTo(this.#times, capacity)
    this.#bits = growTo(this.#bits, 2 * capacity)
    this.#next = growTo(this.#next, capacity)
  }

  /** The samples of a list, oldest first. Valid until the next call. */
  read(list: number): SampleColumns {
    this.#columns.clear()
    this.#appendOldestFirst(list, this.#columns)
    return this.#columns
  }

  /** The recursion is shallow, because lists have at most 32 entries. */
  #appendOldestFirst(entry: number, into: SampleColumns): void {
    if (entry === noEntry) return
    this.#appendOldestFirst(this.#next[entry]!, into)
    const histogram = this.#histograms.get(entry) ?? null
    // Readers find a histogram's staleness marker in the column of values
    into.push(this.#times[entry]!, histogram?.sum ?? 0, histogram)
    if (histogram !== null) return
    // A float gets its value as bits, in place of the 0
    const index = into.length - 1
    into.bits[index * 2] = this.#bits[entry * 2]!
    into.bits[index * 2 + 1] = this.#bits[entry * 2 + 1]!
  }

  release(list: number): void {
    let entry = list
    while (entry !== noEntry) {
      const next = this.#next[entry]!
      this.#histograms.delete(entry)
      this.#next[entry] = this.#free
      this.#free = entry
      this.#liveEntries--
      entry = next
    }
    if (this.#liveEntries > 0) return

    this.#times = new Float64Array(0)
    this.#bits = new Uint32Array(0)
    this.#next = new Uint32Array(0)
    this.#firstUnused = firstEntry
    this.#free = noEntry
  }
}
