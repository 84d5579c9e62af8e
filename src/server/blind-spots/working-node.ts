// Collects from the hive's membership and the scrape pools what the check for lost targets needs.
import type { Membership } from '../../../actors/membership/membership.ts'
import type { ScrapeManager } from '../../../actors/scrape-pool/manager.ts'
import { targetItem } from '../../../cluster/placement/work-item.ts'
import { nodeOf } from '../../../protocols/bus/cluster-table.ts'
import type { WorkingNode } from '../../alerting/blind-spots/lost-targets.ts'
import type { NodeId } from '../../core/model/ids.ts'

/** Null while this node takes no work. */
export function workingNodeOf(membership: Membership, scrapes: Pick<ScrapeManager, 'lastScrapes'>): WorkingNode | null {
  const { table, number, soleTargets } = membership
  if (soleTargets === undefined) return null

  const soleKeys = new Set(soleTargets.map(({ keyHash }) => keyHash))
  // Most nodes have no such target, and need not hash all that they scrape
  const candidates = soleKeys.size === 0 ? [] : [...scrapes.lastScrapes()]
  return {
    name: nodeOf(table, number)!.name,
    number,
    soleTargets: candidates
      .filter(({ job, target }) => soleKeys.has(targetItem(job, target).keyHash))
      .map(({ target }) => target.labels),
    scrapedTargets: () => Array.from(scrapes.lastScrapes(), ({ target }) => target.labels),
    takesWork: (node) => membership.takesWork(node as NodeId),
  }
}
