// Converts classic histograms (…_bucket, …_sum, …_count) to native ones with custom buckets.
// Source: prometheus util/convertnhcb; used by scraping (`convert_classic_histograms_to_nhcb`) and by promqltest's
// load_with_nhcb.
import { failure, success, type Result } from '../base/result.ts'
import { counterReset, customBucketsSchema, type Histogram } from './histogram.ts'
import { compact } from './histogram-arithmetic.ts'
import { noBuckets, noSpans } from './histogram-buckets.ts'

export type ClassicSuffix = 'bucket' | 'sum' | 'count'

/**
 * Which part of a classic histogram a metric name stands for, and the name without its suffix; null for any other name.
 */
export function classicPart(name: string): { part: ClassicSuffix; base: string } | null {
  if (name.endsWith('_bucket')) return { part: 'bucket', base: name.slice(0, -'_bucket'.length) }
  if (name.endsWith('_sum')) return { part: 'sum', base: name.slice(0, -'_sum'.length) }
  if (name.endsWith('_count')) return { part: 'count', base: name.slice(0, -'_count'.length) }
  return null
}

/**
 * Collects one classic histogram. Buckets may be added in any order; among equal bounds, the first one counts.
 * `clear` makes the object ready for the next histogram.
 */
export class ClassicHistogram {
  #bounds: number[] = []
  #cumulativeCounts: number[] = []
  #count = 0
  #sum = 0
  #hasCount = false
  #problem: string | null = null
  clear(): void {
    this.#bounds.length = 0
    this.#cumulativeCounts.length = 0
    this.#count = 0
    this.#sum = 0
    this.#hasCount = false
    this.#problem = null
  }
  addBucket(upperBound: number, cumulative: number): void {
    if (this.#problem !== null) return
    if (Number.isNaN(upperBound)) {
      this.#problem = 'bucket boundary is NaN'
      return
    }
    if (cumulative < 0) {
      this.#problem = `bucket count must be non-negative: le=${upperBound}, count=${cumulative}`
      return
    }

    // Finds the bucket's position among the sorted bounds
    let index = this.#bounds.length
    while (index > 0 && this.#bounds[index - 1]! >= upperBound) index--
    if (this.#bounds[index] === upperBound) return

    const countBelow = index > 0 ? this.#cumulativeCounts[index - 1]! : 0
    if (cumulative < countBelow) this.#problem = `count is not cumulative: ${cumulative} < ${countBelow}`
    else if (index < this.#cumulativeCounts.length && cumulative > this.#cumulativeCounts[index]!)
      this.#problem = `count is not cumulative: ${cumulative} > ${this.#cumulativeCounts[index]}`
    else {
      this.#bounds.splice(index, 0, upperBound)
      this.#cumulativeCounts.splice(index, 0, cumulative)
    }
  }
  setCount(count: number): void {
    if (this.#problem !== null) return
    if (count < 0) this.#problem = `count must be non-negative: count=${count}`
    this.#count = count
    this.#hasCount = true
  }
  setSum(sum: number): void {
    this.#sum = sum
  }
  /** The result is an integer histogram if all counts are whole numbers. */
  convert(): Result<Histogram> {
    if (this.#problem !== null) return failure(this.#problem)
    if (!this.#hasCount && this.#bounds.length === 0) return failure('missing count')

    const bounds = this.#bounds.slice()
    const cumulative = this.#cumulativeCounts.slice()
    const count = !this.#hasCount && cumulative.length > 0 ? cumulative[cumulative.length - 1]! : this.#count
    if (bounds[bounds.length - 1] !== Infinity) {
      bounds.push(Infinity)
      cumulative.push(count)
    }
    const infinityCount = cumulative[cumulative.length - 1]!
    if (count !== infinityCount) return failure(`count mismatch: count=${count} != le=+Inf count=${infinityCount}`)

    const isFloat = !cumulative.every(Number.isSafeInteger)
    const customBounds = Float64Array.from(bounds.slice(0, -1))
    const histogram: Histogram = {
      isFloat,
      schema: customBucketsSchema,
      zeroThreshold: 0,
      zeroCount: 0,
      count,
      sum: this.#sum,
      positiveSpans: [{ offset: 0, length: bounds.length }],
      negativeSpans: noSpans,
      positiveBuckets: Float64Array.from(cumulative, (value, i) => (i === 0 ? value : value - cumulative[i - 1]!)),
      negativeBuckets: noBuckets,
      customBounds: customBounds.length === 0 ? null : customBounds,
      counterReset: counterReset.unknown,
    }
    // Removes empty buckets. As in Prometheus, an integer histogram keeps up to two in a row between populated ones
    const emptyBucketsMax = isFloat ? 0 : 2
    return success(compact(histogram, emptyBucketsMax))
  }
}

/** Number of observations up to each custom bound; the last bound is infinite. Buckets between spans are empty. */
export function cumulativeCounts({ positiveSpans, positiveBuckets }: Histogram, length: number): Float64Array {
  const counts = new Float64Array(length)
  let bucket = 0
  let countIndex = 0
  for (const { offset, length: count } of positiveSpans) {
    bucket += offset
    for (let i = 0; i < count; i++) counts[bucket++] = positiveBuckets[countIndex++]!
  }
  for (let i = 1; i < length; i++) counts[i]! += counts[i - 1]!
  return counts
}
