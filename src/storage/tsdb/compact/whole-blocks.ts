// Writes extra copies of the data, with one block per window, for Thanos and other programs that reject overlapping
// blocks. (Each shard cuts its own blocks.) The storage never reads these copies, so it loses nothing if a copy is
// damaged or removed.
//
// A window is the time range of one block as it is cut from the head, `rangeMs` long. Such a copy, with the series of
// all shards, is called a whole block.
import { messageOf, PromhiveError } from '../../../core/base/errors.ts'
import type { Steps } from '../../../core/base/steps.ts'
import type { Disk } from '../../../core/ports/disk.ts'
import { blockNames, deleteBlock, sweepUnfinished } from '../block/directory.ts'
import { byPrecedence, newCompaction, type BlockMeta } from '../block/meta.ts'
import { PageCache } from '../block/pages.ts'
import { BlockReader } from '../block/reader.ts'
import { blockUlid, ulidTimeMs } from '../block/ulid.ts'
import { BlockWriter } from '../block/writer.ts'
import { inCommonEncodings } from '../chunks/common-encodings.ts'
import { joinChunks } from '../chunks/join.ts'
import { mergedSeries } from './merge.ts'
import { checkSpaceForRange } from './plain-size.ts'

export type WholeBlock = Readonly<{
  ulid: string
  startMs: number
  endMs: number
  /**
   * Names of the blocks that are merged into this one. Of samples with the same time, that of the first block counts.
   */
  parts: readonly string[]
  /**
   * The source that `meta.json` lists; by default, the block itself. It is set if several servers write the same window
   * under different names.
   */
  source?: string
}>
/** Copies to write, oldest first, and copies to remove because the storage has deleted their samples. */
export type WholeBlockPlan = Readonly<{ missing: readonly WholeBlock[]; obsolete: readonly string[] }>

const cacheBytes = 8 << 20
const seriesPerStep = 64
/** An owner is the external labels of a server, as text. It is empty without labels, and in older versions. */
const noOwner = ''

/**
 * The name follows from the window and the owner, so that servers that upload to the same bucket do not use the same
 * names.
 */
export function wholeUlid(startMs: number, endMs: number, owner: string): string {
  // A copy has neither a shard nor a sequence number, so both are 0
  const shard = 0
  const sequence = 0
  const kind = owner === noOwner ? 'whole' : `whole ${owner}`
  return blockUlid(shard, startMs, endMs, kind, sequence)
}

/**
 * @param blocks blocks of all shards.
 * @param headFromMs the start of the oldest window that is still in the head of a shard.
 * @param present names in the directory of the copies.
 * @param owner the external labels of this server, as text.
 */
export function planWholeBlocks(
  blocks: readonly BlockMeta[],
  {
    rangeMs,
    headFromMs,
    present,
    owner,
  }: Readonly<{ rangeMs: number; headFromMs: number; present: ReadonlySet<string>; owner: string }>,
): WholeBlockPlan {
  const missing = new Map<number, WholeBlock>()
  // A window may have a copy under another name, written before the external labels were changed.
  // It may be in the bucket already, so no second copy is written.
  // The time in a copy's name is the end of its window.
  const writtenEndsMs = new Set(Array.from(present, ulidTimeMs))
  // The sidecar of the Prometheus that used this directory before has uploaded that server's blocks.
  // They have no shard, and their windows get no copy.
  const prometheusBlocks = blocks.filter(({ shard }) => shard === null)
  const shardBlocks = blocks.filter(({ shard }) => shard !== null).sort(byPrecedence)

  for (const { minTime, maxTime } of shardBlocks) {
    const firstStartMs = Math.floor(minTime / rangeMs) * rangeMs
    const untilMs = Math.min(maxTime, headFromMs)
    for (let startMs = firstStartMs; startMs < untilMs; startMs += rangeMs) {
      const endMs = startMs + rangeMs
      const ulid = wholeUlid(startMs, endMs, owner)
      if (endMs > headFromMs || missing.has(startMs) || writtenEndsMs.has(endMs)) continue
      const overlaps = (meta: BlockMeta): boolean => meta.minTime < endMs && meta.maxTime > startMs
      if (prometheusBlocks.some(overlaps)) continue
      const parts = shardBlocks.filter(overlaps).map((meta) => meta.ulid)
      missing.set(startMs, { ulid, startMs, endMs, parts })
    }
  }

  const oldestMs = blocks.reduce((from, { minTime }) => Math.min(from, minTime), Infinity)
  const isObsolete = (ulid: string): boolean => {
    const endMs = ulidTimeMs(ulid)
    const isBeforeAllBlocks = blocks.length > 0 && endMs <= oldestMs
    if (!isBeforeAllBlocks) return false
    // Only copies that this server has written are removed
    return [noOwner, owner].some((writer) => ulid === wholeUlid(endMs - rangeMs, endMs, writer))
  }
  return {
    missing: [...missing.values()].sort((a, b) => a.startMs - b.startMs),
    obsolete: [...present].filter(isObsolete),
  }
}

/** Names of the blocks in the directory of the copies. Creates the directory if it is missing. */
export function wholeBlockNames(disk: Disk, directory: string): ReadonlySet<string> {
  if (!disk.exists(directory)) disk.makeDirectory(directory)
  return new Set(blockNames(disk, directory))
}

/**
 * Writes and removes copies according to a plan, in steps. Throws PromhiveError; the next plan then includes what is
 * still missing.
 */
export function* writeWholeBlocks(
  disk: Disk,
  blocksDirectory: string,
  copiesDirectory: string,
  plan: WholeBlockPlan,
  segmentBytesMax: number,
): Steps {
  sweepUnfinished(disk, copiesDirectory)
  for (const ulid of plan.obsolete) deleteBlock(disk, copiesDirectory, ulid)
  for (const whole of plan.missing)
    yield* writeWholeBlock(disk, blocksDirectory, copiesDirectory, whole, segmentBytesMax)
}

/** Writes one copy in steps. Throws PromhiveError. */
export function* writeWholeBlock(
  disk: Disk,
  blocksDirectory: string,
  copiesDirectory: string,
  { ulid, startMs, endMs, parts, source = ulid }: WholeBlock,
  segmentBytesMax: number,
): Steps {
  const blocks: BlockReader[] = []
  const writer = new BlockWriter(disk, copiesDirectory, ulid, segmentBytesMax)
  let isFinished = false
  try {
    const cache = new PageCache(cacheBytes)
    for (const part of parts) blocks.push(BlockReader.open(disk, cache, `${blocksDirectory}/${part}`))
    yield* checkSpaceForRange(disk, blocks, { minTime: startMs, maxTime: endMs }, copiesDirectory)

    let seriesCount = 0
    for (const { labels, chunks } of mergedSeries(blocks, startMs, endMs)) {
      writer.add(labels, joinChunks(inCommonEncodings(chunks)))
      seriesCount++
      if (seriesCount % seriesPerStep === 0) yield
    }
    // Written like a block that a Prometheus has cut, because Thanos uploads only blocks of the first level
    yield* writer.finishing(() => ({
      minTime: startMs,
      maxTime: endMs,
      compaction: newCompaction(source),
      shard: null,
    }))
    isFinished = true
  } catch (thrown) {
    const code = thrown instanceof PromhiveError ? thrown.code : 'INTERNAL'
    const message = `cannot write the whole block ${copiesDirectory}/${ulid}: ${messageOf(thrown)}`
    throw new PromhiveError(code, message, { ulid }, thrown)
  } finally {
    for (const block of blocks) block.close()
    if (!isFinished) writer.abort()
  }
}
