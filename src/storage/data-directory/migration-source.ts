// ‹data›/migrated-from.json: `promhive migrate` has filled this directory from that of a Prometheus, whose files are
// kept until `promhive migrate --finish`. They never expire, so the server reminds of them before its disk fills.
import { unlessUnusable } from '../../core/base/file-errors.ts'
import { flag, object, text } from '../../core/base/shape.ts'
import type { Disk } from '../../core/ports/disk.ts'
import { readState, writeState } from '../../core/ports/state-file.ts'
import { blockNames } from '../tsdb/block/directory.ts'

/** `directory` is that of Prometheus. `sharesDisk`: it is on the same file system as this data directory. */
const format = { shape: object({ directory: text, sharesDisk: flag }) }
/**
 * The reminder begins below this share of free space. That leaves time before the usual alerts for a full disk, and
 * room for merging blocks.
 */
const freeShareMin = 0.2

export const migrationSourceFile = (dataDirectory: string): string => `${dataDirectory}/migrated-from.json`

export function writeMigrationSource(disk: Disk, dataDirectory: string, source: ReturnType<typeof format.shape>): void {
  writeState(disk, migrationSourceFile(dataDirectory), format, source)
}

/** Whether the disk is getting full while Prometheus' old blocks are still on it. */
export function isFinishDue(disk: Disk, dataDirectory: string): boolean {
  const source = readState(disk, migrationSourceFile(dataDirectory), format).value
  if (source === null || !source.sharesDisk) return false

  const space = disk.space(dataDirectory)
  if (space === null) return false

  // `rootBytes` are reserved for the user root
  const { freeBytes, totalBytes, rootBytes = 0 } = space
  const isFilling = freeBytes < freeShareMin * (totalBytes - rootBytes)
  if (!isFilling) return false

  // The blocks may have been removed by hand. If the directory cannot be read, they count as still there.
  const areBlocksGone = unlessUnusable(() => blockNames(disk, source.directory))?.length === 0
  return !areBlocksGone
}
