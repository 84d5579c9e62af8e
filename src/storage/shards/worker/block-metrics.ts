// A storage worker's metrics about blocks, cuts (writing head samples as a block) and compactions, under Prometheus'
// names.
import {
  familyOf,
  HistogramMetric,
  singleMetric,
  SummaryMetric,
  type MetricFamily,
  type MetricKind,
} from '../../../core/base/metrics.ts'
import { sampleCount } from '../../tsdb/chunks/decode.ts'
import type { ChunkData } from '../../tsdb/chunks/encode.ts'

const noLabels: readonly string[] = []
const noQuantiles: readonly number[] = []

function exponential({ start, factor, count }: Readonly<{ start: number; factor: number; count: number }>): number[] {
  return Array.from({ length: count }, (_, i) => start * factor ** i)
}

export class BlockMetrics {
  /** How often the oldest window of a head was written as a block, and how often that failed. */
  cuts = 0
  truncationFailures = 0
  compactions = 0
  compactionFailures = 0
  compactionsTriggered = 0
  verticalCompactions = 0
  reloads = 0
  reloadFailures = 0
  timeRetentions = 0
  sizeRetentions = 0
  staleFailures = 0
  /** The number of compactions and cuts in progress. */
  activeWrites = 0
  readonly duration = new HistogramMetric(
    'prometheus_tsdb_compaction_duration_seconds',
    'Duration of compaction runs',
    exponential({ start: 1, factor: 2, count: 14 }),
    noLabels,
  )
  readonly staleDuration = new HistogramMetric(
    'prometheus_tsdb_stale_series_compaction_duration_seconds',
    'Duration of stale series compaction runs.',
    exponential({ start: 1, factor: 2, count: 14 }),
    noLabels,
  )
  readonly tombstoneCleanupDuration = new HistogramMetric(
    'prometheus_tsdb_tombstone_cleanup_seconds',
    'The time taken to recompact blocks to remove tombstones.',
    [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10],
    noLabels,
  )
  /** The time it takes to drop samples from the head after they were written to a block. */
  readonly headGcDuration = new SummaryMetric(
    'prometheus_tsdb_head_gc_duration_seconds',
    'Runtime of garbage collection in the head block.',
    noQuantiles,
    noLabels,
  )
  readonly #chunkRange = new HistogramMetric(
    'prometheus_tsdb_compaction_chunk_range_seconds',
    'Final time range of chunks on their first compaction',
    exponential({ start: 100, factor: 4, count: 10 }),
    noLabels,
  )
  readonly #chunkSamples = new HistogramMetric(
    'prometheus_tsdb_compaction_chunk_samples',
    'Final number of samples on their first compaction',
    exponential({ start: 4, factor: 1.5, count: 12 }),
    noLabels,
  )
  readonly #chunkBytes = new HistogramMetric(
    'prometheus_tsdb_compaction_chunk_size_bytes',
    'Final size of chunks on their first compaction',
    exponential({ start: 32, factor: 1.5, count: 12 }),
    noLabels,
  )

  /** Observes a chunk that is written to a block for the first time. */
  observeNewChunk({ encoding, bytes, minTime, maxTime }: ChunkData): void {
    this.#chunkRange.observe(maxTime - minTime)
    this.#chunkSamples.observe(sampleCount(encoding, bytes))
    this.#chunkBytes.observe(bytes.length)
  }

  families(blocks: number, blockBytes: number): MetricFamily[] {
    const metric = (kind: MetricKind, name: string, help: string, value: number): MetricFamily =>
      singleMetric(kind, `prometheus_tsdb_${name}`, help, value)
    const counter = (name: string, help: string, value: number): MetricFamily => metric('counter', name, help, value)
    const gauge = (name: string, help: string, value: number): MetricFamily => metric('gauge', name, help, value)
    // Prometheus counts the cut of a head's block as a compaction too
    const compactionsAndCuts = this.compactions + this.cuts
    return [
      gauge('blocks_loaded', 'Number of currently loaded data blocks', blocks),
      gauge(
        'storage_blocks_bytes',
        'The number of bytes that are currently used for local storage by all blocks.',
        blockBytes,
      ),
      counter(
        'compactions_total',
        'Total number of compactions that were executed for the partition.',
        compactionsAndCuts,
      ),
      counter(
        'compactions_failed_total',
        'Total number of compactions that failed for the partition.',
        this.compactionFailures,
      ),
      counter(
        'compactions_triggered_total',
        'Total number of triggered compactions for the partition.',
        this.compactionsTriggered,
      ),
      counter(
        'vertical_compactions_total',
        'Total number of compactions done on overlapping blocks.',
        this.verticalCompactions,
      ),
      gauge(
        'compaction_populating_block',
        'Set to 1 when a block is currently being written to the disk.',
        this.activeWrites > 0 ? 1 : 0,
      ),
      counter(
        'head_truncations_total',
        'Total number of head truncations attempted.',
        this.cuts + this.truncationFailures,
      ),
      counter(
        'head_truncations_failed_total',
        'Total number of head truncations that failed.',
        this.truncationFailures,
      ),
      counter('reloads_total', 'Number of times the database reloaded block data from disk.', this.reloads),
      counter(
        'reloads_failures_total',
        'Number of times the database failed to reloadBlocks block data from disk.',
        this.reloadFailures,
      ),
      counter(
        'time_retentions_total',
        'The number of times that blocks were deleted because the maximum time limit was exceeded.',
        this.timeRetentions,
      ),
      counter(
        'size_retentions_total',
        'The number of times that blocks were deleted because the maximum number of bytes was exceeded.',
        this.sizeRetentions,
      ),
      counter(
        'stale_series_compactions_failed_total',
        'Total number of stale series compactions that failed.',
        this.staleFailures,
      ),
      ...[
        this.duration,
        this.staleDuration,
        this.tombstoneCleanupDuration,
        this.#chunkRange,
        this.#chunkSamples,
        this.#chunkBytes,
        this.headGcDuration,
      ].map(familyOf),
    ]
  }
}
