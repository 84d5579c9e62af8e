// Decides which replicas a node opens when it starts.
import type { Membership } from '../../../actors/membership/membership.ts'
import { firstShardsOf, type TableRow } from '../../../protocols/bus/cluster-table.ts'
import { hiveShardsMax } from '../../../protocols/bus/shard-numbers.ts'
import type { NodeId, ShardId } from '../../core/model/ids.ts'
import type { Disk } from '../../core/ports/disk.ts'
import { shardDirectory } from '../../storage/shards/shared/shard-files.ts'

type Dependencies = Readonly<{ membership: Membership; disk: Disk; dataDirectory: string }>

/**
 * Every replica on disk is opened, even if the table does not list it: a dropped replica may have samples that others
 * lack, and a split creates a replica before the table lists its shard. A shard without files is opened only by the
 * node with its only in-sync replica. That is how the founder of a hive gets its first, empty replicas.
 */
export function shardsToOpen({ membership, disk, dataDirectory }: Dependencies): ShardId[] {
  const { table, number } = membership
  // `firstShardsOf` is the number of shards before any split
  const isFoundedHere = (shard: ShardId): boolean => shard < firstShardsOf(table) && isAlone(table.rows[shard]!, number)
  const possibleShards = Array.from({ length: Math.max(table.rows.length, hiveShardsMax) }, (_, shard) => shard)
  return possibleShards.filter((shard) => isFoundedHere(shard) || disk.exists(shardDirectory(dataDirectory, shard)))
}

/** Whether a node has the only in-sync replica of a shard, as the founder of a hive has at first. */
export function isAlone({ ready }: TableRow, node: NodeId): boolean {
  return ready.length === 1 && ready[0] === node
}
