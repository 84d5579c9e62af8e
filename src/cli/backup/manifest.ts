// The part of a backup that describes its installation. The other parts are those of a data directory.
//
//   installation/manifest.json   where the installation was, its flags, and a list of its files with their modes
//   installation/files/          these files, below the installation's directory
//
// All files of a backup are private, and it may be copied by programs that keep neither modes nor links. So only the
// manifest has these.
import { isAbsolute, relative } from 'node:path'
import { PromhiveError } from '../../core/base/errors.ts'
import { count, flag, list, object, text, textOf } from '../../core/base/shape.ts'
import type { Disk } from '../../core/ports/disk.ts'
import { readState, writeState } from '../../core/ports/state-file.ts'

const isPlainPath = (path: string): boolean => path.split('/').every((name) => !['', '.', '..'].includes(name))

const entryShape = object({
  /** Relative to the installation's directory. */
  path: textOf(isPlainPath, 'a path in the installation'),
  kind: textOf((kind) => ['file', 'directory', 'link'].includes(kind), 'a kind of file'),
  mode: count,
  /** Whether it belongs to the user of a service, instead of root. */
  isOfService: flag,
  /** The SHA-256 of a file, or the target of a link. */
  content: text,
})

const manifestShape = object({
  isService: flag,
  /** Absolute paths on the machine that was backed up. */
  directory: text,
  dataDirectory: text,
  /** The server's flags, and the text and mode of their file. */
  args: list(text),
  flagsText: text,
  flagsMode: count,
  /** A directory precedes its contents. The file with the flags is not among them. */
  entries: list(entryShape),
  /** The absolute paths that the server uses, and that the backup lacks. */
  outside: list(text),
})

export type Entry = ReturnType<typeof entryShape>
export type Manifest = ReturnType<typeof manifestShape>

const format = { shape: manifestShape }
const manifestPath = (backup: string): string => `${backup}/installation/manifest.json`
export const filesDirectory = (backup: string): string => `${backup}/installation/files`

/** Whether an absolute path is that of the directory, or below it. */
export function isWithin(path: string, directory: string): boolean {
  const way = relative(directory, path)
  return way.split('/')[0] !== '..' && !isAbsolute(way)
}

export function writeManifest(disk: Disk, backup: string, manifest: Manifest): void {
  writeState(disk, manifestPath(backup), format, manifest)
}

/** Null if the backup has only data. */
export function readManifest(disk: Disk, backup: string): Manifest | null {
  const { value, problem } = readState(disk, manifestPath(backup), format)
  if (problem === null) return value
  throw new PromhiveError('STORAGE_CORRUPT', `cannot restore ${backup}: ${manifestPath(backup)} is damaged: ${problem}`)
}
