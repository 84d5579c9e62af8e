import { mkdirSync, statSync } from 'node:fs'
import { dirname } from 'node:path'
import { PromhiveError } from '../../base/errors.ts'
import { errnoOf } from '../../base/file-errors.ts'

/**
 * Creates a directory and its missing parents. Node's own `recursive` option retries for ever if a parent has been
 * deleted but can still be reached, as a mount point or the working directory can.
 */
export function makeDirectory(path: string): void {
  if (makeInParent(path)) return
  const parent = dirname(path)
  if (parent !== path) makeDirectory(parent)
  if (!makeInParent(path))
    throw new PromhiveError('INTERNAL', `cannot create directory ${path}: ${parent} is gone`, { path })
}

/** Returns false if the parent is missing. */
function makeInParent(path: string): boolean {
  try {
    mkdirSync(path)
  } catch (thrown) {
    if (errnoOf(thrown) === 'ENOENT') return false
    // Some systems report a read-only disk or a missing permission even if the directory exists
    if (statSync(path, { throwIfNoEntry: false })?.isDirectory() !== true) throw thrown
  }
  return true
}
