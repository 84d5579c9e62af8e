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
  const gauge = (name: string, help: string, value: number): MetricFamily =>
    singleMetric('gauge', `promhive_history_${name}`, help, value)
  const counter = (name: string, help: string, value: number): MetricFamily =>
    singleMetric('counter', `promhive_history_${name}`, help, value)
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
    gauge('bucket_up', 'Whether the last request to the bucket was answered.', status.trouble === null ? 1 : 0),
    gauge('last_list_timestamp_seconds', 'When the bucket was listed last; 0: never.', (status.listedMs ?? 0) / 1000),
    gauge('blocks', 'Blocks in the bucket that queries read.', status.blocks),
    gauge('blocks_partial', 'Blocks in the bucket whose upload is incomplete.', status.partialBlocks),
    gauge('blocks_damaged', 'Blocks in the bucket that cannot be read.', status.problems.length),
    gauge(
      'renames_unconfirmed',
      'Earlier external labels whose blocks may belong to another server.',
      status.unconfirmedRenames,
    ),
    gauge(
      'labels_refused',
      'Whether another server holds the external labels of this one.',
      Number(status.standing.isRefused),
    ),
    gauge('cached_bytes', 'Disk space of cached data of the bucket.', status.cachedBytes),
    gauge(
      'uploaded_until_timestamp_seconds',
      'This server has uploaded its samples up to here; 0: none.',
      Math.max(0, status.uploadedUntilMs / 1000),
    ),
    gauge(
      'uploads_waiting',
      'Windows that wait for their upload, or for their comparison with the bucket.',
      waitingWindows,
    ),
    counter('uploads_total', 'Blocks uploaded.', status.uploads.done),
    counter('upload_failures_total', 'Uploads of blocks that failed; they are tried again.', status.uploads.failed),
    counter('compactions_total', 'How often blocks in the bucket were merged or downsampled.', status.compactions.done),
    counter(
      'compaction_failures_total',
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
    counter('read_bytes_total', 'Bytes read from the bucket.', traffic.readBytes),
    counter('written_bytes_total', 'Bytes written to the bucket.', traffic.writtenBytes),
  ]
}
