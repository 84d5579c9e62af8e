// Computes the key by which imports and the list of restored blocks identify a block.
//
// A block's name is not unique enough, because all servers name their blocks after their time ranges. Neither are the
// compaction sources in its meta.json, because all parts of a split block have the same ones.
//
// A block that is rewritten, such as in another encoding, keeps the key of its original. It stores that key in a hint,
// which is a tag in meta.json, and lists the original as its parent.
import type { BlockMeta } from './meta.ts'
import { ulidFrom } from './ulid.ts'

const hintPrefix = 'original-key-'

/** A hash of the block's name, times and size, unless a hint has the key of its original. */
export function blockKey({ ulid, minTime, maxTime, stats, compaction }: BlockMeta): string {
  const hint = compaction.hints.find((text) => text.startsWith(hintPrefix))
  // A copy under a new name is another block. It has the same hints, but no parents
  if (hint !== undefined && compaction.parents.length > 0) return hint.slice(hintPrefix.length)
  return ulidFrom(maxTime, `${minTime} ${ulid} ${stats.numSeries} ${stats.numSamples}`)
}

/** The hints of a block that replaces this one and keeps its key. */
export function hintsWithKey(meta: BlockMeta): string[] {
  const others = meta.compaction.hints.filter((hint) => !hint.startsWith(hintPrefix))
  return [...others, hintPrefix + blockKey(meta)].sort()
}
