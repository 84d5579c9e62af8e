// Writes the job of checks together with the first check: both, or neither.
import { accessSync, constants } from 'node:fs'
import { dirname } from 'node:path'
import { appendAll } from '../../core/base/append-all.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { isDenied } from '../../core/base/file-errors.ts'
import { replaceFiles, type FileChange } from '../../core/ports/node/files/replace-files.ts'
import { makeDirectories, permissionsLike, removeEmptyDirectories } from './directories.ts'
import type { TargetFiles } from './target-files.ts'

/** @param save writes the check's file. It runs last, and if it throws, the other files are restored. */
export function withSetup<T>(writes: readonly FileChange[], address: string, files: TargetFiles, save: () => T): T {
  if (writes.length === 0) return save()
  const directory = dirname(files.config.file)
  refuseIfReadOnly(directory, address)

  // Whoever can read prometheus.yml can then read the new files too
  const permissions = permissionsLike(files.config.file)
  const created: string[] = []
  try {
    // The server can only watch a folder that exists when it loads the job
    appendAll(created, files.makeFolder('checks'))
    for (const { path } of writes) appendAll(created, makeDirectories(dirname(path), directory))

    let result!: T
    replaceFiles(
      writes.map((write) => ({ ...write, permissions })),
      () => void (result = save()),
    )
    return result
  } catch (thrown) {
    removeEmptyDirectories(created)
    throw thrown
  }
}

/** The service may write the folders of targets, but not its configuration. */
function refuseIfReadOnly(directory: string, address: string): void {
  try {
    accessSync(directory, constants.W_OK)
  } catch (thrown) {
    if (!isDenied(thrown)) throw thrown
    throw new PromhiveError(
      'BAD_REQUEST',
      `cannot add ${address}: it needs a job in ${directory}, where the server may not write. ` +
        'Add this one check with `sudo promhive add`',
    )
  }
}
