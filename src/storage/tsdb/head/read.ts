// Reads the samples of a series in the head, oldest first: full chunks from the chunk store, then the open chunk.
//
// `head.xor` has the open float chunks. By series, `counts` has the number of their samples, and `times` and `values`
// the newest sample. Full chunks form a linked list from `newestChunk`, where a link is an entry of the chunk store +
// 1, and 0 is the end. Late samples (`outOfOrder`) and start times (`starts`) are stored apart.
import type { SampleColumns } from '../../../core/model/samples.ts'
import { decodeChunk, holdsFloats } from '../chunks/decode.ts'
import type { Head } from './head.ts'

/** Reused by `readInOrder`: the full chunks to read, newest first. */
const chunksToRead: number[] = []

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
  if (time > endMs || time > capMs || head.outOfOrder.size > 0)
    return readSeries(head, series, startMs, endMs, into, capMs)

  if (xor.counts[series] === 0) {
    // The first histogram of a chunk does not know whether it follows a reset, so it comes with the one before
    const open = head.openHistogram(series)
    const isEnough = open?.maxTime === time && open.minTime < time
    return readSeries(head, series, isEnough ? Math.max(startMs, time) : startMs, endMs, into, capMs)
  }

  if (time < startMs) return
  into.reserve(1)
  const n = into.length++
  into.times[n] = time
  // Copied as bits, so that a staleness marker survives. The head has the high word first
  into.bits[n * 2] = xor.values[series * 2 + 1]!
  into.bits[n * 2 + 1] = xor.values[series * 2]!
  if (into.histograms !== null) into.histograms[n] = null
  if (into.startTimes !== null) into.startTimes[n] = 0
  if (!head.starts.isEmpty) head.starts.fill(series, into, n)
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
  const count = head.outOfOrder.size > 0 ? -1 : countWhole(head, series, startMs, Math.min(endMs, capMs))
  if (count < 0) return readSeries(head, series, startMs, endMs, into, capMs)
  if (count === 0) return
  into.push(Math.min(endMs, head.xor.times[series]!), 0)
  into.omitted += count - 1
}

/** The number of samples within [startMs, endMs]; −1 if it is not known without decoding a chunk. */
function countWhole(head: Head, series: number, startMs: number, endMs: number): number {
  const { chunks, xor, firstTimes } = head
  let count = 0
  if (head.openHistogram(series) !== undefined) return -1
  if (xor.counts[series]! > 0 && xor.times[series]! >= startMs && firstTimes[series]! <= endMs) {
    // A marked chunk may have staleness markers, which must not be counted
    if (head.marked[series] === 1 || firstTimes[series]! < startMs || xor.times[series]! > endMs) return -1
    count = xor.counts[series]!
  }

  for (let link = head.newestChunk[series]!; link !== 0; link = chunks.previous[link - 1]!) {
    const entry = link - 1
    const maxTime = chunks.maxTime(entry)
    if (maxTime < startMs) break
    const minTime = chunks.minTimes[entry]!
    if (minTime > endMs) continue
    // 0 means unknown: the range cuts the chunk, or the store has no count for it
    const samples = minTime < startMs || maxTime > endMs ? 0 : chunks.countedSamples(entry)
    if (samples === 0) return -1
    count += samples
  }
  return count
}

/** Whether it is certain, without decoding, that a series has no histogram from `startMs` on. */
export function hasOnlyFloats(head: Head, series: number, startMs: number): boolean {
  if (head.openHistogram(series) !== undefined || head.outOfOrder.has(series)) return false
  const { chunks } = head
  for (let link = head.newestChunk[series]!; link !== 0; link = chunks.previous[link - 1]!) {
    if (chunks.maxTime(link - 1) < startMs) break
    // Only float chunks have a sample count. It is tested first, since the encoding may have to be read from a file
    if (chunks.countedSamples(link - 1) === 0 && !holdsFloats(chunks.encoding(link - 1))) return false
  }
  return true
}

/** Appends the samples that arrived in order, without late ones. */
export function readInOrder(head: Head, series: number, startMs: number, endMs: number, into: SampleColumns): void {
  const { chunks } = head
  const from = into.length
  chunksToRead.length = 0
  for (let link = head.newestChunk[series]!; link !== 0; link = chunks.previous[link - 1]!) {
    const entry = link - 1
    if (chunks.maxTime(entry) < startMs) break
    if (chunks.minTimes[entry]! <= endMs) chunksToRead.push(entry)
  }
  for (let i = chunksToRead.length - 1; i >= 0; i--) chunks.read(chunksToRead[i]!, startMs, endMs, into)

  const open = head.openHistogram(series)
  if (open !== undefined) {
    if (open.maxTime >= startMs && open.minTime <= endMs) decodeChunk(open.encoding, open.data(), startMs, endMs, into)
  } else if (head.xor.counts[series]! > 0 && head.xor.times[series]! >= startMs && head.firstTimes[series]! <= endMs) {
    head.readOpen(series, startMs, endMs, into)
  }
  if (!head.starts.isEmpty) head.starts.fill(series, into, from)
}
