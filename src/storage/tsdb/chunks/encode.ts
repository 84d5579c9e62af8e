// Encodes columns of samples as chunks, for blocks that are merged, backfilled, or cut from late samples.
import type { SampleColumns } from '../../../core/model/samples.ts'
import { chunkEncoding } from './decode.ts'
import { isFloatChunk, OpenHistogramChunk } from './open-histogram.ts'
import { encodeXor } from './xor.ts'
import { encodeXor2 } from './xor2.ts'

/**
 * A chunk with its data, as block writers take it and block readers return it. The times are those of its first and
 * last sample.
 */
export type ChunkData = Readonly<{ encoding: number; minTime: number; maxTime: number; bytes: Uint8Array }>

export function isSameChunk(a: ChunkData, b: ChunkData): boolean {
  const hasSameRange = a.minTime === b.minTime && a.maxTime === b.maxTime
  return hasSameRange && a.encoding === b.encoding && Buffer.compare(a.bytes, b.bytes) === 0
}

/** How many samples Prometheus puts into a chunk. */
export const samplesPerChunk = 120
const noPreviousChunk = null

/**
 * Samples [from, to) of columns in chunks.
 * A new chunk begins every 120 samples, where the kind of sample changes, and where histograms demand it.
 * @param histogramStarts true: histograms get an encoding with start times even if no start time is known.
 */
export function encodeChunks(
  columns: SampleColumns,
  from = 0,
  to = columns.length,
  histogramStarts = false,
): ChunkData[] {
  const chunks: ChunkData[] = []
  const { times, bits, histograms } = columns
  // A run is a sequence of samples of one kind
  let runStart = from
  while (runStart < to) {
    const kind = kindAt(columns, runStart)
    let runEnd = runStart + 1
    while (runEnd < to && kindAt(columns, runEnd) === kind) runEnd++

    if (kind === 'float') {
      for (let start = runStart; start < runEnd; start += samplesPerChunk) {
        const end = Math.min(runEnd, start + samplesPerChunk)
        const withStarts = hasStarts(columns, start, end)
        const bytes = withStarts
          ? encodeXor2(times, bits, columns.startTimes, start, end)
          : encodeXor(times, bits, start, end)
        const encoding = withStarts ? chunkEncoding.xor2 : chunkEncoding.xor
        chunks.push({ encoding, minTime: times[start]!, maxTime: times[end - 1]!, bytes })
      }
    } else {
      const withStarts = histogramStarts || hasStarts(columns, runStart, runEnd)
      const startTimeAt = (i: number): number => columns.startTimes?.[i] ?? 0
      const beginChunk = (i: number): OpenHistogramChunk =>
        OpenHistogramChunk.start(times[i]!, histograms![i]!, noPreviousChunk, withStarts ? startTimeAt(i) : null)

      let openChunk = beginChunk(runStart)
      for (let i = runStart + 1; i < runEnd; i++) {
        const hasRoom = !openChunk.isFull(samplesPerChunk)
        // `append` returns a new chunk if the histogram cannot follow in this one, as after a counter reset
        const next = hasRoom ? openChunk.append(times[i]!, histograms![i]!, startTimeAt(i)) : beginChunk(i)
        if (next !== openChunk) chunks.push(chunkOf(openChunk))
        openChunk = next
      }
      chunks.push(chunkOf(openChunk))
    }
    runStart = runEnd
  }
  return chunks
}

function chunkOf(open: OpenHistogramChunk): ChunkData {
  return { encoding: open.encoding, minTime: open.minTime, maxTime: open.maxTime, bytes: open.bytes() }
}

/** True if a sample has a start time. Such samples need the encodings that Prometheus 3 introduced. */
function hasStarts({ startTimes }: SampleColumns, from: number, to: number): boolean {
  if (startTimes === null) return false
  for (let i = from; i < to; i++) if (startTimes[i] !== 0) return true
  return false
}

function kindAt(columns: SampleColumns, i: number): 'float' | 'histogram' | 'floatHistogram' {
  const histogram = columns.histograms?.[i] ?? null
  if (histogram === null) return 'float'
  return isFloatChunk(histogram) ? 'floatHistogram' : 'histogram'
}

/** Copies sample i of one set of columns behind the last of another, bit for bit. */
export function copySample(from: SampleColumns, i: number, into: SampleColumns): void {
  const target = into.length
  const placeholderValue = 0
  into.push(from.times[i]!, placeholderValue, from.histograms?.[i] ?? null, from.startTimes?.[i] ?? 0)
  // The value is copied as its two 32-bit words, because a staleness marker's bits do not survive as a number
  into.bits[target * 2] = from.bits[i * 2]!
  into.bits[target * 2 + 1] = from.bits[i * 2 + 1]!
}
