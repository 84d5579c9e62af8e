// Plans which nodes hold the replicas of each shard, one step at a time. A step adds learners (nodes that are building
// a replica), removes surplus replicas, or changes leaders; a learner promotes itself when it has caught up. So a shard
// never loses its last in-sync replica, and concurrent planners do no harm. Missing replicas come first, then spreading
// over zones, then relieving nodes that are near their retention limit, then balancing replicas and leaders. No node
// gets a replica that does not fit on it.
//
// Hosts are the members that may hold replicas, because they are neither draining nor lost (hosts.ts).
//
// A lost member stays in `ready` until others have replaced its replica, so that it continues from that replica when it
// returns. Meanwhile it does not lead, and its replacement may wait (awaited-replicas.ts).
import { nodeOf, type ClusterTable, type TableRow } from '../../protocols/bus/cluster-table.ts'
import type { NodeId, ShardId } from '../../src/core/model/ids.ts'
import { awaitedNodeOf } from './awaited-replicas.ts'
import { balanceLeaders, balanceReplicas, withLeader, relieveNodeNearLimit, spreadOverZones } from './balance-shards.ts'
import { DiskSpace } from './disk-space.ts'
import { Hosts } from './hosts.ts'
import { isMarkedLost } from './lost-replicas.ts'

type NodeTest = (node: NodeId) => boolean

/** Each applies to no node by default. */
export type NodeConditions = Readonly<{
  /** Nodes that are much slower than the rest keep their replicas, but lead only the shards that no other node can. */
  isSlow?: NodeTest
  /** Balancing waits for the nodes that have yet to report which replicas they have. */
  isStarting?: NodeTest
  /** A node that is catching up after its start leaves its shards to another leader, unless that one `isDown`. */
  isCatchingUp?: NodeTest
  isDown?: NodeTest
  /** The members whose replicas are not replaced yet, even if they are lost. */
  isAwaited?: NodeTest
}>

const never: NodeTest = () => false

/**
 * @param isNotLost false for lost nodes: they have been unresponsive for so long that they are no hosts any more.
 * @returns the rows; the same array if there is nothing to do.
 */
export function planShards(
  table: ClusterTable,
  isNotLost: (node: NodeId) => boolean,
  space = new DiskSpace(table),
  { isSlow = never, isStarting = never, isAwaited = never, isCatchingUp = never, isDown = never }: NodeConditions = {},
): readonly TableRow[] {
  // Tracks each host's load during this step
  const hosts = new Hosts(table, isNotLost, space)
  if (hosts.nodes.length === 0) return table.rows

  const mayLead = (node: NodeId): boolean => hosts.has(node) && !isSlow(node) && !isCatchingUp(node)
  const replicasWanted = Math.min(table.copies, hosts.nodes.length)
  const step = { table, hosts, replicasWanted, isNotLost, isSlow, isAwaited, isCatchingUp, isDown, mayLead }
  const plans = table.rows.map((row, shard) => planRow(step, shard, row))

  const hasAnyRowChanged = plans.some(({ row }, shard) => row !== table.rows[shard])
  if (hasAnyRowChanged) return plans.map(({ row }) => row)

  if (plans.some(({ state }) => state === 'changing') || hosts.nodes.some(isStarting)) return table.rows
  // Replicas that were balanced without an awaited node would move again when it returns
  if (plans.some(({ state }) => state === 'waiting')) return balanceLeaders(table.rows, hosts.nodes, mayLead)

  // All shards have their replicas. Only the first improvement that changes something is applied.
  for (const improve of [spreadOverZones, relieveNodeNearLimit, balanceReplicas]) {
    const planned = improve(table.rows, hosts)
    if (planned !== table.rows) return planned
  }
  return balanceLeaders(table.rows, hosts.nodes, mayLead)
}

/** What the plans of all rows share. */
type Step = Readonly<{
  table: ClusterTable
  hosts: Hosts
  /** The number of replicas of each shard: fewer than the table asks for (`copies`) if there are too few hosts. */
  replicasWanted: number
  isNotLost: (node: NodeId) => boolean
  isSlow: (node: NodeId) => boolean
  isAwaited: (node: NodeId) => boolean
  isCatchingUp: (node: NodeId) => boolean
  isDown: (node: NodeId) => boolean
  mayLead: (node: NodeId) => boolean
}>

/** A shard is `changing` while a replica remains to be added, built or removed, and `waiting` for an awaited node. */
type RowPlan = Readonly<{ row: TableRow; state: 'settled' | 'changing' | 'waiting' }>

/** Adds a missing replica or removes surplus ones, and replaces a leader that is lost, slow or behind. */
function planRow(step: Step, shard: ShardId, original: TableRow): RowPlan {
  const { table, hosts, replicasWanted, isNotLost, isAwaited } = step
  // Learners on draining or lost nodes are dropped. A row without changes must remain the same object.
  let row = original.learning.every(hosts.has)
    ? original
    : { ...original, learning: original.learning.filter(hosts.has) }

  // If all in-sync replicas are down, a learner has no source to copy from, and would only keep its node from building
  // others.
  const replicasOnHosts = row.ready.filter(hosts.has).length + row.learning.length
  const canGetReplica = replicasOnHosts < replicasWanted && row.ready.some(isNotLost)
  const isWaiting = canGetReplica && awaitedNodeOf(row, table.copies, hosts.has, isAwaited) !== undefined
  const needsLearner = canGetReplica && !isWaiting
  const learner = needsLearner ? hosts.chooseHost(shard, row) : undefined
  if (learner !== undefined) row = hosts.addLearner(shard, row, learner)

  const surplus = surplusReplicas(step, row)
  for (const node of surplus) hosts.removeReplica(shard, node)
  row = withoutSurplusOnceVerified(step, row, surplus)

  const leader = newLeader(step, row)
  if (leader !== undefined) row = withLeader(row, leader)

  const isComplete = !needsLearner && row.learning.length === 0 && row.ready.length >= replicasWanted
  if (!isComplete || surplus.length > 0) return { row, state: 'changing' }
  return { row, state: isWaiting ? 'waiting' : 'settled' }
}

/** The surplus replicas to remove next. Those on draining or lost nodes go first. */
function surplusReplicas({ table, hosts, replicasWanted }: Step, { ready }: TableRow): readonly NodeId[] {
  const onHosts = ready.filter(hosts.has)
  if (onHosts.length < replicasWanted || ready.length <= replicasWanted) return []

  // With too few hosts to replace it, a lost member keeps its replica. Only those of draining nodes are removed
  if (onHosts.length < table.copies) return ready.filter((node) => nodeOf(table, node)?.state !== 'member')
  if (onHosts.length < ready.length) return ready.filter((node) => !hosts.has(node))
  return [hosts.mostDispensable(onHosts)]
}

/** Undefined if the leader stays. */
function newLeader({ isNotLost, isSlow, isCatchingUp, isDown, mayLead }: Step, row: TableRow): NodeId | undefined {
  const { ready } = row
  const leader = ready[0]!
  if (!isNotLost(leader)) return ready.find(mayLead) ?? ready.find(isNotLost)
  if (isCatchingUp(leader)) return ready.find((node) => mayLead(node) && !isDown(node) && !isMarkedLost(row, node))
  return isSlow(leader) ? ready.find(mayLead) : undefined
}

/**
 * Removes surplus replicas, but only after the remaining nodes have checked that theirs are intact. An empty `verified`
 * in the row requests that check, and each node then adds itself to the list.
 */
function withoutSurplusOnceVerified({ isNotLost }: Step, row: TableRow, surplus: readonly NodeId[]): TableRow {
  const { verified, ...withoutCheck } = row
  const isCheckRequested = verified !== undefined
  if (surplus.length === 0) return isCheckRequested ? withoutCheck : row

  const ready = row.ready.filter((node) => !surplus.includes(node))
  const checkers = ready.filter(isNotLost)
  if (checkers.every((node) => verified?.includes(node) === true)) return { ...withoutCheck, ready }
  return isCheckRequested ? row : { ...row, verified: [] }
}

/** The shards that lack a replica because no node has the disk space for it. */
export function shardsWithoutRoom(
  table: ClusterTable,
  isNotLost: (node: NodeId) => boolean,
  space: DiskSpace,
): ShardId[] {
  const hosts = new Hosts(table, isNotLost, space)
  return [...table.rows.keys()].filter((shard) => {
    const { ready, learning } = table.rows[shard]!
    const hostsWithoutReplica = hosts.nodes.filter((node) => !ready.includes(node) && !learning.includes(node))
    const replicaCount = hosts.nodes.length - hostsWithoutReplica.length
    return (
      replicaCount < table.copies &&
      hostsWithoutReplica.length > 0 &&
      !hostsWithoutReplica.some((node) => hosts.fits(shard, node))
    )
  })
}
