// Marks beside the blocks of a bucket, as Thanos writes and reads them, and the removal of marked blocks.
// Source: thanos pkg/block/metadata/markers.go, pkg/block/block.go.
import { utf8Bytes } from '../../base/bytes.ts'
import type { Logger } from '../../base/logger.ts'
import type { Clock } from '../../ports/clock.ts'
import { uploadOf, type Bucket } from '../buckets/bucket.ts'
import { marks, readDeletionMark, stayingBlocks, type CatalogEntry } from '../catalog.ts'
import { removeBlock } from './remove.ts'
import type { Resolutions } from '../downsampling/resolutions.ts'

/** By default, marked blocks are kept as long as in Thanos, because servers with an old list of the bucket still read them. */
export const defaultDeleteDelayMs = 48 * 3_600_000
/** An upload that has not been completed in this time never will be. The same time as in Thanos. */
export const abandonedAfterMs = 48 * 3_600_000

export type MarkingDependencies = Readonly<{ bucket: Bucket; clock: Pick<Clock, 'nowMs'>; logger: Logger }>

/** Marks those of the blocks that larger ones cover, and removes those whose delete delay is over. */
export async function cleanUp(
  entries: readonly CatalogEntry[],
  deleteDelayMs: number,
  { bucket, clock, logger }: MarkingDependencies,
): Promise<void> {
  // a block that is itself marked for deletion cannot replace others
  const needed = new Set(stayingBlocks(entries))
  const nowMs = clock.nowMs()
  const isDue = (markedMs: number | null): boolean => markedMs !== null && nowMs - markedMs > deleteDelayMs
  for (const { block, markedForDeletionMs } of entries) {
    if (needed.has(block)) continue
    const { ulid } = block
    if (markedForDeletionMs === null) {
      await markForDeletion(bucket, ulid, 'a larger block has its samples', nowMs)
    } else if (isDue(markedForDeletionMs) && isDue(await readDeletionMark(bucket, ulid))) {
      // the mark is read again, because a user may have removed or renewed it since the bucket was listed
      await removeBlock(bucket, ulid)
      logger.info({ ulid }, 'a marked block is removed from the bucket')
    }
  }
}

/** Marks the blocks that are older than the retention of their resolution. */
export async function markExpired(resolutions: Resolutions, { bucket, clock, logger }: MarkingDependencies): Promise<void> {
  for (const { block } of resolutions.expired()) {
    await markForDeletion(bucket, block.ulid, 'older than its resolution is kept', clock.nowMs())
    logger.info({ ulid: block.ulid, resolutionMs: block.resolutionMs }, 'a block in the bucket is older than its retention')
  }
}

export async function markForDeletion(bucket: Bucket, ulid: string, details: string, nowMs: number): Promise<void> {
  await mark(bucket, ulid, marks.deletion, { details, deletion_time: Math.floor(nowMs / 1000) })
}

/** Neither this compactor nor that of Thanos merges the block with others. */
export async function markForNoCompaction(bucket: Bucket, ulid: string, details: string, nowMs: number): Promise<void> {
  await mark(bucket, ulid, marks.noCompaction, { details, no_compact_time: Math.floor(nowMs / 1000), reason: 'manual' })
}

export async function markForNoDownsampling(bucket: Bucket, ulid: string, details: string, nowMs: number): Promise<void> {
  await mark(bucket, ulid, marks.noDownsampling, { details, no_downsample_time: Math.floor(nowMs / 1000), reason: 'manual' })
}

async function mark(bucket: Bucket, ulid: string, name: string, members: Readonly<Record<string, string | number>>): Promise<void> {
  await bucket.put(`${ulid}/${name}`, uploadOf(utf8Bytes(JSON.stringify({ id: ulid, version: 1, ...members }))))
}
