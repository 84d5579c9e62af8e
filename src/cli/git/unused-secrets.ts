// Deletes the secrets of channels that were removed or changed.
import { rmSync } from 'node:fs'
import { secretFilesOf } from '../../config/alertmanager/secret-files.ts'

/** @param path that of alertmanager.yml, which already has `newText`. */
export function removeUnusedSecrets(path: string, oldText: string, newText: string): void {
  const unused = new Set(secretFilesOf(path, oldText)).difference(new Set(secretFilesOf(path, newText)))
  for (const file of unused) rmSync(file, { force: true })
}
