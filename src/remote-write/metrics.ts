// The metrics of remote write. RemoteWriteMetrics registers them once, and EndpointMetrics updates the series of one
// endpoint. A row is the set of series with one `remote_name` and `url`. In a hive, each shard has its own endpoint,
// and they share a row.
import type { WriteBatch } from '../../protocols/bus/batch-parts.ts'
import type { HistogramMetric, MetricsRegistry, Numbers } from '../base/metrics.ts'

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
 * Why unsent samples were given up: their section is gone, the log is too large or too old, or the log or the progress
 * is damaged.
 */
const backlogReasons = ['removed', 'limit', 'lost'] as const
type Cell = ReturnType<Numbers['labels']>

const kinds = ['samples', 'exemplars', 'histograms'] as const
const byKind = <T>(make: (kind: SampleKind) => T): Readonly<Record<SampleKind, T>> => ({
  samples: make('samples'),
  exemplars: make('exemplars'),
  histograms: make('histograms'),
})

/**
 * The metrics of remote write, with Prometheus' names. Source: prometheus storage/remote/queue_manager.go, write.go,
 * tsdb/wlog/watcher.go.
 */
export class RemoteWriteMetrics {
  /** The number of entries that were read from the log. */
  readonly read: Readonly<Record<SampleKind, Numbers>>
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
  readonly described: Readonly<Record<'samples' | 'histograms', Numbers>>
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
  readonly recordsRead: Numbers
  /** The metrics of the log's readers, by endpoint name. */
  readonly watcher: Readonly<Record<'decodeFailures' | 'beforeTailing' | 'skipped', Numbers>>
  /** It has no labels of an endpoint, because it must outlast a removed one. */
  readonly #droppedBacklogs: Numbers
  /**
   * For each row (a pair of `remote_name` and `url`), the number of endpoints that share it, and their count of read
   * entries.
   */
  readonly #rows = new Map<string, { uses: number; readonly read: Record<SampleKind, number> }>()

  constructor(registry: MetricsRegistry) {
    const own = ['remote_name', 'url']
    const counter = (name: string, help: string, labels = own): Numbers =>
      registry.counter(`prometheus_remote_storage_${name}`, help, labels)
    const gauge = (name: string, help: string, labels = own): Numbers =>
      registry.gauge(`prometheus_remote_storage_${name}`, help, labels)
    this.read = byKind((kind) =>
      counter(
        `${kind}_in_total`,
        `${capital(kind)} in to remote storage, compare to ${kind} out for queue managers.`,
        [],
      ),
    )
    this.highest = gauge(
      'highest_timestamp_in_seconds',
      'Highest timestamp that has come into the remote storage via the Appender interface, in seconds since epoch. Initialized to 0 when no data has been received yet.',
      [],
    )
    // Always 0, because Promhive does not intern labels.
    counter(
      'string_interner_zero_reference_releases_total',
      'The number of times release has been called for strings that are not interned.',
      [],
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
        [...own, 'reason'],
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
    const described = (kind: string): Numbers =>
      counter(
        `${kind}_metadata_total`,
        `Total number of ${kind} sent to remote storage using Remote Write 2.0 with the specified metadata field set.`,
        [...own, 'field'],
      )
    this.described = { samples: described('samples'), histograms: described('histograms') }
    this.enqueueRetries = counter(
      'enqueue_retries_total',
      'Total number of times enqueue has failed because a shards queue was full.',
    )
    this.duration = registry.histogram(
      'prometheus_remote_storage_sent_batch_duration_seconds',
      'Duration of send calls to the remote storage.',
      [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 25, 60, 120, 300],
      own,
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
    this.#droppedBacklogs = registry.counter(
      'promhive_remote_write_dropped_backlogs_total',
      'Times that unsent samples of an endpoint were given up without being read from the log.',
      ['reason'],
    )
    for (const reason of backlogReasons) this.#droppedBacklogs.labels(reason)
    const watcher = (what: string, help: string, labels = ['consumer']): Numbers =>
      registry.counter(`prometheus_wal_watcher_${what}_total`, help, labels)
    this.recordsRead = watcher('records_read', 'Number of records read by the WAL watcher from the WAL.', [
      'consumer',
      'type',
    ])
    this.watcher = {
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

  droppedBacklog(reason: (typeof backlogReasons)[number]): void {
    this.#droppedBacklogs.labels(reason).inc()
  }

  /**
   * Registers an endpoint for a row. Returns the counts that all endpoints of this row share, which start at the
   * current totals.
   */
  begin(name: string, url: string): Record<SampleKind, number> {
    const key = `${name}\n${url}`
    const row = this.#rows.get(key) ?? { uses: 0, read: byKind((kind) => this.read[kind].value) }
    this.#rows.set(key, row)
    row.uses++
    return row.read
  }

  /** Returns true if no other endpoint uses the row. */
  end(name: string, url: string): boolean {
    const key = `${name}\n${url}`
    const row = this.#rows.get(key)
    if (row === undefined || --row.uses > 0) return false
    this.#rows.delete(key)
    return true
  }
}

const metadataFields = ['type', 'unit', 'help'] as const

/** Prometheus' names for its types of records. */
const recordTypes = ['series', 'samples', 'exemplars', 'histogram_samples'] as const

const capital = (word: string): string => word[0]!.toUpperCase() + word.slice(1)

/** The metrics of one endpoint. */
export class EndpointMetrics {
  readonly all: RemoteWriteMetrics
  readonly pending: Readonly<Record<SampleKind, Cell>>
  readonly #own: readonly [name: string, url: string]
  readonly #total: Readonly<Record<SampleKind, Cell>>
  readonly #dropped = new Map<DropReason, Readonly<Record<SampleKind, Cell>>>()
  readonly #read: Record<SampleKind, number>
  readonly #records: readonly Cell[]
  /** Counters for type, unit and help of samples, then of histograms. */
  readonly #described: readonly Cell[]
  /** This endpoint's part of gauges that several endpoints share. */
  readonly #shares = new Map<Numbers, number>()
  /**
   * Inputs for the number of write shards: entries sent or rejected, the time this took, and entries dropped by
   * relabeling.
   */
  out = 0
  outMs = 0
  droppedByRules = 0
  highestSentMs = 0

  /**
   * @param isSecond true for remote write 2.0, which counts samples with metadata. Version 1 counts separately sent
   * metadata.
   */
  constructor(all: RemoteWriteMetrics, name: string, url: string, isSecond = false) {
    this.all = all
    this.#own = [name, url]
    this.#read = all.begin(name, url)
    this.pending = byKind((kind) => all.pending[kind].labels(name, url))
    this.#total = byKind((kind) => all.total[kind].labels(name, url))
    for (const kind of kinds) {
      all.failed[kind].labels(name, url)
      all.retried[kind].labels(name, url)
    }
    for (const one of [all.bytes, all.enqueueRetries]) one.labels(name, url)
    if (!isSecond)
      for (const one of [all.metadata, all.metadataFailed, all.metadataRetried, all.metadataBytes])
        one.labels(name, url)
    this.#described = isSecond
      ? [all.described.samples, all.described.histograms].flatMap((one) =>
          metadataFields.map((field) => one.labels(name, url, field)),
        )
      : []
    this.#records = recordTypes.map((type) => all.recordsRead.labels(name, type))
    for (const one of Object.values(all.watcher)) one.labels(name)
    all.highestSent.labels(name, url)
    all.highestRead.labels(name, url)
    all.duration.labels(name, url)
    this.drop({ samples: 0, exemplars: 0, histograms: 0 }, 'too_old')
  }

  /** This endpoint's row of a metric. */
  of(metric: Numbers): Cell {
    return metric.labels(...this.#own)
  }

  /**
   * Sets this endpoint's part of a gauge. In a hive, the senders of several shards share a row, which contains their
   * sum.
   */
  share(metric: Numbers, value: number): void {
    this.of(metric).inc(value - (this.#shares.get(metric) ?? 0))
    this.#shares.set(metric, value)
  }

  /**
   * Counts entries that were read from the log. All endpoints read the same entries, so the total is that of the most
   * advanced endpoint.
   */
  read(kind: SampleKind, count: number): void {
    const all = this.all.read[kind]
    this.#read[kind] += count
    if (this.#read[kind] > all.value) all.set(this.#read[kind])
  }

  /** Counts a record of the log as several of Prometheus' records, one for each type that it contains. */
  readRecord({ announcements, length, exemplars, histograms }: WriteBatch): void {
    const [series, samples, withExemplars, withHistograms] = this.#records
    if (announcements.length > 0) series!.inc()
    if (length > 0) samples!.inc()
    if (exemplars.length > 0) withExemplars!.inc()
    if (histograms.length > 0) withHistograms!.inc()
  }

  failedToRead(): void {
    this.all.watcher.decodeFailures.labels(this.#own[0]).inc()
  }

  /** Sets the number of the segment that is being read. */
  showSegment(segment: number): void {
    this.all.segment.labels(this.#own[0]).set(segment)
  }

  drop(counts: SampleCounts, reason: DropReason): void {
    let cells = this.#dropped.get(reason)
    if (cells === undefined) {
      cells = byKind((kind) => this.all.dropped[kind].labels(...this.#own, reason))
      this.#dropped.set(reason, cells)
    }
    for (const kind of kinds) cells[kind].inc(counts[kind])
    if (reason === 'dropped_series') this.droppedByRules += counts.samples + counts.histograms
  }

  /** Counts an attempt, successful or not. */
  sent(tookMs: number, bytes: number): void {
    this.all.duration.labels(...this.#own).observe(tookMs / 1000)
    this.of(this.all.bytes).inc(bytes)
  }

  /** Counts the metadata of a request, whether or not it succeeds. `described`: see WriteRequestBuilder. */
  describe(described: Uint32Array): void {
    for (const [i, cell] of this.#described.entries()) {
      const bit = 1 << (i % 3)
      const first = i < 3 ? 0 : 8
      let count = 0
      for (let fields = 1; fields < 8; fields++) if ((fields & bit) !== 0) count += described[first + fields]!
      cell.inc(count)
    }
  }

  succeeded(counts: SampleCounts, newestMs: number, tookMs: number): void {
    for (const kind of kinds) this.#total[kind].inc(counts[kind])
    this.out += counts.samples + counts.histograms
    this.outMs += tookMs
    if (newestMs <= this.highestSentMs) return
    this.highestSentMs = newestMs
    const row = this.of(this.all.highestSent)
    if (newestMs / 1000 > row.value) row.set(newestMs / 1000)
  }

  /** Counts entries that were rejected permanently. The total of sent entries includes them. */
  failed(counts: SampleCounts, tookMs: number): void {
    for (const kind of kinds) {
      this.#total[kind].inc(counts[kind])
      this.of(this.all.failed[kind]).inc(counts[kind])
    }
    this.out += counts.samples + counts.histograms
    this.outMs += tookMs
  }

  retry(counts: SampleCounts): void {
    for (const kind of kinds) this.of(this.all.retried[kind]).inc(counts[kind])
  }

  /** Must be called when the endpoint has been removed. */
  remove(): void {
    const { all } = this
    const [name, url] = this.#own
    for (const metric of this.#shares.keys()) this.share(metric, 0)
    if (!all.end(name, url)) return
    for (const kind of kinds) {
      for (const metric of [all.total, all.failed, all.retried, all.pending]) metric[kind].remove(name, url)
      for (const reason of this.#dropped.keys()) all.dropped[kind].remove(name, url, reason)
    }
    const own = [
      all.metadata,
      all.metadataFailed,
      all.metadataRetried,
      all.enqueueRetries,
      all.highestRead,
      all.highestSent,
      all.capacity,
      all.shards,
      all.shardsMax,
      all.shardsMin,
      all.shardsDesired,
      all.bytes,
      all.metadataBytes,
      all.samplesPerSend,
    ]
    for (const metric of own) metric.remove(name, url)
    for (const one of Object.values(all.described)) for (const field of metadataFields) one.remove(name, url, field)
    all.duration.remove(name, url)
    all.segment.remove(name)
    for (const type of recordTypes) all.recordsRead.remove(name, type)
    for (const one of Object.values(all.watcher)) one.remove(name)
  }
}
