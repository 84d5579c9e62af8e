// The one function that destroys blocks: it marks them for deletion in the bucket, removes them from there, or expires
// local ones. Callers must state their evidence, which is logged and counted. test/tidy/removals.test.ts checks that no
// other code does this.
//
// A block leaves the bucket in two steps: it gets a deletion mark, and after the delete delay its objects are removed.
// Its description is its meta.json; a block without one is partial.
import { appendAll } from '../../../core/base/append-all.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import type { Logger } from '../../../core/base/logger.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import type { Bucket } from '../clients/bucket.ts'
import { markForDeletion, marks } from './marks.ts'

/** A block in the bucket, and the wall time of the check that it has passed. */
export type BucketCopy = Readonly<{ ulid: string; checkedMs: number }>

/**
 * Evidence for a deletion mark, which an operator can remove until the delete delay is over. `by` names the blocks
 * that take its place, and is null if a purge (a rewrite without deleted samples) left none.
 */
type ForMark =
  | { reason: 'superseded'; by: readonly string[] }
  | { reason: 'expired'; resolutionMs: number; maxTime: number }
  | { reason: 'empty' }
  | { reason: 'replaced'; damage: string }
  | { reason: 'purged'; deletions: readonly string[]; by: string | null }
  | { reason: 'requested'; details: string }
/**
 * Evidence for removing the objects. `partial`: a direct request has found no meta.json, and no upload will add one.
 */
type ForObjects =
  | { reason: 'marked'; markedMs: number }
  | { reason: 'partial'; cause: 'half removed' | 'abandoned' | 'not needed' }
/**
 * Evidence for the expiry of a local block. `limit` is the kind of retention. `copies` are the bucket's blocks with its
 * samples: null without a bucket, and empty if the bucket's blocks were removed on purpose.
 */
type ForExpiry = { reason: 'local'; limit: 'time' | 'size' | 'rules'; copies: readonly BucketCopy[] | null }

export type BucketRemoval = Readonly<{ ulid: string } & (ForMark | ForObjects)>
export type LocalRemoval = Readonly<{ ulid: string } & ForExpiry>
/** Numbers of blocks. */
export type RemovalCounts = Record<(BucketRemoval | LocalRemoval)['reason'], number>

/** Where removals are logged and counted. */
type Journal = Readonly<{ logger: Logger; removals?: RemovalCounts }>
/** `requireClaim` throws if this server may not destroy blocks now, as when another one holds its external labels. */
export type FromBucket = Journal &
  Readonly<{ bucket: Bucket; clock: Pick<Clock, 'nowMs'>; requireClaim?: () => Promise<void> }>
/** `drop` gets all blocks at once, so that queries do not see a time with only some of its shards. */
export type FromDisk = Journal & Readonly<{ drop: (blocks: readonly LocalRemoval[]) => Promise<unknown> }>

export function noRemovals(): RemovalCounts {
  return { superseded: 0, expired: 0, empty: 0, replaced: 0, purged: 0, requested: 0, marked: 0, partial: 0, local: 0 }
}

const markDetails = {
  superseded: 'a larger block has its samples',
  expired: 'older than its resolution is kept',
  empty: 'it has no samples',
  replaced: 'it is damaged, and its samples were uploaded again',
  purged: 'it has deleted samples',
} as const

/** Throws as the bucket and the disk do. */
export function removeBlocks(from: FromBucket, blocks: readonly BucketRemoval[]): Promise<void>
export function removeBlocks(from: FromDisk, blocks: readonly LocalRemoval[]): Promise<void>
export async function removeBlocks(
  from: FromBucket | FromDisk,
  blocks: readonly (BucketRemoval | LocalRemoval)[],
): Promise<void> {
  const logAndCount = (block: BucketRemoval | LocalRemoval, message: string): void => {
    from.logger.info(block, message)
    if (from.removals !== undefined) from.removals[block.reason]++
  }

  if ('drop' in from) {
    if (blocks.length > 0) await from.drop(blocks as readonly LocalRemoval[])
    for (const block of blocks) logAndCount(block, 'a local block has expired')
    return
  }

  if (blocks.length > 0) await from.requireClaim?.()
  for (const block of blocks as readonly BucketRemoval[])
    if (block.reason === 'marked' || block.reason === 'partial') {
      await removeObjects(from.bucket, block.ulid)
      logAndCount(block, 'a block is removed from the bucket')
    } else {
      const details = block.reason === 'requested' ? block.details : markDetails[block.reason]
      await markForDeletion(from.bucket, block.ulid, details, from.clock.nowMs())
      logAndCount(block, 'a block in the bucket is marked for deletion')
    }
}

/**
 * Removes the description first, because queries ignore a block without it, and the deletion mark last,
 * so that an interrupted removal is continued later.
 */
async function removeObjects(bucket: Bucket, ulid: string): Promise<void> {
  const keys: string[] = []
  for await (const page of bucket.list(`${ulid}/`))
    appendAll(
      keys,
      page.map(({ key }) => key),
    )

  const descriptionKey = `${ulid}/meta.json`
  const markKey = `${ulid}/${marks.deletion}`
  const otherKeys = keys.filter((key) => key !== descriptionKey && key !== markKey)
  for (const key of [descriptionKey, ...otherKeys, markKey]) await bucket.remove(key)
}

/**
 * Whether a direct request finds no description. A list is no proof: it may be old, or lack objects. Throws as the
 * bucket does.
 */
export async function lacksDescription(bucket: Bucket, ulid: string): Promise<boolean> {
  try {
    await bucket.get(`${ulid}/meta.json`)
    return false
  } catch (thrown) {
    // An object that is archived or unreadable still exists
    if (!(thrown instanceof PromhiveError) || !['NOT_FOUND', 'STORAGE_CORRUPT'].includes(thrown.code)) throw thrown
    return thrown.code === 'NOT_FOUND'
  }
}

/** Removes a block that was listed without a description, unless it has one. */
export async function removePartialBlock(
  from: FromBucket,
  ulid: string,
  cause: Extract<ForObjects, { reason: 'partial' }>['cause'],
): Promise<void> {
  if (await lacksDescription(from.bucket, ulid)) await removeBlocks(from, [{ ulid, reason: 'partial', cause }])
}
