// Determines the shard of a block: the one that cut it, or all shards if another program wrote it.
import { byPrecedence, isPartOfWindow, type BlockMeta } from '../../../src/tsdb/block/meta.ts'
import type { BlockReader } from '../../../src/tsdb/block/reader.ts'
import { generation } from './block-cut.ts'

/** End of the newest window that is among the blocks of a shard. */
export function cutUntil(blocks: Iterable<BlockReader>, shard: number): number {
  let until = -Infinity
  for (const { meta } of blocks) if (meta.shard?.shard === shard && !isPartOfWindow(meta)) until = Math.max(until, meta.maxTime)
  return until
}

/** The shard that looks after a block: the first one for blocks of other programs. */
export function shardOf(meta: BlockMeta): number {
  return isForeign(meta) ? 0 : meta.shard!.shard
}

/** Whether a block was written by another program, or with another number of shards. */
export function isForeign({ shard }: BlockMeta): boolean {
  return shard === null || shard.generation !== generation
}

export function byStart({ meta: a }: BlockReader, { meta: b }: BlockReader): number {
  return a.minTime - b.minTime || (a.ulid < b.ulid ? -1 : 1)
}

/** The order in which queries merge blocks: of several samples with the same time, that of the last block counts. */
export function byRank(a: BlockReader, b: BlockReader): number {
  return byPrecedence(b.meta, a.meta)
}

export function overlap(blocks: readonly BlockReader[]): boolean {
  const metas = blocks.map(({ meta }): BlockMeta => meta).sort((a, b) => a.minTime - b.minTime)
  return metas.some((meta, i) => i > 0 && meta.minTime < metas[i - 1]!.maxTime)
}
