// The state of the hive as metrics, from this node's membership. Released names call replicas "copies", unavailable
// shards "away", and a partitioned node "cut off".
import type { NodeMembership } from '../../../actors/membership/node-membership.ts'
import { totalLossOf } from '../../../cluster/placement/later-logs.ts'
import type { ClusterTable } from '../../../protocols/bus/cluster-table.ts'
import { currentNodes } from '../../../protocols/http/node-states.ts'
import { singleMetric, type MetricFamily } from '../../core/base/metrics.ts'
import { unavailableShards, underReplicatedShards } from './hive-status.ts'
import { slowNodes } from './impaired-nodes.ts'

export function clusterMetrics(membership: NodeMembership): MetricFamily[] {
  // A node is cut off while it is partitioned, or while the logs on NATS do not respond
  const { table, number: localNode, isCutOff } = membership
  const members = currentNodes(table)
  const aliveCount = members.filter(({ number }) => membership.isAlive(number)).length
  // In a shard's row, `ready` lists the nodes with in-sync replicas, and `learning` those that build one
  const inSyncCount = table.rows.filter(({ ready }) => ready.includes(localNode)).length
  const copyingCount = table.rows.filter(({ learning }) => learning.includes(localNode)).length
  const loss = totalLossOf(table)

  return [
    labelledGauge('nodes', 'Nodes of the hive that have not left it.', [
      { labels: ['alive', 'true'], value: aliveCount },
      { labels: ['alive', 'false'], value: members.length - aliveCount },
    ]),
    labelledGauge('shards', 'Shards of the hive that this node holds.', [
      { labels: ['state', 'ready'], value: inSyncCount },
      { labels: ['state', 'copying'], value: copyingCount },
    ]),
    gauge(
      'shards_short_of_copies',
      'Shards that have fewer in-sync replicas than they should on nodes that are alive.',
      underReplicatedShards(membership),
    ),
    gauge(
      'shards_away',
      'Shards without an in-sync replica on a live node: queries lack samples.',
      unavailableShards(membership),
    ),
    gauge(
      'logs_replaced',
      'Logs of shards that were replaced, because the NATS servers had lost them.',
      countReplacedLogs(table),
    ),
    gauge(
      'records_gone',
      'Permanently lost records, because the NATS servers have lost them and no node has them. This is the minimum number.',
      loss?.records ?? 0,
    ),
    gauge('shards_with_gone_records', 'Shards that have permanently lost records.', loss?.shards ?? 0),
    singleMetric(
      'counter',
      'promhive_cluster_failed_invariants_total',
      'Failures of internal checks of the hive on this node. Each is a bug, which the log describes.',
      membership.invariants.failures,
    ),
    gauge('table_revision', 'Revision of the hive’s table that this node uses.', table.revision),
    gauge('cut_off', 'Whether this node has no contact to the hive, or to its logs.', isCutOff ? 1 : 0),
    labelledGauge(
      'node_scrapes_failing',
      'Is 1 for each node whose scrapes fail while those of others succeed. In the state handed-over, others scrape its targets.',
      members.flatMap((node) => {
        const state = membership.scrapeTroubleOf(node.number)
        return state === undefined ? [] : [{ labels: ['member', node.name, 'state', state], value: 1 }]
      }),
    ),
    labelledGauge(
      'idle_node',
      'Is 1 for each node that takes no work, or whose new samples wait in its spool. Targets that only it can scrape are not watched.',
      members.flatMap((node) => {
        const reason = membership.idleReasonOf(node)
        return reason === undefined ? [] : [{ labels: ['member', node.name, 'reason', reason], value: 1 }]
      }),
    ),
    labelledGauge(
      'slow_node',
      'Is 1 for each node whose work others do, because its disk or network is slow.',
      slowNodes(membership).map(({ name, part }) => ({ labels: ['member', name, 'part', part], value: 1 })),
    ),
  ]
}

/** `labels` has names and values in turn. */
type LabelledValue = Readonly<{ labels: string[]; value: number }>

function labelledGauge(name: string, help: string, values: readonly LabelledValue[]): MetricFamily {
  const samples = values.map(({ labels, value }) => ({ suffix: '', labels, value }))
  return { name: `promhive_cluster_${name}`, help, kind: 'gauge', samples }
}

function gauge(name: string, help: string, value: number): MetricFamily {
  return singleMetric('gauge', `promhive_cluster_${name}`, help, value)
}

/**
 * Counts the logs that have replaced lost ones. `logs` lists a shard's logs after its first. A split also begins a log,
 * so only those after the last split count, and not those of a planned move of NATS.
 */
function countReplacedLogs({ rows }: ClusterTable): number {
  let count = 0
  for (const { logs = [] } of rows) {
    const lastSplitIndex = logs.findLastIndex(({ splitMs }) => splitMs !== undefined)
    const logsSinceSplit = logs.slice(lastSplitIndex + 1)
    count += logsSinceSplit.filter(({ isPlanned }) => isPlanned !== true).length
  }
  return count
}
