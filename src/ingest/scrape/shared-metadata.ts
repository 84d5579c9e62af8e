// Gives targets with the same metadata the same list of it, so that a request handles that list only once.
import type { FamilyMetadata } from './series-cache.ts'
import type { StoredNames } from './stored-names.ts'

/** The number of different lists that are kept. Most servers have fewer kinds of targets. */
const listsMax = 256
/** The oldest first. The garbage collector may take the lists, because requests for them are rare. */
const lists = new Map<string, WeakRef<readonly FamilyMetadata[]>>()

/**
 * @param digest identifies the result of `read`. Targets choose their metadata, so it must resist collisions.
 * @param storedNames renames families as metric relabelling has renamed their series; null without rules.
 */
export function sharedMetadata(
  digest: string,
  storedNames: StoredNames | null,
  read: () => readonly FamilyMetadata[],
): readonly FamilyMetadata[] {
  const key = storedNames === null ? digest : digest + storedNames.digest()
  const known = lists.get(key)?.deref()
  if (known !== undefined) return known

  const families = storedNames?.apply(read()) ?? read()
  lists.set(key, new WeakRef(families))
  if (lists.size > listsMax) lists.delete(lists.keys().next().value!)
  return families
}
