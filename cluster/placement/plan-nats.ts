// Chooses the nodes that run NATS, in a hive that manages it: one server for up to two members, and otherwise
// three. Two servers would be worse than one, because both would be needed. Each choice of servers is a generation.
import type { ClusterNode } from '../../protocols/bus/cluster-table.ts'
import { runsNats, type Generation } from '../../protocols/bus/nats-generation.ts'
import type { NodeId } from '../../src/core/model/ids.ts'

const serverCount = (nodes: number): number => (nodes >= 3 ? 3 : 1)
const membersOf = (nodes: readonly ClusterNode[]): ClusterNode[] => nodes.filter(({ state }) => state === 'member')

/** Depends only on joins and drains, so that no timeout changes the servers. */
export function needsNewServers(nodes: readonly ClusterNode[], current: Generation): boolean {
  const members = membersOf(nodes)
  const staying = members.filter(({ number }) => runsNats(current, number))
  return staying.length !== current.servers.length || staying.length !== serverCount(members.length)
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
  const able = members.filter(({ number }) => isAble(number))
  const count = serverCount(members.length)
  if (able.length < count) return null

  // The nodes that already run a server come first
  const preferred = able.toSorted((a, b) => Number(runsNats(current, b.number)) - Number(runsNats(current, a.number)))
  const firstOfZones = preferred.filter((node) => preferred.find(({ zone }) => zone === node.zone) === node)
  // One node of each zone, and then the others
  return [...new Set([...firstOfZones, ...preferred])].slice(0, count).map(serverOn)
}

/** NATS refuses some characters in the name of a server. The node's number keeps a changed name unique. */
export function serverOn({ number, name }: Pick<ClusterNode, 'number' | 'name'>): Generation['servers'][number] {
  const safe = name.replace(/[^\w.:-]/g, '_')
  return { node: number, name: safe === name ? name : `${safe}-${number}` }
}
