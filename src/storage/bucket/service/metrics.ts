// The `promhive_history_*` metrics, which describe the bucket and this server's work on it.
import { singleMetric, type MetricFamily } from '../../../core/base/metrics.ts'
import { operationNames } from '../clients/guarded.ts'
import type { HistoryStatus } from '../status.ts'

/** @param failing for each task of the main thread, whether its last attempt has failed. */
export function historyMetrics(
  status: HistoryStatus,
  waitingWindows: number,
  expiredBlocks: number,
  failing: Readonly<Record<string, boolean>>,
): MetricFamily[] {
  const { traffic } = status
  const single = (name: string, kind: 'counter' | 'gauge', help: string, value: number): MetricFamily =>
    singleMetric(kind, `promhive_history_${name}`, help, value)
  const byOperation = (name: string, help: string, values: Readonly<Record<string, number>>): MetricFamily => ({
    name: `promhive_history_${name}`,
    help,
    kind: 'counter',
    samples: operationNames.map((operation) => ({
      suffix: '',
      labels: ['operation', operation],
      value: values[operation]!,
    })),
  })
  return [
    single(
      'bucket_up',
      'gauge',
      'Whether the last request to the bucket was answered.',
      status.trouble === null ? 1 : 0,
    ),
    single(
      'last_list_timestamp_seconds',
      'gauge',
      'When the bucket was listed last; 0: never.',
      (status.listedMs ?? 0) / 1000,
    ),
    single('blocks', 'gauge', 'Blocks in the bucket that queries read.', status.blocks),
    single('blocks_partial', 'gauge', 'Blocks in the bucket whose upload is incomplete.', status.partialBlocks),
    single('blocks_damaged', 'gauge', 'Blocks in the bucket that cannot be read.', status.problems.length),
    single(
      'renames_unconfirmed',
      'gauge',
      'Earlier external labels whose blocks may belong to another server.',
      status.unconfirmedRenames,
    ),
    single(
      'labels_refused',
      'gauge',
      'Whether another server holds the external labels of this one.',
      Number(status.standing.isRefused),
    ),
    single('cached_bytes', 'gauge', 'Disk space of cached data of the bucket.', status.cachedBytes),
    single(
      'uploaded_until_timestamp_seconds',
      'gauge',
      'This server has uploaded its samples up to here; 0: none.',
      Math.max(0, status.uploadedUntilMs / 1000),
    ),
    single(
      'uploads_waiting',
      'gauge',
      'Windows that wait for their upload, or for their comparison with the bucket.',
      waitingWindows,
    ),
    single('uploads_total', 'counter', 'Blocks uploaded.', status.uploads.done),
    single(
      'upload_failures_total',
      'counter',
      'Uploads of blocks that failed; they are tried again.',
      status.uploads.failed,
    ),
    single(
      'compactions_total',
      'counter',
      'How often blocks in the bucket were merged or downsampled.',
      status.compactions.done,
    ),
    single(
      'compaction_failures_total',
      'counter',
      'How often merging or downsampling blocks in the bucket has failed.',
      status.compactions.failed,
    ),
    {
      name: 'promhive_history_blocks_halted',
      help: 'Blocks of this server that are not merged or downsampled: they have samples of the same time, or are marked.',
      kind: 'gauge',
      samples: Object.entries(status.compactions.halted).map(([reason, value]) => ({
        suffix: '',
        labels: ['reason', reason],
        value,
      })),
    },
    {
      name: 'promhive_history_removals_total',
      help: 'Blocks that were marked for deletion, removed from the bucket (marked, partial), or expired from the disk (local).',
      kind: 'counter',
      samples: Object.entries({ ...status.removals, local: expiredBlocks }).map(([reason, value]) => ({
        suffix: '',
        labels: ['reason', reason],
        value,
      })),
    },
    {
      name: 'promhive_history_task_failing',
      help: 'Whether the last attempt at a task has failed: upload, deletion, check, compaction, cleanup, or the renewal of the claim.',
      kind: 'gauge',
      samples: Object.entries({ ...failing, ...status.failing }).map(([task, isFailing]) => ({
        suffix: '',
        labels: ['task', task],
        value: Number(isFailing),
      })),
    },
    byOperation('requests_total', 'Requests to the bucket.', traffic.requests),
    byOperation('request_failures_total', 'Requests to the bucket that failed.', traffic.failures),
    single('read_bytes_total', 'counter', 'Bytes read from the bucket.', traffic.readBytes),
    single('written_bytes_total', 'counter', 'Bytes written to the bucket.', traffic.writtenBytes),
  ]
}
