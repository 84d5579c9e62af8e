// Interleaves the floats and native histograms of a batch, which are stored separately, so that each series is appended
// in time order. This matters because a histogram series ends with a float, its staleness marker, and older histograms
// would be rejected after it.

type Timed = Readonly<{ timeMs: number }>

const noIndexes = new Int32Array(0)

/**
 * The number under which the entries of a ref (a writer's number for a series) are ordered. A series has several refs
 * in a record if its line has changed between two scrapes. The servers of an HA pair stay apart, because each is in
 * order only on its own. `~ref` is negative, so it differs from every `series`.
 * @param series a number from 0 on that the refs of one series share.
 * @param replicas by ref: which server of an HA pair has sent the series; 0 if it is not from a pair.
 */
export function orderKey(ref: number, series: number | undefined, replicas: Uint32Array | undefined): number {
  return series === undefined || replicas?.[ref] ? ~ref : series
}

/** Tracks which histograms of a batch are still to be appended while the caller iterates over its floats. */
export class HistogramOrder {
  readonly #histograms: readonly Timed[]
  readonly #seriesOf: (index: number) => number
  readonly #oldestMs: number
  /**
   * By series, the index of the next histogram. Null until a float is newer than some histogram, which in a scrape none
   * is.
   */
  #next: Map<number, number> | null = null
  /** By index, the index of the same series' next histogram, or −1. */
  #following = noIndexes
  /** By index: 1 if `before` has already handed out the histogram. */
  #taken: Uint8Array | null = null

  /** @param seriesOf returns a number for the series of a histogram. */
  constructor(histograms: readonly Timed[], seriesOf: (index: number) => number) {
    this.#histograms = histograms
    this.#seriesOf = seriesOf
    let oldestMs = Infinity
    for (const { timeMs } of histograms) oldestMs = Math.min(oldestMs, timeMs)
    this.#oldestMs = oldestMs
  }

  /** Fills `#following`, and returns the index of each series' first histogram. */
  #link(): Map<number, number> {
    const next = new Map<number, number>()
    this.#following = new Int32Array(this.#histograms.length)
    for (let index = this.#histograms.length - 1; index >= 0; index--) {
      const series = this.#seriesOf(index)
      this.#following[index] = next.get(series) ?? -1
      next.set(series, index)
    }
    return next
  }

  /** Calls `each` with the index of every histogram of a series that is older than its float at `timeMs`. */
  before(series: number, timeMs: number, each: (index: number) => void): void {
    if (timeMs <= this.#oldestMs) return
    this.#next ??= this.#link()
    let position = this.#next.get(series)
    if (position === undefined) return
    this.#taken ??= new Uint8Array(this.#histograms.length)
    while (position >= 0 && this.#histograms[position]!.timeMs < timeMs) {
      this.#taken[position] = 1
      each(position)
      position = this.#following[position]!
    }
    if (position < 0) this.#next.delete(series)
    else this.#next.set(series, position)
  }

  /** Calls `each` with the indexes of all remaining histograms, in order. */
  rest(each: (index: number) => void): void {
    for (let index = 0; index < this.#histograms.length; index++) if (this.#taken?.[index] !== 1) each(index)
  }
}
