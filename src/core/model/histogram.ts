/** How a histogram relates to the previous one of its series. */
export const counterReset = { unknown: 0, reset: 1, notReset: 2, gauge: 3 } as const
export type CounterReset = (typeof counterReset)[keyof typeof counterReset]

/** Schema of histograms with custom bucket bounds (NHCB); exponential schemas are −4 … 8. */
export const customBucketsSchema = -53

/** `offset` buckets are skipped, then `length` buckets follow. */
export type Span = Readonly<{ offset: number; length: number }>

/**
 * A native histogram. Bucket counts are always absolute, even if a protocol or chunk has deltas.
 * The exponential bucket i is (base^(i-1), base^i], with base = 2^(2^-schema).
 * The custom bucket i is (customBounds[i-1], customBounds[i]].
 */
export type Histogram = Readonly<{
  /** Integer and float histograms have different encodings in chunks and protocols. PromQL treats them alike. */
  isFloat: boolean
  schema: number
  zeroThreshold: number
  zeroCount: number
  count: number
  /** StaleNaN marks the end of the series. */
  sum: number
  positiveSpans: readonly Span[]
  negativeSpans: readonly Span[]
  positiveBuckets: Float64Array
  negativeBuckets: Float64Array
  /** Ascending upper bounds without +Inf, only for customBucketsSchema. */
  customBounds: Float64Array | null
  counterReset: CounterReset
}>
