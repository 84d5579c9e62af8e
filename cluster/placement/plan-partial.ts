// Plans partial replicas for shards whose in-sync replicas are all down. Such a shard's log still grows, so a live node
// builds a replica from the log alone, which has the new samples and some minutes of older ones. When an in-sync
// replica returns, it catches up from the same log, and the partial one is dropped. A node that still has an older
// replica of the shard is preferred: it continues that one after a gap, and so serves the history too.
import { currentNodes } from '../../protocols/http/node-states.ts'
import type { ClusterTable, TableRow } from '../../protocols/bus/cluster-table.ts'
import type { NodeId, ShardId } from '../../src/model/ids.ts'

/**
 * Returns the rows with partial replicas added or removed; the same array if there is nothing to do.
 * @param isAlive false for nodes that have been unresponsive for some seconds.
 * @param isThere false for nodes that have been unresponsive for much longer. If all in-sync replicas are on such nodes
 * and these are being drained, they will not return, and the partial replica is promoted to in-sync. So it is if no
 * in-sync replica is left, because their nodes have lost their disks.
 * @param hasFiles whether a node has any replica of a shard on its disk.
 * @param isStarting true for nodes that have yet to report their replicas. They are not promoted, because a planner
 * that has just started takes even a dead node for alive.
 */
export function planPartial(
  table: ClusterTable,
  rows: readonly TableRow[],
  isAlive: (node: NodeId) => boolean,
  isThere: (node: NodeId) => boolean,
  hasFiles: (node: NodeId, shard: ShardId) => boolean = () => false,
  isStarting: (node: NodeId) => boolean = () => false,
): readonly TableRow[] {
  const hosts = table.nodes
    .filter(({ number, state }) => state === 'member' && isAlive(number))
    .map(({ number }) => number)
  const isHost = (node: NodeId): boolean => hosts.includes(node)
  const members = new Set(table.nodes.filter(({ state }) => state === 'member').map(({ number }) => number))
  // nodes that are being drained count, too: they may have samples that no other node has
  const remaining = new Set(currentNodes(table).map(({ number }) => number))

  const replicaCounts = new Map(hosts.map((node) => [node, 0]))
  for (const { ready, learning, partial = [] } of rows)
    for (const node of [...ready, ...learning, ...partial])
      if (replicaCounts.has(node)) replicaCounts.set(node, replicaCounts.get(node)! + 1)

  const planned = rows.map((row, shard): TableRow => {
    const { ready, partial = [] } = row
    const livePartial = partial.filter(isHost)

    // A node drops its partial replica itself, once an in-sync replica responds. An unresponsive node stays listed,
    // because it may have records that NATS has lost since.
    const listedPartial = partial.filter((node) => remaining.has(node))
    if (ready.some(isAlive)) return listedPartial.length === partial.length ? row : withPartial(row, listedPartial)

    // All in-sync replicas are down. A live partial replica takes their place if none can return, and otherwise stays.
    const mayReturn = (node: NodeId): boolean => members.has(node) || isThere(node)
    if (livePartial.length > 0 && !livePartial.some(isStarting) && !ready.some(mayReturn))
      return { ...withPartial(row, []), ready: livePartial, learning: [] }
    if (livePartial.length > 0 || hosts.length === 0)
      return livePartial.length === partial.length ? row : withPartial(row, livePartial)

    // The shard needs a new partial replica, which goes to the node with the fewest replicas.
    // Without known files, learners are avoided: one may be busy with a replica of a lost log.
    const withFiles = hosts.filter((node) => hasFiles(node, shard))
    const free = hosts.filter((node) => !row.learning.includes(node))
    const candidates = [withFiles, free].find(({ length }) => length > 0) ?? hosts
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
