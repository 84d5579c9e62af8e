// Improves the placement once all shards have their replicas (plan-shards.ts). Each improvement returns the table's
// rows, as the same array if it finds nothing to do.
//
// In a shard's row, `ready` lists the nodes with in-sync replicas, the leader first, and `learning` the learners, which
// are building one. `hosts` are the nodes that may hold replicas, and `hosts.placeFor` chooses the best of them for one
// more. To move a replica, these functions only add a learner. When that has caught up, a later step of planning
// removes the replica that `hosts.mostDispensable` chooses.
import type { TableRow } from '../../protocols/bus/cluster-table.ts'
import type { NodeId, ShardId } from '../../src/core/model/ids.ts'
import type { Hosts } from './hosts.ts'
import { isMarkedLost } from './lost-replicas.ts'

/**
 * Adds a learner in another zone to shards that have two replicas in the same zone. A later step removes one of the
 * two.
 */
export function spreadOverZones(rows: readonly TableRow[], hosts: Hosts): readonly TableRow[] {
  const spread = rows.map((row, shard) => {
    const usedZones = new Set(row.ready.map(hosts.zoneOf))
    if (usedZones.size === row.ready.length) return row
    const elsewhere = hosts.all.filter((host) => !usedZones.has(hosts.zoneOf(host)))
    const node = hosts.placeFor(shard, row, elsewhere)
    return node === undefined ? row : hosts.addLearner(shard, row, node)
  })
  return spread.some((row, shard) => row !== rows[shard]) ? spread : rows
}

/**
 * Moves one replica off a node that is near its retention limit, so that a small disk does not shorten the history of
 * all nodes.
 */
export function relieveNodeNearLimit(rows: readonly TableRow[], hosts: Hosts): readonly TableRow[] {
  for (const [shard, row] of rows.entries())
    for (const from of row.ready.filter(hosts.isNearLimit)) {
      // The move helps only if the replica that is removed in the end is that of `from`
      const receivers = hosts.all.filter(
        (to) => hosts.hasAmpleRoom(shard, to) && hosts.mostDispensable([...row.ready, to]) === from,
      )
      const to = hosts.placeFor(shard, row, receivers)
      if (to !== undefined) return rows.with(shard, hosts.addLearner(shard, row, to))
    }
  return rows
}

/** The row with this node as its leader. */
export function ledBy(row: TableRow, leader: NodeId): TableRow {
  return { ...row, ready: [leader, ...row.ready.filter((node) => node !== leader)] }
}

/** Makes each node the leader of about equally many shards, because the leader of a shard answers its queries. */
export function balanceLeaders(
  rows: readonly TableRow[],
  hosts: readonly NodeId[],
  mayLead: (node: NodeId) => boolean,
): readonly TableRow[] {
  const ledShards = new Map(hosts.map((node) => [node, 0]))
  const count = (node: NodeId): number => ledShards.get(node) ?? 0
  for (const { ready } of rows) ledShards.set(ready[0]!, count(ready[0]!) + 1)

  const balanced = rows.slice()
  // Each swap makes the counts more even, so the loop terminates.
  for (let hasSwapped = true; hasSwapped;) {
    hasSwapped = false
    for (const [shard, row] of balanced.entries()) {
      const { ready } = row
      const leader = ready[0]!
      // A replica that is marked as lost has been down for long, and lacks newer samples
      const candidates = ready.filter((node) => mayLead(node) && !isMarkedLost(row, node))
      const next = candidates.reduce((least, node) => (count(node) < count(least) ? node : least), leader)
      if (count(leader) - count(next) < 2) continue

      balanced[shard] = ledBy(row, next)
      ledShards.set(leader, count(leader) - 1)
      ledShards.set(next, count(next) + 1)
      hasSwapped = true
    }
  }
  return balanced.some((row, shard) => row !== rows[shard]) ? balanced : rows
}

/** Moves a few replicas from the nodes with the most to those with the fewest, if these differ by two or more. */
export function balanceReplicas(rows: readonly TableRow[], hosts: Hosts): readonly TableRow[] {
  const moved = rows.slice()
  // By node: the number of replicas that the moves so far will take from it
  const plannedRemovals = new Map<NodeId, number>()
  const replicaCount = (node: NodeId): number => hosts.replicaCountOf(node) - (plannedRemovals.get(node) ?? 0)

  // A move needs a receiver that stays well below its retention limit. Failing that, the receiver must stay less full
  // than the giver. That test is valid only for the giver's first move, because `fillOf`, the used fraction of a node's
  // retention limit, ignores planned removals.
  const hasRoomForMove = (shard: ShardId, from: NodeId, to: NodeId): boolean =>
    hosts.hasAmpleRoom(shard, to) || (!plannedRemovals.has(from) && hosts.fillOf(to, shard) < hosts.fillOf(from))

  // The replica that is removed in the end must be the giver's, or the shard would move back and forth forever
  const canMove = (shard: ShardId, row: TableRow, from: NodeId, to: NodeId): boolean =>
    row.learning.length === 0 &&
    row.ready.includes(from) &&
    hosts.placeFor(shard, row, [to]) !== undefined &&
    hasRoomForMove(shard, from, to) &&
    hosts.mostDispensable([...row.ready, to]) === from

  /** Zones may allow no move between the two extremes, so the next best pairs are tried too. */
  const nextMove = (): Readonly<{ shard: number; from: NodeId; to: NodeId }> | null => {
    const fewestFirst = hosts.all.toSorted((a, b) => replicaCount(a) - replicaCount(b) || a - b)
    for (const from of fewestFirst.toReversed()) {
      for (const to of fewestFirst.filter((node) => replicaCount(from) - replicaCount(node) >= 2)) {
        const movable = [...moved.keys()].filter((candidate) => canMove(candidate, moved[candidate]!, from, to))
        const shard = movable.find((candidate) => hosts.hasFiles(to, candidate)) ?? movable[0]
        if (shard !== undefined) return { shard, from, to }
      }
    }
    return null
  }

  for (let move = nextMove(); move !== null; move = nextMove()) {
    moved[move.shard] = hosts.addLearner(move.shard, moved[move.shard]!, move.to)
    plannedRemovals.set(move.from, (plannedRemovals.get(move.from) ?? 0) + 1)
  }
  return plannedRemovals.size > 0 ? moved : rows
}
