// The samples of some shards in one window as one block, for the bucket of a hive: one node puts the blocks of all nodes together and uploads the result.
//
//   samples that are still in the head ─▶ a block ─┐
//   the blocks of these shards ─────────── links ──┴─▶ ‹directory›/parts/ ─▶ merged ─▶ ‹directory›/‹ULID›/
import type { Steps } from '../../../src/base/steps.ts'
import { makeDurableDirectory, type Disk } from '../../../src/ports/disk.ts'
import { blockNames, linkBlock } from '../../../src/tsdb/block/directory.ts'
import type { BlockReader } from '../../../src/tsdb/block/reader.ts'
import { blockUlid } from '../../../src/tsdb/block/ulid.ts'
import { writeWholeBlock } from '../../../src/tsdb/compact/whole-blocks.ts'
import { byRank, isForeign, shardOf } from './block-owners.ts'
import type { Shard } from './shard.ts'

export type Window = Readonly<{ directory: string; startMs: number; endMs: number }>
export type WindowDependencies = Readonly<{
  disk: Disk
  worker: number
  shards: readonly Shard[]
  segmentBytesMax: number
  /** Writes all samples that shards have in the head as a block into a directory. */
  writeHeads: (shards: readonly Shard[], directory: string) => Steps<unknown>
  /** All present blocks. */
  blocks: () => readonly BlockReader[]
}>

/** Usually the window has left the heads. It is still there in a shard whose series have all ended, or have only just begun. */
function isInHead({ id, minTime, head }: Shard, endMs: number): boolean {
  return minTime < endMs || head.outOfOrder.oldestTime(id) < endMs
}

/** @returns the name of the block; null: there are no samples. */
export function* windowSteps(
  { directory, startMs, endMs }: Window,
  { disk, worker, shards, segmentBytesMax, writeHeads, blocks }: WindowDependencies,
): Steps<string | null> {
  const parts = `${directory}/parts-${worker}`
  disk.remove(parts)
  makeDurableDirectory(disk, parts)
  try {
    // first the heads: samples that are written to a block in the meantime are then in both parts instead of neither
    yield* writeHeads(
      shards.filter((shard) => isInHead(shard, endMs)),
      parts,
    )
    const names = blockNames(disk, parts)
    const isMeant = ({ meta }: BlockReader): boolean =>
      meta.minTime < endMs && meta.maxTime > startMs && (isForeign(meta) || shards.some(({ id }) => id === shardOf(meta)))
    // of two samples with one time, that of the first part counts, and in queries that of the last block
    for (const { path, meta } of blocks().filter(isMeant).sort(byRank)) {
      linkBlock(disk, path, `${parts}/${meta.ulid}`)
      names.unshift(meta.ulid)
    }
    yield
    if (names.length === 0) return null
    const ulid = blockUlid(worker, startMs, endMs, 'window', 0)
    const window = { ulid, startMs, endMs, parts: names }
    yield* writeWholeBlock(disk, parts, directory, window, segmentBytesMax)
    return disk.exists(`${directory}/${ulid}`) ? ulid : null
  } finally {
    disk.remove(parts)
  }
}
