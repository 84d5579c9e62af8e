// A node of an older release does not know the shared state that was added later, so it is not asked for it.
import type { ClusterTable } from '../../protocols/bus/cluster-table.ts'
import { nodeSupports, type Capability } from '../../protocols/bus/older-members.ts'
import type { GossipResponse } from '../../protocols/bus/peer-message.ts'
import type { GossipHive } from './hive-peer.ts'

/** An empty name in a response says that the node does not keep the state. `HivePeer` lists it as 'absent'. */
const absent: GossipResponse = { name: '', parts: [] }

/**
 * Sends requests only to nodes whose release has a feature (`capability`). The others count as not having the state.
 */
export function requestIfSupported(
  gossip: Pick<GossipHive, 'request'>,
  membership: Readonly<{ table: ClusterTable }>,
  capability: Capability,
): GossipHive['request'] {
  return async (node, request, timeoutMs) =>
    nodeSupports(membership.table, node, capability) ? gossip.request(node, request, timeoutMs) : absent
}
