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

const columns = new SampleColumns()

/**
 * Joins chunks that are sorted by time and do not overlap. Neighbours with floats become one chunk, within limits of
 * samples and bytes, and are packed (xor-pack.ts). Chunks with start times or histograms stay as they are. The result
 * depends only on the chunks. Throws DECODE if a chunk is damaged.
 * @param packing `pack all` also packs chunks that have no neighbour to join. Times of their first and last samples
 *   must then be exact, as those of the head are.
 * @param floats encoding of packed chunks.
 * @param perChunk number of samples in a full chunk of the input.
 * @param bytesMax the largest size of the chunks that become one.
 */
export function joinChunks(
  chunks: readonly ChunkData[],
  packing: 'pack joined' | 'pack all' = 'pack joined',
  floats: FloatEncoding = 'xor',
  perChunk = samplesPerChunk,
  bytesMax = packing === 'pack all' ? packedBytesMax : joinedBytesMax,
): ChunkData[] {
  const packAll = packing === 'pack all'
  const samplesMax = Math.min(chunkSamplesMax, perChunk * chunksPerJoin)
  const out: ChunkData[] = []
  for (let i = 0; i < chunks.length;) {
    let end = i + 1
    if (isFloats(chunks[i]!)) {
      let samples = chunkSampleCount(chunks[i]!.bytes)
      let bytes = chunks[i]!.bytes.length
      for (; end < chunks.length && isFloats(chunks[end]!); end++) {
        samples += chunkSampleCount(chunks[end]!.bytes)
        bytes += chunks[end]!.bytes.length
        if (samples > samplesMax || bytes > bytesMax) break
      }
      const steady = packAll && floats === 'xor' ? joinSteady(chunks, i, end) : null
      out.push(steady ?? (end > i + 1 || packAll ? joined(chunks, i, end, floats) : chunks[i]!))
    } else out.push(chunks[i]!)
    i = end
  }
  return out
}

function isFloats({ encoding, bytes }: ChunkData): boolean {
  return encoding === chunkEncoding.xor && chunkSampleCount(bytes) > 0
}

function joined(chunks: readonly ChunkData[], from: number, to: number, floats: FloatEncoding): ChunkData {
  columns.clear()
  for (let i = from; i < to; i++) decodeChunk(chunks[i]!.encoding, chunks[i]!.bytes, -Infinity, Infinity, columns)
  const { times, bits, length } = columns
  const bytes = floats === 'xor2' ? encodeXor2(times, bits, null, 0, length) : packXor(times, bits, 0, length)
  return { encoding: chunkEncoding[floats], minTime: times[0]!, maxTime: times[length - 1]!, bytes }
}

/**
 * Joins chunks of a series that never changes, which many series do: they differ only in their start, and all bits
 * after the second time are zero. Gives the same bytes as `packXor`, without decoding. Null if the value or the
 * interval changes.
 */
function joinSteady(chunks: readonly ChunkData[], from: number, to: number): ChunkData | null {
  const first = chunks[from]!
  const count = chunkSampleCount(first.bytes)
  if (count < 2) return null
  const step = (first.maxTime - first.minTime) / (count - 1)
  // An XOR chunk begins with 2 bytes for the count, the first time, 8 bytes of the first value, and the first interval.
  // `value` is the index of that value, and `steps` the index after that interval.
  const value = endOfTime(first.bytes, 2)
  const steps = endOfTime(first.bytes, value + 8)
  let total = 0
  let last = first.minTime - step
  for (let i = from; i < to; i++) {
    const { bytes, minTime, maxTime } = chunks[i]!
    const samples = chunkSampleCount(bytes)
    if (minTime !== last + step || maxTime !== last + samples * step) return null
    const at = endOfTime(bytes, 2)
    for (let k = 0; k < 8; k++) if (bytes[at + k] !== first.bytes[value + k]) return null
    for (let k = samples < 2 ? bytes.length : endOfTime(bytes, at + 8); k < bytes.length; k++)
      if (bytes[k] !== 0) return null
    total += samples
    last = maxTime
  }
  // The second sample adds one zero bit, and each later one two
  const out = new Uint8Array(steps + ((total * 2 - 3 + 7) >>> 3))
  out.set(first.bytes.subarray(0, steps))
  out[0] = total >>> 8
  out[1] = total & 0xff
  return { encoding: chunkEncoding.xor, minTime: first.minTime, maxTime: last, bytes: out }
}

/** The index after the varint that begins at `from`. */
function endOfTime(bytes: Uint8Array, from: number): number {
  let at = from
  while (bytes[at]! >= 0x80) at++
  return at + 1
}
