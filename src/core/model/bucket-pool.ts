// Bucket arrays for histograms that only pass through a write or a query. An array with its own buffer costs more to
// allocate than the rest of decoding, so these arrays are views of shared pages. Code that keeps one for long must copy
// it, because the view keeps its whole page alive.
import type { Histogram } from './histogram.ts'

const pageBytes = 16 << 10
const none = new Float64Array(0)
let page = new ArrayBuffer(0)
let usedBytes = 0

/** Filled with zeros. */
export function pooledBuckets(length: number): Float64Array {
  if (length === 0) return none
  const bytes = length * 8
  if (bytes > pageBytes / 4) return new Float64Array(length)
  if (usedBytes + bytes > page.byteLength) {
    page = new ArrayBuffer(pageBytes)
    usedBytes = 0
  }
  usedBytes += bytes
  return new Float64Array(page, usedBytes - bytes, length)
}

/**
 * A copy that refers to no page. Custom bounds are copied only if they are in a page. Otherwise they stay shared,
 * because queries reserve no memory for a copy in each sample.
 */
export function unpooled(histogram: Histogram): Histogram {
  const own = (buckets: Float64Array): Float64Array => (buckets.length === 0 ? none : buckets.slice())
  const { positiveBuckets, negativeBuckets, customBounds } = histogram
  return {
    ...histogram,
    positiveBuckets: own(positiveBuckets),
    negativeBuckets: own(negativeBuckets),
    customBounds: customBounds?.buffer.byteLength === pageBytes ? own(customBounds) : customBounds,
  }
}

/** Replaces the histograms by copies that refer to no page. Neighbours that were the same object share one copy. */
export function unpoolAll(histograms: (Histogram | undefined)[]): void {
  let before: Histogram | undefined
  for (let i = 0; i < histograms.length; i++) {
    const histogram = histograms[i]
    if (histogram !== undefined) histograms[i] = histogram === before ? histograms[i - 1] : unpooled(histogram)
    before = histogram
  }
}

/** How many buckets a ReusedBuckets holds. Further ones are pooled. */
export const reusedBucketsMax = 1 << 15

/** Reusable bucket arrays, for a reader that handles one series, scrape or record at a time, and resets in between. */
export class ReusedBuckets {
  #memory: Float64Array = none
  /** The arrays that were taken before, in order. After a reset, each is reused if its offset and length fit again. */
  readonly #arrays: Float64Array[] = []
  /** The number of arrays taken since the last reset. */
  #taken = 0
  /** The number of buckets in these arrays. */
  #used = 0

  /** From now on, all arrays that have been taken may be overwritten. */
  reset(): void {
    this.#taken = this.#used = 0
  }

  /** Returns an array with arbitrary content. */
  take(length: number): Float64Array {
    const from = this.#used
    if (length === 0 || from + length > reusedBucketsMax) return pooledBuckets(length)
    this.#used += length
    if (this.#used > this.#memory.length) this.#memory = new Float64Array(Math.min(reusedBucketsMax, this.#used * 4))
    const known = this.#arrays[this.#taken++]
    if (known?.length === length && known.byteOffset === from * 8) return known
    return (this.#arrays[this.#taken - 1] = this.#memory.subarray(from, from + length))
  }
}
