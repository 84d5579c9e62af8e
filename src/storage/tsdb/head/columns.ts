// Memory for the columns and open chunks of the head. Columns grow by half, so that at most a third of a column is
// unused.
//
// A column is a typed array with an entry for each series or chunk. An open chunk is one that still takes samples.

/** The next capacity for a column that must hold `need` entries. */
export function nextCapacity(capacity: number, need: number): number {
  return Math.max(need, 256, Math.ceil(capacity * 1.5))
}

/**
 * Gives out byte ranges in sizes from 32 B to 4 KiB. Each page has ranges of one size.
 * An address is page × pageUnits + unit within the page. Nothing is allocated on the JavaScript heap for a range.
 */
export class ByteArena {
  readonly pages: Uint8Array[] = []
  /**
   * For each size, the start of a linked list of free ranges: an address + 1, or 0 if the list is empty. The first word
   * of a free range has the link to the next one.
   */
  readonly #free = new Uint32Array(classes)
  /** For each size: the next address in its newest page that was never used, and how many ranges follow it. */
  readonly #fresh = new Uint32Array(classes)
  readonly #left = new Uint32Array(classes)
  /** The same memory as `pages`, in other views. */
  readonly #words: Uint32Array[] = []
  readonly #views: DataView[] = []
  /** Ranges that were released while somebody still reads them: the size class of each, then its address. */
  #held: number[] = []
  /** The number of calls of `hold` that are still in effect. */
  #holders = 0

  /** Gives out a range of this size class, filled with zeroes. */
  allocate(sizeClass: number): number {
    const reused = this.#free[sizeClass]! - 1
    if (reused >= 0) {
      const offset = this.offset(reused)
      this.#free[sizeClass] = this.words(reused)[offset >> 2]!
      this.pages[Math.floor(reused / pageUnits)]!.fill(0, offset, offset + classBytes(sizeClass))
      return reused
    }
    const units = 1 << sizeClass
    if (this.#left[sizeClass] === 0) {
      this.#fresh[sizeClass] = this.pages.length * pageUnits
      this.#left[sizeClass] = pageUnits / units
      const page = new Uint8Array(pageBytes)
      this.pages.push(page)
      this.#words.push(new Uint32Array(page.buffer))
      this.#views.push(new DataView(page.buffer))
    }
    const address = this.#fresh[sizeClass]!
    this.#fresh[sizeClass] = address + units
    this.#left[sizeClass]!--
    return address
  }
  release(address: number, sizeClass: number): void {
    if (this.#holders > 0) this.#held.push(sizeClass, address)
    else {
      this.words(address)[this.offset(address) >> 2] = this.#free[sizeClass]!
      this.#free[sizeClass] = address + 1
    }
  }
  /** Ranges that are released from now on keep their bytes until the returned function is called. */
  hold(): () => void {
    this.#holders++
    return () => {
      if (--this.#holders > 0) return
      const held = this.#held
      this.#held = []
      for (let i = 0; i < held.length; i += 2) this.release(held[i + 1]!, held[i]!)
    }
  }
  /** The page of an address. The range begins at `offset`. */
  page(address: number): Uint8Array {
    return this.pages[(address / pageUnits) | 0]!
  }
  /** The page of an address, as 32-bit numbers. */
  words(address: number): Uint32Array {
    return this.#words[(address / pageUnits) | 0]!
  }
  view(address: number): DataView {
    return this.#views[(address / pageUnits) | 0]!
  }
  offset(address: number): number {
    return (address % pageUnits) * unit
  }
  get byteLength(): number {
    return this.pages.length * pageBytes
  }
}

/** The smallest range, in bytes. Size class c, from 0 to 7, has ranges of 2^c units. */
const unit = 32
const pageBytes = 1 << 18
const pageUnits = pageBytes / unit
const classes = 8

export function classBytes(sizeClass: number): number {
  return unit << sizeClass
}
/** The largest range that the arena gives out. */
export const arenaBytesMax = unit << (classes - 1)
