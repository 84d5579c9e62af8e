// The life cycle of one process as a member of a hive. node-membership.ts sends the events, from the table and from
// heartbeats.
//
//   joining ──admitted──▶ active ◀──▶ draining ──▶ left ──restored by an operator──▶ joining
//   from each of these: superseded, displaced
//
// An established member is a node to which the table gives a replica or work. A new node is admitted once such a member
// knows of it.
import { setup } from 'xstate'
import type { ClusterTable } from '../../protocols/bus/cluster-table.ts'
import type { NodeState } from '../../protocols/http/node-states.ts'
import type { NodeId } from '../../src/core/model/ids.ts'

/** Why a process is fenced, which means that it must stop acting as a member for good. */
export type Fence = 'superseded' | 'displaced'

/** The events `member`, `draining` and `left` say how the table lists the node. */
export type MemberEvent = Readonly<{ type: 'admitted' | NodeState | Fence }>

/** The transitions that all states share until the process is fenced: each event leads to the state of its name. */
const fences = { superseded: 'superseded', displaced: 'displaced' } as const

export const memberMachine = setup({ types: { events: {} as MemberEvent } }).createMachine({
  id: 'member',
  initial: 'joining',
  states: {
    // The node takes no writes until an established member knows of it. During a NATS outage, nodes answer queries
    // without a warning if they reach every member in their own table, so they would miss the samples of a node that
    // their table does not list.
    joining: { on: { admitted: 'active', ...fences } },
    active: { tags: 'admitted', on: { draining: 'draining', left: 'left', ...fences } },
    // Other nodes are taking over this node's replicas and work.
    draining: { tags: 'admitted', on: { member: 'active', left: 'left', ...fences } },
    // The node has no replicas and no work, but still passes on writes and queries.
    left: { tags: 'admitted', on: { member: 'joining', draining: 'joining', ...fences } },
    // A newer process runs as the same node, for example on a copy of the data directory.
    superseded: { tags: 'fenced' },
    // An older hive of the same name has returned to the NATS servers.
    displaced: { tags: 'fenced' },
  },
})

/**
 * Whether a node has work, or a replica that is in sync (`ready`), being built (`learning`) or incomplete (`partial`).
 * Only admitted nodes assign replicas and work, so a node that has some is an established member.
 */
export function isEstablished({ rows, work }: ClusterTable, node: NodeId): boolean {
  return (
    work.includes(node) ||
    rows.some(({ ready, learning, partial = [] }) => [...ready, ...learning, ...partial].includes(node))
  )
}

/**
 * Whether a node is admitted without a heartbeat of an established member: it is established itself, or all established
 * members are lost and drained. By draining a lost node, an operator declares that it will not come back.
 * @param isLost whether a node has sent no heartbeat for a minute.
 */
export function needsNoAdmission(table: ClusterTable, node: NodeId, isLost: (node: NodeId) => boolean): boolean {
  if (isEstablished(table, node)) return true
  const established = table.nodes.filter(({ number }) => isEstablished(table, number))
  return established.every(({ number, state }) => state !== 'member' && isLost(number))
}
