// What the status and the metrics say about the logs in NATS, and about the spool, where this node's records wait while
// NATS does not accept them.
import type { Membership } from '../../../actors/membership/membership.ts'
import { owedUntilMs } from '../../../cluster/placement/later-logs.ts'
import type { TableRow } from '../../../protocols/bus/cluster-table.ts'
import { singleMetric, type MetricFamily } from '../../core/base/metrics.ts'
import type { StorageWorkers } from '../../storage/shards/main/workers.ts'
import type { ShardReplicas } from '../replicas/shard-replicas.ts'
import type { HiveLog } from '../writing/hive-log.ts'

type LogFacts = Readonly<{
  recordsSpooled: number
  /** How far the spool is below its limit. Like `diskFreeBytes`, it is unknown while the storage opens. */
  spoolRoomBytes: number | undefined
  diskFreeBytes: number | undefined
  /** The name of a NATS server that was slow recently (slow-servers.ts). */
  slowServer: string | null
}>

/** Describes what is left to do after an outage of NATS or the loss of logs. */
export function unsettledLogs(
  { membership, workers, hiveLog }: Readonly<{ membership: Membership; workers: StorageWorkers; hiveLog: HiveLog }>,
  replicas: ShardReplicas,
): string[] {
  const { rows } = membership.table

  // After NATS has lost a log, nodes owe the new log those samples that only they have. -Infinity means none are owed
  const areSamplesOwed = (shard: number): boolean => owedUntilMs(membership, shard) > -Infinity
  // So that each shard is reported once, only the node of its first in-sync replica counts it
  const isReportedByThisNode = ({ ready: inSyncNodes }: TableRow): boolean => inSyncNodes[0] === membership.number
  const shardsLackingSamples = rows.filter((row, shard) => isReportedByThisNode(row) && areSamplesOwed(shard)).length

  // A replica follows no log while it waits for a new one, which is normal during a split
  const withoutLog = [...rows.keys()].filter((shard) => !workers.isFollowing(shard) && !replicas.isSplitting(shard))
  // Whether the replica's position is still in a retired log, one on the servers that NATS is moving away from
  const isMoving = (shard: number): boolean => {
    const retiredLog = membership.retiredLogs?.[shard]
    return retiredLog !== undefined && workers.positionOf(shard)?.log === retiredLog
  }
  const shardsMoving = withoutLog.filter(isMoving).length
  const shardsWithoutLog = withoutLog.length - shardsMoving
  const { outdated } = replicas
  const recordsSpooled = hiveLog.spool.unsentCount

  const steps: string[] = []
  if (shardsMoving !== 0) steps.push(`the logs of ${shardsMoving} shards are moving to the new NATS servers`)
  if (shardsWithoutLog !== 0)
    steps.push(`the NATS servers lack the logs of ${shardsWithoutLog} shards: starting new logs`)
  if (shardsLackingSamples !== 0)
    steps.push(`${shardsLackingSamples} shards lack samples that other nodes may have, and wait for them`)
  if (outdated !== 0) steps.push(`${outdated} replicas of this node have missed records, and wait to be updated`)
  if (recordsSpooled !== 0) steps.push(`${recordsSpooled} records wait on this node’s disk for the NATS servers`)
  return steps
}

export function slowServerWarnings(server: string | null): string[] {
  if (server === null) return []
  return [`The NATS server ${server} was slow in the last ten minutes, and was asked to hand over its streams`]
}

export function logMetrics(facts: LogFacts): MetricFamily[] {
  const { recordsSpooled, slowServer } = facts
  return [
    singleMetric(
      'gauge',
      'promhive_cluster_records_kept',
      'Records that wait on this node’s disk because the NATS servers do not accept them.',
      recordsSpooled,
    ),
    ...spoolRoomMetric(facts),
    {
      name: 'promhive_cluster_slow_nats_server',
      help: 'Is 1 for a NATS server that was much slower than the others in the last ten minutes.',
      kind: 'gauge',
      samples: slowServer === null ? [] : [{ suffix: '', labels: ['server', slowServer], value: 1 }],
    },
  ]
}

function spoolRoomMetric({ spoolRoomBytes, diskFreeBytes }: LogFacts): MetricFamily[] {
  if (spoolRoomBytes === undefined || diskFreeBytes === undefined) return []

  const help =
    'How much more this node can spool while NATS accepts no records, by the limit of the spool and the free disk space.'
  return [singleMetric('gauge', 'promhive_cluster_spool_room_bytes', help, Math.min(spoolRoomBytes, diskFreeBytes))]
}
