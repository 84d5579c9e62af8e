// Decides which node scrapes a target or evaluates a rule group (an item), and why. The hash of an item selects a slot,
// and the table assigns each slot to a node. If that node cannot do the item, another one stands in.
//
// A local target, such as localhost:9100, is another program on each machine. No other machine scrapes it, because the
// samples of two machines would meet in one series. A stand-in only records that it is down.
import type { NodeId } from '../../src/model/ids.ts'
import { lacksKey, placementOf } from './item-versions.ts'
import { candidatesOf, preferring, type Absence, type NodeFacts } from './node-facts.ts'
import { standIn } from './plan-work.ts'
import { withFullKey, type WorkItem } from './work-item.ts'

/** All that ownership depends on. */
export type Assignment = Readonly<{
  /** The table's node for each slot. */
  slots: readonly NodeId[]
  /** All nodes in the order of the table, including those that have left. */
  nodes: readonly NodeFacts[]
  /** Whether a candidate runs a release that places targets by their full keys. All nodes must then do so. */
  usesFullKeys?: boolean
  /** Whether local targets are scraped only from their own machines. */
  pinsLocalTargets?: boolean
  /** Whether `ownerPreferringMachine` places the loopback targets that are not pinned. */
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
  const onMachine = nodesOnMachineOf(item, assignment.nodes)
  const scraper = onMachine.find((node) => candidates.includes(node) && !lacks(node, item))
  // An older node may leave the target to another one, which must then scrape it
  if (scraper?.isOlder === true) return ownerOfMovable(assignment, item)
  if (scraper !== undefined) return { node: scraper.number, reason: 'own-machine' }

  // Nothing is written during a restart, so that alerts stay as they are
  const awaited = preferring(onMachine, ({ absence }) => absence !== 'left')[0]!
  const mayReturnSoon = awaited.isOverdue !== true && !lacks(awaited, item)
  const { holders } = placementOf(candidates, item, false)
  const recorders = mayReturnSoon ? [] : holders.filter((node) => node.isOlder !== true && !lacks(node, item))

  const obstacle = obstacleOf(awaited, item)!
  return { node: recorders[0]?.number ?? 0, reason: 'unscraped', insteadOf: awaited.number, obstacle }
}

/**
 * The nodes on the machine that a local target means: the one that its `instance` names, or else that of the oldest
 * node which has or had the target. A node that replaces a drained one under the same name counts as the same machine.
 */
function nodesOnMachineOf(item: WorkItem, nodes: readonly NodeFacts[]): readonly NodeFacts[] {
  const namesakes = nodes.filter(({ name }) => name === item.machine)
  if (namesakes.length > 0) return namesakes

  const oldest = preferring(nodes, ({ missingTargets }) => missingTargets?.get(item.keyHash) !== 'unknown')[0]!
  return nodes.filter(({ name, host }) => name === oldest.name || host === oldest.host)
}

function ownerOfMovable(assignment: Assignment, item: WorkItem): Ownership {
  const isLoopback = item.machine !== undefined && item.local !== 'socket'
  return isLoopback && assignment.prefersMachines === true
    ? ownerPreferringMachine(assignment, item)
    : ownerBySlot(assignment, item)
}

function ownerBySlot({ slots, nodes, usesFullKeys = false }: Assignment, given: WorkItem): Ownership {
  const item = usesFullKeys ? withFullKey(given) : given
  // A shortcut for the usual case, because every node decides this for every target of the hive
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

  const node = choose(holders, item, slot, assigned)
  if (node === assigned) return { node, reason: 'assigned' }

  const replaced = nodes.find(({ number }) => number === assigned)
  const obstacle = replaced === undefined ? 'left' : (obstacleOf(replaced, item) ?? 'not-configured')
  return { node, reason: 'stand-in', insteadOf: assigned, obstacle }
}

/** Chooses among the candidates whose configurations have the item. */
function choose(holders: readonly NodeFacts[], item: WorkItem, slot: number, assigned: NodeId): NodeId {
  const hasOlderNodes = holders.some(({ isOlder }) => isOlder === true)
  const bestOf = (nodes: readonly NodeFacts[]): NodeId => {
    // If a job fails everywhere, each node continues with the targets that it knows
    const able = preferring(nodes, ({ failingJobs }) => !failingJobs.includes(item.job))
    // A slow node keeps a slot until the planner moves it
    if (able.some(({ number }) => number === assigned)) return assigned

    const quick = hasOlderNodes ? able : preferring(able, ({ isSlow }) => isSlow !== true)
    return standIn(
      slot,
      quick.map(({ number }) => number),
    )
  }

  // Inventories match the versions of a target, of which `missingTargets` knows nothing
  const knowing = holders.filter((node) => node.inventory !== null || !lacks(node, item))
  const best = bestOf(holders)
  if (knowing.some(({ number }) => number === best)) return best

  // An older node would not notice that it has to stand in
  return bestOf(knowing.filter(({ isOlder }) => isOlder !== true))
}

function lacks({ missingTargets }: NodeFacts, { keyHash }: WorkItem): boolean {
  return missingTargets?.has(keyHash) === true
}

function obstacleOf(node: NodeFacts, item: WorkItem): Obstacle | undefined {
  if (node.absence !== undefined) return node.absence
  if (node.isFull === true) return 'full'
  if (node.failingJobs.includes(item.job)) return 'job-failing'
  return lacks(node, item) ? 'not-discovered' : undefined
}

/**
 * A loopback target that is named after a node belongs to that node alone. Others stay with the hive's first node while
 * that can scrape them.
 */
function ownerPreferringMachine(assignment: Assignment, item: WorkItem): Ownership {
  const { nodes } = assignment
  const candidates = candidatesOf(nodes)
  const isNamesake = ({ name }: NodeFacts): boolean => name === item.machine
  if (nodes.some(isNamesake)) return { node: candidates.find(isNamesake)?.number ?? 0, reason: 'own-machine' }

  const first = nodes[0]!
  const hasItem = first.inventory?.keys.has(item.keyHash) !== false && !lacks(first, item)
  const isAble = candidates.includes(first) && hasItem && !first.failingJobs.includes(item.job)
  return isAble ? { node: first.number, reason: 'own-machine' } : ownerBySlot(assignment, item)
}

/** Whether the candidates have different keys for the item, because only some of them have loaded a change. */
export function hasDifferentKeys({ nodes, usesFullKeys }: Assignment, { nameHash, keyHash }: WorkItem): boolean {
  // Full keys also differ by options, which do not end the series
  return usesFullKeys !== true && candidatesOf(nodes).some((one) => lacksKey(one, nameHash, keyHash))
}
