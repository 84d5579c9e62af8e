// Interleaves the floats and native histograms of a batch, which are stored separately, so that each series is appended
// in time order. This matters because a histogram series ends with a float, its staleness marker, and older histograms
// would be rejected after it.

type Timed = Readonly<{ timeMs: number }>

const noIndexes = new Int32Array(0)
const endOfList = -1

/**
 * Returns the key of the group within which the samples of a ref must be in time order. A ref is a writer's number for
 * a series.
 * @param series a non-negative number for the ref's series. One series has several refs in a record if its line in the
 * exposition has changed between two scrapes, and their samples are ordered together.
 * @param replicas by ref: which server of an HA pair has sent the series; 0 if it is not from a pair.
 */
export function orderKey(ref: number, series: number | undefined, replicas: Uint32Array | undefined): number {
  // Each server of an HA pair is in order only on its own, so its refs are not grouped by series
  const isOrderedAlone = series === undefined || replicas?.[ref]
  // `~ref` is negative, so it differs from every `series`
  return isOrderedAlone ? ~ref : series
}

/** Tracks which histograms of a batch are still to be appended while the caller iterates over its floats. */
export class HistogramOrder {
  readonly #histograms: readonly Timed[]
  readonly #seriesOf: (index: number) => number
  readonly #oldestMs: number
  /**
   * For each series, the index of its next histogram to append. It is built only when a float is newer than some
   * histogram. That does not happen in a scrape, whose samples share one time.
   */
  #nextBySeries: Map<number, number> | null = null
  /** Linked lists: for each histogram, the index of the same series' next histogram, or `endOfList`. */
  #nextByIndex = noIndexes
  /** By index: 1 if `before` has already handed out the histogram. */
  #isVisited: Uint8Array | null = null

  /** @param seriesOf returns a number for the series of a histogram. */
  constructor(histograms: readonly Timed[], seriesOf: (index: number) => number) {
    this.#histograms = histograms
    this.#seriesOf = seriesOf
    let oldestMs = Infinity
    for (const { timeMs } of histograms) oldestMs = Math.min(oldestMs, timeMs)
    this.#oldestMs = oldestMs
  }

  /** Fills `#nextByIndex`, and returns the index of each series' first histogram. */
  #linkHistograms(): Map<number, number> {
    const firstBySeries = new Map<number, number>()
    this.#nextByIndex = new Int32Array(this.#histograms.length)
    for (let index = this.#histograms.length - 1; index >= 0; index--) {
      const series = this.#seriesOf(index)
      this.#nextByIndex[index] = firstBySeries.get(series) ?? endOfList
      firstBySeries.set(series, index)
    }
    return firstBySeries
  }

  /** Call this before appending a float at `timeMs`. It hands out the indexes of the series' older histograms. */
  before(series: number, timeMs: number, onHistogram: (index: number) => void): void {
    if (timeMs <= this.#oldestMs) return
    this.#nextBySeries ??= this.#linkHistograms()
    let index = this.#nextBySeries.get(series)
    if (index === undefined) return
    this.#isVisited ??= new Uint8Array(this.#histograms.length)
    while (index !== endOfList && this.#histograms[index]!.timeMs < timeMs) {
      this.#isVisited[index] = 1
      onHistogram(index)
      index = this.#nextByIndex[index]!
    }
    if (index === endOfList) this.#nextBySeries.delete(series)
    else this.#nextBySeries.set(series, index)
  }

  /** Call this after the last float. It hands out the indexes of all remaining histograms, in order. */
  rest(onHistogram: (index: number) => void): void {
    for (let index = 0; index < this.#histograms.length; index++) if (this.#isVisited?.[index] !== 1) onHistogram(index)
  }
}
