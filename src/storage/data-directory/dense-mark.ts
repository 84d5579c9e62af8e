// Marks a snapshot or restored directory that has dense blocks with a stub of layout.json. Releases before 0.8 then
// refuse to start on it; otherwise they would take these blocks for damaged ones.
import { utf8Bytes } from '../../core/base/bytes.ts'
import { unlessUnusable } from '../../core/base/file-errors.ts'
import { makeDurableDirectory, replaceFile, type Disk } from '../../core/ports/disk.ts'
import { blockNames } from '../tsdb/block/directory.ts'
import { isDense, readMeta } from '../tsdb/block/meta.ts'
import { hasLayout, layoutStub } from './layout.ts'

export function hasDenseBlocks(disk: Disk, directory: string): boolean {
  return blockNames(disk, directory).some((name) =>
    unlessUnusable(() => isDense(readMeta(disk, `${directory}/${name}`))),
  )
}

/** The message for users who make or restore a snapshot or backup with dense blocks. */
export function denseNotice(directory: string): string {
  return `Some blocks are dense. For Prometheus, convert them: promhive tool tsdb export ${directory}`
}

/**
 * Whether a server has run on the directory. A snapshot or backup with dense blocks has a folder promhive/ too, but its
 * only file is the stub of a layout.json that `markDense` writes, which `hasLayout` does not count.
 */
export function isUsedByServer(disk: Disk, directory: string): boolean {
  const promhiveDirectory = `${directory}/promhive`
  if (!disk.exists(promhiveDirectory)) return false
  const names = disk.list(promhiveDirectory)
  const hasOnlyLayoutFile = names.length === 1 && names[0] === 'layout.json'
  const hasOnlyStub = hasOnlyLayoutFile && !hasLayout(disk, directory)
  return !hasOnlyStub
}

/** For a directory that no server has opened yet. */
export function markDense(disk: Disk, directory: string): void {
  const promhiveDirectory = `${directory}/promhive`
  makeDurableDirectory(disk, promhiveDirectory)
  replaceFile(disk, `${promhiveDirectory}/layout.json`, utf8Bytes(layoutStub))
}

/** Undoes `markDense`, once the last dense block is gone. */
export function unmarkDense(disk: Disk, directory: string): void {
  const promhiveDirectory = `${directory}/promhive`
  // Older releases restore no backup that has this folder
  if (!isUsedByServer(disk, directory)) return disk.remove(promhiveDirectory)
  if (!hasLayout(disk, directory)) disk.remove(`${promhiveDirectory}/layout.json`)
}
