// Counts connections, by client or listener, in metrics with Prometheus' names.
import type { MetricsRegistry } from '../core/base/metrics.ts'
import type { ListenerCounts } from '../web/api/edge/connections.ts'
import type { DialCounts } from '../core/ports/node/http/counts.ts'

const failureReasons = ['resolution', 'refused', 'timeout', 'unknown'] as const

/** @returns a function that takes the name of an HTTP client, creates its series, and returns its counters. */
export function dialMetrics(registry: MetricsRegistry): (name: string) => DialCounts {
  const counter = (event: string, help: string, extraLabels: readonly string[] = []) =>
    registry.counter(`net_conntrack_dialer_conn_${event}_total`, `Total number of connections ${help}`, [
      'dialer_name',
      ...extraLabels,
    ])
  const attempted = counter('attempted', 'attempted by the given dialer a given name.')
  const established = counter('established', 'successfully established by the given dialer a given name.')
  const closed = counter('closed', 'closed which originated from the dialer of a given name.')
  const failed = counter('failed', 'failed to dial by the dialer a given name.', ['reason'])

  return (name) => {
    const attemptedSeries = attempted.labels(name)
    const establishedSeries = established.labels(name)
    const closedSeries = closed.labels(name)
    // Makes the series appear with 0 before the first connection
    for (const series of [attemptedSeries, establishedSeries, closedSeries]) series.inc(0)
    const failedByReason = Object.fromEntries(failureReasons.map((reason) => [reason, failed.labels(name, reason)]))

    return {
      attempted: () => attemptedSeries.inc(),
      established: () => establishedSeries.inc(),
      closed: () => closedSeries.inc(),
      failed(reason) {
        failedByReason[reason]!.inc()
        // Prometheus counts these errors a second time, as unknown
        if (reason === 'refused' || reason === 'timeout') failedByReason['unknown']!.inc()
      },
    }
  }
}

export function listenerMetrics(registry: MetricsRegistry): ListenerCounts {
  const counter = (event: string, help: string) =>
    registry
      .counter(`net_conntrack_listener_conn_${event}_total`, `Total number of connections ${help}`, ['listener_name'])
      .labels('http')
  const accepted = counter('accepted', 'opened to the listener of a given name.')
  const closed = counter('closed', 'closed that were made to the listener of a given name.')
  return { accepted: () => accepted.inc(), closed: () => closed.inc() }
}
