// The client side of remote read: encodes a ReadRequest and decodes a ReadResponse with samples. read.ts describes the
// formats. The readers compare protobuf tags, which are the field number * 8 + the wire type. `reader.span()` reads the
// length of a nested message, and returns its end.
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

const kinds: Readonly<Record<MatchKind, number>> = { '=': 0, '!=': 1, '=~': 2, '!~': 3 }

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
    matchers: query.matchers.map(({ kind, name, value }) => ({ type: kinds[kind], name, value })),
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
    if (tag !== 0x0a) {
      reader.skip(tag)
      continue
    }
    const stop = reader.span()
    reader.end = stop
    const series: ReadSeries[] = []
    while (reader.at < stop) {
      const inner = reader.tag()
      if (inner === 0x0a) series.push(readSeries(reader))
      else reader.skip(inner)
    }
    reader.end = end
    results.push(series)
  }
  return results
}

function readSeries(reader: ProtoReader): ReadSeries {
  const outer = reader.end
  const stop = reader.span()
  reader.end = stop
  const pairs: (readonly [string, string])[] = []
  const floats: { timeMs: number; value: number }[] = []
  const native: { timeMs: number; histogram: Histogram }[] = []
  while (reader.at < stop) {
    const tag = reader.tag()
    if (tag === 0x0a) pairs.push(readLabel(reader))
    else if (tag === 0x12) floats.push(readSample(reader))
    else if (tag === 0x22) native.push(readHistogram(reader, reader.span()))
    else reader.skip(tag)
  }
  reader.end = outer
  const all: { timeMs: number; value: number; histogram: Histogram | null }[] = [
    ...floats.map((sample) => ({ ...sample, histogram: null })),
    ...native.map(({ timeMs, histogram }) => ({ timeMs, value: histogram.sum, histogram })),
  ]
  if (native.length > 0) all.sort((a, b) => a.timeMs - b.timeMs)
  return {
    labels: labelsFrom(pairs),
    times: Float64Array.from(all, ({ timeMs }) => timeMs),
    values: Float64Array.from(all, ({ value }) => value),
    histograms: native.length === 0 ? null : all.map(({ histogram }) => histogram),
  }
}

function readSample(reader: ProtoReader): { timeMs: number; value: number } {
  const stop = reader.span()
  let value = 0
  let timeMs = 0
  while (reader.at < stop) {
    const tag = reader.tag()
    if (tag === 0x09) value = reader.double()
    else if (tag === 0x10) timeMs = reader.int64()
    else reader.skip(tag)
  }
  if (reader.at !== stop) throw reader.short()
  return { timeMs, value }
}
