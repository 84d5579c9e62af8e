// The state of the hive for the API and /metrics, from this node's membership.
//
// The hive's table has a row for each shard. `ready` lists the nodes with an in-sync replica, and `learning` those that
// are still building one. The API calls replicas "copies". A hive is settled when nothing remains to be moved or
// repaired.
//
// A node is apart (`isApart`, `cutOff`) while it is partitioned, or while the logs on NATS do not respond.
import { currentNodes, findNode } from '../../../protocols/http/node-states.ts'
import { PromhiveError } from '../../base/errors.ts'
import type { MetricFamily } from '../../base/metrics.ts'
import { withoutCredentials } from '../../model/net/url.ts'
import type { ClusterBackend } from '../../api/prometheus/cluster-routes.ts'
import { goneOf } from '../../../cluster/placement/later-logs.ts'
import { capacityBytes, usedBytes, type DiskSpace } from '../../../cluster/placement/disk-space.ts'
import { shardsWithoutRoom } from '../../../cluster/placement/plan-shards.ts'
import { wantedShards } from '../../../cluster/placement/plan-splits.ts'
import type { ClusterNode, ClusterTable } from '../../../protocols/bus/cluster-table.ts'
import type { SlowPart } from '../../../protocols/bus/heartbeat.ts'
import {
  natsServerText,
  troubledNatsServers,
  type ClusterNodeStatus,
  type ClusterStatus,
} from '../../../protocols/http/cluster-responses.ts'
import { stopObstacles, type StopFacts } from '../../replication/maintenance/stop-obstacles.ts'
import { goneStatus } from '../../replication/replicas/data-loss-logger.ts'
import { diskSpaceOf, plannedRows } from '../../../actors/membership/membership.ts'
import type { NodeMembership } from '../../../actors/membership/node-membership.ts'
import { lostMs } from '../../../actors/membership/timers.ts'
import type { NatsHealth } from '../../../cluster/nats/server-health.ts'
import { machineLoss } from './machine-loss.ts'

/** What the status shows beyond the membership. */
export type StatusSources = Readonly<{
  /** The number of records that wait on this node for the NATS servers. */
  recordsSpooled: () => number
  /** Descriptions of what this node still has to do for its own replicas. */
  unsettled: () => readonly string[]
  /** Why JetStream currently rejects writes for lack of storage; null if it does not. */
  natsFull: () => string | null
  warnings: () => readonly string[]
  missingReceiversOf?: (node: number) => readonly string[]
  whyNotAvailable: ClusterBackend['whyNotAvailable']
  nodeReports: () => Promise<StopFacts['reports']>
  natsHealth: NatsHealth
  /** Whether the nodes run in Kubernetes pods, whose addresses do not tell machines apart. */
  isInPods: boolean
}>

/** @param replicas asks all nodes for their replicas. */
export function clusterBackend(
  hive: string,
  membership: NodeMembership,
  replicas: ClusterBackend['copies'],
  sources?: StatusSources,
): ClusterBackend {
  const find = (asked: string): ClusterNode => nodeNamed(membership.table.nodes, asked)
  return {
    status() {
      const status = clusterStatus(hive, membership, sources)
      const natsServers = sources?.natsHealth.servers ?? []
      return {
        ...status,
        recordsKept: sources?.recordsSpooled() ?? 0,
        natsFull: sources?.natsFull() ?? null,
        natsServers,
        ...(sources && { machineLoss: machineLoss(status, sources.natsHealth.redundancy, sources.isInPods) }),
        warnings: [
          ...troubledNatsServers({ natsServers }).map(natsServerText),
          ...slowNodes(membership).map(slowNodeText),
          ...status.nodes.filter(({ alive, number }) => alive && membership.fullNodes.has(number)).map(fullNodeText),
          ...status.nodes
            .filter(({ alive, number }) => alive && membership.backloggedNodes.has(number))
            .map(backloggedNodeText),
          ...status.nodes.flatMap(({ name, scrapes }) => (scrapes === undefined ? [] : scrapeTexts[scrapes](name))),
          ...(sources?.warnings() ?? []),
        ],
      }
    },
    whyNotReady: () => membership.clocks.problem,
    whyNotAvailable: () => sources?.whyNotAvailable() ?? null,
    async okToStop(asked) {
      const { number } = asked === '' ? membership : find(asked)
      const [reports = new Map(), laggingServers = null] = await Promise.all([
        sources?.nodeReports(),
        sources?.natsHealth.laggingNow(),
      ])

      const status = this.status()
      const node = status.nodes.find((one) => one.number === number)!
      const managedServers = membership.table.nats?.servers ?? []
      const reasons = stopObstacles(node, { status, reports, laggingServers, managedServers })
      return { node: node.name, ok: reasons.length === 0, reasons }
    },
    copies: replicas,
    drain: async (nodes) => membership.drain(nodes.map((node) => find(node).number)),
    restore: async (node) => membership.restore(find(node).number),
    rebalance: () => membership.rebalance(),
    reshard: (shards) => membership.reshard(shards),
  }
}

/** Like `findNode`, but throws NOT_FOUND. */
export function nodeNamed<Node extends Pick<ClusterNode, 'name' | 'number' | 'state'>>(
  nodes: readonly Node[],
  asked: string,
): Node {
  const found = findNode(nodes, asked)
  if (found !== undefined) return found

  const names = [...new Set(nodes.map(({ name }) => name))].join(', ')
  throw new PromhiveError('NOT_FOUND', `the hive has no node ${JSON.stringify(asked)}; it has ${names}`, {
    node: asked,
  })
}

function clusterStatus(
  hive: string,
  membership: NodeMembership,
  sources: StatusSources | undefined,
): Omit<ClusterStatus, 'recordsKept' | 'natsFull' | 'warnings'> {
  const { table, isApart } = membership
  const names = new Map(table.nodes.map(({ number, name }) => [number, name]))
  const named = (numbers: readonly number[]): string[] => numbers.map((number) => names.get(number) ?? String(number))
  const space = diskSpaceOf(membership)
  const underWay = [...stepsLeft(membership, space), ...(sources?.unsettled() ?? [])]
  const work = membership.workShares()
  const receiverStatus = (node: number): Pick<ClusterNodeStatus, 'missingReceivers'> => {
    const missingReceivers = sources?.missingReceiversOf?.(node) ?? []
    return missingReceivers.length === 0 ? {} : { missingReceivers }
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
      ...receiverStatus(number),
      ...diskStatus(membership, number, space),
    })),
    shards: table.rows.map(({ ready, learning }) => ({ ready: named(ready), copying: named(learning) })),
    shardsWanted: wantedShards(table),
    settled: underWay.length === 0,
    underWay,
  }
}

/** The warnings for a node whose scrapes fail, by whether other nodes have taken over its targets. */
const scrapeTexts = {
  failing: (name: string) =>
    `The scrapes of ${name} fail, while those of other nodes succeed. Its targets may be down, so it keeps them`,
  'handed-over': (name: string) =>
    `The node ${name} cannot reach targets that other nodes reach: they scrape its failing jobs until it can`,
}

function fullNodeText({ name }: Readonly<{ name: string }>): string {
  return `The disk of ${name} has no room for its spool: nodes with room do its work until you free some space`
}

function backloggedNodeText({ name }: Readonly<{ name: string }>): string {
  return `The node ${name} is sending a large spool: it offers its work to others until a current replica has those samples`
}

type SlowNode = Readonly<{ name: string; part: SlowPart }>

function slowNodes(membership: NodeMembership): SlowNode[] {
  return membership.table.nodes.flatMap(({ number, name }) => {
    const part = membership.slowPartOf(number)
    return part === undefined ? [] : { name, part }
  })
}

function slowNodeText({ name, part }: SlowNode): string {
  return `The ${part === 'disk' ? part : 'network or CPU'} of ${name} is slow: other nodes do its work until it has been quick for some minutes`
}

function diskStatus(membership: NodeMembership, node: number, space: DiskSpace): Pick<ClusterNodeStatus, 'disk'> {
  const report = membership.diskOf(node)
  if (report === undefined) return {}
  const used = usedBytes(report)
  // A node has room if one of the shards that it lacks would fit. If it has all shards, its current data must fit
  const otherSizes = membership.table.rows.flatMap(({ ready }, shard) =>
    ready.includes(node) ? [] : [space.sizeOf(node, shard)],
  )
  const hasRoom = (otherSizes.length === 0 ? [0] : otherSizes).some((bytes) => space.fits(node, used + bytes))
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
  // Set only while this node's NATS servers have no table: the nodes that are connected to them
  const { here } = membership
  const members = currentNodes(table).length
  // After `lostMs` without a heartbeat, the hive replaces a node's replicas
  const isNotLost = (node: number): boolean => membership.sinceHeartbeatMs(node) <= lostMs
  const wrongClocks = currentNodes(table).filter(
    ({ number }) => membership.isAlive(number) && membership.clocks.isWrong(number),
  )

  const steps = [
    ...wrongClocks.map(({ name }) => `the clock of ${name} is wrong`),
    ...(membership.fence === null ? [] : [`this process takes no more writes: ${membership.fence.why}`]),
    ...(here === undefined
      ? []
      : [`the NATS servers of this node do not have the table: ${here.length} of ${members} nodes are there`]),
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

/** Replicas on unresponsive nodes are not counted, because they may be lost. */
function underReplicatedShards(membership: NodeMembership): number {
  const { table } = membership
  return table.rows.filter(
    ({ ready }) => ready.filter((node) => membership.isAlive(node)).length < wantedReplicas(table),
  ).length
}

/** The number of shards without an in-sync replica on a live node: answers lack their older samples, or all. */
function unavailableShards(membership: NodeMembership): number {
  return membership.table.rows.filter(({ ready }) => !ready.some((node) => membership.isAlive(node))).length
}

/** The number of replicas per shard, limited by the number of nodes. */
function wantedReplicas({ copies: replicas, nodes }: ClusterTable): number {
  return Math.min(replicas, nodes.filter(({ state }) => state === 'member').length)
}

/**
 * Counts the logs that have replaced lost ones. `logs` lists a shard's logs after its first. A split also begins a log,
 * so only those after the last split count.
 */
function replacedLogs({ rows }: ClusterTable): number {
  return rows.reduce((sum, { logs = [] }) => {
    const lastSplit = logs.findLastIndex(({ splitMs }) => splitMs !== undefined)
    return sum + logs.slice(lastSplit + 1).length
  }, 0)
}

export function clusterMetrics(membership: NodeMembership): MetricFamily[] {
  const { table, number, isApart } = membership
  const gauge = (
    name: string,
    help: string,
    samples: readonly (readonly [labels: string[], value: number])[],
  ): MetricFamily => ({
    name: `promhive_cluster_${name}`,
    help,
    kind: 'gauge',
    samples: samples.map(([labels, value]) => ({ suffix: '', labels, value })),
  })
  const alive = (node: ClusterNode): boolean => membership.isAlive(node.number)
  const members = currentNodes(table)

  return [
    gauge('nodes', 'Nodes of the hive that have not left it.', [
      [['alive', 'true'], members.filter(alive).length],
      [['alive', 'false'], members.filter((node) => !alive(node)).length],
    ]),
    gauge('shards', 'Shards of the hive that this node holds.', [
      [['state', 'ready'], table.rows.filter(({ ready }) => ready.includes(number)).length],
      [['state', 'copying'], table.rows.filter(({ learning }) => learning.includes(number)).length],
    ]),
    gauge(
      'shards_short_of_copies',
      'Shards that have fewer in-sync replicas than they should on nodes that are alive.',
      [[[], underReplicatedShards(membership)]],
    ),
    gauge('shards_away', 'Shards without an in-sync replica on a live node: queries lack samples.', [
      [[], unavailableShards(membership)],
    ]),
    gauge('logs_replaced', 'Logs of shards that were replaced, because the NATS servers had lost them.', [
      [[], replacedLogs(table)],
    ]),
    gauge(
      'records_gone',
      'Permanently lost records, because the NATS servers have lost them and no node has them. This is the minimum number.',
      [[[], goneOf(table)?.records ?? 0]],
    ),
    gauge('shards_with_gone_records', 'Shards that have permanently lost records.', [[[], goneOf(table)?.shards ?? 0]]),
    gauge('table_revision', 'Revision of the hive’s table that this node uses.', [[[], table.revision]]),
    gauge('cut_off', 'Whether this node has no contact to the hive, or to its logs.', [[[], isApart ? 1 : 0]]),
    gauge(
      'node_scrapes_failing',
      'Is 1 for each node whose scrapes fail while those of others succeed. In the state handed-over, others scrape its targets.',
      members.flatMap((node) => {
        const state = membership.scrapeTroubleOf(node.number)
        return state === undefined ? [] : [[['member', node.name, 'state', state], 1]]
      }),
    ),
    gauge(
      'idle_node',
      'Is 1 for each node that takes no work, or whose new samples wait in its spool. Targets that only it can scrape are not watched.',
      members.flatMap((node) => {
        const reason = membership.idleReasonOf(node)
        return reason === undefined ? [] : [[['member', node.name, 'reason', reason], 1]]
      }),
    ),
    gauge(
      'slow_node',
      'Is 1 for each node whose work others do, because its disk or network is slow.',
      slowNodes(membership).map(({ name, part }) => [['member', name, 'part', part], 1]),
    ),
  ]
}
