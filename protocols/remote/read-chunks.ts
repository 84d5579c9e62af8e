// Responses to remote read of the type STREAMED_XOR_CHUNKS: the storage's chunks, series by series, in frames.
//
//   frame                 │ size <uvarint> │ CRC32C <u32, big-endian> │ ChunkedReadResponse │
//   ChunkedReadResponse   1 series*   2 index of the query       ChunkedSeries  1 labels*   2 chunks*
//   Chunk                 1 first time   2 last time   3 encoding   4 data
//
// Numbers are protobuf field numbers, and * marks a repeated field. The readers compare tags, which are the field
// number * 8 + the wire type: 0x0a is field 1 with a length, and 0x10 is field 2 as a varint.
//
// A series that is too long for one frame continues in the next. Source: prometheus prompb/remote.proto,
// storage/remote/chunked.go.
import { appendAll } from '../../src/core/base/append-all.ts'
import type { ByteWriter } from '../../src/core/base/bytes.ts'
import { crc32c } from '../../src/core/base/crc32c.ts'
import { PromhiveError } from '../../src/core/base/errors.ts'
import { labelPairs, labelsEqual, labelsFrom, type Labels } from '../../src/core/model/labels.ts'
import { ProtoReader, ProtoWriter } from './protobuf.ts'

export const chunkedContentType = 'application/x-streamed-protobuf; proto=prometheus.ChunkedReadResponse'

const frameSizeBytesMax = 5

export type ReadChunk = Readonly<{ minTime: number; maxTime: number; encoding: number; bytes: Uint8Array }>
export type ChunkedSeries = Readonly<{ labels: Labels; chunks: readonly ReadChunk[] }>

/** Encodes one series as frames of about `bytesMax` each. `query` is the index of its query in the request. */
export function encodeFrames(
  query: number,
  { labels, chunks }: ChunkedSeries,
  bytesMax: number,
  out: ByteWriter,
): void {
  const message = new ProtoWriter(4096)
  for (let from = 0; from < chunks.length;) {
    message.length = 0
    let to = from
    message.message(1, () => {
      for (const [name, value] of labelPairs(labels)) {
        message.message(1, () => {
          message.string(1, name)
          message.string(2, value)
        })
      }
      do putChunk(message, chunks[to++]!)
      while (to < chunks.length && message.length < bytesMax)
    })
    message.int64(2, query)
    const bytes = message.written()
    out.uvarint(bytes.length)
    out.u32be(crc32c(bytes))
    out.raw(bytes)
    from = to
  }
}

function putChunk(w: ProtoWriter, { minTime, maxTime, encoding, bytes }: ReadChunk): void {
  w.message(2, () => {
    w.int64(1, minTime)
    w.int64(2, maxTime)
    w.int64(3, encoding)
    w.data(4, bytes)
  })
}

/**
 * Returns all series of a response for each query, and joins series that were split over frames. The chunks are views
 * of `bytes`. Throws PromhiveError DECODE.
 */
export function decodeFrames(bytes: Uint8Array, queries: number, frameBytesMax: number): ChunkedSeries[][] {
  const results = Array.from({ length: queries }, (): { labels: Labels; chunks: ReadChunk[] }[] => [])
  const reader = new ProtoReader(bytes)
  while (reader.at < bytes.length) {
    const size = reader.uint64()
    const start = reader.at + 4
    if (size > frameBytesMax) throw reader.problem(`a frame of ${size} bytes, limit ${frameBytesMax}`, 0)
    if (start + size > bytes.length) throw reader.short()
    if (crc32c(bytes, start, start + size) !== reader.view.getUint32(reader.at))
      throw reader.problem('wrong checksum of a frame', 0)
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
    if (size > frameBytesMax) throw reader.problem(`a frame of ${size} bytes, limit ${frameBytesMax}`, 0)
    if (reader.at + 4 + size > bytes.length) break
    length = reader.at + 4 + size
  }
  return length
}

function readFrame(reader: ProtoReader, results: { labels: Labels; chunks: ReadChunk[] }[][]): void {
  const end = reader.end
  const series: { labels: Labels; chunks: ReadChunk[] }[] = []
  let query = 0
  while (reader.at < end) {
    const tag = reader.tag()
    if (tag === 0x0a) series.push(readSeries(reader))
    else if (tag === 0x10) query = reader.int64()
    else reader.skip(tag)
  }
  const querySeries = results[query]
  if (querySeries === undefined) throw new PromhiveError('DECODE', `an answer to query ${query}, which was not asked`)
  for (const one of series) {
    const last = querySeries.at(-1)
    if (last !== undefined && labelsEqual(last.labels, one.labels)) appendAll(last.chunks, one.chunks)
    else querySeries.push(one)
  }
}

/**
 * Like the other readers of nested messages, this moves `reader.end` to the message's end, which `span` returns, so
 * that no field can reach beyond it.
 */
function readSeries(reader: ProtoReader): { labels: Labels; chunks: ReadChunk[] } {
  const outerEnd = reader.end
  const stop = reader.span()
  reader.end = stop
  const pairs: (readonly [string, string])[] = []
  const chunks: ReadChunk[] = []
  while (reader.at < stop) {
    const tag = reader.tag()
    if (tag === 0x0a) pairs.push(readLabel(reader))
    else if (tag === 0x12) chunks.push(readChunk(reader))
    else reader.skip(tag)
  }
  reader.end = outerEnd
  return { labels: labelsFrom(pairs), chunks }
}

/** Reads a Label message, which all messages of remote storage share. */
export function readLabel(reader: ProtoReader): readonly [string, string] {
  const outerEnd = reader.end
  const stop = reader.span()
  reader.end = stop
  let name = ''
  let value = ''
  while (reader.at < stop) {
    const tag = reader.tag()
    if (tag === 0x0a) name = reader.text()
    else if (tag === 0x12) value = reader.text()
    else reader.skip(tag)
  }
  reader.end = outerEnd
  return [name, value]
}

function readChunk(reader: ProtoReader): ReadChunk {
  const outerEnd = reader.end
  const stop = reader.span()
  reader.end = stop
  let minTime = 0
  let maxTime = 0
  let encoding = 0
  let data: Uint8Array = new Uint8Array(0)
  while (reader.at < stop) {
    const tag = reader.tag()
    if (tag === 0x08) minTime = reader.int64()
    else if (tag === 0x10) maxTime = reader.int64()
    else if (tag === 0x18) encoding = reader.uint32()
    else if (tag === 0x22) {
      const end = reader.span()
      data = reader.bytes.subarray(reader.at, end)
      reader.at = end
    } else reader.skip(tag)
  }
  reader.end = outerEnd
  return { minTime, maxTime, encoding, bytes: data }
}
