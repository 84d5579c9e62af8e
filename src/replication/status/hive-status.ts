// The state of the hive for the API, from this node's membership.
//
// The API calls replicas "copies". A hive is settled when nothing remains to be moved or repaired.
//
// A node is cut off while it is partitioned, or while the logs on NATS do not respond.
import { diskSpaceOf, plannedRows } from '../../../actors/membership/membership.ts'
import type { NodeMembership } from '../../../actors/membership/node-membership.ts'
import { isNatsMoving } from '../../../actors/membership/retired-logs.ts'
import { lostMs } from '../../../actors/membership/timers.ts'
import { capacityBytes, usedBytes, type DiskSpace } from '../../../cluster/placement/disk-space.ts'
import type { LocalTargetHome } from '../../../cluster/placement/local-target-homes.ts'
import { shardsWithoutRoom } from '../../../cluster/placement/plan-shards.ts'
import { wantedShards } from '../../../cluster/placement/plan-splits.ts'
import type { ClusterTable, TableRow } from '../../../protocols/bus/cluster-table.ts'
import {
  replacementText,
  type ClusterNodeStatus,
  type ClusterStatus,
  type ReceiverStatus,
} from '../../../protocols/http/cluster-responses.ts'
import { currentNodes } from '../../../protocols/http/node-states.ts'
import { withoutCredentials } from '../../core/model/net/url.ts'
import { goneStatus } from '../replicas/data-loss-logger.ts'
import { replacementWaits } from './replacement-waits.ts'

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
  const { table, isCutOff, localTargets } = membership
  const names = new Map(table.nodes.map(({ number, name }) => [number, name]))
  const namesOf = (numbers: readonly number[]): string[] => numbers.map((number) => names.get(number) ?? String(number))
  const space = diskSpaceOf(membership)
  const waits = replacementWaits(membership)
  const waitTexts = Array.from(waits, ([node, seconds]) => replacementText(names.get(node)!, seconds))
  const underWay = [...stepsLeft(membership, space), ...waitTexts, ...(details?.unsettled() ?? [])]
  // Each node's share of the targets and rule groups, from 0 to 1
  const workShares = membership.workShares()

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
    cutOff: isCutOff,
    copies: table.copies,
    // The records that are lost for good
    gone: goneStatus(table),
    nodes: table.nodes.map(({ number, ...node }) => ({
      ...node,
      address: withoutCredentials(node.address),
      number,
      alive: membership.isAlive(number),
      slow: membership.slowPartOf(number),
      scrapes: membership.scrapeTroubleOf(number),
      ...(membership.waitsInMinority(number) && { waitsInMinority: true }),
      silentSeconds: Math.round(membership.sinceHeartbeatMs(number) / 1000),
      ...(waits.has(number) && { replaceInSeconds: waits.get(number)! }),
      shards: table.rows.filter(({ ready }) => ready.includes(number)).length,
      copying: table.rows.filter(({ learning }) => learning.includes(number)).length,
      workPercent: Math.round(100 * (workShares.get(number) ?? 0)),
      configuration: membership.configurationOf(number) ?? '',
      ...setupStatus(number),
      ...localTargetStatus(localTargets, number),
      ...diskStatus(membership, number, space),
    })),
    shards: table.rows.map(({ ready, learning }) => ({ ready: namesOf(ready), copying: namesOf(learning) })),
    shardsWanted: wantedShards(table),
    settled: underWay.length === 0,
    underWay,
  }
}

/**
 * The targets at loopback addresses that belong to a node's machine.
 * @param homes all such targets, each with the `members` that run on its machine.
 */
function localTargetStatus(homes: readonly LocalTargetHome[], node: number): Pick<ClusterNodeStatus, 'localTargets'> {
  const onMachine = homes.filter(({ members }) => members.includes(node))
  if (onMachine.length === 0) return {}
  return { localTargets: onMachine.map(({ members: _, ...target }) => target) }
}

function diskStatus(membership: NodeMembership, node: number, space: DiskSpace): Pick<ClusterNodeStatus, 'disk'> {
  const report = membership.diskOf(node)
  if (report === undefined) return {}
  // Without a size or a limit, there is no capacity to show
  const hasLimit = report.limitBytes !== 0
  if (report.isSizeUnknown && !hasLimit) return {}

  const used = usedBytes(report)
  const missingShardSizes = membership.table.rows.flatMap(({ ready }, shard) =>
    ready.includes(node) ? [] : [space.sizeOf(node, shard)],
  )
  // A node has room if one of the shards that it lacks would fit. If it has all shards, its current data must fit
  const hasAllShards = missingShardSizes.length === 0
  const hasRoom = hasAllShards
    ? space.fits(node, used)
    : missingShardSizes.some((bytes) => space.fits(node, used + bytes))
  return { disk: { usedBytes: used, capacityBytes: capacityBytes(report), hasRoom } }
}

/** Descriptions of what remains to be done until the hive is settled. */
function stepsLeft(membership: NodeMembership, space: DiskSpace): string[] {
  const { table } = membership
  const copyingCount = table.rows.reduce((sum, { learning }) => sum + learning.length, 0)
  // `verified` is set while the remaining replicas are checked before one is dropped
  const verifyingCount = table.rows.filter(({ verified }) => verified !== undefined).length
  const underReplicated = underReplicatedShards(membership)
  const leaving = table.nodes.filter(({ state }) => state === 'draining')
  // After `lostMs` without a heartbeat, a node's replicas need room on other nodes
  const isNotLost = (node: number): boolean => membership.sinceHeartbeatMs(node) <= lostMs
  const wrongClocks = currentNodes(table).filter(
    ({ number }) => membership.isAlive(number) && membership.clocks.isWrong(number),
  )

  const steps = [
    ...wrongClocks.map(({ name }) => `the clock of ${name} is wrong`),
    // `fence` is set once this process may no longer act as a member
    ...(membership.fence === null ? [] : [`this process takes no more writes: ${membership.fence.why}`]),
    ...missingTableSteps(membership),
    ...countedStep(copyingCount, 'copy is being made', 'copies are being made'),
    ...countedStep(
      verifyingCount,
      'shard is verified before a copy is dropped',
      'shards are verified before copies are dropped',
    ),
    ...countedStep(
      unavailableShards(membership),
      'shard has no whole copy on a living node',
      'shards have no whole copy on a living node',
    ),
    ...countedStep(
      underReplicated,
      'shard has fewer copies than it should',
      'shards have fewer copies than they should',
    ),
    ...countedStep(
      shardsWithoutRoom(table, isNotLost, space).length,
      'copy waits for disk space',
      'copies wait for disk space',
    ),
    ...leaving.map(({ name, number }) => {
      const { leavingNodes } = membership
      if (leavingNodes.has(number) && leavingNodes.awaitsNotifications(number))
        return `${name} leaves once its running notifications have ended`
      const shards = table.rows.filter(({ ready }) => ready.includes(number)).length
      return `${name} still has ${shards} ${shards === 1 ? 'shard' : 'shards'}`
    }),
  ]

  // The planner returns the same array if it would change nothing
  const isAsPlanned = plannedRows(membership) === table.rows
  return steps.length > 0 || isAsPlanned ? steps : ['shards are about to move']
}

/** One step, such as "2 copies are being made"; no step if the count is 0. */
function countedStep(count: number, singular: string, plural: string): string[] {
  if (count === 0) return []
  return [`${count} ${count === 1 ? singular : plural}`]
}

/** One step while the NATS servers lack the hive's table; otherwise no step. */
function missingTableSteps(membership: NodeMembership): string[] {
  // `here` is set only while the table is missing. It lists the nodes whose heartbeats still arrive
  const { table, membersWithoutTable: connectedNodes } = membership
  if (connectedNodes === undefined) return []
  if (isNatsMoving(membership)) return ['the table is moving to the new NATS servers']

  // A drained node sends heartbeats until it is stopped, but is not counted
  const members = currentNodes(table)
  const connected = members.filter(({ number }) => connectedNodes.includes(number))
  return [
    `the NATS servers of this node do not have the table: ${connected.length} of ${members.length} nodes are there`,
  ]
}

/** The number of shards with too few replicas. Those on unresponsive nodes do not count, because they may be lost. */
export function underReplicatedShards(membership: NodeMembership): number {
  const { table } = membership
  return table.rows.filter((row) => countLiveReplicas(membership, row) < wantedReplicas(table)).length
}

/** The number of shards without an in-sync replica on a live node. Queries lack some or all of their samples. */
export function unavailableShards(membership: NodeMembership): number {
  return membership.table.rows.filter((row) => countLiveReplicas(membership, row) === 0).length
}

function countLiveReplicas(membership: NodeMembership, { ready }: TableRow): number {
  return ready.filter((node) => membership.isAlive(node)).length
}

/** The number of replicas per shard, limited by the number of nodes. */
function wantedReplicas({ copies: replicas, nodes }: ClusterTable): number {
  return Math.min(replicas, nodes.filter(({ state }) => state === 'member').length)
}
