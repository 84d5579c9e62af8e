// Lists the chunks of a series in the head, for a block: the full ones, and the open one, which still takes samples.
import type { ChunkData } from '../chunks/encode.ts'
import { chunkEncoding } from '../chunks/decode.ts'
import { noLink } from './chunk-table.ts'
import type { Head } from './head.ts'

/**
 * The chunks that overlap the closed range, oldest first, with the samples that the open chunk has so far.
 * Their bytes may change with the next sample.
 */
export function headChunks(head: Head, series: number, startMs: number, endMs: number): ChunkData[] {
  const { chunks } = head
  const out: ChunkData[] = []
  const openHistograms = head.openHistogram(series)
  const hasOpenFloats = head.xor.counts[series]! > 0
  if (openHistograms !== undefined) {
    const { encoding, minTime, maxTime } = openHistograms
    if (minTime <= endMs && maxTime >= startMs) out.push({ encoding, minTime, maxTime, bytes: openHistograms.bytes() })
  } else if (hasOpenFloats) {
    const minTime = head.firstTimes[series]!
    const maxTime = head.xor.times[series]!
    if (minTime <= endMs && maxTime >= startMs)
      out.push({ encoding: chunkEncoding.xor, minTime, maxTime, bytes: head.openChunk(series) })
  }

  // Full chunks form a linked list, newest first. A link is an entry of the chunk store + 1
  for (let link = head.newestChunk[series]!; link !== noLink; link = chunks.previous[link - 1]!) {
    const entry = link - 1
    const maxTime = chunks.maxTime(entry)
    if (maxTime < startMs) break
    const minTime = chunks.minTimes[entry]!
    if (minTime > endMs || chunks.isLost(entry)) continue
    out.push({ encoding: chunks.encoding(entry) as ChunkData['encoding'], minTime, maxTime, bytes: chunks.data(entry) })
  }
  return out.reverse()
}
