// Values with fields in OpenMetrics 2.0: summaries, and histograms with native buckets, classic ones or both.
import { appendAll } from '../../src/core/base/append-all.ts'
import { PromhiveError } from '../../src/core/base/errors.ts'
import { labelsKey, quote, type Labels } from '../../src/core/model/labels.ts'
import { counterReset, type Histogram, type Span } from '../../src/core/model/histogram.ts'
import { ClassicHistogram } from '../../src/core/model/histogram-classic.ts'
import type { MetricType } from '../../src/core/model/metadata.ts'
import { sortedLabels, type Exemplar, type MetricEntry, type ReadOptions } from './entries.ts'
import { parseNumber, printBoundLabel } from './numbers.ts'

/** The parts of an OpenMetrics 2.0 line other than its value. `labels` are the pairs after the name. */
export type Sample2 = {
  family: string
  type: MetricType
  labels: readonly string[]
  timeMs: number | null
  startTimeMs: number
  exemplars: readonly Exemplar[]
}

type Fields = ReadonlyMap<string, string>
/** A bound or a quantile, and its value. */
type Part = Readonly<{ bound: number; value: number }>

const nativeFields = [
  'schema',
  'zero_threshold',
  'zero_count',
  'negative_spans',
  'negative_buckets',
  'positive_spans',
  'positive_buckets',
]
/** The fields of each type, in the required order. */
const fieldsOf: Readonly<Partial<Record<MetricType, readonly string[]>>> = {
  histogram: ['count', 'sum', ...nativeFields, 'bucket'],
  gaugehistogram: ['gcount', 'gsum', ...nativeFields, 'bucket'],
  summary: ['count', 'sum', 'quantile'],
}

function bad(why: string): PromhiveError {
  return new PromhiveError('BAD_REQUEST', why)
}

/** Throws PromhiveError BAD_REQUEST if the value is invalid for its type. */
export function* compositeEntries(sample: Sample2, fields: Fields, options: ReadOptions): Generator<MetricEntry> {
  const allowed = fieldsOf[sample.type]
  if (allowed === undefined) throw bad(`composite value not supported for metric type ${quote(sample.type)}`)
  let last = -1
  for (const name of fields.keys()) {
    const place = allowed.indexOf(name)
    if (place < 0) throw bad(`unknown composite field ${quote(name)}`)
    if (place < last) throw bad('composite fields must appear in specification order')
    last = place
  }
  // The first two fields are the count and the sum
  const need = [allowed[0]!, allowed[1]!]
  if (sample.type === 'summary') need.push('quantile')
  else appendAll(need, fields.has('schema') ? ['zero_threshold', 'zero_count'] : ['bucket'])
  for (const name of need) if (!fields.has(name)) throw bad(`missing required field: ${name}`)
  if (sample.type === 'summary') yield* summaryEntries(sample, fields)
  else yield* histogramEntries(sample, fields, options)
}

function* summaryEntries(sample: Sample2, fields: Fields): Generator<MetricEntry> {
  const count = numberOf(fields, 'count')
  if (!Number.isInteger(count) || count < 0)
    throw bad(`count must be an integer that is not negative, got ${fields.get('count')}`)
  const sum = numberOf(fields, 'sum')
  if (Number.isNaN(sum)) throw bad('sum must not be NaN')
  const quantiles = partsOf(fields.get('quantile')!, 'quantile')
  if (quantiles.some(({ bound }) => bound < 0 || bound > 1)) throw bad('quantile must be between 0.0 and 1.0')
  yield entryOf(sample, '_count', count)
  yield entryOf(sample, '_sum', sum)
  for (const { bound, value } of quantiles) yield entryOf(sample, '', value, ['quantile', printBoundLabel(bound)])
}

function entryOf(
  sample: Sample2,
  suffix: string,
  value: number,
  bound: Labels = [],
  exemplars: readonly Exemplar[] = [],
): MetricEntry {
  const labels = sortedLabels(['__name__', sample.family + suffix, ...sample.labels, ...bound])
  const { timeMs, startTimeMs } = sample
  return { kind: 'sample', key: labelsKey(labels), labels, value, timeMs, startTimeMs, exemplars }
}

function* histogramEntries(sample: Sample2, fields: Fields, options: ReadOptions): Generator<MetricEntry> {
  const isNative = fields.has('schema') && options.nativeHistograms
  if (isNative || options.convertClassic) {
    const made = isNative ? nativeHistogram(fields) : convertedHistogram(fields)
    const histogram = sample.type === 'gaugehistogram' ? { ...made, counterReset: counterReset.gauge } : made
    const labels = sortedLabels(['__name__', sample.family, ...sample.labels])
    const { timeMs, startTimeMs, exemplars } = sample
    yield {
      kind: 'histogram',
      key: `histogram\xff${labelsKey(labels)}`,
      labels,
      timeMs,
      startTimeMs,
      exemplars,
      histogram,
    }
    if (!options.keepClassic || (isNative && !fields.has('bucket'))) return
  }
  yield* classicEntries(sample, fields)
}

/**
 * The series that a classic histogram has in other formats. A histogram with only native buckets has the single bucket
 * +Inf here.
 */
function* classicEntries(sample: Sample2, fields: Fields): Generator<MetricEntry> {
  const prefix = sample.type === 'gaugehistogram' ? 'g' : ''
  const count = numberOf(fields, `${prefix}count`)
  if (count < 0) throw bad(`${prefix}count must not be negative, got ${count}`)
  const buckets = fields.has('bucket') ? classicBuckets(fields, count) : [{ bound: Infinity, value: count }]
  yield entryOf(sample, `_${prefix}count`, count)
  yield entryOf(sample, `_${prefix}sum`, numberOf(fields, `${prefix}sum`))
  let below = -Infinity
  for (const [i, { bound, value }] of buckets.entries()) {
    // Each exemplar goes to the bucket of its value, and a NaN to +Inf
    const isIn = (at: number): boolean =>
      (at <= bound && (i === 0 || at > below)) || (bound === Infinity && Number.isNaN(at))
    const exemplars = sample.exemplars.filter((exemplar) => isIn(exemplar.value))
    yield entryOf(sample, '_bucket', value, ['le', printBoundLabel(bound)], exemplars)
    below = bound
  }
}

function classicBuckets(fields: Fields, count: number): readonly Part[] {
  const buckets = partsOf(fields.get('bucket')!, 'bucket')
  let before = 0
  for (const { value } of buckets) {
    if (value < 0) throw bad(`bucket value must not be negative, got ${value}`)
    if (value < before || (Number.isNaN(before) && !Number.isNaN(value)))
      throw bad(`classic histogram bucket values must be cumulative, got ${value} after ${before}`)
    before = value
  }
  const last = buckets.at(-1)
  if (last?.bound !== Infinity) throw bad('classic histogram buckets must include a +Inf threshold')
  if (last.value !== count && !(Number.isNaN(last.value) && Number.isNaN(count)))
    throw bad(`classic histogram +Inf bucket value (${last.value}) must equal the count (${count})`)
  return buckets
}

function convertedHistogram(fields: Fields): Histogram {
  const classic = new ClassicHistogram()
  const prefix = fields.has('gcount') ? 'g' : ''
  classic.setCount(numberOf(fields, `${prefix}count`))
  classic.setSum(numberOf(fields, `${prefix}sum`))
  if (fields.has('bucket')) {
    const buckets = partsOf(fields.get('bucket')!, 'bucket')
    if (buckets.at(-1)?.bound !== Infinity) throw bad('classic histogram buckets must include a +Inf threshold')
    for (const { bound, value } of buckets) classic.addBucket(bound, value)
  }
  const { value: histogram, problem } = classic.convert()
  if (problem !== null) throw bad(problem)
  return histogram
}

function nativeHistogram(fields: Fields): Histogram {
  const prefix = fields.has('gcount') ? 'g' : ''
  const schemaText = fields.get('schema')!
  const schema = /^[+-]?\d{1,3}$/.test(schemaText) ? Number(schemaText) : NaN
  if (!(schema >= -4 && schema <= 8)) throw bad(`schema must be between -4 and 8, got ${schemaText}`)
  const count = numberOf(fields, `${prefix}count`)
  const zeroCount = numberOf(fields, 'zero_count')
  const zeroThreshold = numberOf(fields, 'zero_threshold')
  if (count < 0 || zeroCount < 0) throw bad('counts of a histogram must not be negative')
  if (!Number.isFinite(zeroThreshold) || zeroThreshold < 0)
    throw bad(`zero_threshold must be a non-negative, finite number, got ${zeroThreshold}`)
  const buckets = [fields.get('positive_buckets') ?? '', fields.get('negative_buckets') ?? ''] as const
  const isFloat = !Number.isInteger(count) || !Number.isInteger(zeroCount) || buckets.some((text) => /[.eE]/.test(text))
  return {
    isFloat,
    schema,
    zeroThreshold,
    zeroCount,
    count,
    sum: numberOf(fields, `${prefix}sum`),
    positiveSpans: spansOf(fields.get('positive_spans') ?? ''),
    negativeSpans: spansOf(fields.get('negative_spans') ?? ''),
    positiveBuckets: countsOf(buckets[0], isFloat),
    negativeBuckets: countsOf(buckets[1], isFloat),
    customBounds: null,
    counterReset: counterReset.unknown,
  }
}

function numberOf(fields: Fields, name: string): number {
  const value = parseNumber(fields.get(name)!)
  if (value === null) throw bad(`invalid ${name}: ${quote(fields.get(name)!)}`)
  return value
}

/** The items between brackets, without empty ones. */
function itemsOf(text: string): string[] {
  if (text === '') return []
  if (!text.startsWith('[')) throw bad(`a list must be wrapped in []: ${quote(text)}`)
  return text
    .slice(1, -1)
    .split(',')
    .filter((item) => item !== '')
}

/** Reads `[1:2,+Inf:3]`, whose bounds must ascend. */
function partsOf(text: string, what: string): Part[] {
  // No comparison with NaN is true, so the first item may have any bound
  let below = NaN
  return itemsOf(text).map((item) => {
    const at = item.lastIndexOf(':')
    const bound = parseNumber(item.slice(0, Math.max(0, at)))
    const value = parseNumber(item.slice(at + 1))
    if (at < 0 || bound === null || value === null || Number.isNaN(bound)) throw bad(`invalid ${what}: ${quote(item)}`)
    if (bound <= below) throw bad(`${what}s must be sorted in increasing order: ${quote(item)}`)
    below = bound
    return { bound, value }
  })
}

function spansOf(text: string): Span[] {
  return itemsOf(text).map((item) => {
    const [offset = NaN, length = NaN] = /^[+-]?\d{1,10}:\d{1,10}$/.test(item) ? item.split(':').map(Number) : []
    if (!(Math.abs(offset) < 2 ** 31 && length < 2 ** 32)) throw bad(`invalid span: ${quote(item)}`)
    return { offset, length }
  })
}

function countsOf(text: string, isFloat: boolean): Float64Array {
  return Float64Array.from(itemsOf(text), (item) => {
    const value = isFloat || /^[+-]?\d+$/.test(item) ? parseNumber(item) : null
    if (value === null) throw bad(`invalid bucket: ${quote(item)}`)
    return value
  })
}
