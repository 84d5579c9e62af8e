// Makes the block that brings the bucket up to date for one window, usually of two hours: the samples of all shards,
// without those that the bucket has. Usually the bucket has none of that time, and the block is the whole window.
//
// Several nodes of a hive may do this at once. Their blocks have different names, since their bytes may differ. If they
// have the same samples, they also list the same source in meta.json, so that readers and compactors keep only one.
import { finishSteps } from '../../core/base/steps.ts'
import { labelsEqual, printLabels, type Labels } from '../../core/model/labels.ts'
import type { Clock } from '../../core/ports/clock.ts'
import { makeDurableDirectory, type Disk } from '../../core/ports/disk.ts'
import { newCompaction, writeMeta, type BlockMeta } from '../tsdb/block/meta.ts'
import { PageCache } from '../tsdb/block/pages.ts'
import { BlockReader } from '../tsdb/block/reader.ts'
import { ulidFrom } from '../tsdb/block/ulid.ts'
import { BlockWriter } from '../tsdb/block/writer.ts'
import { inCommonEncodings } from '../tsdb/chunks/common-encodings.ts'
import type { ChunkData } from '../tsdb/chunks/encode.ts'
import { joinChunks } from '../tsdb/chunks/join.ts'
import { withoutDeleted } from '../tsdb/compact/merge-chunks.ts'
import { mergedSeries } from '../tsdb/compact/merge.ts'
import { checkSpaceForRange } from '../tsdb/compact/plain-size.ts'
import { sourceNumber, type HistoryBlock } from './blocks/description.ts'
import { isPatch, patchUlid } from './blocks/patches.ts'
import { stayingBlocks, type Catalog } from './catalog.ts'
import { coverRange, overlap, type TimeRange } from './block-choice.ts'
import type { Comparison } from './coverage.ts'
import { seriesTest } from './deletions.ts'
import { rangeOf, touches } from './ranges.ts'
import { WindowDifference, type BlockAccess } from './window-difference.ts'
import { printExemption } from './blocks/exemptions.ts'
import type { Deletion } from '../../../protocols/bus/history-messages.ts'

/** The storage's samples in [startMs, endMs). */
export type CollectedWindow = Readonly<{
  startMs: number
  endMs: number
  /** The working directory, which `prepareUpload` removes at its end. */
  directory: string
  /**
   * Paths of the blocks in `from`, by default the directory. Of samples with the same time, that of the first block
   * counts.
   */
  parts: readonly string[]
  from?: string
  /** The ULID that the new block lists as its source. By default, it is derived from the content. */
  source?: string
  /** Whether the bucket has lost a block of this time. The new one replaces it, so only intact raw blocks count. */
  isLost?: boolean
  /** The deletions that the storage had already applied. Samples that match one were therefore written after it. */
  deletions: readonly Deletion[]
}>
export type WindowDependencies = BlockAccess &
  Readonly<{
    disk: Disk
    clock: Clock
    catalog: Catalog
    /** The external labels of this server. */
    labels: Labels
    /** The name of this node; '' outside a hive. */
    node: string
    /** The subset of the window's deletions that applies to the bucket's blocks. Default: all. */
    deletionsInBucket?: readonly Deletion[]
  }>

const cacheBytes = 8 << 20
const seriesPerStep = 256

/**
 * Writes the block to the directory `to`, unless it would be empty. Throws as the bucket and the disk do. In the
 * result, `isCovered` says that the window has all samples of the bucket; `source` is null if nothing was written.
 */
export async function prepareUpload(
  window: CollectedWindow,
  to: string,
  deps: WindowDependencies,
): Promise<Comparison> {
  const { disk, catalog, labels, node, deletionsInBucket = window.deletions } = deps
  const range = { startMs: window.startMs, endMs: window.endMs - 1 }
  const isMeant = (block: HistoryBlock): boolean =>
    labelsEqual(block.labels, labels) && overlap(rangeOf(block), range) !== null
  const { isLost = false } = window
  // `listed`: all of this server's blocks of that time. `staying`: those whose samples need no upload. `present`: those
  // that the new block may overlap only as a patch, a block that Thanos does not see until it is merged into them.
  const listed = [...catalog.entries, ...catalog.damaged].map(({ block }) => block).filter(isMeant)
  const staying = stayingBlocks(
    catalog.entries.filter(({ block }) => isMeant(block) && (!isLost || block.resolutionMs === 0)),
  )
  const present = isLost ? staying.filter(({ ulid }) => !isPatch(ulid)) : listed
  // Resolution 0 prefers raw samples to downsampled points
  const difference = new WindowDifference(coverRange(staying, range, 0), deletionsInBucket, deps)
  try {
    const meta = await writeAdded(window, present, difference, deps)
    const isCovered = (await difference.isCovered()) && !catalog.damaged.some(({ block }) => present.includes(block))
    if (meta === null) return { isCovered, source: null }
    const { minTime, maxTime, stats, compaction } = meta
    // What identifies the new block's samples. Its source and its name are hashes of this.
    const content = [
      printLabels(labels),
      minTime,
      stats.numSeries,
      stats.numSamples,
      compaction.hints,
      listed.map(({ ulid }) => ulid),
    ]
    // The name of the lost block may have a deletion mark, and other servers may have cached its bytes
    if (isLost) content.push(deps.clock.nowMs())
    const source = window.source ?? ulidFrom(maxTime, JSON.stringify(content))
    const name =
      node === '' && window.source === undefined ? source : ulidFrom(maxTime, JSON.stringify([source, content, node]))
    const ulid = touches(present.map(rangeOf), rangeOf(meta)) ? patchUlid(name) : name
    writeMeta(disk, `${window.directory}/${meta.ulid}`, {
      ...meta,
      ulid,
      compaction: newCompaction(source, compaction.hints),
    })
    makeDurableDirectory(disk, to)
    if (!disk.exists(`${to}/${ulid}`)) disk.rename(`${window.directory}/${meta.ulid}`, `${to}/${ulid}`)
    disk.syncDirectory(to)
    return { isCovered, source: sourceNumber(source) }
  } finally {
    await difference.close()
    disk.remove(window.directory)
  }
}

/**
 * Writes a block to the window's directory, under a temporary name.
 * @param present the bucket's blocks of that time.
 */
async function writeAdded(
  { directory, from = directory, parts, startMs, endMs, deletions }: CollectedWindow,
  present: readonly HistoryBlock[],
  difference: WindowDifference,
  { disk, clock }: WindowDependencies,
): Promise<BlockMeta | null> {
  // The first block of a window spans all of it. A later one starts with an empty range, which grows with its samples.
  const bounds = present.length === 0 ? { startMs, endMs: endMs - 1 } : { startMs: Infinity, endMs: -Infinity }
  const tests = deletions.flatMap((deletion) =>
    overlap(deletion, { startMs, endMs }) ? [{ deletion, matches: seriesTest(deletion) }] : [],
  )
  // The new block is exempt from the deletions that its samples match (deletions.ts). It also copies the exemptions of
  // the present blocks, because only blocks with equal exemptions can be merged
  const shared = present.flatMap(({ exemptions = [] }) =>
    exemptions.filter((one) => overlap(one, { startMs, endMs: endMs - 1 }) !== null),
  )
  const exempt = new Set(deletions.flatMap(({ id }) => (shared.some((one) => one.id === id) ? [id] : [])))
  const blocks: BlockReader[] = []
  const writer = new BlockWriter(disk, directory, ulidFrom(endMs, 'added'))
  try {
    const cache = new PageCache(cacheBytes)
    for (const part of parts) blocks.push(BlockReader.open(disk, cache, `${from}/${part}`))
    // If the bucket already has blocks of this time, usually nothing is written, so no space is needed
    if (present.length === 0)
      finishSteps(checkSpaceForRange(disk, blocks, { minTime: startMs, maxTime: endMs }, directory))

    let series = 0
    for (const { labels, chunks } of mergedSeries(blocks, startMs, endMs)) {
      if (++series % seriesPerStep === 0) await clock.sleep(0) // lets queries run in between
      const added = await difference.added(labels, chunks)
      if (added.length === 0) continue
      writer.add(labels, joinChunks(inCommonEncodings(added)))
      bounds.startMs = Math.min(bounds.startMs, added[0]!.minTime)
      bounds.endMs = Math.max(bounds.endMs, added.at(-1)!.maxTime)
      // A window's first block is exempt even if it has no sample in the deleted time, because its downsampled points
      // may later reach into that time
      for (const { deletion, matches } of tests)
        if (matches(labels) && (present.length === 0 || hasSampleIn(added, deletion))) exempt.add(deletion.id)
    }
    const compaction = newCompaction(
      writer.ulid,
      Array.from(exempt, (id) => printExemption({ id, ...bounds })),
    )
    const steps = writer.finishing(() => ({
      minTime: bounds.startMs,
      maxTime: bounds.endMs + 1,
      compaction,
      shard: null,
    }))
    let step = steps.next()
    for (; step.done !== true; step = steps.next()) await clock.sleep(0)
    return step.value
  } catch (thrown) {
    writer.abort()
    throw thrown
  } finally {
    for (const block of blocks) block.close()
  }
}

/** `withoutDeleted` returns the chunk itself if none of its samples is in the range. */
function hasSampleIn(chunks: readonly ChunkData[], { startMs, endMs }: TimeRange): boolean {
  return chunks.some((chunk) => withoutDeleted(chunk, [{ minTime: startMs, maxTime: endMs }])[0] !== chunk)
}
