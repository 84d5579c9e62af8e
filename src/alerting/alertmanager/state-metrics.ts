// Metrics that silences and the notification log share, under Alertmanager's names.
import type { MetricsRegistry } from '../../core/base/metrics.ts'

const noQuantiles: readonly number[] = []
const defaultBuckets = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10]

export type StateMetrics = ReturnType<typeof stateMetrics>

/**
 * @param prefix begins the names of the metrics, such as `alertmanager_silences`
 * @param stateName names the state in help texts
 */
export function stateMetrics(metrics: MetricsRegistry, prefix: string, stateName: string) {
  return {
    gcSeconds: metrics.summary(
      `${prefix}_gc_duration_seconds`,
      `Duration of the last garbage collection of the ${stateName}.`,
      noQuantiles,
    ),
    snapshotSeconds: metrics.summary(
      `${prefix}_snapshot_duration_seconds`,
      `Duration of the last snapshot of the ${stateName}.`,
      noQuantiles,
    ),
    snapshotBytes: metrics.gauge(
      `${prefix}_snapshot_size_bytes`,
      `Size of the last snapshot of the ${stateName} in bytes.`,
    ),
    maintenances: metrics.counter(
      `${prefix}_maintenance_total`,
      `How many maintenances were executed for the ${stateName}.`,
    ),
    maintenanceErrors: metrics.counter(
      `${prefix}_maintenance_errors_total`,
      `How many maintenances for the ${stateName} failed.`,
    ),
    queries: metrics.counter(`${prefix}_queries_total`, `How many queries of the ${stateName} were received.`),
    queryErrors: metrics.counter(
      `${prefix}_query_errors_total`,
      `How many queries of the ${stateName} did not succeed.`,
    ),
    querySeconds: metrics.histogram(
      `${prefix}_query_duration_seconds`,
      `Duration of queries of the ${stateName}.`,
      defaultBuckets,
    ),
    passedOn: metrics.counter(
      `${prefix}_gossip_messages_propagated_total`,
      'Number of received gossip messages that have been further gossiped.',
    ),
  }
}
