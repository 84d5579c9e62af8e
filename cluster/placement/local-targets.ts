// Decides which machine a local target means. `localhost:9100` is another program on each machine, and the samples of
// two machines must not meet in one series. The first of these rules that applies gives the target's home node:
//
//   1. the node that its label `instance` names, as in instance="second:9100"
//   2. the node that the table records for this `instance`, because it scraped it first
//   3. the oldest member that has the target
//
// Without the record, a target would change machines whenever a node is drained, or gets a new configuration before
// another. It is kept by `instance` and not by target, so that a renamed job or a new label stays on its machine too.
import type { LocalInstance } from '../../protocols/bus/cluster-table.ts'
import type { NodeId } from '../../src/model/ids.ts'
import { lacks, preferring, type NodeFacts } from './node-facts.ts'
import { hashOf } from './plan-work.ts'
import type { WorkItem } from './work-item.ts'

/** Keeps the table small. */
export const localInstancesMax = 1_000

type Hive = Readonly<{ nodes: readonly NodeFacts[]; localInstances?: readonly LocalInstance[] | undefined }>

/** The nodes on the target's machine, oldest first. A node that replaces another under the same name is among them. */
export function nodesOnMachineOf(hive: Hive, target: WorkItem): readonly NodeFacts[] {
  const namesakes = hive.nodes.filter((node) => isNamedAfter(target, node))
  if (namesakes.length > 0) return namesakes

  const home = recordedHomeOf(hive, target) ?? oldestWith(hive.nodes, target)
  return hive.nodes.filter(({ name, host }) => name === home.name || host === home.host)
}

/** Whether a node is the target's home by rule 1 or 2, and so remains that even while it lacks the target. */
export function isBoundTo(hive: Hive, target: WorkItem, node: NodeFacts): boolean {
  return isNamedAfter(target, node) || recordedHomeOf(hive, target)?.name === node.name
}

function recordedHomeOf({ nodes, localInstances = [] }: Hive, target: WorkItem): NodeFacts | undefined {
  const hash = instanceHashOf(target)
  const record = localInstances.find((one) => one.hash === hash)
  return nodes.find(({ number }) => number === record?.node)
}

function oldestWith(nodes: readonly NodeFacts[], target: WorkItem): NodeFacts {
  const members = preferring(nodes, ({ absence }) => absence !== 'left')
  // A node whose discovery fails may have the target without knowing it
  return preferring(members, (node) => !lacks(node, target) || node.failingJobs.includes(target.job))[0]!
}

/** With external NATS, the default name of a node has a port, which `instance` need not repeat. */
export function isNamedAfter(target: WorkItem, { name }: Readonly<{ name: string }>): boolean {
  const host = instanceHostOf(target)
  return host !== undefined && (host === name || host === withoutPort(name))
}

export function instanceHostOf({ instance }: WorkItem): string | undefined {
  return instance === undefined ? undefined : withoutPort(instance)
}

/**
 * Records a node for those of its targets that have no record yet. Returns null if there is nothing to add, or no room.
 * Records outlast their targets, which other nodes may still have. They are dropped only to make room.
 */
export function withLocalInstances(
  records: readonly LocalInstance[],
  node: NodeId,
  targets: readonly WorkItem[],
): readonly LocalInstance[] | null {
  const scraped = new Set(targets.map(instanceHashOf))
  const recorded = new Set(records.map(({ hash }) => hash))
  const added = [...scraped].filter((hash) => !recorded.has(hash)).map((hash) => ({ hash, node }))

  const hasRoom = records.length + added.length <= localInstancesMax
  const kept = hasRoom ? records : records.filter((one) => one.node !== node || scraped.has(one.hash))
  const next = [...kept, ...added].slice(0, localInstancesMax)
  return next.length > kept.length ? next : null
}

const instanceHashOf = ({ instance = '' }: WorkItem): number => hashOf(instance)
const withoutPort = (address: string): string => address.replace(/:\d+$/, '')
