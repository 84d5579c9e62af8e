// Arranges blocks on a time line. `denseBytes` is the part of a period's bytes in Promhive's own, smaller format.
import type { BlockPeriod } from '../../../../protocols/http/storage-responses.ts'
import type { BlockFacts } from '../../tsdb/sampling/contents.ts'

/** The times that have blocks, oldest first. Blocks that overlap, such as those of different shards, share a period. */
export function periodsOf(blocks: readonly BlockFacts[]): BlockPeriod[] {
  const periods: BlockPeriod[] = []
  for (const { startMs, endMs, bytes, isDense } of blocks.toSorted((a, b) => a.startMs - b.startMs)) {
    const period = { startMs, endMs, blocks: 1, bytes, denseBytes: isDense ? bytes : 0 }
    const previous = periods.at(-1)
    const overlaps = previous !== undefined && startMs < previous.endMs
    if (overlaps) periods[periods.length - 1] = joinPeriods(previous, period)
    else periods.push(period)
  }
  return periods
}

/** Joins neighbours until at most `count` periods are left. */
export function coarsened(periods: readonly BlockPeriod[], count: number): BlockPeriod[] {
  const groupSize = Math.ceil(periods.length / count)
  const groups = Map.groupBy(periods, (_, i) => Math.floor(i / groupSize))
  return Array.from(groups.values(), (group) => group.reduce(joinPeriods))
}

const joinPeriods = (earlier: BlockPeriod, later: BlockPeriod): BlockPeriod => ({
  startMs: earlier.startMs,
  endMs: Math.max(earlier.endMs, later.endMs),
  blocks: earlier.blocks + later.blocks,
  bytes: earlier.bytes + later.bytes,
  denseBytes: earlier.denseBytes + later.denseBytes,
})
