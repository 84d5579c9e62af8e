// A series' cap is the newest time that one query may see of it. Caps hide appends that not all shards have applied
// yet, so that the query sees each scrape whole or not at all.
//
// Every query builds its caps anew, and a large scrape or a slow disk affects most series, so a Map would be too slow
// and too large. The series of a target mostly have adjacent numbers. So the caps are kept in pages of 64 adjacent
// series, which take at most 8 bytes for each series of the head.
import { lengthen } from '../../../core/base/grow-column.ts'

const pageBits = 6
const pageLength = 1 << pageBits
const indexMask = pageLength - 1
const initialPages = 4
/** All pages without caps share the first page of `#times`, which has only Infinity. */
const sharedPageStart = 0

export class SeriesCaps {
  /** By page: its start in `#times`. */
  readonly #starts: Uint32Array
  #times = new Float64Array(initialPages * pageLength).fill(Infinity)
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
    const start = this.#starts[series >> pageBits] ?? sharedPageStart
    return this.#times[start + (series & indexMask)]!
  }

  set(series: number, timeMs: number): void {
    this.hiddenFromMs = Math.min(this.hiddenFromMs, timeMs)
    const page = series >> pageBits
    let start = this.#starts[page] ?? sharedPageStart
    if (start === sharedPageStart) {
      start = this.#addPage()
      this.#starts[page] = start
    }
    this.#times[start + (series & indexMask)] = timeMs
  }

  #addPage(): number {
    const start = this.#end
    this.#end += pageLength
    if (start === this.#times.length) {
      // Room for all pages, and for the shared one
      const lengthMax = (this.#starts.length + 1) * pageLength
      this.#times = lengthen(this.#times, Math.min(2 * start, lengthMax))
      this.#times.fill(Infinity, start)
    }
    return start
  }
}
