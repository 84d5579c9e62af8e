// Gives the chunks of a series in the head, for a block. The open chunk is the one that still takes samples. For
// floats, `xor.counts` has the number of its samples, and `firstTimes` and `xor.times` their range.
import type { ChunkData } from '../chunks/encode.ts'
import { chunkEncoding } from '../chunks/decode.ts'
import type { Head } from './head.ts'

/**
 * The chunks that overlap the closed range, oldest first, with the samples that the open chunk has so far.
 * Their bytes may change with the next sample.
 */
export function headChunks(head: Head, series: number, startMs: number, endMs: number): ChunkData[] {
  const { chunks } = head
  const out: ChunkData[] = []
  const open = head.openHistogram(series)
  if (open !== undefined) {
    if (open.minTime <= endMs && open.maxTime >= startMs) {
      out.push({ encoding: open.encoding, minTime: open.minTime, maxTime: open.maxTime, bytes: open.bytes() })
    }
  } else if (head.xor.counts[series]! > 0 && head.firstTimes[series]! <= endMs && head.xor.times[series]! >= startMs) {
    out.push({
      encoding: chunkEncoding.xor,
      minTime: head.firstTimes[series]!,
      maxTime: head.xor.times[series]!,
      bytes: head.openChunk(series),
    })
  }
  // Full chunks form a list, newest first. A link is an entry of the chunk store + 1, and 0 is the end.
  for (let link = head.newestChunk[series]!; link !== 0; link = chunks.previous[link - 1]!) {
    const entry = link - 1
    const maxTime = chunks.maxTime(entry)
    if (maxTime < startMs) break
    const minTime = chunks.minTimes[entry]!
    if (minTime > endMs || chunks.isLost(entry)) continue
    out.push({ encoding: chunks.encoding(entry) as ChunkData['encoding'], minTime, maxTime, bytes: chunks.data(entry) })
  }
  return out.reverse()
}
