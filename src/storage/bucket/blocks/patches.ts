// Patch blocks add samples to a time for which the bucket already has a block, such as late or backfilled ones. Thanos'
// compactor halts when it finds overlapping blocks, so they lie in promhive/patches/, where it does not look, until
// they are merged into the other block. Their names identify them, so all other code addresses them like any block.
import type { Bucket } from '../clients/bucket.ts'

const directory = 'promhive/patches/'
/** Takes the place of the first random letters of a ULID. */
const mark = 'PATCHED0'

/** The first 10 letters of a ULID are its time. @param key a block's name, or the key of one of its files. */
export function isPatch(key: string): boolean {
  return key.startsWith(mark, 10)
}

/** Turns a ULID into the name of a patch block. */
export function patchUlid(ulid: string): string {
  return ulid.slice(0, 10) + mark + ulid.slice(10 + mark.length)
}

/** Wraps a bucket, so that the keys of patch blocks lack their directory. Lists have them after all other blocks. */
export function withPatches(bucket: Bucket): Bucket {
  const stored = (key: string): string => (isPatch(key) ? directory + key : key)
  return {
    get name() {
      return bucket.name
    },
    async *list(prefix, signal) {
      for await (const page of bucket.list(stored(prefix), signal))
        yield page.map((one) =>
          one.key.startsWith(directory) ? { ...one, key: one.key.slice(directory.length) } : one,
        )
    },
    get: (key, range, signal) => bucket.get(stored(key), range, signal),
    put: (key, source, signal) => bucket.put(stored(key), source, signal),
    remove: (key) => bucket.remove(stored(key)),
    close: () => bucket.close(),
  }
}
