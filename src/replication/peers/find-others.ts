// Replaces heartbeats while this node is partitioned from NATS, or NATS has lost the hive's table: asks the other
// members by HTTP whether they are alive and connected to NATS. Each member responds with its view: what it knows
// about NATS and the table.
import type { OtherMembers } from '../../../actors/membership/lost-table.ts'
import type { Membership } from '../../../actors/membership/membership.ts'
import { viewDeadlineMs } from '../../../actors/membership/timers.ts'
import { decodeTable } from '../../../protocols/bus/cluster-table.ts'
import { otherNodes } from '../../../protocols/http/node-states.ts'
import type { Peers } from './peers.ts'
import { viewRequest } from './questions.ts'

/** Also passes on to the membership what NATS would have delivered: newer tables, and whose disk is full. */
export async function findOthers(membership: Membership, peers: Peers): Promise<OtherMembers> {
  const noShards = [] as const
  // A response has the member's table only if that is newer than this revision.
  const request = viewRequest(noShards, membership.table.revision)
  const others = otherNodes(membership.table, membership.number).map(({ number }) => number)
  const outcomes = await Promise.allSettled(others.map((node) => peers.request(node, request, viewDeadlineMs)))
  const views = outcomes.flatMap((outcome, i) =>
    outcome.status === 'fulfilled' ? [{ ...outcome.value, node: others[i]! }] : [],
  )

  for (const { table } of views) if (table !== null) membership.learn(decodeTable(table))
  for (const { node, isFull } of views) membership.fullNodes.setFull(node, isFull === true)

  return {
    connectedToNats: views.filter(({ isCutOff: isPartitionedFromNats }) => !isPartitionedFromNats).length,
    unresponsive: others.filter((_, i) => outcomes[i]!.status === 'rejected'),
    // A member whose NATS servers lack the table also lists the members whose heartbeats it receives.
    groups: views.map(({ here: membersInContact }) => membersInContact).filter((members) => members !== undefined),
  }
}
