// Metrics of the files that a storage worker keeps for its head.
import { singleMetric, type MetricFamily } from '../../../core/base/metrics.ts'
import type { ChunkStore } from '../../tsdb/head/chunk-store.ts'
import type { WorkerSnapshots } from './snapshots.ts'

export function headFamilies(
  chunks: ChunkStore,
  snapshotsDamaged: number,
  { written, failed }: WorkerSnapshots,
): MetricFamily[] {
  const counter = (name: string, help: string, value: number): MetricFamily =>
    singleMetric('counter', name, help, value)
  // Head snapshots are reported as Prometheus' checkpoints, because both make the earlier log needless. Each new
  // snapshot replaces an old one, so it also counts as a deletion, which never fails separately
  const failedDeletions = 0
  const checkpoints = (name: string, help: string, value: number): MetricFamily =>
    counter(`prometheus_tsdb_checkpoint_${name}_total`, help, value)
  return [
    checkpoints('creations', 'Total number of checkpoint creations attempted.', written + failed),
    checkpoints('creations_failed', 'Total number of checkpoint creations that failed.', failed),
    checkpoints('deletions', 'Total number of checkpoint deletions attempted.', written),
    checkpoints('deletions_failed', 'Total number of checkpoint deletions that failed.', failedDeletions),
    counter(
      'prometheus_tsdb_mmap_chunk_corruptions_total',
      'Total number of memory-mapped chunk corruptions.',
      chunks.segmentsLost,
    ),
    counter(
      'prometheus_tsdb_snapshot_replay_error_total',
      'Total number snapshot replays that failed.',
      snapshotsDamaged,
    ),
    counter(
      'promhive_head_chunks_lost_total',
      'Full chunks of the head that were lost to damaged files.',
      chunks.chunksLost,
    ),
    counter('promhive_head_chunk_writes_failed_total', 'Writes of full head chunks that failed.', chunks.failedWrites),
    counter('promhive_head_snapshots_failed_total', 'Head snapshots that could not be written.', failed),
  ]
}
