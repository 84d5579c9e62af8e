// Reads native histograms from remote-write requests (prometheus.Histogram and io.prometheus.write.v2.Histogram have
// the same fields) into the model's form, with absolute bucket counts. src/core/model/histogram-check.ts checks them
// afterwards.
import { pooledBuckets } from '../../src/core/model/bucket-pool.ts'
import { customBucketsSchema, type CounterReset, type Histogram, type Span } from '../../src/core/model/histogram.ts'
import type { ProtoReader } from './protobuf.ts'

/**
 * The limit for buckets on one side. A malicious message can't request more memory than its own size;
 * this also limits the work of later steps.
 */
const bucketsMax = 100_000

export type WireHistogram = Readonly<{ histogram: Histogram; timeMs: number; startTimeMs: number }>

const noSpans: readonly Span[] = []

/** Reads a histogram message from the reader's position up to `end`. Throws PromhiveError DECODE. */
export function readHistogram(reader: ProtoReader, end: number): WireHistogram {
  let isFloat = false
  let count = 0
  let sum = 0
  let schema = 0
  let zeroThreshold = 0
  let zeroCount = 0
  let negativeSpans: Span[] | null = null
  let positiveSpans: Span[] | null = null
  const negativeDeltas: number[] = []
  const negativeCounts: number[] = []
  const positiveDeltas: number[] = []
  const positiveCounts: number[] = []
  const bounds: number[] = []
  let reset = 0
  let timeMs = 0
  let startTimeMs = 0
  const outer = reader.end
  reader.end = end
  while (reader.at < end) {
    const tag = reader.tag()
    // A tag is the field number * 8 + the wire type. Fields 8 to 10 are the spans, deltas and float counts of the
    // negative buckets, and 11 to 13 those of the positive ones. Repeated numbers have two tags: packed and unpacked.
    switch (tag) {
      case 8:
        count = reader.uint64()
        isFloat = false
        break
      case 17:
        count = reader.double()
        isFloat = true
        break
      case 25:
        sum = reader.double()
        break
      case 32:
        schema = reader.sint32()
        break
      case 41:
        zeroThreshold = reader.double()
        break
      case 48:
        zeroCount = reader.uint64()
        break
      case 57:
        zeroCount = reader.double()
        break
      case 66:
      case 72:
      case 74:
      case 81:
      case 82:
        readBuckets(reader, tag, (negativeSpans ??= []), negativeDeltas, negativeCounts)
        break
      case 90:
      case 96:
      case 98:
      case 105:
      case 106:
        readBuckets(reader, tag - 24, (positiveSpans ??= []), positiveDeltas, positiveCounts)
        break
      case 112:
        reset = reader.uint32()
        break
      case 120:
        timeMs = reader.int64()
        break
      case 129:
      case 130:
        readNumbers(reader, tag, bounds, 'double')
        break
      case 136:
        startTimeMs = reader.int64()
        break
      default:
        if (tag >>> 3 <= 17) throw reader.wrongType(tag)
        reader.skip(tag)
    }
  }
  reader.end = outer
  const histogram: Histogram = {
    isFloat,
    schema,
    zeroThreshold,
    zeroCount,
    count,
    sum,
    positiveSpans: positiveSpans ?? noSpans,
    negativeSpans: negativeSpans ?? noSpans,
    positiveBuckets: isFloat ? column(positiveCounts) : absolute(positiveDeltas),
    negativeBuckets: isFloat ? column(negativeCounts) : absolute(negativeDeltas),
    customBounds: bounds.length > 0 || schema === customBucketsSchema ? column(bounds) : null,
    counterReset: (reset <= 3 ? reset : 0) as CounterReset,
  }
  return { histogram, timeMs, startTimeMs }
}

/**
 * Reads one field of the positive or the negative buckets: a span, deltas or float counts.
 * @param tag the field's tag for negative buckets. The field numbers for positive ones are higher by 3, so the caller
 * subtracts 24 from their tags.
 */
function readBuckets(reader: ProtoReader, tag: number, spans: Span[], deltas: number[], counts: number[]): void {
  if (tag === 66) readSpan(reader, spans)
  else readNumbers(reader, tag, tag <= 74 ? deltas : counts, tag <= 74 ? 'sint64' : 'double')
}

function readSpan(reader: ProtoReader, into: Span[]): void {
  const stop = reader.span()
  let offset = 0
  let length = 0
  while (reader.at < stop) {
    const tag = reader.tag()
    if (tag === 8) offset = reader.sint32()
    else if (tag === 16) length = reader.uint32()
    else reader.skip(tag)
  }
  if (reader.at !== stop) throw reader.short()
  if (into.length >= bucketsMax) throw reader.problem(`more than ${bucketsMax} bucket spans`, 0)
  into.push({ offset, length })
}

/** Reads a repeated field, packed or not. */
function readNumbers(reader: ProtoReader, tag: number, into: number[], type: 'sint64' | 'double'): void {
  const packed = (tag & 7) === 2
  const stop = packed ? reader.span() : reader.at + 1
  do {
    if (packed && reader.at >= stop) break
    if (into.length >= bucketsMax) throw reader.problem(`more than ${bucketsMax} buckets`, 0)
    into.push(type === 'sint64' ? reader.sint64() : reader.double())
  } while (packed)
  if (packed && reader.at !== stop) throw reader.short()
}

function column(values: number[]): Float64Array {
  const out = pooledBuckets(values.length)
  out.set(values)
  return out
}
function absolute(deltas: number[]): Float64Array {
  const out = pooledBuckets(deltas.length)
  let current = 0
  for (let i = 0; i < deltas.length; i++) out[i] = current += deltas[i]!
  return out
}
