// Decides which node scrapes a target or evaluates a rule group. The table assigns each slot to a node. If that node cannot do an item,
// because it is down, lacks the item in its configuration or fails to discover its job, another node stands in.
import type { NodeId } from '../../src/model/ids.ts'
import type { Labels } from '../../src/model/labels.ts'
import { hashOf, mixed, standIn } from './plan-work.ts'

/** Something that one node does for the whole hive. */
export type WorkItem = Readonly<{
  /**
   * Selects the slot. A target's key is its URL and labels. Options such as the interval are left out, so that a change to them does not
   * move the target away from the node that knows its series.
   */
  keyHash: number
  /** Of a target: the hash of its key and its options. */
  fullKeyHash?: number
  /** Identifies the item across configurations; null if every node can do it, whatever its configuration. */
  nameHash: number | null
  /** The scrape job of a target; otherwise ''. */
  job: string
  /** Whether two nodes must not do it at the same time. */
  isExclusive: boolean
}>

export function targetItem(job: string, { url, labels, key }: Readonly<{ url: string; labels: Labels; key: string }>): WorkItem {
  // The address is usually in both the URL and `instance`, and text that occurs twice cancels out in the low bits of FNV-1a
  const keyHash = mixed(hashOf([url, ...labels].join('\xff')))
  return { keyHash, fullKeyHash: hashOf(key), nameHash: hashOf(`${job}\xff${url}`), job, isExclusive: false }
}

/** The item as releases up to 0.3 place it. */
export function withFullKey(item: WorkItem): WorkItem {
  return { ...item, keyHash: item.fullKeyHash ?? item.keyHash }
}

/** Groups are identified by the base name of their file, because nodes may keep their files in different directories. */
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
  /** For each name hash, the key hash of the last item with that name; null if the node does not report keys. */
  names: ReadonlyMap<number, number | null>
  /** All key hashes. Targets of a job that share a URL have one name, and a key each. */
  keys: ReadonlySet<number>
}>
/** A node that takes work. */
export type Candidate = Readonly<{
  number: NodeId
  /** Null if it is assumed to have all items, as it does while all nodes have the same configuration. */
  inventory: Inventory | null
  /** Jobs of which it may not know all targets. */
  failingJobs: readonly string[]
}>
/** All that ownership depends on: the table's node for each slot, and the candidates in the order of their numbers. */
export type Assignment = Readonly<{
  slots: readonly NodeId[]
  candidates: readonly Candidate[]
  /** Whether a candidate runs a release that places targets by their full keys. All nodes must then do so. */
  usesFullKeys?: boolean
}>

/** All nodes with the same assignment get the same result, even if their versions of the item differ. 0 if no candidate has the item. */
export function ownerOf({ slots, candidates, usesFullKeys }: Assignment, item: WorkItem): NodeId {
  const { keyHash, nameHash, job } = usesFullKeys === true ? withFullKey(item) : item
  // The usual case, without allocations: every node decides this for every target of the hive
  if (candidates.every(isUnrestricted)) {
    const assigned = slots[keyHash % slots.length]!
    if (candidates.some(({ number }) => number === assigned)) return assigned
  }
  const having = candidates.filter(({ inventory }) => nameHash === null || inventory === null || inventory.names.has(nameHash))
  const discovering = having.filter(({ failingJobs }) => !failingJobs.includes(job))
  // If discovery fails everywhere, each node continues with the targets that it knows
  const able = (discovering.length > 0 ? discovering : having).map(({ number }) => number)
  // If each node used its own key, two nodes could leave a changed target to each other
  const usesName = nameHash !== null && (usesFullKeys === true || having.some((candidate) => lacksKey(candidate, item)))
  const keys = usesName ? having.map(({ inventory }) => inventory?.names.get(nameHash)) : []
  const slot = (keys.find((key) => typeof key === 'number') ?? keyHash) % slots.length
  return able.includes(slots[slot]!) ? slots[slot]! : standIn(slot, able)
}

/** Whether the candidates have different keys for the item, because only some of them have loaded a change. */
export function hasDifferentKeys({ candidates, usesFullKeys }: Assignment, item: WorkItem): boolean {
  // Full keys also differ by options, which do not end the series
  return usesFullKeys !== true && candidates.some((candidate) => lacksKey(candidate, item))
}

/** Whether a candidate has the item's name only with other keys. */
function lacksKey({ inventory }: Candidate, { nameHash, keyHash }: WorkItem): boolean {
  return nameHash !== null && typeof inventory?.names.get(nameHash) === 'number' && !inventory.keys.has(keyHash)
}

function isUnrestricted({ inventory, failingJobs }: Candidate): boolean {
  return inventory === null && failingJobs.length === 0
}
