// Rewrites one block as a dense one, which has floats in Promhive's own smaller encoding. Unlike a merge, this
// preserves everything that identifies the block:
// - its sources and hints in meta.json. The sources show whether its samples are uploaded;
// - its key (../block/key.ts), by which imports and restores recognize it;
// - the first 20 letters of its ULID, which decide which of two overlapping blocks wins for samples of the same time.
import type { Steps } from '../../../core/base/steps.ts'
import type { Disk } from '../../../core/ports/disk.ts'
import { segmentBytesDefault } from '../block/chunk-segments.ts'
import { hintsWithKey } from '../block/key.ts'
import { sourcesOf, type BlockCompaction, type BlockMeta } from '../block/meta.ts'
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

/**
 * Names and describes a block that takes the place of another.
 * @param change is hashed into the name, so that different rewrites of one block get different names.
 */
export function successorOf(
  disk: Disk,
  parent: string,
  meta: BlockMeta,
  change: string,
): Readonly<{ ulid: string; description: BlockDescriptionToWrite }> {
  const { minTime, maxTime, shard } = meta
  let ulid = derivedUlid(meta.ulid, `${change} ${meta.stats.numTombstones}`)
  // The hash has only six letters, so the name may be taken. The writer would replace that block, so hash again
  while (disk.exists(`${parent}/${ulid}`)) ulid = derivedUlid(ulid, '')

  const compaction: BlockCompaction = {
    // Thanos' sidecar would upload a block of level 1
    level: meta.compaction.level + 1,
    sources: sourcesOf(meta),
    parents: [{ ulid: meta.ulid, minTime, maxTime }],
    hints: hintsWithKey(meta),
    deletable: false,
    failed: false,
  }
  return { ulid, description: { minTime, maxTime, compaction, shard } }
}
