// Writes single samples of /federate as bytes, in the text format or in protobuf (federation.ts).
import { type ByteWriter, utf8Bytes } from '../../src/core/base/bytes.ts'
import { customBucketsSchema, type Histogram, type Span } from '../../src/core/model/histogram.ts'
import { isLegacyLabelName, isLegacyMetricName } from '../../src/core/model/labels.ts'
import { formatFloatG } from '../../src/core/model/number-text.ts'
import type { ProtoWriter } from '../remote/protobuf.ts'
import { quoted } from './metric-format.ts'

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

/** Writes lines whose series look like those of `seriesText`, without making a string of each. */
export class TextSampleWriter implements SampleWriter {
  readonly #out: ByteWriter
  /** By label name: the text before a value, such as `job=`. */
  readonly #labelStarts = new Map<string, string>()

  constructor(out: ByteWriter) {
    this.#out = out
  }

  /** A histogram must have custom buckets, and is written as a classic one. */
  write({ name, pairs, timeMs, value, histogram }: FederatedSample): void {
    if (histogram === null) return this.#line(name, pairs, value, timeMs)

    const { buckets, count } = classicBuckets(histogram)
    for (const [bound, below] of buckets)
      this.#line(`${name}_bucket`, [...pairs, 'le', formatFloatG(bound)], below, timeMs)
    this.#line(`${name}_bucket`, [...pairs, 'le', '+Inf'], count, timeMs)
    this.#line(`${name}_sum`, pairs, histogram.sum, timeMs)
    this.#line(`${name}_count`, pairs, count, timeMs)
  }

  #line(name: string, pairs: readonly string[], value: number, timeMs: number): void {
    const out = this.#out
    const isLegacy = isLegacyMetricName(name)
    const hasBraces = !isLegacy || pairs.length > 0
    if (isLegacy) this.#text(name)
    if (hasBraces) this.#text('{')
    if (!isLegacy) this.#quoted(name)

    for (let i = 0; i < pairs.length; i += 2) {
      if (i > 0 || !isLegacy) out.u8(comma)
      this.#text(this.#labelStart(pairs[i]!))
      this.#quoted(pairs[i + 1]!)
    }
    if (hasBraces) out.u8(closeBrace)

    this.#text(' ')
    this.#text(formatFloatG(value))
    this.#text(' ')
    this.#text(String(timeMs))
    out.u8(newline)
  }

  #labelStart(label: string): string {
    let start = this.#labelStarts.get(label)
    if (start === undefined) {
      // Joined, because a concatenated string is slower to read
      start = [isLegacyLabelName(label) ? label : quoted(label), '='].join('')
      this.#labelStarts.set(label, start)
    }
    return start
  }

  /** Copies ASCII byte by byte. At the first other character, it starts again with the UTF-8 encoder. */
  #text(text: string): void {
    const out = this.#out
    out.reserve(text.length)
    const { bytes } = out
    let at = out.length
    for (let i = 0; i < text.length; i++) {
      const code = text.charCodeAt(i)
      if (code > 127) return out.raw(utf8Bytes(text))
      bytes[at++] = code
    }
    out.length = at
  }

  #quoted(text: string): void {
    const out = this.#out
    out.reserve(text.length + 2)
    const { bytes } = out
    let at = out.length
    bytes[at++] = quote
    for (let i = 0; i < text.length; i++) {
      const code = text.charCodeAt(i)
      if (code > 127 || code === quote || code === backslash || code === newline) return this.#text(quoted(text))
      bytes[at++] = code
    }
    bytes[at++] = quote
    out.length = at
  }
}

/**
 * Writes each sample as an entry of the field `metric` of an io.prometheus.client.MetricFamily. The numbers are field
 * numbers of client_model's metrics.proto, and `number * 8 + wire type` is the tag of a field.
 */
export class ProtoSampleWriter implements SampleWriter {
  readonly #out: ProtoWriter

  constructor(out: ProtoWriter) {
    this.#out = out
  }

  write({ pairs, timeMs, value, histogram }: FederatedSample): void {
    const w = this.#out
    // The fields of a Metric: 1 label, 5 untyped, 6 timestamp_ms, 7 histogram
    w.message(4, () => {
      for (let i = 0; i < pairs.length; i += 2) {
        w.message(1, () => {
          w.string(1, pairs[i]!)
          // Unlike `string`, this also writes an empty value
          w.uvarint(2 * 8 + 2)
          w.text(pairs[i + 1]!)
        })
      }
      if (histogram === null) w.message(5, () => w.doubleAlways(1, value))
      else w.message(7, () => putHistogram(w, histogram))
      w.uvarint(6 * 8)
      w.varint64(timeMs)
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
  let index = 0
  let bucket = 0
  for (const { offset, length } of histogram.positiveSpans) {
    index += offset
    for (let k = 0; k < length; k++, index++)
      if (index < counts.length) counts[index] = histogram.positiveBuckets[bucket++]!
  }
  let total = 0
  const buckets = Array.from(bounds, (bound, i): [number, number] => [bound, (total += counts[i]!)])
  return { buckets, count: Math.max(histogram.count, total + counts[bounds.length]!) }
}

/**
 * The fields of a Histogram: 2 sum, 3 classic bucket, 4 count, 5 schema, 6 zero threshold, 8 zero count, 9 and 11
 * negative spans and counts, 12 and 14 positive ones. All counts are floats.
 */
function putHistogram(w: ProtoWriter, h: Histogram): void {
  w.doubleAlways(2, h.sum)
  if (h.schema !== customBucketsSchema) w.doubleAlways(4, h.count)
  else {
    const { buckets, count: all } = classicBuckets(h)
    w.doubleAlways(4, all)
    for (const [bound, count] of buckets) {
      w.message(3, () => {
        w.doubleAlways(2, bound)
        w.doubleAlways(4, count)
      })
    }
    return
  }
  w.uvarint(5 * 8)
  w.varint(h.schema)
  w.doubleAlways(6, h.zeroThreshold)
  w.doubleAlways(8, h.zeroCount)
  putSide(w, 9, 11, h.negativeSpans, h.negativeBuckets)
  putSide(w, 12, 14, h.positiveSpans, h.positiveBuckets)
}

function putSide(
  w: ProtoWriter,
  spanField: number,
  countField: number,
  spans: readonly Span[],
  buckets: Float64Array,
): void {
  for (const { offset, length } of spans) {
    w.message(spanField, () => {
      w.sint64(1, offset)
      w.int64(2, length)
    })
  }
  // client_model uses proto2, where repeated numbers are not packed
  for (const count of buckets) w.doubleAlways(countField, count)
}
