// Reads the files that come with the program. Like its code they never change, so simulations read the real ones too.
import { readdirSync, readFileSync } from 'node:fs'
import { unlessAbsent } from '../../../base/file-errors.ts'

/** The names of the folders in a directory, sorted. */
export function shippedFolders(directory: URL): string[] {
  const folders = readdirSync(directory, { withFileTypes: true }).filter((entry) => entry.isDirectory())
  return folders.map(({ name }) => name).sort()
}

/** Null if there is no such file. */
export const shippedText = (file: URL): string | null => unlessAbsent(() => readFileSync(file, 'utf8')) ?? null
