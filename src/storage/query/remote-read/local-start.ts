// Finds the time from which the local blocks of all shards are complete. As in Prometheus, remote servers without
// `read_recent` are asked only for earlier samples.
import { largest, smallest } from '../../../core/base/extremes.ts'

/**
 * @param metas the meta.json of each block.
 * @param headsFromMs the time of the oldest sample that is not in a block.
 */
export function wholeFromMs(metas: readonly Readonly<Record<string, unknown>>[], headsFromMs: number): number {
  if (metas.length === 0) return headsFromMs
  // Blocks of other programs name no shard, and form the group ''
  const byShard = Map.groupBy(metas, (meta) =>
    String((meta['promhive'] as { shard?: number } | undefined)?.shard ?? ''),
  )
  const firsts = Array.from(byShard.values(), (blocks) =>
    blocks.reduce((a, b) => (Number(a['minTime']) <= Number(b['minTime']) ? a : b)),
  )
  const oldest = smallest(firsts.map((meta) => Number(meta['minTime'])))
  // Retention may have removed more from some shards than from others, so the latest start counts. But a shard may also
  // start late because its first series came late. So only first blocks that overlap or directly follow the oldest ones
  // are considered
  const oldestEnd = largest(
    firsts.filter((meta) => Number(meta['minTime']) === oldest).map((meta) => Number(meta['maxTime'])),
  )
  const ragged = firsts.map((meta) => Number(meta['minTime'])).filter((start) => start <= oldestEnd)
  return Math.min(largest(ragged), Math.max(oldest, headsFromMs))
}
