import { appendAll } from '../../base/append-all.ts'
import { PromhiveError } from '../../base/errors.ts'
import type { Bucket } from '../buckets/bucket.ts'
import { marks } from '../catalog.ts'

/**
 * Removes the description first, because queries ignore a block without it, and the deletion mark last,
 * so that an interrupted removal is continued later.
 */
export async function removeBlock(bucket: Bucket, ulid: string): Promise<void> {
  const keys: string[] = []
  for await (const page of bucket.list(`${ulid}/`))
    appendAll(
      keys,
      page.map(({ key }) => key),
    )
  const [first, last] = [`${ulid}/meta.json`, `${ulid}/${marks.deletion}`]
  for (const key of [first, ...keys.filter((one) => one !== first && one !== last), last]) await bucket.remove(key)
}

/** Whether a direct request finds no description. A list is no proof: it may be old, or lack objects. Throws as the bucket does. */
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

/** Removes a block that was listed without a description, unless it has one. Returns whether it did. */
export async function removePartialBlock(bucket: Bucket, ulid: string): Promise<boolean> {
  if (!(await lacksDescription(bucket, ulid))) return false
  await removeBlock(bucket, ulid)
  return true
}
