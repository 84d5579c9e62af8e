// The storage metrics of agent mode. Prometheus names them prometheus_agent_…, and most of them have the same value as
// one of the server's prometheus_tsdb_… metrics.
// Source: prometheus tsdb/agent/db.go.
import { singleMetric, type MetricFamily } from '../../core/base/metrics.ts'

/** Pairs of metrics with the same value, without their prefixes `prometheus_agent_` and `prometheus_tsdb_`. */
const equivalentMetrics: readonly (readonly [agent: string, storage: string])[] = [
  ['active_series', 'head_series'],
  ['samples_appended_total', 'head_samples_appended_total'],
  ['out_of_order_samples_total', 'out_of_order_samples_total'],
  ['truncate_duration_seconds', 'wal_truncate_duration_seconds'],
  ['corruptions_total', 'wal_corruptions_total'],
  ['clean_start', 'clean_start'],
  ['data_replay_duration_seconds', 'data_replay_duration_seconds'],
]
/** These are always 0, because the log has no checkpoints, and series are removed as soon as they have ended. */
const alwaysZero: readonly (readonly [kind: 'gauge' | 'counter', name: string, help: string])[] = [
  ['gauge', 'deleted_series', 'Number of series pending deletion from the WAL'],
  ['counter', 'checkpoint_deletions_failed_total', 'Total number of checkpoint deletions that failed.'],
  ['counter', 'checkpoint_deletions_total', 'Total number of checkpoint deletions attempted.'],
  ['counter', 'checkpoint_creations_failed_total', 'Total number of checkpoint creations that failed.'],
  ['counter', 'checkpoint_creations_total', 'Total number of checkpoint creations attempted.'],
]

/**
 * @param storage the current prometheus_tsdb_… metrics.
 * @param exemplarsAppended the number of exemplars that have been appended to the log.
 */
export function agentMetrics(storage: readonly MetricFamily[], exemplarsAppended: number): MetricFamily[] {
  const byName = new Map(storage.map((family) => [family.name, family]))
  const renamed = equivalentMetrics.flatMap(([agentName, tsdbName]) => {
    const family = byName.get(`prometheus_tsdb_${tsdbName}`)
    return family === undefined ? [] : [{ ...family, name: `prometheus_agent_${agentName}` }]
  })
  const agentMetric = (kind: 'gauge' | 'counter', name: string, help: string, value: number): MetricFamily =>
    singleMetric(kind, `prometheus_agent_${name}`, help, value)
  return [
    ...renamed,
    agentMetric(
      'counter',
      'exemplars_appended_total',
      'Total number of exemplars appended to the storage',
      exemplarsAppended,
    ),
    ...alwaysZero.map(([kind, name, help]) => agentMetric(kind, name, help, 0)),
  ]
}
