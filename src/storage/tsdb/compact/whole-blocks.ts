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
   * Its source in `meta.json`, where several servers write the same window under names of their own. Default: the block
   * itself.
   */
  source?: string
}>
/** Copies to write, oldest first, and copies to remove because the storage has deleted their samples. */
export type WholeBlockPlan = Readonly<{ missing: readonly WholeBlock[]; obsolete: readonly string[] }>

const cacheBytes = 8 << 20
const seriesPerStep = 64

/**
 * The name follows from the window and the owner, so that servers that upload to the same bucket do not use the same
 * names.
 */
export function wholeUlid(startMs: number, endMs: number, owner: string): string {
  // A copy has neither a shard nor a sequence number, so both are 0
  return blockUlid(0, startMs, endMs, owner === '' ? 'whole' : `whole ${owner}`, 0)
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
  const written = new Set(Array.from(present, ulidTimeMs))
  // The sidecar of the Prometheus that used this directory before has uploaded that server's blocks.
  // They have no shard, and their windows get no copy.
  const others = blocks.filter(({ shard }) => shard === null)
  const own = blocks.filter(({ shard }) => shard !== null).sort(byPrecedence)
  for (const { minTime, maxTime } of own) {
    for (
      let startMs = Math.floor(minTime / rangeMs) * rangeMs;
      startMs < Math.min(maxTime, headFromMs);
      startMs += rangeMs
    ) {
      const endMs = startMs + rangeMs
      const ulid = wholeUlid(startMs, endMs, owner)
      if (endMs > headFromMs || missing.has(startMs) || written.has(endMs)) continue
      const overlaps = (meta: BlockMeta): boolean => meta.minTime < endMs && meta.maxTime > startMs
      if (!others.some(overlaps))
        missing.set(startMs, { ulid, startMs, endMs, parts: own.filter(overlaps).map((meta) => meta.ulid) })
    }
  }
  const oldest = blocks.reduce((from, { minTime }) => Math.min(from, minTime), Infinity)
  const isObsolete = (ulid: string): boolean => {
    const endMs = ulidTimeMs(ulid)
    // Older versions wrote names without an owner
    return (
      blocks.length > 0 && endMs <= oldest && ['', owner].some((one) => ulid === wholeUlid(endMs - rangeMs, endMs, one))
    )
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
  from: string,
  to: string,
  plan: WholeBlockPlan,
  segmentBytesMax: number,
): Steps {
  sweepUnfinished(disk, to)
  for (const ulid of plan.obsolete) deleteBlock(disk, to, ulid)
  for (const whole of plan.missing) yield* writeWholeBlock(disk, from, to, whole, segmentBytesMax)
}

/** Writes one copy in steps. Throws PromhiveError. */
export function* writeWholeBlock(
  disk: Disk,
  from: string,
  to: string,
  { ulid, startMs, endMs, parts, source = ulid }: WholeBlock,
  segmentBytesMax: number,
): Steps {
  const blocks: BlockReader[] = []
  const writer = new BlockWriter(disk, to, ulid, segmentBytesMax)
  let finished = false
  try {
    const cache = new PageCache(cacheBytes)
    for (const part of parts) blocks.push(BlockReader.open(disk, cache, `${from}/${part}`))
    yield* checkSpaceForRange(disk, blocks, { minTime: startMs, maxTime: endMs }, to)

    let series = 0
    for (const { labels, chunks } of mergedSeries(blocks, startMs, endMs)) {
      writer.add(labels, joinChunks(inCommonEncodings(chunks)))
      if (++series % seriesPerStep === 0) yield
    }
    // Written like a block that a Prometheus has cut, because Thanos uploads only blocks of the first level
    yield* writer.finishing(() => ({
      minTime: startMs,
      maxTime: endMs,
      compaction: newCompaction(source),
      shard: null,
    }))
    finished = true
  } catch (thrown) {
    const code = thrown instanceof PromhiveError ? thrown.code : 'INTERNAL'
    throw new PromhiveError(code, `cannot write the whole block ${to}/${ulid}: ${messageOf(thrown)}`, { ulid }, thrown)
  } finally {
    for (const block of blocks) block.close()
    if (!finished) writer.abort()
  }
}
