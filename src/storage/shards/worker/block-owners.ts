// Helpers for the ownership and order of blocks. A block belongs to the shard that wrote it. A foreign block, such as
// one that Prometheus wrote, has series of all shards. It is listed with shard 0, and the first worker of every node
// manages its files.
import { byPrecedence, isPartOfWindow, type BlockMeta } from '../../tsdb/block/meta.ts'
import type { BlockReader } from '../../tsdb/block/reader.ts'
import type { Shard } from './shard.ts'
import { blockKey } from '../../tsdb/block/key.ts'

/** The end of the newest window (the time range of one block) that a shard has completely written from its head. */
export function cutUntil(blocks: Iterable<BlockReader>, shard: number): number {
  let until = -Infinity
  for (const { meta } of blocks)
    if (meta.shard?.shard === shard && !isPartOfWindow(meta)) until = Math.max(until, meta.maxTime)
  return until
}

/** The shard that a block is listed with; shard 0 for foreign blocks. */
export function shardOf(meta: BlockMeta): number {
  return isForeign(meta) ? 0 : meta.shard!.shard
}

/** Whether a block was written by another program, or comes from a snapshot of a hive. */
export function isForeign({ shard }: BlockMeta): boolean {
  return shard === null
}

/** A cache for `importKey`, because each query needs the keys. */
const importKeys = new WeakMap<BlockMeta, string>()

/** The key by which a hive identifies a foreign block while each shard imports its own series from it. */
export function importKey(meta: BlockMeta): string {
  return importKeys.getOrInsertComputed(meta, () => blockKey(meta))
}

/** Whether a shard's block is older than its last split, and so may also have series of other shards. */
export function isWide({ shard }: BlockMeta, owner: Pick<Shard, 'modulus'>): boolean {
  // A split doubles a shard's `modulus`, and `generation` is the modulus with which the block was written
  return shard !== null && shard.generation < owner.modulus
}

export function byStart({ meta: a }: BlockReader, { meta: b }: BlockReader): number {
  return a.minTime - b.minTime || (a.ulid < b.ulid ? -1 : 1)
}

/** The order in which queries merge blocks. Of several samples with the same timestamp, that of the last block wins. */
export function byRank(a: BlockReader, b: BlockReader): number {
  return byPrecedence(b.meta, a.meta)
}

/** Whether the time ranges of any two of the blocks overlap. */
export function haveOverlap(blocks: readonly BlockReader[]): boolean {
  const metas = blocks.map(({ meta }): BlockMeta => meta).sort((a, b) => a.minTime - b.minTime)
  return metas.some((meta, i) => i > 0 && meta.minTime < metas[i - 1]!.maxTime)
}
