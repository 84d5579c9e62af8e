// Records which blocks retention has removed, in a data directory that was taken over from a Prometheus. `promhive
// migrate --finish` needs this to tell an expired block from a lost one, whose original it must keep.
//
//   ‹data›/promhive/expired.json   the time up to which blocks have expired
//   ‹data›/promhive/emptied.json   the times of the blocks from which retention rules have removed all samples
import { messageOf } from '../../core/base/errors.ts'
import { largest, smallest } from '../../core/base/extremes.ts'
import type { Logger } from '../../core/base/logger.ts'
import { integer, list, object } from '../../core/base/shape.ts'
import type { Disk } from '../../core/ports/disk.ts'
import { readState, writeState } from '../../core/ports/state-file.ts'

const expiredFormat = { shape: object({ untilMs: integer }) }

const expiredPathIn = (dataDirectory: string): string => `${dataDirectory}/promhive/expired.json`

/** takeover.json exists once the head of a Prometheus has been imported. */
const isFromPrometheus = (disk: Disk, dataDirectory: string): boolean =>
  disk.exists(`${dataDirectory}/promhive/takeover.json`)

/** Blocks that end by this time have expired. -Infinity if the record is missing or damaged. */
export function expiredUntilMs(disk: Disk, dataDirectory: string): number {
  return readState(disk, expiredPathIn(dataDirectory), expiredFormat).value?.untilMs ?? -Infinity
}

/** Does nothing unless the directory comes from a Prometheus. Never throws, because retention must free a full disk. */
export function recordExpiry(disk: Disk, dataDirectory: string, untilMs: number, logger: Logger): void {
  try {
    if (isFromPrometheus(disk, dataDirectory) && untilMs > expiredUntilMs(disk, dataDirectory))
      writeState(disk, expiredPathIn(dataDirectory), expiredFormat, { untilMs: Math.floor(untilMs) })
  } catch (thrown) {
    logger.warn({ err: messageOf(thrown) }, 'cannot record which blocks have expired')
  }
}

type Times = Readonly<{ minTime: number; maxTime: number }>

const emptiedFormat = { shape: object({ ranges: list(object({ minTime: integer, maxTime: integer })) }) }

const emptiedPathIn = (dataDirectory: string): string => `${dataDirectory}/promhive/emptied.json`

function emptiedRanges(disk: Disk, dataDirectory: string): Times[] {
  return readState(disk, emptiedPathIn(dataDirectory), emptiedFormat).value?.ranges ?? []
}

export function wasEmptied(disk: Disk, dataDirectory: string, { minTime, maxTime }: Times): boolean {
  return emptiedRanges(disk, dataDirectory).some((range) => range.minTime <= minTime && range.maxTime >= maxTime)
}

/** Like `recordExpiry`, for a block that had only samples which retention rules no longer keep. */
export function recordEmptied(disk: Disk, dataDirectory: string, { minTime, maxTime }: Times, logger: Logger): void {
  try {
    if (!isFromPrometheus(disk, dataDirectory)) return

    const ranges = emptiedRanges(disk, dataDirectory)
    const touching = ranges.filter((range) => range.minTime <= maxTime && range.maxTime >= minTime)
    const joined = {
      minTime: Math.min(minTime, smallest(touching.map((range) => range.minTime))),
      maxTime: Math.max(maxTime, largest(touching.map((range) => range.maxTime))),
    }
    const others = ranges.filter((range) => !touching.includes(range))
    writeState(disk, emptiedPathIn(dataDirectory), emptiedFormat, { ranges: [...others, joined] })
  } catch (thrown) {
    logger.warn({ err: messageOf(thrown) }, 'cannot record which blocks have expired')
  }
}
