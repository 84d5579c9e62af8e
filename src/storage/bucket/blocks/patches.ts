// Patch blocks add samples to a time for which the bucket already has a block, such as late or backfilled ones. Thanos'
// compactor halts when it finds overlapping blocks, so they lie in promhive/patches/, where it does not look, until
// they are merged into the other block. Their names identify them, so all other code addresses them like any block.
import type { Bucket } from '../clients/bucket.ts'

const patchDirectory = 'promhive/patches/'
/** Takes the place of the first random letters of a ULID. */
const patchMarker = 'PATCHED0'
/** A ULID begins with this many letters for its time. The random letters follow. */
const timeLetters = 10

/** @param key a block's name, or the key of one of its files. */
export function isPatch(key: string): boolean {
  return key.startsWith(patchMarker, timeLetters)
}

/** Turns a ULID into the name of a patch block. */
export function patchUlid(ulid: string): string {
  return ulid.slice(0, timeLetters) + patchMarker + ulid.slice(timeLetters + patchMarker.length)
}

/**
 * Wraps a bucket so that callers use the keys of patch blocks without promhive/patches/. In a listing, patch blocks
 * still come after all other blocks.
 */
export function withPatches(bucket: Bucket): Bucket {
  const storedKey = (key: string): string => (isPatch(key) ? patchDirectory + key : key)
  return {
    get name() {
      return bucket.name
    },
    async *list(prefix, signal) {
      for await (const page of bucket.list(storedKey(prefix), signal))
        yield page.map((object) =>
          object.key.startsWith(patchDirectory) ? { ...object, key: object.key.slice(patchDirectory.length) } : object,
        )
    },
    get: (key, range, signal) => bucket.get(storedKey(key), range, signal),
    put: (key, source, signal) => bucket.put(storedKey(key), source, signal),
    remove: (key) => bucket.remove(storedKey(key)),
    close: () => bucket.close(),
  }
}
