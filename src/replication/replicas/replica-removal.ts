// Decides when a node may delete its replica of a shard. That the table no longer lists a replica is not enough: after
// the next reboot of another machine, it may be the only one with the shard's history.
import { plannedRows, type Membership } from '../../../actors/membership/membership.ts'
import { nodeOf } from '../../../protocols/bus/cluster-table.ts'
import type { NodeId, ShardId } from '../../core/model/ids.ts'

/** Why a replica is to be deleted. */
export type Removal =
  /** The table does not list it. `inSync`: the other nodes whose replicas have all its records. */
  | Readonly<{ kind: 'surplus'; inSync: readonly NodeId[] }>
  /** The files of its replacement are on this disk. */
  | Readonly<{ kind: 'replaced' }>
  /** It has just been downloaded, and cannot catch up with its source, or exceeds the retention size. */
  | Readonly<{ kind: 'incomplete' | 'oversized' }>

export function mayDelete(
  { table, number }: Pick<Membership, 'table' | 'number'>,
  shard: ShardId,
  removal: Removal,
): boolean {
  // The nodes with an in-sync replica, those that build one, and those with one that was built from the log alone
  const { ready, learning, partial = [] } = table.rows[shard]!
  switch (removal.kind) {
    case 'replaced':
      return true
    case 'incomplete':
    case 'oversized':
      return !ready.includes(number)
    case 'surplus': {
      if ([...ready, ...learning, ...partial].includes(number)) return false
      const isDrained = nodeOf(table, number)?.state !== 'member'
      const inSyncCount = removal.inSync.filter((node) => ready.includes(node)).length
      // `copies` is the configured number of replicas. A node that leaves the hive needs only one successor.
      const inSyncMin = isDrained ? 1 : table.copies
      return inSyncCount >= inSyncMin
    }
  }
}

/**
 * Whether the planner, which assigns replicas, is still moving replicas to this node, as it does after an absence. The
 * node then keeps the replicas that the table no longer lists for it, so that it need not download them again.
 */
export function mayBeHandedBack(membership: Membership): boolean {
  const { table, number } = membership
  const replicaCountOf = (node: NodeId): number => table.rows.filter(({ ready }) => ready.includes(node)).length
  // A difference of one replica cannot be evened out
  const hasTooFew = table.nodes.some((node) => replicaCountOf(node.number) - replicaCountOf(number) >= 2)
  if (nodeOf(table, number)?.state !== 'member' || !hasTooFew) return false

  // `verified` is set while the planner waits to remove a replica
  const isMoving = table.rows.some(({ learning, verified }) => learning.length > 0 || verified !== undefined)
  // Planning returns the same array if it has nothing to change
  return isMoving || plannedRows(membership) !== table.rows
}
