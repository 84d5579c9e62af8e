// A record has floats and native histograms apart, but the samples of one series have to be appended in the order of their times: a histogram series
// ends with a float, its staleness marker, and a histogram that is appended after the marker would be refused.

type Timed = Readonly<{ timeMs: number }>

/** The histograms of a batch that are still to be appended while its floats are walked through. */
export class HistogramOrder {
  readonly #histograms: readonly Timed[]
  /** By series, the place of the next histogram. */
  readonly #next = new Map<number, number>()
  /** By place, the place of the same series' next histogram, or −1. */
  readonly #following: Int32Array
  readonly #taken: Uint8Array

  /** @param seriesOf returns a number for the series of a histogram. */
  constructor(histograms: readonly Timed[], seriesOf: (place: number) => number) {
    this.#histograms = histograms
    this.#following = new Int32Array(histograms.length)
    this.#taken = new Uint8Array(histograms.length)
    for (let place = histograms.length - 1; place >= 0; place--) {
      const series = seriesOf(place)
      this.#following[place] = this.#next.get(series) ?? -1
      this.#next.set(series, place)
    }
  }

  /** Calls `each` with the place of every histogram of a series that is older than its float at `timeMs`. */
  before(series: number, timeMs: number, each: (place: number) => void): void {
    let place = this.#next.get(series)
    if (place === undefined) return
    while (place >= 0 && this.#histograms[place]!.timeMs < timeMs) {
      this.#taken[place] = 1
      each(place)
      place = this.#following[place]!
    }
    if (place < 0) this.#next.delete(series)
    else this.#next.set(series, place)
  }

  /** Calls `each` with the places of all remaining histograms, in order. */
  rest(each: (place: number) => void): void {
    for (let place = 0; place < this.#taken.length; place++) if (this.#taken[place] === 0) each(place)
  }
}
