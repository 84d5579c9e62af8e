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

/** A list is the index of its first entry. Index 0 is not used, and ends a list. */
export class LateLists {
  #times = new Float64Array(0)
  /** Two words for each entry: the lower and the upper half of its value. */
  #bits = new Uint32Array(0)
  /** The next older entry of the same list. */
  #next = new Uint32Array(0)
  readonly #histograms = new Map<number, Histogram>()
  /** The first entry that was never used. */
  #end = 1
  /** The start of the list of released entries; 0 if there is none. */
  #free = 0
  /** The number of entries in use. When it falls to 0, the columns are freed. */
  #live = 0
  readonly #columns = new SampleColumns()

  /** Whether a list has a sample in the closed range. */
  has(list: number, startMs: number, endMs: number): boolean {
    while (list !== 0 && this.#times[list]! > endMs) list = this.#next[list]!
    return list !== 0 && this.#times[list]! >= startMs
  }

  /** Returns the list with the new sample. Its first entry may have changed. */
  insert(list: number, time: number, { high, low, histogram }: LateValue): number {
    const entry = this.#allocate()
    this.#times[entry] = time
    this.#bits[entry * 2] = low
    this.#bits[entry * 2 + 1] = high
    // `unpooled` copies the buckets out of memory that is going to be reused
    if (histogram !== null) this.#histograms.set(entry, unpooled(histogram))
    let newer = 0
    let older = list
    for (; older !== 0 && this.#times[older]! > time; older = this.#next[older]!) newer = older
    this.#next[entry] = older
    if (newer === 0) return entry
    this.#next[newer] = entry
    return list
  }

  #allocate(): number {
    this.#live++
    const entry = this.#free || this.#end++
    if (entry === this.#free) this.#free = this.#next[entry]!
    else if (entry >= this.#next.length) this.#grow(Math.ceil(entry * 1.25) + 64)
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
    this.#push(list, this.#columns)
    return this.#columns
  }

  /** The recursion is shallow, because lists have at most 32 entries. */
  #push(entry: number, into: SampleColumns): void {
    if (entry === 0) return
    this.#push(this.#next[entry]!, into)
    const histogram = this.#histograms.get(entry) ?? null
    // Readers find a histogram's staleness marker in the column of values
    into.push(this.#times[entry]!, histogram?.sum ?? 0, histogram)
    if (histogram !== null) return
    into.bits[into.length * 2 - 2] = this.#bits[entry * 2]!
    into.bits[into.length * 2 - 1] = this.#bits[entry * 2 + 1]!
  }

  release(list: number): void {
    for (let entry = list, next = 0; entry !== 0; entry = next) {
      next = this.#next[entry]!
      this.#histograms.delete(entry)
      this.#next[entry] = this.#free
      this.#free = entry
      this.#live--
    }
    if (this.#live > 0) return
    this.#times = new Float64Array(0)
    this.#bits = new Uint32Array(0)
    this.#next = new Uint32Array(0)
    this.#end = 1
    this.#free = 0
  }
}
