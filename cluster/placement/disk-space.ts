// Decides which replicas fit on a node, from the sizes that all nodes report in their heartbeats. A node that passes
// its retention size makes the whole hive delete its oldest blocks, so a copy or a split that does not fit would cost
// history.
//
// A report lists each of a node's replicas as [shard, bytes, splitBytes], and its `limitBytes` is the retention size,
// or 0 for none. A foreign block, such as one that Prometheus wrote, has series of all shards, and each replica imports
// its own part.
import type { ClusterTable } from '../../protocols/bus/cluster-table.ts'
import { shardOfHash } from '../../protocols/bus/shard-numbers.ts'
import type { DiskReport } from '../../protocols/bus/heartbeat.ts'
import type { NodeId, ShardId } from '../../src/core/model/ids.ts'

/** The part of a disk's space that replicas may take. Compactions and snapshots need the rest. */
const usableShare = 0.9
/** With less free space, not even the snapshot of a small head can be written. */
const freeBytesMin = 1024 * 1024

export const usedBytes = ({ replicas }: DiskReport): number => replicas.reduce((sum, [, bytes]) => sum + bytes, 0)

export function listsShard(report: DiskReport | undefined, shard: ShardId): boolean {
  return report?.replicas.some(([listed]) => listed === shard) === true
}

/** The size that a node's replicas may have together. */
export function capacityBytes(report: DiskReport): number {
  const { limitBytes, freeBytes, reservedBytes = 0 } = report
  const replicaBytes = usedBytes(report)

  // The smallest of three limits applies
  const byRetention = limitBytes || Infinity
  const byDiskSize = usableShare * (replicaBytes + freeBytes)
  // The reserve is kept free for new samples
  const byReserve = replicaBytes + Math.max(0, freeBytes - reservedBytes)
  return Math.floor(Math.min(byRetention, byDiskSize, byReserve))
}

function keepLargest(bytesByShard: Map<ShardId, number>, shard: ShardId, bytes: number): void {
  bytesByShard.set(shard, Math.max(bytes, bytesByShard.get(shard) ?? 0))
}

/**
 * Any replica counts as fitting on a node that has sent no report. Such a node is starting, and will check its space
 * before it copies a replica.
 */
export class DiskSpace {
  /** By node: its report, and the sizes of its in-sync replicas. */
  readonly #reports = new Map<NodeId, Readonly<{ report: DiskReport; sizes: ReadonlyMap<ShardId, number> }>>()
  /** By shard: the size of its largest in-sync replica. */
  readonly #bytesByShard = new Map<ShardId, number>()
  /** For shards that have yet to import foreign blocks: their sizes after these pending imports. */
  readonly #finalBytesByShard = new Map<ShardId, number>()
  /** The size that is assumed for a shard of which no node has reported an in-sync replica. */
  readonly #averageBytes: number = 0

  constructor(table: ClusterTable, reportOf: (node: NodeId) => DiskReport | undefined = () => undefined) {
    for (const { number } of table.nodes) {
      const report = reportOf(number)
      if (report === undefined) continue

      // Only an in-sync replica (`ready`) shows a shard's full size. The others are still growing.
      const inSync = report.replicas.filter(([shard]) => table.rows[shard]?.ready.includes(number))
      this.#reports.set(number, { report, sizes: new Map(inSync.map(([shard, bytes]) => [shard, bytes])) })

      for (const [shard, bytes] of inSync) keepLargest(this.#bytesByShard, shard, bytes)
      for (const [shard, pendingBytes] of report.pending ?? [])
        keepLargest(this.#finalBytesByShard, shard, this.sizeOf(number, shard) + pendingBytes)
    }

    const totalBytes = this.#bytesByShard.values().reduce((sum, bytes) => sum + bytes, 0)
    this.#averageBytes = totalBytes / Math.max(1, this.#bytesByShard.size)
  }

  /** Whether a node has a replica of the shard on its disk, even one that the table does not list. */
  hasFiles(node: NodeId, shard: ShardId): boolean {
    return listsShard(this.#reports.get(node)?.report, shard)
  }

  /** The size of a shard's replica on a node, or the size that it would have there. */
  sizeOf(node: NodeId, shard: ShardId): number {
    const bytesOnNode = this.#reports.get(node)?.sizes.get(shard)
    return bytesOnNode ?? this.#bytesByShard.get(shard) ?? this.#averageBytes
  }

  /** Like `sizeOf`, after the pending imports. */
  finalSizeOf(node: NodeId, shard: ShardId): number {
    return Math.max(this.sizeOf(node, shard), this.#finalBytesByShard.get(shard) ?? 0)
  }

  /** Whether a node can hold replicas of this total size. */
  fits(node: NodeId, bytes: number): boolean {
    const report = this.#reports.get(node)?.report
    return report === undefined || (!this.isFull(node) && bytes <= capacityBytes(report))
  }

  /** The fraction of a node's retention limit that this size takes; 0 if it has no limit. */
  fractionOfLimit(node: NodeId, bytes: number): number {
    const limitBytes = this.#reports.get(node)?.report.limitBytes || Infinity
    return bytes / limitBytes
  }

  isFull(node: NodeId): boolean {
    const freeBytes = this.#reports.get(node)?.report.freeBytes ?? Infinity
    return freeBytes < freeBytesMin
  }

  /**
   * Whether a node has room for the split that creates the shard `child`, and for those that have happened since its
   * report.
   */
  fitsSplit(node: NodeId, child: ShardId): boolean {
    const report = this.#reports.get(node)?.report
    if (report === undefined) return true

    // `splitBytes` is what a split adds to a replica, because both halves of a block repeat parts of its index
    const splitBytesByShard = new Map(report.replicas.map(([shard, , splitBytes]) => [shard, splitBytes]))
    let bytes = usedBytes(report)
    // The hive had `report.shards` shards at the time of the report, and each split adds the shard with the next
    // number. A shard's number is also a hash of its series, so `shardOfHash` finds the shard that had them then.
    for (let newShard = report.shards; newShard <= child; newShard++) {
      const ancestor = shardOfHash(newShard, report.shards)
      bytes += splitBytesByShard.get(ancestor) ?? 0
    }
    return this.fits(node, bytes)
  }
}
