// Measures a file system as `df` does.
import { statfsSync } from 'node:fs'
import { dirname } from 'node:path'
import { errnoOf } from '../../base/file-errors.ts'
import type { DiskSpace } from '../disk.ts'

/** If the path does not exist, measures its nearest existing parent. Throws Node's errors. */
export function measureSpace(path: string): DiskSpace | null {
  for (let candidate = path; ; candidate = dirname(candidate)) {
    try {
      return spaceAt(candidate)
    } catch (thrown) {
      if (errnoOf(thrown) !== 'ENOENT' || dirname(candidate) === candidate) throw thrown
    }
  }
}

function spaceAt(path: string): DiskSpace | null {
  const counts = statfsSync(path)
  // Root may use all free blocks, and other users only the available ones
  const { bavail: availableBlocks, bfree: freeBlocks, blocks } = counts
  if (blocks === 0) return null

  // `bsize` is only the best size of a transfer: 1 MiB on the bind mounts of Docker Desktop, whose blocks have 4 KiB
  const unit = counts.frsize
  const rootBlocks = Math.max(0, freeBlocks - availableBlocks)
  return { freeBytes: availableBlocks * unit, totalBytes: blocks * unit, rootBytes: rootBlocks * unit }
}
