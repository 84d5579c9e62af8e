// The last part of a disk is reserved for new samples and the state of alerts. Work that only rearranges or copies
// stored samples waits for space instead, because a full disk ends all scrapes, and with them the alerts.
import { PromhiveError } from '../base/errors.ts'
import { stepsWhile, type Steps } from '../base/steps.ts'
import type { Disk } from './disk.ts'

const reserveShare = 0.1
/** On a large disk, a fixed share would hold up merges while there is still room for weeks. */
const reserveBytesMax = 2 ** 30
/** On a network file system, each check is a request to its server. */
const stepsPerCheck = 8

export function reserveBytes(totalBytes: number): number {
  return Math.min(Math.ceil(totalBytes * reserveShare), reserveBytesMax)
}

/** The free space beyond the reserve; negative if a part of the reserve is in use. */
export function spareBytes(disk: Pick<Disk, 'space'>, directory: string): number {
  const { freeBytes, totalBytes } = disk.space(directory)
  // Some network and FUSE file systems report no sizes
  return totalBytes === 0 ? Infinity : freeBytes - reserveBytes(totalBytes)
}

/** Throws STORAGE_FULL unless so many bytes fit beside the reserve. */
export function checkRoom(disk: Pick<Disk, 'space'>, directory: string, bytes: number): void {
  const lackingBytes = bytes - spareBytes(disk, directory)
  if (lackingBytes <= 0) return

  const megabytes = (count: number): string => `${Math.ceil(count / 1e6)} MB`
  const reserve = megabytes(reserveBytes(disk.space(directory).totalBytes))
  throw new PromhiveError(
    'STORAGE_FULL',
    `the disk needs ${megabytes(lackingBytes)} more free space, because its last ${reserve} are kept for new samples`,
  )
}

/**
 * Runs steps that write about so many bytes, and that remove their files when they are cancelled. Throws like
 * `checkRoom`, also in between, because the estimate may be too low and other threads write too.
 */
export function* keepingReserve<T>(
  disk: Pick<Disk, 'space'>,
  directory: string,
  bytes: number,
  steps: Steps<T>,
): Steps<T> {
  checkRoom(disk, directory, bytes)

  let count = 0
  const result = yield* stepsWhile(steps, () => {
    if (++count % stepsPerCheck === 0) checkRoom(disk, directory, 0)
    return true
  })
  return result!.value
}

/** Whether work has ended at the reserve, or on a full disk. */
export function lacksRoom(thrown: unknown): thrown is PromhiveError {
  return thrown instanceof PromhiveError && thrown.code === 'STORAGE_FULL'
}
