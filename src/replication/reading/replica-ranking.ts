// Decides which replica of a shard a query reads: plain facts in, nodes out. hive-holders.ts collects the facts.
//
// Completeness comes first, then the chance of a response, then speed. Each preference narrows the choice, unless no
// replica would remain, so a shard that has any replica is always read.
import type { NodeId, ShardId } from '../../core/model/ids.ts'

/** What a poll of the nodes has shown about a replica (hive-view.ts). */
export type PolledReplica = Readonly<{
  hasResponded: boolean
  /** It lacks so many records of its log that a query would have to wait for long. */
  isFarBehind: boolean
  /** It lacks records that wait for NATS on their writer's disk. */
  lacksSpooled: boolean
  /** It lacks records of its log, and cannot get them now. */
  isStuck: boolean
  /** Its node has no connection to NATS. */
  isPartitioned: boolean
  /** It has the last record that any node knows of. */
  hasReachedEnd: boolean
  /** NATS has just confirmed the end of the log to its node. */
  isEndConfirmed: boolean
}>

export type ReplicaFacts = Readonly<{
  node: NodeId
  /** It is on the node that runs the query. */
  isLocal: boolean
  /** It has refused this query, because it may lack samples in the query's range. */
  hasLoss: boolean
  /** It has refused this query, because acknowledged records have not reached it (unapplied-records.ts). */
  lacksUnapplied: boolean
  /** Its node's heartbeats arrive. */
  isAlive: boolean
  /** No request to its node has failed recently. Another one might take seconds to fail. */
  isReachable: boolean
  isSlow: boolean
  isInSameZone: boolean
  /** Null unless the query has polled the nodes, which it does when it cannot rely on NATS. */
  polled: PolledReplica | null
}>

export type Ranking = Readonly<{
  /** The replica that is most likely to give a complete response, usually the leader. */
  safest: NodeId
  /** The quickest of the replicas that are as complete, alive and reachable. Empty if there is no such replica. */
  quickest: readonly NodeId[]
}>

type Preference = (replica: ReplicaFacts) => boolean

// Each list begins with its most important preference.

const completeness: readonly Preference[] = [
  ({ hasLoss }) => !hasLoss,
  ({ polled }) => polled?.hasResponded === true,
  ({ polled }) => polled?.isFarBehind === false,
  ({ polled }) => polled?.lacksSpooled === false,
  ({ polled }) => polled?.isStuck === false,
  ({ polled }) => polled?.isPartitioned === false,
  ({ polled }) => polled?.hasReachedEnd === true,
  ({ polled }) => polled?.isEndConfirmed === true,
]

const isHealthy: Preference = ({ isAlive, isReachable }) => isAlive && isReachable
const health: readonly Preference[] = [isHealthy, ({ isAlive }) => isAlive]

/** A partitioned node gets no heartbeats. It also misses other nodes' writes, so it prefers their replicas. */
const healthWhilePartitioned: readonly Preference[] = [
  ({ isLocal, isReachable }) => !isLocal && isReachable,
  ({ isLocal }) => isLocal,
]

/** Ranks below health, because a few missing records are no reason to wait for a node that is probably down. */
const hasAcknowledgedRecords: Preference = ({ lacksUnapplied }) => !lacksUnapplied

const speed: readonly Preference[] = [({ isSlow }) => !isSlow, ({ isInSameZone }) => isInSameZone]

/**
 * Returns null if there is no replica.
 * @param replicas the in-sync replicas that have not failed in this query, the leader first. Their order breaks ties.
 * @param isPartitioned whether the node that runs the query has no connection to NATS.
 */
export function rankReplicas(replicas: readonly ReplicaFacts[], isPartitioned: boolean): Ranking | null {
  const complete = narrow(replicas, completeness)
  const healthPreferences = isPartitioned ? healthWhilePartitioned : health
  const [safest] = narrow(complete, [...healthPreferences, hasAcknowledgedRecords])
  if (safest === undefined) return null

  const quickest = narrow(complete.filter(isHealthy), [hasAcknowledgedRecords, ...speed])
  return { safest: safest.node, quickest: quickest.map(({ node }) => node) }
}

/** Keeps the replicas that meet each preference in turn. A preference that none of them meets is skipped. */
function narrow(replicas: readonly ReplicaFacts[], preferences: readonly Preference[]): readonly ReplicaFacts[] {
  let remaining = replicas
  for (const isBetter of preferences) if (remaining.some(isBetter)) remaining = remaining.filter(isBetter)
  return remaining
}

/**
 * Chooses among equally good replicas so that few nodes are asked: this node, and then repeatedly the node with the
 * most remaining shards (greedy set cover). A shard without candidates gets no node.
 */
export function onFewestNodes(
  candidates: ReadonlyMap<ShardId, readonly NodeId[]>,
  localNode: NodeId,
): Map<ShardId, NodeId> {
  // Of equally good peers, each node picks the next by number after itself, so that not all nodes pick the same peer.
  // `>>> 0` wraps negative differences around, so lower numbers come last.
  const distance = (node: NodeId): number => (node - localNode) >>> 0
  const chosen = new Map<ShardId, NodeId>()
  let remaining = [...candidates].filter(([, nodes]) => nodes.length > 0)

  while (remaining.length > 0) {
    const shardCounts = new Map<NodeId, number>()
    for (const node of remaining.flatMap(([, nodes]) => nodes)) shardCounts.set(node, (shardCounts.get(node) ?? 0) + 1)
    const byCount = [...shardCounts.keys()].sort(
      (a, b) => shardCounts.get(b)! - shardCounts.get(a)! || distance(a) - distance(b),
    )
    const next = shardCounts.has(localNode) ? localNode : byCount[0]!

    for (const [shard, nodes] of remaining) if (nodes.includes(next)) chosen.set(shard, next)
    remaining = remaining.filter(([shard]) => !chosen.has(shard))
  }
  return chosen
}
