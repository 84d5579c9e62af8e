// Chooses between the healthy replicas of a shard, in the first attempt of a read. The preferences, in order: a node
// that is not slow; a node in this node's zone; for rules, this node and then as few other nodes as possible; the shard
// leader. Queries of clients stay with the leaders, because more nodes finish a large query sooner.
import type { Membership } from '../../../actors/membership/membership.ts'
import { nodeOf } from '../../../protocols/bus/cluster-table.ts'
import type { NodeId, ShardId } from '../../model/ids.ts'
import type { Clock } from '../../ports/clock.ts'

/**
 * A node is slow if it takes `slowFactor` times as long as the quickest node would for as many shards, and `slowMs`
 * more.
 */
const slowFactor = 4
const slowMs = 150
/** After this time, a slow node is tried again. */
const avoidedMs = 30_000

export class ReplicaChoice {
  readonly #membership: Pick<Membership, 'number' | 'table' | 'slowPartOf'>
  readonly #clock: Clock
  readonly #slowUntilMs = new Map<NodeId, number>()

  constructor(membership: Pick<Membership, 'number' | 'table' | 'slowPartOf'>, clock: Clock) {
    this.#membership = membership
    this.#clock = clock
  }

  /** Records how long each node took for its part of one read. */
  note(parts: readonly Readonly<{ node: NodeId; shards: number; ms: number }>[]): void {
    const shardMs = parts.reduce((least, { shards, ms }) => Math.min(least, ms / shards), Infinity)
    for (const { node, shards, ms } of parts)
      if (ms > slowFactor * shardMs * shards + slowMs)
        this.#slowUntilMs.set(node, this.#clock.monotonicMs() + avoidedMs)
  }

  /** @param candidates for each shard, with its leader first. A shard without candidates gets no node. */
  choose(candidates: ReadonlyMap<ShardId, readonly NodeId[]>, wantsFewNodes: boolean): Map<ShardId, NodeId> {
    const { table, number } = this.#membership
    const nowMs = this.#clock.monotonicMs()
    const zone = nodeOf(table, number)?.zone ?? ''
    const isQuick = (node: NodeId): boolean =>
      this.#membership.slowPartOf(node) === undefined && nowMs >= (this.#slowUntilMs.get(node) ?? -Infinity)
    const isNear = (node: NodeId): boolean => zone !== '' && nodeOf(table, node)?.zone === zone

    let unassigned = [...candidates].flatMap(([shard, all]) =>
      all.length === 0 ? [] : { shard, nodes: prefer(prefer(all, isQuick), isNear) },
    )
    const chosen = new Map(unassigned.map(({ shard, nodes }) => [shard, nodes[0]!]))

    // Of equally good peers, each node picks the next by number after itself, so that not all nodes pick the same peer
    const distance = (node: NodeId): number => (node - number) >>> 0
    // Greedy set cover: take this node, then repeatedly the node with the most unassigned shards
    while (wantsFewNodes && unassigned.length > 0) {
      const replicas = Map.groupBy(
        unassigned.flatMap(({ nodes }) => nodes),
        (node) => node,
      )
      const [most] = [...replicas.keys()].sort(
        (a, b) => replicas.get(b)!.length - replicas.get(a)!.length || distance(a) - distance(b),
      )
      const next = replicas.has(number) ? number : most!
      for (const { shard, nodes } of unassigned) if (nodes.includes(next)) chosen.set(shard, next)
      unassigned = unassigned.filter(({ nodes }) => !nodes.includes(next))
    }
    return chosen
  }
}

function prefer(nodes: readonly NodeId[], isBetter: (node: NodeId) => boolean): readonly NodeId[] {
  return nodes.some(isBetter) ? nodes.filter(isBetter) : nodes
}
