// Asks every node for the facts from which stop-obstacles.ts decides whether a node can be stopped. This file uses only
// the requests of queries, which older nodes understand too, so it works during an upgrade.
import { diskSpaceOf, type Membership } from '../../../actors/membership/membership.ts'
import { requestDeadlineMs, viewDeadlineMs } from '../../../actors/membership/timers.ts'
import { owes } from '../../../cluster/placement/later-logs.ts'
import { totalOf } from '../../../protocols/bus/cluster-table.ts'
import type { NodeId, ShardId } from '../../core/model/ids.ts'
import { lossesOf } from '../../storage/shards/shared/losses.ts'
import { operations } from '../../storage/shards/shared/operations.ts'
import { operationRequest } from '../peers/operation-request.ts'
import type { Peers } from '../peers/peers.ts'
import type { OwnReplicas } from '../reading/replica-responder.ts'
import type { NodeReport } from './stop-obstacles.ts'
import { testQuery } from './test-query.ts'
import { viewRequest } from '../peers/questions.ts'

export type NodeReportDependencies = Readonly<{
  membership: Membership
  own: Pick<OwnReplicas, 'request' | 'view'>
  peers: Pick<Peers, 'request'>
}>

/** Leaves out the nodes that are down, starting or shutting down. */
export async function nodeReports(deps: NodeReportDependencies): Promise<Map<NodeId, NodeReport>> {
  const { membership } = deps
  const reports = new Map<NodeId, NodeReport>()
  // `isTakenOver`: the node is dead or unreachable, and others do its work
  const running = membership.table.nodes.filter(({ number }) => !membership.isTakenOver(number))
  await Promise.allSettled(running.map(async ({ number }) => reports.set(number, await reportOf(number, deps))))
  return reports
}

async function reportOf(node: NodeId, deps: NodeReportDependencies): Promise<NodeReport> {
  const { membership, own, peers } = deps
  const { rows, revision } = membership.table
  const shards = [...rows.keys()]
  // A node's view is what it knows about the logs. `kept` has an entry for each shard with spooled records. A node also
  // has unsent samples if it `owes` some: those of a lost log, which it has yet to write to the new log
  const view = await (node === membership.number
    ? own.view(shards, revision)
    : peers.request(node, viewRequest(shards, revision), viewDeadlineMs))

  // The shards for which the table lists an in-sync replica (`ready`) on this node
  const listed = shards.filter((shard) => rows[shard]!.ready.includes(node))
  return {
    ...(await testReplicas(node, listed, deps)),
    hasUnsentSamples: view.kept.length > 0 || rows.some((row) => owes(row, node)),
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
  { membership, own, peers }: NodeReportDependencies,
): Promise<Pick<NodeReport, 'inSync' | 'incomplete'>> {
  const total = totalOf(membership.table)
  // `isLookedUp`: each replica first catches up with the end of its log
  const options = { shards, total, offsets: shards.map(() => 0), isLookedUp: true, isLastAttempt: false }
  try {
    if (node === membership.number) await own.request(operations.labelNames, testQuery, options)
    else await peers.request(node, operationRequest(operations.labelNames, testQuery, options), requestDeadlineMs)
    return { inSync: shards, incomplete: [] }
  } catch (thrown) {
    // A loss is a time range in which a replica may lack samples. Replicas check for losses only after they have caught
    // up, so an error that names losses shows that all are in sync
    const incomplete = lossesOf(thrown).map(({ shard }) => shard)
    return { inSync: incomplete.length > 0 ? shards : [], incomplete }
  }
}
