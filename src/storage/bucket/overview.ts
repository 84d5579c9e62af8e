// Summary of a bucket by server and resolution, for the status page.
import type { HistoryGroup } from '../../../protocols/http/history-responses.ts'
import { labelsKey, labelsToObject, printLabels, type Labels } from '../../core/model/labels.ts'
import { storedLabelsOf, type HistoryBlock } from './blocks/description.ts'
import type { Catalog, CatalogEntry } from './catalog.ts'
import { isPatch } from './blocks/patches.ts'

/** Groups of the blocks that queries read: this server's first, then by labels and resolution. */
export function groupsOf({ entries, blocks }: Pick<Catalog, 'entries' | 'blocks'>, ownLabels: Labels): HistoryGroup[] {
  const read = new Set(blocks)
  const own = labelsKey(ownLabels)
  // The keys sort in that order, and begin with 0 for this server
  const groups = Map.groupBy(
    entries.filter(({ block }) => read.has(block)),
    ({ block }) =>
      `${labelsKey(block.labels) === own ? 0 : 1} ${printLabels(block.labels)} ${String(block.resolutionMs).padStart(9, '0')}`,
  )
  return [...groups].sort(([a], [b]) => (a < b ? -1 : 1)).map(([key, group]) => groupOf(group, key.startsWith('0')))
}

/** @param group by start. */
function groupOf(group: readonly CatalogEntry[], isOwn: boolean): HistoryGroup {
  const { labels, resolutionMs, minTime: startMs } = group[0]!.block
  const gaps: HistoryGroup['gaps'][number][] = []
  let endMs = startMs
  for (const { block } of group) {
    if (block.minTime > endMs) gaps.push({ startMs: endMs, endMs: block.minTime })
    endMs = Math.max(endMs, block.maxTime)
  }
  const bytes = group.reduce((sum, entry) => sum + entry.bytes, 0)
  return { labels: labelsToObject(labels), isOwn, resolutionMs, startMs, endMs, blocks: group.length, bytes, gaps }
}

/**
 * A message for each overlap of two blocks with the same labels and resolution, at which Thanos' compactor would halt.
 * @param blocks sorted by start.
 */
export function overlaps(blocks: readonly HistoryBlock[]): string[] {
  // Patch blocks, which add late samples to another block, overlap on purpose, and Thanos does not see them
  const visible = blocks.filter(({ ulid }) => !isPatch(ulid))
  const groups = Map.groupBy(visible, (block) => `${block.resolutionMs} ${printLabels(storedLabelsOf(block))}`)
  return [...groups.values()].flatMap((group) => {
    let last = group[0]!
    return group.slice(1).flatMap((block) => {
      const before = last
      if (block.maxTime > last.maxTime) last = block
      return block.minTime < before.maxTime ? [`${block.ulid} and ${before.ulid} have samples of the same time`] : []
    })
  })
}
