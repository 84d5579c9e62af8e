// Splits a remote-write request into two, each with half of the series.
// For receivers that reject a whole request if they already have some of its samples.
import { ProtoReader, ProtoWriter } from './protobuf.ts'
import { encodeSnappy, unsnappy } from './snappy.ts'

/**
 * The tag of a series: field 1 in version 1, field 5 in version 2. All other fields (symbols, metadata) are copied to
 * both parts.
 */
const seriesTagOf = (version: string): number => (version.startsWith('2') ? 0x2a : 0x0a)
const requestBytesMax = 64 << 20

/** Null if there are fewer than two series. */
export function splitRequest(body: Uint8Array, version: string): readonly [Uint8Array, Uint8Array] | null {
  const bytes = unsnappy(body, requestBytesMax)
  const reader = new ProtoReader(bytes)
  const series: (readonly [from: number, to: number])[] = []
  const others: (readonly [from: number, to: number])[] = []
  while (reader.at < reader.end) {
    const from = reader.at
    const tag = reader.tag()
    // All fields of a request have a length
    const length = reader.uint32()
    reader.at += length
    ;(tag === seriesTagOf(version) ? series : others).push([from, reader.at])
  }
  if (series.length < 2) return null
  const half = series.length >> 1
  const partOf = (some: readonly (readonly [number, number])[]): Uint8Array => {
    const out = new ProtoWriter(bytes.length)
    for (const [from, to] of [...others, ...some]) out.raw(bytes.subarray(from, to))
    return encodeSnappy(out.written())
  }
  return [partOf(series.slice(0, half)), partOf(series.slice(half))]
}
