// Removes the buckets of histograms if only count and sum are needed (histogram_count, histogram_sum, histogram_avg).
// Counter resets are detected before, while the buckets are there, and stored in the hint. Source: prometheus
// promql/histogram_stats_iterator.go.
import { counterReset, type CounterReset, type Histogram } from '../core/model/histogram.ts'
import { detectReset } from '../core/model/histogram-reset.ts'
import { noBuckets, noSpans } from '../core/model/histogram-buckets.ts'
import { isStaleAt } from '../core/model/staleness.ts'
import type { SampleColumns } from '../core/model/samples.ts'

/** Replaces the histograms of the columns by ones without buckets. */
export function stripBuckets(columns: SampleColumns): void {
  const histograms = columns.histograms!
  let previous: Histogram | null = null
  for (let i = 0; i < columns.length; i++) {
    const histogram = histograms[i] ?? null
    if (histogram === null) continue
    // Staleness markers stay as they are. Only a NaN can be one, so that is tested first.
    if (columns.values[i] !== columns.values[i] && isStaleAt(columns.bits, i)) continue
    let hint: CounterReset = histogram.counterReset
    if (hint === counterReset.unknown && previous !== null)
      hint = detectReset(histogram, previous) ? counterReset.reset : counterReset.notReset
    previous = histogram
    histograms[i] = {
      isFloat: true,
      schema: histogram.schema,
      zeroThreshold: 0,
      zeroCount: 0,
      count: histogram.count,
      sum: histogram.sum,
      positiveSpans: noSpans,
      negativeSpans: noSpans,
      positiveBuckets: noBuckets,
      negativeBuckets: noBuckets,
      customBounds: null,
      counterReset: hint,
    }
  }
}
