// Finds superseded blocks of a bucket: those whose sources are all in another block with the same labels and
// resolution. Compaction leaves them behind for some days.
// Source: thanos pkg/block/fetcher.go, DefaultDeduplicateFilter.
//
// A block's sources are the uploaded blocks from which it was merged, as sorted hashes of their ULIDs.
import type { HistoryBlock } from './blocks/description.ts'
import { isPatch } from './blocks/patches.ts'

/** The blocks that are not superseded, in their order. */
export function withoutDuplicates(blocks: readonly HistoryBlock[]): HistoryBlock[] {
  const dropped = new Set<HistoryBlock>()
  const groups = Map.groupBy(blocks, ({ labels, resolutionMs }) => `${resolutionMs} ${JSON.stringify(labels)}`)
  for (const group of groups.values()) {
    const largestFirst = group.toSorted((a, b) => b.sources.length - a.sources.length || (a.ulid < b.ulid ? -1 : 1))
    /** Blocks by source. A block that covers another one has the first source of that block, too. */
    const having = new Map<number, HistoryBlock[]>()
    for (const block of largestFirst) {
      const { sources } = block
      if (sources.length > 0 && (having.get(sources[0]!) ?? []).some((larger) => supersedes(larger, block))) {
        dropped.add(block)
        continue
      }
      for (const source of sources) {
        const others = having.get(source)
        if (others === undefined) having.set(source, [block])
        else others.push(block)
      }
    }
  }
  return blocks.filter((block) => !dropped.has(block))
}

/**
 * A patch block (late samples, stored where Thanos does not look) supersedes only other patches. Otherwise Thanos would
 * lose the samples of the replaced block.
 */
function supersedes(larger: HistoryBlock, block: HistoryBlock): boolean {
  return hasAll(larger.sources, block.sources) && (isPatch(block.ulid) || !isPatch(larger.ulid))
}

/** Whether `all` contains every number of `some`; both are ascending. */
export function hasAll(all: Float64Array, some: Float64Array): boolean {
  let i = 0
  for (const one of some) {
    while (i < all.length && all[i]! < one) i++
    if (all[i] !== one) return false
  }
  return true
}
