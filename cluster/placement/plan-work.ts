// Plans which node scrapes each target and evaluates each rule group. Both are hashed into a fixed number of slots, and the table assigns
// each slot to one node. So nodes agree on the owners even while their service discovery finds different targets.
import type { ClusterTable } from '../../protocols/bus/cluster-table.ts'

/** Slots of work in a new hive: enough to share work evenly among 64 nodes. */
export const workSlots = 1024
/** Slots move only when a node's load differs from the average by more than this fraction. */
const unevenMax = 0.05

/** FNV-1a, 32 bits, over UTF-16 code units. Modulo the number of slots, it gives the slot of a key. */
export function hashOf(key: string): number {
  let hash = 0x811c9dc5
  for (let i = 0; i < key.length; i++) hash = Math.imul(hash ^ key.charCodeAt(i), 0x01000193)
  return hash >>> 0
}

/**
 * Chooses the node that takes over a slot whose owner is down, by rendezvous hashing: all nodes that pass the same candidates get the same
 * result. Returns 0 if there is no candidate.
 */
export function standIn(slot: number, nodes: readonly number[]): number {
  let best = 0
  let highest = -1
  for (const node of nodes) {
    const weight = mixed(Math.imul(slot + 1, 0x9e3779b1) ^ node)
    if (weight <= highest) continue
    highest = weight
    best = node
  }
  return best
}

/** Murmur3's finalizer: flipping any input bit flips about half of the output bits. */
function mixed(number: number): number {
  let hash = Math.imul(number ^ (number >>> 16), 0x85ebca6b)
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35)
  return (hash ^ (hash >>> 16)) >>> 0
}

/** A small weight added to every slot, so that empty slots are spread evenly, too. */
const littleOf = ({ work }: ClusterTable, known: number): number => (known > 0 ? known / work.length / 100 : 1)

/** Each node's fraction of the total work, from 0 to 1. */
export function workShares(table: ClusterTable, weights: readonly number[]): ReadonlyMap<number, number> {
  const known = weights.reduce((sum, weight) => sum + weight, 0)
  const little = littleOf(table, known)
  const total = known + little * table.work.length
  const shares = new Map<number, number>()
  table.work.forEach((node, slot) => shares.set(node, (shares.get(node) ?? 0) + ((weights[slot] ?? 0) + little) / total))
  return shares
}

/**
 * Reassigns the slots of nodes that are down or draining, and balances the load. Slots move only if necessary.
 * @param isAlive false for nodes that have been unresponsive for some seconds.
 * @param weights how much work each slot has.
 * @param pinned slots that do not move for the sake of balance.
 * @returns the owner of each slot; the same array if there is nothing to do.
 */
export function planWork(
  table: ClusterTable,
  isAlive: (node: number) => boolean,
  weights: readonly number[],
  { uneven = unevenMax, pinned = new Set() }: Readonly<{ uneven?: number; pinned?: ReadonlySet<number> }> = {},
): readonly number[] {
  const nodes = table.nodes.filter(({ number, state }) => state === 'member' && isAlive(number)).map(({ number }) => number)
  if (nodes.length === 0) return table.work
  const known = weights.reduce((sum, weight) => sum + weight, 0)
  const little = littleOf(table, known)
  const weightOf = (slot: number): number => (weights[slot] ?? 0) + little
  const loads = new Map(nodes.map((node) => [node, 0]))
  const work = table.work.slice()
  /** By node: the slots that may move. */
  const own = new Map<number, number[]>(nodes.map((node) => [node, []]))
  const give = (slot: number, node: number): void => {
    work[slot] = node
    if (!pinned.has(slot)) own.get(node)!.push(slot)
    loads.set(node, loads.get(node)! + weightOf(slot))
  }
  let total = 0
  let changed = false
  work.forEach((node, slot) => {
    total += weightOf(slot)
    if (!loads.has(node)) changed = true
    // The node that already stands in for an absent owner gets the slot, so that the work does not move twice.
    give(slot, loads.has(node) ? node : standIn(slot, nodes))
  })
  const mean = total / nodes.length
  for (let moves = 0; moves < work.length; moves++) {
    const byLoad = nodes.toSorted((a, b) => loads.get(a)! - loads.get(b)! || a - b)
    const [least, most] = [byLoad[0]!, byLoad.at(-1)!]
    const gap = loads.get(most)! - loads.get(least)!
    if (moves === 0 && loads.get(most)! - mean <= mean * uneven && mean - loads.get(least)! <= mean * uneven) break
    // Picks the slot whose move brings the two loads closest together.
    const slots = own.get(most)!
    // if all slots have the same weight, any slot is suitable
    let best = known === 0 && little < gap && slots.length > 0 ? 0 : -1
    if (known > 0)
      slots.forEach((slot, i) => {
        if (weightOf(slot) < gap && (best < 0 || Math.abs(weightOf(slot) - gap / 2) < Math.abs(weightOf(slots[best]!) - gap / 2))) best = i
      })
    if (best < 0 || gap <= mean * 0.01) break
    const [slot] = slots.splice(best, 1)
    loads.set(most, loads.get(most)! - weightOf(slot!))
    give(slot!, least)
    changed = true
  }
  return changed ? work : table.work
}
