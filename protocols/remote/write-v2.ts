// Decodes io.prometheus.write.v2.Request (remote write 2.0) into columns.
//
//   Request     4 symbols* <string>   5 timeseries*
//   TimeSeries  1 labels_refs <uint32*>   2 samples*   3 histograms*   4 exemplars*   5 metadata
//   Sample      1 value   2 timestamp   3 start_timestamp
//   Exemplar    1 labels_refs   2 value   3 timestamp        Metadata  1 type   3 help_ref   4 unit_ref
//
// Source: prometheus prompb/io/prometheus/write/v2/types.proto and the remote-write 2.0 specification.
//
// A request has each text once, as a symbol, and a reference (ref) is the index of a symbol. References differ from
// request to request, so the key of a series consists of the texts that they stand for, each preceded by its length.
// The cache maps that key to the series' handle, the storage's number for it.
import { ByteReader, ByteWriter } from '../../src/core/base/bytes.ts'
import { exemplarFits, type Appender } from '../../src/core/model/appender.ts'
import { labelsFrom, metricNameLabel } from '../../src/core/model/labels.ts'
import { metricTypes, type MetricType } from '../../src/core/model/metadata.ts'
import { fieldNumber } from './protobuf.ts'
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

// A tag is the field number * 8 + the wire type. Unknown fields are skipped. `wrongType` is the error for a known field
// number with another wire type.
const symbolTag = 0x22
const seriesTag = 0x2a

const singleRefTag = 0x08
const packedRefsTag = 0x0a
const sampleTag = 0x12
const histogramTag = 0x1a
const exemplarTag = 0x22
const metadataTag = 0x2a

const metadataTypeTag = 0x08
const helpRefTag = 0x18
const unitRefTag = 0x20
const sampleValueTag = 0x09
const sampleTimeTag = 0x10
const sampleStartTag = 0x18
const exemplarValueTag = 0x11
const exemplarTimeTag = 0x18

/** A type is sent as its index in `metricTypes`. */
const unknownType = 0
/** The first symbol is the empty text. */
const emptyRef = 0
/** How many references of a series an error message shows: two for each label. */
const printedRefsMax = 64

const typeLabel = '__type__'
const unitLabel = '__unit__'
const encoder = new TextEncoder()
const decoder = new TextDecoder('utf-8', { ignoreBOM: true })

/** The suffixes to remove from the name of a series to get that of its family, which the metadata describes. */
const seriesSuffixes: Partial<Record<MetricType, RegExp>> = {
  histogram: /_(bucket|sum|count|created)$/,
  gaugehistogram: /_(bucket|gsum|gcount)$/,
  summary: /_(sum|count|created)$/,
}

function isRequestField(tag: number): boolean {
  const field = fieldNumber(tag)
  return field === fieldNumber(symbolTag) || field === fieldNumber(seriesTag)
}

export class WriteV2Decoder extends WriteDecoder {
  readonly zeros = new StartZeros()
  readonly #options: WriteV2Options
  /** Where the text of each symbol is in the message. */
  #symbolStart = new Uint32Array(1024)
  #symbolEnd = new Uint32Array(1024)
  #symbolCount = 0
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
    this.#symbolCount = 0
    this.#nameSymbol = -1
    this.withoutMetadata = 0
    this.zeros.clear()

    // The first pass finds the symbols, which may come after the series that refer to them
    while (reader.at < end) {
      const tag = reader.tag()
      if (tag === symbolTag) {
        const stop = reader.readFieldEnd()
        if (this.#symbolCount === this.#symbolStart.length) this.#growSymbols()
        this.#symbolStart[this.#symbolCount] = reader.at
        this.#symbolEnd[this.#symbolCount++] = stop
        reader.at = stop
      } else if (tag !== seriesTag && isRequestField(tag)) throw reader.wrongType(tag)
      else reader.skip(tag)
    }

    // The second pass reads the series
    reader.at = 0
    while (reader.at < end) {
      const tag = reader.tag()
      if (tag !== seriesTag) {
        reader.skip(tag)
        continue
      }
      const stop = reader.readFieldEnd()
      reader.end = stop
      this.#readSeries(stop)
      reader.end = end
    }
  }

  #readSeries(end: number): void {
    const reader = this.reader
    const start = reader.at
    let sampleCount = 0
    let histogramCount = 0
    let type = unknownType
    let helpRef = emptyRef
    let unitRef = emptyRef
    this.#refCount = 0

    // The first pass reads the labels and metadata, because fields may be in any order
    while (reader.at < end) {
      const tag = reader.tag()
      if (tag === packedRefsTag || tag === singleRefTag) this.#readRefs(tag)
      else if (tag === metadataTag) {
        const stop = reader.readFieldEnd()
        while (reader.at < stop) {
          const innerTag = reader.tag()
          if (innerTag === metadataTypeTag) type = reader.uint32()
          else if (innerTag === helpRefTag) helpRef = reader.uint32()
          else if (innerTag === unitRefTag) unitRef = reader.uint32()
          else reader.skip(innerTag)
        }
        if (reader.at !== stop) throw reader.truncatedError()
      } else {
        if (tag === sampleTag) sampleCount++
        else if (tag === histogramTag) histogramCount++
        else if (tag !== exemplarTag && fieldNumber(tag) <= fieldNumber(metadataTag)) throw reader.wrongType(tag)
        reader.skip(tag)
      }
    }

    const refsProblem = this.#checkRefs()
    if (refsProblem !== null) {
      this.refuse(`parsing labels for series [${this.#refs.subarray(0, this.#refCount).join(' ')}]: ${refsProblem}`)
      this.invalidLabels += sampleCount + histogramCount
      return
    }
    if (unitRef >= this.#symbolCount || helpRef >= this.#symbolCount) {
      const size = this.#symbolCount
      const invalidRef = unitRef >= size ? `unit_ref ${unitRef}` : `help_ref ${helpRef}`
      const refs = this.#refs.subarray(0, this.#refCount).join(' ')
      this.refuse(
        `parsing metadata for series [${refs}]: metadata ${invalidRef} outside of symbols table (size ${size})`,
      )
      return
    }

    const handle = this.#findOrOpenSeries(type, unitRef)
    if (handle < 0) {
      this.invalidLabels += sampleCount + histogramCount
      this.refuse(`invalid metric name or labels, got ${this.#printSeries()}: ${this.lastFault}`)
      return
    }
    if (sampleCount === 0 && histogramCount === 0) {
      this.refuse(`TimeSeries must contain at least one sample or histogram for series ${this.#printSeries()}`)
      return
    }

    const lacksMetadata = type === unknownType && this.#symbolLength(unitRef) === 0 && this.#symbolLength(helpRef) === 0
    if (lacksMetadata) this.withoutMetadata += sampleCount + histogramCount
    else this.#recordMetadata(type, helpRef, unitRef, histogramCount > 0)

    // The second pass reads the samples, histograms and exemplars
    reader.at = start
    while (reader.at < end) {
      const tag = reader.tag()
      if (tag === sampleTag) this.#readSample(handle, reader.readFieldEnd())
      else if (tag === histogramTag) {
        const decoded = readHistogram(reader, reader.readFieldEnd())
        const isAdded = this.addHistogram(
          handle,
          decoded.histogram,
          decoded.timeMs,
          decoded.startTimeMs,
          this.#errorSuffix,
        )
        if (isAdded && this.#options.startZeros) this.zeros.beforeLastHistogram(this.columns)
      } else if (tag === exemplarTag) this.#readExemplar(handle, reader.readFieldEnd())
      else reader.skip(tag)
    }
  }

  /** Records the metadata of the series' family, unless that was done recently. */
  #recordMetadata(typeNumber: number, helpRef: number, unitRef: number, isNativeHistogram: boolean): void {
    const refs = this.#refs
    let nameIndex = 0
    for (; nameIndex < this.#refCount; nameIndex += 2) {
      const label = refs[nameIndex]!
      if (label === this.#nameSymbol || this.#symbolText(label) === metricNameLabel) break
    }
    if (nameIndex === this.#refCount) return
    this.#nameSymbol = refs[nameIndex]!

    const name = refs[nameIndex + 1]!
    if (!this.wantsMetadata(this.#symbolStart[name]!, this.#symbolEnd[name]!)) return
    const type = metricTypes[typeNumber] ?? 'unknown'
    const text = (symbol: number): string => this.textAt(this.#symbolStart[symbol]!, this.#symbolEnd[symbol]!)
    const suffix = isNativeHistogram ? undefined : seriesSuffixes[type]
    const family = suffix === undefined ? text(name) : text(name).replace(suffix, '')
    this.addMetadata(family, { type, help: text(helpRef), unit: text(unitRef) })
  }

  #readSample(handle: number, end: number): void {
    const reader = this.reader
    const outerEnd = reader.end
    reader.end = end
    let value = 0
    let time = 0
    let startTime = 0
    while (reader.at < end) {
      const tag = reader.tag()
      if (tag === sampleValueTag) value = reader.double()
      else if (tag === sampleTimeTag) time = reader.int64()
      else if (tag === sampleStartTag) startTime = reader.int64()
      else if (fieldNumber(tag) <= fieldNumber(sampleStartTag)) throw reader.wrongType(tag)
      else reader.skip(tag)
    }
    reader.end = outerEnd
    if (time > this.timeMaxMs) {
      this.refuse(tooFarAhead + this.#errorSuffix())
      return
    }
    if (this.#options.startZeros) this.zeros.before(this.columns, handle, startTime, time)
    this.columns.add(handle, time, value)
    if (this.#options.startTimes) this.columns.startedAt(startTime)
  }

  #readExemplar(handle: number, end: number): void {
    const reader = this.reader
    const outerEnd = reader.end
    reader.end = end
    let value = 0
    let timeMs = 0
    // the exemplar's references are read into new memory, because error messages still need those of the series
    const seriesRefs = this.#refs
    const seriesRefCount = this.#refCount
    this.#refs = new Uint32Array(8)
    this.#refCount = 0
    while (reader.at < end) {
      const tag = reader.tag()
      if (tag === packedRefsTag || tag === singleRefTag) this.#readRefs(tag)
      else if (tag === exemplarValueTag) value = reader.double()
      else if (tag === exemplarTimeTag) timeMs = reader.int64()
      else if (fieldNumber(tag) <= fieldNumber(exemplarTimeTag)) throw reader.wrongType(tag)
      else reader.skip(tag)
    }
    reader.end = outerEnd

    const refsProblem = this.#checkRefs()
    const pairs: [string, string][] = []
    if (refsProblem === null) {
      for (let i = 0; i < this.#refCount; i += 2)
        pairs.push([this.#symbolText(this.#refs[i]!), this.#symbolText(this.#refs[i + 1]!)])
    }
    this.#refs = seriesRefs
    this.#refCount = seriesRefCount

    if (refsProblem !== null) this.refuse(`parsing exemplar for series ${this.#printSeries()}: ${refsProblem}`)
    else if (timeMs <= this.timeMaxMs && exemplarFits(pairs.flat())) {
      this.columns.exemplars.push({ handle, labels: labelsFrom(pairs), value, timeMs, hasTime: timeMs !== 0 })
    }
  }

  /** Appends to `#refs` a packed list of references, or a single one, for which the loop runs once. */
  #readRefs(tag: number): void {
    const reader = this.reader
    const isPacked = tag === packedRefsTag
    const stop = isPacked ? reader.readFieldEnd() : reader.at + 1
    do {
      if (isPacked && reader.at >= stop) break
      if (this.#refCount === this.#refs.length) {
        const refs = new Uint32Array(this.#refs.length * 2)
        refs.set(this.#refs)
        this.#refs = refs
      }
      this.#refs[this.#refCount++] = reader.uint32()
    } while (isPacked)
    if (isPacked && reader.at !== stop) throw reader.truncatedError()
  }

  /** Returns the problem with `#refs`; null if they are valid. */
  #checkRefs(): string | null {
    if (this.#refCount % 2 !== 0) return `invalid labelRefs length ${this.#refCount}`
    for (let i = 0; i < this.#refCount; i += 2) {
      const name = this.#refs[i]!
      const value = this.#refs[i + 1]!
      if (name >= this.#symbolCount || value >= this.#symbolCount) {
        return `labelRefs ${name} (name) = ${value} (value) outside of symbols table (size ${this.#symbolCount})`
      }
    }
    return null
  }

  /** Returns the handle of the series, or −1 if its labels are invalid. The references must already be checked. */
  #findOrOpenSeries(type: number, unitRef: number): number {
    const reader = this.reader
    const bytes = reader.bytes
    const key = this.#key
    key.length = 0
    for (let i = 0; i < this.#refCount; i++) {
      const ref = this.#refs[i]!
      const from = this.#symbolStart[ref]!
      const to = this.#symbolEnd[ref]!
      key.uvarint(to - from)
      key.part(bytes, from, to)
    }
    const hasType = type > unknownType && type < metricTypes.length
    const addsTypeOrUnit = this.#options.typeAndUnitLabels && (hasType || this.#symbolLength(unitRef) > 0)
    if (addsTypeOrUnit) {
      key.u8(type)
      key.raw(bytes.subarray(this.#symbolStart[unitRef]!, this.#symbolEnd[unitRef]!))
    }

    const cachedHandle = this.cachedHandle(key)
    if (cachedHandle >= 0) return cachedHandle
    return addsTypeOrUnit ? this.#openTyped(type, unitRef) : this.#openRefs()
  }

  protected override printKey(key: Uint8Array): string {
    // With this option, a key may end with a type and a unit, which cannot be told from the beginning of a label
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
  #openTyped(type: number, unitRef: number): number {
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
      const name = this.#symbolText(this.#refs[i]!)
      if (name !== typeLabel && name !== unitLabel)
        add(this.#symbolBytes(this.#refs[i]!), this.#symbolBytes(this.#refs[i + 1]!))
    }
    const hasType = type > unknownType && type < metricTypes.length
    if (hasType) add(encoder.encode(typeLabel), encoder.encode(metricTypes[type]))
    if (this.#symbolLength(unitRef) > 0) add(encoder.encode(unitLabel), this.#symbolBytes(unitRef))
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
  #symbolText(ref: number): string {
    return decoder.decode(this.#symbolBytes(ref))
  }

  readonly #errorSuffix = (): string => ` for series ${this.#printSeries()}`

  #printSeries(): string {
    const parts: string[] = []
    for (let i = 0; i + 1 < Math.min(this.#refCount, printedRefsMax); i += 2) {
      const name = this.#refs[i]!
      const value = this.#refs[i + 1]!
      const nameText = textOf(this.reader.bytes, this.#symbolStart[name]!, this.#symbolEnd[name]!)
      const valueText = textOf(this.reader.bytes, this.#symbolStart[value]!, this.#symbolEnd[value]!)
      parts.push(`${nameText}=${JSON.stringify(valueText)}`)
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
