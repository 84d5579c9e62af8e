// Finds where a destination really is, so that no link leads a command into a backup or into a server's data.
import { realpathSync } from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'
import { PromhiveError } from '../../core/base/errors.ts'
import { unlessUnusable } from '../../core/base/file-errors.ts'
import type { Disk } from '../../core/ports/disk.ts'
import { hasVerifiedMark } from '../../storage/data-directory/backup-mark.ts'

/** The absolute path without links. It need not exist. */
export function realPathOf(path: string): string {
  const absolutePath = resolve(path)
  return (
    unlessUnusable(() => realpathSync(absolutePath)) ?? join(realPathOf(dirname(absolutePath)), basename(absolutePath))
  )
}

/** Throws if the destination is a backup, or in one. It would be removed with that backup, as by a rotation. */
export function refuseWritingInBackup(disk: Disk, destination: string): void {
  for (let path = realPathOf(destination); path !== dirname(path); path = dirname(path))
    if (hasVerifiedMark(disk, path))
      throw new PromhiveError(
        'BAD_REQUEST',
        `cannot write to ${destination}: ${path} is a backup. Choose a directory outside of it`,
      )
}
