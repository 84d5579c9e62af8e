// Builds remote-write requests for a sender: samples are added one by one, each with the labels of its series, which
// were encoded once, when the series appeared. Nothing is allocated per sample. write-encode.ts does the same for a few
// samples at a time.
//
//   version 1  WriteRequest  1 series*
//              TimeSeries    1 labels* { 1 name   2 value }   2 samples*   3 exemplars*   4 histograms*
//   version 2  Request       4 symbols*   5 series*
//              TimeSeries    1 label references   2 samples*   3 histograms*   4 exemplars*   5 metadata
//              Metadata      1 type   3 help   4 unit
//   both       Exemplar      1 labels or their references   2 value   3 time
//
// Numbers are protobuf field numbers, which the methods of ProtoWriter take as their first argument.
import { ByteReader, ByteWriter, utf8Bytes, utf8Text } from '../../src/core/base/bytes.ts'
import type { Histogram } from '../../src/core/model/histogram.ts'
import { hashBytes } from '../../src/core/model/label-bytes.ts'
import type { Labels } from '../../src/core/model/labels.ts'
import {
  isMetricType,
  metricTypeLabel,
  metricTypes,
  metricUnitLabel,
  type Metadata,
} from '../../src/core/model/metadata.ts'
import { ProtoReader, ProtoWriter } from './protobuf.ts'
import { putHistogram } from './read.ts'
import { encodeSnappy } from './snappy.ts'

// Hot paths write tags (field number * 8 + wire type) directly, as bytes
const seriesV1Tag = 0x0a
const symbolTag = 0x22
const seriesV2Tag = 0x2a
const labelRefsTag = 0x0a
const sampleTag = 0x12
const valueTag = 0x09
const timeTag = 0x10
const startTimeTag = 0x18

const histogramStartTimeField = 17

/** The tag and the length of a sample. */
const sampleHeaderBytes = 2
/** The size of a sample besides its time: its header, the value with its tag, and the tag of the time. */
const sampleFixedBytes = 12
/** More than a series of version 1 with one sample takes besides its labels. */
const seriesOverheadBytesMax = 40

// The bits of an index into `SentRequest.described`
const hasTypeBit = 1
const hasUnitBit = 2
const hasHelpBit = 4
const histogramBit = 8
const describedLength = 16

/** The labels of a series as `WriteRequestBuilder.form` has encoded them, in bytes[start, end). */
export type SeriesForm = { bytes: Uint8Array; view: DataView; start: number; end: number }
export type SentExemplar = Readonly<{ labels: readonly string[]; value: number; timeMs: number }>

export interface WriteRequestBuilder {
  readonly contentType: string
  /** The value of X-Prometheus-Remote-Write-Version. */
  readonly version: string
  /** The start time of the next sample, 0 if unknown. Adding the sample resets it. Version 1 does not transmit it. */
  startTimeMs: number
  /** Encodes labels for repeated use in requests. The bytes are valid until the next call. */
  form(labels: Labels): Uint8Array
  /** Decodes the output of `form`. */
  labelsOf(series: SeriesForm): Labels
  /** `low` and `high` are the bits of the value, which distinguish stale markers from other NaNs. */
  sample(series: SeriesForm, timeMs: number, low: number, high: number): void
  /**
   * Adds a sample together with its exemplars, because version 2 forbids series that have only exemplars.
   * @param value a histogram, or the bits of a float.
   */
  sampleWith(
    series: SeriesForm,
    timeMs: number,
    value: Histogram | readonly [low: number, high: number],
    exemplars: readonly SentExemplar[],
  ): void
  /** Returns the compressed request and empties the builder. */
  finish(): SentRequest
}

export type SentRequest = Readonly<{
  body: Uint8Array
  /** The size before compression. */
  bytes: number
  /** Counts the samples by the metadata that they have. An index is a sum of bits such as `hasTypeBit`. */
  described: Uint32Array
}>

const nothingDescribed = new Uint32Array(describedLength)

/** The length of a number as an unsigned varint. */
function varintBytes(value: number): number {
  let bytes = 1
  for (let rest = value; rest >= 0x80; rest = Math.floor(rest / 128)) bytes++
  return bytes
}

/** The length of a time as a varint. Negative numbers take ten bytes. */
function timeBytes(timeMs: number): number {
  return timeMs < 0 ? 10 : varintBytes(timeMs)
}

/**
 * Writes `Sample { double value = 1; int64 timestamp = 2; int64 start_timestamp = 3 }` as field 2 of its series.
 * sampleBytes gives its length.
 */
function putSample(out: ProtoWriter, timeMs: number, low: number, high: number, startTimeMs = 0): void {
  out.u8(sampleTag)
  out.u8(sampleBytes(timeMs, startTimeMs) - sampleHeaderBytes)
  out.u8(valueTag)
  out.u32(low)
  out.u32(high)
  out.u8(timeTag)
  out.varint64(timeMs)
  if (startTimeMs === 0) return
  out.u8(startTimeTag)
  out.varint64(startTimeMs)
}
const sampleBytes = (timeMs: number, startTimeMs: number): number =>
  sampleFixedBytes + timeBytes(timeMs) + (startTimeMs === 0 ? 0 : 1 + timeBytes(startTimeMs))

/** prometheus.WriteRequest: every series contains its labels, which are stored as they are sent. */
export class WriteRequestV1 implements WriteRequestBuilder {
  readonly contentType = 'application/x-protobuf'
  readonly version = '0.1.0'
  startTimeMs = 0
  readonly #out = new ProtoWriter(1 << 16)
  readonly #form = new ProtoWriter(1 << 10)
  /** The previous sample's time, which is mostly the next one's too, and its encoding. */
  #timeMs = NaN
  readonly #encodedTime = new ProtoWriter(16)

  form(labels: Labels): Uint8Array {
    const out = this.#form
    out.length = 0
    for (let i = 0; i < labels.length; i += 2) {
      out.message(1, () => {
        out.string(1, labels[i]!)
        out.string(2, labels[i + 1]!)
      })
    }
    return out.written()
  }

  labelsOf({ bytes, start, end }: SeriesForm): Labels {
    const labels: string[] = []
    const reader = new ProtoReader(bytes.subarray(start, end))
    while (reader.at < reader.end) {
      reader.tag() // the tag of a Label message, which has a name and a value
      reader.readFieldEnd()
      for (let i = 0; i < 2; i++) {
        reader.tag()
        labels.push(reader.text())
      }
    }
    return labels
  }

  sample({ bytes, view, start, end }: SeriesForm, timeMs: number, low: number, high: number): void {
    if (timeMs !== this.#timeMs) this.#setTime(timeMs)
    const time = this.#encodedTime
    const out = this.#out
    out.reserve(end - start + seriesOverheadBytesMax)
    const into = out.bytes
    let to = out.length

    // The series: its tag, its length as a varint, and its labels
    into[to++] = seriesV1Tag
    let length = end - start + sampleFixedBytes + time.length
    while (length >= 0x80) {
      into[to++] = (length & 0x7f) | 0x80
      length >>>= 7
    }
    into[to++] = length
    to = copyInto(out, to, bytes, view, start, end)

    into[to++] = sampleTag
    into[to++] = sampleFixedBytes - sampleHeaderBytes + time.length
    into[to++] = valueTag
    out.view.setUint32(to, low, true)
    out.view.setUint32(to + 4, high, true)
    to += 8
    into[to++] = timeTag
    for (let i = 0; i < time.length; i++) into[to++] = time.bytes[i]!
    out.length = to
  }

  #setTime(timeMs: number): void {
    this.#timeMs = timeMs
    this.#encodedTime.length = 0
    this.#encodedTime.varint64(timeMs)
  }

  sampleWith(
    series: SeriesForm,
    timeMs: number,
    value: Histogram | readonly [low: number, high: number],
    exemplars: readonly SentExemplar[],
  ): void {
    const out = this.#out
    // A histogram gets an entry of its own before the entry with its exemplars. Prometheus reads the exemplars of an
    // entry before its histograms, and drops them if the series does not exist yet.
    if ('schema' in value) {
      out.message(1, () => {
        putLabels(out, series)
        out.message(4, () => putHistogram(out, value, timeMs))
      })
      if (exemplars.length === 0) return
    }
    out.message(1, () => {
      putLabels(out, series)
      if (!('schema' in value)) putSample(out, timeMs, ...value)
      for (const exemplar of exemplars) {
        out.message(3, () => {
          out.raw(this.form(exemplar.labels))
          out.double(2, exemplar.value)
          out.int64(3, exemplar.timeMs)
        })
      }
    })
  }

  finish(): SentRequest {
    const bytes = this.#out.length
    const body = encodeSnappy(this.#out.written())
    this.#out.length = 0
    return { body, bytes, described: nothingDescribed }
  }
}

function putLabels(out: ByteWriter, { bytes, view, start, end }: SeriesForm): void {
  out.reserve(end - start)
  out.length = copyInto(out, out.length, bytes, view, start, end)
}

/**
 * Copies eight bytes at a time, because a call of `set` takes longer than the whole copy.
 * @returns the end of the copy.
 */
function copyInto(
  { bytes: into, view: intoView }: ByteWriter,
  at: number,
  bytes: Uint8Array,
  view: DataView,
  start: number,
  end: number,
): number {
  let from = start
  let to = at
  for (; from + 8 <= end; from += 8, to += 8) intoView.setBigInt64(to, view.getBigInt64(from, true), true)
  while (from < end) into[to++] = bytes[from++]!
  return to
}

const nameLabel = utf8Bytes('__name__')
/** A symbol is an index in a request's table of texts. The first two are always the empty text and `__name__`. */
const emptySymbol = 0
const nameSymbol = 1
/** With type-and-unit-labels, the next two symbols are always `__type__` and `__unit__`. */
const typeLabel = utf8Bytes(metricTypeLabel)
const typeSymbol = 2
const unitLabel = utf8Bytes(metricUnitLabel)
const unitSymbol = 3

/** An entry of `#metadata` begins with a byte for its length, and a byte with bits such as `hasTypeBit`. */
const metadataHeaderBytes = 2
/** The position of the first entry of `#metadata`, which is empty. */
const noMetadata = 0

/**
 * io.prometheus.write.v2.Request: each request has a table of its texts, and series refer to them by number. Texts are
 * compared as bytes, so no strings are created.
 */
export class WriteRequestV2 implements WriteRequestBuilder {
  readonly contentType = 'application/x-protobuf;proto=io.prometheus.write.v2.Request'
  readonly version = '2.0.0'
  startTimeMs = 0
  readonly #series = new ProtoWriter(1 << 16)
  readonly #form = new ByteWriter(1 << 10)
  /** The metadata of the series with a name; null if unknown. */
  readonly #metadataOf: (name: string) => Partial<Metadata> | null
  /** Whether the labels `__type__` and `__unit__` override the metadata of the name. */
  readonly #usesTypeAndUnitLabels: boolean
  /** Encoded metadata (field 5 of a series). The series of one metric share an entry, which they find by position. */
  readonly #metadata = new ProtoWriter(1 << 10)
  /** The counts that `finish` returns as `described`. */
  readonly #describedCounts = new Uint32Array(describedLength)
  /** The distinct pairs of the values of `__type__` and `__unit__`, as symbols: type, unit, type, unit, … */
  readonly #typeUnitPairs: number[] = []
  /** The position in #metadata for each name with such a pair, by name + the pair's index × 2^32. */
  readonly #metadataByLabels = new Map<number, number>()
  /** Field 4 of the request: all texts so far. The first one is empty. */
  readonly #symbols = new ByteWriter(1 << 14)
  /** For every symbol: the position of its text in #symbols, its length and its hash. */
  #starts = new Uint32Array(1 << 10)
  #lengths = new Uint32Array(1 << 10)
  #hashes = new Uint32Array(1 << 10)
  /**
   * For every symbol that is a metric's name: the position of its metadata in #metadata, + 1; 0 before the first use.
   */
  #metadataPositions = new Uint32Array(1 << 10)
  #symbolCount = 0
  /** Finds symbols by the hash of their text, with open addressing. A slot holds symbol + 1, or 0 if it is empty. */
  #table = new Uint32Array(1 << 12)
  /** The symbols of the current series: names and values in turn. */
  #refs = new Uint32Array(64)

  constructor(metadataOf: (name: string) => Partial<Metadata> | null = () => null, usesTypeAndUnitLabels = false) {
    this.#metadataOf = metadataOf
    this.#usesTypeAndUnitLabels = usesTypeAndUnitLabels
    this.#clear()
  }

  #clear(): void {
    this.#series.length = 0
    this.#symbols.length = 0
    this.#table.fill(0)
    this.#symbolCount = 0
    this.#intern(new Uint8Array(0), 0, 0)
    this.#intern(nameLabel, 0, nameLabel.length)
    this.#metadata.length = 0
    for (let i = 0; i < metadataHeaderBytes; i++) this.#metadata.u8(0) // the empty entry
    this.#describedCounts.fill(0)
    if (!this.#usesTypeAndUnitLabels) return
    for (const label of [typeLabel, unitLabel]) this.#intern(label, 0, label.length)
    this.#metadataByLabels.clear()
    this.#typeUnitPairs.length = 0
  }

  /** Encodes labels as length-prefixed texts. */
  form(labels: Labels): Uint8Array {
    this.#form.length = 0
    for (const text of labels) this.#form.text(text)
    return this.#form.written()
  }

  labelsOf({ bytes, start, end }: SeriesForm): Labels {
    const labels: string[] = []
    const reader = new ByteReader(bytes, start, end)
    while (reader.remaining() > 0) labels.push(reader.text())
    return labels
  }

  /** The symbol of the text in bytes[start, end). Adds it to the request's table if it is new. */
  #intern(bytes: Uint8Array, start: number, end: number): number {
    const hash = hashBytes(bytes, start, end)
    const length = end - start
    let mask = this.#table.length - 1
    const texts = this.#symbols.bytes
    let slot = hash & mask
    for (; ; slot = (slot + 1) & mask) {
      const candidate = this.#table[slot]! - 1
      if (candidate < 0) break
      if (this.#hashes[candidate] !== hash || this.#lengths[candidate] !== length) continue
      const textStart = this.#starts[candidate]!
      let equalBytes = 0
      while (equalBytes < length && texts[textStart + equalBytes] === bytes[start + equalBytes]) equalBytes++
      if (equalBytes === length) return candidate
    }

    // The text is new. The search for a free slot starts again, because growing replaces the table.
    const symbol = this.#symbolCount++
    if (symbol === this.#starts.length) this.#grow()
    mask = this.#table.length - 1
    slot = hash & mask
    while (this.#table[slot] !== 0) slot = (slot + 1) & mask
    this.#table[slot] = symbol + 1
    this.#hashes[symbol] = hash
    this.#lengths[symbol] = length
    this.#metadataPositions[symbol] = 0
    this.#symbols.u8(symbolTag)
    this.#symbols.uvarint(length)
    this.#starts[symbol] = this.#symbols.length
    this.#symbols.part(bytes, start, end)
    return symbol
  }

  #grow(): void {
    const size = this.#starts.length * 2
    const larger = (column: Uint32Array): Uint32Array<ArrayBuffer> => {
      const grown = new Uint32Array(size)
      grown.set(column)
      return grown
    }
    this.#starts = larger(this.#starts)
    this.#lengths = larger(this.#lengths)
    this.#hashes = larger(this.#hashes)
    this.#metadataPositions = larger(this.#metadataPositions)
    this.#table = new Uint32Array(size * 4)
    const mask = this.#table.length - 1
    // The newest symbol is left out, because the caller is about to insert it
    for (let symbol = 0; symbol < this.#symbolCount - 1; symbol++) {
      let slot = this.#hashes[symbol]! & mask
      while (this.#table[slot] !== 0) slot = (slot + 1) & mask
      this.#table[slot] = symbol + 1
    }
  }

  /** Fills #refs with the symbols of a series' labels. @returns their number. */
  #internLabels({ bytes, start, end }: SeriesForm): number {
    let count = 0
    for (let at = start; at < end;) {
      // Reads the length of the text, a varint
      let length = 0
      let scale = 1
      for (;;) {
        const byte = bytes[at++]!
        length += (byte & 0x7f) * scale
        if (byte < 0x80) break
        scale *= 128
      }
      if (count === this.#refs.length) {
        const grown = new Uint32Array(count * 2)
        grown.set(this.#refs)
        this.#refs = grown
      }
      this.#refs[count++] = this.#intern(bytes, at, at + length)
      at += length
    }
    return count
  }

  /** The position in #metadata for the series whose labels are in #refs. Encodes the metadata at its first use. */
  #metadataPosition(count: number): number {
    let name = emptySymbol
    let type = emptySymbol
    let unit = emptySymbol
    for (let i = 0; i < count; i += 2) {
      const label = this.#refs[i]!
      if (label === nameSymbol) name = this.#refs[i + 1]!
      else if (this.#usesTypeAndUnitLabels && label === typeSymbol) type = this.#refs[i + 1]!
      else if (this.#usesTypeAndUnitLabels && label === unitSymbol) unit = this.#refs[i + 1]!
    }

    if (type !== emptySymbol || unit !== emptySymbol) return this.#labelledMetadataPosition(name, type, unit)
    if (name === emptySymbol) return noMetadata
    if (this.#metadataPositions[name] === 0) {
      // The call adds symbols and may replace the column, so it must come before the assignment
      const position = this.#encodeMetadata(name, emptySymbol, emptySymbol)
      this.#metadataPositions[name] = position + 1
    }
    return this.#metadataPositions[name]! - 1
  }

  /** For a series with the label `__type__` or `__unit__`. Searches their pairs linearly, because there are few. */
  #labelledMetadataPosition(name: number, type: number, unit: number): number {
    const pairs = this.#typeUnitPairs
    let pair = 0
    while (pair < pairs.length && (pairs[pair] !== type || pairs[pair + 1] !== unit)) pair += 2
    if (pair === pairs.length) pairs.push(type, unit)
    const key = name + pair * 2 ** 32
    const cached = this.#metadataByLabels.get(key)
    if (cached !== undefined) return cached
    const position = this.#encodeMetadata(name, type, unit)
    this.#metadataByLabels.set(key, position)
    return position
  }

  #textOf(symbol: number): string {
    const start = this.#starts[symbol]!
    return utf8Text(this.#symbols.bytes.subarray(start, start + this.#lengths[symbol]!))
  }

  /**
   * Encodes the metadata of a metric, and returns its position in #metadata. All parameters are symbols. `typeValue`
   * and `unitValue` are the values of `__type__` and `__unit__`. Unless empty, they override the metadata of the name.
   */
  #encodeMetadata(name: number, typeValue: number, unitValue: number): number {
    const metadata = this.#metadataOf(this.#textOf(name))
    if (metadata === null && typeValue === emptySymbol && unitValue === emptySymbol) return noMetadata

    const labelledType = this.#textOf(typeValue)
    const type = labelledType !== 'unknown' && isMetricType(labelledType) ? labelledType : (metadata?.type ?? 'unknown')
    const symbolOf = (text: string): number => {
      const bytes = utf8Bytes(text)
      return this.#intern(bytes, 0, bytes.length)
    }
    const help = symbolOf(metadata?.help ?? '')
    const unit = unitValue === emptySymbol ? symbolOf(metadata?.unit ?? '') : unitValue

    let bits = 0
    if (type !== 'unknown') bits |= hasTypeBit
    if (unit !== emptySymbol) bits |= hasUnitBit
    if (help !== emptySymbol) bits |= hasHelpBit

    const out = this.#metadata
    const position = out.length
    // Room for the length, which is set below
    out.u8(0)
    out.u8(bits)
    out.message(5, () => {
      out.int64(1, metricTypes.indexOf(type))
      out.int64(3, help)
      out.int64(4, unit)
    })
    out.bytes[position] = out.length - position - metadataHeaderBytes
    return position
  }

  sample(series: SeriesForm, timeMs: number, low: number, high: number): void {
    const count = this.#internLabels(series)
    const refs = this.#refs
    let refBytes = 0
    for (let i = 0; i < count; i++) refBytes += varintBytes(refs[i]!)
    const metadataPosition = this.#metadataPosition(count)
    const startTimeMs = this.#takeStartTime()
    const out = this.#series
    const refsFieldBytes = 1 + varintBytes(refBytes) + refBytes
    const metadataBytes = this.#metadata.bytes[metadataPosition]!

    out.u8(seriesV2Tag)
    out.uvarint(refsFieldBytes + sampleBytes(timeMs, startTimeMs) + metadataBytes)
    this.#putRefs(count, refBytes)
    putSample(out, timeMs, low, high, startTimeMs)
    this.#putMetadata(metadataPosition, 'float')
  }

  #takeStartTime(): number {
    const startTimeMs = this.startTimeMs
    this.startTimeMs = 0
    return startTimeMs
  }

  /** Copies an entry of #metadata into the current series, and counts the sample for `SentRequest.described`. */
  #putMetadata(position: number, kind: 'float' | 'histogram'): void {
    const { bytes } = this.#metadata
    const length = bytes[position]!
    const bits = bytes[position + 1]!
    this.#describedCounts[kind === 'histogram' ? bits | histogramBit : bits]!++
    const start = position + metadataHeaderBytes
    for (let i = 0; i < length; i++) this.#series.u8(bytes[start + i]!)
  }

  #putRefs(count: number, refBytes: number): void {
    const out = this.#series
    out.u8(labelRefsTag)
    out.uvarint(refBytes)
    for (let i = 0; i < count; i++) out.uvarint(this.#refs[i]!)
  }

  /** @returns the number of references. */
  #putSeriesRefs(series: SeriesForm): number {
    const count = this.#internLabels(series)
    let refBytes = 0
    for (let i = 0; i < count; i++) refBytes += varintBytes(this.#refs[i]!)
    this.#putRefs(count, refBytes)
    return count
  }

  sampleWith(
    series: SeriesForm,
    timeMs: number,
    value: Histogram | readonly [low: number, high: number],
    exemplars: readonly SentExemplar[],
  ): void {
    const out = this.#series
    out.message(5, () => {
      const refCount = this.#putSeriesRefs(series)
      const metadataPosition = this.#metadataPosition(refCount)
      const startTimeMs = this.#takeStartTime()
      if ('schema' in value) {
        out.message(3, () => {
          putHistogram(out, value, timeMs)
          if (startTimeMs !== 0) out.int64(histogramStartTimeField, startTimeMs)
        })
      } else putSample(out, timeMs, ...value, startTimeMs)
      for (const exemplar of exemplars) {
        const refs = exemplar.labels.map((label) => {
          const text = utf8Bytes(label)
          return this.#intern(text, 0, text.length)
        })
        out.message(4, () => {
          out.packedUint32(1, refs)
          out.double(2, exemplar.value)
          out.int64(3, exemplar.timeMs)
        })
      }
      this.#putMetadata(metadataPosition, 'schema' in value ? 'histogram' : 'float')
    })
  }

  finish(): SentRequest {
    this.#symbols.raw(this.#series.written())
    const bytes = this.#symbols.length
    const body = encodeSnappy(this.#symbols.written())
    const described = this.#describedCounts.slice()
    this.#clear()
    return { body, bytes, described }
  }
}
