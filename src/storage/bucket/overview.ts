// Summary of a bucket by server and resolution, for the status page.
import type { HistoryGroup } from '../../../protocols/http/history-responses.ts'
import { labelsKey, labelsToObject, printLabels, type Labels } from '../../core/model/labels.ts'
import { storedLabelsOf, type HistoryBlock } from './blocks/description.ts'
import type { Catalog, CatalogEntry } from './catalog.ts'
import { isPatch } from './blocks/patches.ts'

/** Groups of the blocks that queries read: this server's first, then by labels and resolution. */
export function groupsOf({ entries, blocks }: Pick<Catalog, 'entries' | 'blocks'>, ownLabels: Labels): HistoryGroup[] {
  const queried = new Set(blocks)
  const ownKey = labelsKey(ownLabels)
  const isOwn = ({ block }: CatalogEntry): boolean => labelsKey(block.labels) === ownKey
  const sortKey = (entry: CatalogEntry): string => {
    const { labels, resolutionMs } = entry.block
    const paddedResolution = String(resolutionMs).padStart(9, '0')
    return `${isOwn(entry) ? 0 : 1} ${printLabels(labels)} ${paddedResolution}`
  }

  const queriedEntries = entries.filter(({ block }) => queried.has(block))
  const groups = [...Map.groupBy(queriedEntries, sortKey)].sort(([a], [b]) => (a < b ? -1 : 1))
  return groups.map(([, group]) => groupOf(group, isOwn(group[0]!)))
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

  const messages: string[] = []
  for (const group of groups.values()) {
    let latestEnding = group[0]!
    for (const block of group.slice(1)) {
      if (block.minTime < latestEnding.maxTime)
        messages.push(`${block.ulid} and ${latestEnding.ulid} have samples of the same time`)
      if (block.maxTime > latestEnding.maxTime) latestEnding = block
    }
  }
  return messages
}
