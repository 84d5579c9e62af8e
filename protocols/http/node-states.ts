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

/** The current nodes except `own`. */
export const otherNodes = <Node extends Listed>(list: List<Node>, own: number): Node[] =>
  currentNodes(list).filter(({ number }) => number !== own)

/** Finds a node by name, or else by number. Nodes that have left may have the name of their replacement. */
export function findNode<T extends Readonly<{ number: number; name: string; state: NodeState }>>(
  nodes: readonly T[],
  given: string,
): T | undefined {
  const named = nodes.filter(({ name }) => name === given)
  return named.find((node) => !hasLeft(node)) ?? named.at(-1) ?? nodes.find(({ number }) => String(number) === given)
}
