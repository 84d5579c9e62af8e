// Decodes the records of a Prometheus log. Source: prometheus tsdb/docs/format/wal.md, tsdb/record/record.go. Numbers
// are big-endian.
//
//   1 series   2, 11 floats   3 deletions   4 exemplars   5 markers (wbl)   6 metadata   7, 9, 12 integer histograms   8, 10, 13 float histograms
//
// Types 2, 4 and 7–10 begin with a series and a time, to which all entries are relative. Types 11–13 have only varints,
// a series that is relative to the previous entry, and a start time for each entry: marker 0 none, 1 the same as
// before, 2 relative to the first.
import { ByteReader } from '../../../core/base/bytes.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import { customBucketsSchema, type CounterReset, type Histogram, type Span } from '../../../core/model/histogram.ts'
import { labelsFrom, type Labels } from '../../../core/model/labels.ts'
import { metricTypes, type Metadata } from '../../../core/model/metadata.ts'
import { BitReader } from '../chunks/bits.ts'
import { withKnownSchema } from '../chunks/histogram-layout.ts'

/** Receives the content of records. References are the log's numbers of series. Times are in ms. */
export interface RecordSink {
  series?(ref: number, labels: Labels): void
  /** The value is passed as its bits. */
  sample?(ref: number, time: number, high: number, low: number, startTime: number): void
  histogram?(ref: number, time: number, histogram: Histogram, startTime: number): void
  /** Closed interval. */
  deletion?(ref: number, minTime: number, maxTime: number): void
  exemplar?(ref: number, time: number, value: number, labels: Labels): void
  metadata?(ref: number, metadata: Metadata): void
}

const entriesMax = 1 << 24

/**
 * Skips unknown types, as Prometheus does.
 * The caller reports them, because a flipped bit can make a compressed record look like an unknown type.
 * @returns the type if it is unknown, otherwise null.
 * @throws PromhiveError DECODE; the entries before the damage have been passed to the sink.
 */
export function readRecord(record: Uint8Array, sink: RecordSink): number | null {
  if (record.length < 2) return null
  const reader = new RecordReader(record)
  const type = reader.u8()
  const read = readers[type]
  if (read === undefined) return type
  read(reader, sink)
  return null
}

type Reader = (reader: RecordReader, sink: RecordSink) => void
const integerHistograms: Reader = (reader, sink) => readHistograms(reader, sink, 'integer')
const floatHistograms: Reader = (reader, sink) => readHistograms(reader, sink, 'float')
const newerHistograms =
  (counts: 'integer' | 'float'): Reader =>
  (reader, sink) =>
    readNewer(reader, (ref, time, start) => giveHistogram(sink, ref, time, reader.histogram(counts === 'float'), start))
/** By the type of the record, as listed above. A start time of 0 means that there is none. */
const readers: Readonly<Record<number, Reader>> = {
  1: readSeries,
  2: readFloats,
  3: readDeletions,
  4: readExemplars,
  5: () => {}, // positions in the log of late samples at which chunks were full; the chunks themselves have this information
  6: readMetadata,
  7: integerHistograms,
  8: floatHistograms,
  9: integerHistograms,
  10: floatHistograms,
  11: (reader, sink) =>
    readNewer(reader, (ref, time, start) => {
      const high = reader.u32be()
      const low = reader.u32be()
      sink.sample?.(ref, time, high, low, start)
    }),
  12: newerHistograms('integer'),
  13: newerHistograms('float'),
}

class RecordReader extends ByteReader {
  u64be(): number {
    const value = this.u32be() * 4294967296 + this.u32be()
    if (value > Number.MAX_SAFE_INTEGER)
      throw new PromhiveError('DECODE', `cannot decode record: number too large at offset ${this.position}`)
    return value
  }
  i64be(): number {
    const high = this.u32be() | 0
    return high * 4294967296 + this.u32be()
  }
  f64be(): number {
    this.need(8)
    this.position += 8
    return this.view.getFloat64(this.position - 8)
  }
  labels(): Labels {
    const count = this.count()
    const pairs: [string, string][] = []
    for (let i = 0; i < count; i++) pairs.push([this.text(), this.text()])
    return labelsFrom(pairs)
  }
  /** Reads a number of items. Each item takes at least one byte, so a larger number is refused. */
  count(): number {
    const count = this.uvarint()
    if (count > this.remaining() || count > entriesMax) {
      throw new PromhiveError(
        'DECODE',
        `cannot decode record: ${count} entries in ${this.remaining()} bytes at offset ${this.position}`,
      )
    }
    return count
  }
  spans(): Span[] {
    return Array.from({ length: this.count() }, () => ({ offset: this.varint(), length: this.uvarint() }))
  }
  floats(): Float64Array {
    return Float64Array.from({ length: this.count() }, () => this.f64be())
  }
  /** Reads differences between neighbouring buckets, and returns absolute counts. */
  deltas(): Float64Array {
    let sum = 0
    return Float64Array.from({ length: this.count() }, () => (sum += this.varint()))
  }
  histogram(isFloat: boolean): Histogram {
    const counterReset = (this.u8() & 3) as CounterReset
    const schema = this.varint()
    const zeroThreshold = this.f64be()
    const zeroCount = isFloat ? this.f64be() : this.uvarint()
    const count = isFloat ? this.f64be() : this.uvarint()
    const sum = this.f64be()
    const positiveSpans = this.spans()
    const negativeSpans = this.spans()
    const positiveBuckets = isFloat ? this.floats() : this.deltas()
    const negativeBuckets = isFloat ? this.floats() : this.deltas()
    const customBounds = schema === customBucketsSchema ? this.floats() : null
    return {
      isFloat,
      schema,
      zeroThreshold,
      zeroCount,
      count,
      sum,
      positiveSpans,
      negativeSpans,
      positiveBuckets,
      negativeBuckets,
      customBounds,
      counterReset,
    }
  }
}

function readSeries(reader: RecordReader, sink: RecordSink): void {
  while (reader.remaining() > 0) {
    const ref = reader.u64be()
    // Read before the call, because `?.` would also skip the reading if the sink has no such method
    const labels = reader.labels()
    sink.series?.(ref, labels)
  }
}

/** For the types 2, 4 and 7–10. `each` must read the rest of its entry. */
function readRelative(reader: RecordReader, each: (ref: number, time: number) => void): void {
  const baseRef = reader.u64be()
  const baseTime = reader.i64be()
  while (reader.remaining() > 0) each(baseRef + reader.varint(), baseTime + reader.varint())
}

function readFloats(reader: RecordReader, sink: RecordSink): void {
  readRelative(reader, (ref, time) => {
    const high = reader.u32be()
    const low = reader.u32be()
    sink.sample?.(ref, time, high, low, 0)
  })
}

/** For the types 11–13. `each` must read the rest of its entry. */
function readNewer(reader: RecordReader, each: (ref: number, time: number, startTime: number) => void): void {
  let ref = 0
  let firstTime = 0
  let firstStart = 0
  let start = 0
  for (let i = 0; reader.remaining() > 0; i++) {
    ref += reader.varint()
    const time = firstTime + reader.varint()
    if (i === 0) {
      firstTime = time
      firstStart = start = reader.varint()
    } else {
      const marker = reader.u8()
      if (marker === 0) start = 0
      else if (marker !== 1) start = firstStart + reader.varint()
    }
    each(ref, time, start)
  }
}

function readHistograms(reader: RecordReader, sink: RecordSink, counts: 'integer' | 'float'): void {
  readRelative(reader, (ref, time) => giveHistogram(sink, ref, time, reader.histogram(counts === 'float'), 0))
}

/** Passes a histogram on. Histograms with unknown schemas are skipped, as in Prometheus. */
function giveHistogram(sink: RecordSink, ref: number, time: number, histogram: Histogram, startTime: number): void {
  const { schema } = histogram
  if (schema !== customBucketsSchema && (schema < -4 || schema > 52)) return
  sink.histogram?.(ref, time, withKnownSchema(histogram), startTime)
}

const times = new BitReader()

/** Times of deletions may use all 64 bits. Those beyond ±2^53 stand for no bound. */
function readDeletions(reader: RecordReader, sink: RecordSink): void {
  while (reader.remaining() > 0) {
    const ref = reader.u64be()
    const minTime = readTime(reader)
    const maxTime = readTime(reader)
    sink.deletion?.(ref, minTime, maxTime)
  }
}

/** Reads a varint of up to 64 bits, in two halves, which `reader.varint` cannot do. */
function readTime(reader: RecordReader): number {
  times.reset(reader.bytes.subarray(0, reader.end), 0)
  times.position = reader.position * 8
  times.varint64()
  reader.position = times.position / 8
  const value = times.high * 4294967296 + (times.low >>> 0)
  return value > Number.MAX_SAFE_INTEGER ? Infinity : value < Number.MIN_SAFE_INTEGER ? -Infinity : value
}

function readExemplars(reader: RecordReader, sink: RecordSink): void {
  readRelative(reader, (ref, time) => {
    const value = reader.f64be()
    const labels = reader.labels()
    sink.exemplar?.(ref, time, value, labels)
  })
}

function readMetadata(reader: RecordReader, sink: RecordSink): void {
  while (reader.remaining() > 0) {
    const ref = reader.uvarint()
    const type = metricTypes[reader.u8()] ?? 'unknown'
    let unit = ''
    let help = ''
    for (let left = reader.count(); left > 0; left--) {
      const name = reader.text()
      const value = reader.text()
      if (name === 'UNIT') unit = value
      else if (name === 'HELP') help = value
    }
    sink.metadata?.(ref, { type, unit, help })
  }
}
