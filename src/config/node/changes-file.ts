// Reads the record of the changes that a node's files have from commands. It lies beside these files and is not hidden,
// so that `join`, `cluster pull` and backups copy it with them. A node that pulls older files thus takes the later
// changes again, and one that joins does not repeat those that were since undone by hand.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { decodeChanges, noChanges, type SharedChanges } from '../../../protocols/bus/shared-changes.ts'
import { unlessAbsent } from '../../core/base/file-errors.ts'
import { sharedChangesFile } from '../init-layout.ts'

/** `bytes` is null if the file does not exist. */
export type ChangesFile = Readonly<{ path: string; bytes: Uint8Array | null; changes: SharedChanges }>

export function readChangesFile(directory: string): ChangesFile {
  const path = join(directory, sharedChangesFile)
  const bytes = unlessAbsent(() => readFileSync(path))
  const changes = bytes === null ? noChanges : decodeChanges(String(bytes), `${path}, which you may delete,`)
  return { path, bytes, changes }
}
