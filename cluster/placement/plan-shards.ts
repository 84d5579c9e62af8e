// Plans which nodes hold the replicas of each shard, one step at a time. A step adds learners (nodes that are building
// a replica), removes surplus replicas, or changes leaders; a learner promotes itself when it has caught up. So a shard
// never loses its last in-sync replica, and concurrent planners do no harm. Missing replicas come first, then spreading
// over zones, then relieving nodes that are near their retention limit, then balancing replicas and leaders. No node
// gets a replica that does not fit on it.
//
// The table has a row for each shard: `ready` lists its in-sync replicas, the leader first, and `learning` its
// learners. Hosts are the members that may hold replicas, because they are neither draining nor lost (hosts.ts).
//
// A lost member stays in `ready` until others have replaced its replica, so that it continues from that replica when it
// returns. Meanwhile it neither leads nor counts as a replica.
import { nodeOf, type ClusterTable, type TableRow } from '../../protocols/bus/cluster-table.ts'
import type { NodeId, ShardId } from '../../src/model/ids.ts'
import { DiskSpace } from './disk-space.ts'
import { Hosts } from './hosts.ts'
import { isMarkedLost } from './lost-replicas.ts'
import { repairingNodes } from '../../protocols/bus/older-members.ts'

/**
 * @param isThere false for nodes that have been unresponsive for so long that their replicas are replaced by new ones
 * on other nodes.
 * @param isSlow true for nodes that keep their replicas, but lead only the shards that no other node can lead.
 * @param isStarting true for nodes that have yet to report which replicas they have. Balancing waits for them.
 * @returns the rows; the same array if there is nothing to do.
 */
export function planShards(
  table: ClusterTable,
  isThere: (node: NodeId) => boolean,
  space = new DiskSpace(table),
  isSlow: (node: NodeId) => boolean = () => false,
  isStarting: (node: NodeId) => boolean = () => false,
): readonly TableRow[] {
  // Tracks each host's load during this step: `placeFor` chooses a host, and `learn` adds it to a row as a learner
  const hosts = new Hosts(table, isThere, space)
  if (hosts.all.length === 0) return table.rows

  const mayLead = (node: NodeId): boolean => hosts.has(node) && !isSlow(node)
  const step = { table, hosts, wanted: Math.min(table.copies, hosts.all.length), isThere, isSlow, mayLead }
  const plans = table.rows.map((row, shard) => planRow(step, shard, row))

  if (plans.some(({ row }, shard) => row !== table.rows[shard])) return plans.map(({ row }) => row)
  if (!plans.every(({ isSettled }) => isSettled) || hosts.all.some(isStarting)) return table.rows

  // All shards have their replicas. Only the first improvement that changes something is applied.
  for (const improve of [spreadOverZones, relieve, balanceReplicas]) {
    const planned = improve(table.rows, hosts)
    if (planned !== table.rows) return planned
  }
  return balanceLeaders(table.rows, hosts.all, mayLead)
}

/** What the plans of all rows share. */
type Step = Readonly<{
  table: ClusterTable
  hosts: Hosts
  /** The number of replicas of each shard: fewer than the table asks for if there are too few hosts. */
  wanted: number
  isThere: (node: NodeId) => boolean
  isSlow: (node: NodeId) => boolean
  mayLead: (node: NodeId) => boolean
}>

/**
 * Adds a missing replica or removes surplus ones, and replaces a lost or slow leader. The shard is settled if no
 * replica remains to be added, built or removed.
 */
function planRow(step: Step, shard: ShardId, before: TableRow): Readonly<{ row: TableRow; isSettled: boolean }> {
  const { table, hosts, wanted, isThere } = step
  // Learners on draining or lost nodes are dropped. A row without changes must remain the same object.
  let row = before.learning.every(hosts.has) ? before : { ...before, learning: before.learning.filter(hosts.has) }

  // If all in-sync replicas are down, a learner has no source to copy from, and would only keep its node from building
  // others.
  const needsLearner = row.ready.filter(hosts.has).length + row.learning.length < wanted && row.ready.some(isThere)
  const learner = needsLearner ? hosts.placeFor(shard, row) : undefined
  if (learner !== undefined) row = hosts.learn(shard, row, learner)

  const spare = spareReplicas(step, row)
  for (const node of spare) hosts.remove(shard, node)
  row = withoutSpare(table, row, spare, isThere)

  const leader = newLeader(step, row)
  if (leader !== undefined) row = ledBy(row, leader)

  const isComplete = !needsLearner && row.learning.length === 0 && row.ready.length >= wanted
  return { row, isSettled: isComplete && spare.length === 0 }
}

/** The surplus replicas to remove next. Those on draining or lost nodes go first. */
function spareReplicas({ table, hosts, wanted }: Step, { ready }: TableRow): readonly NodeId[] {
  const onHosts = ready.filter(hosts.has)
  if (onHosts.length < wanted || ready.length <= wanted) return []

  // With too few hosts to replace it, a lost member keeps its replica
  if (onHosts.length < table.copies) return ready.filter((node) => nodeOf(table, node)?.state !== 'member')
  if (onHosts.length < ready.length) return ready.filter((node) => !hosts.has(node))
  return [hosts.mostDispensable(onHosts)]
}

/** Undefined if the leader stays. */
function newLeader({ isThere, isSlow, mayLead }: Step, { ready }: TableRow): NodeId | undefined {
  const leader = ready[0]!
  if (!isThere(leader)) return ready.find(mayLead) ?? ready.find(isThere)
  return isSlow(leader) ? ready.find(mayLead) : undefined
}

/** The shards that lack a replica because no node has the disk space for it. */
export function shardsWithoutRoom(
  table: ClusterTable,
  isThere: (node: NodeId) => boolean,
  space: DiskSpace,
): ShardId[] {
  const hosts = new Hosts(table, isThere, space)
  return [...table.rows.keys()].filter((shard) => {
    const { ready, learning } = table.rows[shard]!
    const others = hosts.all.filter((node) => !ready.includes(node) && !learning.includes(node))
    const replicas = hosts.all.length - others.length
    return replicas < table.copies && others.length > 0 && !others.some((node) => hosts.fits(shard, node))
  })
}

/**
 * Removes surplus replicas, but only after the remaining nodes have checked that theirs are intact. An empty `verified`
 * in the row requests that check, and each node then adds itself to the list.
 */
function withoutSpare(
  table: ClusterTable,
  row: TableRow,
  spare: readonly NodeId[],
  isThere: (node: NodeId) => boolean,
): TableRow {
  const { verified, ...withoutCheck } = row
  const isCheckRequested = verified !== undefined
  if (spare.length === 0) return isCheckRequested ? withoutCheck : row

  const ready = row.ready.filter((node) => !spare.includes(node))
  // `repairingNodes` leaves out older releases, which cannot do the check
  const checkers = repairingNodes(table, ready.filter(isThere))
  if (checkers.every((node) => verified?.includes(node) === true)) return { ...withoutCheck, ready }
  return isCheckRequested ? row : { ...row, verified: [] }
}

/**
 * Adds a learner in another zone to shards that have two replicas in the same zone. A later step removes one of the
 * two.
 */
function spreadOverZones(rows: readonly TableRow[], hosts: Hosts): readonly TableRow[] {
  const spread = rows.map((row, shard) => {
    const taken = new Set(row.ready.map(hosts.zoneOf))
    if (taken.size === row.ready.length) return row
    const elsewhere = hosts.all.filter((host) => !taken.has(hosts.zoneOf(host)))
    const node = hosts.placeFor(shard, row, elsewhere)
    return node === undefined ? row : hosts.learn(shard, row, node)
  })
  return spread.some((row, shard) => row !== rows[shard]) ? spread : rows
}

/**
 * Moves one replica off a node that is near its retention limit, so that a small disk does not shorten the history of
 * all nodes.
 */
function relieve(rows: readonly TableRow[], hosts: Hosts): readonly TableRow[] {
  for (const [shard, row] of rows.entries())
    for (const from of row.ready.filter(hosts.isNearLimit)) {
      // A move only adds a learner, and a later step removes the most dispensable replica. That must be `from`'s.
      const targets = hosts.all.filter(
        (to) => hosts.hasAmpleRoom(shard, to) && hosts.mostDispensable([...row.ready, to]) === from,
      )
      const to = hosts.placeFor(shard, row, targets)
      if (to !== undefined) return rows.with(shard, hosts.learn(shard, row, to))
    }
  return rows
}

function ledBy(row: TableRow, leader: NodeId): TableRow {
  return { ...row, ready: [leader, ...row.ready.filter((node) => node !== leader)] }
}

/** Makes each node the leader of about equally many shards, because the leader of a shard answers its queries. */
function balanceLeaders(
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

/**
 * Moves a few replicas from the fullest nodes to the emptiest, until their counts differ by at most one. A move only
 * adds a learner; a later step removes the surplus replica.
 */
function balanceReplicas(rows: readonly TableRow[], hosts: Hosts): readonly TableRow[] {
  const moved = rows.slice()
  // By node: the number of replicas that the moves so far will take from it
  const leaving = new Map<number, number>()
  const load = (node: NodeId): number => hosts.replicasOf(node) - (leaving.get(node) ?? 0)

  // A move needs a receiver that stays well below its retention limit. Failing that, the receiver must stay less full
  // than the giver. That test is valid only for the giver's first move, because `fillOf` ignores planned removals.
  const hasRoomForMove = (shard: ShardId, from: NodeId, to: NodeId): boolean =>
    hosts.hasAmpleRoom(shard, to) || (!leaving.has(from) && hosts.fillOf(to, shard) < hosts.fillOf(from))

  // The replica that is removed in the end must be on the fuller node, or the shard would move back and forth forever
  const canMove = (shard: ShardId, row: TableRow, from: NodeId, to: NodeId): boolean =>
    row.learning.length === 0 &&
    row.ready.includes(from) &&
    hosts.placeFor(shard, row, [to]) !== undefined &&
    hasRoomForMove(shard, from, to) &&
    hosts.mostDispensable([...row.ready, to]) === from

  /** Zones may allow no move from the fullest node to the emptiest, so the next best pairs are tried too. */
  const nextMove = (): Readonly<{ shard: number; from: NodeId; to: NodeId }> | null => {
    const byLoad = hosts.all.toSorted((a, b) => load(a) - load(b) || a - b)
    for (const from of byLoad.toReversed()) {
      for (const to of byLoad.filter((node) => load(from) - load(node) >= 2)) {
        const movable = [...moved.keys()].filter((candidate) => canMove(candidate, moved[candidate]!, from, to))
        const shard = movable.find((candidate) => hosts.hasFiles(to, candidate)) ?? movable[0]
        if (shard !== undefined) return { shard, from, to }
      }
    }
    return null
  }

  for (let move = nextMove(); move !== null; move = nextMove()) {
    moved[move.shard] = hosts.learn(move.shard, moved[move.shard]!, move.to)
    leaving.set(move.from, (leaving.get(move.from) ?? 0) + 1)
  }
  return leaving.size > 0 ? moved : rows
}
