// Decides whether a query may trust a shard's leader to have all acknowledged records without asking NATS.
//
// A leader applies each record before it acks it. But a new leader may still lack records that its predecessor has
// acked, so it is trusted only once it is settled: when it has led for `settledMs`.
import type { Clock } from '../../core/ports/clock.ts'
import { inSyncNodes, leaderOf, type Membership } from '../../../actors/membership/membership.ts'
import { partitionedMs, settledMs } from '../../../actors/membership/timers.ts'
import type { NodeId, ShardId } from '../../core/model/ids.ts'
import type { ReadIndex } from '../../storage/shards/shared/isolation.ts'
import type { OwnReplicas } from './replica-responder.ts'

/** Stands for the leader of a shard without in-sync replicas. No node has this number. */
const noLeader = 0
/** Stands for the leader of a shard that no node has claimed in a read index. It equals no other leader. */
const unclaimed = -1

export class SettledLeaders {
  readonly #membership: Membership
  readonly #localNode: OwnReplicas
  readonly #clock: Clock
  /** By shard: its leader, and when that node became the leader. */
  readonly #leaders: { node: NodeId; sinceMs: number }[] = []

  constructor(deps: Readonly<{ membership: Membership; own: OwnReplicas; clock: Clock }>) {
    this.#membership = deps.membership
    this.#localNode = deps.own
    this.#clock = deps.clock
    // The first node in `ready`, the list of in-sync replicas, is the leader. The first leaders count as settled.
    this.#membership.table.rows.forEach(({ ready }, shard) => {
      this.#leaders[shard] = { node: ready[0] ?? noLeader, sinceMs: -Infinity }
    })

    // A leader is trusted to have all records only after it has led for `settledMs`. Follow every change of the
    // membership, so that this time starts again for a leader that was briefly down, even if no query ran during its
    // absence.
    this.#membership.onChange(() => {
      for (const shard of this.#membership.table.rows.keys()) this.#trackLeader(shard)
    })
  }

  /**
   * Whether the node has certainly led the shard for `settledMs`, so that it need not fetch the end of the log before
   * it responds.
   */
  isLeader(shard: ShardId, node: NodeId): boolean {
    const leader = this.#trackLeader(shard)
    // `quietMs` is the time without a response from JetStream, in which this node may have missed a change
    if (this.#localNode.quietMs > partitionedMs || this.#mayLoseLead(shard, node)) return false
    if (node !== leader.node) return false

    const hasLedForMs = this.#clock.monotonicMs() - leader.sinceMs
    // After a recent partition, this node cannot know whether another node was the leader meanwhile.
    return Math.min(hasLedForMs, this.#membership.connectedForMs) > settledMs
  }

  /**
   * Whether a read index is of the current table, and names the settled leader of each of these shards. A read index
   * has each shard's newest offset and leader, as the nodes have reported them to a query.
   */
  isValidIndex(index: ReadIndex | undefined, shards: readonly ShardId[]): boolean {
    return (
      index?.revision === this.#membership.table.revision &&
      shards.every((shard) => this.isLeader(shard, index.leaders[shard] ?? unclaimed))
    )
  }

  /** Returns the shard's leader, and records the time if it has changed. */
  #trackLeader(shard: ShardId): Readonly<{ node: NodeId; sinceMs: number }> {
    const previous = this.#leaders[shard]
    const node = leaderOf(this.#membership, shard)
    if (previous?.node !== node) this.#leaders[shard] = { node, sinceMs: this.#clock.monotonicMs() }
    return this.#leaders[shard]!
  }

  /**
   * Whether the planner (the node that assigns replicas) may soon replace `node` as the shard's leader, because
   * replicas are moving. If the leader were partitioned at that moment, it would not learn of the change, and would
   * answer without the records that its successor acks.
   */
  #mayLoseLead(shard: ShardId, node: NodeId): boolean {
    const { rows, nodes, copies: replicationFactor } = this.#membership.table
    const row = rows[shard]!
    const isBuildingReplica = row.learning.length > 0
    const waitsToRemoveReplica = row.verified !== undefined
    if (isBuildingReplica || waitsToRemoveReplica) return true

    const hasSurplusReplica = inSyncNodes(this.#membership, shard).length > replicationFactor
    const isDraining = nodes.find(({ number }) => number === node)?.state === 'draining'
    return hasSurplusReplica || isDraining
  }
}
