// Prints native histograms: `{count:3, sum:6, (1,2]:3}` in label values and logs,
// `{{schema:0 count:3 sum:6 buckets:[3]}}` in test files.
// Source: prometheus FloatHistogram.String and TestExpression.
import { counterReset, type Histogram, type Span } from './histogram.ts'
import { compact, usesCustomBuckets } from './histogram-arithmetic.ts'
import { BucketList } from './histogram-buckets.ts'
import { formatFloatG } from './number-text.ts'

// The brackets of a bucket, indexed by `BucketList.inclusive`, which says which bounds belong to it
const openings = ['(', '[', '(', '[']
const closings = [']', ')', ')', ']']

export function printHistogram(histogram: Histogram): string {
  const parts = [`count:${formatFloatG(histogram.count)}`, `sum:${formatFloatG(histogram.sum)}`]
  const buckets = new BucketList()
  // The zero bucket is left out of the list, because `fill` would cut the neighbouring buckets at its threshold
  buckets.fill({ ...histogram, zeroThreshold: 0, zeroCount: 0 })

  const { zeroThreshold, zeroCount } = histogram
  const zeroBucket = `[${formatFloatG(-zeroThreshold)},${formatFloatG(zeroThreshold)}]:${formatFloatG(zeroCount)}`
  let isZeroPending = zeroCount !== 0
  for (let i = 0; i < buckets.length; i++) {
    if (isZeroPending && buckets.upper[i]! > 0) {
      parts.push(zeroBucket)
      isZeroPending = false
    }
    if (buckets.counts[i] === 0) continue
    const kind = buckets.inclusive[i]!
    const lower = formatFloatG(buckets.lower[i]!)
    const upper = formatFloatG(buckets.upper[i]!)
    parts.push(`${openings[kind]}${lower},${upper}${closings[kind]}:${formatFloatG(buckets.counts[i]!)}`)
  }
  if (isZeroPending) parts.push(zeroBucket)
  return `{${parts.join(', ')}}`
}

export function printTestHistogram(histogram: Histogram): string {
  // The test format has one span for each side, so all gaps are filled with empty buckets
  const filled = compact(histogram, Number.MAX_SAFE_INTEGER)
  const parts: string[] = []
  if (filled.schema !== 0) parts.push(`schema:${filled.schema}`)
  if (filled.count !== 0) parts.push(`count:${formatFloatG(filled.count)}`)
  if (filled.sum !== 0) parts.push(`sum:${formatFloatG(filled.sum)}`)
  if (filled.zeroCount !== 0) parts.push(`z_bucket:${formatFloatG(filled.zeroCount)}`)
  if (filled.zeroThreshold !== 0) parts.push(`z_bucket_w:${formatFloatG(filled.zeroThreshold)}`)
  if (usesCustomBuckets(filled)) parts.push(`custom_values:${printList(filled.customBounds)}`)
  if (filled.counterReset === counterReset.reset) parts.push('counter_reset_hint:reset')
  else if (filled.counterReset === counterReset.notReset) parts.push('counter_reset_hint:not_reset')
  else if (filled.counterReset === counterReset.gauge) parts.push('counter_reset_hint:gauge')
  printSide(parts, 'buckets', 'offset', filled.positiveSpans, filled.positiveBuckets)
  printSide(parts, 'n_buckets', 'n_offset', filled.negativeSpans, filled.negativeBuckets)
  return `{{${parts.join(' ')}}}`
}

function printSide(parts: string[], name: string, offset: string, spans: readonly Span[], counts: Float64Array): void {
  for (const span of spans) if (span.offset !== 0) parts.push(`${offset}:${span.offset}`)
  if (counts.length > 0) parts.push(`${name}:${printList(counts)}`)
}

function printList(values: Float64Array | null): string {
  return `[${values === null ? '' : Array.from(values, formatFloatG).join(' ')}]`
}
