// The last part of a disk is reserved for new samples and the state of alerts. Work that only rearranges or copies
// stored samples waits for space instead, because a full disk ends all scrapes, and with them the alerts.
import type { Disk } from './disk.ts'

const reserveShare = 0.1
/** On a large disk, a fixed share would hold up merges while there is still room for weeks. */
const reserveBytesMax = 2 ** 30

export function reserveBytes(totalBytes: number): number {
  return Math.min(Math.ceil(totalBytes * reserveShare), reserveBytesMax)
}

/** The free space beyond the reserve; negative if a part of the reserve is in use. */
export function spareBytes(disk: Pick<Disk, 'space'>, directory: string): number {
  const { freeBytes, totalBytes } = disk.space(directory)
  // Some network and FUSE file systems report no sizes
  return totalBytes === 0 ? Infinity : freeBytes - reserveBytes(totalBytes)
}
