// Bucket arrays for histograms that only pass through a write or a query. An array with its own buffer costs more to
// allocate than the rest of decoding, so these arrays are views of shared pages. Code that keeps one for long must copy
// it, because the view keeps its whole page alive.
import type { Histogram } from './histogram.ts'

const pageBytes = 16 << 10
const bucketBytes = 8
/** A larger array gets a buffer of its own. */
const pooledBytesMax = pageBytes / 4
const noBuckets = new Float64Array(0)
let page = new ArrayBuffer(0)
let usedBytes = 0

/** Filled with zeros. */
export function pooledBuckets(length: number): Float64Array {
  if (length === 0) return noBuckets
  const bytes = length * bucketBytes
  if (bytes > pooledBytesMax) return new Float64Array(length)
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
  const copy = (buckets: Float64Array): Float64Array => (buckets.length === 0 ? noBuckets : buckets.slice())
  const { positiveBuckets, negativeBuckets, customBounds } = histogram
  const areBoundsPooled = customBounds?.buffer.byteLength === pageBytes
  return {
    ...histogram,
    positiveBuckets: copy(positiveBuckets),
    negativeBuckets: copy(negativeBuckets),
    customBounds: areBoundsPooled ? copy(customBounds) : customBounds,
  }
}

/** Replaces the histograms by copies that refer to no page. Neighbours that were the same object share one copy. */
export function unpoolAll(histograms: (Histogram | undefined)[]): void {
  let previous: Histogram | undefined
  for (let i = 0; i < histograms.length; i++) {
    const histogram = histograms[i]
    if (histogram !== undefined) histograms[i] = histogram === previous ? histograms[i - 1] : unpooled(histogram)
    previous = histogram
  }
}

/** How many buckets a ReusedBuckets holds. Further ones are pooled. */
export const reusedBucketsMax = 1 << 15

/** Reusable bucket arrays, for a reader that handles one series, scrape or record at a time, and resets in between. */
export class ReusedBuckets {
  #memory: Float64Array = noBuckets
  /** The arrays that were taken before, in order. After a reset, each is reused if its offset and length fit again. */
  readonly #arrays: Float64Array[] = []
  /** The number of arrays taken since the last reset. */
  #takenArrays = 0
  /** The number of buckets in these arrays. */
  #usedBuckets = 0

  /** From now on, all arrays that have been taken may be overwritten. */
  reset(): void {
    this.#takenArrays = 0
    this.#usedBuckets = 0
  }

  /** Returns an array with arbitrary content. */
  take(length: number): Float64Array {
    const from = this.#usedBuckets
    if (length === 0 || from + length > reusedBucketsMax) return pooledBuckets(length)
    this.#usedBuckets += length
    if (this.#usedBuckets > this.#memory.length)
      this.#memory = new Float64Array(Math.min(reusedBucketsMax, this.#usedBuckets * 4))

    const index = this.#takenArrays++
    const earlier = this.#arrays[index]
    if (earlier?.length === length && earlier.byteOffset === from * bucketBytes) return earlier
    const array = this.#memory.subarray(from, from + length)
    this.#arrays[index] = array
    return array
  }
}
