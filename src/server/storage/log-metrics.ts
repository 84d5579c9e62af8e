// Metrics of the log, with the names of Prometheus' write-ahead log. Metrics of things that this storage does not have
// are always 0.
import {
  familyOf,
  HistogramMetric,
  singleMetric,
  SummaryMetric,
  type MetricFamily,
  type MetricKind,
} from '../../core/base/metrics.ts'
import type { LogFiles } from '../../../cluster/embedded/log.ts'
import type { LogCompression } from '../../../cluster/embedded/log-packing.ts'
import type { LogAppender } from '../../storage/shards/main/appender.ts'

const syncQuantiles = [0.5, 0.9, 0.99]
const noQuantiles: readonly number[] = []
const noLabels: readonly string[] = []
/** 1, 2, 4, … 8192 seconds. */
const compactionBuckets = Array.from({ length: 14 }, (_, i) => 2 ** i)

/** Prometheus has a separate log for out-of-order samples (the WBL), and this storage does not. */
const wblCounters = [
  'truncations',
  'truncations_failed',
  'page_flushes',
  'completed_pages',
  'writes_failed',
  'record_part_writes',
]
const wblGauges = ['segment_current', 'storage_size_bytes']
const wblHelp = 'Of a log for late samples, which is not kept apart here.'

export class LogMetrics {
  readonly #compression: LogCompression
  #commits = 0
  #truncations = 0
  #truncationFailures = 0
  readonly #syncDuration = new SummaryMetric(
    'prometheus_tsdb_wal_fsync_duration_seconds',
    'Duration of write log fsync.',
    syncQuantiles,
    noLabels,
  )
  readonly #truncationDuration = new SummaryMetric(
    'prometheus_tsdb_wal_truncate_duration_seconds',
    'Duration of WAL truncation.',
    noQuantiles,
    noLabels,
  )

  constructor(compression: LogCompression) {
    this.#compression = compression
  }

  /** To be called when a batch of records has been written and synced. */
  committed(durationMs: number): void {
    this.#commits++
    this.#syncDuration.observe(durationMs / 1000)
  }

  /** To be called when the log has been trimmed, or when trimming has failed. */
  truncated(durationMs: number, failed: boolean): void {
    this.#truncations++
    if (failed) this.#truncationFailures++
    this.#truncationDuration.observe(durationMs / 1000)
  }

  families(appender: LogAppender, { savedBytes }: Pick<LogFiles, 'savedBytes'>): MetricFamily[] {
    const tsdbMetric = (
      kind: MetricKind,
      name: string,
      help: string,
      value: number,
      labels: readonly string[] = [],
    ): MetricFamily => singleMetric(kind, `prometheus_tsdb_${name}`, help, value, labels)
    const counter = (name: string, help: string, value: number): MetricFamily =>
      tsdbMetric('counter', name, help, value)
    const { recordsAppended, bytesAppended, recordsWaiting } = appender
    const emptyCompactionHistogram = new HistogramMetric(
      'prometheus_tsdb_selected_series_compaction_duration_seconds',
      'Duration of compactions triggered for an explicit caller-provided list of series references.',
      compactionBuckets,
      noLabels,
    )

    return [
      ...[this.#syncDuration, this.#truncationDuration].map(familyOf),
      counter('wal_truncations_total', 'Total number of write log truncations attempted.', this.#truncations),
      counter(
        'wal_truncations_failed_total',
        'Total number of write log truncations that failed.',
        this.#truncationFailures,
      ),
      counter('wal_page_flushes_total', 'Total number of page flushes.', this.#commits),
      counter('wal_record_part_writes_total', 'Total number of record parts written before flushing.', recordsAppended),
      counter(
        'wal_record_parts_bytes_written_total',
        'Total number of record part bytes written before flushing, including CRC and compression headers.',
        bytesAppended,
      ),
      counter('head_appenders_created_total', 'Total number of appender transactions created.', appender.appends),
      tsdbMetric(
        'gauge',
        'head_active_appenders',
        'Number of currently active appender transactions',
        appender.activeAppends,
      ),
      tsdbMetric(
        'gauge',
        'isolation_high_watermark',
        'The highest TSDB append ID that has been given out.',
        recordsAppended,
      ),
      tsdbMetric(
        'gauge',
        'isolation_low_watermark',
        'The lowest TSDB append ID that is still referenced.',
        recordsAppended - recordsWaiting,
      ),
      // The zeros below: the log has no pages, compaction cannot be switched off, and callers cannot choose series
      // for compaction
      counter('wal_completed_pages_total', 'Total number of completed pages.', 0),
      tsdbMetric(
        'counter',
        'wal_record_bytes_saved_total',
        'Total number of bytes saved by the optional record compression. Use this metric to learn about the effectiveness compression.',
        savedBytes,
        ['compression', this.#compression],
      ),
      counter('compactions_skipped_total', 'Total number of skipped compactions due to disabled auto compaction.', 0),
      counter(
        'selected_series_compactions_triggered_total',
        'Total number of compactions triggered for an explicit caller-provided list of series references.',
        0,
      ),
      counter(
        'selected_series_compactions_failed_total',
        'Total number of compactions triggered for an explicit caller-provided list of series references that failed.',
        0,
      ),
      familyOf(emptyCompactionHistogram),
      {
        ...counter('chunk_write_queue_operations_total', 'Number of operations on the chunk_write_queue.', 0),
        samples: ['add', 'complete', 'get'].map((operation) => ({
          suffix: '',
          labels: ['operation', operation],
          value: 0,
        })),
      },
      counter(
        'head_series_pending_commit_underflow_total',
        'Total number of attempts to release a pending-sample reservation when none was held.',
        0,
      ),
      ...wblCounters.map((name) => counter(`out_of_order_wbl_${name}_total`, wblHelp, 0)),
      ...wblGauges.map((name) => tsdbMetric('gauge', `out_of_order_wbl_${name}`, wblHelp, 0)),
    ]
  }
}
