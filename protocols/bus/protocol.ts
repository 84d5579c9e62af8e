// The protocol number says which release a node runs, and rises with each release. Nodes of neighbouring releases share
// a hive. A node states its number in its heartbeats, and in its entry of the table, where it outlasts the process. The
// entry's field is called `reads`, because release 0.11 drops fields that it does not know.
//
//   protocol   release
//   9          0.11
//   10         0.12
import type { ClusterNode } from './cluster-table.ts'
import type { Heartbeat } from './heartbeat.ts'

export const currentProtocol = 10
const previousProtocol = currentProtocol - 1
const previousRelease = '0.11'

/** Whether a node is more than one release behind. Its heartbeat may be newer than its entry. */
export function isTooOld(node: ClusterNode, heartbeat?: Pick<Heartbeat, 'protocol'>): boolean {
  return (heartbeat?.protocol ?? node.reads ?? 0) < previousProtocol
}

/** What an operator must do about running nodes that are too old. */
export function upgradeAdvice(names: readonly string[]): string {
  const [runs, them] = names.length === 1 ? ['runs', 'it'] : ['run', 'them']
  return (
    `${names.join(', ')} ${runs} a release before ${previousRelease}. ` +
    `Upgrade ${them} to ${previousRelease} first, or stop all nodes and upgrade them together`
  )
}
