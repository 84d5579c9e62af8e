// Decodes the records of a Prometheus log. Source: prometheus tsdb/docs/format/wal.md, tsdb/record/record.go. Numbers
// are big-endian.
//
//   1 series   2, 11 floats   3 deletions   4 exemplars   5 markers (wbl)   6 metadata   7, 9, 12 integer histograms   8, 10, 13 float histograms
//   14 lowest valid time (checkpoints)
//
// Types 2, 4 and 7–10 begin with a series and a time, to which all entries are relative. Types 11–13 have only varints,
// a series that is relative to the previous entry, and a start time for each entry.
import { ByteReader } from '../../../core/base/bytes.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import { customBucketsSchema, type CounterReset, type Histogram, type Span } from '../../../core/model/histogram.ts'
import { checkStorable } from '../../../core/model/histogram-check.ts'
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
  /** Prometheus has truncated its head at this time, so earlier samples of the log are obsolete. */
  minValidTime?(time: number): void
}

const entriesMax = 1 << 24
const noStartTime = 0
/** In types 11–13, a marker precedes a start time. With any other marker, the start is relative to the first one. */
const startMarker = { none: 0, sameAsPrevious: 1 }
const counterResetMask = 3
const float64Bytes = 8

/**
 * Skips unknown types, as Prometheus does.
 * The caller reports them, because a flipped bit can make a compressed record look like an unknown type.
 * @returns the type if it is unknown, otherwise null.
 * @throws PromhiveError DECODE; the entries before the damage have been passed to the sink.
 */
export function readRecord(record: Uint8Array, sink: RecordSink): number | null {
  const hasEntries = record.length > 1
  if (!hasEntries) return null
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
/** Markers say where chunks were full in the log of late samples. The chunks themselves have that information. */
const skipMarkers: Reader = () => {}

/** By the type of the record, as listed above. */
const readers: Readonly<Record<number, Reader>> = {
  1: readSeries,
  2: readFloats,
  3: readDeletions,
  4: readExemplars,
  5: skipMarkers,
  6: readMetadata,
  7: integerHistograms,
  8: floatHistograms,
  9: integerHistograms,
  10: floatHistograms,
  11: readFloatsWithStartTimes,
  12: (reader, sink) => readHistogramsWithStartTimes(reader, sink, 'integer'),
  13: (reader, sink) => readHistogramsWithStartTimes(reader, sink, 'float'),
  14: readMinValidTime,
}

class RecordReader extends ByteReader {
  u64be(): number {
    const high = this.u32be()
    const value = high * 2 ** 32 + this.u32be()
    if (value > Number.MAX_SAFE_INTEGER)
      throw new PromhiveError('DECODE', `cannot decode record: number too large at offset ${this.position}`)
    return value
  }

  i64be(): number {
    const high = this.u32be() | 0
    return high * 2 ** 32 + this.u32be()
  }

  f64be(): number {
    this.need(float64Bytes)
    const value = this.view.getFloat64(this.position)
    this.position += float64Bytes
    return value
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
    return Float64Array.from({ length: this.count() }, () => {
      sum += this.varint()
      return sum
    })
  }

  histogram(isFloat: boolean): Histogram {
    const counterReset = (this.u8() & counterResetMask) as CounterReset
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

/** For the types 2, 4 and 7–10. `readEntry` must read the rest of its entry. */
function readRelative(reader: RecordReader, readEntry: (ref: number, time: number) => void): void {
  const baseRef = reader.u64be()
  const baseTime = reader.i64be()
  while (reader.remaining() > 0) readEntry(baseRef + reader.varint(), baseTime + reader.varint())
}

function readFloats(reader: RecordReader, sink: RecordSink): void {
  readRelative(reader, (ref, time) => {
    const high = reader.u32be()
    const low = reader.u32be()
    sink.sample?.(ref, time, high, low, noStartTime)
  })
}

function readFloatsWithStartTimes(reader: RecordReader, sink: RecordSink): void {
  readWithStartTimes(reader, (ref, time, startTime) => {
    const high = reader.u32be()
    const low = reader.u32be()
    sink.sample?.(ref, time, high, low, startTime)
  })
}

/** For the types 11–13. `readEntry` must read the rest of its entry. */
function readWithStartTimes(
  reader: RecordReader,
  readEntry: (ref: number, time: number, startTime: number) => void,
): void {
  let ref = 0
  let firstTime = 0
  let firstStart = 0
  let start = 0
  for (let i = 0; reader.remaining() > 0; i++) {
    ref += reader.varint()
    const time = firstTime + reader.varint()
    if (i === 0) {
      firstTime = time
      firstStart = reader.varint()
      start = firstStart
    } else {
      const marker = reader.u8()
      if (marker === startMarker.none) start = noStartTime
      else if (marker !== startMarker.sameAsPrevious) start = firstStart + reader.varint()
    }
    readEntry(ref, time, start)
  }
}

function readHistograms(reader: RecordReader, sink: RecordSink, counts: 'integer' | 'float'): void {
  readRelative(reader, (ref, time) => {
    const histogram = reader.histogram(counts === 'float')
    passHistogram(sink, ref, time, histogram, noStartTime)
  })
}

function readHistogramsWithStartTimes(reader: RecordReader, sink: RecordSink, counts: 'integer' | 'float'): void {
  readWithStartTimes(reader, (ref, time, startTime) => {
    const histogram = reader.histogram(counts === 'float')
    passHistogram(sink, ref, time, histogram, startTime)
  })
}

/** Passes a histogram on, unless it cannot be stored. Prometheus too skips those with unknown schemas. */
function passHistogram(sink: RecordSink, ref: number, time: number, histogram: Histogram, startTime: number): void {
  if (checkStorable(histogram) !== null) return
  sink.histogram?.(ref, time, withKnownSchema(histogram), startTime)
}

const bitReader = new BitReader()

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
  const noHeaderBytes = 0
  bitReader.reset(reader.bytes.subarray(0, reader.end), noHeaderBytes)
  // Its position is in bits
  bitReader.position = reader.position * 8
  bitReader.varint64()
  reader.position = bitReader.position / 8

  const value = bitReader.high * 2 ** 32 + (bitReader.low >>> 0)
  if (value > Number.MAX_SAFE_INTEGER) return Infinity
  if (value < Number.MIN_SAFE_INTEGER) return -Infinity
  return value
}

function readMinValidTime(reader: RecordReader, sink: RecordSink): void {
  const time = reader.i64be()
  sink.minValidTime?.(time)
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
    for (let remaining = reader.count(); remaining > 0; remaining--) {
      const name = reader.text()
      const value = reader.text()
      if (name === 'UNIT') unit = value
      else if (name === 'HELP') help = value
    }
    sink.metadata?.(ref, { type, unit, help })
  }
}
