// Reads and writes origin/server.json, which comes with snapshots, backups and sealed blocks. It records what the
// blocks do not say about their storage: its external labels, id and deletions. A restored storage needs the labels to
// find its blocks in a bucket, and the deletions because the bucket may still have the deleted samples.
//
// Blocks are sealed when a node writes out all its samples to bring them into a hive.
//
// A new storage moves the folder origin/ into promhive/. An existing storage ignores the folder, because blocks that
// are copied into its directory must not cause deletions in its own bucket.
import { originFile } from '../../../../protocols/http/backup-responses.ts'
import type { StorageOrigin } from '../../../../protocols/bus/peer-message.ts'
import type { Logger } from '../../../core/base/logger.ts'
import { integer, list, object, text, withDefault } from '../../../core/base/shape.ts'
import { directoryOf, makeDurableDirectory, type Disk } from '../../../core/ports/disk.ts'
import { readState, writeState, type StateFormat } from '../../../core/ports/state-file.ts'
import type { RequestedDeletion } from './ledger.ts'

const format: StateFormat<StorageOrigin> = {
  shape: object({
    labels: list(text),
    id: withDefault<string | undefined>(text, undefined),
    /** When the backup was made. */
    takenMs: withDefault<number | undefined>(integer, undefined),
    /** The address of the bucket that the storage has used last. */
    bucket: withDefault<string | undefined>(text, undefined),
    deletions: list((deletion) => deletion as RequestedDeletion),
  }),
}

export function writeOrigin(disk: Disk, directory: string, origin: StorageOrigin): void {
  makeDurableDirectory(disk, directoryOf(`${directory}/${originFile}`))
  writeState(disk, `${directory}/${originFile}`, format, origin)
}

/** Moves the folder origin/ of `directory`, if there is one, into the storage, and replaces the previous one. */
export function takeOrigin(disk: Disk, directory: string, dataDirectory: string): void {
  if (!disk.exists(`${directory}/${originFile}`)) return
  const source = directoryOf(`${directory}/${originFile}`)
  const target = directoryOf(`${dataDirectory}/promhive/${originFile}`)
  disk.remove(target)
  disk.rename(source, target)
  for (const changed of [directoryOf(target), directory]) disk.syncDirectory(changed)
}

export function readOrigin(disk: Disk, dataDirectory: string, logger: Logger): StorageOrigin | null {
  return readOriginIn(disk, `${dataDirectory}/promhive`, logger)
}

/**
 * Returns null if the file is missing or damaged.
 * @param directory may be a backup, or a data directory before its first start.
 */
export function readOriginIn(disk: Disk, directory: string, logger: Logger): StorageOrigin | null {
  const path = `${directory}/${originFile}`
  const { value: origin, problem } = readState(disk, path, format)
  if (problem === null) return origin
  logger.error(
    { path, err: problem },
    'the file is damaged: repeat the deletions that were made without the bucket before the backup',
  )
  return null
}
