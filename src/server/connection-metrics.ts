// Counts connections, by client or listener, in metrics with Prometheus' names.
import type { MetricsRegistry } from '../core/base/metrics.ts'
import type { ListenerCounts } from '../web/api/edge/connections.ts'
import type { DialCounts } from '../core/ports/node/http/counts.ts'

const reasons = ['resolution', 'refused', 'timeout', 'unknown'] as const

/** @returns a function that takes the name of an HTTP client, creates its series, and returns its counters. */
export function dialMetrics(registry: MetricsRegistry): (name: string) => DialCounts {
  const counter = (what: string, help: string, ...labels: string[]) =>
    registry.counter(`net_conntrack_dialer_conn_${what}_total`, `Total number of connections ${help}`, [
      'dialer_name',
      ...labels,
    ])
  const attempted = counter('attempted', 'attempted by the given dialer a given name.')
  const established = counter('established', 'successfully established by the given dialer a given name.')
  const closed = counter('closed', 'closed which originated from the dialer of a given name.')
  const failed = counter('failed', 'failed to dial by the dialer a given name.', 'reason')
  return (name) => {
    const cells = [attempted, established, closed].map((metric) => metric.labels(name))
    // Makes the series appear with 0 before the first connection
    for (const cell of cells) cell.inc(0)
    const [attempts, successes, ends] = cells
    const failures = Object.fromEntries(reasons.map((reason) => [reason, failed.labels(name, reason)]))
    return {
      attempted: () => attempts!.inc(),
      established: () => successes!.inc(),
      closed: () => ends!.inc(),
      failed(reason) {
        failures[reason]!.inc()
        // Prometheus counts these errors twice, too
        if (reason === 'refused' || reason === 'timeout') failures['unknown']!.inc()
      },
    }
  }
}

export function listenerMetrics(registry: MetricsRegistry): ListenerCounts {
  const counter = (what: string, help: string) =>
    registry
      .counter(`net_conntrack_listener_conn_${what}_total`, `Total number of connections ${help}`, ['listener_name'])
      .labels('http')
  const accepted = counter('accepted', 'opened to the listener of a given name.')
  const closed = counter('closed', 'closed that were made to the listener of a given name.')
  return { accepted: () => accepted.inc(), closed: () => closed.inc() }
}
