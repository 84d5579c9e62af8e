// Splits a remote-write request into two, each with half of the series.
// For receivers that reject a whole request if they already have some of its samples.
import { ProtoReader, ProtoWriter } from './protobuf.ts'
import { encodeSnappy, unsnappy } from './snappy.ts'

// The protobuf tag of a series: field 1 in version 1, field 5 in version 2
const seriesTagV1 = 0x0a
const seriesTagV2 = 0x2a
const requestBytesMax = 64 << 20

type ByteRange = Readonly<{ from: number; to: number }>

/** Null if there are fewer than two series. All other fields (symbols, metadata) are copied to both parts. */
export function splitRequest(body: Uint8Array, version: string): readonly [Uint8Array, Uint8Array] | null {
  const bytes = unsnappy(body, requestBytesMax)
  const reader = new ProtoReader(bytes)
  const seriesTag = version.startsWith('2') ? seriesTagV2 : seriesTagV1
  const series: ByteRange[] = []
  const sharedFields: ByteRange[] = []
  while (reader.at < reader.end) {
    const from = reader.at
    const tag = reader.tag()
    // All fields of a request have a length
    const length = reader.uint32()
    reader.at += length
    if (tag === seriesTag) series.push({ from, to: reader.at })
    else sharedFields.push({ from, to: reader.at })
  }
  if (series.length < 2) return null

  const half = Math.floor(series.length / 2)
  const encodePart = (partSeries: readonly ByteRange[]): Uint8Array => {
    const out = new ProtoWriter(bytes.length)
    for (const { from, to } of [...sharedFields, ...partSeries]) out.raw(bytes.subarray(from, to))
    return encodeSnappy(out.written())
  }
  return [encodePart(series.slice(0, half)), encodePart(series.slice(half))]
}
