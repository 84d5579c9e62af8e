// Remote read with responses of the type SAMPLES: decodes a snappy-compressed ReadRequest and encodes a compressed
// ReadResponse.
//
//   ReadRequest   1 queries*   2 accepted_response_types*        Query  1 start   2 end   3 matchers*   4 hints
//   LabelMatcher  1 type (0 =, 1 !=, 2 =~, 3 !~)   2 name   3 value        ReadHints  2 function   7 range
//   ReadResponse  1 results* { 1 timeseries* }
//   TimeSeries    1 labels* { 1 name   2 value }   2 samples* { 1 value   2 time }   4 histograms*
//
// Numbers are protobuf field numbers, which the writers take as their first argument. * marks a repeated field.
// Source: prometheus prompb/remote.proto, types.proto.
import { PromhiveError } from '../../src/core/base/errors.ts'
import type { Steps } from '../../src/core/base/steps.ts'
import type { Histogram, Span } from '../../src/core/model/histogram.ts'
import { compareLabels, labelsFrom, labelPairs, labelValue, type Labels } from '../../src/core/model/labels.ts'
import type { Matcher, MatchKind } from '../../src/core/model/matcher.ts'
import { isStale, staleHigh, staleLow, staleNaN } from '../../src/core/model/staleness.ts'
import { fieldNumber, ProtoReader, ProtoWriter } from './protobuf.ts'
import { encodeSnappySteps, unsnappy } from './snappy.ts'

/** The limit for a decompressed request. */
export const readRequestBytesMax = 32 << 20
/** The limit for queries per request, and for matchers per query. */
const queriesMax = 1_000
const matchersMax = 1_000
const responseTypesMax = 100

// The readers compare tags, which are the field number * 8 + the wire type. Unknown fields are skipped. `wrongType` is
// the error for a known field number with another wire type.
const requestTags = { query: 0x0a, responseType: 0x10, packedResponseTypes: 0x12 } as const
const queryTags = { start: 0x08, end: 0x10, matcher: 0x1a, hints: 0x22 } as const
const hintTags = { func: 0x12, range: 0x38 } as const
const matcherTags = { type: 0x08, name: 0x12, value: 0x1a } as const

/** The field numbers of prometheus.Histogram. */
const histogramFields = {
  integerCount: 1,
  floatCount: 2,
  sum: 3,
  schema: 4,
  zeroThreshold: 5,
  integerZeroCount: 6,
  floatZeroCount: 7,
  negative: { spans: 8, deltas: 9, counts: 10 },
  positive: { spans: 11, deltas: 12, counts: 13 },
  resetHint: 14,
  time: 15,
  customBounds: 16,
} as const

/** What the client does with the samples. `func` is '' without a function, and `rangeMs` 0 for an instant selector. */
export type UseHints = Readonly<{ func: string; rangeMs: number }>
export type ReadQuery = Readonly<{ startMs: number; endMs: number; matchers: readonly Matcher[]; hints?: UseHints }>
export type ReadRequest = Readonly<{
  queries: readonly ReadQuery[]
  /** Numbers of ReadRequest.ResponseType, sorted by the client's preference: 0 SAMPLES, 1 STREAMED_XOR_CHUNKS. */
  accepted: readonly number[]
}>

const matchKinds: readonly MatchKind[] = ['=', '!=', '=~', '!~']

/** Throws PromhiveError DECODE or TOO_LARGE. */
export function decodeReadRequest(block: Uint8Array): ReadRequest {
  const reader = new ProtoReader(unsnappy(block, readRequestBytesMax))
  const queries: ReadQuery[] = []
  const accepted: number[] = []
  const end = reader.end
  while (reader.at < end) {
    const tag = reader.tag()
    if (tag === requestTags.query) {
      if (queries.length === queriesMax) throw reader.problem(`more than ${queriesMax} queries`)
      queries.push(readQuery(reader))
    } else if (tag === requestTags.responseType) accepted.push(reader.uint32())
    else if (tag === requestTags.packedResponseTypes) {
      const messageEnd = reader.readFieldEnd()
      while (reader.at < messageEnd) {
        if (accepted.length > responseTypesMax) throw reader.problem(`more than ${responseTypesMax} response types`)
        accepted.push(reader.uint32())
      }
    } else if (fieldNumber(tag) <= fieldNumber(requestTags.responseType)) throw reader.wrongType(tag)
    else reader.skip(tag)
  }
  return { queries, accepted }
}

function readQuery(reader: ProtoReader): ReadQuery {
  const outerEnd = reader.end
  const messageEnd = reader.readFieldEnd()
  reader.end = messageEnd
  let startMs = 0
  let endMs = 0
  const matchers: Matcher[] = []
  let hints: UseHints | undefined
  while (reader.at < messageEnd) {
    const tag = reader.tag()
    if (tag === queryTags.start) startMs = reader.int64()
    else if (tag === queryTags.end) endMs = reader.int64()
    else if (tag === queryTags.matcher) {
      if (matchers.length === matchersMax) throw reader.problem(`more than ${matchersMax} matchers`)
      matchers.push(readMatcher(reader))
    } else if (tag === queryTags.hints) hints = readHints(reader)
    else if (fieldNumber(tag) <= fieldNumber(queryTags.matcher)) throw reader.wrongType(tag)
    else reader.skip(tag)
  }
  reader.end = outerEnd
  const clampToSafe = (ms: number): number => Math.max(Number.MIN_SAFE_INTEGER, Math.min(Number.MAX_SAFE_INTEGER, ms))
  return { startMs: clampToSafe(startMs), endMs: clampToSafe(endMs), matchers, ...(hints !== undefined && { hints }) }
}

function readHints(reader: ProtoReader): UseHints {
  const outerEnd = reader.end
  const messageEnd = reader.readFieldEnd()
  reader.end = messageEnd
  let func = ''
  let rangeMs = 0
  while (reader.at < messageEnd) {
    const tag = reader.tag()
    if (tag === hintTags.func) func = reader.text()
    else if (tag === hintTags.range) rangeMs = reader.int64()
    else reader.skip(tag)
  }
  reader.end = outerEnd
  return { func, rangeMs }
}

function readMatcher(reader: ProtoReader): Matcher {
  const outerEnd = reader.end
  const messageEnd = reader.readFieldEnd()
  reader.end = messageEnd
  let type = 0
  let name = ''
  let value = ''
  while (reader.at < messageEnd) {
    const tag = reader.tag()
    if (tag === matcherTags.type) type = reader.uint32()
    else if (tag === matcherTags.name) name = reader.text()
    else if (tag === matcherTags.value) value = reader.text()
    else if (fieldNumber(tag) <= fieldNumber(matcherTags.value)) throw reader.wrongType(tag)
    else reader.skip(tag)
  }
  reader.end = outerEnd
  const kind = matchKinds[type]
  if (kind === undefined) throw new PromhiveError('BAD_REQUEST', `invalid matcher type ${type}`)
  return { name, kind, value }
}

/**
 * Rewrites each equality matcher for an external label and its value to `name=""`. Stored series lack the external
 * labels, so the original matcher would find none of them.
 * @see prometheus filterExtLabelsFromMatchers
 */
export function withoutExternal(matchers: readonly Matcher[], external: Labels): Matcher[] {
  return matchers.map((matcher) =>
    matcher.kind === '=' && labelValue(external, matcher.name) === matcher.value ? { ...matcher, value: '' } : matcher,
  )
}

/** Adds the external labels that are missing in the labels of a series. */
export function withExternal(labels: Labels, external: Labels): Labels {
  return external.length === 0 ? labels : labelsFrom([...labelPairs(external), ...labelPairs(labels)])
}

/** One series of a response, as columns. `histograms` is null if the series has none. */
export type ReadSeries = Readonly<{
  labels: Labels
  times: Float64Array
  values: Float64Array
  histograms: readonly (Histogram | null)[] | null
}>

/** Adds the external labels to each series, and sorts the series. */
export function sortedWithExternal<Series extends Readonly<{ labels: Labels }>>(
  list: readonly Series[],
  external: Labels,
): Series[] {
  const labelled =
    external.length === 0 ? list : list.map((series) => ({ ...series, labels: withExternal(series.labels, external) }))
  return labelled.toSorted((a, b) => compareLabels(a.labels, b.labels))
}

/** A step encodes series until it has written this much. */
const encodedBytesPerStep = 32 << 10

/** Encodes a compressed ReadResponse with a list of series per query. Adds external labels and sorts the series. */
export function* readResponseSteps(results: readonly (readonly ReadSeries[])[], external: Labels): Steps<Uint8Array> {
  const writer = new ProtoWriter(1 << 16)
  let stepStart = 0
  for (const result of results) {
    const resultStart = writer.beginMessage(1)
    for (const series of sortedWithExternal(result, external)) {
      const seriesStart = writer.beginMessage(1)
      putSeries(writer, series)
      writer.endMessage(seriesStart)
      if (writer.length - stepStart < encodedBytesPerStep) continue
      stepStart = writer.length
      yield
    }
    writer.endMessage(resultStart)
  }
  return yield* encodeSnappySteps(writer.written())
}

/** Writes the field `labels`, which has the same number in TimeSeries and ChunkedSeries. */
export function putLabels(writer: ProtoWriter, labels: Labels): void {
  for (let i = 0; i < labels.length; i += 2) {
    const start = writer.beginMessage(1)
    writer.string(1, labels[i]!)
    writer.string(2, labels[i + 1]!)
    writer.endMessage(start)
  }
}

function putSeries(writer: ProtoWriter, { labels, times, values, histograms }: ReadSeries): void {
  putLabels(writer, labels)
  for (let i = 0; i < times.length; i++) {
    if (histograms !== null && histograms[i] !== null) continue
    const start = writer.beginMessage(2)
    putValue(writer, 1, values[i]!)
    writer.int64(2, times[i]!)
    writer.endMessage(start)
  }
  if (histograms === null) return
  for (let i = 0; i < times.length; i++) {
    const histogram = histograms[i] ?? null
    if (histogram === null) continue
    // A staleness marker in `sum` loses its bits on the way from another thread, so it is restored from `values`
    const restored = isStale(values[i]!) ? { ...histogram, sum: staleNaN } : histogram
    writer.message(4, () => putHistogram(writer, restored, times[i]!))
  }
}

/**
 * Writes a double. A staleness marker is written bit by bit, because JavaScript may have set the "quiet" bit of this
 * NaN, and Prometheus would then not recognize it.
 */
function putValue(writer: ProtoWriter, field: number, value: number): void {
  if (!isStale(value)) return writer.double(field, value)
  const doubleTag = field * 8 + 1
  writer.uvarint(doubleTag)
  writer.u32(staleLow)
  writer.u32(staleHigh)
}

/** Writes prometheus.Histogram, which has the same fields in io.prometheus.write.v2. */
export function putHistogram(writer: ProtoWriter, histogram: Histogram, timeMs: number): void {
  const { isFloat } = histogram
  // The integer counts are written as a tag and a varint, because `writer.int64` would omit a count of 0
  if (isFloat) writer.doubleAlways(histogramFields.floatCount, histogram.count)
  else {
    writer.uvarint(histogramFields.integerCount * 8)
    writer.uvarint(histogram.count)
  }
  putValue(writer, histogramFields.sum, histogram.sum)
  writer.sint64(histogramFields.schema, histogram.schema)
  writer.double(histogramFields.zeroThreshold, histogram.zeroThreshold)
  if (isFloat) writer.doubleAlways(histogramFields.floatZeroCount, histogram.zeroCount)
  else {
    writer.uvarint(histogramFields.integerZeroCount * 8)
    writer.uvarint(histogram.zeroCount)
  }

  putBuckets(writer, histogramFields.negative, histogram.negativeSpans, histogram.negativeBuckets, isFloat)
  putBuckets(writer, histogramFields.positive, histogram.positiveSpans, histogram.positiveBuckets, isFloat)
  writer.int64(histogramFields.resetHint, histogram.counterReset)
  writer.int64(histogramFields.time, timeMs)
  writer.packedDoubles(histogramFields.customBounds, histogram.customBounds ?? [])
}

/** Writes the positive or the negative buckets. Integer counts are written as deltas from the previous bucket. */
function putBuckets(
  writer: ProtoWriter,
  fields: Readonly<{ spans: number; deltas: number; counts: number }>,
  spans: readonly Span[],
  buckets: Float64Array,
  isFloat: boolean,
): void {
  for (const { offset, length } of spans) {
    writer.message(fields.spans, () => {
      writer.sint64(1, offset)
      writer.int64(2, length)
    })
  }
  if (isFloat) writer.packedDoubles(fields.counts, buckets)
  else {
    const deltas = buckets.map((count, i) => count - (i === 0 ? 0 : buckets[i - 1]!))
    writer.packedSint64(fields.deltas, deltas)
  }
}
