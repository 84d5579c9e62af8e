// Decides whether a hive can do without one of its nodes for a while (`promhive cluster ok-to-stop`).
import type { Generation } from '../../../protocols/bus/nats-generation.ts'
import type { ClusterNodeStatus, ClusterStatus } from '../../../protocols/http/cluster-responses.ts'
import { currentNodes, hasLeft, otherNodes } from '../../../protocols/http/node-states.ts'
import type { NodeId, ShardId } from '../../model/ids.ts'

export type NodeReport = Readonly<{
  /** The shards whose replica has caught up with its log. The table also lists replicas that have not. */
  inSync: readonly ShardId[]
  /** The shards whose replica lacks samples, because of damage or a pending import. */
  incomplete: readonly ShardId[]
  /** Whether the node has samples that the logs lack: spooled ones, or those of a lost log. */
  hasUnsentSamples: boolean
  isDiskFull: boolean
}>

export type StopFacts = Readonly<{
  status: ClusterStatus
  /** Only of the nodes that respond. */
  reports: ReadonlyMap<NodeId, NodeReport>
  /** The NATS servers that are missing or behind; null if a stream has no leader. */
  laggingServers: readonly string[] | null
  /** Empty if NATS is external. */
  managedServers: Generation['servers']
}>

/** Describes what must change before the node is stopped; empty if nothing. */
export function stopObstacles(node: ClusterNodeStatus, facts: StopFacts): string[] {
  const { status, reports } = facts
  // A node that has left the hive has neither replicas nor work, so only its own unsent samples matter
  if (hasLeft(node))
    return unsentObstacles(
      status.nodes.filter(({ number }) => number === node.number),
      facts,
    )
  if (currentNodes(status).length === 1) return [`${node.name} is the only node`]
  if (status.cutOff) return [`${status.node} has no contact to NATS`]

  const others = otherNodes(status, node.number).filter(({ number, alive }) => alive && reports.has(number))
  if (others.length === 0) return ['no other node responds']
  return [
    ...replicaObstacles(node, others, facts),
    ...workObstacles(others),
    ...natsObstacles(node, others, facts),
    ...unsentObstacles(status.nodes, facts),
  ]
}

type Nodes = readonly ClusterNodeStatus[]

function unsentObstacles(nodes: Nodes, { reports }: StopFacts): string[] {
  return nodes
    .filter(({ number }) => reports.get(number)?.hasUnsentSamples === true)
    .map(({ name }) => `${name} has samples that are not replicated yet`)
}

/** Finds the shards that depend on `node`, the node to be stopped. */
function* replicaObstacles(node: ClusterNodeStatus, others: Nodes, { status, reports }: StopFacts): Iterable<string> {
  const own = reports.get(node.number)
  const needed = status.shards.filter(({ ready }, shard) => {
    const inSync = others.map(({ number }) => reports.get(number)!).filter((report) => report.inSync.includes(shard))
    // No other node is in sync. The shard may depend on `node` even if that has only a partial replica
    if (inSync.length === 0) return true
    // If the replica on `node` is incomplete too, stopping the node makes nothing worse
    const isIntactHere = ready.includes(node.name) && own?.incomplete.includes(shard) !== true
    return isIntactHere && inSync.every(({ incomplete }) => incomplete.includes(shard))
  })
  if (needed.length > 0)
    yield `no other node has a complete, in-sync replica for ${needed.length} of ${status.shards.length} shards`
}

function* workObstacles(others: Nodes): Iterable<string> {
  // `configuration` is a checksum, which is empty until the node has applied a configuration
  const working = others.filter(({ configuration }) => configuration !== '')
  if (working.length === 0) yield 'no other node is ready to scrape and to evaluate rules'
  else if (working.every(({ scrapes }) => scrapes === 'handed-over')) yield 'no other node reaches the targets'
}

function* natsObstacles(node: ClusterNodeStatus, others: Nodes, facts: StopFacts): Iterable<string> {
  const { laggingServers, managedServers, reports } = facts
  if (laggingServers === null) return yield 'a stream of NATS has no leader'

  // If the hive runs NATS itself, a node without a server does not affect NATS. External servers are always checked,
  // because one may share the node's machine
  const ownServer = managedServers.find((server) => server.node === node.number)
  if (managedServers.length > 0 && ownServer === undefined) return

  // NATS needs some seconds to notice that a server has stopped together with its node
  const stopped = managedServers.filter((server) => !reports.has(server.node)).map(({ name }) => name)
  for (const name of new Set([...laggingServers, ...stopped]))
    if (name !== ownServer?.name) yield `the NATS server ${name} is missing or behind`

  // A hive of two has one server. While that is down, the other node spools its samples
  if (managedServers.length === 1 && others.every(({ number }) => reports.get(number)!.isDiskFull))
    yield 'no other node has disk space to spool samples while NATS is down'
}
