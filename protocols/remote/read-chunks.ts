// Responses to remote read of the type STREAMED_XOR_CHUNKS: the storage's chunks, series by series, in frames.
//
//   frame                 │ size <uvarint> │ CRC32C <u32, big-endian> │ ChunkedReadResponse │
//   ChunkedReadResponse   1 series*   2 index of the query
//   ChunkedSeries         1 labels* { 1 name   2 value }   2 chunks*
//   Chunk                 1 first time   2 last time   3 encoding   4 data
//
// Numbers are protobuf field numbers, which the writers take as their first argument. * marks a repeated field.
//
// A series that is too long for one frame continues in the next. Source: prometheus prompb/remote.proto,
// storage/remote/chunked.go.
import { appendAll } from '../../src/core/base/append-all.ts'
import type { ByteWriter } from '../../src/core/base/bytes.ts'
import { crc32c } from '../../src/core/base/crc32c.ts'
import { PromhiveError } from '../../src/core/base/errors.ts'
import { labelsEqual, labelsFrom, type Labels } from '../../src/core/model/labels.ts'
import { ProtoReader, ProtoWriter } from './protobuf.ts'
import { putLabels } from './read.ts'

export const chunkedContentType = 'application/x-streamed-protobuf; proto=prometheus.ChunkedReadResponse'

/** The longest encoding of a frame's size. */
const frameSizeBytesMax = 5
const checksumBytes = 4

// The readers compare tags, which are the field number * 8 + the wire type
const responseTags = { series: 0x0a, queryIndex: 0x10 } as const
const seriesTags = { label: 0x0a, chunk: 0x12 } as const
const labelTags = { name: 0x0a, value: 0x12 } as const
const chunkTags = { minTime: 0x08, maxTime: 0x10, encoding: 0x18, data: 0x22 } as const

export type ReadChunk = Readonly<{ minTime: number; maxTime: number; encoding: number; bytes: Uint8Array }>
export type ChunkedSeries = Readonly<{ labels: Labels; chunks: readonly ReadChunk[] }>
/** A series to which the next frame may add chunks. */
type DecodedSeries = { labels: Labels; chunks: ReadChunk[] }

/** The frame that is being encoded. A buffer for each series would cost more than the encoding. */
const message = new ProtoWriter()

/** Encodes one series as frames of about `bytesMax` each. `queryIndex` is the index of its query in the request. */
export function encodeFrames(
  queryIndex: number,
  { labels, chunks }: ChunkedSeries,
  bytesMax: number,
  out: ByteWriter,
): void {
  let nextChunk = 0
  while (nextChunk < chunks.length) {
    message.length = 0
    const start = message.beginMessage(1)
    putLabels(message, labels)
    do putChunk(message, chunks[nextChunk++]!)
    while (nextChunk < chunks.length && message.length < bytesMax)
    message.endMessage(start)
    message.int64(2, queryIndex)

    const bytes = message.written()
    out.uvarint(bytes.length)
    out.u32be(crc32c(bytes))
    out.raw(bytes)
  }
}

function putChunk(writer: ProtoWriter, { minTime, maxTime, encoding, bytes }: ReadChunk): void {
  const start = writer.beginMessage(2)
  writer.int64(1, minTime)
  writer.int64(2, maxTime)
  writer.int64(3, encoding)
  writer.data(4, bytes)
  writer.endMessage(start)
}

/**
 * Returns all series of a response for each query, and joins series that were split over frames. The chunks are views
 * of `bytes`. Throws PromhiveError DECODE.
 */
export function decodeFrames(bytes: Uint8Array, queryCount: number, frameBytesMax: number): ChunkedSeries[][] {
  const results = Array.from({ length: queryCount }, (): DecodedSeries[] => [])
  const reader = new ProtoReader(bytes)
  while (reader.at < bytes.length) {
    const size = reader.uint64()
    const start = reader.at + checksumBytes
    if (size > frameBytesMax) throw reader.problem(`a frame of ${size} bytes, limit ${frameBytesMax}`)
    if (start + size > bytes.length) throw reader.truncatedError()
    if (crc32c(bytes, start, start + size) !== reader.view.getUint32(reader.at))
      throw reader.problem('wrong checksum of a frame')
    reader.at = start
    reader.end = start + size
    readFrame(reader, results)
    reader.end = bytes.length
  }
  return results
}

/**
 * The total length of the complete frames at the start of `bytes`. Throws PromhiveError DECODE for a frame that is
 * larger than `frameBytesMax`.
 */
export function wholeFramesLength(bytes: Uint8Array, frameBytesMax: number): number {
  const reader = new ProtoReader(bytes)
  let length = 0
  // No frame is shorter than the longest encoding of a size, so a size that is read is complete
  while (bytes.length - length >= frameSizeBytesMax) {
    reader.at = length
    const size = reader.uint64()
    if (size > frameBytesMax) throw reader.problem(`a frame of ${size} bytes, limit ${frameBytesMax}`)
    const frameEnd = reader.at + checksumBytes + size
    if (frameEnd > bytes.length) break
    length = frameEnd
  }
  return length
}

function readFrame(reader: ProtoReader, results: DecodedSeries[][]): void {
  const end = reader.end
  const frameSeries: DecodedSeries[] = []
  let queryIndex = 0
  while (reader.at < end) {
    const tag = reader.tag()
    if (tag === responseTags.series) frameSeries.push(readSeries(reader))
    else if (tag === responseTags.queryIndex) queryIndex = reader.int64()
    else reader.skip(tag)
  }

  const querySeries = results[queryIndex]
  if (querySeries === undefined)
    throw new PromhiveError('DECODE', `an answer to query ${queryIndex}, which was not asked`)
  for (const series of frameSeries) {
    const last = querySeries.at(-1)
    if (last !== undefined && labelsEqual(last.labels, series.labels)) appendAll(last.chunks, series.chunks)
    else querySeries.push(series)
  }
}

/** Like the readers below, this sets `reader.end` to the end of the message, so that no field can reach beyond it. */
function readSeries(reader: ProtoReader): DecodedSeries {
  const outerEnd = reader.end
  const messageEnd = reader.readFieldEnd()
  reader.end = messageEnd
  const pairs: (readonly [string, string])[] = []
  const chunks: ReadChunk[] = []
  while (reader.at < messageEnd) {
    const tag = reader.tag()
    if (tag === seriesTags.label) pairs.push(readLabel(reader))
    else if (tag === seriesTags.chunk) chunks.push(readChunk(reader))
    else reader.skip(tag)
  }
  reader.end = outerEnd
  return { labels: labelsFrom(pairs), chunks }
}

/** Reads a Label message, which all messages of remote storage share. */
export function readLabel(reader: ProtoReader): readonly [string, string] {
  const outerEnd = reader.end
  const messageEnd = reader.readFieldEnd()
  reader.end = messageEnd
  let name = ''
  let value = ''
  while (reader.at < messageEnd) {
    const tag = reader.tag()
    if (tag === labelTags.name) name = reader.text()
    else if (tag === labelTags.value) value = reader.text()
    else reader.skip(tag)
  }
  reader.end = outerEnd
  return [name, value]
}

function readChunk(reader: ProtoReader): ReadChunk {
  const outerEnd = reader.end
  const messageEnd = reader.readFieldEnd()
  reader.end = messageEnd
  let minTime = 0
  let maxTime = 0
  let encoding = 0
  let data: Uint8Array = new Uint8Array(0)
  while (reader.at < messageEnd) {
    const tag = reader.tag()
    if (tag === chunkTags.minTime) minTime = reader.int64()
    else if (tag === chunkTags.maxTime) maxTime = reader.int64()
    else if (tag === chunkTags.encoding) encoding = reader.uint32()
    else if (tag === chunkTags.data) {
      const end = reader.readFieldEnd()
      data = reader.bytes.subarray(reader.at, end)
      reader.at = end
    } else reader.skip(tag)
  }
  reader.end = outerEnd
  return { minTime, maxTime, encoding, bytes: data }
}
