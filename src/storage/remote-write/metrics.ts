// The metrics of remote write. RemoteWriteMetrics registers them once, and EndpointMetrics updates the series of one
// endpoint, which have its `remote_name` and `url`. In a hive, each shard has its own sender for an endpoint, and these
// senders share the series.
import type { HistogramMetric, MetricsRegistry, Numbers } from '../../core/base/metrics.ts'

export type SampleKind = 'samples' | 'exemplars' | 'histograms'
export type SampleCounts = Readonly<Record<SampleKind, number>>
export type DropReason =
  | 'too_old'
  | 'dropped_series'
  | 'unintentionally_dropped_series'
  | 'nhcb_in_rw1_not_supported'
  | 'classic_histogram_not_allowed'
  | 'missing_metadata_type'
  | 'missing_start_timestamp'
/**
 * Why unsent samples were given up: their entry of `remote_write` is gone, the log is too large or too old, or the log
 * or the stored progress is damaged.
 */
const backlogReasons = ['removed', 'limit', 'lost'] as const

export const byKind = <T>(create: (kind: SampleKind) => T): Readonly<Record<SampleKind, T>> => ({
  samples: create('samples'),
  exemplars: create('exemplars'),
  histograms: create('histograms'),
})

/**
 * The metrics of remote write, with Prometheus' names. Source: prometheus storage/remote/queue_manager.go, write.go,
 * tsdb/wlog/watcher.go.
 */
export class RemoteWriteMetrics {
  /** The number of entries (samples, exemplars and histograms) that were read from the log. */
  readonly read: Readonly<Record<SampleKind, Numbers>>
  /** The newest timestamp that any endpoint has read. */
  readonly highest: Numbers
  readonly total: Readonly<Record<SampleKind, Numbers>>
  readonly failed: Readonly<Record<SampleKind, Numbers>>
  readonly retried: Readonly<Record<SampleKind, Numbers>>
  readonly dropped: Readonly<Record<SampleKind, Numbers>>
  readonly pending: Readonly<Record<SampleKind, Numbers>>
  readonly metadata: Numbers
  readonly metadataFailed: Numbers
  readonly metadataRetried: Numbers
  /** For each field of metadata, the number of samples that were sent with it. Only for version 2. */
  readonly withMetadata: Readonly<Record<'samples' | 'histograms', Numbers>>
  readonly enqueueRetries: Numbers
  readonly duration: HistogramMetric
  readonly highestRead: Numbers
  readonly highestSent: Numbers
  readonly capacity: Numbers
  readonly shards: Numbers
  readonly shardsMax: Numbers
  readonly shardsMin: Numbers
  readonly shardsDesired: Numbers
  readonly bytes: Numbers
  readonly metadataBytes: Numbers
  readonly samplesPerSend: Numbers
  readonly segment: Numbers
  readonly denied: Numbers
  readonly recordsRead: Numbers
  /** The metrics of the log's readers, by endpoint name. */
  readonly watcher: Readonly<Record<'decodeFailures' | 'beforeTailing' | 'skipped', Numbers>>
  /** This counter has no labels of an endpoint, because it must still be exposed after the endpoint is removed. */
  readonly #droppedBacklogs: Numbers
  /** By `endpointKey`: the number of senders that share the endpoint's series, and the entries that they have read. */
  readonly #endpoints = new Map<string, { senders: number; readonly readCounts: Record<SampleKind, number> }>()

  constructor(registry: MetricsRegistry) {
    const endpointLabels = ['remote_name', 'url']
    const noLabels: string[] = []
    const counter = (name: string, help: string, labels = endpointLabels): Numbers =>
      registry.counter(`prometheus_remote_storage_${name}`, help, labels)
    const gauge = (name: string, help: string, labels = endpointLabels): Numbers =>
      registry.gauge(`prometheus_remote_storage_${name}`, help, labels)

    this.read = byKind((kind) =>
      counter(
        `${kind}_in_total`,
        `${capitalize(kind)} in to remote storage, compare to ${kind} out for queue managers.`,
        noLabels,
      ),
    )
    this.highest = gauge(
      'highest_timestamp_in_seconds',
      'Highest timestamp that has come into the remote storage via the Appender interface, in seconds since epoch. Initialized to 0 when no data has been received yet.',
      noLabels,
    )
    // Always 0, because Promhive does not intern labels.
    counter(
      'string_interner_zero_reference_releases_total',
      'The number of times release has been called for strings that are not interned.',
      noLabels,
    )

    this.total = byKind((kind) => counter(`${kind}_total`, `Total number of ${kind} sent to remote storage.`))
    this.failed = byKind((kind) =>
      counter(
        `${kind}_failed_total`,
        `Total number of ${kind} which failed on send to remote storage, non-recoverable errors.`,
      ),
    )
    this.retried = byKind((kind) =>
      counter(
        `${kind}_retried_total`,
        `Total number of ${kind} which failed on send to remote storage but were retried because the send error was recoverable.`,
      ),
    )
    this.dropped = byKind((kind) =>
      counter(
        `${kind}_dropped_total`,
        `Total number of ${kind} which were dropped after being read from the WAL before being sent via remote write, either via relabelling, due to being too old or unintentionally because of an unknown reference ID.`,
        [...endpointLabels, 'reason'],
      ),
    )
    this.pending = byKind((kind) =>
      gauge(`${kind}_pending`, `The number of ${kind} pending in the queues shards to be sent to the remote storage.`),
    )

    this.metadata = counter('metadata_total', 'Total number of metadata entries sent to remote storage.')
    this.metadataFailed = counter(
      'metadata_failed_total',
      'Total number of metadata entries which failed on send to remote storage, non-recoverable errors.',
    )
    this.metadataRetried = counter(
      'metadata_retried_total',
      'Total number of metadata entries which failed on send to remote storage but were retried because the send error was recoverable.',
    )
    const withMetadata = (kind: string): Numbers =>
      counter(
        `${kind}_metadata_total`,
        `Total number of ${kind} sent to remote storage using Remote Write 2.0 with the specified metadata field set.`,
        [...endpointLabels, 'field'],
      )
    this.withMetadata = { samples: withMetadata('samples'), histograms: withMetadata('histograms') }

    this.enqueueRetries = counter(
      'enqueue_retries_total',
      'Total number of times enqueue has failed because a shards queue was full.',
    )
    this.duration = registry.histogram(
      'prometheus_remote_storage_sent_batch_duration_seconds',
      'Duration of send calls to the remote storage.',
      [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 25, 60, 120, 300],
      endpointLabels,
    )
    this.highestRead = gauge(
      'queue_highest_timestamp_seconds',
      'Highest timestamp that was enqueued, in seconds since epoch. Initialized to 0 when no data has been received yet.',
    )
    this.highestSent = gauge(
      'queue_highest_sent_timestamp_seconds',
      'Timestamp from a WAL sample, the highest timestamp successfully sent by this queue, in seconds since epoch. Initialized to 0 when no data has been sent yet.',
    )

    this.capacity = gauge(
      'shard_capacity',
      'The capacity of each shard of the queue used for parallel sending to the remote storage.',
    )
    this.shards = gauge('shards', 'The number of shards used for parallel sending to the remote storage.')
    this.shardsMax = gauge('shards_max', 'The maximum number of shards that the queue is allowed to run.')
    this.shardsMin = gauge('shards_min', 'The minimum number of shards that the queue is allowed to run.')
    this.shardsDesired = gauge(
      'shards_desired',
      'The number of shards that the queues shard calculation wants to run based on the rate of samples in vs. samples out.',
    )

    this.bytes = counter(
      'bytes_total',
      'The total number of bytes of data (not metadata) sent by the queue after compression. Note that when exemplars over remote write is enabled the exemplars included in a remote write request count towards this metric.',
    )
    this.metadataBytes = counter(
      'metadata_bytes_total',
      'The total number of bytes of metadata sent by the queue after compression.',
    )
    this.samplesPerSend = gauge(
      'max_samples_per_send',
      'The maximum number of samples to be sent, in a single request, to the remote storage. Note that, when sending of exemplars over remote write is enabled, exemplars count towards this limt.',
    )
    this.segment = registry.gauge(
      'prometheus_wal_watcher_current_segment',
      'Current segment the WAL watcher is reading records from.',
      ['consumer'],
    )

    const { denied, droppedBacklogs } = backlogMetrics(registry, endpointLabels)
    this.denied = denied
    this.#droppedBacklogs = droppedBacklogs

    const { recordsRead, ...watcher } = watcherCounters(registry)
    this.recordsRead = recordsRead
    this.watcher = watcher
  }

  countDroppedBacklog(reason: (typeof backlogReasons)[number]): void {
    this.#droppedBacklogs.labels(reason).inc()
  }

  /**
   * Registers a sender of an endpoint. Returns the counts of read entries that all senders of this endpoint share,
   * which start at the current totals.
   */
  addSender(name: string, url: string): Record<SampleKind, number> {
    const key = endpointKey(name, url)
    const endpoint = this.#endpoints.getOrInsertComputed(key, () => ({
      senders: 0,
      readCounts: byKind((kind) => this.read[kind].value),
    }))
    endpoint.senders++
    return endpoint.readCounts
  }

  /** Returns true if this was the endpoint's last sender. */
  removeSender(name: string, url: string): boolean {
    const key = endpointKey(name, url)
    const endpoint = this.#endpoints.get(key)
    if (endpoint === undefined) return false

    endpoint.senders--
    if (endpoint.senders > 0) return false
    this.#endpoints.delete(key)
    return true
  }
}

const endpointKey = (name: string, url: string): string => `${name}\n${url}`

/** Registers the metrics about samples that wait on disk, which Prometheus does not have. */
function backlogMetrics(
  registry: MetricsRegistry,
  endpointLabels: string[],
): Readonly<Record<'denied' | 'droppedBacklogs', Numbers>> {
  const denied = registry.gauge(
    'promhive_remote_write_denied',
    'Whether an agent keeps its samples because the endpoint responds with status 401, 403, 404 or 405.',
    endpointLabels,
  )
  const droppedBacklogs = registry.counter(
    'promhive_remote_write_dropped_backlogs_total',
    'Times that unsent samples of an endpoint were given up without being read from the log.',
    ['reason'],
  )
  for (const reason of backlogReasons) droppedBacklogs.labels(reason)
  return { denied, droppedBacklogs }
}

/** Registers the counters of the log's readers, which Prometheus calls WAL watchers. */
function watcherCounters(
  registry: MetricsRegistry,
): RemoteWriteMetrics['watcher'] & Readonly<{ recordsRead: Numbers }> {
  const watcher = (name: string, help: string, labels = ['consumer']): Numbers =>
    registry.counter(`prometheus_wal_watcher_${name}_total`, help, labels)

  return {
    recordsRead: watcher('records_read', 'Number of records read by the WAL watcher from the WAL.', [
      'consumer',
      'type',
    ]),
    decodeFailures: watcher(
      'record_decode_failures',
      'Number of records read by the WAL watcher that resulted in an error when decoding.',
    ),
    // Both are always 0: an endpoint resumes at its stored positions, and polls the log instead of being notified of
    // writes.
    beforeTailing: watcher(
      'samples_sent_pre_tailing',
      'Number of sample records read by the WAL watcher and sent to remote write during replay of existing WAL.',
    ),
    skipped: watcher(
      'notifications_skipped',
      'The number of WAL write notifications that the Watcher has skipped due to already being in a WAL read routine.',
    ),
  }
}

const capitalize = (word: string): string => word[0]!.toUpperCase() + word.slice(1)
