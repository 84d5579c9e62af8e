// Copies the samples of one shard back from this server's blocks in the bucket, for a repair
// (src/replication/repair/bucket-repair.ts).
import { Room } from '../../core/ports/disk-reserve.ts'
import { appendAll } from '../../core/base/append-all.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { difference, rangeOf, touches, type ClosedRange } from '../../core/base/time/closed-ranges.ts'
import { forgetResets } from '../../core/model/histogram-reset.ts'
import { hashOfLabels } from '../../core/model/label-bytes.ts'
import { compareLabels, labelsEqual, type Labels } from '../../core/model/labels.ts'
import { newCompaction } from '../tsdb/block/meta.ts'
import { lateBlockUlid } from '../tsdb/block/ulid.ts'
import { BlockWriter } from '../tsdb/block/writer.ts'
import { encodeChunks, type ChunkData } from '../tsdb/chunks/encode.ts'
import { mergeChunks } from '../tsdb/compact/merge-chunks.ts'
import type { HistoryBlock } from './blocks/description.ts'
import { coverRange, type BlockPart } from './block-choice.ts'
import { resolutionsMs } from './downsampling/resolutions.ts'
import { seriesOf, type BucketSeries } from './window-difference.ts'
import type { WindowDependencies } from './window.ts'
import type { Deletion } from '../../../protocols/bus/history-messages.ts'

export type BucketExtraction = Readonly<{
  shard: number
  /** The shard has the series whose hash, modulo this power of two, is `shard`. */
  modulus: number
  /** For the block's meta.json: the shard's modulus, or 1 if it has never split. */
  generation: number
  /** The times for which the bucket must have raw samples, in order. */
  ranges: readonly ClosedRange[]
  directory: string
}>
export type ExtractionDependencies = Omit<WindowDependencies, 'node'> & Readonly<{ deletions: readonly Deletion[] }>

const seriesPerStep = 256

/** Writes a block to the directory, unless there are no samples. Throws if it could be incomplete. */
export async function extractShard(request: BucketExtraction, deps: ExtractionDependencies): Promise<void> {
  const { shard, modulus, generation, ranges, directory } = request
  const { disk, clock, deletions } = deps
  const minTime = ranges[0]!.startMs
  const maxTime = ranges.at(-1)!.endMs + 1
  const isOfShard = (labels: Labels): boolean => (hashOfLabels(labels) & (modulus - 1)) === shard
  const sources = partsFor(ranges, deps).map((part) => seriesOf(part, deletions, deps, isOfShard))

  // `room.check` throws if the disk gets too full
  const room = new Room(disk, directory, 'transfer')
  // The block is named like one with late samples, but it comes from no record of the log
  const noLogOffset = 0
  const writer = new BlockWriter(disk, directory, lateBlockUlid(shard, minTime, maxTime, noLogOffset))
  try {
    let seriesCount = 0
    for await (const [labels, chunks] of mergeSeries(sources)) {
      writer.add(labels, chunks)
      seriesCount++
      if (seriesCount % seriesPerStep !== 0) continue
      room.check()
      await clock.sleep(0) // lets queries run in between
    }
    const description = { minTime, maxTime, compaction: newCompaction(writer.ulid), shard: { shard, generation } }
    for (const _ of writer.finishing(() => description)) await clock.sleep(0)
  } catch (thrown) {
    writer.abort()
    throw thrown
  } finally {
    for (const source of sources) await source.return()
  }
}

/** Blocks with other external labels never count, not even those of an HA partner, whose samples have other times. */
function partsFor(ranges: readonly ClosedRange[], { catalog, labels }: ExtractionDependencies): BlockPart[] {
  const isRelevant = (block: HistoryBlock): boolean =>
    labelsEqual(block.labels, labels) && touches(ranges, rangeOf(block))
  const damaged = catalog.damaged.find(({ block }) => isRelevant(block) && block.resolutionMs === resolutionsMs.raw)
  if (damaged !== undefined) throw new PromhiveError('UNAVAILABLE', damaged.why)

  // Where there are no raw samples, `coverRange` falls back to downsampled blocks.
  const parts = ranges.flatMap((range) => coverRange(catalog.blocks.filter(isRelevant), range, resolutionsMs.raw))
  const hasDownsampled = parts.some(({ block }) => block.resolutionMs > resolutionsMs.raw)
  if (hasDownsampled || difference(ranges, parts).length > 0)
    throw new PromhiveError('UNAVAILABLE', 'the bucket no longer has all raw samples of that time')
  return parts
}

/** Merges streams of series that are sorted by labels, and joins the samples of equal series. */
async function* mergeSeries(
  sources: readonly AsyncGenerator<BucketSeries, void>[],
): AsyncGenerator<readonly [Labels, ChunkData[]], void> {
  // The next series of each source; undefined when the source has ended
  const current: (BucketSeries | void)[] = []
  for (const source of sources) current.push((await source.next()).value)

  for (;;) {
    // Find the labels that sort first
    let labels: Labels | null = null
    for (const series of current)
      if (series && (labels === null || compareLabels(series.labels, labels) < 0)) labels = series.labels
    if (labels === null) return

    const chunks: ChunkData[] = []
    for (const [i, series] of current.entries()) {
      if (!series || !labelsEqual(series.labels, labels)) continue
      // Drop the histograms' hints about counter resets, because a reset may have been at a sample that is now deleted
      forgetResets(series.samples, 0)
      appendAll(chunks, encodeChunks(series.samples))
      current[i] = (await sources[i]!.next()).value
    }
    yield [labels, mergeChunks(chunks)]
  }
}
