// A node is named after its host by default, and so may return under another name. Its entry in the table keeps the
// earlier names, so that the label `__promhive_node__` of a target still means the same node.
import type { ClusterNode } from '../../protocols/bus/cluster-table.ts'

/** A container may get a new host name at each start. */
const formerNamesMax = 32

/** Adds names, oldest first. Returns the same entry if it already has all of the names. */
export function withFormerNames(node: ClusterNode, names: readonly string[]): ClusterNode {
  const formerNames = node.formerNames ?? []
  const added = [...new Set(names)].filter((name) => name !== node.name && !formerNames.includes(name))
  return added.length === 0 ? node : { ...node, formerNames: [...formerNames, ...added].slice(-formerNamesMax) }
}
