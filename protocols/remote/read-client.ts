// The client side of remote read: encodes a ReadRequest and decodes a ReadResponse with samples. read.ts describes the
// formats.
//
//   ReadResponse  1 results* { 1 timeseries* { 1 labels*   2 samples* { 1 value   2 time }   4 histograms* } }
import type { Histogram } from '../../src/core/model/histogram.ts'
import { labelsFrom } from '../../src/core/model/labels.ts'
import type { MatchKind } from '../../src/core/model/matcher.ts'
import { protoFile } from '../proto-file.ts'
import { ProtoReader } from './protobuf.ts'
import { readLabel } from './read-chunks.ts'
import type { ReadQuery, ReadSeries } from './read.ts'
import { encodeSnappy, unsnappy } from './snappy.ts'
import { readHistogram } from './write-histogram.ts'

// The readers compare protobuf tags, which are the field number * 8 + the wire type
const responseTags = { result: 0x0a } as const
const resultTags = { series: 0x0a } as const
const seriesTags = { label: 0x0a, sample: 0x12, histogram: 0x22 } as const
const sampleTags = { value: 0x09, time: 0x10 } as const

const matcherTypes: Readonly<Record<MatchKind, number>> = { '=': 0, '!=': 1, '=~': 2, '!~': 3 }

/**
 * Tells the server how the samples will be used.
 * - `stepMs`: the interval between the samples that are needed. The server may omit others.
 * - `func`: the function or aggregation that is applied to them.
 * - `grouping`: the aggregation's labels. They belong to `by (…)` if `by` is true, else to `without (…)`.
 * - `rangeMs`: the range of a range selector.
 */
export type ReadHints = Readonly<{
  stepMs: number
  func?: string
  grouping?: readonly string[]
  by?: boolean
  rangeMs?: number
}>
export type AskedQuery = ReadQuery & ReadHints

const requestType = protoFile(`
  message ReadRequest { repeated Query queries = 1; repeated ResponseType accepted_response_types = 2; }
  enum ResponseType { SAMPLES = 0; STREAMED_XOR_CHUNKS = 1; }
  message Query { int64 start_ms = 1; int64 end_ms = 2; repeated Matcher matchers = 3; Hints hints = 4; }
  message Matcher { int32 type = 1; string name = 2; string value = 3; }
  message Hints {
    int64 step_ms = 1; string func = 2; int64 start_ms = 3; int64 end_ms = 4; repeated string grouping = 5; bool by = 6; int64 range_ms = 7;
  }
`)('ReadRequest')

/** The headers of every request. */
export const readRequestHeaders = {
  'content-encoding': 'snappy',
  'accept-encoding': 'snappy',
  'content-type': 'application/x-protobuf',
  'x-prometheus-remote-read-version': '0.1.0',
} as const

/** Returns the compressed request, which prefers chunks to samples. */
export function encodeReadRequest(queries: readonly AskedQuery[]): Uint8Array {
  const messages = queries.map((query) => ({
    ...query,
    matchers: query.matchers.map(({ kind, name, value }) => ({ type: matcherTypes[kind], name, value })),
    // The query has the fields of Hints too, and the encoder takes only those
    hints: query,
  }))
  return encodeSnappy(
    requestType.encode({ queries: messages, acceptedResponseTypes: ['STREAMED_XOR_CHUNKS', 'SAMPLES'] }),
  )
}

/** Returns the series of each query. Throws PromhiveError DECODE or TOO_LARGE. */
export function decodeReadResponse(block: Uint8Array, bytesMax: number): ReadSeries[][] {
  const reader = new ProtoReader(unsnappy(block, bytesMax))
  const results: ReadSeries[][] = []
  const end = reader.end
  while (reader.at < end) {
    const tag = reader.tag()
    if (tag === responseTags.result) results.push(readResult(reader))
    else reader.skip(tag)
  }
  return results
}

function readResult(reader: ProtoReader): ReadSeries[] {
  const outerEnd = reader.end
  const messageEnd = reader.readFieldEnd()
  reader.end = messageEnd
  const series: ReadSeries[] = []
  while (reader.at < messageEnd) {
    const tag = reader.tag()
    if (tag === resultTags.series) series.push(readSeries(reader))
    else reader.skip(tag)
  }
  reader.end = outerEnd
  return series
}

function readSeries(reader: ProtoReader): ReadSeries {
  const outerEnd = reader.end
  const messageEnd = reader.readFieldEnd()
  reader.end = messageEnd
  const pairs: (readonly [string, string])[] = []
  const floats: { timeMs: number; value: number }[] = []
  const histograms: { timeMs: number; histogram: Histogram }[] = []
  while (reader.at < messageEnd) {
    const tag = reader.tag()
    if (tag === seriesTags.label) pairs.push(readLabel(reader))
    else if (tag === seriesTags.sample) floats.push(readSample(reader))
    else if (tag === seriesTags.histogram) histograms.push(readHistogram(reader, reader.readFieldEnd()))
    else reader.skip(tag)
  }
  reader.end = outerEnd

  const samples: { timeMs: number; value: number; histogram: Histogram | null }[] = [
    ...floats.map((sample) => ({ ...sample, histogram: null })),
    ...histograms.map(({ timeMs, histogram }) => ({ timeMs, value: histogram.sum, histogram })),
  ]
  if (histograms.length > 0) samples.sort((a, b) => a.timeMs - b.timeMs)
  return {
    labels: labelsFrom(pairs),
    times: Float64Array.from(samples, ({ timeMs }) => timeMs),
    values: Float64Array.from(samples, ({ value }) => value),
    histograms: histograms.length === 0 ? null : samples.map(({ histogram }) => histogram),
  }
}

function readSample(reader: ProtoReader): { timeMs: number; value: number } {
  const messageEnd = reader.readFieldEnd()
  let value = 0
  let timeMs = 0
  while (reader.at < messageEnd) {
    const tag = reader.tag()
    if (tag === sampleTags.value) value = reader.double()
    else if (tag === sampleTags.time) timeMs = reader.int64()
    else reader.skip(tag)
  }
  if (reader.at !== messageEnd) throw reader.truncatedError()
  return { timeMs, value }
}
