// Interleaves the floats and native histograms of a batch, which are stored separately, so that each series is appended in time order. This
// matters because a histogram series ends with a float, its staleness marker, and older histograms would be rejected after it.

type Timed = Readonly<{ timeMs: number }>

/** Tracks which histograms of a batch are still to be appended while the caller iterates over its floats. */
export class HistogramOrder {
  readonly #histograms: readonly Timed[]
  /** By series, the index of the next histogram. */
  readonly #next = new Map<number, number>()
  /** By index, the index of the same series' next histogram, or −1. */
  readonly #following: Int32Array
  readonly #taken: Uint8Array

  /** @param seriesOf returns a number for the series of a histogram. */
  constructor(histograms: readonly Timed[], seriesOf: (index: number) => number) {
    this.#histograms = histograms
    this.#following = new Int32Array(histograms.length)
    this.#taken = new Uint8Array(histograms.length)
    for (let index = histograms.length - 1; index >= 0; index--) {
      const series = seriesOf(index)
      this.#following[index] = this.#next.get(series) ?? -1
      this.#next.set(series, index)
    }
  }

  /** Calls `each` with the index of every histogram of a series that is older than its float at `timeMs`. */
  before(series: number, timeMs: number, each: (index: number) => void): void {
    let position = this.#next.get(series)
    if (position === undefined) return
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
    for (let index = 0; index < this.#taken.length; index++) if (this.#taken[index] === 0) each(index)
  }
}
