// Decides which node scrapes a target or evaluates a rule group. The table assigns each slot to a node. If that node
// cannot do an item, because it is down, lacks the item in its configuration or fails to discover its job, another node
// stands in.
//
// Each item has a key, whose hash selects its slot, and a name. A target's key is its URL and labels, and its name is
// its job and URL. While a change of labels is rolled out, nodes know one target under different keys (its versions).
// They then match the versions by name in each other's inventories, so that all choose the same owner.
import type { NodeId } from '../../src/model/ids.ts'
import { labelValue, type Labels } from '../../src/model/labels.ts'
import { isLoopbackUrl, isProbeUrl } from '../../src/model/net/url.ts'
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

/** The items of one node. */
export type Inventory = Readonly<{
  /**
   * The key hashes for each name hash. There are several if targets of a job share a URL, and none if the node does not
   * report keys.
   */
  names: ReadonlyMap<number, readonly number[]>
  /** All key hashes. */
  keys: ReadonlySet<number>
}>

/** A node that takes work. */
export type Candidate = Readonly<{
  number: NodeId
  /** Null if it is assumed to have all items, as it does while all nodes have the same configuration. */
  inventory: Inventory | null
  /** Jobs of which it may not know or reach all targets, or that it leaves to others because of its backlog. */
  failingJobs: readonly string[]
}>

/** All that ownership depends on: the table's node for each slot, and the candidates in the order of their numbers. */
export type Assignment = Readonly<{
  slots: readonly NodeId[]
  candidates: readonly Candidate[]
  /** Whether a candidate runs a release that places targets by their full keys. All nodes must then do so. */
  usesFullKeys?: boolean
  /** All nodes, the oldest first, if loopback targets stay on their machines. */
  machines?: readonly Readonly<{ number: NodeId; name: string }>[] | undefined
}>

/**
 * All nodes with the same assignment get the same result, even if their versions of the item differ. 0 if no candidate
 * has the item.
 */
export function ownerOf({ slots, candidates, usesFullKeys, machines }: Assignment, item: WorkItem): NodeId {
  const local = machines === undefined || item.machine === undefined ? null : localOwner(machines, candidates, item)
  if (local !== null) return local

  const { keyHash, nameHash, job } = usesFullKeys === true ? withFullKey(item) : item
  // The usual case, without allocations: every node decides this for every target of the hive
  if (candidates.every(isUnrestricted)) {
    const assigned = slots[keyHash % slots.length]!
    if (candidates.some(({ number }) => number === assigned)) return assigned
  }

  // Narrow the candidates down: to those with the item's name, then with a version of it, then with a working job
  const named = candidates.filter(
    ({ inventory }) => nameHash === null || inventory === null || inventory.names.has(nameHash),
  )
  // All nodes must use the same version's key, or two could leave a changed target to each other. Releases up to 0.3
  // know only the last key of each name.
  const { holders, key } =
    usesFullKeys === true
      ? { holders: named, key: named.map((one) => keysOf(one, nameHash).at(-1)).find((last) => last !== undefined) }
      : placementOf(named, item)

  const discovering = holders.filter(({ failingJobs }) => !failingJobs.includes(job))
  // If discovery fails everywhere, each node continues with the targets that it knows
  const able = (discovering.length > 0 ? discovering : holders).map(({ number }) => number)
  const slot = (key ?? keyHash) % slots.length
  return able.includes(slots[slot]!) ? slots[slot]! : standIn(slot, able)
}

/**
 * A loopback target that is named after a node belongs to that node alone: any other would store the wrong machine's
 * samples. Other loopback targets stay with the hive's oldest node, whose configuration first had them, while that node
 * can scrape them. Null if the usual rules apply.
 */
function localOwner(
  machines: NonNullable<Assignment['machines']>,
  candidates: readonly Candidate[],
  item: WorkItem,
): NodeId | null {
  const namesakes = machines.filter(({ name }) => name === item.machine)
  if (namesakes.length > 0)
    return candidates.find(({ number }) => namesakes.some((node) => node.number === number))?.number ?? 0

  const first = candidates.find(({ number }) => number === machines[0]!.number)
  const hasItem = first !== undefined && first.inventory?.keys.has(item.keyHash) !== false
  return hasItem && !first.failingJobs.includes(item.job) ? first.number : null
}

/**
 * Chooses the key that selects an item's slot, and returns it with the candidates that have a version of the item (the
 * holders). A key that no candidate lacks belongs to an unchanged target. The other keys of the name are taken for
 * versions of one target, and the version of the first candidate wins.
 * For example, node 1 has the keys A and B for a name, and node 2 has A and C. A is placed by itself, and both B and C
 * are placed by B.
 * @param named the candidates that have the item's name.
 */
function placementOf(
  named: readonly Candidate[],
  { nameHash, keyHash }: WorkItem,
): { holders: readonly Candidate[]; key: number } {
  const isChanged = (key: number): boolean => named.some((one) => lacksKey(one, nameHash, key))
  if (!isChanged(keyHash)) return { holders: named, key: keyHash }

  const versions = named.map((one) => keysOf(one, nameHash).find(isChanged))
  const key = versions.find((version) => version !== undefined)
  // No inventory has this version yet, so the first key that any candidate reports for the name selects the slot
  if (key === undefined) return { holders: named, key: named.flatMap((one) => keysOf(one, nameHash)[0] ?? [])[0]! }
  // A candidate that reports no keys is assumed to have the item
  return { holders: named.filter((one, i) => versions[i] !== undefined || keysOf(one, nameHash).length === 0), key }
}

/** Whether the candidates have different keys for the item, because only some of them have loaded a change. */
export function hasDifferentKeys({ candidates, usesFullKeys }: Assignment, { nameHash, keyHash }: WorkItem): boolean {
  // Full keys also differ by options, which do not end the series
  return usesFullKeys !== true && candidates.some((one) => lacksKey(one, nameHash, keyHash))
}

/** Whether a candidate has the name only with other keys. */
function lacksKey(candidate: Candidate, nameHash: number | null, keyHash: number): boolean {
  return keysOf(candidate, nameHash).length > 0 && !candidate.inventory!.keys.has(keyHash)
}

function keysOf({ inventory }: Candidate, nameHash: number | null): readonly number[] {
  return (nameHash === null ? undefined : inventory?.names.get(nameHash)) ?? []
}

function isUnrestricted({ inventory, failingJobs }: Candidate): boolean {
  return inventory === null && failingJobs.length === 0
}
