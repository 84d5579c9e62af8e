// Lists the label names or values of several blocks. Every variable of a dashboard requests such a list, each shard has
// its own blocks, and most of these have the same texts. Blocks never change, so the merged list is cached.
import { threadCaches } from '../../../core/base/memory/thread-caches.ts'
import { compareText } from '../../../core/model/labels.ts'
import { matchersKey, selectorsOrAll } from '../../../core/model/matcher.ts'
import type { CompiledMatcher } from '../../../core/model/matching.ts'
import type { BlockReader } from './reader.ts'

/** The series whose labels are listed. An empty list of selectors means all series of the blocks. */
export type ListedSeries = Readonly<{
  blocks: readonly BlockReader[]
  selectors: readonly (readonly CompiledMatcher[])[]
}>

const listCache = new Map<string, readonly string[]>()
/** Memory of a text in a list, besides its characters. */
const textBytes = 32
/** In place of a label's name: the list has the names of labels, and not the values of one. */
const namesOfLabels = null

/** Sorted and distinct. */
export function namesInBlocks(series: ListedSeries): readonly string[] {
  return mergedList(namesOfLabels, series, (block, matchers) => block.labelNames(matchers))
}

/**
 * Sorted and distinct.
 * @param onCount gets the number of a block's values before they are read, if it is known, and the number of all values
 * so far after each block. It may throw.
 */
export function valuesInBlocks(
  name: string,
  series: ListedSeries,
  onCount?: (values: number) => void,
): readonly string[] {
  const read = (block: BlockReader, matchers: readonly CompiledMatcher[]): string[] => {
    if (matchers.length === 0 && !block.isDamaged) onCount?.(block.index.table.valueCount(name))
    return block.labelValues(name, matchers)
  }
  return mergedList(name, series, read, onCount)
}

/** @param name the label whose values are listed, or `namesOfLabels`. */
function mergedList(
  name: string | null,
  { blocks, selectors }: ListedSeries,
  read: (block: BlockReader, matchers: readonly CompiledMatcher[]) => readonly string[],
  onCount?: (texts: number) => void,
): readonly string[] {
  if (blocks.length === 0) return []
  const key = JSON.stringify([name, blocks.map(({ id }) => id), selectors.map(matchersKey)])
  const cached = listCache.get(key)
  if (cached !== undefined) return cached

  const found = new Set<string>()
  for (const block of blocks) {
    for (const matchers of selectorsOrAll(selectors)) {
      for (const text of read(block, matchers)) found.add(text)
      onCount?.(found.size)
    }
  }
  // The new texts of each block are in order, so the sort only has to merge these runs
  const list = [...found].sort(compareText)

  // A damaged block leaves out what it cannot read, so such a list is not cached
  if (blocks.some(({ isDamaged }) => isDamaged)) return list
  const bytes = list.reduce((sum, text) => sum + textBytes + text.length, 0)
  // Stores the list in `listCache`, within the thread's budget for caches, and returns it
  return threadCaches.selections.keep(listCache, key, list, bytes)
}
