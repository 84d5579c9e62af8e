// Pages of shared memory that one thread fills and another reads. They are reused, so that responses pass between
// threads without copies and without work for the garbage collector.
//
//   page  SharedArrayBuffer   ┌ state <i32>: 0 free, 1 in use │ … │ data from byte 64 ┐
//
// The owner takes and fills pages. Any thread that has finished reading a page sets its state to free.
import { threadCaches } from './thread-caches.ts'

const headerBytes = 64
export const sharedPageBytes = 256 << 10

type Page = Readonly<{ state: Int32Array; data: Uint8Array }>

export class SharedPages {
  readonly #pagesMax: number
  #pages: Page[] = []
  /** The index in `#pages` at which the search for a free page continues. */
  #next = 0
  /** The largest number of pages that were in use at the same time since the last `trim`. */
  #peak = 0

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
      if (this.#next >= pages.length) this.#next = 0
      const page = pages[this.#next++]!
      if (Atomics.load(page.state, 0) !== 0) continue
      Atomics.store(page.state, 0, 1)
      this.#peak = Math.max(this.#peak, this.#inUse())
      return page.data
    }
    this.#peak = pages.length
    if (pages.length >= Math.min(this.#pagesMax, threadCaches.spareBytesMax / sharedPageBytes))
      return new Uint8Array(sharedPageBytes)
    const memory = new SharedArrayBuffer(headerBytes + sharedPageBytes)
    const page = { state: new Int32Array(memory, 0, 1), data: new Uint8Array(memory, headerBytes) }
    page.state[0] = 1
    pages.push(page)
    this.#peak = pages.length
    return page.data
  }

  /** Frees pages that were not needed since the last call. */
  trim(): void {
    let spare = this.#pages.length - this.#peak
    // Drops up to `spare` free pages
    this.#pages = this.#pages.filter((page) => !(spare > 0 && Atomics.load(page.state, 0) === 0 && spare-- > 0))
    this.#peak = this.#inUse()
  }

  #inUse(): number {
    let count = 0
    for (const page of this.#pages) if (Atomics.load(page.state, 0) !== 0) count++
    return count
  }
}

/** Releases the pages of these views. Ignores arrays that are not views of pages. */
export function releasePages(parts: readonly Uint8Array[]): void {
  for (const { buffer } of parts)
    if (buffer instanceof SharedArrayBuffer) Atomics.store(new Int32Array(buffer, 0, 1), 0, 0)
}
