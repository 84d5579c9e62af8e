// Measures a file system as `df` does.
import { statfsSync, statSync, type StatsFs } from 'node:fs'
import { dirname } from 'node:path'
import { errnoOf, isShortage } from '../../base/file-errors.ts'
import type { DiskSpace } from '../disk.ts'

/** If `bsize`, the preferred size of a transfer, is at most this, it is also taken as the unit of the block counts. */
const usualUnitBytes = 4096
const statTimeoutMs = 5_000

/** Caches the results of `unitFromStat`. */
const unitBytesByDevice = new Map<number, number>()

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

  const unit = unitBytes(path, counts)
  const rootBlocks = Math.max(0, freeBlocks - availableBlocks)
  return { freeBytes: availableBlocks * unit, totalBytes: blocks * unit, rootBytes: rootBlocks * unit }
}

/**
 * Linux counts blocks in units of `frsize`, whereas `bsize` is the best size of a transfer. They differ on virtiofs,
 * which serves the bind mounts of Docker Desktop: 4 KiB and 1 MiB. Older versions of Node do not return `frsize`.
 */
function unitBytes(path: string, { bsize, frsize = 0 }: Pick<StatsFs, 'bsize'> & Partial<StatsFs>): number {
  if (process.platform !== 'linux') return bsize
  if (frsize > 0) return frsize
  if (bsize <= usualUnitBytes) return bsize

  const { dev } = statSync(path)
  try {
    if (!unitBytesByDevice.has(dev)) unitBytesByDevice.set(dev, unitFromStat(path) ?? bsize)
  } catch (thrown) {
    // Without the `stat` program, use `bsize` as Prometheus does. A temporary failure is not cached
    if (!isShortage(thrown)) unitBytesByDevice.set(dev, bsize)
  }
  return unitBytesByDevice.get(dev) ?? bsize
}

/** Runs `stat` with options that both coreutils and BusyBox have. Null if it prints no size. */
function unitFromStat(path: string): number | null {
  const { execFileSync } = process.getBuiltinModule('node:child_process')
  const options = { encoding: 'utf8', stdio: 'pipe', timeout: statTimeoutMs } as const
  const unit = Number(execFileSync('stat', ['-f', '-c', '%S', '--', path], options))
  return unit > 0 ? unit : null
}
