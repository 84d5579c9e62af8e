// Which blocks are read for a range of time: for each moment, those with the coarsest resolution that is fine enough.
// Finer blocks fill the gaps, and coarser blocks the rest, so that a graph that is zoomed in shows fewer points rather than none.
// Source: thanos pkg/store/bucket.go, bucketBlockSet.getFor, which leaves the last gaps empty.
import { appendAll } from '../base/append-all.ts'
import type { HistoryBlock } from './blocks/description.ts'

/** A closed range, ms. */
export type TimeRange = Readonly<{ startMs: number; endMs: number }>
export type BlockPart = Readonly<{ block: HistoryBlock }> & TimeRange

/** @param blocks of one source. @returns parts by start; parts of one resolution may overlap where blocks do. */
export function coverRange(blocks: readonly HistoryBlock[], range: TimeRange, resolutionMaxMs: number): BlockPart[] {
  const found: BlockPart[] = []
  const resolutions = [...new Set(blocks.map(({ resolutionMs }) => resolutionMs))]
  const fine = resolutions.filter((one) => one <= resolutionMaxMs).sort((a, b) => b - a)
  const coarse = resolutions.filter((one) => one > resolutionMaxMs).sort((a, b) => a - b)
  let gaps: TimeRange[] = [range]
  for (const resolution of [...fine, ...coarse]) {
    const candidates = blocks.filter(({ resolutionMs }) => resolutionMs === resolution)
    gaps = gaps.flatMap((gap) => {
      const parts = candidates
        .map((block): BlockPart => ({
          block,
          startMs: Math.max(gap.startMs, block.minTime),
          endMs: Math.min(gap.endMs, block.maxTime - 1),
        }))
        .filter(({ startMs, endMs }) => startMs <= endMs)
        .sort((a, b) => a.startMs - b.startMs)
      appendAll(found, parts)
      return without(gap, parts)
    })
  }
  return found.sort((a, b) => a.startMs - b.startMs)
}

/** The time that two ranges share; null if there is none. */
export function overlap(a: TimeRange, b: TimeRange): TimeRange | null {
  const [startMs, endMs] = [Math.max(a.startMs, b.startMs), Math.min(a.endMs, b.endMs)]
  return startMs <= endMs ? { startMs, endMs } : null
}

/** The parts of a range outside of the `taken` ranges. @param taken within the range, by start. */
export function without(range: TimeRange, taken: readonly TimeRange[]): TimeRange[] {
  const left: TimeRange[] = []
  let from = range.startMs
  for (const { startMs, endMs } of taken) {
    if (startMs > from) left.push({ startMs: from, endMs: startMs - 1 })
    from = Math.max(from, endMs + 1)
  }
  if (from <= range.endMs) left.push({ startMs: from, endMs: range.endMs })
  return left
}
