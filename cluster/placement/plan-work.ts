// Plans which node scrapes each target and evaluates each rule group. Both are hashed into a fixed number of slots, and
// the table assigns each slot to one node. So nodes agree on the owners even while their service discovery finds
// different targets.
import type { ClusterTable } from '../../protocols/bus/cluster-table.ts'

/** Slots of work in a new hive: enough to share work evenly among 64 nodes. */
export const workSlots = 1024
/** Slots move only when a node's load differs from the average by more than this fraction. */
const unevenMax = 0.05
/** Once slots move, they do so until the nodes' loads differ by at most this fraction of the average. */
const gapMin = 0.01

/** FNV-1a, 32 bits, over UTF-16 code units. Modulo the number of slots, it gives the slot of a key. */
export function hashOf(key: string): number {
  let hash = 0x811c9dc5
  for (let i = 0; i < key.length; i++) hash = Math.imul(hash ^ key.charCodeAt(i), 0x01000193)
  return hash >>> 0
}

/**
 * Chooses the node that takes over a slot whose owner is down, by rendezvous hashing: all nodes that pass the same
 * candidates get the same result. Returns 0 if there is no candidate.
 */
export function standIn(slot: number, nodes: readonly number[]): number {
  let best = 0
  let highest = -1
  for (const node of nodes) {
    // A pseudo-random weight for this pair of slot and node. The highest one wins
    const weight = mixed(Math.imul(slot + 1, 0x9e3779b1) ^ node)
    if (weight <= highest) continue
    highest = weight
    best = node
  }
  return best
}

/** Murmur3's finalizer: flipping any input bit flips about half of the output bits. */
export function mixed(number: number): number {
  let hash = Math.imul(number ^ (number >>> 16), 0x85ebca6b)
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35)
  return (hash ^ (hash >>> 16)) >>> 0
}

/** The costs of the rule groups and of the targets in each slot, as integers (slot-costs.ts). */
export type SlotWeights = Readonly<{ groups: readonly number[]; targets: readonly number[] }>

/** Each node's fraction of the total weight, from 0 to 1. If no slot has any weight, its fraction of the slots. */
export function workShares({ work }: ClusterTable, weights: readonly number[]): ReadonlyMap<number, number> {
  const total = weights.reduce((sum, weight) => sum + weight, 0)
  const shares = new Map<number, number>()
  work.forEach((node, slot) =>
    shares.set(node, (shares.get(node) ?? 0) + (total > 0 ? (weights[slot] ?? 0) / total : 1 / work.length)),
  )
  return shares
}

/**
 * Reassigns the slots of nodes that are down or draining. Then balances the rule groups, the targets, and the number of
 * slots, which decides where new work lands. A step moves no slot that has weight in an earlier step, so targets that
 * come and go never move a rule group.
 * @param mayHoldSlots false for nodes that are down or slow.
 * @param uneven the fraction by which a node's load may differ from the average.
 * @param pinned slots that do not move for the sake of balance.
 * @returns the owner of each slot; the same array if there is nothing to do.
 */
export function planWork(
  table: ClusterTable,
  mayHoldSlots: (node: number) => boolean,
  { groups, targets }: SlotWeights,
  { uneven = unevenMax, pinned = new Set() }: Readonly<{ uneven?: number; pinned?: ReadonlySet<number> }> = {},
): readonly number[] {
  const nodes = table.nodes
    .filter(({ number, state }) => state === 'member' && mayHoldSlots(number))
    .map(({ number }) => number)
  if (nodes.length === 0) return table.work

  // The node that already stands in for an absent owner gets the slot, so that the work does not move twice.
  const work = table.work.map((node, slot) => (nodes.includes(node) ? node : standIn(slot, nodes)))

  // The slots that the next step may still move
  let remaining = [...work.keys()].filter((slot) => !pinned.has(slot))
  const onePerSlot = work.map(() => 1)
  for (const weights of [groups, targets, onePerSlot]) {
    const movable = remaining.filter((slot) => weights[slot]! > 0)
    balance(work, nodes, { weights, movable, uneven })
    remaining = remaining.filter((slot) => weights[slot] === 0)
  }
  return work.every((node, slot) => node === table.work[slot]) ? table.work : work
}

/**
 * Changes `work` by moving slots from the busiest nodes to the least busy one, as long as this narrows the gap between
 * them.
 */
function balance(
  work: number[],
  nodes: readonly number[],
  { weights, movable, uneven }: Readonly<{ weights: readonly number[]; movable: readonly number[]; uneven: number }>,
): void {
  // A node's load is the total weight of its slots
  const loads = nodes.map((node) => ({
    node,
    load: work.reduce((sum, owner, slot) => (owner === node ? sum + weights[slot]! : sum), 0),
  }))
  const mean = loads.reduce((sum, { load }) => sum + load, 0) / nodes.length
  if (loads.every(({ load }) => Math.abs(load - mean) <= mean * uneven)) return

  for (;;) {
    loads.sort((a, b) => a.load - b.load || a.node - b.node)
    const least = loads[0]!
    // Takes the first slot that is lighter than the gap between the two nodes. Preferring heavy slots would leave the
    // nodes with very different numbers of slots, and so with very different amounts of the other kind of work.
    const slotToMoveFrom = ({ node, load }: typeof least) =>
      movable.find((slot) => work[slot] === node && weights[slot]! < load - least.load)
    const donor = loads.findLast(
      (one) => one.load > mean && one.load - least.load > mean * gapMin && slotToMoveFrom(one) !== undefined,
    )
    if (donor === undefined) return

    const slot = slotToMoveFrom(donor)!
    work[slot] = least.node
    donor.load -= weights[slot]!
    least.load += weights[slot]!
  }
}
