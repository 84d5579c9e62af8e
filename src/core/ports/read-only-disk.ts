// A disk that can only be read, for programs that inspect directories which may belong to a running server.
// Changing it is a bug, and throws.
import { assert } from '../base/assert.ts'
import type { Disk } from './disk.ts'

export function readOnlyDisk(disk: Disk): Disk {
  /** Returns a method that throws. */
  const refuse =
    (operation: string) =>
    (path: string): never => {
      assert(false, `${path} is only to be read: ${operation}`)
    }
  return {
    open: (path, mode) => (mode === 'read' ? disk.open(path, mode) : refuse(mode)(path)),
    read: (path) => disk.read(path),
    exists: (path) => disk.exists(path),
    stat: (path) => disk.stat(path),
    list: (path) => disk.list(path),
    space: (path) => disk.space(path),
    write: refuse('write'),
    makeDirectory: refuse('make directory'),
    rename: refuse('rename'),
    link: refuse('link'),
    remove: refuse('remove'),
    syncDirectory: refuse('sync'),
    syncNames: refuse('sync'),
    lock: refuse('lock'),
  }
}
