// Checks for code that writes to a simulated disk: what a crash would leave, and which files stay open.
import { seededRng } from '../../../src/core/base/rng.ts'
import type { SimulatedDisk } from '../../../src/core/ports/simulated/disk.ts'

/**
 * Copies of a disk after the two worst crashes. Both lose all unsynced bytes; the first loses all unsynced names, the
 * second none.
 */
export function afterCrashes(disk: SimulatedDisk): SimulatedDisk[] {
  return [() => 0, (count) => count - 1].map((below) => {
    const copy = disk.copy({ ...seededRng(1), below, chance: () => false })
    copy.crash()
    return copy
  })
}

/** A copy of the disk that has lost every name and every byte that was not synced. */
export const afterPowerCut = (disk: SimulatedDisk): SimulatedDisk => afterCrashes(disk)[0]

/** The disks that a crash before any operation of `work` could leave. */
export async function crashesDuring(disk: SimulatedDisk, work: () => unknown): Promise<SimulatedDisk[]> {
  const crashed: SimulatedDisk[] = []
  disk.onOperation = () => void crashed.push(...afterCrashes(disk))
  await work()
  disk.onOperation = null
  return crashed
}

/** Returns a function that lists the paths of the files that were opened from now on, and not closed. */
export function watchOpenFiles(disk: SimulatedDisk): () => string[] {
  const files = new Set<{ path: string }>()
  const open = disk.open.bind(disk)
  disk.open = (path, mode) => {
    const file = open(path, mode)
    files.add(file)
    return { ...file, close: () => (files.delete(file), file.close()) }
  }
  return () => Array.from(files, ({ path }) => path)
}
