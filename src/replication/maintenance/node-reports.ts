// Asks every node for the facts from which stop-obstacles.ts decides whether a node can be stopped.
import { diskSpaceOf, type Membership } from '../../../actors/membership/membership.ts'
import { requestDeadlineMs, viewDeadlineMs } from '../../../actors/membership/timers.ts'
import { owes } from '../../../cluster/placement/later-logs.ts'
import { totalOf } from '../../../protocols/bus/cluster-table.ts'
import type { NodeId, ShardId } from '../../core/model/ids.ts'
import { lossesOf } from '../../storage/shards/shared/losses.ts'
import { operations } from '../../storage/shards/shared/operations.ts'
import { operationRequest, readAtLogEnd } from '../peers/operation-request.ts'
import type { Peers } from '../peers/peers.ts'
import type { OwnReplicas } from '../reading/replica-responder.ts'
import type { NodeReport } from './stop-obstacles.ts'
import { testQuery } from './test-query.ts'
import { viewRequest } from '../peers/questions.ts'

export type NodeReportDependencies = Readonly<{
  membership: Membership
  /** Responds for this node, as `peers` does for the others. */
  own: Pick<OwnReplicas, 'request' | 'view'>
  peers: Pick<Peers, 'request'>
}>

/** Leaves out the nodes that are down, starting or shutting down. */
export async function nodeReports(deps: NodeReportDependencies): Promise<Map<NodeId, NodeReport>> {
  const { membership } = deps
  const reports = new Map<NodeId, NodeReport>()
  // `isTakenOver`: the node is dead or unreachable, and others do its work
  const running = membership.table.nodes.filter(({ number }) => !membership.isTakenOver(number))
  const requests = running.map(async ({ number }) => {
    reports.set(number, await requestReport(number, deps))
  })
  await Promise.allSettled(requests)
  return reports
}

async function requestReport(node: NodeId, deps: NodeReportDependencies): Promise<NodeReport> {
  const { membership, own: localNode, peers } = deps
  const { rows, revision } = membership.table
  const shards = [...rows.keys()]

  // A node's view is what it knows about the logs and its spool, where records wait on its disk for NATS
  const view = await (node === membership.number
    ? localNode.view(shards, revision)
    : peers.request(node, viewRequest(shards, revision), viewDeadlineMs))
  const hasSpooledRecords = view.kept.length > 0

  // The shards for which the table lists an in-sync replica (`ready`) on this node
  const listedInSync = shards.filter((shard) => rows[shard]!.ready.includes(node))
  return {
    ...(await testReplicas(node, listedInSync, deps)),
    // A node owes the samples of a lost log until it has written them to the new log
    hasUnsentSamples: hasSpooledRecords || rows.some((row) => owes(row, node)),
    isDiskFull: diskSpaceOf(membership).isFull(node),
  }
}

/**
 * Runs one test query on all these replicas of a node. So if one replica cannot reach the end of its log, none of them
 * counts as in sync.
 */
async function testReplicas(
  node: NodeId,
  shards: readonly ShardId[],
  { membership, own: localNode, peers }: NodeReportDependencies,
): Promise<Pick<NodeReport, 'inSync' | 'incomplete'>> {
  const options = readAtLogEnd(shards, totalOf(membership.table))
  try {
    if (node === membership.number) await localNode.request(operations.labelNames, testQuery, options)
    else await peers.request(node, operationRequest(operations.labelNames, testQuery, options), requestDeadlineMs)
    return { inSync: shards, incomplete: [] }
  } catch (thrown) {
    // A loss is a time range in which a replica may lack samples. Replicas check for losses only after they have caught
    // up, so an error that names losses shows that all are in sync
    const incomplete = lossesOf(thrown).map(({ shard }) => shard)
    return { inSync: incomplete.length > 0 ? shards : [], incomplete }
  }
}
