// Plans which node scrapes each target and evaluates each rule group. Both are hashed into a fixed number of slots, and
// the table assigns each slot to one node. So nodes agree on the owners even while their service discovery finds
// different targets.
import type { ClusterTable } from '../../protocols/bus/cluster-table.ts'

/** Slots of work in a new hive: enough to share work evenly among 64 nodes. */
export const workSlots = 1024
/** Slots move only when a node's load differs from the average by more than this fraction. */
const defaultTolerance = 0.05
/** Once slots move, they do so until the nodes' loads differ by at most this fraction of the average. */
const gapFractionMin = 0.01

const fnvOffsetBasis = 0x811c9dc5
const fnvPrime = 0x01000193
/** 2³² divided by the golden ratio. Multiplying by it spreads consecutive numbers over all 32 bits. */
const goldenRatioMultiplier = 0x9e3779b1

/** FNV-1a, 32 bits, over UTF-16 code units. Modulo the number of slots, it gives the slot of a key. */
export function hashOf(key: string): number {
  let hash = fnvOffsetBasis
  for (let i = 0; i < key.length; i++) hash = Math.imul(hash ^ key.charCodeAt(i), fnvPrime)
  return hash >>> 0
}

/**
 * Chooses the node that takes over a slot whose owner is down, by rendezvous hashing: all nodes that pass the same
 * candidates get the same result. Returns 0 if there is no candidate.
 */
export function standIn(slot: number, nodes: readonly number[]): number {
  let bestNode = 0
  let highestWeight = -1
  for (const node of nodes) {
    // A pseudo-random weight for this pair of slot and node. The highest one wins
    const weight = mixBits(Math.imul(slot + 1, goldenRatioMultiplier) ^ node)
    if (weight <= highestWeight) continue
    highestWeight = weight
    bestNode = node
  }
  return bestNode
}

/** Murmur3's finalizer: flipping any input bit flips about half of the output bits. */
export function mixBits(number: number): number {
  let hash = Math.imul(number ^ (number >>> 16), 0x85ebca6b)
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35)
  return (hash ^ (hash >>> 16)) >>> 0
}

/** The costs of the rule groups and of the targets in each slot, as integers (slot-costs.ts). */
export type SlotWeights = Readonly<{ groups: readonly number[]; targets: readonly number[] }>

/**
 * Each node's fraction of the total weight, from 0 to 1. If no slot has any weight, its fraction of the slots. The
 * table's `work` has the owner of each slot.
 * @param candidates the nodes that take work. They stand in for other owners, even while the table cannot be changed.
 */
export function workShares(
  { work }: ClusterTable,
  weights: readonly number[],
  candidates: readonly number[] = work,
): ReadonlyMap<number, number> {
  const total = weights.reduce((sum, weight) => sum + weight, 0)
  const shares = new Map<number, number>()
  for (const [slot, owner] of work.entries()) {
    const node = candidates.includes(owner) || candidates.length === 0 ? owner : standIn(slot, candidates)
    const slotShare = total > 0 ? (weights[slot] ?? 0) / total : 1 / work.length
    shares.set(node, (shares.get(node) ?? 0) + slotShare)
  }
  return shares
}

/**
 * Reassigns the slots of nodes that are down or draining. Then balances in three steps: the rule groups, the targets,
 * and the number of slots, which decides where new work lands. A step moves no slot that has weight in an earlier step,
 * so targets that come and go never move a rule group.
 * @param mayHoldSlots false for nodes that are down or slow.
 * @param uneven the fraction by which a node's load may differ from the average.
 * @param pinned slots that do not move for the sake of balance.
 * @returns the owner of each slot; the same array if there is nothing to do.
 */
export function planWork(
  table: ClusterTable,
  mayHoldSlots: (node: number) => boolean,
  { groups, targets }: SlotWeights,
  { uneven = defaultTolerance, pinned = new Set() }: Readonly<{ uneven?: number; pinned?: ReadonlySet<number> }> = {},
): readonly number[] {
  const nodes = table.nodes
    .filter(({ number, state }) => state === 'member' && mayHoldSlots(number))
    .map(({ number }) => number)
  if (nodes.length === 0) return table.work

  // The node that already stands in for an absent owner gets the slot, so that the work does not move twice.
  const work = table.work.map((node, slot) => (nodes.includes(node) ? node : standIn(slot, nodes)))

  // The slots that the next step may still move
  let unfixedSlots = [...work.keys()].filter((slot) => !pinned.has(slot))
  const onePerSlot = work.map(() => 1)
  for (const weights of [groups, targets, onePerSlot]) {
    const movable = unfixedSlots.filter((slot) => weights[slot]! > 0)
    balance(work, nodes, { weights, movable, tolerance: uneven })
    unfixedSlots = unfixedSlots.filter((slot) => weights[slot] === 0)
  }
  return work.every((node, slot) => node === table.work[slot]) ? table.work : work
}

type BalanceStep = Readonly<{
  /** By slot. */
  weights: readonly number[]
  /** The slots that may move. */
  movable: readonly number[]
  /** Nothing moves while each load differs from the average by at most this fraction. */
  tolerance: number
}>

/** A node's load is the total weight of its slots. */
type NodeLoad = { node: number; load: number }

/**
 * Changes `work` by moving slots from the busiest nodes to the least busy one, as long as this narrows the gap between
 * them.
 */
function balance(work: number[], nodes: readonly number[], { weights, movable, tolerance }: BalanceStep): void {
  const loads = nodes.map((node): NodeLoad => ({
    node,
    load: work.reduce((sum, owner, slot) => (owner === node ? sum + weights[slot]! : sum), 0),
  }))
  const meanLoad = loads.reduce((sum, { load }) => sum + load, 0) / nodes.length
  if (loads.every(({ load }) => Math.abs(load - meanLoad) <= meanLoad * tolerance)) return

  for (;;) {
    loads.sort((a, b) => a.load - b.load || a.node - b.node)
    const leastBusy = loads[0]!
    // Takes the first slot that is lighter than the gap between the two nodes. Preferring heavy slots would leave the
    // nodes with very different numbers of slots, and so with very different amounts of the other kind of work.
    const slotToMoveFrom = ({ node, load }: NodeLoad): number | undefined =>
      movable.find((slot) => work[slot] === node && weights[slot]! < load - leastBusy.load)
    const isTooBusy = ({ load }: NodeLoad): boolean =>
      load > meanLoad && load - leastBusy.load > meanLoad * gapFractionMin
    const donor = loads.findLast((candidate) => isTooBusy(candidate) && slotToMoveFrom(candidate) !== undefined)
    if (donor === undefined) return

    const slot = slotToMoveFrom(donor)!
    work[slot] = leastBusy.node
    donor.load -= weights[slot]!
    leastBusy.load += weights[slot]!
  }
}
