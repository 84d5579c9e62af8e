// Builds remote-write requests for a sender: samples are added one by one, each with the labels of its series, which
// were encoded once, when the series appeared. Nothing is allocated per sample. write-encode.ts does the same for a few
// samples at a time.
//
// Hot paths write protobuf tags (field number * 8 + wire type) as bytes. In a request: 10 a series of version 1, 34 a
// symbol and 42 a series of version 2. In a series: 10 its labels, 0x12 a sample. In a sample: 9 the value, 16 the
// time, 24 the start time.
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
  /**
   * Returns the compressed request and empties the builder.
   * `described` counts samples by their metadata: the index is the sum of 1 for a type, 2 for a unit, 4 for a help
   * text, and 8 for histograms.
   */
  finish(): SentRequest
}
/** `bytes` is the size before compression. */
export type SentRequest = Readonly<{ body: Uint8Array; bytes: number; described: Uint32Array }>

const nothingDescribed = new Uint32Array(16)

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
  out.u8(0x12)
  out.u8(sampleBytes(timeMs, startTimeMs) - 2)
  out.u8(9)
  out.u32(low)
  out.u32(high)
  out.u8(16)
  out.varint64(timeMs)
  if (startTimeMs === 0) return
  out.u8(24)
  out.varint64(startTimeMs)
}
const sampleBytes = (timeMs: number, startTimeMs: number): number =>
  12 + timeBytes(timeMs) + (startTimeMs === 0 ? 0 : 1 + timeBytes(startTimeMs))

/** prometheus.WriteRequest: every series contains its labels, which are stored as they are sent. */
export class WriteRequestV1 implements WriteRequestBuilder {
  readonly contentType = 'application/x-protobuf'
  readonly version = '0.1.0'
  startTimeMs = 0
  readonly #out = new ProtoWriter(1 << 16)
  readonly #form = new ProtoWriter(1 << 10)
  /** The previous sample's time, which is mostly the next one's too, and its encoding. */
  #timeMs = NaN
  readonly #time = new ProtoWriter(16)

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
      reader.span()
      for (let i = 0; i < 2; i++) {
        reader.tag()
        labels.push(reader.text())
      }
    }
    return labels
  }

  sample({ bytes, view, start, end }: SeriesForm, timeMs: number, low: number, high: number): void {
    if (timeMs !== this.#timeMs) this.#setTime(timeMs)
    const time = this.#time
    const out = this.#out
    out.reserve(end - start + 40)
    const into = out.bytes
    let to = out.length
    into[to++] = 10
    // Besides its time, a sample takes 12 bytes: its tag and length, the value with its tag, and the tag of the time
    let length = end - start + 12 + time.length
    while (length >= 0x80) {
      into[to++] = (length & 0x7f) | 0x80
      length >>>= 7
    }
    into[to++] = length
    to = copyInto(out, to, bytes, view, start, end)
    into[to++] = 0x12
    into[to++] = 10 + time.length
    into[to++] = 9
    out.view.setUint32(to, low, true)
    out.view.setUint32(to + 4, high, true)
    to += 8
    into[to++] = 16
    for (let i = 0; i < time.length; i++) into[to++] = time.bytes[i]!
    out.length = to
  }

  #setTime(timeMs: number): void {
    this.#timeMs = timeMs
    this.#time.length = 0
    this.#time.varint64(timeMs)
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
        copy(out, series)
        out.message(4, () => putHistogram(out, value, timeMs))
      })
      if (exemplars.length === 0) return
    }
    out.message(1, () => {
      copy(out, series)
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

function copy(out: ByteWriter, { bytes, view, start, end }: SeriesForm): void {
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
/** A symbol is an index in a request's table of texts. Symbol 0 is the empty text, and 1 is always `__name__`. */
const nameSymbol = 1
/** With type-and-unit-labels, the next two symbols are always `__type__` and `__unit__`. */
const typeLabel = utf8Bytes(metricTypeLabel)
const typeSymbol = 2
const unitLabel = utf8Bytes(metricUnitLabel)
const unitSymbol = 3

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
  readonly #readsLabels: boolean
  /**
   * Encoded metadata (field 5 of a series), which the series of one metric share: each preceded by its length and its
   * bits for `described`. The first one is empty.
   */
  readonly #metadata = new ProtoWriter(1 << 10)
  /** The counts that `finish` returns as `described`. */
  readonly #counts = new Uint32Array(16)
  /** Pairs of type and unit from labels, as symbols. */
  readonly #labelPairs: number[] = []
  /** The position in #metadata for each name with such a pair, by name + the pair's index × 2^32. */
  readonly #ofLabels = new Map<number, number>()
  /** Field 4 of the request: all texts so far. The first one is empty. */
  readonly #symbols = new ByteWriter(1 << 14)
  /** For every symbol: the position of its text in #symbols, its length and its hash. */
  #starts = new Uint32Array(1 << 10)
  #lengths = new Uint32Array(1 << 10)
  #hashes = new Uint32Array(1 << 10)
  /**
   * For every symbol that is a metric's name: the position of its metadata in #metadata, + 1; 0 before the first use.
   */
  #described = new Uint32Array(1 << 10)
  /** The number of symbols. */
  #count = 0
  /** A hash table with open addressing: symbol + 1. */
  #table = new Uint32Array(1 << 12)
  /** The symbols of the current series: names and values in turn. */
  #refs = new Uint32Array(64)

  constructor(metadataOf: (name: string) => Partial<Metadata> | null = () => null, readsLabels = false) {
    this.#metadataOf = metadataOf
    this.#readsLabels = readsLabels
    this.#clear()
  }

  #clear(): void {
    this.#series.length = 0
    this.#symbols.length = 0
    this.#table.fill(0)
    this.#count = 0
    this.#symbol(new Uint8Array(0), 0, 0)
    this.#symbol(nameLabel, 0, nameLabel.length)
    this.#metadata.length = 0
    this.#metadata.u8(0)
    this.#metadata.u8(0)
    this.#counts.fill(0)
    if (!this.#readsLabels) return
    for (const label of [typeLabel, unitLabel]) this.#symbol(label, 0, label.length)
    this.#ofLabels.clear()
    this.#labelPairs.length = 0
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
  #symbol(bytes: Uint8Array, start: number, end: number): number {
    const hash = hashBytes(bytes, start, end)
    const length = end - start
    let mask = this.#table.length - 1
    const known = this.#symbols.bytes
    let slot = hash & mask
    for (let entry = this.#table[slot]!; entry !== 0; entry = this.#table[(slot = (slot + 1) & mask)]!) {
      if (this.#hashes[entry - 1] !== hash || this.#lengths[entry - 1] !== length) continue
      const at = this.#starts[entry - 1]!
      let same = 0
      while (same < length && known[at + same] === bytes[start + same]) same++
      if (same === length) return entry - 1
    }
    const symbol = this.#count++
    if (symbol === this.#starts.length) this.#grow()
    mask = this.#table.length - 1
    slot = hash & mask
    while (this.#table[slot] !== 0) slot = (slot + 1) & mask
    this.#table[slot] = symbol + 1
    this.#hashes[symbol] = hash
    this.#lengths[symbol] = length
    this.#described[symbol] = 0
    this.#symbols.u8(34)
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
    this.#described = larger(this.#described)
    this.#table = new Uint32Array(size * 4)
    const mask = this.#table.length - 1
    // The newest symbol is left out, because the caller is about to insert it
    for (let symbol = 0; symbol < this.#count - 1; symbol++) {
      let slot = this.#hashes[symbol]! & mask
      while (this.#table[slot] !== 0) slot = (slot + 1) & mask
      this.#table[slot] = symbol + 1
    }
  }

  /** Fills #refs with the symbols of a series' labels. @returns their number. */
  #refer({ bytes, start, end }: SeriesForm): number {
    let count = 0
    for (let at = start; at < end;) {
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
      this.#refs[count++] = this.#symbol(bytes, at, at + length)
      at += length
    }
    return count
  }

  /** @returns the position in #metadata for the series whose labels are in #refs. */
  #describe(count: number): number {
    let name = 0
    let type = 0
    let unit = 0
    for (let i = 0; i < count; i += 2) {
      const label = this.#refs[i]!
      if (label === nameSymbol) name = this.#refs[i + 1]!
      else if (this.#readsLabels && label === typeSymbol) type = this.#refs[i + 1]!
      else if (this.#readsLabels && label === unitSymbol) unit = this.#refs[i + 1]!
    }
    if (type !== 0 || unit !== 0) return this.#describeLabelled(name, type, unit)
    if (name === 0) return 0
    if (this.#described[name] === 0) {
      // The call adds symbols and may replace the column, so it must come before the assignment
      const at = this.#describeMetric(name, 0, 0)
      this.#described[name] = at + 1
    }
    return this.#described[name]! - 1
  }

  /** Searches the pairs of type and unit linearly, because there are few. */
  #describeLabelled(name: number, type: number, unit: number): number {
    const pairs = this.#labelPairs
    let pair = 0
    while (pair < pairs.length && (pairs[pair] !== type || pairs[pair + 1] !== unit)) pair += 2
    if (pair === pairs.length) pairs.push(type, unit)
    const key = name + pair * 2 ** 32
    const known = this.#ofLabels.get(key)
    if (known !== undefined) return known
    const at = this.#describeMetric(name, type, unit)
    this.#ofLabels.set(key, at)
    return at
  }

  #textOf(symbol: number): string {
    const start = this.#starts[symbol]!
    return utf8Text(this.#symbols.bytes.subarray(start, start + this.#lengths[symbol]!))
  }

  /**
   * Encodes the metadata of a metric, and returns its position in #metadata. All parameters are symbols. `typeText` and
   * `unitText` are the values of `__type__` and `__unit__`, or 0 for none. They override the metadata of the name.
   */
  #describeMetric(name: number, typeText: number, unitText: number): number {
    const known = this.#metadataOf(this.#textOf(name))
    if (known === null && typeText + unitText === 0) return 0
    const labelled = this.#textOf(typeText)
    const type = labelled !== 'unknown' && isMetricType(labelled) ? labelled : (known?.type ?? 'unknown')
    const symbolOf = (text: string): number => {
      const bytes = utf8Bytes(text)
      return this.#symbol(bytes, 0, bytes.length)
    }
    const help = symbolOf(known?.help ?? '')
    const unit = unitText === 0 ? symbolOf(known?.unit ?? '') : unitText
    const out = this.#metadata
    const at = out.length
    // Room for the length, which is set below
    out.u8(0)
    out.u8((type === 'unknown' ? 0 : 1) + (unit === 0 ? 0 : 2) + (help === 0 ? 0 : 4))
    out.message(5, () => {
      out.int64(1, metricTypes.indexOf(type))
      out.int64(3, help)
      out.int64(4, unit)
    })
    out.bytes[at] = out.length - at - 2
    return at
  }

  sample(series: SeriesForm, timeMs: number, low: number, high: number): void {
    const count = this.#refer(series)
    const refs = this.#refs
    let refBytes = 0
    for (let i = 0; i < count; i++) refBytes += varintBytes(refs[i]!)
    const about = this.#describe(count)
    const start = this.#takeStart()
    const out = this.#series
    out.u8(42)
    out.uvarint(1 + varintBytes(refBytes) + refBytes + sampleBytes(timeMs, start) + this.#metadata.bytes[about]!)
    this.#putRefs(count, refBytes)
    putSample(out, timeMs, low, high, start)
    this.#putMetadata(about, 0)
  }

  #takeStart(): number {
    const start = this.startTimeMs
    this.startTimeMs = 0
    return start
  }

  /** @param kind 0 for a float, 8 for a histogram. */
  #putMetadata(at: number, kind: number): void {
    const { bytes } = this.#metadata
    const length = bytes[at]!
    this.#counts[kind + bytes[at + 1]!]!++
    for (let i = 2; i < length + 2; i++) this.#series.u8(bytes[at + i]!)
  }

  #putRefs(count: number, refBytes: number): void {
    const out = this.#series
    out.u8(10)
    out.uvarint(refBytes)
    for (let i = 0; i < count; i++) out.uvarint(this.#refs[i]!)
  }

  /** @returns the number of references. */
  #putSeriesRefs(series: SeriesForm): number {
    const count = this.#refer(series)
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
      const about = this.#describe(this.#putSeriesRefs(series))
      const start = this.#takeStart()
      if ('schema' in value) {
        out.message(3, () => {
          putHistogram(out, value, timeMs)
          if (start !== 0) out.int64(17, start)
        })
      } else putSample(out, timeMs, ...value, start)
      for (const exemplar of exemplars) {
        const refs = exemplar.labels.map((label) => {
          const text = utf8Bytes(label)
          return this.#symbol(text, 0, text.length)
        })
        out.message(4, () => {
          out.packedUint32(1, refs)
          out.double(2, exemplar.value)
          out.int64(3, exemplar.timeMs)
        })
      }
      this.#putMetadata(about, 'schema' in value ? 8 : 0)
    })
  }

  finish(): SentRequest {
    this.#symbols.raw(this.#series.written())
    const bytes = this.#symbols.length
    const body = encodeSnappy(this.#symbols.written())
    const described = this.#counts.slice()
    this.#clear()
    return { body, bytes, described }
  }
}
