// Metrics of the storage with Prometheus' names, from the status of the storage workers and the log.
import { retentionHoldReasons } from '../../../protocols/http/retention-rules.ts'
import { largest, smallest } from '../../core/base/extremes.ts'
import type { MetricFamily, MetricKind, MetricSample } from '../../core/base/metrics.ts'
import type { WorkerStatus } from '../../storage/shards/shared/worker-protocol.ts'
import { operations } from '../../storage/shards/shared/operations.ts'
import { counted } from '../../storage/shards/shared/counts.ts'
import { holdReasons } from '../../storage/shards/shared/rewrites.ts'
import type { ConversionStatus } from '../../storage/retention/dense-conversion.ts'
import type { Storage } from './storage.ts'
import { queryMemoryMetrics } from '../../storage/shards/main/memory-queue.ts'

/** `gauge` and `counter` take either the value of a metric without labels, or a list of samples. */
const familyMaker =
  (kind: MetricKind) =>
  (name: string, help: string, value: number | readonly MetricSample[]): MetricFamily => ({
    name,
    help,
    kind,
    samples: typeof value === 'number' ? [{ suffix: '', labels: [], value }] : value,
  })
const gauge = familyMaker('gauge')
const counter = familyMaker('counter')

/** @param labels names and values, alternating. */
const labelledSample = (labels: readonly string[], value: number): MetricSample => ({ suffix: '', labels, value })

const headParts = ['full_chunks', 'labels', 'open_chunks', 'postings', 'series'] as const

export async function storageMetrics(storage: Storage): Promise<MetricFamily[]> {
  const workers = await storage.workers.requestAll(operations.status, null)
  // If workers have been replaced, their counters are continued, so that the replacement does not show in rates. The
  // list of replacements is emptied here, so that each counts once
  const replacements = storage.workers.replacements.splice(0)
  for (const { before, after } of replacements)
    storage.carriedCounters.note(collectFamilies(storage, before), collectFamilies(storage, after))
  return storage.carriedCounters.continued(collectFamilies(storage, workers))
}

function collectFamilies(storage: Storage, workers: readonly WorkerStatus[]): MetricFamily[] {
  return [
    ...headMetrics(workers),
    ...timeRangeMetrics(workers),
    ...sampleMetrics(workers),
    ...exemplarMetrics(workers),
    ...queryMemoryMetrics(storage.workers.queryMemory.status()),
    ...logMetrics(storage),
    ...maintenanceMetrics(storage, workers),
    ...conversionMetrics(storage.conversion),
    ...retentionRuleMetrics(storage.retentionRules.status()),
    ...storage.logMetrics.families(storage.appender, storage.logFiles),
    ...sumFamilies(workers.map((worker) => worker.families)),
  ]
}

/** The conversion of blocks to Promhive's own, smaller ("dense") format. An `afterMs` of 0 means that it is off. */
function conversionMetrics(status: ConversionStatus): MetricFamily[] {
  const { afterMs, knowsBlocks, dense, pending, holds, converted, failures } = status
  // Until the blocks are known, their number gets no sample, because a 0 would say that the conversion is complete
  const isPendingKnown = knowsBlocks || afterMs === 0
  return [
    gauge('promhive_dense_blocks', 'Number of dense blocks.', dense.blocks),
    gauge('promhive_dense_blocks_bytes', 'Size of the dense blocks.', dense.bytes),
    gauge(
      'promhive_dense_pending_blocks',
      'Number of blocks that are older than --storage.dense-after and not dense yet.',
      isPendingKnown ? pending.blocks : [],
    ),
    gauge(
      'promhive_dense_held_blocks',
      'Number of pending blocks that cannot be converted now, by reason.',
      holdReasons.map((reason) =>
        labelledSample(['reason', reason], holds.find((hold) => hold.reason === reason)?.blocks ?? 0),
      ),
    ),
    counter('promhive_dense_conversions_total', 'Total number of blocks that were converted to dense ones.', converted),
    counter(
      'promhive_dense_conversions_failed_total',
      'Total number of conversions that failed, and left their block as it was.',
      failures,
    ),
  ]
}

/** Retention rules keep some series for less time. `status` is null without them, and all metrics are then 0. */
function retentionRuleMetrics(status: ReturnType<Storage['retentionRules']['status']>): MetricFamily[] {
  const { waiting = null, holds = [], pendingBlocks = 0, removed } = status ?? {}
  return [
    gauge(
      'promhive_retention_rules_delay_end_timestamp_seconds',
      'When new retention rules are expected to come into force; 0 if none wait.',
      (waiting?.untilMs ?? 0) / 1000,
    ),
    gauge(
      'promhive_retention_rules_pending_blocks',
      'Number of blocks with samples that retention rules have yet to remove.',
      pendingBlocks,
    ),
    gauge(
      'promhive_retention_rules_held',
      '1 while retention rules cannot remove some samples, by reason.',
      retentionHoldReasons.map((reason) => {
        const isHeld = holds.some((hold) => hold.reason === reason)
        return labelledSample(['reason', reason], isHeld ? 1 : 0)
      }),
    ),
    counter(
      'promhive_retention_rules_removed_series_total',
      'Total number of series from which retention rules have removed samples, counted once for each block.',
      removed?.series ?? 0,
    ),
    counter(
      'promhive_retention_rules_removed_bytes_total',
      'Total size by which retention rules have reduced blocks.',
      removed?.bytes ?? 0,
    ),
  ]
}

function headMetrics(workers: readonly WorkerStatus[]): MetricFamily[] {
  return [
    gauge(
      'prometheus_tsdb_head_series',
      'Total number of series in the head block.',
      sum(workers, (worker) => worker.series),
    ),
    counter(
      'prometheus_tsdb_head_series_created_total',
      'Total number of series created in the head',
      sum(workers, (worker) => worker.seriesCreated),
    ),
    counter(
      'prometheus_tsdb_head_series_removed_total',
      'Total number of series removed in the head',
      sum(workers, (worker) => worker.seriesRemoved),
    ),
    gauge(
      'prometheus_tsdb_head_stale_series',
      'Total number of stale series in the head block.',
      sum(workers, (worker) => worker.staleSeries),
    ),
    gauge(
      'prometheus_tsdb_head_chunks',
      'Total number of chunks in the head block.',
      sum(workers, (worker) => worker.chunks),
    ),
    counter(
      'prometheus_tsdb_head_chunks_created_total',
      'Total number of chunks created in the head',
      sum(workers, (worker) => worker.chunksCreated),
    ),
    counter(
      'prometheus_tsdb_head_chunks_removed_total',
      'Total number of chunks removed in the head',
      sum(workers, (worker) => worker.chunksRemoved),
    ),
    gauge(
      'prometheus_tsdb_head_chunks_storage_size_bytes',
      'Size of the chunks_head directory.',
      sum(workers, (worker) => worker.chunkBytes),
    ),
    gauge(
      'prometheus_tsdb_symbol_table_size_bytes',
      'Size of symbol table in memory for loaded blocks',
      // An approximation: eight bytes for each distinct label pair in the heads
      sum(workers, (worker) => worker.labelPairs * 8),
    ),
    counter(
      'prometheus_tsdb_mmap_chunks_total',
      'Total number of chunks that were memory-mapped.',
      sum(workers, (worker) => worker.chunksCreated),
    ),
    gauge(
      'prometheus_tsdb_head_native_histogram_series',
      'Number of series whose most recent in-order sample is a native histogram.',
      sum(workers, (worker) => worker.histogramSeries),
    ),
    gauge(
      'prometheus_tsdb_head_native_histogram_buckets',
      'Number of positive and negative bucket entries in the most recent in-order native histogram sample of each series, including entries carried by staleness markers.',
      sum(workers, (worker) => worker.histogramBuckets),
    ),
    gauge(
      'promhive_head_memory_bytes',
      'Bytes that the heads use outside the JavaScript heap, by purpose.',
      headParts.map((part) => {
        const bytes = sum(workers, (worker) => worker.headMemory[part])
        return labelledSample(['part', part], bytes)
      }),
    ),
  ]
}

function timeRangeMetrics(workers: readonly WorkerStatus[]): MetricFamily[] {
  const minTime = smallest(workers.map((worker) => worker.minTime))
  const maxTime = largest(workers.map((worker) => worker.maxTime))
  const lowestTime = Math.min(minTime, smallest(workers.map((worker) => worker.blocksFromMs)))
  return [
    gauge(
      'prometheus_tsdb_head_min_time',
      'Minimum time bound of the head block. The unit is decided by the library consumer.',
      finiteOrZero(minTime),
    ),
    gauge(
      'prometheus_tsdb_head_max_time',
      'Maximum timestamp of the head block. The unit is decided by the library consumer.',
      finiteOrZero(maxTime),
    ),
    gauge(
      'prometheus_tsdb_head_min_time_seconds',
      'Minimum time bound of the head block.',
      finiteOrZero(minTime) / 1000,
    ),
    gauge(
      'prometheus_tsdb_head_max_time_seconds',
      'Maximum timestamp of the head block.',
      finiteOrZero(maxTime) / 1000,
    ),
    gauge(
      'prometheus_tsdb_lowest_timestamp_seconds',
      'Lowest timestamp value stored in the database.',
      finiteOrZero(lowestTime) / 1000,
    ),
    gauge(
      'prometheus_tsdb_lowest_timestamp',
      'Lowest timestamp value stored in the database. The unit is decided by the library consumer.',
      finiteOrZero(lowestTime),
    ),
  ]
}

/** Appended and rejected samples. */
function sampleMetrics(workers: readonly WorkerStatus[]): MetricFamily[] {
  // `totals` counts samples by their outcome, and `counted` names its indexes
  const total = (outcome: number): number => sum(workers, (worker) => worker.totals[outcome] ?? 0)
  const histograms = sum(workers, (worker) => worker.histogramsAppended)
  const byType = (floatCount: number, histogramCount: number): MetricSample[] => [
    labelledSample(['type', 'float'], floatCount),
    labelledSample(['type', 'histogram'], histogramCount),
  ]
  // The other outcomes are not counted by type, so all their samples are reported as floats
  const allAsFloats = (outcome: number): MetricSample[] => byType(total(outcome), 0)

  return [
    counter(
      'prometheus_tsdb_head_samples_appended_total',
      'Total number of appended samples.',
      byType(total(counted.appended) - histograms, histograms),
    ),
    counter(
      'prometheus_tsdb_head_out_of_order_samples_appended_total',
      'Total number of appended out of order samples.',
      allAsFloats(counted.appendedOutOfOrder),
    ),
    counter(
      'prometheus_tsdb_out_of_order_samples_total',
      'Total number of out of order samples ingestion failed attempts due to out of order being disabled.',
      allAsFloats(counted.outOfOrder),
    ),
    counter(
      'prometheus_tsdb_duplicate_samples_total',
      'Total number of samples rejected at Append or dropped at Commit because the series already had a sample at the same timestamp.',
      allAsFloats(counted.duplicate),
    ),
    counter(
      'prometheus_tsdb_out_of_bound_samples_total',
      'Total number of out of bound samples ingestion failed attempts with out of order support disabled.',
      allAsFloats(counted.outOfBounds),
    ),
    counter(
      'prometheus_tsdb_too_old_samples_total',
      'Total number of out of order samples ingestion failed attempts with out of support enabled, but sample outside of time window.',
      allAsFloats(counted.tooOld),
    ),
    counter(
      'promhive_remote_write_duplicate_samples_total',
      'Samples that were dropped in favour of the other server of their HA pair.',
      sum(workers, (worker) => worker.replicaDuplicates),
    ),
    counter(
      'promhive_remote_write_replica_changes_total',
      'How often a series has changed from one server of an HA pair to the other.',
      sum(workers, (worker) => worker.replicaChanges),
    ),
    counter(
      'prometheus_tsdb_head_series_not_found_total',
      'Total number of requests for series that were not found.',
      total(counted.unknownRef),
    ),
  ]
}

function exemplarMetrics(workers: readonly WorkerStatus[]): MetricFamily[] {
  return [
    counter(
      'prometheus_tsdb_exemplar_exemplars_appended_total',
      'Total number of appended exemplars.',
      sum(workers, (worker) => worker.exemplarsAppended),
    ),
    gauge(
      'prometheus_tsdb_exemplar_exemplars_in_storage',
      'Number of exemplars currently in circular storage.',
      sum(workers, (worker) => worker.exemplars),
    ),
    gauge(
      'prometheus_tsdb_exemplar_series_with_exemplars_in_storage',
      'Number of series with exemplars currently in circular storage.',
      sum(workers, (worker) => worker.exemplarSeries),
    ),
    counter(
      'prometheus_tsdb_exemplar_out_of_order_exemplars_total',
      'Total number of out of order exemplar ingestion failed attempts.',
      sum(workers, (worker) => worker.exemplarsOutOfOrder),
    ),
    gauge(
      'prometheus_tsdb_exemplar_max_exemplars',
      'Total number of exemplars the exemplar storage can store, resizeable.',
      sum(workers, (worker) => worker.exemplarCapacity),
    ),
    gauge(
      'prometheus_tsdb_exemplar_last_exemplars_timestamp_seconds',
      'The timestamp of the oldest exemplar stored in circular storage. Useful to check for what timerange the current exemplar buffer limit allows. This usually means the last timestampfor all exemplars for a typical setup. This is not true though if one of the series timestamp is in future compared to rest series.',
      finiteOrZero(smallest(workers.map((worker) => worker.exemplarsFromMs))) / 1000,
    ),
  ]
}

function logMetrics(storage: Storage): MetricFamily[] {
  const log = storage.logFiles.size()
  return [
    gauge(
      'prometheus_tsdb_wal_segment_current',
      'Write log segment index that TSDB is currently writing to.',
      log.lastSegment,
    ),
    gauge('prometheus_tsdb_wal_storage_size_bytes', 'Size of the write log directory.', log.bytes),
    counter(
      'prometheus_tsdb_wal_writes_failed_total',
      'Total number of write log writes that failed.',
      storage.logFiles.failedWrites,
    ),
    counter(
      'prometheus_tsdb_wal_corruptions_total',
      'Total number of WAL corruptions.',
      storage.logFiles.damage.length + storage.workers.recordsCorrupt,
    ),
    counter(
      'promhive_log_records_lost_total',
      'Records that were lost, because the log was damaged.',
      storage.workers.recordsLost,
    ),
    counter(
      'promhive_log_records_total',
      'Records this node has appended to the logs of shards.',
      storage.appender.recordsAppended,
    ),
    counter(
      'promhive_log_bytes_total',
      'Bytes this node has appended to the logs of shards.',
      storage.appender.bytesAppended,
    ),
    counter(
      'promhive_appends_refused_total',
      'Appends rejected because too many samples were waiting for the log.',
      storage.appender.appendsRefused,
    ),
  ]
}

/** Startup, retention, compaction of stale series, and failures. */
function maintenanceMetrics(storage: Storage, workers: readonly WorkerStatus[]): MetricFamily[] {
  const { blocks: retention } = storage.settings
  return [
    counter(
      'prometheus_tsdb_stale_series_compactions_triggered_total',
      'Total number of triggered stale series compactions.',
      storage.staleSeriesCompactions,
    ),
    gauge(
      'prometheus_tsdb_data_replay_duration_seconds',
      'Time taken to replay the data on disk.',
      storage.openedMs / 1000,
    ),
    gauge(
      'prometheus_tsdb_clean_start',
      '-1: lockfile is disabled. 0: a lockfile from a previous execution was replaced. 1: lockfile creation was clean',
      storage.hasLockFile ? Number(storage.cleanStart) : -1,
    ),
    gauge(
      'prometheus_tsdb_retention_limit_bytes',
      'Max number of bytes to be retained in the tsdb blocks, configured 0 means disabled',
      retention.retentionBytes,
    ),
    gauge(
      'prometheus_tsdb_retention_limit_seconds',
      'How long to retain samples in storage.',
      retention.retentionMs / 1000,
    ),
    gauge(
      'prometheus_tsdb_retention_limit_percentage',
      'Max percentage of total storage space to be retained in the tsdb blocks, configured 0 means disabled',
      retention.retentionPercentage,
    ),
    counter(
      'promhive_storage_files_damaged_total',
      'Files found damaged that no other metric counts: of blocks when they are read, layout, progress of deletions, the head of a Prometheus.',
      storage.filesDamaged + sum(workers, (worker) => worker.filesDamaged),
    ),
    gauge(
      'promhive_storage_losses',
      'Time ranges of shards in which this node may lack samples, until they are repaired or imported.',
      storage.workers.losses.uncovered.length,
    ),
    counter(
      'promhive_storage_losses_found_total',
      'Time ranges of shards that were found damaged or incomplete.',
      storage.workers.losses.found,
    ),
    gauge('promhive_storage_workers', 'Number of threads that hold shards and run queries.', storage.workers.count),
    counter(
      'promhive_storage_worker_restarts_total',
      'Starts of storage workers that had ended.',
      storage.workers.restarts,
    ),
  ]
}

function sum(workers: readonly WorkerStatus[], valueOf: (worker: WorkerStatus) => number): number {
  return workers.reduce((total, worker) => total + valueOf(worker), 0)
}

/** The time bounds of an empty storage are infinite, and are reported as 0. */
function finiteOrZero(ms: number): number {
  return Number.isFinite(ms) ? ms : 0
}

/** Adds up the metric families of all workers. Samples of the same family are paired by their positions. */
function sumFamilies(familiesByWorker: readonly (readonly MetricFamily[])[]): MetricFamily[] {
  const byName = new Map<string, MetricFamily>()
  for (const family of familiesByWorker.flat()) {
    const sumSoFar = byName.get(family.name)
    const samples = family.samples.map((sample, i) => ({
      ...sample,
      value: sample.value + (sumSoFar?.samples[i]?.value ?? 0),
    }))
    byName.set(family.name, { ...family, samples })
  }
  return [...byName.values()]
}
