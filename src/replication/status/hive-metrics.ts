// The state of the hive as metrics, from this node's membership. Released names call replicas "copies", unavailable
// shards "away", and a partitioned node "cut off".
import type { NodeMembership } from '../../../actors/membership/node-membership.ts'
import { totalLossOf } from '../../../cluster/placement/later-logs.ts'
import type { ClusterNode, ClusterTable } from '../../../protocols/bus/cluster-table.ts'
import { currentNodes } from '../../../protocols/http/node-states.ts'
import { singleMetric, type MetricFamily } from '../../core/base/metrics.ts'
import { unavailableShards, underReplicatedShards } from './hive-status.ts'
import { slowNodes } from './impaired-nodes.ts'

/**
 * Counts the logs that have replaced lost ones. `logs` lists a shard's logs after its first. A split also begins a log,
 * so only those after the last split count, and not those of a planned move of NATS.
 */
function replacedLogs({ rows }: ClusterTable): number {
  return rows.reduce((sum, { logs = [] }) => {
    const lastSplit = logs.findLastIndex(({ splitMs }) => splitMs !== undefined)
    return sum + logs.slice(lastSplit + 1).filter(({ isPlanned }) => isPlanned !== true).length
  }, 0)
}

export function clusterMetrics(membership: NodeMembership): MetricFamily[] {
  // `isApart`: this node is partitioned, or the logs on NATS do not respond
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
  // In a shard's row, `ready` lists the nodes with in-sync replicas, and `learning` those that build one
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
      [[[], totalLossOf(table)?.records ?? 0]],
    ),
    gauge('shards_with_gone_records', 'Shards that have permanently lost records.', [
      [[], totalLossOf(table)?.shards ?? 0],
    ]),
    singleMetric(
      'counter',
      'promhive_cluster_failed_invariants_total',
      'Failures of internal checks of the hive on this node. Each is a bug, which the log describes.',
      membership.invariants.failures,
    ),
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
