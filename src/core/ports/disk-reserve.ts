// Decides whether work may write to a disk. A full disk ends all scrapes, and with them the alerts. So the last part of
// the disk is reserved for new samples and the state of alerts. Those two are written without a check. All other large
// writes must check here first.
//
// The reserve is not a hard limit: a disk that is already using its reserve could then never merge blocks, and would
// fill up with unmerged ones. Instead, work may always take a share of the free space, which depends on the kind of
// work.
import { PromhiveError } from '../base/errors.ts'
import { stepsWhile, type Steps } from '../base/steps.ts'
import type { Disk, DiskSpace } from './disk.ts'

/** The reserve as a share of the disk's total size. */
const reserveShare = 0.1
/** Caps the reserve. On a large disk, a fixed share would hold up merges while there is still room for weeks. */
const reserveBytesMax = 2 ** 30
/** `withinRoom` checks only after this many steps, because on a network file system each check is a request. */
const stepsPerCheck = 8

const largePercent = 90
const smallPercent = 5

/** The percentage of the free space that work may take even if that reaches into the reserve. */
const percentByKind = {
  /** Work that frees its input or removes its output: a merge, a conversion, the cleaning of tombstones. */
  rewrite: largePercent,
  /** Work that retention and repairs wait for: an upload, or a download that replaces local files. */
  transfer: largePercent,
  /** Work that an operator waits for: a snapshot, a backup, an export. */
  order: largePercent,
  /** Work that takes space permanently, and can wait: an import, a new replica, a merge of hard-linked blocks. */
  addition: smallPercent,
} as const

export type WorkKind = keyof typeof percentByKind
/** `bytes` is an estimate of what the work writes; 0 if nothing is known. */
export type DiskWork = Readonly<{ kind: WorkKind; bytes: number }>

type MeasuredDisk = Pick<Disk, 'space'>

export function reserveBytes(totalBytes: number): number {
  return Math.min(Math.ceil(totalBytes * reserveShare), reserveBytesMax)
}

/** How much of the free space this kind of work must leave free. */
export function keptBytes({ freeBytes, totalBytes }: DiskSpace, kind: WorkKind): number {
  const beyondShareBytes = Math.floor((freeBytes * (100 - percentByKind[kind])) / 100)
  return Math.min(reserveBytes(totalBytes), beyondShareBytes)
}

/** The inverse of `keptBytes`, for messages and plans: the free space with which the work may run. */
export function neededFreeBytes({ totalBytes }: DiskSpace, { kind, bytes }: DiskWork): number {
  const toSpareReserve = bytes + reserveBytes(totalBytes)
  const toFitInShare = (bytes * 100) / percentByKind[kind]
  return Math.ceil(Math.min(toSpareReserve, toFitInShare))
}

/** How much space must be freed before the work may run; 0 if it may run now. */
export function lackingBytes(disk: MeasuredDisk, directory: string, work: DiskWork): number {
  const space = disk.space(directory)
  if (space === null || work.bytes <= space.freeBytes - keptBytes(space, work.kind)) return 0
  return neededFreeBytes(space, work) - space.freeBytes
}

/** The free space beyond the reserve; negative if a part of the reserve is in use, and Infinity if it is unknown. */
export function spareBytes(disk: MeasuredDisk, directory: string): number {
  const space = disk.space(directory)
  return space === null ? Infinity : space.freeBytes - reserveBytes(space.totalBytes)
}

/** Throws STORAGE_FULL unless the work may run now. */
export function checkRoom(disk: MeasuredDisk, directory: string, work: DiskWork): void {
  const bytes = lackingBytes(disk, directory, work)
  if (bytes > 0) throw noRoomError(bytes)
}

/**
 * Checks the disk space for work that writes in several parts. The space that it must leave free is decided once, at
 * its start. Otherwise each part would take its share of what remains, until nothing is left.
 */
export class Room {
  readonly #disk: MeasuredDisk
  readonly #directory: string
  readonly #keptBytes: number

  /**
   * @param kind `resumable` work gets no part of the reserve. It keeps what it has written when it fails, so each
   * repeat would take another share.
   */
  constructor(disk: MeasuredDisk, directory: string, kind: WorkKind | 'resumable') {
    this.#disk = disk
    this.#directory = directory
    const space = disk.space(directory)
    if (space === null) this.#keptBytes = 0
    else this.#keptBytes = kind === 'resumable' ? reserveBytes(space.totalBytes) : keptBytes(space, kind)
  }

  /** Throws STORAGE_FULL if the room is used up, or would be after writing so many more bytes. */
  check(bytes = 0): void {
    const excessBytes = bytes + this.#keptBytes - freeBytesOf(this.#disk, this.#directory)
    if (excessBytes > 0) throw noRoomError(excessBytes)
  }
}

/** Infinity if the file system reports no sizes, so that work runs until a write fails. */
export function freeBytesOf(disk: MeasuredDisk, directory: string): number {
  return disk.space(directory)?.freeBytes ?? Infinity
}

/**
 * Runs steps while the disk has room for them. Throws like `checkRoom`, at the start and also between steps, because
 * the estimate may be too low and other threads write too. The steps must remove their files when they are cancelled.
 */
export function* withinRoom<T>(disk: MeasuredDisk, directory: string, work: DiskWork, steps: Steps<T>): Steps<T> {
  checkRoom(disk, directory, work)

  const room = new Room(disk, directory, work.kind)
  let stepCount = 0
  const result = yield* stepsWhile(steps, () => {
    stepCount++
    if (stepCount % stepsPerCheck === 0) room.check()
    return true
  })
  return result!.value
}

function noRoomError(bytes: number): PromhiveError {
  const megabytes = Math.ceil(bytes / 1e6)
  return new PromhiveError(
    'STORAGE_FULL',
    `the disk needs at least ${megabytes} MB more free space, so that new samples still have room`,
  )
}

/** Whether work has ended for lack of room, or on a full disk. */
export function lacksRoom(thrown: unknown): thrown is PromhiveError {
  return thrown instanceof PromhiveError && thrown.code === 'STORAGE_FULL'
}
