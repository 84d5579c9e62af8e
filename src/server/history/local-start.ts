import { Gaps } from '../../../actors/storage-shard/shared/gaps.ts'
import { operations } from '../../../actors/storage-shard/shared/operations.ts'
import { largest, smallest } from '../../base/extremes.ts'
import type { Clock } from '../../ports/clock.ts'
import type { Storage } from '../storage/storage.ts'

/**
 * The time from which the storage has all samples that this server, or the whole hive, has kept. Retention removes blocks one by one, and
 * the shards have blocks of different lengths. So if one shard has lost a part of a window, the whole window counts as incomplete.
 */
export async function localStartMs(
  { holders, leavingUntilMs }: Pick<Storage, 'holders' | 'leavingUntilMs'>,
  clock: Clock,
): Promise<number> {
  const leavingMs = leavingUntilMs()
  // a query that needs shards of nodes that are away says so by itself
  const gaps = (): Gaps => new Gaps({ startMs: -Infinity })
  const [metas, statuses] = await Promise.all([
    holders.requestAll(operations.blocks, null, undefined, gaps()),
    holders.requestAll(operations.status, null, undefined, gaps()),
  ])
  const heads = smallest(statuses.map(({ minTime }) => minTime))
  return Math.max(leavingMs, wholeFromMs(metas.flat(), Math.min(heads, clock.nowMs())))
}

/**
 * Time of the oldest sample of this server, or of the whole hive; Infinity: there is none.
 * Throws UNAVAILABLE where a part of the hive does not answer.
 */
export async function oldestSampleMs({ holders }: Pick<Storage, 'holders'>): Promise<number> {
  const statuses = await holders.requestAll(operations.status, null)
  return smallest(statuses.map(({ minTime, blocksFromMs }) => Math.min(minTime, blocksFromMs)))
}

/** @param headsFromMs time of the oldest sample that is not in a block. */
export function wholeFromMs(metas: readonly Readonly<Record<string, unknown>>[], headsFromMs: number): number {
  if (metas.length === 0) return headsFromMs
  const byShard = Map.groupBy(metas, (meta) => String((meta['promhive'] as { shard?: number } | undefined)?.shard ?? ''))
  const firsts = Array.from(byShard.values(), (blocks) => blocks.reduce((a, b) => (Number(a['minTime']) <= Number(b['minTime']) ? a : b)))
  const oldest = smallest(firsts.map((meta) => Number(meta['minTime'])))
  // A shard whose first series came later has lost nothing.
  // Only blocks that overlap the oldest ones show where retention has removed something
  const oldestEnd = largest(firsts.filter((meta) => Number(meta['minTime']) === oldest).map((meta) => Number(meta['maxTime'])))
  const ragged = firsts.map((meta) => Number(meta['minTime'])).filter((start) => start < oldestEnd)
  return Math.min(largest(ragged), Math.max(oldest, headsFromMs))
}
