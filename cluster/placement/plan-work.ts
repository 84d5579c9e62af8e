// Plans which node scrapes and evaluates what: targets and rule groups fall into slots by hash, and each slot belongs to one node. The slots are in the
// table, so that nodes agree on them even while their service discovery finds different targets.
import type { ClusterTable } from '../../protocols/bus/cluster-table.ts'

/** Slots of work in a new hive: enough to share work evenly among 64 nodes. */
export const workSlots = 1024
/** Share of the average that a node may have more or less before slots move. */
const unevenMax = 0.05

/** FNV-1a, 32 bits, over UTF-16 code units: which slot a key falls into. */
export function slotOf(key: string, slots: number): number {
  let hash = 0x811c9dc5
  for (let i = 0; i < key.length; i++) hash = Math.imul(hash ^ key.charCodeAt(i), 0x01000193)
  return (hash >>> 0) % slots
}

/** The node that takes over a slot whose own node is down. All nodes that see the same ones alive choose the same one. 0 = there is none. */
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

/** Murmur3's last steps: every bit of the number changes half of the result's. */
function mixed(number: number): number {
  let hash = Math.imul(number ^ (number >>> 16), 0x85ebca6b)
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35)
  return (hash ^ (hash >>> 16)) >>> 0
}

/** Weight of every slot besides its work, so that slots without work are shared evenly, too. */
const littleOf = ({ work }: ClusterTable, known: number): number => (known > 0 ? known / work.length / 100 : 1)

/** Which part of all work each node has, from 0 to 1. */
export function workShares(table: ClusterTable, weights: readonly number[]): ReadonlyMap<number, number> {
  const known = weights.reduce((sum, weight) => sum + weight, 0)
  const little = littleOf(table, known)
  const total = known + little * table.work.length
  const shares = new Map<number, number>()
  table.work.forEach((node, slot) => shares.set(node, (shares.get(node) ?? 0) + ((weights[slot] ?? 0) + little) / total))
  return shares
}

/**
 * Moves slots of absent nodes to others, and balances the load. Slots move only if necessary.
 * @param isAlive false for nodes that have been unresponsive for some seconds.
 * @param weights how much work each slot has. Every slot counts a little more, so that those without any spread too.
 * @returns the slots' nodes; the same array if there is nothing to do.
 */
export function planWork(
  table: ClusterTable,
  isAlive: (node: number) => boolean,
  weights: readonly number[],
  uneven = unevenMax,
): readonly number[] {
  const nodes = table.nodes.filter(({ number, state }) => state === 'member' && isAlive(number)).map(({ number }) => number)
  if (nodes.length === 0) return table.work
  const known = weights.reduce((sum, weight) => sum + weight, 0)
  const little = littleOf(table, known)
  const weightOf = (slot: number): number => (weights[slot] ?? 0) + little
  const loads = new Map(nodes.map((node) => [node, 0]))
  const work = table.work.slice()
  const own = new Map<number, number[]>(nodes.map((node) => [node, []]))
  const give = (slot: number, node: number): void => {
    work[slot] = node
    own.get(node)!.push(slot)
    loads.set(node, loads.get(node)! + weightOf(slot))
  }
  let total = 0
  let changed = false
  work.forEach((node, slot) => {
    total += weightOf(slot)
    if (!loads.has(node)) changed = true
    // the node that already replaces an absent one keeps the slot
    give(slot, loads.has(node) ? node : standIn(slot, nodes))
  })
  const mean = total / nodes.length
  for (let moves = 0; moves < work.length; moves++) {
    const byLoad = nodes.toSorted((a, b) => loads.get(a)! - loads.get(b)! || a - b)
    const [least, most] = [byLoad[0]!, byLoad.at(-1)!]
    const gap = loads.get(most)! - loads.get(least)!
    if (moves === 0 && loads.get(most)! - mean <= mean * uneven && mean - loads.get(least)! <= mean * uneven) break
    // the slot that reduces the difference most without reversing it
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
