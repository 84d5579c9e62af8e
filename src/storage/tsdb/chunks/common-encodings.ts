// Converts chunks to encodings 1 to 3, which every program that reads Prometheus' blocks knows.
// These are XOR floats, histograms and float histograms. Thanos refuses the newer encodings, which hold start times or
// XOR2, and dense chunks (Promhive's own encoding of floats).
import { SampleColumns } from '../../../core/model/samples.ts'
import { chunkEncoding, decodeChunk } from './decode.ts'
import { inPrometheusEncodings } from './dense/convert.ts'
import { type ChunkData, encodeChunks } from './encode.ts'

const columns = new SampleColumns()

const hasCommonEncoding = ({ encoding }: ChunkData): boolean => encoding <= chunkEncoding.floatHistogram

/**
 * Gives the same samples without start times. Chunks in encodings 1 to 3 stay as they are. Throws DECODE if a chunk is
 * damaged.
 */
export function inCommonEncodings(chunks: readonly ChunkData[]): readonly ChunkData[] {
  if (chunks.every(hasCommonEncoding)) return chunks
  return inPrometheusEncodings(chunks).flatMap((chunk) => {
    if (hasCommonEncoding(chunk)) return [chunk]
    columns.clear()
    decodeChunk(chunk.encoding, chunk.bytes, -Infinity, Infinity, columns)
    columns.startTimes = null
    return encodeChunks(columns)
  })
}
