// Joins neighbouring chunks of a series for blocks. Queries mostly read all chunks of a series in a block, and each
// chunk costs a header, a checksum, an index entry, and a first time and value that are not compressed.
//
// To pack a chunk means to encode it as XOR again, in fewer bits than appending sample by sample takes.
import { SampleColumns } from '../../../core/model/samples.ts'
import { chunkEncoding, decodeChunk } from './decode.ts'
import { type ChunkData, samplesPerChunk } from './encode.ts'
import { chunkSampleCount } from './xor.ts'
import { packXor } from './xor-pack.ts'
import { encodeXor2 } from './xor2.ts'

/** `storage.tsdb.chunk_encoding.floats`: the encoding of floats in blocks. */
export type FloatEncoding = 'xor' | 'xor2'

/**
 * How many full chunks of a head are joined at most: four hold two hours at a sample every 15 seconds.
 * To find one sample, a reader decodes half a chunk on average.
 */
const chunksPerJoin = 4
/** The largest total size of chunks that are packed already, and are decoded and packed again only to join them. */
const joinedBytesMax = 1024
/**
 * The limit with `pack all`, where joining costs no extra work. It holds two hours of numbers that change in all their
 * digits every 15 seconds.
 */
const packedBytesMax = 4096
/** The largest number of samples that the format can state. */
const chunkSamplesMax = 0xffff

/** An XOR chunk begins with its count of samples, the first time (a varint), the first value and the first interval. */
const countBytes = 2
const valueBytes = 8
const noStartTimes = null

const columns = new SampleColumns()

/**
 * Joins chunks that are sorted by time and do not overlap. Neighbours with floats become one chunk, within limits of
 * samples and bytes, and are packed (xor-pack.ts). Chunks with start times or histograms stay as they are. The result
 * depends only on the chunks. Throws DECODE if a chunk is damaged.
 * @param packing `pack all` also packs chunks that have no neighbour to join. Times of their first and last samples
 *   must then be exact, as those of the head are.
 * @param floats encoding of packed chunks.
 * @param samplesPerInputChunk number of samples in a full chunk of the input.
 * @param bytesMax the largest size of the chunks that become one.
 */
export function joinChunks(
  chunks: readonly ChunkData[],
  packing: 'pack joined' | 'pack all' = 'pack joined',
  floats: FloatEncoding = 'xor',
  samplesPerInputChunk = samplesPerChunk,
  bytesMax = packing === 'pack all' ? packedBytesMax : joinedBytesMax,
): ChunkData[] {
  const packAll = packing === 'pack all'
  const samplesMax = Math.min(chunkSamplesMax, samplesPerInputChunk * chunksPerJoin)
  const out: ChunkData[] = []
  for (let i = 0; i < chunks.length;) {
    // The chunks [i, end) become one
    let end = i + 1
    if (isJoinable(chunks[i]!)) {
      let samples = chunkSampleCount(chunks[i]!.bytes)
      let bytes = chunks[i]!.bytes.length
      for (; end < chunks.length && isJoinable(chunks[end]!); end++) {
        samples += chunkSampleCount(chunks[end]!.bytes)
        bytes += chunks[end]!.bytes.length
        if (samples > samplesMax || bytes > bytesMax) break
      }

      const hasNeighbours = end > i + 1
      if (hasNeighbours || packAll) {
        const steady = packAll && floats === 'xor' ? joinSteady(chunks, i, end) : null
        out.push(steady ?? decodeAndJoin(chunks, i, end, floats))
      } else {
        out.push(chunks[i]!)
      }
    } else {
      out.push(chunks[i]!)
    }
    i = end
  }
  return out
}

function isJoinable({ encoding, bytes }: ChunkData): boolean {
  return encoding === chunkEncoding.xor && chunkSampleCount(bytes) > 0
}

function decodeAndJoin(chunks: readonly ChunkData[], from: number, to: number, floats: FloatEncoding): ChunkData {
  columns.clear()
  for (let i = from; i < to; i++) decodeChunk(chunks[i]!.encoding, chunks[i]!.bytes, -Infinity, Infinity, columns)
  const { times, bits, length } = columns
  const bytes = floats === 'xor2' ? encodeXor2(times, bits, noStartTimes, 0, length) : packXor(times, bits, 0, length)
  return { encoding: chunkEncoding[floats], minTime: times[0]!, maxTime: times[length - 1]!, bytes }
}

/**
 * The fast path for the many series whose value and interval never change. In their chunks, all bits after the first
 * interval are zero, so they can be joined without decoding. Gives the same bytes as `packXor`. Returns null if the
 * value or the interval changes.
 */
function joinSteady(chunks: readonly ChunkData[], from: number, to: number): ChunkData | null {
  const first = chunks[from]!
  const count = chunkSampleCount(first.bytes)
  if (count < 2) return null
  const intervalMs = (first.maxTime - first.minTime) / (count - 1)
  const firstValueStart = endOfVarint(first.bytes, countBytes)
  const firstIntervalEnd = endOfVarint(first.bytes, firstValueStart + valueBytes)

  let totalSamples = 0
  let lastMs = first.minTime - intervalMs
  for (let i = from; i < to; i++) {
    const { bytes, minTime, maxTime } = chunks[i]!
    const samples = chunkSampleCount(bytes)
    if (minTime !== lastMs + intervalMs || maxTime !== lastMs + samples * intervalMs) return null

    const valueStart = endOfVarint(bytes, countBytes)
    for (let k = 0; k < valueBytes; k++) if (bytes[valueStart + k] !== first.bytes[firstValueStart + k]) return null
    const intervalEnd = samples < 2 ? bytes.length : endOfVarint(bytes, valueStart + valueBytes)
    for (let k = intervalEnd; k < bytes.length; k++) if (bytes[k] !== 0) return null

    totalSamples += samples
    lastMs = maxTime
  }

  // The second sample adds one zero bit, and each later one two
  const zeroBits = 1 + (totalSamples - 2) * 2
  const out = new Uint8Array(firstIntervalEnd + ((zeroBits + 7) >>> 3))
  out.set(first.bytes.subarray(0, firstIntervalEnd))
  out[0] = totalSamples >>> 8
  out[1] = totalSamples & 0xff
  return { encoding: chunkEncoding.xor, minTime: first.minTime, maxTime: lastMs, bytes: out }
}

/** The index after the varint that begins at `from`. */
function endOfVarint(bytes: Uint8Array, from: number): number {
  let index = from
  // The top bit is set in all bytes but the last
  while (bytes[index]! >= 0x80) index++
  return index + 1
}
