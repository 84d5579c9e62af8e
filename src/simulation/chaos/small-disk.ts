// A small disk for one node: a tmpfs in its own mount namespace, which is visible only to the node and ends with it.
// It is filled through /proc.
import { execFileSync } from 'node:child_process'
import { closeSync, openSync, rmSync, writeSync } from 'node:fs'
import { join } from 'node:path'

const sizeMegabytes = 64
const largestWriteBytes = 1 << 20

/**
 * The wrapper to put before a node's command line, so that its data directory is such a disk. In the shell script, `$0`
 * is the data directory, and `$@` is the node's command line.
 */
export const onSmallDisk = (dataDirectory: string): readonly string[] => [
  'unshare',
  '-rm',
  'sh',
  '-c',
  `mount -t tmpfs -o size=${sizeMegabytes}m none "$0" && exec "$@"`,
  dataDirectory,
]

/** The reason why this machine cannot make a small disk; null if it can. */
export function whyNoSmallDisk(): string | null {
  try {
    execFileSync('unshare', ['-rm', 'sh', '-c', 'mount -t tmpfs -o size=1m none "$0"', '/mnt'], { stdio: 'ignore' })
    return null
  } catch {
    return 'it needs a mount namespace, which this system does not allow'
  }
}

/** Fills the disk of a process. @returns a function that frees it. */
export function fillDisk(pid: number, dataDirectory: string): () => void {
  const path = join(`/proc/${pid}/root`, dataDirectory, 'filling')
  const file = openSync(path, 'w')
  // Writes until the disk is full, and then again with half the size, until not even one byte fits
  for (let size = largestWriteBytes; size >= 1; size >>= 1) {
    try {
      for (;;) writeSync(file, new Uint8Array(size))
    } catch (thrown) {
      if ((thrown as NodeJS.ErrnoException).code !== 'ENOSPC') throw thrown
    }
  }
  closeSync(file)
  return () => rmSync(path)
}
