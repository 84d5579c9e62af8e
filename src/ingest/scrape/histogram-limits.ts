// Limits the resolution of native histograms for a job: `native_histogram_min_bucket_factor` and
// `native_histogram_bucket_limit`.
import { customBucketsSchema, type Histogram } from '../../core/model/histogram.ts'
import { copyToSchema } from '../../core/model/histogram-arithmetic.ts'
import { exponentialSchemaMax, exponentialSchemaMin } from '../../core/model/histogram-bounds.ts'

/** About the factor by which the buckets of schema 8 grow, which is the finest. */
const finestFactor = 1.00271

/** The finest schema whose buckets grow by at least this factor. 0 or any factor below 1: no limit. */
export function schemaOfFactor(factor: number): number {
  const factorMin = factor <= 1 ? finestFactor : factor
  // The buckets of schema s grow by 2^(2^−s).
  const schema = Math.floor(-Math.log2(Math.log2(factorMin)))
  // Adding 0 turns −0 into 0.
  return Math.min(exponentialSchemaMax, Math.max(exponentialSchemaMin, schema)) + 0
}

/**
 * The histogram in the resolution that the job allows.
 * @param bucketsMax 0 = no limit.
 * @returns null if it has too many buckets even in the coarsest resolution.
 */
export function limitHistogram(histogram: Histogram, schemaMax: number, bucketsMax: number): Histogram | null {
  const hasCustomBuckets = histogram.schema === customBucketsSchema
  const isTooFine = !hasCustomBuckets && histogram.schema > schemaMax
  let limited = isTooFine ? reduceResolution(histogram, schemaMax) : histogram
  if (bucketsMax === 0) return limited

  while (limited.positiveBuckets.length + limited.negativeBuckets.length > bucketsMax) {
    if (hasCustomBuckets || limited.schema <= exponentialSchemaMin) return null
    limited = reduceResolution(limited, limited.schema - 1)
  }
  return limited
}

/** Merges buckets. Integer histograms stay integer, and the counter reset hint is kept. */
function reduceResolution(histogram: Histogram, schema: number): Histogram {
  return { ...copyToSchema(histogram, schema), isFloat: histogram.isFloat, counterReset: histogram.counterReset }
}
