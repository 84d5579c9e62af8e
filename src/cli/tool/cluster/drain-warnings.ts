// What `promhive cluster drain` says before it gives its order. It asks no question and refuses nothing, because
// scripts drain nodes too, and the operator may have no choice.
import type { ClusterStatus } from '../../../../protocols/http/cluster-responses.ts'
import { currentNodes, findNode } from '../../../../protocols/http/node-states.ts'
import { describeLoss, lossesWithout } from '../../../replication/status/node-losses.ts'

/** Describes what the hive will lack without these nodes. */
export function drainWarnings(status: ClusterStatus, names: readonly string[]): string[] {
  const named = names.map((name) => findNode(status.nodes, name))
  const nodes = currentNodes(status).filter((node) => named.includes(node))
  const leavesMember = status.nodes.some((node) => node.state === 'member' && !nodes.includes(node))
  // The hive refuses an unknown name and the last member with a message of its own
  if (named.includes(undefined) || !leavesMember || nodes.length === 0) return []

  return lossesWithout({ nodes, kind: 'drain' }, status).map((loss) => describeLoss(loss, nodes))
}
