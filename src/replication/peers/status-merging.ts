// Merges the targets and rule groups that the nodes report (request-everyone.ts), so that each appears once.
import { targetKey } from '../../web/api/prometheus/target-selection.ts'
import { compareText, labelsKey } from '../../core/model/labels.ts'
import type { ActiveTarget, RuleGroupStatus, TargetCount } from '../../../protocols/bus/status.ts'

/** One list from each node. */
export type NodeLists<Item> = readonly (readonly Item[])[]

/** While a target moves to another node, two nodes have it: the most recent scrape is used. */
export function mergeTargets(lists: NodeLists<ActiveTarget>): ActiveTarget[] {
  const targets = newestOfEachKey(lists.flat(), targetKey, ({ lastScrapeMs }) => lastScrapeMs)
  return targets.sort((a, b) => compareText(a.scrapePool, b.scrapePool) || compareText(a.scrapeUrl, b.scrapeUrl))
}

/**
 * A target that moves between nodes may be on both. So nodes leave it out of their sums and report it singly, with
 * `moving`. Only the newest report of each such target counts.
 */
export function mergeTargetCounts(lists: NodeLists<TargetCount>): TargetCount[] {
  const counts = lists.flat()
  const sums = counts.filter(({ moving }) => !moving)
  const movingTargets = newestOfEachKey(
    counts.filter(({ moving }) => moving),
    ({ moving }) => moving!.key,
    ({ moving }) => moving!.lastScrapeMs,
  )
  return sums.concat(movingTargets)
}

/** Several nodes may report the same rule group: the most recent evaluation is used. */
export function mergeRuleGroups(lists: NodeLists<RuleGroupStatus>): RuleGroupStatus[] {
  const newest = newestOfEachKey(
    lists.flatMap(withKeys),
    ({ key }) => key,
    ({ group }) => group.lastEvaluationMs,
  )
  const groups = newest.map(({ group }) => group)
  return groups.sort((a, b) => compareText(a.file, b.file) || compareText(a.name, b.name))
}

/**
 * Adds keys that are the same on all nodes. Directories may differ, so a key has only the names of file and group, and
 * a counter for equal names. Files with the same name are in the same order on all nodes.
 */
function withKeys(groups: readonly RuleGroupStatus[]): { key: string; group: RuleGroupStatus }[] {
  const countByName = new Map<string, number>()
  return groups.map((group) => {
    const fileName = group.file.slice(group.file.lastIndexOf('/') + 1)
    const name = labelsKey([fileName, group.name])
    const occurrence = countByName.get(name) ?? 0
    countByName.set(name, occurrence + 1)
    return { key: `${name}\xff${occurrence}`, group }
  })
}

/** Keeps the newest item for each key. */
function newestOfEachKey<T>(items: readonly T[], keyOf: (item: T) => string, timeOf: (item: T) => number): T[] {
  const newestByKey = new Map<string, T>()
  for (const item of items) {
    const key = keyOf(item)
    const previous = newestByKey.get(key)
    if (previous === undefined || timeOf(item) > timeOf(previous)) newestByKey.set(key, item)
  }
  return [...newestByKey.values()]
}
