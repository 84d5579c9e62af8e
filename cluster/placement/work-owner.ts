// Decides which node scrapes a target or evaluates a rule group (an item), and why. The hash of an item selects a slot,
// and the table assigns each slot to a node. If that node cannot do the item, another one stands in.
//
// A local target, such as localhost:9100, is pinned to one machine instead (local-targets.ts). If no node there can
// scrape it, another node records that it is down.
//
//   a local target, if `pinsLocalTargets`             ─▶ ownerOfPinned            only on its own machine
//   any other loopback target, if `prefersMachines`   ─▶ ownerPreferringMachine   the node that it names, or the first
//   all other items                                   ─▶ ownerBySlot
//
// A loopback target is not local if it gives the same samples on every machine. A target on a Unix socket is local.
//
// Candidates are the nodes that take work, and holders are the candidates whose configurations have the item. An older
// node runs a release up to 0.7. It decides by fewer facts, so the others must not expect it to act on the rest.
import type { LocalInstance } from '../../protocols/bus/cluster-table.ts'
import type { NodeId } from '../../src/model/ids.ts'
import { lacksKey, placementOf } from './item-versions.ts'
import { instanceHostOf, isNamedAfter, nodesOnMachineOf } from './local-targets.ts'
import { candidatesOf, lacks, preferring, type Absence, type NodeFacts } from './node-facts.ts'
import { standIn } from './plan-work.ts'
import { withFullKey, type WorkItem } from './work-item.ts'

/** All that ownership depends on. */
export type Assignment = Readonly<{
  /** The table's node for each slot. */
  slots: readonly NodeId[]
  /** All nodes in the order of the table, including those that have left. */
  nodes: readonly NodeFacts[]
  /** The table's records of the machines of local targets. */
  localInstances?: readonly LocalInstance[] | undefined
  /** Whether a candidate runs a release that places targets by their full keys. All nodes must then do so. */
  usesFullKeys?: boolean
  /** Whether local targets are scraped only from their own machines. */
  pinsLocalTargets?: boolean
  /** Whether loopback targets that are not pinned prefer the first node, as in a hive that runs NATS itself. */
  prefersMachines?: boolean
}>

/** Why a node does not do an item. */
export type Obstacle = Absence | 'not-configured' | 'not-discovered' | 'job-failing'

/**
 * `node` is 0 if no node does the item. The reasons:
 * - `assigned`: the table gives its slot to the node.
 * - `own-machine`: the target is on the node's machine.
 * - `stand-in`: the node of the slot cannot do it.
 * - `unscraped`: the node of a local target cannot scrape it, so the owner records `up` 0 without a request.
 */
export type Ownership = Readonly<
  | { node: NodeId; reason: 'assigned' | 'own-machine' }
  | { node: NodeId; reason: 'stand-in' | 'unscraped'; insteadOf: NodeId; obstacle: Obstacle }
>

/** All nodes with the same assignment get the same owner, even if their versions of the item differ. */
export function ownerOf(assignment: Assignment, item: WorkItem): Ownership {
  return isPinned(assignment, item) ? ownerOfPinned(assignment, item) : ownerOfMovable(assignment, item)
}

export function isPinned({ pinsLocalTargets }: Assignment, { local }: WorkItem): boolean {
  return pinsLocalTargets === true && local !== undefined
}

function ownerOfPinned(assignment: Assignment, item: WorkItem): Ownership {
  const candidates = candidatesOf(assignment.nodes)
  const onMachine = nodesOnMachineOf(assignment, item)
  const scraper = onMachine.find((node) => candidates.includes(node) && !lacks(node, item))
  // An older node does not pin targets. All nodes must then follow its rules, or each could leave the target to another
  if (scraper?.isOlder === true) return ownerOfMovable(assignment, item)
  if (scraper !== undefined) return { node: scraper.number, reason: 'own-machine' }

  const home = preferring(onMachine, ({ absence }) => absence !== 'left')[0]!
  const unscraped = { reason: 'unscraped', insteadOf: home.number, obstacle: obstacleOf(home, item)! } as const
  // Until the node is overdue, it may only be restarting. Nobody records `up` 0 then, so that alerts stay as they are
  if (home.isOverdue !== true && !lacks(home, item)) return { ...unscraped, node: 0 }

  const { holders } = placementOf(candidates, item, false)
  const recorder = holders.find((node) => node.isOlder !== true && !lacks(node, item))
  return { ...unscraped, node: recorder?.number ?? 0 }
}

function ownerOfMovable(assignment: Assignment, item: WorkItem): Ownership {
  // Only targets on loopback or on a Unix socket have an `instance` here
  const isLoopback = item.instance !== undefined && item.local !== 'socket'
  return isLoopback && assignment.prefersMachines === true
    ? ownerPreferringMachine(assignment, item)
    : ownerBySlot(assignment, item)
}

function ownerBySlot({ slots, nodes, usesFullKeys = false }: Assignment, given: WorkItem): Ownership {
  const item = usesFullKeys ? withFullKey(given) : given
  // A shortcut for the usual case, because every node decides this for every target of the hive: the node of the slot
  // is able, and there are no inventories, which nodes exchange only while their configurations differ.
  const usual = nodes.find(({ number }) => number === slots[item.keyHash % slots.length])
  if (
    usual !== undefined &&
    obstacleOf(usual, item) === undefined &&
    nodes.every(({ inventory }) => inventory === null)
  )
    return { node: usual.number, reason: 'assigned' }

  const { holders, key } = placementOf(candidatesOf(nodes), item, usesFullKeys)
  const slot = key % slots.length
  const assigned = slots[slot]!

  const node = chooseHolder(holders, item, slot, assigned)
  if (node === assigned) return { node, reason: 'assigned' }

  const replaced = nodes.find(({ number }) => number === assigned)
  const obstacle = replaced === undefined ? 'left' : (obstacleOf(replaced, item) ?? 'not-configured')
  return { node, reason: 'stand-in', insteadOf: assigned, obstacle }
}

/** The node of the slot if it is able to do the item, or else a stand-in. */
function chooseHolder(holders: readonly NodeFacts[], item: WorkItem, slot: number, assigned: NodeId): NodeId {
  const hasOlderNodes = holders.some(({ isOlder }) => isOlder === true)
  const bestOf = (nodes: readonly NodeFacts[]): NodeId => {
    // If a job fails everywhere, each node continues with the targets that it knows
    const able = preferring(nodes, ({ failingJobs }) => !failingJobs.includes(item.job))
    // A slow node keeps a slot until the planner moves it
    if (numbersOf(able).includes(assigned)) return assigned

    const quick = hasOlderNodes ? able : preferring(able, ({ isSlow }) => isSlow !== true)
    return standIn(slot, numbersOf(quick))
  }

  // The first choice ignores who has discovered the target, so that it equals the choice of older nodes
  const firstChoice = bestOf(holders)
  // A holder with an inventory is known to have the target, if perhaps with other labels
  const knowing = holders.filter((node) => node.inventory !== null || !lacks(node, item))
  if (numbersOf(knowing).includes(firstChoice)) return firstChoice

  // An older node would not notice that it has to stand in
  return bestOf(knowing.filter(({ isOlder }) => isOlder !== true))
}

function numbersOf(nodes: readonly NodeFacts[]): NodeId[] {
  return nodes.map(({ number }) => number)
}

function obstacleOf(node: NodeFacts, item: WorkItem): Obstacle | undefined {
  if (node.absence !== undefined) return node.absence
  if (node.isFull === true) return 'full'
  if (node.failingJobs.includes(item.job)) return 'job-failing'
  return lacks(node, item) ? 'not-discovered' : undefined
}

/**
 * Places a loopback target as older nodes do. If it is named after a node, it belongs to that node alone. Otherwise it
 * stays with the hive's first node while that can scrape it.
 */
function ownerPreferringMachine(assignment: Assignment, item: WorkItem): Ownership {
  const { nodes } = assignment
  const candidates = candidatesOf(nodes)
  const isNamesake = ({ name }: NodeFacts): boolean => name === instanceHostOf(item)
  if (nodes.some(isNamesake)) return { node: candidates.find(isNamesake)?.number ?? 0, reason: 'own-machine' }

  const first = nodes[0]!
  // A node without an inventory is assumed to have the same configuration
  const hasItem = first.inventory?.keys.has(item.keyHash) !== false && !lacks(first, item)
  const isAble = candidates.includes(first) && hasItem && !first.failingJobs.includes(item.job)
  return isAble ? { node: first.number, reason: 'own-machine' } : ownerBySlot(assignment, item)
}

/** Whether the candidates have different keys for the item, because only some of them have loaded a change. */
export function hasDifferentKeys({ nodes, usesFullKeys }: Assignment, { nameHash, keyHash }: WorkItem): boolean {
  // Full keys also differ by options, which do not end the series
  return usesFullKeys !== true && candidatesOf(nodes).some((one) => lacksKey(one, nameHash, keyHash))
}

/**
 * Those of a node's targets that no other member knows, and that would therefore vanish with the node, without `up` 0.
 * Targets that are named after the node are left out, because they are meant to end with it.
 */
export function soleTargets({ nodes }: Assignment, own: NodeId, targets: readonly WorkItem[]): WorkItem[] {
  const node = nodes.find(({ number }) => number === own)!
  const others = nodes.filter((other) => other !== node && other.absence !== 'left')
  if (others.length === 0) return []

  const isUnknownTo = (other: NodeFacts, target: WorkItem): boolean =>
    lacks(other, target) || other.inventory?.names.has(target.nameHash!) === false
  return targets.filter((target) => others.every((other) => isUnknownTo(other, target)) && !isNamedAfter(target, node))
}
