// Rewrites one block as a dense one. Unlike a merge, this preserves everything that identifies the block: its sources,
// which show what is uploaded, its hints, its key, and its precedence over overlapping blocks.
//
// A dense block has floats in Promhive's own smaller encoding. The key (../block/key.ts) identifies a block for imports
// and restores. The precedence, which is part of its name, decides between samples of the same time.
import type { Steps } from '../../../core/base/steps.ts'
import type { Disk } from '../../../core/ports/disk.ts'
import { segmentBytesDefault } from '../block/chunk-segments.ts'
import { hintsWithKey } from '../block/key.ts'
import type { BlockCompaction, BlockMeta } from '../block/meta.ts'
import type { BlockReader } from '../block/reader.ts'
import { derivedUlid } from '../block/ulid.ts'
import type { BlockDescriptionToWrite } from '../block/writer.ts'
import { mergedSeries } from './merge.ts'
import { writeReplacement } from './replacement.ts'

/**
 * Writes the dense block to `parent`, without deleted samples. Returns null if no sample is left. The original is not
 * changed, also not by an error, and the caller deletes it when the new block is open.
 */
export function* convertBlock(
  disk: Disk,
  parent: string,
  block: BlockReader,
  segmentBytesMax = segmentBytesDefault,
): Steps<BlockMeta | null> {
  const { minTime, maxTime } = block.meta
  const { ulid, description } = successorOf(disk, parent, block.meta, 'dense')
  return yield* writeReplacement(disk, parent, {
    ulid,
    format: 'dense',
    segmentBytesMax,
    series: () => mergedSeries([block], minTime, maxTime),
    describe: () => description,
  })
}

/** Names and describes a block that takes the place of another. @param change tells different rewrites apart. */
export function successorOf(
  disk: Disk,
  parent: string,
  meta: BlockMeta,
  change: string,
): Readonly<{ ulid: string; description: BlockDescriptionToWrite }> {
  const { minTime, maxTime, shard } = meta
  let ulid = derivedUlid(meta.ulid, `${change} ${meta.stats.numTombstones}`)
  // Only six letters are new, and the writer would replace a block of the same name
  while (disk.exists(`${parent}/${ulid}`)) ulid = derivedUlid(ulid, '')

  const compaction: BlockCompaction = {
    // Thanos' sidecar would upload a block of level 1
    level: meta.compaction.level + 1,
    sources: meta.compaction.sources.length === 0 ? [meta.ulid] : meta.compaction.sources,
    parents: [{ ulid: meta.ulid, minTime, maxTime }],
    hints: hintsWithKey(meta),
    deletable: false,
    failed: false,
  }
  return { ulid, description: { minTime, maxTime, compaction, shard } }
}
