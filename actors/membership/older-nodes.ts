// Shares work with older nodes during an upgrade. Releases up to 0.3 place targets by their full keys. Nodes of 0.1
// also have no inventories, and share work only with nodes that send the same checksum of the configuration.
import type { Inventory } from '../../cluster/placement/node-facts.ts'
import { groupItem, targetItem, type WorkItem } from '../../cluster/placement/work-item.ts'
import type { Bus } from '../../cluster/ports.ts'
import { channels, statusSubject, type Channel } from '../../protocols/bus/control.ts'
import type { Heartbeat, SentHeartbeat } from '../../protocols/bus/heartbeat.ts'
import { requestPieces } from '../../cluster/messaging.ts'
import type { NodeId } from '../../src/model/ids.ts'
import type { Liveness } from './liveness.ts'
import { viewDeadlineMs } from './timers.ts'
import type { OwnWork } from './work-share.ts'

/** Adds the fields that an older release omits. `epoch` and `disk` stay missing, as for a process that is starting. */
export function currentHeartbeat(sent: SentHeartbeat): Heartbeat {
  const defaults = { checksum: sent.configuration, trustedMs: 0, firsts: [], revision: 0 }
  return { ...defaults, ...sent, ...(sent.checksum === undefined && { sharesByChecksum: true }) }
}

/**
 * Whether the sender knows of a node that joined at this revision. Early builds of 0.1 send no revision, and count as
 * knowing, so that the new node does not wait for them.
 */
export function knowsOfJoin({ revision }: Heartbeat, joinedRevision: number): boolean {
  return revision === 0 || revision >= joinedRevision
}

/** Whether the sender takes work, and places targets by their full keys. */
export function usesFullKeys(heartbeat: Heartbeat | undefined): boolean {
  return heartbeat !== undefined && heartbeat.checksum !== '' && heartbeat.placesByLabels === undefined
}

/** Whether the sender runs a release up to 0.7, and so takes equal configurations for equal targets. */
export function assumesEqualTargets(heartbeat: Heartbeat | undefined): boolean {
  return heartbeat !== undefined && heartbeat.targets === undefined
}

export function sharesByChecksum(heartbeat: Heartbeat | undefined): boolean {
  return heartbeat !== undefined && 'sharesByChecksum' in heartbeat
}

/** For this node's heartbeats: the checksum of an older node, if one takes work. */
export function checksumForOlder(
  own: string,
  candidates: readonly NodeId[],
  liveness: Liveness,
): Pick<SentHeartbeat, 'configuration'> {
  const older = candidates.map((node) => liveness.latestOf(node)).find(sharesByChecksum)
  return { configuration: older === undefined || own === '' ? own : older.checksum }
}

/**
 * After a reload, an older node does all work until the others send its new checksum. In that case, this function
 * assigns all work to the older node, and returns true. The caller then takes its own work back, which pauses its rule
 * groups for one handover, so that they do not run on both nodes.
 * @param before the node's checksum before this heartbeat.
 */
export function yieldsToOlder(
  heartbeat: Heartbeat,
  before: string | undefined,
  work: OwnWork,
  slots: readonly NodeId[],
): boolean {
  if (!sharesByChecksum(heartbeat) || [before, ''].includes(heartbeat.checksum)) return false
  work.update({ slots, nodes: [{ number: heartbeat.number, name: '', host: '', inventory: null, failingJobs: [] }] })
  return true
}

/**
 * Builds an inventory from an older node's status pages; null if it equals `before`. The pages list only the work that
 * the node currently runs, and other nodes must not take that work.
 */
export async function inventoryOfOlder(
  bus: Bus,
  node: NodeId,
  before: Inventory | null,
): Promise<Readonly<{ checksum: null; inventory: Inventory }> | null> {
  const names = new Map<number, readonly number[]>()
  const add = <Q, T>(channel: Channel<Q | null, readonly T[]>, itemOf: (one: T) => WorkItem): Promise<void> =>
    requestPieces(bus, statusSubject(node, channel), null, viewDeadlineMs, (piece) => {
      for (const one of piece) names.set(itemOf(one).nameHash!, [])
    })
  await add(channels.ruleGroups, groupItem)
  await add(channels.activeTargets, ({ scrapePool, scrapeUrl }) =>
    targetItem(scrapePool, { url: scrapeUrl, labels: [], key: '' }),
  )
  const isUnchanged = before?.names.size === names.size && names.keys().every((hash) => before.names.has(hash))
  return isUnchanged ? null : { checksum: null, inventory: { names, keys: new Set() } }
}
