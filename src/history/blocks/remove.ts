import { appendAll } from '../../base/append-all.ts'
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
