// Finds the time from which the local blocks of all shards are complete. As in Prometheus, remote servers without
// `read_recent` are asked only for earlier samples.
import { largest, smallest } from '../../../core/base/extremes.ts'

/**
 * @param metas the meta.json of each block.
 * @param headsFromMs the time of the oldest sample that is not in a block.
 */
export function wholeFromMs(metas: readonly Readonly<Record<string, unknown>>[], headsFromMs: number): number {
  if (metas.length === 0) return headsFromMs

  const blocks = metas.map((meta) => ({
    // Blocks of other programs name no shard, and count as one more shard
    shard: (meta['promhive'] as { shard?: number } | undefined)?.shard ?? null,
    startMs: Number(meta['minTime']),
    endMs: Number(meta['maxTime']),
  }))
  const blocksByShard = Map.groupBy(blocks, ({ shard }) => shard)
  const firstBlocks = Array.from(blocksByShard.values(), (shardBlocks) =>
    shardBlocks.reduce((a, b) => (a.startMs <= b.startMs ? a : b)),
  )
  const oldestStartMs = smallest(firstBlocks.map(({ startMs }) => startMs))
  const oldestBlocks = firstBlocks.filter(({ startMs }) => startMs === oldestStartMs)
  const oldestEndMs = largest(oldestBlocks.map(({ endMs }) => endMs))

  // Retention may have removed more from some shards than from others, so the latest start counts. But a shard may also
  // start late because its first series came late. So only first blocks that overlap or directly follow the oldest ones
  // are considered
  const consideredBlocks = firstBlocks.filter(({ startMs }) => startMs <= oldestEndMs)
  const latestStartMs = largest(consideredBlocks.map(({ startMs }) => startMs))
  return Math.min(latestStartMs, Math.max(oldestStartMs, headsFromMs))
}
