// Decides which node scrapes a target or evaluates a rule group (an item), and why. The hash of an item selects a slot,
// and the table assigns each slot to a node. If that node cannot do the item, another one stands in.
import type { NodeId } from '../../src/model/ids.ts'
import { labelValue, type Labels } from '../../src/model/labels.ts'
import { isLoopbackUrl, isProbeUrl } from '../../src/model/net/url.ts'
import { lacksKey, placementOf } from './item-versions.ts'
import { candidatesOf, preferring, type Absence, type NodeFacts } from './node-facts.ts'
import { hashOf, mixed, standIn } from './plan-work.ts'

/** Something that one node does for the whole hive. */
export type WorkItem = Readonly<{
  /**
   * Selects the slot. A target's key is its URL and labels. Options such as the interval are left out, so that a change
   * to them does not move the target away from the node that knows its series.
   */
  keyHash: number
  /** Of a target: the hash of its full key, which adds the options. Releases up to 0.3 select the slot by it. */
  fullKeyHash?: number
  /** Identifies the item across configurations; null if every node can do it, whatever its configuration. */
  nameHash: number | null
  /** The scrape job of a target; otherwise ''. */
  job: string
  /** Whether two nodes must not do it at the same time. */
  isExclusive: boolean
  /** Of a loopback target, which is another program on each machine: the host in its label `instance`. */
  machine?: string
}>

export function targetItem(
  job: string,
  { url, labels, key }: Readonly<{ url: string; labels: Labels; key: string }>,
): WorkItem {
  // The address is usually in both the URL and `instance`, and text that occurs twice cancels out in the low bits of
  // FNV-1a
  const keyHash = mixed(hashOf([url, ...labels].join('\xff')))
  const item = { keyHash, fullKeyHash: hashOf(key), nameHash: hashOf(`${job}\xff${url}`), job, isExclusive: false }
  // A probe, such as one by a local blackbox exporter, reports on another host, so it is not tied to a machine
  return isLoopbackUrl(url) && !isProbeUrl(url)
    ? { ...item, machine: labelValue(labels, 'instance').replace(/:\d+$/, '') }
    : item
}

/** The item as releases up to 0.3 place it. */
export function withFullKey(item: WorkItem): WorkItem {
  return { ...item, keyHash: item.fullKeyHash ?? item.keyHash }
}

/**
 * Groups are identified by the base name of their file, because nodes may keep their files in different directories.
 */
export function groupItem({ file, name }: Readonly<{ file: string; name: string }>): WorkItem {
  const hash = hashOf(`${file.slice(file.lastIndexOf('/') + 1)};${name}`)
  return { keyHash: hash, nameHash: hash, job: '', isExclusive: true }
}

/** A task that does not depend on the configuration. */
export function taskItem(name: string): WorkItem {
  return { keyHash: hashOf(name), nameHash: null, job: '', isExclusive: false }
}

/** All that ownership depends on. */
export type Assignment = Readonly<{
  /** The table's node for each slot. */
  slots: readonly NodeId[]
  /** All nodes in the order of the table, including those that have left. */
  nodes: readonly NodeFacts[]
  /** Whether a candidate runs a release that places targets by their full keys. All nodes must then do so. */
  usesFullKeys?: boolean
  /** Whether loopback targets stay on their machines. */
  pinsLoopback?: boolean
}>

/** Why a node does not do an item. */
export type Obstacle = Absence | 'not-configured' | 'job-failing'

/** `node` is 0 if no node can do the item. */
export type Ownership = Readonly<
  | { node: NodeId; reason: 'assigned' | 'own-machine' }
  | { node: NodeId; reason: 'stand-in'; insteadOf: NodeId; obstacle: Obstacle }
>

/** All nodes with the same assignment get the same owner, even if their versions of the item differ. */
export function ownerOf(assignment: Assignment, item: WorkItem): Ownership {
  const isPinned = assignment.pinsLoopback === true && item.machine !== undefined
  return isPinned ? ownerPreferringMachine(assignment, item) : ownerBySlot(assignment, item)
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

  // If a job fails everywhere, each node continues with the targets that it knows
  const able = preferring(holders, ({ failingJobs }) => !failingJobs.includes(item.job)).map(({ number }) => number)
  const node = able.includes(assigned) ? assigned : standIn(slot, able)
  if (node === assigned) return { node, reason: 'assigned' }

  const replaced = nodes.find(({ number }) => number === assigned)
  const obstacle = replaced === undefined ? 'left' : (obstacleOf(replaced, item) ?? 'not-configured')
  return { node, reason: 'stand-in', insteadOf: assigned, obstacle }
}

function obstacleOf(node: NodeFacts, item: WorkItem): Obstacle | undefined {
  if (node.absence !== undefined) return node.absence
  if (node.isFull === true) return 'full'
  return node.failingJobs.includes(item.job) ? 'job-failing' : undefined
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
  const hasItem = first.inventory?.keys.has(item.keyHash) !== false
  const isAble = candidates.includes(first) && hasItem && !first.failingJobs.includes(item.job)
  return isAble ? { node: first.number, reason: 'own-machine' } : ownerBySlot(assignment, item)
}

/** Whether the candidates have different keys for the item, because only some of them have loaded a change. */
export function hasDifferentKeys({ nodes, usesFullKeys }: Assignment, { nameHash, keyHash }: WorkItem): boolean {
  // Full keys also differ by options, which do not end the series
  return usesFullKeys !== true && candidatesOf(nodes).some((one) => lacksKey(one, nameHash, keyHash))
}
