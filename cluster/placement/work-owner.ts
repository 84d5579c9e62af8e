// Decides which node scrapes a target or evaluates a rule group (an item), and why. There are three rules:
//
//   by slot      The usual rule. The hash of the item's key selects a slot, and the table assigns each slot to a node.
//                If that node cannot do the item, another one stands in.
//   pinned       For a local target, such as localhost:9100, whose address means another program on each machine, and
//                for one with the label `__promhive_node__`. Only one machine may scrape it (local-targets.ts), as
//                configured there. While no node works on that machine, another node records `up` 0.
//   first node   For loopback targets that are not pinned, such as the embedded Pushgateway, in a hive that runs NATS
//                itself. They stay with the hive's first node.
//
// Candidates are the nodes that take work, and holders are the candidates whose configurations have the item. A node
// `lacks` a target if its service discovery has not found that target. A node's `inventory` lists its items, and is
// known only while the configurations of the nodes differ.
//
// Each node decides for itself, so all must get the same result.
import type { NodeId } from '../../src/core/model/ids.ts'
import { lacksKey, placementOf } from './item-versions.ts'
import { instanceHostOf, isMember, machineOfTarget, namesNode, type Machines } from './local-targets.ts'
import { candidatesOf, lacks, preferring, type Absence, type NodeFacts } from './node-facts.ts'
import { standIn } from './plan-work.ts'
import { isLoopback, type WorkItem } from './work-item.ts'

/** All that ownership depends on. */
export type Assignment = Machines &
  Readonly<{
    /** The table's node for each slot. */
    slots: readonly NodeId[]
    /** Whether the rule "pinned" is in use for local targets. */
    pinsLocalTargets?: boolean
    /** Whether the rule "first node" is in use. */
    prefersFirstNode?: boolean
  }>

/** Why a node does not do an item. */
export type Obstacle = Absence | 'not-configured' | 'not-discovered' | 'job-failing'

/** Node numbers begin at 1. */
export const nobody: NodeId = 0

/**
 * `node` is `nobody` if no node does the item. The reasons:
 * - `assigned`: the table gives its slot to the node.
 * - `own-machine`: the target is on the node's machine.
 * - `stand-in`: the node of the slot cannot do it.
 * - `unscraped`: no node works on the machine of a local target, so the owner records `up` 0 without a request.
 * - `unknown-machine`: likewise, because no node has the name of the target's machine.
 */
export type Ownership = Readonly<
  | { node: NodeId; reason: 'assigned' | 'own-machine' }
  | { node: NodeId; reason: 'unknown-machine' }
  | { node: NodeId; reason: 'stand-in' | 'unscraped'; insteadOf: NodeId; obstacle: Obstacle }
>

/** All nodes with the same assignment get the same owner, even if they know a target under different labels. */
export function ownerOf(assignment: Assignment, item: WorkItem): Ownership {
  return isPinned(assignment, item) ? ownerOfPinned(assignment, item) : ownerOfUnpinned(assignment, item)
}

export function isPinned({ pinsLocalTargets }: Assignment, { local, nodeLabel }: WorkItem): boolean {
  return nodeLabel !== undefined || (pinsLocalTargets === true && local !== undefined)
}

function ownerOfPinned(assignment: Assignment, target: WorkItem): Ownership {
  const candidates = candidatesOf(assignment.nodes)
  const onMachine = machineOfTarget(assignment, target).nodes
  if (onMachine.length === 0) return { node: chooseDownRecorder(target, candidates), reason: 'unknown-machine' }

  // A node in a minority keeps the targets of its machine, which no other node can scrape
  const working = onMachine.filter((node) => candidates.includes(node) || node.absence === 'minority')
  // If all working nodes on the machine lack the target, one owns it anyway, and so nobody records `up` 0. An edit may
  // have reached only some nodes so far, which is not an outage
  const [owner] = preferring(working, (node) => !lacks(node, target))
  if (owner === undefined) return ownerOfUnscraped(target, onMachine, candidates)
  return { node: owner.number, reason: 'own-machine' }
}

/** Chooses the node that records `up` 0 for a pinned target on whose machine no node works. */
function ownerOfUnscraped(
  target: WorkItem,
  onMachine: readonly NodeFacts[],
  candidates: readonly NodeFacts[],
): Ownership {
  const home = onMachine.find(isMember) ?? onMachine[0]!
  const unscraped = { reason: 'unscraped', insteadOf: home.number, obstacle: obstacleOf(home, target)! } as const

  // Nothing is recorded during a restart, so that alerts stay as they are
  return { ...unscraped, node: home.isLongAbsent === true ? chooseDownRecorder(target, candidates) : nobody }
}

/** The first candidate that knows a pinned target, and so can record `up` 0 for it. */
function chooseDownRecorder(target: WorkItem, candidates: readonly NodeFacts[]): NodeId {
  const { holders } = placementOf(candidates, target)
  const recorder = holders.find((node) => !lacks(node, target))
  return recorder?.number ?? nobody
}

function ownerOfUnpinned(assignment: Assignment, item: WorkItem): Ownership {
  return assignment.prefersFirstNode === true && isLoopback(item)
    ? ownerPreferringFirstNode(assignment, item)
    : ownerBySlot(assignment, item)
}

/**
 * A target whose label `instance` names a node belongs to that node alone. Any other target stays with the hive's first
 * node while that node can scrape it.
 */
function ownerPreferringFirstNode(assignment: Assignment, target: WorkItem): Ownership {
  const { nodes } = assignment
  const candidates = candidatesOf(nodes)
  const isNamed = ({ name }: NodeFacts): boolean => name === instanceHostOf(target)
  if (nodes.some(isNamed)) return { node: candidates.find(isNamed)?.number ?? nobody, reason: 'own-machine' }

  const firstNode = nodes[0]!
  const isConfigured = firstNode.inventory === null || firstNode.inventory.keys.has(target.keyHash)
  const knowsTarget = isConfigured && !lacks(firstNode, target)
  const canScrape = candidates.includes(firstNode) && knowsTarget && !firstNode.failingJobs.includes(target.job)
  return canScrape ? { node: firstNode.number, reason: 'own-machine' } : ownerBySlot(assignment, target)
}

function ownerBySlot({ slots, nodes }: Assignment, item: WorkItem): Ownership {
  // A shortcut for the usual case, because every node decides this for every target of the hive
  const areConfiguredAlike = nodes.every(({ inventory }) => inventory === null)
  const slotNodeNumber = slots[item.keyHash % slots.length]
  const slotNode = nodes.find(({ number }) => number === slotNodeNumber)
  if (areConfiguredAlike && slotNode !== undefined && obstacleOf(slotNode, item) === undefined)
    return { node: slotNode.number, reason: 'assigned' }

  // The holders may know a target under different keys. `key` is the one by which all of them select its slot.
  const { holders, key } = placementOf(candidatesOf(nodes), item)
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
  const chooseAmong = (nodes: readonly NodeFacts[]): NodeId => {
    // If the job fails everywhere, `preferring` keeps all nodes, and each continues with the targets that it knows
    const ableNodes = preferring(nodes, ({ failingJobs }) => !failingJobs.includes(item.job))
    // The node of the slot keeps the item even if it is slow, until the planner moves the slot
    if (numbersOf(ableNodes).includes(assigned)) return assigned

    const fastNodes = preferring(ableNodes, ({ isSlow }) => isSlow !== true)
    return standIn(slot, numbersOf(fastNodes))
  }

  // Only nodes that have a target know who lacks it. So that they agree with the others where possible, they choose
  // again only if the chosen holder lacks the target.
  const firstChoice = chooseAmong(holders)
  // A holder with an inventory is known to have the target, though perhaps with other labels
  const holdersThatKnowTarget = holders.filter((node) => node.inventory !== null || !lacks(node, item))
  if (numbersOf(holdersThatKnowTarget).includes(firstChoice)) return firstChoice
  return chooseAmong(holdersThatKnowTarget)
}

function numbersOf(nodes: readonly NodeFacts[]): NodeId[] {
  return nodes.map(({ number }) => number)
}

/** Why a node cannot do an item; undefined if nothing is known against it. */
function obstacleOf(node: NodeFacts, item: WorkItem): Obstacle | undefined {
  if (node.absence !== undefined) return node.absence
  if (node.isFull === true) return 'full'
  if (node.failingJobs.includes(item.job)) return 'job-failing'
  return lacks(node, item) ? 'not-discovered' : undefined
}

/** Whether the candidates have different keys for the item, because only some of them have loaded a change. */
export function hasDifferentKeys({ nodes }: Assignment, { nameHash, keyHash }: WorkItem): boolean {
  return candidatesOf(nodes).some((candidate) => lacksKey(candidate, nameHash, keyHash))
}

/**
 * The targets of a node that no other member knows, and that would therefore vanish with the node, without `up` 0.
 * Targets that name the node are left out, because they are meant to end with it.
 */
export function soleTargets(assignment: Assignment, localNumber: NodeId, targets: readonly WorkItem[]): WorkItem[] {
  const { nodes } = assignment
  const node = nodes.find(({ number }) => number === localNumber)!
  const others = nodes.filter((other) => other !== node && isMember(other))
  if (others.length === 0) return []

  const isUnknownTo = (other: NodeFacts, target: WorkItem): boolean => {
    const isNotConfigured = other.inventory !== null && !other.inventory.names.has(target.nameHash!)
    return isNotConfigured || lacks(other, target)
  }
  return targets.filter(
    (target) => others.every((other) => isUnknownTo(other, target)) && !namesNode(assignment, target, node),
  )
}
