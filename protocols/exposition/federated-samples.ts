// Writes single samples of /federate as bytes, in the text format or in protobuf (federation.ts).
import { type ByteWriter, utf8Bytes } from '../../src/core/base/bytes.ts'
import { customBucketsSchema, type Histogram, type Span } from '../../src/core/model/histogram.ts'
import { isLegacyLabelName, isLegacyMetricName } from '../../src/core/model/labels.ts'
import { formatFloatG } from '../../src/core/model/number-text.ts'
import type { ProtoWriter } from '../remote/protobuf.ts'
import { quoted } from './metric-format.ts'
import {
  bucketField,
  familyField,
  histogramField,
  histogramTag,
  labelField,
  labelTag,
  metricField,
  metricTag,
  scalarField,
  spanField,
} from './metrics-proto.ts'

/** Names are already escaped. `pairs`: name, value, name, value, …, without the metric name. */
export type FederatedSample = Readonly<{
  name: string
  pairs: readonly string[]
  timeMs: number
  value: number
  histogram: Histogram | null
}>

export interface SampleWriter {
  write(sample: FederatedSample): void
}

const quote = 34
const comma = 44
const backslash = 92
const closeBrace = 125
const newline = 10
const asciiMax = 127

/** Writes lines of the text format. The result is that of `seriesText` (metric-format.ts), but needs no strings. */
export class TextSampleWriter implements SampleWriter {
  readonly #out: ByteWriter
  /** By label name: the text before a value, such as `job=`. */
  readonly #labelPrefixes = new Map<string, string>()

  constructor(out: ByteWriter) {
    this.#out = out
  }

  /** A histogram must have custom buckets, and is written as a classic one. */
  write({ name, pairs, timeMs, value, histogram }: FederatedSample): void {
    if (histogram === null) return this.#writeLine(name, pairs, value, timeMs)

    const { buckets, count } = classicBuckets(histogram)
    for (const [bound, cumulativeCount] of buckets)
      this.#writeLine(`${name}_bucket`, [...pairs, 'le', formatFloatG(bound)], cumulativeCount, timeMs)
    this.#writeLine(`${name}_bucket`, [...pairs, 'le', '+Inf'], count, timeMs)
    this.#writeLine(`${name}_sum`, pairs, histogram.sum, timeMs)
    this.#writeLine(`${name}_count`, pairs, count, timeMs)
  }

  #writeLine(name: string, pairs: readonly string[], value: number, timeMs: number): void {
    const out = this.#out
    const isLegacy = isLegacyMetricName(name)
    const hasBraces = !isLegacy || pairs.length > 0
    if (isLegacy) this.#writeText(name)
    if (hasBraces) this.#writeText('{')
    if (!isLegacy) this.#writeQuoted(name)

    for (let i = 0; i < pairs.length; i += 2) {
      if (i > 0 || !isLegacy) out.u8(comma)
      this.#writeText(this.#labelPrefix(pairs[i]!))
      this.#writeQuoted(pairs[i + 1]!)
    }
    if (hasBraces) out.u8(closeBrace)

    this.#writeText(' ')
    this.#writeText(formatFloatG(value))
    this.#writeText(' ')
    this.#writeText(String(timeMs))
    out.u8(newline)
  }

  #labelPrefix(label: string): string {
    let prefix = this.#labelPrefixes.get(label)
    if (prefix === undefined) {
      // Joined, because a concatenated string is slower to read
      prefix = [isLegacyLabelName(label) ? label : quoted(label), '='].join('')
      this.#labelPrefixes.set(label, prefix)
    }
    return prefix
  }

  /** Copies ASCII byte by byte. At the first other character, it starts again with the UTF-8 encoder. */
  #writeText(text: string): void {
    const out = this.#out
    out.reserve(text.length)
    const { bytes } = out
    let offset = out.length
    for (let i = 0; i < text.length; i++) {
      const code = text.charCodeAt(i)
      if (code > asciiMax) return out.raw(utf8Bytes(text))
      bytes[offset++] = code
    }
    out.length = offset
  }

  /** Copies ASCII byte by byte. At any other character, or one that needs escaping, it starts again. */
  #writeQuoted(text: string): void {
    const out = this.#out
    out.reserve(text.length + 2)
    const { bytes } = out
    let offset = out.length
    bytes[offset++] = quote
    for (let i = 0; i < text.length; i++) {
      const code = text.charCodeAt(i)
      const needsEscape = code === quote || code === backslash || code === newline
      if (needsEscape || code > asciiMax) return this.#writeText(quoted(text))
      bytes[offset++] = code
    }
    bytes[offset++] = quote
    out.length = offset
  }
}

/** Writes each sample as an entry of the field `metric` of an io.prometheus.client.MetricFamily. */
export class ProtoSampleWriter implements SampleWriter {
  readonly #out: ProtoWriter

  constructor(out: ProtoWriter) {
    this.#out = out
  }

  write({ pairs, timeMs, value, histogram }: FederatedSample): void {
    const out = this.#out
    out.message(familyField.metric, () => {
      for (let i = 0; i < pairs.length; i += 2) {
        out.message(metricField.label, () => {
          out.string(labelField.name, pairs[i]!)
          // Unlike `string`, this also writes an empty value
          out.uvarint(labelTag.value)
          out.text(pairs[i + 1]!)
        })
      }
      if (histogram === null) out.message(metricField.untyped, () => out.doubleAlways(scalarField.value, value))
      else out.message(metricField.histogram, () => putHistogram(out, histogram))
      // Unlike `int64`, this also writes the time 0
      out.uvarint(metricTag.timeMs)
      out.varint64(timeMs)
    })
  }
}

/**
 * Cumulative counts of a histogram with custom buckets, by upper bound, without +Inf; and the total count. After a sum
 * in PromQL, rounding may make the count less than the sum of its buckets: then the sum is used, because receivers
 * reject decreasing counts.
 */
function classicBuckets(histogram: Histogram): Readonly<{ buckets: [bound: number, count: number][]; count: number }> {
  const bounds = histogram.customBounds ?? new Float64Array(0)
  const counts = new Float64Array(bounds.length + 1)
  // Spans leave out empty buckets, so the stored counts are spread to their positions
  let position = 0
  let storedIndex = 0
  for (const { offset, length } of histogram.positiveSpans) {
    position += offset
    for (let k = 0; k < length; k++, position++)
      if (position < counts.length) counts[position] = histogram.positiveBuckets[storedIndex++]!
  }

  let cumulativeCount = 0
  const buckets = Array.from(bounds, (bound, i): [number, number] => {
    cumulativeCount += counts[i]!
    return [bound, cumulativeCount]
  })
  const infiniteBucketCount = counts[bounds.length]!
  return { buckets, count: Math.max(histogram.count, cumulativeCount + infiniteBucketCount) }
}

/** Writes all counts as floats. A histogram with custom buckets is written as a classic one. */
function putHistogram(out: ProtoWriter, histogram: Histogram): void {
  out.doubleAlways(histogramField.sum, histogram.sum)
  if (histogram.schema === customBucketsSchema) {
    const { buckets, count: totalCount } = classicBuckets(histogram)
    out.doubleAlways(histogramField.countFloat, totalCount)
    for (const [bound, count] of buckets) {
      out.message(histogramField.bucket, () => {
        out.doubleAlways(bucketField.upperBound, bound)
        out.doubleAlways(bucketField.countFloat, count)
      })
    }
    return
  }

  out.doubleAlways(histogramField.countFloat, histogram.count)
  // Unlike `sint64`, this also writes the schema 0
  out.uvarint(histogramTag.schema)
  out.varint(histogram.schema)
  out.doubleAlways(histogramField.zeroThreshold, histogram.zeroThreshold)
  out.doubleAlways(histogramField.zeroCountFloat, histogram.zeroCount)
  const { negativeSpans, negativeBuckets, positiveSpans, positiveBuckets } = histogram
  putSide(out, histogramField.negativeSpan, histogramField.negativeCount, negativeSpans, negativeBuckets)
  putSide(out, histogramField.positiveSpan, histogramField.positiveCount, positiveSpans, positiveBuckets)
}

/** Writes the negative or the positive buckets of a native histogram. */
function putSide(
  out: ProtoWriter,
  spansField: number,
  countsField: number,
  spans: readonly Span[],
  buckets: Float64Array,
): void {
  for (const { offset, length } of spans) {
    out.message(spansField, () => {
      out.sint64(spanField.offset, offset)
      out.int64(spanField.length, length)
    })
  }
  // client_model uses proto2, where repeated numbers are not packed
  for (const count of buckets) out.doubleAlways(countsField, count)
}
