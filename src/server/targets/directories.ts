// Creates directories and files with the access of their neighbours. A service must be able to use what root has made
// for it, whatever root's umask is.
import { chmodSync, chownSync, mkdirSync, readdirSync, rmdirSync, statSync } from 'node:fs'
import { dirname } from 'node:path'
import { pathExists } from '../../core/ports/node/exists.ts'
import type { Permissions } from '../../core/ports/node/files/write-atomically.ts'

/** Only root can give a file to another owner. */
export function permissionsLike(model: string): Permissions {
  const { mode, uid, gid } = statSync(model)
  return process.getuid?.() === 0 ? { mode, uid, gid } : { mode }
}

/** Creates a directory and its missing parents like `model`. Returns those that it has created, the outermost first. */
export function makeDirectories(path: string, model: string): string[] {
  if (pathExists(path)) return []
  const parents = makeDirectories(dirname(path), model)

  const { mode, uid, gid } = permissionsLike(model)
  mkdirSync(path, { recursive: true })
  if (uid !== undefined && gid !== undefined) chownSync(path, uid, gid)
  chmodSync(path, mode)
  return [...parents, path]
}

/** Undoes `makeDirectories`. Another command may have put a file into one of them meanwhile. */
export function removeEmptyDirectories(paths: readonly string[]): void {
  for (const path of paths.toReversed()) if (readdirSync(path).length === 0) rmdirSync(path)
}
