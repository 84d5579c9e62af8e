// Reads native histograms from remote-write requests (prometheus.Histogram and io.prometheus.write.v2.Histogram have
// the same fields) into the model's form, with absolute bucket counts. src/core/model/histogram-check.ts checks them
// afterwards.
import { pooledBuckets } from '../../src/core/model/bucket-pool.ts'
import {
  counterReset,
  customBucketsSchema,
  type CounterReset,
  type Histogram,
  type Span,
} from '../../src/core/model/histogram.ts'
import { fieldNumber, type ProtoReader } from './protobuf.ts'

/**
 * The limit for buckets on one side. A malicious message can't request more memory than its own size;
 * this also limits the work of later steps.
 */
const bucketsMax = 100_000

export type WireHistogram = Readonly<{ histogram: Histogram; timeMs: number; startTimeMs: number }>

const noSpans: readonly Span[] = []

// A tag is the field number * 8 + the wire type. A repeated number has two tags: one for single values, and one for a
// packed list.
const lastKnownField = 17
const packedWireType = 2
const negativeSpanTag = 66
const negativePackedDeltasTag = 74
/** The fields of the positive buckets are those of the negative ones + 3. */
const positiveTagOffset = 3 * 8
const spanOffsetTag = 8
const spanLengthTag = 16

/** A larger value of the hint counts as unknown. */
const resetHintMax = counterReset.gauge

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
  let resetHint = 0
  let timeMs = 0
  let startTimeMs = 0
  const outerEnd = reader.end
  reader.end = end
  while (reader.at < end) {
    const tag = reader.tag()
    // The cases are literals, so that V8 can make a jump table of them. The comments name the fields.
    switch (tag) {
      case 8: // count_int
        count = reader.uint64()
        isFloat = false
        break
      case 17: // count_float
        count = reader.double()
        isFloat = true
        break
      case 25: // sum
        sum = reader.double()
        break
      case 32: // schema
        schema = reader.sint32()
        break
      case 41: // zero_threshold
        zeroThreshold = reader.double()
        break
      case 48: // zero_count_int
        zeroCount = reader.uint64()
        break
      case 57: // zero_count_float
        zeroCount = reader.double()
        break
      case 66: // negative_spans
      case 72: // negative_deltas
      case 74: // negative_deltas, packed
      case 81: // negative_counts
      case 82: // negative_counts, packed
        negativeSpans ??= []
        readBuckets(reader, tag, negativeSpans, negativeDeltas, negativeCounts)
        break
      case 90: // positive_spans
      case 96: // positive_deltas
      case 98: // positive_deltas, packed
      case 105: // positive_counts
      case 106: // positive_counts, packed
        positiveSpans ??= []
        readBuckets(reader, tag - positiveTagOffset, positiveSpans, positiveDeltas, positiveCounts)
        break
      case 112: // reset_hint
        resetHint = reader.uint32()
        break
      case 120: // timestamp
        timeMs = reader.int64()
        break
      case 129: // custom_values
      case 130: // custom_values, packed
        readNumbers(reader, tag, bounds, 'double')
        break
      case 136: // start_timestamp
        startTimeMs = reader.int64()
        break
      default:
        if (fieldNumber(tag) <= lastKnownField) throw reader.wrongType(tag)
        reader.skip(tag)
    }
  }
  reader.end = outerEnd

  const histogram: Histogram = {
    isFloat,
    schema,
    zeroThreshold,
    zeroCount,
    count,
    sum,
    positiveSpans: positiveSpans ?? noSpans,
    negativeSpans: negativeSpans ?? noSpans,
    positiveBuckets: isFloat ? pooledCopy(positiveCounts) : countsFromDeltas(positiveDeltas),
    negativeBuckets: isFloat ? pooledCopy(negativeCounts) : countsFromDeltas(negativeDeltas),
    customBounds: bounds.length > 0 || schema === customBucketsSchema ? pooledCopy(bounds) : null,
    counterReset: (resetHint <= resetHintMax ? resetHint : counterReset.unknown) as CounterReset,
  }
  return { histogram, timeMs, startTimeMs }
}

/**
 * Reads one field of the positive or the negative buckets: a span, deltas or float counts.
 * @param tag the tag that the field has for negative buckets, also if the buckets are positive.
 */
function readBuckets(reader: ProtoReader, tag: number, spans: Span[], deltas: number[], counts: number[]): void {
  if (tag === negativeSpanTag) readSpan(reader, spans)
  else if (tag <= negativePackedDeltasTag) readNumbers(reader, tag, deltas, 'sint64')
  else readNumbers(reader, tag, counts, 'double')
}

function readSpan(reader: ProtoReader, into: Span[]): void {
  const stop = reader.readFieldEnd()
  let offset = 0
  let length = 0
  while (reader.at < stop) {
    const tag = reader.tag()
    if (tag === spanOffsetTag) offset = reader.sint32()
    else if (tag === spanLengthTag) length = reader.uint32()
    else reader.skip(tag)
  }
  if (reader.at !== stop) throw reader.truncatedError()
  if (into.length >= bucketsMax) throw reader.problem(`more than ${bucketsMax} bucket spans`)
  into.push({ offset, length })
}

/** Reads a packed list of numbers, or a single number, for which the loop runs once. */
function readNumbers(reader: ProtoReader, tag: number, into: number[], type: 'sint64' | 'double'): void {
  const isPacked = (tag & 7) === packedWireType
  const stop = isPacked ? reader.readFieldEnd() : reader.at + 1
  do {
    if (isPacked && reader.at >= stop) break
    if (into.length >= bucketsMax) throw reader.problem(`more than ${bucketsMax} buckets`)
    into.push(type === 'sint64' ? reader.sint64() : reader.double())
  } while (isPacked)
  if (isPacked && reader.at !== stop) throw reader.truncatedError()
}

function pooledCopy(values: number[]): Float64Array {
  const out = pooledBuckets(values.length)
  out.set(values)
  return out
}
function countsFromDeltas(deltas: number[]): Float64Array {
  const out = pooledBuckets(deltas.length)
  let current = 0
  for (let i = 0; i < deltas.length; i++) {
    current += deltas[i]!
    out[i] = current
  }
  return out
}
