// Converts the composite values of OpenMetrics 2.0, such as `{count:3,sum:4.5,bucket:[1:2,+Inf:3]}`, to entries. They
// are summaries, and histograms with native buckets, classic ones or both. openmetrics2.ts reads the lines.
import { appendAll } from '../../src/core/base/append-all.ts'
import { PromhiveError } from '../../src/core/base/errors.ts'
import { labelsKey, quote, type Labels } from '../../src/core/model/labels.ts'
import { counterReset, type Histogram, type Span } from '../../src/core/model/histogram.ts'
import { ClassicHistogram } from '../../src/core/model/histogram-classic.ts'
import type { MetricType } from '../../src/core/model/metadata.ts'
import { sortedLabels, type Exemplar, type MetricEntry, type ReadOptions } from './entries.ts'
import { parseNumber, printBoundLabel } from './numbers.ts'

/** The parts of an OpenMetrics 2.0 line other than its value. `labels` are the pairs after the name. */
export type SampleLine = {
  family: string
  type: MetricType
  labels: readonly string[]
  timeMs: number | null
  startTimeMs: number
  exemplars: readonly Exemplar[]
}

/** The text of each field by its name, in the order of the line. */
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
const fieldsByType: Readonly<Partial<Record<MetricType, readonly string[]>>> = {
  histogram: ['count', 'sum', ...nativeFields, 'bucket'],
  gaugehistogram: ['gcount', 'gsum', ...nativeFields, 'bucket'],
  summary: ['count', 'sum', 'quantile'],
}

/** The schemas of native histograms with exponential buckets. */
const schemaMin = -4
const schemaMax = 8

function invalidValue(message: string): PromhiveError {
  return new PromhiveError('BAD_REQUEST', message)
}

/** Throws PromhiveError BAD_REQUEST if the value is invalid for its type. */
export function* compositeEntries(sample: SampleLine, fields: Fields, options: ReadOptions): Generator<MetricEntry> {
  const allowed = fieldsByType[sample.type]
  if (allowed === undefined) throw invalidValue(`composite value not supported for metric type ${quote(sample.type)}`)

  let previousPosition = -1
  for (const name of fields.keys()) {
    const position = allowed.indexOf(name)
    if (position < 0) throw invalidValue(`unknown composite field ${quote(name)}`)
    if (position < previousPosition) throw invalidValue('composite fields must appear in specification order')
    previousPosition = position
  }

  const [countField, sumField] = allowed
  const requiredFields = [countField!, sumField!]
  if (sample.type === 'summary') requiredFields.push('quantile')
  else appendAll(requiredFields, fields.has('schema') ? ['zero_threshold', 'zero_count'] : ['bucket'])
  for (const name of requiredFields) if (!fields.has(name)) throw invalidValue(`missing required field: ${name}`)

  if (sample.type === 'summary') yield* summaryEntries(sample, fields)
  else yield* histogramEntries(sample, fields, options)
}

function* summaryEntries(sample: SampleLine, fields: Fields): Generator<MetricEntry> {
  const count = parseField(fields, 'count')
  if (!Number.isInteger(count) || count < 0)
    throw invalidValue(`count must be an integer that is not negative, got ${fields.get('count')}`)
  const sum = parseField(fields, 'sum')
  if (Number.isNaN(sum)) throw invalidValue('sum must not be NaN')
  const quantiles = parseParts(fields.get('quantile')!, 'quantile')
  if (quantiles.some(({ bound }) => bound < 0 || bound > 1)) throw invalidValue('quantile must be between 0.0 and 1.0')
  yield sampleEntry(sample, '_count', count)
  yield sampleEntry(sample, '_sum', sum)
  for (const { bound, value } of quantiles) yield sampleEntry(sample, '', value, ['quantile', printBoundLabel(bound)])
}

function sampleEntry(
  sample: SampleLine,
  suffix: string,
  value: number,
  boundLabel: Labels = [],
  exemplars: readonly Exemplar[] = [],
): MetricEntry {
  const labels = sortedLabels(['__name__', sample.family + suffix, ...sample.labels, ...boundLabel])
  const { timeMs, startTimeMs } = sample
  return { kind: 'sample', key: labelsKey(labels), labels, value, timeMs, startTimeMs, exemplars }
}

function* histogramEntries(sample: SampleLine, fields: Fields, options: ReadOptions): Generator<MetricEntry> {
  const isNative = fields.has('schema') && options.nativeHistograms
  if (isNative || options.convertClassic) {
    const unmarked = isNative ? nativeHistogram(fields) : convertedHistogram(fields)
    const histogram = sample.type === 'gaugehistogram' ? { ...unmarked, counterReset: counterReset.gauge } : unmarked
    const labels = sortedLabels(['__name__', sample.family, ...sample.labels])
    const { timeMs, startTimeMs, exemplars } = sample
    yield {
      kind: 'histogram',
      // The prefix keeps it apart from a float series with the same labels
      key: `histogram\xff${labelsKey(labels)}`,
      labels,
      timeMs,
      startTimeMs,
      exemplars,
      histogram,
    }
    const isOnlyNative = isNative && !fields.has('bucket')
    if (!options.keepClassic || isOnlyNative) return
  }
  yield* classicEntries(sample, fields)
}

/**
 * The series that a classic histogram has in other formats. A histogram with only native buckets has the single bucket
 * +Inf here.
 */
function* classicEntries(sample: SampleLine, fields: Fields): Generator<MetricEntry> {
  // A gauge histogram has `gcount` and `gsum`
  const prefix = sample.type === 'gaugehistogram' ? 'g' : ''
  const count = parseField(fields, `${prefix}count`)
  if (count < 0) throw invalidValue(`${prefix}count must not be negative, got ${count}`)
  const buckets = fields.has('bucket') ? classicBuckets(fields, count) : [{ bound: Infinity, value: count }]
  yield sampleEntry(sample, `_${prefix}count`, count)
  yield sampleEntry(sample, `_${prefix}sum`, parseField(fields, `${prefix}sum`))
  let previousBound = -Infinity
  for (const [i, { bound, value }] of buckets.entries()) {
    // Each exemplar goes to the bucket of its value, and a NaN to +Inf. The first bucket has no lower bound
    const exemplars = sample.exemplars.filter(({ value: observed }) => {
      if (Number.isNaN(observed)) return bound === Infinity
      return observed <= bound && (i === 0 || observed > previousBound)
    })
    yield sampleEntry(sample, '_bucket', value, ['le', printBoundLabel(bound)], exemplars)
    previousBound = bound
  }
}

function classicBuckets(fields: Fields, count: number): readonly Part[] {
  const buckets = parseParts(fields.get('bucket')!, 'bucket')
  let previousCount = 0
  for (const { value } of buckets) {
    if (value < 0) throw invalidValue(`bucket value must not be negative, got ${value}`)
    const isNumberAfterNaN = Number.isNaN(previousCount) && !Number.isNaN(value)
    if (value < previousCount || isNumberAfterNaN)
      throw invalidValue(`classic histogram bucket values must be cumulative, got ${value} after ${previousCount}`)
    previousCount = value
  }
  const last = buckets.at(-1)
  if (last?.bound !== Infinity) throw invalidValue('classic histogram buckets must include a +Inf threshold')
  const areBothNaN = Number.isNaN(last.value) && Number.isNaN(count)
  if (last.value !== count && !areBothNaN)
    throw invalidValue(`classic histogram +Inf bucket value (${last.value}) must equal the count (${count})`)
  return buckets
}

function convertedHistogram(fields: Fields): Histogram {
  const classic = new ClassicHistogram()
  const prefix = fields.has('gcount') ? 'g' : ''
  classic.setCount(parseField(fields, `${prefix}count`))
  classic.setSum(parseField(fields, `${prefix}sum`))
  if (fields.has('bucket')) {
    const buckets = parseParts(fields.get('bucket')!, 'bucket')
    if (buckets.at(-1)?.bound !== Infinity)
      throw invalidValue('classic histogram buckets must include a +Inf threshold')
    for (const { bound, value } of buckets) classic.addBucket(bound, value)
  }
  const { value: histogram, problem } = classic.convert()
  if (problem !== null) throw invalidValue(problem)
  return histogram
}

function nativeHistogram(fields: Fields): Histogram {
  const prefix = fields.has('gcount') ? 'g' : ''
  const schemaText = fields.get('schema')!
  const schema = /^[+-]?\d{1,3}$/.test(schemaText) ? Number(schemaText) : NaN
  const isValidSchema = schema >= schemaMin && schema <= schemaMax
  if (!isValidSchema) throw invalidValue(`schema must be between ${schemaMin} and ${schemaMax}, got ${schemaText}`)

  const count = parseField(fields, `${prefix}count`)
  const zeroCount = parseField(fields, 'zero_count')
  const zeroThreshold = parseField(fields, 'zero_threshold')
  if (count < 0 || zeroCount < 0) throw invalidValue('counts of a histogram must not be negative')
  if (!Number.isFinite(zeroThreshold) || zeroThreshold < 0)
    throw invalidValue(`zero_threshold must be a non-negative, finite number, got ${zeroThreshold}`)

  const positiveText = fields.get('positive_buckets') ?? ''
  const negativeText = fields.get('negative_buckets') ?? ''
  const hasFloatBuckets = /[.eE]/.test(positiveText) || /[.eE]/.test(negativeText)
  const isFloat = !Number.isInteger(count) || !Number.isInteger(zeroCount) || hasFloatBuckets
  return {
    isFloat,
    schema,
    zeroThreshold,
    zeroCount,
    count,
    sum: parseField(fields, `${prefix}sum`),
    positiveSpans: parseSpans(fields.get('positive_spans') ?? ''),
    negativeSpans: parseSpans(fields.get('negative_spans') ?? ''),
    positiveBuckets: parseCounts(positiveText, isFloat),
    negativeBuckets: parseCounts(negativeText, isFloat),
    customBounds: null,
    counterReset: counterReset.unknown,
  }
}

function parseField(fields: Fields, name: string): number {
  const value = parseNumber(fields.get(name)!)
  if (value === null) throw invalidValue(`invalid ${name}: ${quote(fields.get(name)!)}`)
  return value
}

/** The items between brackets, without empty ones. */
function splitList(text: string): string[] {
  if (text === '') return []
  if (!text.startsWith('[')) throw invalidValue(`a list must be wrapped in []: ${quote(text)}`)
  return text
    .slice(1, -1)
    .split(',')
    .filter((item) => item !== '')
}

/** Reads `[1:2,+Inf:3]`, whose bounds must ascend. */
function parseParts(text: string, what: string): Part[] {
  // No comparison with NaN is true, so the first item may have any bound
  let previousBound = NaN
  return splitList(text).map((item) => {
    const colon = item.lastIndexOf(':')
    const bound = parseNumber(item.slice(0, Math.max(0, colon)))
    const value = parseNumber(item.slice(colon + 1))
    if (colon < 0 || bound === null || value === null || Number.isNaN(bound))
      throw invalidValue(`invalid ${what}: ${quote(item)}`)
    if (bound <= previousBound) throw invalidValue(`${what}s must be sorted in increasing order: ${quote(item)}`)
    previousBound = bound
    return { bound, value }
  })
}

/** Reads a list of `offset:length`, such as `[-1:2,3:1]`. In protobuf, these are an int32 and a uint32. */
function parseSpans(text: string): Span[] {
  return splitList(text).map((item) => {
    if (!/^[+-]?\d{1,10}:\d{1,10}$/.test(item)) throw invalidValue(`invalid span: ${quote(item)}`)
    const [offset, length] = item.split(':').map(Number) as [number, number]
    if (Math.abs(offset) >= 2 ** 31 || length >= 2 ** 32) throw invalidValue(`invalid span: ${quote(item)}`)
    return { offset, length }
  })
}

function parseCounts(text: string, isFloat: boolean): Float64Array {
  return Float64Array.from(splitList(text), (item) => {
    const hasValidForm = isFloat || /^[+-]?\d+$/.test(item)
    const value = hasValidForm ? parseNumber(item) : null
    if (value === null) throw invalidValue(`invalid bucket: ${quote(item)}`)
    return value
  })
}
