// Decides which machine a local target means. `localhost:9100` is another program on each machine, and the samples of
// two machines must not meet in one series. So each value of the label `instance` has one machine:
//
//   1. that of the node that it names, as in instance="second:9100"
//   2. or else that of the node that the table records for it
//   3. or else that of the oldest member, which then records itself
//
// Only `promhive cluster assign` changes a record. The rules ignore which nodes have the target, because a job that one
// node has loaded early cannot be told from a job that only this node is meant to have.
//
// Release 0.8 recorded a machine for each set of labels. These records are still valid, and come before rule 2.
import type { LocalInstance } from '../../protocols/bus/cluster-table.ts'
import type { NodeId } from '../../src/core/model/ids.ts'
import { preferring, type NodeFacts } from './node-facts.ts'
import { hashOf } from './plan-work.ts'
import type { WorkItem } from './work-item.ts'

/** Keeps the table small. */
export const localInstancesMax = 1_000

type Records = readonly LocalInstance[]
type Hive = Readonly<{ nodes: readonly NodeFacts[]; localInstances?: Records | undefined }>

/** The nodes on the target's machine, oldest first. A node that replaces another under the same name is among them. */
export function nodesOnMachineOf({ nodes, localInstances = [] }: Hive, target: WorkItem): readonly NodeFacts[] {
  const namesakes = nodes.filter((node) => isNamedAfter(target, node))
  if (namesakes.length > 0) return namesakes

  const recordOf = (hash: number | undefined) => localInstances.find((one) => one.hash === hash)
  const record = recordOf(target.labelsHash) ?? recordOf(instanceHashOf(target))
  const oldestMember = preferring(nodes, ({ absence }) => absence !== 'left')[0]!
  const home = nodes.find(({ number }) => number === record?.node) ?? oldestMember
  return nodes.filter((node) => isOnMachineOf(home, node))
}

function isOnMachineOf(home: NodeFacts, node: NodeFacts): boolean {
  return node.name === home.name || node.host === home.host || (home.absence === 'left' && replaces(node, home))
}

/** A replacement that joins from another address before the drain gets its number appended to the name. */
export function replaces(node: Pick<NodeFacts, 'name' | 'number'>, old: Pick<NodeFacts, 'name'>): boolean {
  return node.name === `${old.name}-${node.number}`
}

/** With external NATS, the default name of a node has a port, which `instance` need not repeat. */
export function isNamedAfter(target: Pick<WorkItem, 'instance'>, { name }: Readonly<{ name: string }>): boolean {
  const host = instanceHostOf(target)
  return host !== undefined && (host === name || host === withoutPort(name))
}

export function instanceHostOf({ instance }: Pick<WorkItem, 'instance'>): string | undefined {
  return instance === undefined ? undefined : withoutPort(instance)
}

/**
 * Records a node for those of its targets that have no record yet. Returns null if there is nothing to add, or no room.
 * Records outlast their targets, which other nodes may still have. They are dropped only to make room.
 * @param recordsLabels whether to add the records that release 0.8 needs, too.
 */
export function withScraped(
  records: Records,
  node: NodeId,
  scraped: readonly WorkItem[],
  { recordsLabels }: Readonly<{ recordsLabels: boolean }>,
): Records | null {
  const inUse = new Set(scraped.flatMap((target) => [instanceHashOf(target), target.labelsHash!]))
  const wanted = recordsLabels ? inUse : new Set(scraped.map(instanceHashOf))
  const added = [...wanted.difference(new Set(records.map(({ hash }) => hash)))].map((hash) => ({ hash, node }))

  const hasRoom = records.length + added.length <= localInstancesMax
  const kept = hasRoom ? records : records.filter((one) => one.node !== node || inUse.has(one.hash))
  const fitting = added.slice(0, Math.max(0, localInstancesMax - kept.length))
  return fitting.length > 0 ? [...kept, ...fitting] : null
}

/** Gives instances to a node. `known` targets with these instances may have records of release 0.8, which follow. */
export function withAssigned(
  records: Records,
  node: NodeId,
  instances: readonly string[],
  known: readonly WorkItem[],
): Records {
  const hashes = new Set(instances.map((instance) => instanceHashOf({ instance })))
  const labelsHashes = new Set(known.filter((one) => hashes.has(instanceHashOf(one))).map((one) => one.labelsHash))

  const others = records
    .filter(({ hash }) => !hashes.has(hash))
    .map((record) => (labelsHashes.has(record.hash) ? { ...record, node } : record))
  return [...others, ...Array.from(hashes, (hash) => ({ hash, node }))]
}

const instanceHashOf = ({ instance = '' }: Pick<WorkItem, 'instance'>): number => hashOf(instance)
const withoutPort = (address: string): string => address.replace(/:\d+$/, '')
