// Decodes io.prometheus.write.v2.Request (remote write 2.0) into columns.
//
//   Request     4 symbols* <string>   5 timeseries*
//   TimeSeries  1 labels_refs <uint32*>   2 samples*   3 histograms*   4 exemplars*   5 metadata
//   Sample      1 value   2 timestamp   3 start_timestamp
//   Exemplar    1 labels_refs   2 value   3 timestamp        Metadata  1 type   3 help_ref   4 unit_ref
//
// Source: prometheus prompb/io/prometheus/write/v2/types.proto and the remote-write 2.0 specification. Symbol numbers
// differ from request to request, so the key of a series consists of the texts that its references stand for, each
// preceded by its length. The cache maps that key to the series' handle, the storage's number for it.
//
// The code compares tags, which are the field number * 8 + the wire type. `reader.span()` reads the length of a field,
// and returns its end.
import { ByteReader, ByteWriter } from '../../src/core/base/bytes.ts'
import { exemplarFits, type Appender } from '../../src/core/model/appender.ts'
import { labelsFrom, metricNameLabel } from '../../src/core/model/labels.ts'
import { metricTypes, type MetricType } from '../../src/core/model/metadata.ts'
import type { SeriesCacheOptions } from './series-cache.ts'
import { textOf } from './series-labels.ts'
import { StartZeros } from './start-zeros.ts'
import { tooFarAhead, WriteDecoder } from './write-decoder.ts'
import { readHistogram } from './write-histogram.ts'

export type WriteV2Options = Readonly<{
  /** Adds __type__ and __unit__ from the metadata to the labels (--enable-feature=type-and-unit-labels). */
  typeAndUnitLabels: boolean
  /** Adds a zero at the start timestamp of a sample (--enable-feature=created-timestamp-zero-ingestion). */
  startZeros: boolean
  /** Stores start timestamps (--enable-feature=st-storage). */
  startTimes: boolean
}>

/** The suffixes to remove from the name of a series to get that of its family, which the metadata describes. */
const seriesSuffixes: Partial<Record<MetricType, RegExp>> = {
  histogram: /_(bucket|sum|count|created)$/,
  gaugehistogram: /_(bucket|gsum|gcount)$/,
  summary: /_(sum|count|created)$/,
}

export class WriteV2Decoder extends WriteDecoder {
  readonly zeros = new StartZeros()
  readonly #options: WriteV2Options
  /** Where the text of each symbol is in the message. `#symbols` is their number. */
  #symbolStart = new Uint32Array(1024)
  #symbolEnd = new Uint32Array(1024)
  #symbols = 0
  /** The symbol `__name__` of this message; −1 until it is found. */
  #nameSymbol = -1
  /** The symbols of the current series' labels: names and values in turn. */
  #refs = new Uint32Array(256)
  #refCount = 0
  readonly #key = new ByteWriter(4096)
  /** The number of samples and histograms in the last message whose series have no metadata. */
  withoutMetadata = 0

  constructor(appender: Appender, cache: Omit<SeriesCacheOptions, 'release'>, options: WriteV2Options) {
    super(appender, cache)
    this.#options = options
  }

  protected message(): void {
    const reader = this.reader
    const end = reader.end
    this.#symbols = 0
    this.#nameSymbol = -1
    this.withoutMetadata = 0
    this.zeros.clear()
    // symbols may come after the series that refer to them
    while (reader.at < end) {
      const tag = reader.tag()
      if (tag === 0x22) {
        const stop = reader.span()
        if (this.#symbols === this.#symbolStart.length) this.#growSymbols()
        this.#symbolStart[this.#symbols] = reader.at
        this.#symbolEnd[this.#symbols++] = stop
        reader.at = stop
      } else if (tag >>> 3 === 4 || (tag >>> 3 === 5 && tag !== 0x2a)) throw reader.wrongType(tag)
      else reader.skip(tag)
    }
    reader.at = 0
    while (reader.at < end) {
      const tag = reader.tag()
      if (tag !== 0x2a) {
        reader.skip(tag)
        continue
      }
      const stop = reader.span()
      reader.end = stop
      this.#series(stop)
      reader.end = end
    }
  }

  #series(end: number): void {
    const reader = this.reader
    const start = reader.at
    let samples = 0
    let histograms = 0
    let type = 0
    let help = 0
    let unit = 0
    this.#refCount = 0
    // reads the labels and metadata first, because fields may be in any order
    while (reader.at < end) {
      const tag = reader.tag()
      if (tag === 0x0a || tag === 0x08) this.#readRefs(tag)
      else if (tag === 0x2a) {
        const stop = reader.span()
        while (reader.at < stop) {
          const field = reader.tag()
          if (field === 0x08) type = reader.uint32()
          else if (field === 0x18) help = reader.uint32()
          else if (field === 0x20) unit = reader.uint32()
          else reader.skip(field)
        }
        if (reader.at !== stop) throw reader.short()
      } else {
        if (tag === 0x12) samples++
        else if (tag === 0x1a) histograms++
        else if (tag !== 0x22 && tag >>> 3 <= 5) throw reader.wrongType(tag)
        reader.skip(tag)
      }
    }
    const bad = this.#checkRefs('labelRefs')
    if (bad !== '') {
      this.refuse(`parsing labels for series [${this.#refs.subarray(0, this.#refCount).join(' ')}]: ${bad}`)
      this.invalidLabels += samples + histograms
      return
    }
    if (unit >= this.#symbols || help >= this.#symbols) {
      const which = unit >= this.#symbols ? `unit_ref ${unit}` : `help_ref ${help}`
      const refs = this.#refs.subarray(0, this.#refCount).join(' ')
      this.refuse(
        `parsing metadata for series [${refs}]: metadata ${which} outside of symbols table (size ${this.#symbols})`,
      )
      return
    }
    const handle = this.#handle(type, unit)
    if (handle < 0) {
      this.invalidLabels += samples + histograms
      this.refuse(`invalid metric name or labels, got ${this.#printSeries()}: ${this.lastFault}`)
      return
    }
    if (samples + histograms === 0) {
      this.refuse(`TimeSeries must contain at least one sample or histogram for series ${this.#printSeries()}`)
      return
    }
    if (type === 0 && this.#symbolLength(unit) === 0 && this.#symbolLength(help) === 0)
      this.withoutMetadata += samples + histograms
    else this.#metadata(type, help, unit, histograms > 0)
    reader.at = start
    while (reader.at < end) {
      const tag = reader.tag()
      if (tag === 0x12) this.#sample(handle, reader.span())
      else if (tag === 0x1a) {
        const read = readHistogram(reader, reader.span())
        const isTaken = this.addHistogram(handle, read.histogram, read.timeMs, read.startTimeMs, this.#forSeries)
        if (isTaken && this.#options.startZeros) this.zeros.beforeLastHistogram(this.columns)
      } else if (tag === 0x22) this.#exemplar(handle, reader.span())
      else reader.skip(tag)
    }
  }

  /** Records the metadata of the series' family, unless that was done recently. `help` and `unit` are symbols. */
  #metadata(typeNumber: number, help: number, unit: number, isNative: boolean): void {
    const refs = this.#refs
    let at = 0
    while (at < this.#refCount && refs[at] !== this.#nameSymbol && this.#symbol(refs[at]!) !== metricNameLabel) at += 2
    if (at === this.#refCount) return
    this.#nameSymbol = refs[at]!
    const name = refs[at + 1]!
    if (!this.wantsMetadata(this.#symbolStart[name]!, this.#symbolEnd[name]!)) return
    const type = metricTypes[typeNumber] ?? 'unknown'
    const text = (symbol: number): string => this.textAt(this.#symbolStart[symbol]!, this.#symbolEnd[symbol]!)
    // Replacing '' changes nothing: the name of a native histogram has no suffix
    const family = text(name).replace(isNative ? '' : (seriesSuffixes[type] ?? ''), '')
    this.addMetadata(family, { type, help: text(help), unit: text(unit) })
  }

  #sample(handle: number, end: number): void {
    const reader = this.reader
    const outer = reader.end
    reader.end = end
    let value = 0
    let time = 0
    let startTime = 0
    while (reader.at < end) {
      const tag = reader.tag()
      if (tag === 0x09) value = reader.double()
      else if (tag === 0x10) time = reader.int64()
      else if (tag === 0x18) startTime = reader.int64()
      else if (tag >>> 3 <= 3) throw reader.wrongType(tag)
      else reader.skip(tag)
    }
    reader.end = outer
    if (time > this.timeMaxMs) {
      this.refuse(tooFarAhead + this.#forSeries())
      return
    }
    if (this.#options.startZeros) this.zeros.before(this.columns, handle, startTime, time)
    this.columns.add(handle, time, value)
    if (this.#options.startTimes) this.columns.startedAt(startTime)
  }

  #exemplar(handle: number, end: number): void {
    const reader = this.reader
    const outer = reader.end
    reader.end = end
    let value = 0
    let timeMs = 0
    // the exemplar's references are read into new memory, because error messages still need those of the series
    const refs = this.#refs
    const count = this.#refCount
    this.#refs = new Uint32Array(8)
    this.#refCount = 0
    while (reader.at < end) {
      const tag = reader.tag()
      if (tag === 0x0a || tag === 0x08) this.#readRefs(tag)
      else if (tag === 0x11) value = reader.double()
      else if (tag === 0x18) timeMs = reader.int64()
      else if (tag >>> 3 <= 3) throw reader.wrongType(tag)
      else reader.skip(tag)
    }
    reader.end = outer
    const bad = this.#checkRefs('labelRefs')
    const pairs: [string, string][] = []
    if (bad === '') {
      for (let i = 0; i < this.#refCount; i += 2)
        pairs.push([this.#symbol(this.#refs[i]!), this.#symbol(this.#refs[i + 1]!)])
    }
    this.#refs = refs
    this.#refCount = count
    if (bad !== '') this.refuse(`parsing exemplar for series ${this.#printSeries()}: ${bad}`)
    else if (timeMs <= this.timeMaxMs && exemplarFits(pairs.flat())) {
      this.columns.exemplars.push({ handle, labels: labelsFrom(pairs), value, timeMs, hasTime: timeMs !== 0 })
    }
  }

  #readRefs(tag: number): void {
    const reader = this.reader
    const packed = tag === 0x0a
    const stop = packed ? reader.span() : reader.at + 1
    do {
      if (packed && reader.at >= stop) break
      if (this.#refCount === this.#refs.length) {
        const refs = new Uint32Array(this.#refs.length * 2)
        refs.set(this.#refs)
        this.#refs = refs
      }
      this.#refs[this.#refCount++] = reader.uint32()
    } while (packed)
    if (packed && reader.at !== stop) throw reader.short()
  }

  /** Returns the problem with `#refs`; '' if they are valid. */
  #checkRefs(what: string): string {
    if (this.#refCount % 2 !== 0) return `invalid ${what} length ${this.#refCount}`
    for (let i = 0; i < this.#refCount; i += 2) {
      const name = this.#refs[i]!
      const value = this.#refs[i + 1]!
      if (name >= this.#symbols || value >= this.#symbols) {
        return `${what} ${name} (name) = ${value} (value) outside of symbols table (size ${this.#symbols})`
      }
    }
    return ''
  }

  /** Returns the handle of the series, or −1 if its labels are invalid. The references must already be checked. */
  #handle(type: number, unit: number): number {
    const reader = this.reader
    const bytes = reader.bytes
    const key = this.#key
    key.length = 0
    for (let i = 0; i < this.#refCount; i++) {
      const from = this.#symbolStart[this.#refs[i]!]!
      const to = this.#symbolEnd[this.#refs[i]!]!
      key.uvarint(to - from)
      key.part(bytes, from, to)
    }
    const overrides =
      this.#options.typeAndUnitLabels && ((type > 0 && type < metricTypes.length) || this.#symbolLength(unit) > 0)
    if (overrides) {
      key.u8(type)
      key.raw(bytes.subarray(this.#symbolStart[unit]!, this.#symbolEnd[unit]!))
    }
    const known = this.known(key)
    if (known >= 0) return known
    return overrides ? this.#openTyped(type, unit) : this.#openRefs()
  }

  protected override printKey(key: Uint8Array): string {
    // A key may end with a type and a unit, which look like the beginning of a label
    if (this.#options.typeAndUnitLabels) return ''
    const reader = new ByteReader(key)
    this.ranges.clear()
    while (reader.remaining() > 0) {
      const nameLength = reader.raw(reader.uvarint()).length
      const nameEnd = reader.position
      const valueLength = reader.raw(reader.uvarint()).length
      this.ranges.push(nameEnd - nameLength, nameEnd, reader.position - valueLength, reader.position)
    }
    return this.ranges.print(key)
  }

  #openRefs(): number {
    this.ranges.clear()
    for (let i = 0; i < this.#refCount; i += 2) this.#pushRef(this.#refs[i]!, this.#refs[i + 1]!)
    return this.open(this.reader.bytes, this.#key.bytes, this.#key.view, 0, this.#key.length)
  }

  /**
   * Opens a series with type and unit labels from the metadata.
   * The message does not contain the texts of these two labels, so all labels are first copied into a new buffer.
   */
  #openTyped(type: number, unit: number): number {
    const texts = new ByteWriter(1024)
    this.ranges.clear()
    const add = (name: Uint8Array, value: Uint8Array): void => {
      const nameStart = texts.length
      texts.raw(name)
      const valueStart = texts.length
      texts.raw(value)
      this.ranges.push(nameStart, valueStart, valueStart, texts.length)
    }
    for (let i = 0; i < this.#refCount; i += 2) {
      const name = this.#symbol(this.#refs[i]!)
      if (name !== typeLabel && name !== unitLabel)
        add(this.#symbolBytes(this.#refs[i]!), this.#symbolBytes(this.#refs[i + 1]!))
    }
    if (type > 0 && type < metricTypes.length) add(utf8.encode(typeLabel), utf8.encode(metricTypes[type]))
    if (this.#symbolLength(unit) > 0) add(utf8.encode(unitLabel), this.#symbolBytes(unit))
    return this.open(texts.bytes, this.#key.bytes, this.#key.view, 0, this.#key.length)
  }

  #pushRef(name: number, value: number): void {
    this.ranges.push(
      this.#symbolStart[name]!,
      this.#symbolEnd[name]!,
      this.#symbolStart[value]!,
      this.#symbolEnd[value]!,
    )
  }

  #symbolLength(ref: number): number {
    return this.#symbolEnd[ref]! - this.#symbolStart[ref]!
  }
  #symbolBytes(ref: number): Uint8Array {
    return this.reader.bytes.subarray(this.#symbolStart[ref]!, this.#symbolEnd[ref]!)
  }
  #symbol(ref: number): string {
    return utf8Text.decode(this.#symbolBytes(ref))
  }

  readonly #forSeries = (): string => ` for series ${this.#printSeries()}`

  #printSeries(): string {
    const parts: string[] = []
    for (let i = 0; i + 1 < Math.min(this.#refCount, 64); i += 2) {
      const name = this.#refs[i]!
      const value = this.#refs[i + 1]!
      const text = textOf(this.reader.bytes, this.#symbolStart[value]!, this.#symbolEnd[value]!)
      parts.push(
        `${textOf(this.reader.bytes, this.#symbolStart[name]!, this.#symbolEnd[name]!)}=${JSON.stringify(text)}`,
      )
    }
    return `{${parts.join(', ')}}`
  }

  #growSymbols(): void {
    const starts = new Uint32Array(this.#symbolStart.length * 2)
    starts.set(this.#symbolStart)
    const ends = new Uint32Array(starts.length)
    ends.set(this.#symbolEnd)
    this.#symbolStart = starts
    this.#symbolEnd = ends
  }
}

const typeLabel = '__type__'
const unitLabel = '__unit__'
const utf8 = new TextEncoder()
const utf8Text = new TextDecoder('utf-8', { ignoreBOM: true })
