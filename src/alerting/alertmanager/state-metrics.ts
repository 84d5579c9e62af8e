// Metrics that silences and the notification log share, under Alertmanager's names.
import type { MetricsRegistry } from '../../core/base/metrics.ts'

const defaultBuckets = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10]

export type StateMetrics = ReturnType<typeof stateMetrics>

/** @param prefix `alertmanager_silences` @param what name of the state in help texts */
export function stateMetrics(metrics: MetricsRegistry, prefix: string, what: string) {
  return {
    collected: metrics.summary(
      `${prefix}_gc_duration_seconds`,
      `Duration of the last garbage collection of the ${what}.`,
      [],
    ),
    written: metrics.summary(
      `${prefix}_snapshot_duration_seconds`,
      `Duration of the last snapshot of the ${what}.`,
      [],
    ),
    writtenBytes: metrics.gauge(`${prefix}_snapshot_size_bytes`, `Size of the last snapshot of the ${what} in bytes.`),
    maintenances: metrics.counter(
      `${prefix}_maintenance_total`,
      `How many maintenances were executed for the ${what}.`,
    ),
    maintenanceErrors: metrics.counter(
      `${prefix}_maintenance_errors_total`,
      `How many maintenances for the ${what} failed.`,
    ),
    queries: metrics.counter(`${prefix}_queries_total`, `How many queries of the ${what} were received.`),
    queryErrors: metrics.counter(`${prefix}_query_errors_total`, `How many queries of the ${what} did not succeed.`),
    querySeconds: metrics.histogram(
      `${prefix}_query_duration_seconds`,
      `Duration of queries of the ${what}.`,
      defaultBuckets,
    ),
    passedOn: metrics.counter(
      `${prefix}_gossip_messages_propagated_total`,
      'Number of received gossip messages that have been further gossiped.',
    ),
  }
}
