// Compares the ids of publishers. A publisher is one run of a node that writes records to the logs. Its id is
// node × 2^32 + epoch, where the epoch counts the node's starts. A node's newer epoch supersedes its older ones.

/** The number of epochs that a node can have. */
export const publisherEpochs = 2 ** 32

/** The number of a node outside a hive. */
const standaloneNode = 0
const noPublisher = 0

export function nodeOfPublisher(id: number): number {
  return Math.floor(id / publisherEpochs)
}

/**
 * The active publisher of the same node that has superseded this one; 0 if there is none.
 * @param active the publishers that a shard accepts records from, by id.
 */
export function successorOf(id: number, active: ReadonlyMap<number, unknown>): number {
  if (active.has(id)) return noPublisher
  const firstIdOfNextNode = (nodeOfPublisher(id) + 1) * publisherEpochs
  return active.keys().find((other) => other > id && other < firstIdOfNextNode) ?? noPublisher
}

/**
 * Whether the new publisher `id` supersedes an earlier one. It does if both are of the same node, or if either is
 * standalone: a node outside a hive never writes at the same time as another publisher.
 */
export function replaces(id: number, earlierId: number): boolean {
  const node = nodeOfPublisher(id)
  const earlierNode = nodeOfPublisher(earlierId)
  return earlierNode === node || earlierNode === standaloneNode || node === standaloneNode
}
