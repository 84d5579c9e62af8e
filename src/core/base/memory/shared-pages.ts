// Pages of shared memory that one thread fills and another reads. They are reused, so that responses pass between
// threads without copies and without work for the garbage collector.
//
//   page  SharedArrayBuffer   ┌ state <i32>: 0 free, 1 in use │ … │ data from byte 64 ┐
//
// The owner takes and fills pages. Any thread that has finished reading a page sets its state to free.
import { threadCaches } from './thread-caches.ts'

const headerBytes = 64
export const sharedPageBytes = 256 << 10

/** `state` has one element, which is `free` or `inUse`. */
type Page = Readonly<{ state: Int32Array; data: Uint8Array }>

const free = 0
const inUse = 1

const stateView = (memory: SharedArrayBuffer): Int32Array => new Int32Array(memory, 0, 1)
const isFree = (page: Page): boolean => Atomics.load(page.state, 0) === free

export class SharedPages {
  readonly #pagesMax: number
  #pages: Page[] = []
  /** The index in `#pages` at which the search for a free page continues. */
  #searchIndex = 0
  /** The largest number of pages that were in use at the same time since the last `trim`. */
  #peakInUse = 0

  readonly #onTake: () => void

  /**
   * @param pagesMax number of pages that are kept, if the budget allows. While all are in use, `take` returns ordinary
   * memory.
   * @param onTake called for every page that is taken.
   */
  constructor(pagesMax: number, onTake = (): void => {}) {
    this.#pagesMax = pagesMax
    this.#onTake = onTake
  }

  get count(): number {
    return this.#pages.length
  }

  /** Gives a page to fill: a view of shared memory, or an ordinary array while all pages are in use. */
  take(): Uint8Array {
    this.#onTake()
    const pages = this.#pages
    for (let i = 0; i < pages.length; i++) {
      if (this.#searchIndex >= pages.length) this.#searchIndex = 0
      const page = pages[this.#searchIndex++]!
      if (!isFree(page)) continue
      Atomics.store(page.state, 0, inUse)
      this.#peakInUse = Math.max(this.#peakInUse, this.#countInUse())
      return page.data
    }

    // All pages are in use
    this.#peakInUse = pages.length
    const allowedPages = Math.min(this.#pagesMax, threadCaches.spareBytesMax / sharedPageBytes)
    if (pages.length >= allowedPages) return new Uint8Array(sharedPageBytes)

    const memory = new SharedArrayBuffer(headerBytes + sharedPageBytes)
    const page = { state: stateView(memory), data: new Uint8Array(memory, headerBytes) }
    page.state[0] = inUse
    pages.push(page)
    this.#peakInUse = pages.length
    return page.data
  }

  /** Frees pages that were not needed since the last call. */
  trim(): void {
    let pagesToDrop = this.#pages.length - this.#peakInUse
    const remainingPages: Page[] = []
    for (const page of this.#pages) {
      if (pagesToDrop > 0 && isFree(page)) pagesToDrop--
      else remainingPages.push(page)
    }
    this.#pages = remainingPages
    this.#peakInUse = this.#countInUse()
  }

  #countInUse(): number {
    let count = 0
    for (const page of this.#pages) if (!isFree(page)) count++
    return count
  }
}

/** Releases the pages of these views. Ignores arrays that are not views of pages. */
export function releasePages(parts: readonly Uint8Array[]): void {
  for (const { buffer } of parts) if (buffer instanceof SharedArrayBuffer) Atomics.store(stateView(buffer), 0, free)
}
