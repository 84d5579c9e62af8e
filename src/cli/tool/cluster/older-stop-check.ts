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

  const { data } = await client.request('GET', '/api/promhive/copies')
  const replicasByNode = Map.groupBy(data as readonly ReplicaStatus[], (replica) => replica.node)
  const reports = new Map(Array.from(replicasByNode, ([number, replicas]) => [number, reportOf(replicas)]))
  const laggingServers = troubledNatsServers(status).map((server) => server.name)

  // The state of NATS is up to half a minute old. So a node that has just stopped shows only in that it has shards, but
  // reports no replicas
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
 * Builds a node's report from its replicas. The report never shows damage or unsent samples, and need not: with damage,
 * or with records that the responding node has yet to pass to NATS, the hive is not settled anyway.
 */
function reportOf(replicas: readonly ReplicaStatus[]): NodeReport {
  const inSync = replicas.filter(({ behind }) => behind <= recordsBehindMax).map(({ shard }) => shard)
  return { inSync, incomplete: [], hasUnsentSamples: false, isDiskFull: false }
}
