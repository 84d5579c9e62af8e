// A node that has been down for long is lost. If no other node can replace its replica, the shard's row still lists it
// as in-sync (`ready`), although it lacks the newer samples. The row's field `lost` marks such nodes. Heartbeats cannot
// replace this mark: after a start or an outage of NATS, a node does not know for how long the others have been down.
import type { TableRow } from '../../protocols/bus/cluster-table.ts'
import type { NodeId } from '../../src/core/model/ids.ts'

/**
 * Marks the lost nodes that stay listed because no node replaces them. Returns the same array if no mark changes.
 * @param isAlive false for nodes that have been unresponsive for some seconds.
 * @param isNotLost false for lost nodes.
 */
export function markLost(
  rows: readonly TableRow[],
  isAlive: (node: NodeId) => boolean,
  isNotLost: (node: NodeId) => boolean,
): readonly TableRow[] {
  const markedRows = rows.map((row) => {
    const { ready, learning, verified, lost = [] } = row
    // The lost replica is being replaced while a node builds a new one (`learning`), and then while the remaining nodes
    // check theirs before the lost one is removed (`verified`)
    const isBeingReplaced = learning.length > 0 || verified !== undefined
    // Without a live in-sync replica, the lost one is not behind any other
    const needsMarks = ready.some(isAlive) && !isBeingReplaced

    const getsNewMark = (node: NodeId): boolean => needsMarks && !isNotLost(node)
    const lostNodes = ready.filter((node) => lost.includes(node) || getsNewMark(node))
    const isUnchanged = lostNodes.length === lost.length && lostNodes.every((node) => lost.includes(node))
    return isUnchanged ? row : withLost(row, lostNodes)
  })
  return markedRows.some((row, shard) => row !== rows[shard]) ? markedRows : rows
}

export function isMarkedLost({ lost }: TableRow, node: NodeId): boolean {
  return lost?.includes(node) === true
}

/** A node removes its own mark when it returns. Null if it has none. */
export function withoutLostMark(row: TableRow, node: NodeId): TableRow | null {
  if (!isMarkedLost(row, node)) return null
  const stillLost = row.lost!.filter((other) => other !== node)
  return withLost(row, stillLost)
}

function withLost(row: TableRow, lost: readonly NodeId[]): TableRow {
  return { ...row, lost: lost.length === 0 ? undefined : lost }
}
