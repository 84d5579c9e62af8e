// A small disk for one node: a tmpfs in its own mount namespace, which is visible only to the node and ends with it.
// It is filled through /proc.
import { execFileSync } from 'node:child_process'
import { closeSync, openSync, rmSync, writeSync } from 'node:fs'
import { join } from 'node:path'

const sizeMegabytes = 64

/** The command that starts a node with such a disk as its data directory. */
export const onSmallDisk = (dataDirectory: string): readonly string[] => [
  'unshare',
  '-rm',
  'sh',
  '-c',
  `mount -t tmpfs -o size=${sizeMegabytes}m none "$0" && exec "$@"`,
  dataDirectory,
]

/** The reason why this machine cannot do it; '' if it can. */
export function smallDiskMissing(): string {
  try {
    execFileSync('unshare', ['-rm', 'sh', '-c', 'mount -t tmpfs -o size=1m none "$0"', '/mnt'], { stdio: 'ignore' })
    return ''
  } catch {
    return 'it needs a mount namespace, which this system does not allow'
  }
}

/** Fills the disk of a process. @returns a function that frees it. */
export function fillDisk(pid: number, dataDirectory: string): () => void {
  const path = join(`/proc/${pid}/root`, dataDirectory, 'filling')
  const file = openSync(path, 'w')
  for (let size = 1 << 20; size >= 1; size >>= 1) {
    try {
      for (;;) writeSync(file, new Uint8Array(size))
    } catch (thrown) {
      if ((thrown as NodeJS.ErrnoException).code !== 'ENOSPC') throw thrown
    }
  }
  closeSync(file)
  return () => rmSync(path)
}
