// Chooses the nodes that run NATS, in a hive that manages it: one server for up to two members, and otherwise
// three. Two servers would be worse than one, because both would be needed. Each choice of servers is a generation.
import type { ClusterNode } from '../../protocols/bus/cluster-table.ts'
import { runsNats, type Generation } from '../../protocols/bus/nats-generation.ts'
import type { NodeId } from '../../src/core/model/ids.ts'

const clusterSize = 3

const serverCount = (memberCount: number): number => (memberCount >= clusterSize ? clusterSize : 1)
const membersOf = (nodes: readonly ClusterNode[]): ClusterNode[] => nodes.filter(({ state }) => state === 'member')

/** Depends only on joins and drains, so that no timeout changes the servers. */
export function needsNewServers(nodes: readonly ClusterNode[], current: Generation): boolean {
  const members = membersOf(nodes)
  const stayingServers = members.filter(({ number }) => runsNats(current, number))
  return stayingServers.length !== current.servers.length || stayingServers.length !== serverCount(members.length)
}

/**
 * The NATS servers of the next generation: in different zones if possible, and otherwise the current ones. Null if the
 * hive has to wait.
 * @param isAble whether a node responds, and can run a server.
 */
export function chooseServers(
  nodes: readonly ClusterNode[],
  current: Generation,
  isAble: (node: NodeId) => boolean,
): Generation['servers'] | null {
  const members = membersOf(nodes)
  const ableMembers = members.filter(({ number }) => isAble(number))
  const wantedCount = serverCount(members.length)
  if (ableMembers.length < wantedCount) return null

  // The nodes that already run a server come first
  const hasServer = ({ number }: ClusterNode): boolean => runsNats(current, number)
  const preferred = [...ableMembers.filter(hasServer), ...ableMembers.filter((node) => !hasServer(node))]

  // One node of each zone, and then the others
  const isFirstInZone = (node: ClusterNode): boolean => preferred.find(({ zone }) => zone === node.zone) === node
  const ranked = [...preferred.filter(isFirstInZone), ...preferred.filter((node) => !isFirstInZone(node))]
  return ranked.slice(0, wantedCount).map(serverOn)
}

/** NATS refuses some characters in the name of a server. The node's number keeps a changed name unique. */
export function serverOn({ number, name }: Pick<ClusterNode, 'number' | 'name'>): Generation['servers'][number] {
  const safeName = name.replace(/[^\w.:-]/g, '_')
  return { node: number, name: safeName === name ? name : `${safeName}-${number}` }
}
