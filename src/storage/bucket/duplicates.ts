// Finds superseded blocks of a bucket: those whose sources are all in another block with the same labels and
// resolution. Compaction leaves them behind for some days.
// Source: thanos pkg/block/fetcher.go, DefaultDeduplicateFilter.
//
// A block's sources are kept as sorted hashes of their ULIDs.
import { pushTo } from '../../core/base/multi-map.ts'
import type { HistoryBlock } from './blocks/description.ts'
import { isPatch } from './blocks/patches.ts'

/** The blocks that are not superseded, in their order. */
export function withoutDuplicates(blocks: readonly HistoryBlock[]): HistoryBlock[] {
  const superseded = new Set<HistoryBlock>()
  const groups = Map.groupBy(blocks, ({ labels, resolutionMs }) => `${resolutionMs} ${JSON.stringify(labels)}`)
  for (const group of groups.values()) {
    const largestFirst = group.toSorted((a, b) => b.sources.length - a.sources.length || (a.ulid < b.ulid ? -1 : 1))
    /** The blocks that stay. A block that covers another one has the first source of that block, too. */
    const blocksBySource = new Map<number, HistoryBlock[]>()
    for (const block of largestFirst) {
      const { sources } = block
      const candidates = sources.length > 0 ? blocksBySource.get(sources[0]!) : undefined
      if (candidates?.some((larger) => supersedes(larger, block))) {
        superseded.add(block)
        continue
      }
      for (const source of sources) pushTo(blocksBySource, source, block)
    }
  }
  return blocks.filter((block) => !superseded.has(block))
}

/**
 * A patch block (late samples, stored where Thanos does not look) supersedes only other patches. Otherwise Thanos would
 * lose the samples of the replaced block.
 */
function supersedes(larger: HistoryBlock, block: HistoryBlock): boolean {
  return hasAll(larger.sources, block.sources) && (isPatch(block.ulid) || !isPatch(larger.ulid))
}

/** Whether `superset` contains every number of `subset`; both are ascending. */
export function hasAll(superset: Float64Array, subset: Float64Array): boolean {
  let i = 0
  for (const source of subset) {
    while (i < superset.length && superset[i]! < source) i++
    if (superset[i] !== source) return false
  }
  return true
}
