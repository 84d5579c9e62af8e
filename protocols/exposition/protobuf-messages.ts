// Reads the messages within a MetricFamily field by field with protobufjs' reader. Each `read…` function gets the
// offset at which its message ends. Invalid messages throw RangeError; the caller adds the position (protobuf.ts).
import protobuf from 'protobufjs/minimal.js'
import type { Reader } from 'protobufjs'
import { messageOf, PromhiveError } from '../../src/core/base/errors.ts'
import { limits } from '../../src/core/base/limits.ts'
import type { Span } from '../../src/core/model/histogram.ts'
import { sortedLabels, type Exemplar } from './entries.ts'
import {
  bucketTag,
  exemplarTag,
  histogramTag,
  labelTag,
  lastField,
  metricTag,
  quantileTag,
  scalarTag,
  spanTag,
  summaryTag,
  timestampTag,
  wireType,
  wireTypeBits,
  wireTypeMask,
} from './metrics-proto.ts'

const strictUtf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })
/** For exemplars: an invalid one doesn't fail a scrape. */
const lenientUtf8 = new TextDecoder('utf-8', { ignoreBOM: true })

const varintBytesMax = 10

/** The offsets of an Exemplar message in the body. It is decoded only if exemplars are stored. */
export type ExemplarRange = Readonly<{ start: number; end: number }>
/** `quantiles` has a quantile and its value in turn. */
export type SummaryMessage = { count: number; sum: number; quantiles: number[] }
export type BucketMessage = { count: number; upperBound: number; exemplar: ExemplarRange | null }
export type HistogramMessage = {
  count: number
  countFloat: number
  sum: number
  buckets: BucketMessage[]
  schema: number
  zeroThreshold: number
  zeroCount: number
  zeroCountFloat: number
  negative: SideMessage
  positive: SideMessage
  exemplars: ExemplarRange[]
}

/**
 * The fields of the positive or the negative buckets of a native histogram. The arrays are reused, because new ones for
 * each message would be most of the garbage that a scrape produces.
 */
export class SideMessage {
  readonly spans: Span[] = []
  /** An integer histogram has each count as the difference from the previous one. A float histogram has the counts. */
  readonly deltas: number[] = []
  readonly floats: number[] = []
  // The numbers of entries in use. The arrays may be longer, with leftovers of earlier messages.
  spanCount = 0
  deltaCount = 0
  floatCount = 0

  clear(): this {
    this.spanCount = 0
    this.deltaCount = 0
    this.floatCount = 0
    return this
  }
}

export const emptySummary: SummaryMessage = { count: 0, sum: 0, quantiles: [] }
export function emptyHistogram(negative = new SideMessage(), positive = new SideMessage()): HistogramMessage {
  return {
    count: 0,
    countFloat: 0,
    sum: 0,
    buckets: [],
    schema: 0,
    zeroThreshold: 0,
    zeroCount: 0,
    zeroCountFloat: 0,
    negative,
    positive,
    exemplars: [],
  }
}

/** A decoded Metric message. One object is reused for many messages, so that a scrape makes little garbage. */
export class MetricMessage {
  /** Start and end offset of each LabelPair message. Only the first `labelCount` pairs are in use. */
  readonly labelRanges: number[] = []
  labelCount = 0
  readonly values = { counter: 0, gauge: 0, untyped: 0 }
  exemplar: ExemplarRange | null = null
  summary: SummaryMessage | null = null
  histogram: HistogramMessage | null = null
  timeMs = 0
  startTimeMs = 0
  readonly #reader: Reader
  #negative: SideMessage | undefined
  #positive: SideMessage | undefined

  constructor(body: Uint8Array) {
    this.#reader = protobuf.Reader.create(body)
  }

  /** Replaces all fields by those of the message in body[start, end). Throws RangeError if it is invalid. */
  read(start: number, end: number): this {
    const reader = this.#reader
    reader.pos = start
    this.values.counter = 0
    this.values.gauge = 0
    this.values.untyped = 0
    this.labelCount = 0
    this.timeMs = 0
    this.startTimeMs = 0
    this.exemplar = null
    this.summary = null
    this.histogram = null

    while (reader.pos < end) {
      const tag = reader.uint32()
      switch (tag) {
        case metricTag.label: {
          const labelEnd = readMessageEnd(reader, end)
          // Keeps at most one label beyond the limit, which is enough to reject this series without failing the others
          if (this.labelCount <= limits.labelsPerSeriesMax) {
            this.labelRanges[this.labelCount * 2] = reader.pos
            this.labelRanges[this.labelCount * 2 + 1] = labelEnd
            this.labelCount++
          }
          reader.pos = labelEnd
          break
        }
        case metricTag.gauge:
          this.values.gauge = readValue(reader, readMessageEnd(reader, end), this)
          break
        case metricTag.counter:
          this.values.counter = readValue(reader, readMessageEnd(reader, end), this)
          break
        case metricTag.summary:
          this.summary = readSummary(reader, readMessageEnd(reader, end), this)
          break
        case metricTag.untyped:
          this.values.untyped = readValue(reader, readMessageEnd(reader, end), this)
          break
        case metricTag.timeMs:
          this.timeMs = int64(reader)
          break
        case metricTag.histogram:
          this.histogram = readHistogram(reader, readMessageEnd(reader, end), this, this.#emptyHistogram())
          break
        default:
          skipUnknownField(reader, tag, end, lastField.metric)
      }
    }
    return this
  }

  #emptyHistogram(): HistogramMessage {
    this.#negative ??= new SideMessage()
    this.#positive ??= new SideMessage()
    return emptyHistogram(this.#negative.clear(), this.#positive.clear())
  }

  labels(): readonly string[] {
    return readLabelPairs(this.#reader.buf, this.labelRanges.slice(0, this.labelCount * 2))
  }

  exemplarAt({ start, end }: ExemplarRange): Exemplar {
    this.#reader.pos = start
    return readExemplarMessage(this.#reader, end)
  }
}

/** Reads the Metric message in bytes[start, end). Throws RangeError if it is invalid, even in an exemplar. */
export function readMetricMessage(body: Uint8Array, start: number, end: number): MetricMessage {
  const metric = new MetricMessage(body).read(start, end)
  // The exemplars are decoded only to find errors in them
  const { exemplars = [], buckets = [] } = metric.histogram ?? {}
  for (const range of [metric.exemplar, ...exemplars, ...buckets.map(({ exemplar }) => exemplar)])
    if (range !== null) metric.exemplarAt(range)
  return metric
}

function skipExemplar(reader: Reader, outerEnd: number): ExemplarRange {
  const end = readMessageEnd(reader, outerEnd)
  const start = reader.pos
  reader.pos = end
  return { start, end }
}

/** Returns the value of a Gauge, Counter or Untyped. A Counter's exemplar and start time are stored in `metric`. */
function readValue(reader: Reader, end: number, metric: MetricMessage): number {
  let value = 0
  while (reader.pos < end) {
    const tag = reader.uint32()
    if (tag === scalarTag.value) value = reader.double()
    else if (tag === scalarTag.exemplar) metric.exemplar = skipExemplar(reader, end)
    else if (tag === scalarTag.created) metric.startTimeMs = readTimestamp(reader, readMessageEnd(reader, end))
    else skipUnknownField(reader, tag, end, lastField.scalar)
  }
  return value
}

function readSummary(reader: Reader, end: number, metric: MetricMessage): SummaryMessage {
  const summary: SummaryMessage = { count: 0, sum: 0, quantiles: [] }
  while (reader.pos < end) {
    const tag = reader.uint32()
    if (tag === summaryTag.count) summary.count = uvarint(reader)
    else if (tag === summaryTag.sum) summary.sum = reader.double()
    else if (tag === summaryTag.quantile) {
      const quantileEnd = readMessageEnd(reader, end)
      let quantile = 0
      let value = 0
      while (reader.pos < quantileEnd) {
        const innerTag = reader.uint32()
        if (innerTag === quantileTag.quantile) quantile = reader.double()
        else if (innerTag === quantileTag.value) value = reader.double()
        else skipUnknownField(reader, innerTag, quantileEnd, lastField.quantile)
      }
      summary.quantiles.push(quantile, value)
    } else if (tag === summaryTag.created) metric.startTimeMs = readTimestamp(reader, readMessageEnd(reader, end))
    else skipUnknownField(reader, tag, end, lastField.summary)
  }
  return summary
}

function readHistogram(reader: Reader, end: number, metric: MetricMessage, out: HistogramMessage): HistogramMessage {
  while (reader.pos < end) {
    const tag = reader.uint32()
    switch (tag) {
      case histogramTag.count:
        out.count = uvarint(reader)
        break
      case histogramTag.countFloat:
        out.countFloat = reader.double()
        break
      case histogramTag.sum:
        out.sum = reader.double()
        break
      case histogramTag.bucket:
        out.buckets.push(readBucket(reader, readMessageEnd(reader, end)))
        break
      case histogramTag.schema:
        out.schema = reader.sint32()
        break
      case histogramTag.zeroThreshold:
        out.zeroThreshold = reader.double()
        break
      case histogramTag.zeroCount:
        out.zeroCount = uvarint(reader)
        break
      case histogramTag.zeroCountFloat:
        out.zeroCountFloat = reader.double()
        break
      case histogramTag.negativeSpan:
        appendSpan(reader, end, out.negative)
        break
      case histogramTag.negativeDelta:
      case histogramTag.packedNegativeDeltas:
        readDeltas(reader, tag, end, out.negative)
        break
      case histogramTag.negativeCount:
      case histogramTag.packedNegativeCounts:
        readDoubles(reader, tag, end, out.negative)
        break
      case histogramTag.positiveSpan:
        appendSpan(reader, end, out.positive)
        break
      case histogramTag.positiveDelta:
      case histogramTag.packedPositiveDeltas:
        readDeltas(reader, tag, end, out.positive)
        break
      case histogramTag.positiveCount:
      case histogramTag.packedPositiveCounts:
        readDoubles(reader, tag, end, out.positive)
        break
      case histogramTag.created:
        metric.startTimeMs = readTimestamp(reader, readMessageEnd(reader, end))
        break
      case histogramTag.exemplar:
        out.exemplars.push(skipExemplar(reader, end))
        break
      default:
        skipUnknownField(reader, tag, end, lastField.histogram)
    }
  }
  return out
}

function readBucket(reader: Reader, end: number): BucketMessage {
  let count = 0
  let countFloat = 0
  let upperBound = 0
  let exemplar: ExemplarRange | null = null
  while (reader.pos < end) {
    const tag = reader.uint32()
    if (tag === bucketTag.count) count = uvarint(reader)
    else if (tag === bucketTag.upperBound) upperBound = reader.double()
    else if (tag === bucketTag.exemplar) exemplar = skipExemplar(reader, end)
    else if (tag === bucketTag.countFloat) countFloat = reader.double()
    else skipUnknownField(reader, tag, end, lastField.bucket)
  }
  return { count: countFloat === 0 ? count : countFloat, upperBound, exemplar }
}

function appendSpan(reader: Reader, outerEnd: number, into: SideMessage): void {
  into.spans[into.spanCount++] = readSpan(reader, readMessageEnd(reader, outerEnd))
}

function readSpan(reader: Reader, end: number): Span {
  let offset = 0
  let length = 0
  while (reader.pos < end) {
    const tag = reader.uint32()
    if (tag === spanTag.offset) offset = reader.sint32()
    else if (tag === spanTag.length) length = reader.uint32()
    else skipUnknownField(reader, tag, end, lastField.span)
  }
  return { offset, length }
}

function readDeltas(reader: Reader, tag: number, end: number, into: SideMessage): void {
  const { deltas } = into
  const isPacked = (tag & wireTypeMask) === wireType.delimited
  if (isPacked) {
    const packedEnd = readMessageEnd(reader, end)
    while (reader.pos < packedEnd) deltas[into.deltaCount++] = svarint(reader)
    return
  }
  deltas[into.deltaCount++] = svarint(reader)

  // Go's client repeats the tag for each bucket. This fast path reads further deltas of up to three bytes. A longer
  // one is left to the next call.
  const { buf } = reader
  let offset = reader.pos
  let count = into.deltaCount
  while (offset + 4 <= end && buf[offset] === tag) {
    // Without branches on the length, which the processor could not predict. `(byte << 24) >> 31` has all bits set if
    // the varint continues after that byte, and is otherwise 0.
    const first = buf[offset + 1]!
    const second = buf[offset + 2]! & ((first << 24) >> 31)
    const third = buf[offset + 3]! & ((second << 24) >> 31)
    if (third >= 0x80) break
    // Skip the tag and the first byte, and one more byte for each continuation bit
    offset += 2 + (first >> 7) + (second >> 7)
    const zigzag = (first & 0x7f) | ((second & 0x7f) << 7) | (third << 14)
    deltas[count++] = (zigzag >> 1) ^ -(zigzag & 1)
  }
  into.deltaCount = count
  reader.pos = offset
}

/** Reads a signed varint in zig-zag encoding, whose lowest bit is the sign. Bit operators serve only below 2^31. */
function svarint(reader: Reader): number {
  const firstByte = reader.buf[reader.pos]!
  const zigzag = uvarint(reader)
  if (zigzag < 2 ** 31) return (zigzag >> 1) ^ -(zigzag & 1)
  // Beyond 2^53, `zigzag` is rounded and has lost that bit
  return (firstByte & 1) === 0 ? zigzag / 2 : -(zigzag + 1) / 2
}

function readDoubles(reader: Reader, tag: number, end: number, into: SideMessage): void {
  const isPacked = (tag & wireTypeMask) === wireType.delimited
  if (!isPacked) {
    into.floats[into.floatCount++] = reader.double()
    return
  }
  const packedEnd = readMessageEnd(reader, end)
  while (reader.pos < packedEnd) into.floats[into.floatCount++] = reader.double()
}

function readExemplarMessage(reader: Reader, end: number): Exemplar {
  const ranges: number[] = []
  let value = 0
  let timeMs: number | null = null
  while (reader.pos < end) {
    const tag = reader.uint32()
    if (tag === exemplarTag.label) {
      const labelEnd = readMessageEnd(reader, end)
      if (ranges.length <= limits.labelsPerSeriesMax * 2) ranges.push(reader.pos, labelEnd)
      reader.pos = labelEnd
    } else if (tag === exemplarTag.value) value = reader.double()
    else if (tag === exemplarTag.time) timeMs = readTimestamp(reader, readMessageEnd(reader, end))
    else skipUnknownField(reader, tag, end, lastField.exemplar)
  }
  return { labels: sortedLabels(readLabelPairs(reader.buf, ranges, lenientUtf8)), value, timeMs }
}

/** Reads a google.protobuf.Timestamp and rounds down to ms. */
function readTimestamp(reader: Reader, end: number): number {
  let seconds = 0
  let nanos = 0
  while (reader.pos < end) {
    const tag = reader.uint32()
    if (tag === timestampTag.seconds) seconds = int64(reader)
    else if (tag === timestampTag.nanos) nanos = reader.int32()
    else skipUnknownField(reader, tag, end, lastField.timestamp)
  }
  return seconds * 1000 + Math.trunc(nanos / 1e6)
}

/** @param ranges the start and end offset of each LabelPair message, in turn. */
function readLabelPairs(body: Uint8Array, ranges: readonly number[], decoder = strictUtf8): string[] {
  const reader = protobuf.Reader.create(body)
  const pairs: string[] = []
  for (let i = 0; i < ranges.length; i += 2) {
    reader.pos = ranges[i]!
    const end = ranges[i + 1]!
    let name = ''
    let value = ''
    try {
      while (reader.pos < end) {
        const tag = reader.uint32()
        if (tag === labelTag.name) name = readString(reader, end, decoder)
        else if (tag === labelTag.value) value = readString(reader, end, decoder)
        else skipUnknownField(reader, tag, end, lastField.label)
      }
    } catch (thrown) {
      throw protobufProblem(thrown, ranges[i]!, reader.pos)
    }
    pairs.push(name, value)
  }
  return pairs
}

/** A scrape error with the position. */
export function protobufProblem(thrown: unknown, familyOffset: number, offset: number): PromhiveError {
  if (thrown instanceof PromhiveError) return thrown
  return new PromhiveError(
    'SCRAPE',
    `cannot parse protobuf: ${messageOf(thrown)} (metric family at offset ${familyOffset}, offset ${offset})`,
    { offset },
    thrown,
  )
}

/** Reads an unsigned varint of at most 10 bytes as a double, which is exact up to 2^53. */
export function uvarint(reader: Reader): number {
  if (reader.pos < reader.len && reader.buf[reader.pos]! < 0x80) return reader.buf[reader.pos++]!
  return longUvarint(reader)
}

function longUvarint(reader: Reader): number {
  const { buf, len } = reader
  let value = 0
  let scale = 1
  for (let i = 0; i < varintBytesMax; i++) {
    if (reader.pos >= len) throw new RangeError('varint reaches over the end')
    const byte = buf[reader.pos++]!
    value += (byte & 0x7f) * scale
    if (byte < 0x80) return value
    scale *= 128
  }
  throw new RangeError('varint of more than 10 bytes')
}

/** Reads the length of a message and checks that the message ends within the surrounding one. */
export function readMessageEnd(reader: Reader, end: number): number {
  const length = uvarint(reader)
  if (length > end - reader.pos) throw new RangeError(`field of ${length} bytes, ${end - reader.pos} left`)
  return reader.pos + length
}

export function readString(reader: Reader, end: number, decoder = strictUtf8): string {
  const start = reader.pos
  const textEnd = readMessageEnd(reader, end)
  const from = reader.pos
  reader.pos = textEnd
  try {
    return decoder.decode(reader.buf.subarray(from, textEnd))
  } catch {
    reader.pos = start
    throw new RangeError('text is not valid UTF-8')
  }
}

/**
 * Skips an unknown field. Throws for the field numbers up to `lastKnownField`, because callers pass those only if the
 * wire type is wrong.
 */
export function skipUnknownField(reader: Reader, tag: number, end: number, lastKnownField: number): void {
  const field = tag >>> wireTypeBits
  const type = tag & wireTypeMask
  if (field === 0) throw new RangeError(`invalid tag ${tag}`)
  if (field <= lastKnownField) throw new RangeError(`wrong wire type ${type} for field ${field}`)

  if (type === wireType.delimited) reader.pos = readMessageEnd(reader, end)
  else if (type === wireType.varint || type === wireType.double || type === wireType.float) reader.skipType(type)
  else throw new RangeError(`invalid tag ${tag}`)
  if (reader.pos > end) throw new RangeError('field reaches over the end of its message')
}

function int64(reader: Reader): number {
  const start = reader.pos
  const unsigned = uvarint(reader)
  if (unsigned <= Number.MAX_SAFE_INTEGER) return unsigned
  // The number is negative or very large, so protobufjs reads it again, as two halves of 32 bits
  reader.pos = start
  const value = reader.int64() as number | { low: number; high: number }
  return typeof value === 'number' ? value : value.high * 2 ** 32 + (value.low >>> 0)
}
