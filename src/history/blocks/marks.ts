// Marks beside the blocks of a bucket, as Thanos writes and reads them, and the removal of marked blocks.
// Source: thanos pkg/block/metadata/markers.go, pkg/block/block.go.
import { utf8Bytes } from '../../base/bytes.ts'
import type { Logger } from '../../base/logger.ts'
import { labelsKey, type Labels } from '../../model/labels.ts'
import type { Clock } from '../../ports/clock.ts'
import { uploadOf, type Bucket } from '../buckets/bucket.ts'
import { marks, type Catalog } from '../catalog.ts'
import { withoutDuplicates } from '../duplicates.ts'
import { removeBlock } from './remove.ts'
import type { Resolutions } from '../downsampling/resolutions.ts'

/** Marked blocks are kept for this time, because servers with an old list of the bucket still read them. */
const deletedAfterMs = 48 * 3_600_000

export type MarkingDependencies = Readonly<{ bucket: Bucket; clock: Pick<Clock, 'nowMs'>; logger: Logger }>

/** Marks blocks of this server that larger ones cover, and removes those that were marked two days ago. */
export async function cleanUp(
  { entries, halfRemoved }: Catalog,
  labels: Labels,
  { bucket, clock, logger }: MarkingDependencies,
): Promise<void> {
  for (const ulid of halfRemoved) await removeBlock(bucket, ulid)
  const own = entries.filter(({ block }) => labelsKey(block.labels) === labelsKey(labels))
  // a block that is itself marked for deletion cannot replace others
  const staying = own.filter(({ markedForDeletionMs }) => markedForDeletionMs === null).map(({ block }) => block)
  const needed = new Set(withoutDuplicates(staying))
  const nowMs = clock.nowMs()
  for (const { block, markedForDeletionMs } of own) {
    if (needed.has(block)) continue
    const { ulid } = block
    if (markedForDeletionMs === null) {
      await markForDeletion(bucket, ulid, 'a larger block has its samples', nowMs)
    } else if (nowMs - markedForDeletionMs > deletedAfterMs) {
      await removeBlock(bucket, ulid)
      logger.info({ ulid }, 'a marked block is removed from the bucket')
    }
  }
}

/** Marks blocks of this server that are older than the retention of their resolution. */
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
