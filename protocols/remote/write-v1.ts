// Decodes prometheus.WriteRequest (remote write 1.x) directly into columns.
//
//   WriteRequest  1 timeseries*   3 metadata* { 1 type   2 family   4 help   5 unit }
//   TimeSeries    1 labels*   2 samples*   3 exemplars*   4 histograms*
//   Label         1 name   2 value          Sample  1 value <double>   2 timestamp <int64 ms>
//
// Source: prometheus prompb/remote.proto, types.proto. The fast path handles the form that every sender writes: labels
// first and contiguous, then samples. A known series then takes one memory comparison, and a few loads per sample.
// All other forms that protobuf allows (fields in another order, labels in several places) take the slow path and fill
// the same columns.
//
// The code compares tags, which are the field number * 8 + the wire type. `reader.span()` reads the length of a field,
// and returns its end. A handle is the storage's number for a series; −1 means that its labels are invalid.
import { viewOf } from '../../src/core/base/byte-ranges.ts'
import { exemplarFits } from '../../src/core/model/appender.ts'
import { labelsFrom, type Labels } from '../../src/core/model/labels.ts'
import { metricTypes } from '../../src/core/model/metadata.ts'
import { tooFarAhead, WriteDecoder } from './write-decoder.ts'
import { usualLabels } from './series-labels.ts'
import { readHistogram } from './write-histogram.ts'

const labelsTag = 0x0a
const samplesTag = 0x12
/** The size of a sample whose time takes six bytes, including the sample's tag and length. */
const usualSampleBytes = 18
/** The first three bytes of such a sample, little-endian: its tag, its length, and the tag of its value. */
const usualSampleTags = 0x091012

export class WriteV1Decoder extends WriteDecoder {
  /** A copy of a series whose labels were in several places. */
  #gathered = new Uint8Array(1024)

  protected message(): void {
    const reader = this.reader
    const end = reader.end
    while (reader.at < end) {
      const tag = reader.tag()
      if (tag === 0x0a) {
        const stop = reader.span()
        reader.end = stop
        this.#series(stop)
        reader.end = end
      } else if (tag === 0x1a) {
        reader.end = reader.span()
        this.#metadata()
        reader.end = end
      } else if (tag >>> 3 === 1 || tag >>> 3 === 3) throw reader.wrongType(tag)
      else reader.skip(tag)
    }
  }

  #metadata(): void {
    const { reader } = this
    let type = 0
    let family = ''
    let help = ''
    let unit = ''
    const text = (): string => {
      const stop = reader.span()
      return this.textAt(reader.at, (reader.at = stop))
    }
    while (reader.at < reader.end) {
      const tag = reader.tag()
      if (tag === 0x08) type = reader.uint32()
      else if (tag === 0x12) family = text()
      else if (tag === 0x22) help = text()
      else if (tag === 0x2a) unit = text()
      else reader.skip(tag)
    }
    this.addMetadata(family, { type: metricTypes[type] ?? 'unknown', help, unit })
  }

  #series(end: number): void {
    const reader = this.reader
    const bytes = reader.bytes
    const start = reader.at
    const cache = this.cache
    let handle = -1
    // First try the series that came next in the sender's last request. The guess is wrong if further labels follow.
    let entry = cache.guess(reader.view, start, end)
    if (entry >= 0) {
      const stop = start + cache.lengthOf(entry)
      if (stop < end && bytes[stop] === labelsTag) {
        cache.unguess()
        entry = -1
      } else {
        handle = cache.handle(entry)
        reader.at = stop
      }
    }
    if (entry < 0) {
      while (reader.at < end && bytes[reader.at] === labelsTag) {
        reader.at++
        reader.at = reader.span()
      }
      const stop = reader.at
      entry = cache.find(reader.view, start, stop)
      if (entry >= 0) handle = cache.handle(entry)
      else {
        // a series can only be opened when all its labels are known
        if (this.#moreLabels(stop, end)) {
          this.#scattered(start, end)
          return
        }
        handle = this.#open(start, stop)
      }
      reader.at = stop
    }
    const columns = this.columns
    const first = columns.length
    this.#usualSamples(handle, end)
    const exemplarsBefore = columns.exemplars.length
    const histogramsBefore = columns.histograms.length
    const timeMaxMs = this.timeMaxMs
    while (reader.at < end) {
      const tag = bytes[reader.at]!
      if (tag === samplesTag) {
        reader.at++
        const stop = reader.span()
        let value = 0
        let time = 0
        while (reader.at < stop) {
          const field = bytes[reader.at]!
          if (field === 0x09) {
            reader.at++
            value = reader.double()
          } else if (field === 0x10) {
            reader.at++
            time = reader.int64()
          } else this.#sampleField()
        }
        if (reader.at !== stop) throw reader.short()
        if (time > timeMaxMs) this.refuse(tooFarAhead)
        else {
          if (columns.length === columns.handles.length) columns.grow()
          const i = columns.length++
          columns.handles[i] = handle
          columns.values[i] = value
          columns.times[i] = time
        }
      } else if (tag === 0x1a) {
        reader.at++
        this.#exemplar(handle, reader.span())
      } else if (tag === 0x22) {
        reader.at++
        const read = readHistogram(reader, reader.span())
        this.addHistogram(handle, read.histogram, read.timeMs, read.startTimeMs, noSeries)
      } else if (tag === labelsTag) {
        // A label after the samples: take back what was added, and start again
        columns.length = first
        columns.exemplars.length = exemplarsBefore
        columns.histograms.length = histogramsBefore
        this.#scattered(start, end)
        return
      } else {
        const unknown = reader.tag()
        if (unknown >>> 3 <= 4) throw reader.wrongType(unknown)
        reader.skip(unknown)
      }
    }
    // The samples of a series with invalid labels are taken back
    if (handle < 0) {
      columns.length = first
      columns.exemplars.length = exemplarsBefore
      columns.histograms.length = histogramsBefore
      this.invalidLabels++
    }
  }

  /**
   * Reads samples as long as they have the form that senders write: the value, then a time of six bytes, which all
   * times since 1971 have until 2109. The rest of the series is read field by field.
   */
  #usualSamples(handle: number, end: number): void {
    const { reader, columns, timeMaxMs } = this
    const { view } = reader
    const last = end - usualSampleBytes
    let at = reader.at
    columns.reserve((end - at) / usualSampleBytes)
    const { handles, values, times } = columns
    let i = columns.length
    for (
      ;
      at <= last && (view.getInt32(at, true) & 0xffffff) === usualSampleTags && view.getUint8(at + 11) === 0x10;
      at += usualSampleBytes
    ) {
      const low = view.getInt32(at + 12, true)
      const high = view.getUint16(at + 16, true)
      // A varint has six bytes if exactly the first five have their top bit set. The other bits are then joined.
      if ((low & 0x80808080) !== (0x80808080 | 0) || (high & 0x8080) !== 0x80) break
      const lowBits = (low & 0x7f) | ((low >>> 1) & 0x3f80) | ((low >>> 2) & 0x1fc000) | ((low >>> 3) & 0xfe00000)
      const time = lowBits + ((high & 0x7f) | ((high >>> 1) & 0x3f80)) * 0x10000000
      if (time > timeMaxMs) break
      handles[i] = handle
      values[i] = view.getFloat64(at + 3, true)
      times[i++] = time
    }
    columns.length = i
    reader.at = at
  }

  /** Skips an unknown field of a sample. */
  #sampleField(): void {
    const tag = this.reader.tag()
    if (tag >>> 3 <= 2) throw this.reader.wrongType(tag)
    this.reader.skip(tag)
  }

  #moreLabels(from: number, end: number): boolean {
    const reader = this.reader
    reader.at = from
    while (reader.at < end) {
      const tag = reader.tag()
      if (tag === labelsTag) return true
      reader.skip(tag)
    }
    return false
  }

  /**
   * Handles labels in several places: copies them together, followed by a copy of the other fields, and reads the
   * series again.
   */
  #scattered(start: number, end: number): void {
    const reader = this.reader
    const { bytes, view } = reader
    // A tag may be padded, as a varint of several bytes. `#series` would not recognize such a label in the copy either,
    // and the two methods would call each other forever.
    if (bytes === this.#gathered) throw reader.problem('a label with a padded tag', 0)
    const size = end - start
    if (this.#gathered.length < size) this.#gathered = new Uint8Array(size * 2)
    const gathered = this.#gathered
    let to = 0
    // The first pass copies the labels, and the second one all other fields
    for (const wanted of [true, false]) {
      reader.at = start
      while (reader.at < end) {
        const from = reader.at
        const tag = reader.tag()
        reader.skip(tag)
        if ((tag === labelsTag) !== wanted) continue
        gathered.set(bytes.subarray(from, reader.at), to)
        to += reader.at - from
      }
    }
    reader.reset(gathered, new DataView(gathered.buffer), 0, to)
    this.#series(to)
    reader.reset(bytes, view, end, end)
  }

  #open(start: number, end: number): number {
    const reader = this.reader
    this.canonical.length = 0
    if (usualLabels(reader.bytes, start, end, this.canonical)) {
      return this.openBytes(this.canonical.written(), reader.bytes, reader.view, start, end)
    }
    this.#labels(start, end)
    return this.open(reader.bytes, reader.bytes, reader.view, start, end)
  }

  protected override printKey(key: Uint8Array): string {
    this.reader.reset(key, viewOf(key), 0, key.length)
    this.#labels(0, key.length)
    return this.ranges.print(key)
  }

  /** Notes in `this.ranges` where the names and values of the labels in [start, end) are. */
  #labels(start: number, end: number): void {
    const reader = this.reader
    const outer = reader.end
    this.ranges.clear()
    reader.at = start
    while (reader.at < end) {
      reader.at++ // the tag, which is always that of a label
      this.#label(reader.span())
    }
    reader.end = outer
  }

  #label(end: number): void {
    const reader = this.reader
    const outer = reader.end
    reader.end = end
    let nameStart = 0
    let nameEnd = 0
    let valueStart = 0
    let valueEnd = 0
    while (reader.at < end) {
      const tag = reader.tag()
      if (tag === 0x0a) {
        nameEnd = reader.span()
        nameStart = reader.at
        reader.at = nameEnd
      } else if (tag === 0x12) {
        valueEnd = reader.span()
        valueStart = reader.at
        reader.at = valueEnd
      } else if (tag >>> 3 <= 2) throw reader.wrongType(tag)
      else reader.skip(tag)
    }
    reader.end = outer
    this.ranges.push(nameStart, nameEnd, valueStart, valueEnd)
  }

  #exemplar(handle: number, end: number): void {
    const reader = this.reader
    const outer = reader.end
    reader.end = end
    const pairs: [string, string][] = []
    let value = 0
    let timeMs = 0
    while (reader.at < end) {
      const tag = reader.tag()
      if (tag === 0x0a) pairs.push(this.#exemplarLabel(reader.span()))
      else if (tag === 0x11) value = reader.double()
      else if (tag === 0x18) timeMs = reader.int64()
      else if (tag >>> 3 <= 3) throw reader.wrongType(tag)
      else reader.skip(tag)
    }
    reader.end = outer
    // invalid exemplars never fail a request of version 1
    if (timeMs > this.timeMaxMs || !exemplarFits(pairs.flat())) return
    const labels: Labels = labelsFrom(pairs)
    this.columns.exemplars.push({ handle, labels, value, timeMs, hasTime: timeMs !== 0 })
  }

  #exemplarLabel(end: number): [string, string] {
    const reader = this.reader
    let name = ''
    let value = ''
    while (reader.at < end) {
      const tag = reader.tag()
      if (tag === 0x0a) name = reader.text()
      else if (tag === 0x12) value = reader.text()
      else reader.skip(tag)
    }
    if (reader.at !== end) throw reader.short()
    return [name, value]
  }
}

/** For `addHistogram`: the error messages of version 1 do not name the series. */
function noSeries(): string {
  return ''
}
