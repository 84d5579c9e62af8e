// The nodes that may hold replicas, with the load that each has so far in one step of planning (plan-shards.ts).
// In a shard's row, `ready` lists the nodes with in-sync replicas, and `learning` those that are building one.
import type { ClusterTable, TableRow } from '../../protocols/bus/cluster-table.ts'
import type { NodeId, ShardId } from '../../src/core/model/ids.ts'
import type { DiskSpace } from './disk-space.ts'

/** The maximum number of replicas that one node builds at the same time. */
const learningMax = 2
/**
 * Fractions of a node's retention limit. Above the high watermark, a node gives replicas to nodes that stay below the
 * low one. The gap keeps replicas from moving back and forth as blocks are written and deleted.
 */
const watermarks = { low: 0.8, high: 0.9 } as const

type Load = {
  /** The number of replicas, including those that the node is still building. */
  replicas: number
  /** The number of replicas that the node is still building. */
  learning: number
  /** The size of these replicas. */
  bytes: number
  /**
   * The size after the pending imports. A shard imports its series from blocks that are not divided by shard, such as
   * those that Prometheus wrote.
   */
  finalBytes: number
}

export class Hosts {
  readonly nodes: readonly NodeId[]
  readonly #loads: ReadonlyMap<NodeId, Load>
  readonly #zones: ReadonlyMap<NodeId, string>
  readonly #space: DiskSpace

  /** @param isNotLost false for nodes that have been down for a minute. */
  constructor({ nodes, rows }: ClusterTable, isNotLost: (node: NodeId) => boolean, space: DiskSpace) {
    this.nodes = nodes
      .filter(({ number, state }) => state === 'member' && isNotLost(number))
      .map(({ number }) => number)
    this.#loads = new Map(this.nodes.map((node) => [node, { replicas: 0, learning: 0, bytes: 0, finalBytes: 0 }]))
    this.#zones = new Map(nodes.map(({ number, zone }) => [number, zone]))
    this.#space = space

    rows.forEach(({ ready, learning }, shard) => {
      for (const node of ready) this.#changeLoad(shard, node, { replicas: 1, learning: 0 })
      for (const node of learning) this.#changeLoad(shard, node, { replicas: 1, learning: 1 })
    })
  }

  /** Adds to a node's counts, or subtracts from them. Ignores nodes that are not hosts. */
  #changeLoad(shard: ShardId, node: NodeId, { replicas, learning }: Pick<Load, 'replicas' | 'learning'>): void {
    const load = this.#loads.get(node)
    if (load === undefined) return
    load.replicas += replicas
    load.learning += learning
    load.bytes += replicas * this.#space.sizeOf(node, shard)
    load.finalBytes += replicas * this.#space.finalSizeOf(node, shard)
  }

  readonly has = (node: NodeId): boolean => this.#loads.has(node)
  readonly zoneOf = (node: NodeId): string | undefined => this.#zones.get(node)
  readonly isNearLimit = (node: NodeId): boolean => this.limitFraction(node) > watermarks.high

  /** Whether a node still has files of the shard, even if the table lists no replica there. */
  hasFiles(node: NodeId, shard: ShardId): boolean {
    return this.#space.hasFiles(node, shard)
  }

  replicaCountOf(node: NodeId): number {
    return this.#loads.get(node)?.replicas ?? 0
  }

  /**
   * The fraction of its retention limit that a node uses, or would use with one more replica. Pending imports count,
   * because a node that imports later than the others only seems to have room.
   */
  limitFraction(node: NodeId, addedShard?: ShardId): number {
    const addedBytes = addedShard === undefined ? 0 : this.#space.finalSizeOf(node, addedShard)
    const finalBytes = this.#loads.get(node)?.finalBytes ?? 0
    return this.#space.fractionOfLimit(node, finalBytes + addedBytes)
  }

  /**
   * Whether a node has the disk space for a replica. Pending imports do not count: an import without room waits, and
   * must not keep a shard from getting its replicas.
   */
  fits(shard: ShardId, node: NodeId): boolean {
    const usedBytes = this.#loads.get(node)?.bytes ?? 0
    return this.#space.fits(node, usedBytes + this.#space.sizeOf(node, shard))
  }

  /** Whether a node would stay well below its retention limit with a replica of this shard. */
  hasAmpleRoom(shard: ShardId, node: NodeId): boolean {
    return this.limitFraction(node, shard) <= watermarks.low
  }

  /**
   * The best node for one more replica, or undefined if none can take it: in another zone if possible, then one with
   * ample room, then one that still has the shard's files, then the one with the fewest shards.
   */
  chooseHost(shard: ShardId, row: TableRow, allowedNodes = this.nodes): NodeId | undefined {
    const holders = [...row.ready, ...row.learning]
    const usedZones = new Set(holders.filter(this.has).map(this.zoneOf))
    const canBuildMore = (node: NodeId): boolean => this.#loads.get(node)!.learning < learningMax
    const candidates = allowedNodes.filter(
      (node) => !holders.includes(node) && canBuildMore(node) && this.fits(shard, node),
    )

    // In each ranking, the lower value wins
    const zoneRank = (node: NodeId): number => (usedZones.has(this.zoneOf(node)) ? 1 : 0)
    // All nodes below the low watermark rank equally
    const fillRank = (node: NodeId): number => Math.max(watermarks.low, this.limitFraction(node, shard))
    const downloadRank = (node: NodeId): number => (this.hasFiles(node, shard) ? 0 : 1)
    const [best] = candidates.sort(
      (a, b) =>
        zoneRank(a) - zoneRank(b) ||
        fillRank(a) - fillRank(b) ||
        downloadRank(a) - downloadRank(b) ||
        this.replicaCountOf(a) - this.replicaCountOf(b) ||
        a - b,
    )
    return best
  }

  /**
   * Chooses the node whose surplus replica is removed: preferably one that shares its zone with another replica, then
   * one near its retention limit, then the one with the most shards.
   */
  mostDispensable(ready: readonly NodeId[]): NodeId {
    const replicasInZone = (node: NodeId): number =>
      ready.filter((other) => this.zoneOf(other) === this.zoneOf(node)).length
    // All nodes below the high watermark rank equally
    const fillRank = (node: NodeId): number => Math.max(watermarks.high, this.limitFraction(node))
    const [chosen] = ready.toSorted(
      (a, b) =>
        replicasInZone(b) - replicasInZone(a) ||
        fillRank(b) - fillRank(a) ||
        this.replicaCountOf(b) - this.replicaCountOf(a) ||
        b - a,
    )
    return chosen!
  }

  /** Adds a replica to a node's load, and returns the row with that node as a learner. */
  addLearner(shard: ShardId, row: TableRow, node: NodeId): TableRow {
    this.#changeLoad(shard, node, { replicas: 1, learning: 1 })
    return { ...row, learning: [...row.learning, node] }
  }

  /** Subtracts an in-sync replica from a node's load. */
  removeReplica(shard: ShardId, node: NodeId): void {
    this.#changeLoad(shard, node, { replicas: -1, learning: 0 })
  }
}
