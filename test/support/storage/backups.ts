import { execFile } from 'node:child_process'
import { renameSync } from 'node:fs'
import { promisify } from 'node:util'
import { node, program } from '../server.ts'

/** Replaces a backup by the data directory that `restore-backup` makes of it. */
export async function restoreInPlace(directory: string): Promise<void> {
  const backup = `${directory}.backup`
  renameSync(directory, backup)
  await promisify(execFile)(node, [program, 'cluster', 'restore-backup', backup, directory])
}
