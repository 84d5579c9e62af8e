// The backend of the HTTP routes that show and manage a hive. It delegates to this node's membership, and to the
// functions in src/replication/status/.
import { findNode } from '../../../protocols/http/node-states.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import type { ClusterBackend } from '../../web/api/prometheus/cluster-routes.ts'
import type { ClusterNode } from '../../../protocols/bus/cluster-table.ts'
import { natsServerText, troubledNatsServers } from '../../../protocols/http/cluster-responses.ts'
import { stopCheck, type StopFacts } from '../../replication/maintenance/stop-obstacles.ts'
import type { NodeMembership } from '../../../actors/membership/node-membership.ts'
import type { NatsHealth } from '../../../cluster/nats/server-health.ts'
import { clusterStatus, type NodeDetails } from '../../replication/status/hive-status.ts'
import { nodeWarnings } from '../../replication/status/impaired-nodes.ts'
import { machineLoss } from '../../replication/status/machine-loss.ts'

/** What the status shows beyond the membership. */
export type StatusSources = NodeDetails &
  Readonly<{
    /** The number of records that wait on this node for the NATS servers. */
    recordsSpooled: () => number
    /** Why JetStream currently rejects writes for lack of storage; null if it does not. */
    natsFull: () => string | null
    warnings: () => readonly string[]
    /** Why this node cannot do its work now; null if it can. */
    whyNotAvailable: ClusterBackend['whyNotAvailable']
    /** Has the nodes test which receivers of notifications they can reach. */
    testReceivers: ClusterBackend['testReceivers']
    /** Asks each node about its replicas, for the check whether a node may be stopped. */
    nodeReports: () => Promise<StopFacts['reports']>
    natsHealth: NatsHealth
    /** Whether the nodes run in Kubernetes pods, whose addresses do not tell machines apart. */
    isInPods: boolean
  }>

/** @param listReplicas asks all nodes for their replicas, which the API calls `copies`. */
export function clusterBackend(
  hiveName: string,
  membership: NodeMembership,
  listReplicas: ClusterBackend['copies'],
  sources?: StatusSources,
): ClusterBackend {
  const requireNode = (nameOrNumber: string): ClusterNode => nodeNamed(membership.table.nodes, nameOrNumber)
  return {
    status() {
      const status = clusterStatus(hiveName, membership, sources)
      const natsServers = sources?.natsHealth.servers ?? []
      return {
        ...status,
        recordsKept: sources?.recordsSpooled() ?? 0,
        natsFull: sources?.natsFull() ?? null,
        natsServers,
        ...(sources && { machineLoss: machineLoss(status, sources.natsHealth.redundancy, sources.isInPods) }),
        warnings: [
          ...troubledNatsServers({ natsServers }).map(natsServerText),
          ...nodeWarnings(membership, status.nodes),
          ...(sources?.warnings() ?? []),
        ],
      }
    },
    // A node whose clock is wrong is not ready
    whyNotReady: () => membership.clocks.problem,
    whyNotAvailable: () => sources?.whyNotAvailable() ?? null,
    testReceivers: async () => sources?.testReceivers(),
    async okToStop(nameOrNumber) {
      // Without a name, the question is about this node
      const number = nameOrNumber === '' ? membership.number : requireNode(nameOrNumber).number
      // The test of receivers is awaited only for its effect: its results appear in `status` below
      const [reports = new Map(), laggingServers = null] = await Promise.all([
        sources?.nodeReports(),
        sources?.natsHealth.laggingNow(),
        sources?.testReceivers(),
      ])

      const status = this.status()
      const node = status.nodes.find((candidate) => candidate.number === number)!
      // The NATS servers that the hive runs itself; none with external NATS
      const managedServers = membership.table.nats?.servers ?? []
      return stopCheck(node, { status, reports, laggingServers, managedServers })
    },
    copies: listReplicas,
    drain: async (nodes) => membership.drain(nodes.map((node) => requireNode(node).number)),
    restore: async (node) => membership.restore(requireNode(node).number),
    assign: async (node, instances) => membership.assign(requireNode(node).number, instances),
    rebalance: () => membership.rebalance(),
    reshard: (shards) => membership.reshard(shards),
  }
}

/** Like `findNode`, but throws NOT_FOUND. */
export function nodeNamed<Node extends Pick<ClusterNode, 'name' | 'number' | 'state'>>(
  nodes: readonly Node[],
  nameOrNumber: string,
): Node {
  const node = findNode(nodes, nameOrNumber)
  if (node !== undefined) return node

  const names = [...new Set(nodes.map(({ name }) => name))].join(', ')
  throw new PromhiveError('NOT_FOUND', `the hive has no node ${JSON.stringify(nameOrNumber)}; it has ${names}`, {
    node: nameOrNumber,
  })
}
