// Registers the metrics of a gossip peer, under the names that Prometheus' Alertmanager uses.
import type { HistogramMetric, MetricsRegistry, Numbers } from '../../src/core/base/metrics.ts'

/** `Numbers` is a counter or a gauge, with one number for each set of labels. */
export type GossipMetrics = Readonly<{
  received: Numbers
  receivedBytes: Numbers
  sent: Numbers
  sentBytes: Numbers
  pruned: Numbers
  alive: Numbers
  pings: HistogramMetric
  conflicts: Numbers
  joined: Numbers
  left: Numbers
  updated: Numbers
  reconnections: Numbers
  reconnectionsFailed: Numbers
  refreshes: Numbers
  refreshesFailed: Numbers
  largeSent: Numbers
  largeFailed: Numbers
  largeDropped: Numbers
  largeSeconds: HistogramMetric
}>

/** Read when metrics are gathered. */
export type GossipGauges = Readonly<{
  /** This peer's name. */
  name: string
  members: () => number
  /** The number of peers that are missing from the cluster. */
  failed: () => number
  position: () => number
  health: () => number
  queued: () => number
}>

const prefix = 'alertmanager_cluster'

/** Registers only the gauges. */
export function gossipGauges(metrics: MetricsRegistry, gauges: GossipGauges): void {
  metrics
    .gauge(`${prefix}_peer_info`, "A metric with a constant '1' value labeled by peer name.", ['peer'])
    .labels(gauges.name)
    .set(1)
  const members = metrics.gauge(`${prefix}_members`, 'Number indicating current number of members in cluster.')
  const failed = metrics.gauge(
    `${prefix}_failed_peers`,
    'Number indicating the current number of failed peers in the cluster.',
  )
  const position = metrics.gauge(
    'alertmanager_peer_position',
    'Position the Alertmanager instance believes it is in. The position determines its behavior in the cluster.',
  )
  const health = metrics.gauge(
    `${prefix}_health_score`,
    "Health score of the cluster. Lower values are better and zero means 'totally healthy'.",
  )
  const queued = metrics.gauge(`${prefix}_messages_queued`, 'Number of cluster messages which are queued.')

  // The collector only refreshes the gauges, and has no families of its own
  metrics.collect(() => {
    members.set(gauges.members())
    failed.set(gauges.failed())
    position.set(gauges.position())
    health.set(gauges.health())
    queued.set(gauges.queued())
    return []
  })
}

/** Registers the gauges, counters and histograms. */
export function gossipMetrics(metrics: MetricsRegistry, gauges: GossipGauges): GossipMetrics {
  gossipGauges(metrics, gauges)
  const counter = (name: string, help: string, labels: string[] = []): Numbers => metrics.counter(name, help, labels)
  const bucketsSeconds = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5]
  const registered: GossipMetrics = {
    received: counter(`${prefix}_messages_received_total`, 'Total number of cluster messages received.', ['msg_type']),
    receivedBytes: counter(`${prefix}_messages_received_size_total`, 'Total size of cluster messages received.', [
      'msg_type',
    ]),
    sent: counter(`${prefix}_messages_sent_total`, 'Total number of cluster messages sent.', ['msg_type']),
    sentBytes: counter(`${prefix}_messages_sent_size_total`, 'Total size of cluster messages sent.', ['msg_type']),
    pruned: counter(`${prefix}_messages_pruned_total`, 'Total number of cluster messages pruned.'),
    alive: counter(`${prefix}_alive_messages_total`, 'Total number of received alive messages.', ['peer']),
    pings: metrics.histogram(`${prefix}_pings_seconds`, 'Histogram of latencies for ping messages.', bucketsSeconds, [
      'peer',
    ]),
    conflicts: counter(
      `${prefix}_peer_name_conflicts_total`,
      'Total number of times two live members had the same name.',
    ),
    joined: counter(`${prefix}_peers_joined_total`, 'A counter of the number of peers that have joined.'),
    left: counter(`${prefix}_peers_left_total`, 'A counter of the number of peers that have left.'),
    updated: counter(`${prefix}_peers_update_total`, 'A counter of the number of peers that have updated metadata.'),
    reconnections: counter(`${prefix}_reconnections_total`, 'A counter of the number of cluster peer reconnections.'),
    reconnectionsFailed: counter(
      `${prefix}_reconnections_failed_total`,
      'A counter of the number of failed cluster peer reconnection attempts.',
    ),
    refreshes: counter(`${prefix}_refresh_join_total`, 'A counter of the number of cluster peer joined via refresh.'),
    refreshesFailed: counter(
      `${prefix}_refresh_join_failed_total`,
      'A counter of the number of failed cluster peer joined attempts via refresh.',
    ),
    largeSent: counter('alertmanager_oversized_gossip_message_sent_total', 'Number of oversized gossip message sent.', [
      'key',
    ]),
    largeFailed: counter(
      'alertmanager_oversized_gossip_message_failure_total',
      'Number of oversized gossip message sends that failed.',
      ['key'],
    ),
    largeDropped: counter(
      'alertmanager_oversized_gossip_message_dropped_total',
      'Number of oversized gossip messages that were dropped due to a full message queue.',
      ['key'],
    ),
    largeSeconds: metrics.histogram(
      'alertmanager_oversize_gossip_message_duration_seconds',
      'Duration of oversized gossip message requests.',
      [...bucketsSeconds, 1, 2.5, 5, 10],
      ['key'],
    ),
  }
  // Creates the series, so that they exist before the first message
  for (const type of ['full_state', 'update'])
    for (const metric of [registered.received, registered.receivedBytes, registered.sent, registered.sentBytes])
      metric.labels(type)
  return registered
}
