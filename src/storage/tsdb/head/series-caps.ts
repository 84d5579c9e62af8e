// The newest time that one query may see, for the series that have hidden samples. Every query builds these anew, and a
// large scrape or a slow disk affects most series, so a Map would be too slow and too large. The series of a target
// mostly have adjacent numbers. So the times are kept in pages, which take at most 8 bytes for each series of the head.
//
// That time is the series' cap. It hides appends that not all shards have applied yet, so that the query sees each
// scrape whole or not at all.
import { lengthen } from '../../../core/base/grow-column.ts'

const pageBits = 6
const pageLength = 1 << pageBits

export class SeriesCaps {
  /** By page: its start in `#times`. Pages without caps share the first one, which never changes. */
  readonly #starts: Uint32Array
  #times = new Float64Array(4 * pageLength).fill(Infinity)
  /** The start of the next new page in `#times`. */
  #end = pageLength
  /** No sample before this time is hidden. */
  hiddenFromMs = Infinity

  /** @param seriesEnd only series below this number can get a cap. */
  constructor(seriesEnd: number) {
    this.#starts = new Uint32Array(Math.ceil(seriesEnd / pageLength))
  }

  /** Infinity for a series without a cap. */
  get(series: number): number {
    return this.#times[(this.#starts[series >> pageBits] ?? 0) + (series & (pageLength - 1))]!
  }

  set(series: number, timeMs: number): void {
    this.hiddenFromMs = Math.min(this.hiddenFromMs, timeMs)
    // A start of 0 is the shared page, so this page of series needs one of its own first
    const start = (this.#starts[series >> pageBits] ||= this.#addPage())
    this.#times[start + (series & (pageLength - 1))] = timeMs
  }

  #addPage(): number {
    const start = this.#end
    this.#end += pageLength
    if (start === this.#times.length)
      this.#times = lengthen(this.#times, Math.min(2 * start, (this.#starts.length + 1) * pageLength)).fill(
        Infinity,
        start,
      )
    return start
  }
}
