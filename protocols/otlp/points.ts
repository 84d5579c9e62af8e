// Reads data points of OpenTelemetry field by field. Their attributes are skipped here and read only if a series is
// new.
//
//   all of them    2 start   3 time                      numbers of attributes, exemplars and flags depend on the kind
//   number         4 double  6 int
//   histogram      4 count   5 sum   6 counts*   7 bounds*
//   exponential    4 count   5 sum   6 scale   7 zero count   8 positive   9 negative    { 1 offset   2 counts* }
//   summary        4 count   5 sum   6 { 1 quantile   2 value }*
//
// These are protobuf field numbers. The code compares tags, which are the field number * 8 + the wire type.
// Source: opentelemetry/proto/metrics/v1/metrics.proto.
import type { ProtoReader } from '../remote/protobuf.ts'
import type { SideCounts } from './histogram.ts'

export type PointKind = 'number' | 'histogram' | 'exponential' | 'summary'

/** Tags of the fields whose numbers depend on the kind. Summaries have no exemplars, and no tag is 0. */
export const pointTags: Readonly<Record<PointKind, Readonly<{ attribute: number; exemplar: number; flags: number }>>> =
  {
    number: { attribute: 0x3a, exemplar: 0x2a, flags: 0x40 },
    histogram: { attribute: 0x4a, exemplar: 0x42, flags: 0x50 },
    exponential: { attribute: 0x0a, exemplar: 0x5a, flags: 0x50 },
    summary: { attribute: 0x3a, exemplar: 0, flags: 0x40 },
  }

/** The most buckets of a histogram, and quantiles of a summary. */
const bucketsMax = 100_000

/** The fields of one data point. One object is reused for all data points. */
export class Point {
  startMs = 0
  timeMs = 0
  /** The data point marks the end of the series and has no value. */
  isEnd = false
  value = 0
  count = 0
  sum = 0
  hasSum = false
  scale = 0
  zeroCount = 0
  zeroThreshold = 0
  counts: number[] = []
  bounds: number[] = []
  positive: SideCounts = none
  negative: SideCounts = none
  quantiles: { quantile: number; value: number }[] = []
  /** Their number. They are only counted here. */
  exemplars = 0

  /** Reads the message up to `end`. Calls `attribute` for each attribute, with the reader at its length prefix. */
  read(reader: ProtoReader, end: number, kind: PointKind, attribute: () => void): void {
    const tags = pointTags[kind]
    this.startMs = 0
    this.timeMs = 0
    this.isEnd = false
    this.value = 0
    this.exemplars = 0
    if (kind !== 'number') this.#clearBuckets()
    while (reader.at < end) {
      const tag = reader.tag()
      if (tag === tags.attribute) attribute()
      else if (tag === 0x11) this.startMs = readMs(reader)
      else if (tag === 0x19) this.timeMs = readMs(reader)
      else if (tag === tags.flags) this.isEnd = (reader.uint32() & 1) === 1
      else if (tag === tags.exemplar) {
        this.exemplars++
        reader.skip(tag)
      } else if (kind === 'number') {
        if (tag === 0x21) this.value = reader.double()
        else if (tag === 0x31) this.value = readFixed(reader, 'signed')
        else reader.skip(tag)
      } else if (tag === 0x21) this.count = readFixed(reader, 'unsigned')
      else if (tag === 0x29) {
        this.sum = reader.double()
        this.hasSum = true
      } else if (kind === 'histogram') this.#explicit(reader, tag)
      else if (kind === 'exponential') this.#exponential(reader, tag)
      else if (tag === 0x32) this.quantiles.push(readQuantile(reader))
      else reader.skip(tag)
    }
  }

  #clearBuckets(): void {
    this.count = 0
    this.sum = 0
    this.hasSum = false
    this.scale = 0
    this.zeroCount = 0
    this.zeroThreshold = 0
    this.counts = []
    this.bounds = []
    this.positive = none
    this.negative = none
    this.quantiles = []
  }

  #explicit(reader: ProtoReader, tag: number): void {
    if (tag === 0x31 || tag === 0x32) readMany(reader, tag, this.counts, () => readFixed(reader, 'unsigned'))
    else if (tag === 0x39 || tag === 0x3a) readMany(reader, tag, this.bounds, () => reader.double())
    else reader.skip(tag)
  }

  #exponential(reader: ProtoReader, tag: number): void {
    if (tag === 0x30) this.scale = reader.sint32()
    else if (tag === 0x39) this.zeroCount = readFixed(reader, 'unsigned')
    else if (tag === 0x71) this.zeroThreshold = reader.double()
    else if (tag === 0x42) this.positive = readSide(reader)
    else if (tag === 0x4a) this.negative = readSide(reader)
    else reader.skip(tag)
  }
}

const none: SideCounts = { offset: 0, counts: [] }

function readSide(reader: ProtoReader): SideCounts {
  const outer = reader.end
  const stop = reader.span()
  reader.end = stop
  let offset = 0
  const counts: number[] = []
  while (reader.at < stop) {
    const tag = reader.tag()
    if (tag === 0x08) offset = reader.sint32()
    else if (tag === 0x10 || tag === 0x12) readMany(reader, tag, counts, () => reader.uint64())
    else reader.skip(tag)
  }
  reader.end = outer
  return { offset, counts }
}

function readQuantile(reader: ProtoReader): { quantile: number; value: number } {
  const stop = reader.span()
  const out = { quantile: 0, value: 0 }
  while (reader.at < stop) {
    const tag = reader.tag()
    if (tag === 0x09) out.quantile = reader.double()
    else if (tag === 0x11) out.value = reader.double()
    else reader.skip(tag)
  }
  if (reader.at !== stop) throw reader.short()
  return out
}

/** Reads a repeated number, packed or not. */
function readMany(reader: ProtoReader, tag: number, into: number[], read: () => number): void {
  const isPacked = (tag & 7) === 2
  const stop = isPacked ? reader.span() : reader.at + 1
  do {
    if (isPacked && reader.at >= stop) break
    if (into.length === bucketsMax) throw reader.problem(`more than ${bucketsMax} buckets`, 0)
    into.push(read())
  } while (isPacked)
  if (isPacked && reader.at !== stop) throw reader.short()
}

/** Reads 64-bit nanoseconds and converts them exactly to whole milliseconds: 2^32 ns are 4294 ms and 967296 ns. */
export function readMs(reader: ProtoReader): number {
  const { at, view } = reader
  if (at + 8 > reader.end) throw reader.short()
  reader.at = at + 8
  const low = view.getUint32(at, true)
  const high = view.getUint32(at + 4, true)
  return high * 4294 + Math.floor((high * 967_296 + low) / 1_000_000)
}

/** Reads a 64-bit integer, rounded above 2^53. */
export function readFixed(reader: ProtoReader, type: 'signed' | 'unsigned'): number {
  const isSigned = type === 'signed'
  const { at, view } = reader
  if (at + 8 > reader.end) throw reader.short()
  reader.at = at + 8
  return (isSigned ? view.getInt32(at + 4, true) : view.getUint32(at + 4, true)) * 2 ** 32 + view.getUint32(at, true)
}
