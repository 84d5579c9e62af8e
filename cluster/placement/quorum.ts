// Defines when a group of nodes is too small a part of its hive.
import type { NodeState } from '../../protocols/http/node-states.ts'

/** Of a hive's `total` nodes, `reached` are in the group. A node reaches itself. */
export type Quorum = Readonly<{ reached: number; total: number }>

/** Counts the members. Draining nodes are left out, so that draining the dead members ends a minority. */
export function countMembers<Node extends Readonly<{ state: NodeState }>>(
  nodes: readonly Node[],
  isReached: (node: Node) => boolean,
): Quorum {
  const members = nodes.filter(({ state }) => state === 'member')
  return { reached: members.filter(isReached).length, total: members.length }
}

/** Exactly half is no minority: both halves of a split hive work, because duplicate pages are better than none. */
export function isMinority({ reached, total }: Quorum): boolean {
  return 2 * reached < total
}

/** Stricter than `isMinority`: also true for exactly half. It is false on at most one side of a partition. */
export function lacksMajority({ reached, total }: Quorum): boolean {
  return 2 * reached <= total
}
