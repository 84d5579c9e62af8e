// Bucket arrays for histograms that are on their way to the storage. An array with its own buffer costs more to allocate and collect than
// the rest of decoding, so these are views of shared pages. Whoever keeps one for long must copy it, because it holds its whole page.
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

/** A copy that holds no page. */
export function unpooled(histogram: Histogram): Histogram {
  const own = (buckets: Float64Array): Float64Array => (buckets.length === 0 ? none : buckets.slice())
  const { positiveBuckets, negativeBuckets, customBounds } = histogram
  return {
    ...histogram,
    positiveBuckets: own(positiveBuckets),
    negativeBuckets: own(negativeBuckets),
    customBounds: customBounds && own(customBounds),
  }
}
