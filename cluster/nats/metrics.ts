// Metrics of a node's NATS connection: its state, how often it was lost, unreadable streams, and the outcomes of
// appends.
import { singleMetric, type MetricFamily } from '../../src/core/base/metrics.ts'
import type { AppendOutcome } from '../ports.ts'
import type { NatsLink } from './link.ts'

export class NatsMetrics {
  readonly appends: Record<AppendOutcome['kind'], number> = { ok: 0, ambiguous: 0, full: 0, unavailable: 0, tooBig: 0 }
  #connectionsLost = 0
  readonly #link: NatsLink

  constructor(link: NatsLink) {
    this.#link = link
    link.onConnectionChange((connected) => {
      if (!connected) this.#connectionsLost++
    })
  }

  /** Counts an append, and returns its outcome unchanged. */
  countAppend(outcome: AppendOutcome): AppendOutcome {
    this.appends[outcome.kind]++
    return outcome
  }

  families(): MetricFamily[] {
    return [
      singleMetric(
        'gauge',
        'promhive_cluster_nats_connected',
        'Whether this node has a connection to NATS.',
        this.#link.connected ? 1 : 0,
      ),
      singleMetric(
        'counter',
        'promhive_cluster_nats_connections_lost_total',
        'How often the connection to NATS was lost.',
        this.#connectionsLost,
      ),
      singleMetric(
        'gauge',
        'promhive_cluster_streams_unread',
        'Streams that the NATS servers do not let this node read, because of limits of its account or for another reason that the log names.',
        this.#link.unreadableStreams.size,
      ),
      {
        name: 'promhive_cluster_log_appends_total',
        help: 'Attempts to write a record to the hive’s log, by outcome; all except ok and tooBig are repeated.',
        kind: 'counter',
        samples: Object.entries(this.appends).map(([outcome, value]) => ({
          suffix: '',
          labels: ['outcome', outcome],
          value,
        })),
      },
    ]
  }
}
