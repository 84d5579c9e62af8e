// Decides which machine a local target means. `localhost:9100` is another program on each machine, and the samples of
// two machines must not meet in one series. The first of these rules that applies gives the target's home node:
//
//   1. the node that its label `instance` names, as in instance="second:9100"
//   2. the node that the table records for the target's labels, because it scraped these series first
//   3. the node that the table records for its `instance`, if that is a member and has the target
//   4. the oldest member that has the target
//
// Without rule 2, series would change machines whenever a node is drained, or gets a new configuration before another.
// Rule 3 keeps a target on its machine when its job is renamed or it gets a new label. A job that only another machine
// has falls through to rule 4, and is scraped there.
//
// The table's field `localInstances` holds the records for rules 2 and 3. Each has a node and a hash: of all labels for
// rule 2, or of `instance` alone for rule 3.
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

  const home = recordedNode(hive, target.labelsHash) ?? homeOfUnrecorded(hive, target)
  return hive.nodes.filter((node) => isOnMachineOf(home, node))
}

function isOnMachineOf(home: NodeFacts, node: NodeFacts): boolean {
  // A replacement that joins from another address before the drain gets its number appended to the name
  const isReplacement = home.absence === 'left' && node.name === `${home.name}-${node.number}`
  return node.name === home.name || node.host === home.host || isReplacement
}

/** Applies rules 3 and 4. `preferring` filters the nodes, unless none would remain. */
function homeOfUnrecorded(hive: Hive, target: WorkItem): NodeFacts {
  const members = preferring(hive.nodes, ({ absence }) => absence !== 'left')
  // A node whose discovery fails may have the target without knowing it
  const holders = preferring(members, (node) => !lacks(node, target) || node.failingJobs.includes(target.job))
  const nodeOfInstance = recordedNode(hive, instanceHashOf(target))
  return preferring(holders, (node) => nodeOfInstance !== undefined && isOnMachineOf(nodeOfInstance, node))[0]!
}

/**
 * How firmly a target belongs to a node's machine.
 * - `bound`: by rule 1 or 2, and so even while the node lacks the target.
 * - `preferred`: by rule 3, and so only while the node has the target.
 */
export type Affinity = 'bound' | 'preferred' | 'none'

export function affinityOf(hive: Hive, target: WorkItem, node: NodeFacts): Affinity {
  if (isNamedAfter(target, node)) return 'bound'

  const bound = recordedNode(hive, target.labelsHash)
  const home = bound ?? recordedNode(hive, instanceHashOf(target))
  if (home === undefined || !isOnMachineOf(home, node)) return 'none'
  return home === bound ? 'bound' : 'preferred'
}

function recordedNode({ nodes, localInstances = [] }: Hive, hash: number | undefined): NodeFacts | undefined {
  const record = localInstances.find((one) => one.hash === hash)
  return nodes.find(({ number }) => number === record?.node)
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
 * The records after a node has added its own; null if nothing changes.
 * @param known the node's local targets that are not named after a node.
 * @param scraped those of them that it scrapes.
 */
export function recordsAfter(
  hive: Hive,
  node: NodeId,
  known: readonly WorkItem[],
  scraped: readonly WorkItem[],
): readonly LocalInstance[] | null {
  const reclaimedHashes = targetsToReclaim(hive, node, known, scraped).map(({ labelsHash }) => labelsHash!)
  const labelsHashes = scraped.map(({ labelsHash }) => labelsHash!)

  // An `instance` is recorded only for targets that all members have. Otherwise a job of this machine alone would, by
  // rule 3, draw the common jobs with that `instance` here. A node of a release up to 0.7 (`isOlder`) may be scraping
  // a common job without a record, so no `instance` is recorded while such a node is a member.
  const members = hive.nodes.filter(({ absence }) => absence !== 'left')
  const common = scraped.filter((target) => members.every((one) => one.isOlder !== true && !lacks(one, target)))

  const records = (hive.localInstances ?? []).filter(({ hash }) => !reclaimedHashes.includes(hash))
  return withRecords(records, node, [...reclaimedHashes, ...labelsHashes, ...common.map(instanceHashOf)])
}

/**
 * The targets that a node takes back from another machine: their `instance` is recorded for this node's machine, but
 * the node scrapes nothing under that `instance` any more. This happens if another node loads a renamed job long before
 * this one. The job then goes to that node by rule 4, and this node's machine would stay unwatched.
 */
function targetsToReclaim(
  hive: Hive,
  node: NodeId,
  known: readonly WorkItem[],
  scraped: readonly WorkItem[],
): WorkItem[] {
  const own = hive.nodes.find(({ number }) => number === node)!
  const isInstanceHere = (target: WorkItem): boolean => {
    const nodeOfInstance = recordedNode(hive, instanceHashOf(target))
    return nodeOfInstance !== undefined && isOnMachineOf(nodeOfInstance, own)
  }

  const scrapedInstances = new Set(scraped.map(instanceHashOf))
  return known
    .filter((target) => isInstanceHere(target) && !scrapedInstances.has(instanceHashOf(target)))
    .filter((target) => !nodesOnMachineOf(hive, target).includes(own))
}

/**
 * Records a node for those hashes that have no record yet. Returns null if there is nothing to add, or no room.
 * Records outlast their targets, which other nodes may still have. They are dropped only to make room.
 */
export function withRecords(
  records: readonly LocalInstance[],
  node: NodeId,
  hashes: readonly number[],
): readonly LocalInstance[] | null {
  const scraped = new Set(hashes)
  const recorded = new Set(records.map(({ hash }) => hash))
  const added = [...scraped].filter((hash) => !recorded.has(hash)).map((hash) => ({ hash, node }))

  const hasRoom = records.length + added.length <= localInstancesMax
  const kept = hasRoom ? records : records.filter((one) => one.node !== node || scraped.has(one.hash))
  const next = [...kept, ...added].slice(0, localInstancesMax)
  return next.length > kept.length ? next : null
}

const instanceHashOf = ({ instance = '' }: WorkItem): number => hashOf(instance)
const withoutPort = (address: string): string => address.replace(/:\d+$/, '')
