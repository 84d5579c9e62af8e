// ‹data›/promhive/workers.json: the number of storage workers that ingestion last needed, with which a node starts. A
// node that has never needed more than one has no such file. It is only a hint, so any problem with it counts as one
// worker.
import { messageOf } from '../base/errors.ts'
import type { Logger } from '../base/logger.ts'
import { count, object } from '../base/shape.ts'
import type { Disk } from '../ports/disk.ts'
import { readState, writeState } from '../ports/state-file.ts'

const format = { shape: object({ workers: count }) }
const pathOf = (dataDirectory: string): string => `${dataDirectory}/promhive/workers.json`

export function readWorkerCount(disk: Disk, dataDirectory: string): number {
  try {
    const state = readState(disk, pathOf(dataDirectory), format)
    return state === null || typeof state === 'string' ? 1 : Math.max(1, state.workers)
  } catch {
    // Opening the storage reports a directory that cannot be read
    return 1
  }
}

export function writeWorkerCount(disk: Disk, dataDirectory: string, workers: number, logger: Logger): void {
  try {
    writeState(disk, pathOf(dataDirectory), format, { workers })
  } catch (thrown) {
    logger.warn({ err: messageOf(thrown) }, 'Cannot store the number of storage workers for the next start')
  }
}
