// Reads the messages within a MetricFamily field by field with protobufjs' reader. Field numbers: client_model
// metrics.proto. Invalid messages throw RangeError; the caller adds the position (protobuf.ts).
//
// The numbers in the comparisons are tags: a field's number × 8 + its wire type (0 varint, 1 double, 2 with a length).
// The last argument of `skip` is the highest field number that the message has.
import protobuf from 'protobufjs/minimal.js'
import type { Reader } from 'protobufjs'
import { messageOf, PromhiveError } from '../../src/core/base/errors.ts'
import { limits } from '../../src/core/base/limits.ts'
import type { Span } from '../../src/core/model/histogram.ts'
import { sortedLabels, type Exemplar } from './entries.ts'

const strictUtf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })
/** For exemplars: an invalid one doesn't fail a scrape. */
const lenientUtf8 = new TextDecoder('utf-8', { ignoreBOM: true })

/** The offsets of an Exemplar message in the body. It is decoded only if exemplars are stored. */
export type ExemplarPlace = Readonly<{ start: number; end: number }>
/** `quantiles` has a quantile and its value in turn. */
export type SummaryMessage = { count: number; sum: number; quantiles: number[] }
export type BucketMessage = { count: number; upperBound: number; exemplar: ExemplarPlace | null }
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
  exemplars: ExemplarPlace[]
}

/**
 * The fields of the positive or the negative buckets of a native histogram. The arrays are reused, because new ones for
 * each message would be most of the garbage that a scrape produces.
 */
export class SideMessage {
  readonly spans: Span[] = []
  readonly deltas: number[] = []
  readonly floats: number[] = []
  // The numbers of entries in use. The arrays may be longer, with leftovers of earlier messages.
  spanCount = 0
  deltaCount = 0
  floatCount = 0

  clear(): this {
    this.spanCount = this.deltaCount = this.floatCount = 0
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

/** One object can read many messages in turn. */
export class MetricMessage {
  /** Start and end offset of each LabelPair message. The list may be longer. */
  readonly labelRanges: number[] = []
  labelCount = 0
  readonly values = { counter: 0, gauge: 0, untyped: 0 }
  exemplar: ExemplarPlace | null = null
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

  /** Becomes the message in body[start, end). Throws RangeError if it is invalid. */
  read(start: number, end: number): this {
    const reader = this.#reader
    reader.pos = start
    this.values.counter = this.values.gauge = this.values.untyped = 0
    this.labelCount = this.timeMs = this.startTimeMs = 0
    this.exemplar = this.summary = this.histogram = null
    while (reader.pos < end) {
      const tag = reader.uint32()
      switch (tag) {
        case 10: {
          // A label
          const labelEnd = messageEnd(reader, end)
          // Keeps at most one label beyond the limit, which is enough to reject this series without failing the others
          if (this.labelCount <= limits.labelsPerSeriesMax) {
            this.labelRanges[this.labelCount * 2] = reader.pos
            this.labelRanges[this.labelCount++ * 2 + 1] = labelEnd
          }
          reader.pos = labelEnd
          break
        }
        case 18:
          this.values.gauge = readValue(reader, messageEnd(reader, end), this)
          break
        case 26:
          this.values.counter = readValue(reader, messageEnd(reader, end), this)
          break
        case 34:
          this.summary = readSummary(reader, messageEnd(reader, end), this)
          break
        case 42:
          this.values.untyped = readValue(reader, messageEnd(reader, end), this)
          break
        case 48:
          this.timeMs = int64(reader)
          break
        case 58:
          this.histogram = readHistogram(reader, messageEnd(reader, end), this, this.#emptyHistogram())
          break
        default:
          skip(reader, tag, end, 7)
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

  exemplarAt({ start, end }: ExemplarPlace): Exemplar {
    this.#reader.pos = start
    return readExemplarMessage(this.#reader, end)
  }
}

/** Reads the Metric message in bytes[start, end). Throws RangeError if it is invalid, even in an exemplar. */
export function readMetricMessage(body: Uint8Array, start: number, end: number): MetricMessage {
  const metric = new MetricMessage(body).read(start, end)
  const { exemplars = [], buckets = [] } = metric.histogram ?? {}
  for (const place of [metric.exemplar, ...exemplars, ...buckets.map(({ exemplar }) => exemplar)])
    if (place !== null) metric.exemplarAt(place)
  return metric
}

function skipExemplar(reader: Reader, outerEnd: number): ExemplarPlace {
  const end = messageEnd(reader, outerEnd)
  const start = reader.pos
  reader.pos = end
  return { start, end }
}

/** Reads Gauge, Counter or Untyped: in each, field 1 is the value. Only a Counter has an exemplar and a start time. */
function readValue(reader: Reader, end: number, metric: MetricMessage): number {
  let value = 0
  while (reader.pos < end) {
    const tag = reader.uint32()
    if (tag === 9) value = reader.double()
    else if (tag === 18) metric.exemplar = skipExemplar(reader, end)
    else if (tag === 26) metric.startTimeMs = readTimestamp(reader, messageEnd(reader, end))
    else skip(reader, tag, end, 3)
  }
  return value
}

function readSummary(reader: Reader, end: number, metric: MetricMessage): SummaryMessage {
  const summary: SummaryMessage = { count: 0, sum: 0, quantiles: [] }
  while (reader.pos < end) {
    const tag = reader.uint32()
    if (tag === 8) summary.count = uvarint(reader)
    else if (tag === 17) summary.sum = reader.double()
    else if (tag === 26) {
      const quantileEnd = messageEnd(reader, end)
      let quantile = 0
      let value = 0
      while (reader.pos < quantileEnd) {
        const field = reader.uint32()
        if (field === 9) quantile = reader.double()
        else if (field === 17) value = reader.double()
        else skip(reader, field, quantileEnd, 2)
      }
      summary.quantiles.push(quantile, value)
    } else if (tag === 34) metric.startTimeMs = readTimestamp(reader, messageEnd(reader, end))
    else skip(reader, tag, end, 4)
  }
  return summary
}

function readHistogram(reader: Reader, end: number, metric: MetricMessage, out: HistogramMessage): HistogramMessage {
  while (reader.pos < end) {
    const tag = reader.uint32()
    switch (tag) {
      case 8:
        out.count = uvarint(reader)
        break
      case 33:
        out.countFloat = reader.double()
        break
      case 17:
        out.sum = reader.double()
        break
      case 26:
        out.buckets.push(readBucket(reader, messageEnd(reader, end)))
        break
      case 40:
        out.schema = reader.sint32()
        break
      case 49:
        out.zeroThreshold = reader.double()
        break
      case 56:
        out.zeroCount = uvarint(reader)
        break
      case 65:
        out.zeroCountFloat = reader.double()
        break
      case 74:
      case 80:
      case 82:
      case 89:
      case 90:
        readNativeBuckets(reader, tag, end, out.negative)
        break
      case 98:
      case 104:
      case 106:
      case 113:
      case 114:
        readNativeBuckets(reader, tag, end, out.positive)
        break
      case 122:
        metric.startTimeMs = readTimestamp(reader, messageEnd(reader, end))
        break
      case 130:
        out.exemplars.push(skipExemplar(reader, end))
        break
      default:
        skip(reader, tag, end, 16)
    }
  }
  return out
}

/** Reads one field of the negative buckets (9 to 11) or the positive ones (12 to 14). */
function readNativeBuckets(reader: Reader, tag: number, end: number, into: SideMessage): void {
  // On both sides, the remainder is 0 for a span, 1 for integer deltas, and 2 for float counts
  const field = (tag >>> 3) % 3
  if (field === 0) into.spans[into.spanCount++] = readSpan(reader, messageEnd(reader, end))
  else if (field === 1) readDeltas(reader, tag, end, into)
  else readDoubles(reader, tag, end, into)
}

function readBucket(reader: Reader, end: number): BucketMessage {
  let count = 0
  let countFloat = 0
  let upperBound = 0
  let exemplar: ExemplarPlace | null = null
  while (reader.pos < end) {
    const tag = reader.uint32()
    if (tag === 8) count = uvarint(reader)
    else if (tag === 17) upperBound = reader.double()
    else if (tag === 26) exemplar = skipExemplar(reader, end)
    else if (tag === 33) countFloat = reader.double()
    else skip(reader, tag, end, 4)
  }
  return { count: countFloat === 0 ? count : countFloat, upperBound, exemplar }
}

function readSpan(reader: Reader, end: number): Span {
  let offset = 0
  let length = 0
  while (reader.pos < end) {
    const tag = reader.uint32()
    if (tag === 8) offset = reader.sint32()
    else if (tag === 16) length = reader.uint32()
    else skip(reader, tag, end, 2)
  }
  return { offset, length }
}

function readDeltas(reader: Reader, tag: number, end: number, into: SideMessage): void {
  const { deltas } = into
  if ((tag & 7) === 2) {
    for (const packedEnd = messageEnd(reader, end); reader.pos < packedEnd;) deltas[into.deltaCount++] = svarint(reader)
    return
  }
  deltas[into.deltaCount++] = svarint(reader)
  // Go's client repeats the tag for each bucket. This fast path reads further deltas of up to three bytes. A longer
  // one is left to the next call.
  const { buf } = reader
  let at = reader.pos
  let count = into.deltaCount
  while (at + 4 <= end && buf[at] === tag) {
    // Without branches on the length, which the processor could not predict. `(byte << 24) >> 31` has all bits set if
    // the varint continues after that byte, and is otherwise 0.
    const first = buf[at + 1]!
    const second = buf[at + 2]! & ((first << 24) >> 31)
    const third = buf[at + 3]! & ((second << 24) >> 31)
    if (third >= 0x80) break
    at += 2 + (first >> 7) + (second >> 7)
    const zigzag = (first & 0x7f) | ((second & 0x7f) << 7) | (third << 14)
    deltas[count++] = (zigzag >> 1) ^ -(zigzag & 1)
  }
  into.deltaCount = count
  reader.pos = at
}

function svarint(reader: Reader): number {
  const zigzag = uvarint(reader)
  if (zigzag < 2 ** 31) return (zigzag >> 1) ^ -(zigzag & 1)
  return zigzag % 2 === 0 ? zigzag / 2 : -(zigzag + 1) / 2
}

function readDoubles(reader: Reader, tag: number, end: number, into: SideMessage): void {
  if ((tag & 7) !== 2) {
    into.floats[into.floatCount++] = reader.double()
    return
  }
  const packedEnd = messageEnd(reader, end)
  while (reader.pos < packedEnd) into.floats[into.floatCount++] = reader.double()
}

function readExemplarMessage(reader: Reader, end: number): Exemplar {
  const ranges: number[] = []
  let value = 0
  let timeMs: number | null = null
  while (reader.pos < end) {
    const tag = reader.uint32()
    if (tag === 10) {
      const labelEnd = messageEnd(reader, end)
      if (ranges.length <= limits.labelsPerSeriesMax * 2) ranges.push(reader.pos, labelEnd)
      reader.pos = labelEnd
    } else if (tag === 17) value = reader.double()
    else if (tag === 26) timeMs = readTimestamp(reader, messageEnd(reader, end))
    else skip(reader, tag, end, 3)
  }
  return { labels: sortedLabels(readLabelPairs(reader.buf, ranges, lenientUtf8)), value, timeMs }
}

/** Reads a google.protobuf.Timestamp and rounds down to ms. */
function readTimestamp(reader: Reader, end: number): number {
  let seconds = 0
  let nanos = 0
  while (reader.pos < end) {
    const tag = reader.uint32()
    if (tag === 8) seconds = int64(reader)
    else if (tag === 16) nanos = reader.int32()
    else skip(reader, tag, end, 2)
  }
  return seconds * 1000 + Math.trunc(nanos / 1e6)
}

/** @param decode converts bytes to text. */
function readLabelPairs(body: Uint8Array, ranges: readonly number[], decode = strictUtf8): string[] {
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
        if (tag === 10) name = text(reader, end, decode)
        else if (tag === 18) value = text(reader, end, decode)
        else skip(reader, tag, end, 2)
      }
    } catch (thrown) {
      throw broken(thrown, ranges[i]!, reader.pos)
    }
    pairs.push(name, value)
  }
  return pairs
}

/** A scrape error with the position. */
export function broken(thrown: unknown, familyAt: number, at: number): PromhiveError {
  if (thrown instanceof PromhiveError) return thrown
  return new PromhiveError(
    'SCRAPE',
    `cannot parse protobuf: ${messageOf(thrown)} (metric family at offset ${familyAt}, offset ${at})`,
    { offset: at },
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
  for (let i = 0; i < 10; i++) {
    if (reader.pos >= len) throw new RangeError('varint reaches over the end')
    const byte = buf[reader.pos++]!
    value += (byte & 0x7f) * scale
    if (byte < 0x80) return value
    scale *= 128
  }
  throw new RangeError('varint of more than 10 bytes')
}

/** Reads the length of a message and checks that the message ends within the surrounding one. */
export function messageEnd(reader: Reader, end: number): number {
  const length = uvarint(reader)
  if (length > end - reader.pos) throw new RangeError(`field of ${length} bytes, ${end - reader.pos} left`)
  return reader.pos + length
}

export function text(reader: Reader, end: number, decode = strictUtf8): string {
  const start = reader.pos
  const textEnd = messageEnd(reader, end)
  const from = reader.pos
  reader.pos = textEnd
  try {
    return decode.decode(reader.buf.subarray(from, textEnd))
  } catch {
    reader.pos = start
    throw new RangeError('text is not valid UTF-8')
  }
}

/**
 * Skips an unknown field. Throws for the known field numbers, 1 … `known`, because callers skip those only if the wire
 * type is wrong.
 */
export function skip(reader: Reader, tag: number, end: number, known: number): void {
  if (tag >>> 3 <= known)
    throw new RangeError(tag >>> 3 === 0 ? `invalid tag ${tag}` : `wrong wire type ${tag & 7} for field ${tag >>> 3}`)
  const wire = tag & 7
  if (wire === 3 || wire === 4 || wire > 5) throw new RangeError(`invalid tag ${tag}`)
  if (wire === 2) reader.pos = messageEnd(reader, end)
  else reader.skipType(wire)
  if (reader.pos > end) throw new RangeError('field reaches over the end of its message')
}

function int64(reader: Reader): number {
  const start = reader.pos
  const unsigned = uvarint(reader)
  if (unsigned <= Number.MAX_SAFE_INTEGER) return unsigned
  reader.pos = start
  const value = reader.int64() as number | { low: number; high: number }
  return typeof value === 'number' ? value : value.high * 4294967296 + (value.low >>> 0)
}
