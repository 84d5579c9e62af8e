// Decides from which time on the storage has all samples. Queries read earlier times from the bucket as well.
import { Gaps } from '../../../actors/storage-shard/shared/gaps.ts'
import { operations } from '../../../actors/storage-shard/shared/operations.ts'
import { largest, smallest } from '../../base/extremes.ts'
import { overlap, without, type TimeRange } from '../../history/cover.ts'
import type { Clock } from '../../ports/clock.ts'
import { blockHints } from '../../tsdb/block/meta.ts'
import { isLateUlid, ulidTimeMs } from '../../tsdb/block/ulid.ts'
import type { Storage } from '../storage/storage.ts'

/** The members of a block's meta.json that tell its times. `promhive` is missing in blocks of other programs. */
type LocalBlock = Readonly<{
  minTime: number
  maxTime: number
  compaction: Readonly<{ sources?: readonly string[]; hints?: readonly string[] }>
  promhive?: Readonly<{ shard: number }>
}>

/**
 * The time from which the storage has all samples that this server, or the whole hive, has kept. Retention removes blocks one by one, and
 * the shards have blocks of different lengths. So if one shard has lost a part of a window, the whole window counts as incomplete.
 * @param uploaded the times for which the bucket has samples of this server.
 */
export async function localStartMs(
  { holders, leavingUntilMs, chunkRangeMs }: Pick<Storage, 'holders' | 'leavingUntilMs' | 'chunkRangeMs'>,
  clock: Clock,
  uploaded: readonly TimeRange[],
): Promise<number> {
  const leavingMs = leavingUntilMs()
  // a query that needs shards of nodes that are away says so by itself
  const gaps = (): Gaps => new Gaps({ startMs: -Infinity })
  const [metas, statuses] = await Promise.all([
    holders.requestAll(operations.blocks, null, undefined, gaps()),
    holders.requestAll(operations.status, null, undefined, gaps()),
  ])
  const heads = smallest(statuses.map(({ minTime }) => minTime))
  return Math.max(leavingMs, completeFromMs(metas.flat() as LocalBlock[], Math.min(heads, clock.nowMs()), uploaded, chunkRangeMs))
}

/** The oldest block alone does not tell: late samples may be older than all others, and a restored backup lacks the time after it. */
export function completeFromMs(
  blocks: readonly LocalBlock[],
  headsFromMs: number,
  uploaded: readonly TimeRange[],
  windowMs: number,
): number {
  const inOrder = blocks.flatMap((block) => withoutLateStart(block, windowMs) ?? [])
  // A shard whose series have ended keeps an old head, so blocks may be newer than the start of the heads
  const untilMs = Math.max(headsFromMs, largest(inOrder.map(({ maxTime }) => maxTime)))
  const range = { startMs: wholeFromMs(inOrder, headsFromMs), endMs: untilMs - 1 }
  const stored = blocks.flatMap((block) => storedRanges(block, windowMs)).flatMap((one) => overlap(one, range) ?? [])
  stored.sort((a, b) => a.startMs - b.startMs)
  const lost = without(range, stored).flatMap((gap) => uploaded.flatMap((one) => overlap(one, gap) ?? []))
  // A part of a window proves nothing: the server may have uploaded that window from the part that it has
  const ends = lost.flatMap(({ startMs, endMs }) => {
    const windowEndMs = Math.floor((endMs + 1) / windowMs) * windowMs
    return windowEndMs - windowMs >= startMs ? [windowEndMs] : []
  })
  return Math.max(range.startMs, largest(ends))
}

/** The block from its first window with in-order samples on; null if it has only late samples. */
function withoutLateStart(block: LocalBlock, windowMs: number): LocalBlock | null {
  const { sources = [], hints = [] } = block.compaction
  if (hints.includes(blockHints.outOfOrder)) return null
  const inOrder = sources.filter((source) => !isLateUlid(source))
  if (block.promhive === undefined || inOrder.length === 0 || inOrder.length === sources.length) return block
  return { ...block, minTime: Math.max(block.minTime, smallest(inOrder.map((source) => rangeOfSource(source, windowMs).startMs))) }
}

/** A merged block may span windows of which it has no samples. */
function storedRanges({ minTime, maxTime, compaction: { sources = [] }, promhive }: LocalBlock, windowMs: number): TimeRange[] {
  const whole = { startMs: minTime, endMs: maxTime - 1 }
  if (promhive === undefined || sources.length < 2) return [whole]
  return sources.flatMap((source) => overlap(rangeOfSource(source, windowMs), whole) ?? [])
}

/** A shard names a block by its end. Only the block of a snapshot ends within a window, and it has a whole head of up to two windows. */
function rangeOfSource(source: string, windowMs: number): TimeRange {
  const endMs = ulidTimeMs(source)
  return { startMs: endMs - (endMs % windowMs === 0 ? 1 : 2) * windowMs, endMs: endMs - 1 }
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
  // Only blocks that overlap or directly follow the oldest ones show where retention has removed something
  const oldestEnd = largest(firsts.filter((meta) => Number(meta['minTime']) === oldest).map((meta) => Number(meta['maxTime'])))
  const ragged = firsts.map((meta) => Number(meta['minTime'])).filter((start) => start <= oldestEnd)
  return Math.min(largest(ragged), Math.max(oldest, headsFromMs))
}
