// Remembers the shards whose in-sync replicas have all failed a query's last attempt. Later queries that accept a
// partial result do not try these replicas until one of their nodes sends heartbeats or responds to a ping. In the
// table, `ready` lists the nodes with a shard's in-sync replicas.
import { within, type Clock } from '../../core/ports/clock.ts'
import type { Membership } from '../../../actors/membership/membership.ts'
import type { Peers } from '../peers/peers.ts'
import { viewDeadlineMs } from '../../../actors/membership/timers.ts'
import type { NodeId, ShardId } from '../../core/model/ids.ts'

/** How often the nodes of an unavailable shard are pinged. */
const pingEveryMs = 5_000
/**
 * How long a query waits for the pings of an unavailable shard's nodes. The wait is short, because a request to a dead
 * host takes seconds to fail.
 */
const pingWaitMs = 250

export class UnavailableShards {
  readonly #membership: Membership
  readonly #peers: Peers
  readonly #clock: Clock
  readonly #shards = new Set<ShardId>()
  #lastPingMs = -Infinity

  constructor(deps: Readonly<{ membership: Membership; peers: Peers; clock: Clock }>) {
    this.#membership = deps.membership
    this.#peers = deps.peers
    this.#clock = deps.clock
    this.#membership.onChange(() => {
      for (const shard of this.#membership.table.rows.keys()) {
        if (!this.has(shard)) this.#shards.delete(shard)
      }
    })
  }

  get size(): number {
    return this.#shards.size
  }

  add(shard: ShardId): void {
    this.#shards.add(shard)
  }

  /** Whether a shard is still unavailable. Always false on a partitioned node, which cannot know who is alive. */
  has(shard: ShardId): boolean {
    const { ready } = this.#membership.table.rows[shard]!
    const { number, isPartitioned } = this.#membership
    if (isPartitioned || !this.#shards.has(shard)) return false
    const hasLiveReplica = ready.some((node) => node === number || this.#membership.isAlive(node))
    return !hasLiveReplica
  }

  /**
   * Pings the nodes of unavailable shards. A node without heartbeats may still respond, for example if it uses other
   * NATS servers now.
   */
  async ping(): Promise<void> {
    const { rows } = this.#membership.table
    for (const shard of this.#shards) if (!this.has(shard)) this.#shards.delete(shard)
    if (this.#shards.size === 0 || this.#clock.monotonicMs() - this.#lastPingMs < pingEveryMs) return

    this.#lastPingMs = this.#clock.monotonicMs()
    const pingNode = async (node: NodeId): Promise<void> => {
      await this.#peers.request(node, { kind: 'ping' }, viewDeadlineMs)
      for (const shard of this.#shards) if (rows[shard]!.ready.includes(node)) this.#shards.delete(shard)
    }
    const unresponsive = new Set([...this.#shards].flatMap((shard) => rows[shard]!.ready))
    const pings = Promise.allSettled(Array.from(unresponsive, pingNode))
    await within(this.#clock, pingWaitMs, pings)
  }
}
