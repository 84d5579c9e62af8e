// Which nodes belong to a hive. Nodes that have left stay in its table and in its status, so most readers have to leave
// them out.

/** `left`: the node has handed over everything and is not in the hive any more. Its number is never used again. */
export type NodeState = 'member' | 'draining' | 'left'

type Listed = Readonly<{ number: number; state: NodeState }>
type List<Node> = Readonly<{ nodes: readonly Node[] }>

/** False for a node that is not listed. */
export const hasLeft = (node: Listed | undefined): boolean => node?.state === 'left'

/** The nodes that have not left, including those that are down or draining. */
export const currentNodes = <Node extends Listed>({ nodes }: List<Node>): Node[] =>
  nodes.filter((node) => !hasLeft(node))

/** The current nodes except the one with this number. */
export const otherNodes = <Node extends Listed>(list: List<Node>, localNumber: number): Node[] =>
  currentNodes(list).filter(({ number }) => number !== localNumber)

/**
 * Finds a node by name, or else by number. A node that has left may have the same name as its replacement, so a current
 * node is preferred, and then the newest.
 */
export function findNode<T extends Readonly<{ number: number; name: string; state: NodeState }>>(
  nodes: readonly T[],
  nameOrNumber: string,
): T | undefined {
  const namesakes = nodes.filter(({ name }) => name === nameOrNumber)
  const byName = namesakes.find((node) => !hasLeft(node)) ?? namesakes.at(-1)
  return byName ?? nodes.find(({ number }) => String(number) === nameOrNumber)
}
