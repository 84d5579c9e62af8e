// ‹data›/promhive/workers.json: the number of storage workers that ingestion last needed, with which a node starts. A
// node that has never needed more than one has no such file. It is only a hint, so any problem with it counts as one
// worker.
import { messageOf } from '../../core/base/errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import { count, object } from '../../core/base/shape.ts'
import type { Disk } from '../../core/ports/disk.ts'
import { readState, writeState } from '../../core/ports/state-file.ts'
import { seriesOfOneWorker } from '../shards/main/worker-demand.ts'
import { snapshotSizes } from '../shards/shared/shard-files.ts'
import { shardsOf } from './layout.ts'

const format = { shape: object({ workers: count }) }
const filePath = (dataDirectory: string): string => `${dataDirectory}/promhive/workers.json`

export function readWorkerCount(disk: Disk, dataDirectory: string): number {
  try {
    const state = readState(disk, filePath(dataDirectory), format).value
    return state === null ? 1 : Math.max(1, state.workers)
  } catch {
    // Opening the storage reports a directory that cannot be read
    return 1
  }
}

/** Whether one worker is enough for a single server, by its last load and its series. The server may be running. */
export function needsOneWorker(disk: Disk, dataDirectory: string): boolean {
  const shardCount = shardsOf(disk, dataDirectory) ?? 0
  const shards = Array.from({ length: shardCount }, (_, shard) => shard)
  const { series } = snapshotSizes(disk, dataDirectory, shards)
  return readWorkerCount(disk, dataDirectory) === 1 && series <= seriesOfOneWorker
}

export function writeWorkerCount(disk: Disk, dataDirectory: string, workers: number, logger: Logger): void {
  try {
    writeState(disk, filePath(dataDirectory), format, { workers })
  } catch (thrown) {
    logger.warn({ err: messageOf(thrown) }, 'Cannot store the number of storage workers for the next start')
  }
}
