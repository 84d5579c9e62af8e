// Plans partial replicas for shards whose in-sync replicas are all down. Such a shard's log still grows, so a live node
// builds a replica from the log alone, which has the new samples and some minutes of older ones. When an in-sync
// replica returns, it catches up from the same log, and the partial one is dropped. A node that still has an older
// replica of the shard is preferred: it continues that one after a gap, and so serves the history too.
//
// In a shard's row, `ready` lists the nodes with in-sync replicas, `learning` those that are building one (the
// learners), and `partial` those with partial replicas.
import { currentNodes } from '../../protocols/http/node-states.ts'
import type { ClusterTable, TableRow } from '../../protocols/bus/cluster-table.ts'
import type { NodeId, ShardId } from '../../src/core/model/ids.ts'

/**
 * Returns the rows with partial replicas added or removed; the same array if there is nothing to do.
 * @param isAlive false for nodes that have been unresponsive for some seconds.
 * @param isNotLost false for nodes that have been unresponsive for much longer, and so count as lost.
 * @param hasFiles whether a node has any replica of a shard on its disk.
 * @param isStarting true for nodes that have yet to report their replicas. They are not promoted, because a planner
 * that has just started considers even a dead node alive.
 */
export function planPartial(
  table: ClusterTable,
  rows: readonly TableRow[],
  isAlive: (node: NodeId) => boolean,
  isNotLost: (node: NodeId) => boolean,
  hasFiles: (node: NodeId, shard: ShardId) => boolean = () => false,
  isStarting: (node: NodeId) => boolean = () => false,
): readonly TableRow[] {
  const liveMembers = table.nodes
    .filter(({ number, state }) => state === 'member' && isAlive(number))
    .map(({ number }) => number)
  const isLiveMember = (node: NodeId): boolean => liveMembers.includes(node)
  const members = new Set(table.nodes.filter(({ state }) => state === 'member').map(({ number }) => number))
  // Draining nodes keep their partial replicas, because they may have samples that no other node has
  const membersAndDraining = new Set(currentNodes(table).map(({ number }) => number))

  const replicaCounts = new Map(liveMembers.map((node) => [node, 0]))
  for (const { ready, learning, partial = [] } of rows)
    for (const node of [...ready, ...learning, ...partial])
      if (replicaCounts.has(node)) replicaCounts.set(node, replicaCounts.get(node)! + 1)

  const planned = rows.map((row, shard): TableRow => {
    const { ready, partial = [] } = row
    const livePartial = partial.filter(isLiveMember)

    // A node drops its partial replica itself, once an in-sync replica responds. An unresponsive node stays listed,
    // because it may have records that NATS has lost since.
    const listedPartial = partial.filter((node) => membersAndDraining.has(node))
    if (ready.some(isAlive)) return listedPartial.length === partial.length ? row : withPartial(row, listedPartial)

    // All in-sync replicas are down. None will return if their nodes are both lost and drained, or if the row lists
    // none because their disks were lost. Live partial replicas are then promoted to in-sync.
    const mayReturn = (node: NodeId): boolean => members.has(node) || isNotLost(node)
    const isPromoted = livePartial.length > 0 && !livePartial.some(isStarting) && !ready.some(mayReturn)
    if (isPromoted) return { ...withPartial(row, []), ready: livePartial, learning: [] }

    // The shard already has a live partial replica, or no node could build one
    if (livePartial.length > 0 || liveMembers.length === 0)
      return livePartial.length === partial.length ? row : withPartial(row, livePartial)

    // The shard needs a new partial replica, which goes to the node with the fewest replicas.
    // Without known files, learners are avoided: one may be busy with a replica of a lost log.
    const withFiles = liveMembers.filter((node) => hasFiles(node, shard))
    const notLearning = liveMembers.filter((node) => !row.learning.includes(node))
    const candidates = [withFiles, notLearning].find(({ length }) => length > 0) ?? liveMembers
    const emptiest = candidates.reduce((least, node) =>
      replicaCounts.get(node)! < replicaCounts.get(least)! ? node : least,
    )
    replicaCounts.set(emptiest, replicaCounts.get(emptiest)! + 1)
    return withPartial(row, [emptiest])
  })

  return planned.some((row, shard) => row !== rows[shard]) ? planned : rows
}

export function withoutPartial(row: TableRow, node: NodeId): TableRow {
  return withPartial(row, row.partial?.filter((one) => one !== node) ?? [])
}

function withPartial(row: TableRow, partial: readonly NodeId[]): TableRow {
  return { ...row, partial: partial.length === 0 ? undefined : partial }
}
