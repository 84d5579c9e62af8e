// Decides from which machine a local target is scraped. `localhost:9100` is a different program on each machine, and
// the samples of two machines must not mix in one series. So each target belongs to the machine of one node, which the
// first rule that applies chooses:
//
//   1. the node that the target's label `__promhive_node__` names
//   2. the node that its `instance` names, as in instance="second:9100"
//   3. the node that the table records for its labels, or else for its `instance` (local-records.ts)
//   4. the oldest member, which then records itself in the table
//
// The rules ignore which nodes have the target in their configuration, because a job that one node has loaded before
// the others looks the same as a job that only this node is meant to have.
import type { LocalInstance, NamedOwner } from '../../protocols/bus/cluster-table.ts'
import { preferring, type NodeFacts } from './node-facts.ts'
import { hashOf } from './plan-work.ts'
import type { WorkItem } from './work-item.ts'

/** All that the machine of a target depends on. */
export type Machines = Readonly<{
  /** All nodes in the order of the table, including those that have left. */
  nodes: readonly NodeFacts[]
  /** From the table: the machines to which local targets are pinned. */
  localInstances?: readonly LocalInstance[] | undefined
  /** From the table: the records of a backup whose nodes have not joined yet. */
  awaitedOwners?: readonly NamedOwner[] | undefined
}>

/** What a target says about its machine. */
export type LocalTarget = Pick<WorkItem, 'job' | 'instance' | 'labelsHash' | 'nodeLabel'>

export type TargetMachine = Readonly<{
  /** `label` is rule 1, `instance` rule 2, and `hive` rule 3 or 4, which `promhive cluster assign` can override. */
  chosenBy: 'label' | 'instance' | 'hive'
  /** The name of its node. */
  name: string
  /** The nodes on the machine, and the replacement of its node if that was drained. Empty if no node has the name. */
  nodes: readonly NodeFacts[]
}>

type NodeNames = Pick<NodeFacts, 'name' | 'formerNames' | 'absence'>
type NodePlace = Pick<NodeFacts, 'number' | 'name' | 'host' | 'absence'>

export function machineOfTarget(hive: Machines, target: LocalTarget): TargetMachine {
  const { nodes } = hive

  // Rule 1
  if (target.nodeLabel !== undefined) return machineOfLabel(nodes, target.nodeLabel)

  // Rule 2
  const namedNodes = nodes.filter((node) => isNamedAfter(target, node))
  if (namedNodes.length > 0) return { chosenBy: 'instance', name: namedNodes[0]!.name, nodes: namedNodes }

  // Rule 3
  const recorded = recordedMachine(hive, target.labelsHash) ?? recordedMachine(hive, instanceHashOf(target))
  if (recorded !== undefined) return recorded

  // Rule 2 for a node of a backup that has not joined yet
  const awaited = hive.awaitedOwners?.find((owner) => isNamedAfter(target, owner))
  if (awaited !== undefined) return awaitedMachine(awaited)

  // Rule 4. If all nodes have left, the oldest of those is taken
  const [oldest] = preferring(nodes, isMember)
  return machineOfNode(nodes, oldest!)
}

function machineOfLabel(nodes: readonly NodeFacts[], label: string): TargetMachine {
  const named = nodeNamed(nodes, label)
  if (named === undefined) return { chosenBy: 'label', name: label, nodes: [] }

  const neighbours = nodes.filter((node) => node !== named && isOnMachineOf(named, node))
  return { chosenBy: 'label', name: named.name, nodes: [named, ...neighbours] }
}

function recordedMachine(
  { nodes, localInstances, awaitedOwners }: Machines,
  hash: number | undefined,
): TargetMachine | undefined {
  if (hash === undefined) return undefined

  const record = localInstances?.find((candidate) => candidate.hash === hash)
  const home = nodes.find(({ number }) => number === record?.node)
  if (home !== undefined) return machineOfNode(nodes, home)

  const awaited = awaitedOwners?.find(({ hashes }) => hashes.includes(hash))
  return awaited && awaitedMachine(awaited)
}

function awaitedMachine({ name }: NamedOwner): TargetMachine {
  return { chosenBy: 'hive', name, nodes: [] }
}

function machineOfNode(nodes: readonly NodeFacts[], home: NodeFacts): TargetMachine {
  return { chosenBy: 'hive', name: home.name, nodes: nodes.filter((node) => isOnMachineOf(home, node)) }
}

/**
 * The node that a value of `__promhive_node__` means. A member wins over a drained node, and a current name over a
 * former one.
 */
export function nodeNamed<Node extends NodeNames>(nodes: readonly Node[], label: string): Node | undefined {
  const matchesLabel = (name: string): boolean => name === label || withoutPort(name) === label
  const findAmong = (candidates: readonly Node[]): Node | undefined =>
    candidates.find(({ name }) => name === label) ??
    candidates.find(({ name }) => withoutPort(name) === label) ??
    candidates.find(({ formerNames = [] }) => formerNames.some(matchesLabel))
  return findAmong(nodes.filter(isMember)) ?? findAmong(nodes)
}

/** False only for a drained node. One that is down is still a member. */
export function isMember({ absence }: Pick<NodeFacts, 'absence'>): boolean {
  return absence !== 'left'
}

/** Whether `node` has the name or host of `home`, or has replaced `home` after a drain. */
export function isOnMachineOf(home: NodePlace, node: NodePlace): boolean {
  if (node.name === home.name || node.host === home.host) return true
  return !isMember(home) && replaces(node, home)
}

/**
 * Whether `node` is the replacement of `old`. A node that joins with the name of a member, from another address, gets
 * its number appended to that name.
 */
export function replaces(node: Pick<NodeFacts, 'name' | 'number'>, old: Pick<NodeFacts, 'name'>): boolean {
  return node.name === `${old.name}-${node.number}`
}

/** Whether the target itself names this node, by rule 1 or 2. */
export function namesNode(hive: Machines, target: LocalTarget, node: NodeFacts): boolean {
  const { nodeLabel } = target
  return nodeLabel === undefined ? isNamedAfter(target, node) : nodeNamed(hive.nodes, nodeLabel) === node
}

/**
 * Whether a target's `instance` names this node. With external NATS, the default name of a node has a port, which
 * `instance` need not repeat.
 */
export function isNamedAfter(target: Pick<WorkItem, 'instance'>, { name }: Readonly<{ name: string }>): boolean {
  const host = instanceHostOf(target)
  return host !== undefined && (host === name || host === withoutPort(name))
}

export function instanceHostOf({ instance }: Pick<WorkItem, 'instance'>): string | undefined {
  return instance === undefined ? undefined : withoutPort(instance)
}

export const instanceHashOf = ({ instance = '' }: Pick<WorkItem, 'instance'>): number => hashOf(instance)
const withoutPort = (address: string): string => address.replace(/:\d+$/, '')
