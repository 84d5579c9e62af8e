// Tells the status which nodes are down, and will have their replicas replaced unless they return in time.
import { replacementWaitMs, type Membership } from '../../../actors/membership/membership.ts'
import { awaitedNodeOf } from '../../../cluster/placement/awaited-replicas.ts'
import type { NodeId } from '../../core/model/ids.ts'

/** By node, the remaining wait in seconds. Leaves out nodes whose replicas no other node could take, or copy. */
export function replacementWaits(membership: Membership): ReadonlyMap<NodeId, number> {
  const { nodes, rows, copies } = membership.table
  const hosts = nodes
    .filter(({ number, state }) => state === 'member' && membership.isAlive(number))
    .map(({ number }) => number)
  const isHost = (node: NodeId): boolean => hosts.includes(node)
  const isAwaited = (node: NodeId): boolean => replacementWaitMs(membership, node) > 0

  const waits = new Map<NodeId, number>()
  for (const row of rows) {
    const node = awaitedNodeOf(row, copies, isHost, isAwaited)
    const replicasOnHosts = [...row.ready, ...row.learning].filter(isHost).length
    const willGetReplica = row.ready.some(isHost) && replicasOnHosts < Math.min(copies, hosts.length)
    if (node !== undefined && willGetReplica) waits.set(node, Math.ceil(replacementWaitMs(membership, node) / 1000))
  }
  return waits
}
