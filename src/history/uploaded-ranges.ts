// The times for which a server has uploaded samples. A merged block may span times at which the server was down, but its sources tell
// which windows it has.
import { wholeUlid } from '../tsdb/compact/whole-blocks.ts'
import { sourceNumber, type HistoryBlock } from './blocks/description.ts'
import type { TimeRange } from './cover.ts'

/** @param blocks those of one server. @param owner its external labels, as text. @returns ranges that do not touch, by start. */
export function uploadedRanges(blocks: readonly HistoryBlock[], windowMs: number, owner: string): TimeRange[] {
  const joined: { startMs: number; endMs: number }[] = []
  for (const { startMs, endMs } of blocks.flatMap((block) => rangesOf(block, windowMs, owner)).sort((a, b) => a.startMs - b.startMs)) {
    const last = joined.at(-1)
    if (last === undefined || startMs > last.endMs + 1) joined.push({ startMs, endMs })
    else last.endMs = Math.max(last.endMs, endMs)
  }
  return joined
}

function rangesOf({ minTime, maxTime, sources }: HistoryBlock, windowMs: number, owner: string): TimeRange[] {
  if (sources.length * windowMs >= maxTime - minTime) return [{ startMs: minTime, endMs: maxTime - 1 }]
  // A long block with one source was imported, so its source names no window
  if (sources.length < 2) return []
  const known = new Set(sources)
  const ranges: TimeRange[] = []
  for (let startMs = Math.floor(minTime / windowMs) * windowMs; startMs < maxTime; startMs += windowMs)
    if (known.has(sourceNumber(wholeUlid(startMs, startMs + windowMs, owner)))) ranges.push({ startMs, endMs: startMs + windowMs - 1 })
  return ranges
}
