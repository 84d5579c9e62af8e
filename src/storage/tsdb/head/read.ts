// Reads the samples of a series in the head, oldest first: full chunks from the chunk store, then the open chunk.
//
// `head.xor` has the open float chunks. By series, `counts` has the number of their samples, and `times` and `values`
// the newest sample. Full chunks form a linked list from `newestChunk`, where a link is an entry of the chunk store
// plus 1. Late samples (`outOfOrder`) and start times (`starts`) are stored apart.
import type { SampleColumns } from '../../../core/model/samples.ts'
import { decodeChunk, holdsFloats } from '../chunks/decode.ts'
import { noLink, uncounted } from './chunk-table.ts'
import type { Head } from './head.ts'

/** Reused by `readInOrder`: the full chunks to read, newest first. */
const chunksToRead: number[] = []
/** In place of a number of samples that only decoding would give. */
const unknownCount = -1
const placeholderValue = 0

/**
 * Appends the samples of a series within [startMs, endMs] to `into`.
 * @param capMs hides samples that arrived in order and are newer.
 */
export function readSeries(
  head: Head,
  series: number,
  startMs: number,
  endMs: number,
  into: SampleColumns,
  capMs = Infinity,
): void {
  const from = into.length
  readInOrder(head, series, startMs, Math.min(endMs, capMs), into)
  if (head.outOfOrder.size === 0) return
  head.outOfOrder.mergeInto(series, { startMs, endMs }, from, into)
  if (!head.starts.isEmpty) head.starts.fill(series, into, from)
}

/**
 * Appends at least the newest sample that readSeries would find. Usually nothing is decoded, because `head.xor` has it.
 */
export function readNewest(
  head: Head,
  series: number,
  startMs: number,
  endMs: number,
  into: SampleColumns,
  capMs = Infinity,
): void {
  const { xor } = head
  const time = xor.times[series]!
  const isNewestHidden = time > endMs || time > capMs
  if (isNewestHidden || head.outOfOrder.size > 0) return readSeries(head, series, startMs, endMs, into, capMs)

  if (xor.counts[series] === 0) {
    // There is no open float chunk. The newest histogram alone is enough, unless it is the first of its chunk: then it
    // does not show whether it follows a counter reset, and the earlier samples are read too
    const open = head.openHistogram(series)
    const isNewestEnough = open?.maxTime === time && open.minTime < time
    const fromMs = isNewestEnough ? Math.max(startMs, time) : startMs
    return readSeries(head, series, fromMs, endMs, into, capMs)
  }

  if (time < startMs) return
  into.reserve(1)
  const index = into.length++
  into.times[index] = time
  // Copied as bits, so that a staleness marker survives. The head has the high word first
  into.bits[index * 2] = xor.values[series * 2 + 1]!
  into.bits[index * 2 + 1] = xor.values[series * 2]!
  if (into.histograms !== null) into.histograms[index] = null
  if (into.startTimes !== null) into.startTimes[index] = 0
  if (!head.starts.isEmpty) head.starts.fill(series, into, index)
}

/**
 * For queries that only count samples. If the count is known without decoding, appends one placeholder sample, and adds
 * the others to `into.omitted`. That saves reading full chunks, which after a start are only in files.
 */
export function readCount(
  head: Head,
  series: number,
  startMs: number,
  endMs: number,
  into: SampleColumns,
  capMs = Infinity,
): void {
  const hasLateSamples = head.outOfOrder.size > 0
  const count = hasLateSamples ? unknownCount : countWithoutDecoding(head, series, startMs, Math.min(endMs, capMs))
  if (count === unknownCount) return readSeries(head, series, startMs, endMs, into, capMs)
  if (count === 0) return
  into.push(Math.min(endMs, head.xor.times[series]!), placeholderValue)
  into.omitted += count - 1
}

/** The number of samples within [startMs, endMs], or `unknownCount`. */
function countWithoutDecoding(head: Head, series: number, startMs: number, endMs: number): number {
  const { chunks, xor, firstTimes } = head
  let count = 0
  if (head.openHistogram(series) !== undefined) return unknownCount
  const hasOpenFloats = xor.counts[series]! > 0
  if (hasOpenFloats && xor.times[series]! >= startMs && firstTimes[series]! <= endMs) {
    // Staleness markers must not be counted
    if (head.mayHaveStaleMarkers[series] === 1) return unknownCount
    const isPartlyOutside = firstTimes[series]! < startMs || xor.times[series]! > endMs
    if (isPartlyOutside) return unknownCount
    count = xor.counts[series]!
  }

  for (let link = head.newestChunk[series]!; link !== noLink; link = chunks.previous[link - 1]!) {
    const entry = link - 1
    const maxTime = chunks.maxTime(entry)
    if (maxTime < startMs) break
    const minTime = chunks.minTimes[entry]!
    if (minTime > endMs) continue
    const isPartlyOutside = minTime < startMs || maxTime > endMs
    if (isPartlyOutside) return unknownCount
    const samples = chunks.countedSamples(entry)
    if (samples === uncounted) return unknownCount
    count += samples
  }
  return count
}

/** Whether it is certain, without decoding, that a series has no histogram from `startMs` on. */
export function hasOnlyFloats(head: Head, series: number, startMs: number): boolean {
  if (head.openHistogram(series) !== undefined || head.outOfOrder.has(series)) return false
  const { chunks } = head
  for (let link = head.newestChunk[series]!; link !== noLink; link = chunks.previous[link - 1]!) {
    if (chunks.maxTime(link - 1) < startMs) break
    // Only float chunks have a sample count. It is tested first, since the encoding may have to be read from a file
    if (chunks.countedSamples(link - 1) === uncounted && !holdsFloats(chunks.encoding(link - 1))) return false
  }
  return true
}

/** Appends the samples that arrived in order, without late ones. */
export function readInOrder(head: Head, series: number, startMs: number, endMs: number, into: SampleColumns): void {
  const { chunks } = head
  const from = into.length
  chunksToRead.length = 0
  for (let link = head.newestChunk[series]!; link !== noLink; link = chunks.previous[link - 1]!) {
    const entry = link - 1
    if (chunks.maxTime(entry) < startMs) break
    if (chunks.minTimes[entry]! <= endMs) chunksToRead.push(entry)
  }
  for (let i = chunksToRead.length - 1; i >= 0; i--) chunks.read(chunksToRead[i]!, startMs, endMs, into)

  const open = head.openHistogram(series)
  if (open !== undefined) {
    if (open.maxTime >= startMs && open.minTime <= endMs) decodeChunk(open.encoding, open.data(), startMs, endMs, into)
  } else if (head.xor.counts[series]! > 0) {
    const overlapsRange = head.xor.times[series]! >= startMs && head.firstTimes[series]! <= endMs
    if (overlapsRange) head.readOpen(series, startMs, endMs, into)
  }
  if (!head.starts.isEmpty) head.starts.fill(series, into, from)
}
