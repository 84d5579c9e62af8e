/**
 * A publisher is one run of a node's appender. Its id is node × 2^32 + epoch, and a node's newer epoch supersedes its
 * older ones. A node outside a hive has number 0.
 */
export const publisherEpochs = 2 ** 32

/** The known publisher of the same node that has superseded this one; 0 if there is none. */
export function successorOf(id: number, known: ReadonlyMap<number, unknown>): number {
  if (known.has(id)) return 0
  // The lowest id of the next node
  const nextNode = (Math.floor(id / publisherEpochs) + 1) * publisherEpochs
  return known.keys().find((other) => other > id && other < nextNode) ?? 0
}

/**
 * Whether the new publisher `id` supersedes an earlier one. It does if both are of the same node, or if either is of
 * node 0: a node outside a hive never writes at the same time as another publisher.
 */
export function replaces(id: number, earlier: number): boolean {
  const node = Math.floor(id / publisherEpochs)
  const its = Math.floor(earlier / publisherEpochs)
  return its === node || its === 0 || node === 0
}
