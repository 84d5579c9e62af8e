// The mount point of a disk that is not mounted looks like an empty bucket. Queries would lack its samples without a
// warning, and new blocks would be hidden by the next mount. So a directory that had blocks and is now empty counts as
// unavailable.
import { PromhiveError } from '../../../core/base/errors.ts'
import type { Bucket } from './bucket.ts'

/** @param hadBlocks whether the last list of this bucket had blocks that were not marked for deletion. */
export function withMountCheck(bucket: Bucket, hadBlocks: () => boolean): Bucket {
  let isUnmounted = false
  const throwIfUnmounted = (): void => {
    if (!isUnmounted) return
    const advice = 'Mount its disk, or create any file in it if it was emptied on purpose'
    throw new PromhiveError(
      'UNAVAILABLE',
      `cannot use ${bucket.name}: the directory had blocks, and is empty now. ${advice}`,
    )
  }
  return {
    get name() {
      return bucket.name
    },
    async *list(prefix, signal) {
      let isEmpty = true
      for await (const page of bucket.list(prefix, signal)) {
        // Promhive's own records do not count: a server may have written one before it noticed the missing disk
        isEmpty &&= page.every(({ key }) => key.startsWith('promhive/'))
        yield page
      }
      const isWholeBucket = prefix === ''
      const isDirectory = !bucket.name.includes('://')
      if (isWholeBucket) isUnmounted = isEmpty && isDirectory && hadBlocks()
      throwIfUnmounted()
    },
    get: (key, range, signal) => bucket.get(key, range, signal),
    async put(key, source, signal) {
      throwIfUnmounted()
      await bucket.put(key, source, signal)
    },
    remove: (key) => bucket.remove(key),
    close: () => bucket.close(),
  }
}
