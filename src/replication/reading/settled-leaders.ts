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

export class SettledLeaders {
  readonly #membership: Membership
  readonly #own: OwnReplicas
  readonly #clock: Clock
  /** By shard: its leader, and when that node became the leader. */
  readonly #leaders: { node: NodeId; sinceMs: number }[] = []

  constructor(deps: Readonly<{ membership: Membership; own: OwnReplicas; clock: Clock }>) {
    this.#membership = deps.membership
    this.#own = deps.own
    this.#clock = deps.clock
    // The first node in `ready`, the list of in-sync replicas, is the leader. No node has the number 0.
    this.#membership.table.rows.forEach(({ ready }, shard) => {
      this.#leaders[shard] = { node: ready[0] ?? 0, sinceMs: -Infinity }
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
    if (this.#own.quietMs > partitionedMs || this.#mayMove(shard, node)) return false
    // After a recent partition, this node cannot know whether another node was the leader meanwhile.
    return (
      node === leader.node &&
      Math.min(this.#clock.monotonicMs() - leader.sinceMs, this.#membership.connectedForMs) > settledMs
    )
  }

  /**
   * Whether a read index is of the current table, and names the settled leader of each of these shards. A read index
   * has each shard's newest offset and leader, as the nodes have reported them to a query. -1 stands for a shard that
   * no node has claimed.
   */
  isValidIndex(index: ReadIndex | undefined, shards: readonly ShardId[]): boolean {
    return (
      index?.revision === this.#membership.table.revision &&
      shards.every((shard) => this.isLeader(shard, index.leaders[shard] ?? -1))
    )
  }

  /** Returns the shard's leader, and records the time if it has changed. */
  #trackLeader(shard: ShardId): Readonly<{ node: NodeId; sinceMs: number }> {
    const known = this.#leaders[shard]
    const node = leaderOf(this.#membership, shard)
    if (known?.node !== node) this.#leaders[shard] = { node, sinceMs: this.#clock.monotonicMs() }
    return this.#leaders[shard]!
  }

  /**
   * Whether the planner may soon replace `node` as the shard's leader, because replicas are moving. If the leader were
   * partitioned at that moment, it would not learn of the change, and would answer without the records that its
   * successor acks.
   */
  #mayMove(shard: ShardId, node: NodeId): boolean {
    const { rows, nodes, copies: replicas } = this.#membership.table
    // `learning` lists the nodes that build a replica. `verified` is set while the planner waits to remove a replica
    const { learning, verified } = rows[shard]!
    return (
      learning.length > 0 ||
      verified !== undefined ||
      inSyncNodes(this.#membership, shard).length > replicas ||
      nodes.find(({ number }) => number === node)?.state === 'draining'
    )
  }
}
