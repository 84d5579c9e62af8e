// The state of the hive for the API, from this node's membership.
//
// The hive's table has a row for each shard. `ready` lists the nodes with an in-sync replica, and `learning` those that
// are still building one. The API calls replicas "copies". A hive is settled when nothing remains to be moved or
// repaired.
//
// A node is apart (`isApart`, `cutOff`) while it is partitioned, or while the logs on NATS do not respond.
import { diskSpaceOf, plannedRows } from '../../../actors/membership/membership.ts'
import type { NodeMembership } from '../../../actors/membership/node-membership.ts'
import { isNatsMoving } from '../../../actors/membership/retired-logs.ts'
import { lostMs } from '../../../actors/membership/timers.ts'
import { capacityBytes, usedBytes, type DiskSpace } from '../../../cluster/placement/disk-space.ts'
import type { LocalTargetHome } from '../../../cluster/placement/local-target-homes.ts'
import { shardsWithoutRoom } from '../../../cluster/placement/plan-shards.ts'
import { wantedShards } from '../../../cluster/placement/plan-splits.ts'
import type { ClusterTable } from '../../../protocols/bus/cluster-table.ts'
import type { ClusterNodeStatus, ClusterStatus, ReceiverStatus } from '../../../protocols/http/cluster-responses.ts'
import { currentNodes } from '../../../protocols/http/node-states.ts'
import { withoutCredentials } from '../../core/model/net/url.ts'
import { goneStatus } from '../replicas/data-loss-logger.ts'

/** What other parts of this node add to the status. */
export type NodeDetails = Readonly<{
  /** Descriptions of what this node still has to do for its own replicas. */
  unsettled: () => readonly string[]
  /** The addresses of the receivers to which a node cannot connect. */
  missingReceiversOf?: (node: number) => readonly string[]
  receiverStatusOf?: (node: number) => ReceiverStatus
  /** The number of targets that only one node knows. */
  soleTargetsOf?: (node: number) => number
}>

export function clusterStatus(
  hive: string,
  membership: NodeMembership,
  details: NodeDetails | undefined,
): Omit<ClusterStatus, 'recordsKept' | 'natsFull' | 'warnings'> {
  const { table, isApart, localTargets } = membership
  const names = new Map(table.nodes.map(({ number, name }) => [number, name]))
  const named = (numbers: readonly number[]): string[] => numbers.map((number) => names.get(number) ?? String(number))
  const space = diskSpaceOf(membership)
  const underWay = [...stepsLeft(membership, space), ...(details?.unsettled() ?? [])]
  // Each node's share of the targets and rule groups, from 0 to 1
  const work = membership.workShares()
  const setupStatus = (node: number): Pick<ClusterNodeStatus, 'missingReceivers' | 'soleTargets'> & ReceiverStatus => {
    const missingReceivers = details?.missingReceiversOf?.(node) ?? []
    const soleTargets = details?.soleTargetsOf?.(node) ?? 0
    return {
      ...(missingReceivers.length > 0 && { missingReceivers }),
      ...details?.receiverStatusOf?.(node),
      ...(soleTargets > 0 && { soleTargets }),
    }
  }

  return {
    hive,
    node: names.get(membership.number) ?? '',
    revision: table.revision,
    cutOff: isApart,
    copies: table.copies,
    gone: goneStatus(table),
    nodes: table.nodes.map(({ number, ...node }) => ({
      ...node,
      address: withoutCredentials(node.address),
      number,
      alive: membership.isAlive(number),
      slow: membership.slowPartOf(number),
      scrapes: membership.scrapeTroubleOf(number),
      silentSeconds: Math.round(membership.sinceHeartbeatMs(number) / 1000),
      shards: table.rows.filter(({ ready }) => ready.includes(number)).length,
      copying: table.rows.filter(({ learning }) => learning.includes(number)).length,
      workPercent: Math.round(100 * (work.get(number) ?? 0)),
      configuration: membership.configurationOf(number) ?? '',
      ...setupStatus(number),
      ...localTargetStatus(localTargets, number),
      ...diskStatus(membership, number, space),
    })),
    shards: table.rows.map(({ ready, learning }) => ({ ready: named(ready), copying: named(learning) })),
    shardsWanted: wantedShards(table),
    settled: underWay.length === 0,
    underWay,
  }
}

/** The targets at loopback addresses that belong to this node's machine. */
function localTargetStatus(homes: readonly LocalTargetHome[], node: number): Pick<ClusterNodeStatus, 'localTargets'> {
  const own = homes.filter(({ members }) => members.includes(node))
  return own.length === 0 ? {} : { localTargets: own.map(({ members: _, ...target }) => target) }
}

function diskStatus(membership: NodeMembership, node: number, space: DiskSpace): Pick<ClusterNodeStatus, 'disk'> {
  const report = membership.diskOf(node)
  // Without a size or a limit, there is no capacity to show
  if (report === undefined || (report.isSizeUnknown && report.limitBytes === 0)) return {}
  const used = usedBytes(report)
  // A node has room if one of the shards that it lacks would fit. If it has all shards, its current data must fit
  const otherSizes = membership.table.rows.flatMap(({ ready }, shard) =>
    ready.includes(node) ? [] : [space.sizeOf(node, shard)],
  )
  const hasRoom =
    otherSizes.length === 0 ? space.fits(node, used) : otherSizes.some((bytes) => space.fits(node, used + bytes))
  return { disk: { usedBytes: used, capacityBytes: capacityBytes(report), hasRoom } }
}

/** Descriptions of what remains to be done until the hive is settled. */
function stepsLeft(membership: NodeMembership, space: DiskSpace): string[] {
  const { table } = membership
  const counted = (count: number, one: string, more: string): string[] =>
    count === 0 ? [] : [`${count} ${count === 1 ? one : more}`]
  const copying = table.rows.reduce((sum, { learning }) => sum + learning.length, 0)
  const underReplicated = underReplicatedShards(membership)
  const leaving = table.nodes.filter(({ state }) => state === 'draining')
  // After `lostMs` without a heartbeat, the hive replaces a node's replicas
  const isNotLost = (node: number): boolean => membership.sinceHeartbeatMs(node) <= lostMs
  const wrongClocks = currentNodes(table).filter(
    ({ number }) => membership.isAlive(number) && membership.clocks.isWrong(number),
  )

  const steps = [
    ...wrongClocks.map(({ name }) => `the clock of ${name} is wrong`),
    ...(membership.fence === null ? [] : [`this process takes no more writes: ${membership.fence.why}`]),
    ...missingTableSteps(membership),
    ...counted(copying, 'copy is being made', 'copies are being made'),
    ...counted(
      // `verified` is set while the remaining replicas are checked before one is dropped
      table.rows.filter(({ verified }) => verified !== undefined).length,
      'shard is verified before a copy is dropped',
      'shards are verified before copies are dropped',
    ),
    ...counted(
      unavailableShards(membership),
      'shard has no whole copy on a living node',
      'shards have no whole copy on a living node',
    ),
    ...counted(underReplicated, 'shard has fewer copies than it should', 'shards have fewer copies than they should'),
    ...counted(
      shardsWithoutRoom(table, isNotLost, space).length,
      'copy waits for disk space',
      'copies wait for disk space',
    ),
    ...leaving.map(({ name, number }) => {
      const shards = table.rows.filter(({ ready }) => ready.includes(number)).length
      return `${name} still has ${shards} ${shards === 1 ? 'shard' : 'shards'}`
    }),
  ]

  // The planner returns the same array if it would change nothing
  const isAsPlanned = plannedRows(membership) === table.rows
  return steps.length > 0 || isAsPlanned ? steps : ['shards are about to move']
}

/**
 * While NATS lacks the hive's table, `here` lists the members whose heartbeats still arrive. Otherwise it is undefined.
 */
function missingTableSteps(membership: NodeMembership): string[] {
  const { table, here } = membership
  if (here === undefined) return []
  if (isNatsMoving(membership)) return ['the table is moving to the new NATS servers']

  // A drained node sends heartbeats until it is stopped, but is not counted
  const members = currentNodes(table)
  const connected = members.filter(({ number }) => here.includes(number))
  return [
    `the NATS servers of this node do not have the table: ${connected.length} of ${members.length} nodes are there`,
  ]
}

/** Replicas on unresponsive nodes are not counted, because they may be lost. */
export function underReplicatedShards(membership: NodeMembership): number {
  const { table } = membership
  return table.rows.filter(
    ({ ready }) => ready.filter((node) => membership.isAlive(node)).length < wantedReplicas(table),
  ).length
}

/** The number of shards without an in-sync replica on a live node: answers lack their older samples, or all. */
export function unavailableShards(membership: NodeMembership): number {
  return membership.table.rows.filter(({ ready }) => !ready.some((node) => membership.isAlive(node))).length
}

/** The number of replicas per shard, limited by the number of nodes. */
function wantedReplicas({ copies: replicas, nodes }: ClusterTable): number {
  return Math.min(replicas, nodes.filter(({ state }) => state === 'member').length)
}
