// ‹data›/promhive/expired.json: up to which time retention has removed blocks. By this record, `promhive migrate
// --finish` tells an expired block from a lost one, whose original it must keep.
import { messageOf } from '../../core/base/errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import { integer, object } from '../../core/base/shape.ts'
import type { Disk } from '../../core/ports/disk.ts'
import { readState, writeState } from '../../core/ports/state-file.ts'

const format = { shape: object({ untilMs: integer }) }

const pathIn = (dataDirectory: string): string => `${dataDirectory}/promhive/expired.json`

/** Blocks that end by this time have expired. -Infinity if the record is missing or damaged. */
export function expiredUntilMs(disk: Disk, dataDirectory: string): number {
  const record = readState(disk, pathIn(dataDirectory), format)
  return record === null || typeof record === 'string' ? -Infinity : record.untilMs
}

/** Does nothing unless the directory comes from a Prometheus. Never throws, because retention must free a full disk. */
export function recordExpiry(disk: Disk, dataDirectory: string, untilMs: number, logger: Logger): void {
  try {
    if (disk.exists(`${dataDirectory}/promhive/takeover.json`) && untilMs > expiredUntilMs(disk, dataDirectory))
      writeState(disk, pathIn(dataDirectory), format, { untilMs: Math.floor(untilMs) })
  } catch (thrown) {
    logger.warn({ err: messageOf(thrown) }, 'cannot record which blocks have expired')
  }
}
