// `ok-to-stop` for a node before release 0.8, such as the one that is about to be upgraded. Such a node cannot test
// the other nodes, so the tool decides from its status pages. They have less information, so the tool also requires
// the hive to be settled, with all replicas on their intended nodes. `status.underWay` lists what is missing for that.
import {
  troubledNatsServers,
  type ClusterStatus,
  type ReplicaStatus,
  type StopCheck,
} from '../../../../protocols/http/cluster-responses.ts'
import { findNode } from '../../../../protocols/http/node-states.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import { stopCheck, type NodeReport } from '../../../replication/maintenance/stop-obstacles.ts'
import type { ApiClient } from '../api-client.ts'

/** Under load, some records are always on their way to a replica. */
const recordsBehindMax = 20

/** @param name the node to stop; '' for the one that has sent `status`. */
export async function olderStopCheck(client: ApiClient, status: ClusterStatus, name: string): Promise<StopCheck> {
  const node = findNode(status.nodes, name || status.node)
  if (node === undefined) throw new PromhiveError('NOT_FOUND', `the hive has no node ${JSON.stringify(name)}`)

  const replicas = (await client.request('GET', '/api/promhive/copies', [])).data as readonly ReplicaStatus[]
  const byNode = Map.groupBy(replicas, (replica) => replica.node)
  const reports = new Map(Array.from(byNode, ([number, own]) => [number, reportOf(own)]))
  const laggingServers = troubledNatsServers(status).map((server) => server.name)

  // The state of NATS is up to half a minute old, so a node that has just stopped must be noticed by its replicas
  const unresponsive = status.nodes
    .filter(({ number, shards }) => number !== node.number && shards > 0 && !reports.has(number))
    .map((other) => `${other.name} does not respond`)
  const reasons = [
    ...stopCheck(node, { status, reports, laggingServers, managedServers: [] }).reasons,
    ...unresponsive,
    ...status.underWay,
  ]
  return { node: node.name, ok: reasons.length === 0, reasons }
}

/**
 * A hive is not settled while it has damage, or while the responding node has records that NATS has yet to accept. So
 * the report can leave these out.
 */
function reportOf(replicas: readonly ReplicaStatus[]): NodeReport {
  const inSync = replicas.filter(({ behind }) => behind <= recordsBehindMax).map(({ shard }) => shard)
  return { inSync, incomplete: [], hasUnsentSamples: false, isDiskFull: false }
}
