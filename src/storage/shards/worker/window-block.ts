// Writes the samples that some shards have in one time window as a single block. For an upload, these blocks are
// collected from all workers and nodes, and merged.
//
//   samples that are still in the head ─▶ a block ─┐
//   the blocks of these shards ─────────── links ──┴─▶ ‹directory›/parts-‹worker›/ ─▶ merged ─▶ ‹directory›/‹ULID›/
import type { Steps } from '../../../core/base/steps.ts'
import { makeDurableDirectory, type Disk } from '../../../core/ports/disk.ts'
import { blockNames, linkBlock } from '../../tsdb/block/directory.ts'
import type { BlockReader } from '../../tsdb/block/reader.ts'
import { blockUlid } from '../../tsdb/block/ulid.ts'
import { writeWholeBlock } from '../../tsdb/compact/whole-blocks.ts'
import { byRank, isForeign, shardOf } from './block-owners.ts'
import type { Shard } from './shard.ts'
import { SampleColumns } from '../../../core/model/samples.ts'
import { outcome } from '../../tsdb/head/head.ts'
import { readSeries } from '../../tsdb/head/read.ts'
import type { UncutSamples } from '../shared/worker-protocol.ts'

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

/**
 * Whether the head still has samples before `endMs`. That is rare: it happens if a shard's series have all ended, or
 * only just begun.
 */
function isInHead({ id, minTime, head }: Shard, endMs: number): boolean {
  return minTime < endMs || head.outOfOrder.oldestTime(id) < endMs
}

/** The sequence number in the name of a window's block, which is always the same. */
const firstSequence = 0

/** Caches the result of `uncutSamples` until the shard applies another record. */
const uncutCache = new WeakMap<Shard, Readonly<{ applied: number; uncut: readonly UncutSamples[] }>>()

/**
 * Describes the samples in the head of a shard that gets no new samples. Such a shard cuts no blocks, so uploads would
 * otherwise not learn that it has received late (out-of-order) samples. Each entry is a time range, with a `key` that
 * changes when samples are added to it.
 */
export function uncutSamples(shard: Shard): readonly UncutSamples[] {
  const { id, applied, head, minTime, maxTime, totals } = shard
  const cached = uncutCache.get(shard)
  if (cached?.applied === applied) return cached.uncut

  // For the series with late samples: the number of samples by the start of their window
  const { chunkRangeMs } = head.options
  const countsByWindow = new Map<number, number>()
  const columns = new SampleColumns()
  for (const series of shard.members()) {
    if (!head.outOfOrder.has(series)) continue
    columns.clear()
    readSeries(head, series, -Infinity, Infinity, columns)
    for (let i = 0; i < columns.length; i++) {
      const startMs = Math.floor(columns.times[i]! / chunkRangeMs) * chunkRangeMs
      countsByWindow.set(startMs, (countsByWindow.get(startMs) ?? 0) + 1)
    }
  }

  const uncut = Array.from(countsByWindow, ([startMs, count]) => ({
    key: `${id} ${startMs} ${count} ${shard.deletions}`,
    startMs,
    endMs: startMs + chunkRangeMs - 1,
  }))
  const hasInOrderSamples = minTime <= maxTime
  if (hasInOrderSamples) uncut.push({ key: `${id} ${totals[outcome.appended]}`, startMs: minTime, endMs: maxTime })
  uncutCache.set(shard, { applied, uncut })
  return uncut
}

/** @returns the name of the block; null: there are no samples. */
export function* windowSteps(
  { directory, startMs, endMs }: Window,
  { disk, worker, shards, segmentBytesMax, writeHeads, blocks }: WindowDependencies,
): Steps<string | null> {
  const partsDirectory = `${directory}/parts-${worker}`
  disk.remove(partsDirectory)
  makeDurableDirectory(disk, partsDirectory)
  try {
    // first the heads: samples that are written to a block in the meantime are then in both parts instead of neither
    const shardsWithUncutSamples = shards.filter((shard) => isInHead(shard, endMs))
    yield* writeHeads(shardsWithUncutSamples, partsDirectory)
    const names = blockNames(disk, partsDirectory)

    const overlapsWindow = ({ meta }: BlockReader): boolean => meta.minTime < endMs && meta.maxTime > startMs
    // A foreign block has series of all shards
    const hasSeriesOfShards = ({ meta }: BlockReader): boolean =>
      isForeign(meta) || shards.some(({ id }) => id === shardOf(meta))
    const sourceBlocks = blocks().filter(overlapsWindow).filter(hasSeriesOfShards).sort(byRank)
    // Of samples with equal timestamps, queries prefer the last block in this order, but the merge prefers the first
    // part. So `unshift` reverses the order
    for (const { path, meta } of sourceBlocks) {
      linkBlock(disk, path, `${partsDirectory}/${meta.ulid}`)
      names.unshift(meta.ulid)
    }
    yield

    if (names.length === 0) return null
    const ulid = blockUlid(worker, startMs, endMs, 'window', firstSequence)
    const window = { ulid, startMs, endMs, parts: names }
    yield* writeWholeBlock(disk, partsDirectory, directory, window, segmentBytesMax)
    return disk.exists(`${directory}/${ulid}`) ? ulid : null
  } finally {
    disk.remove(partsDirectory)
  }
}
