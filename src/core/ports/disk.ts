import { unlessUnusable } from '../base/file-errors.ts'
import type { Steps } from '../base/steps.ts'

/**
 * Files and directories. Paths are absolute or relative to the process. Reads and writes of open files are synchronous,
 * because storage workers need them next to the data. `writeSynced` and `sync` are asynchronous for the log, which is
 * on the main thread. After a crash, only synced data is certain to exist (contents after sync, names after
 * syncDirectory). Anything else may be incomplete or lost. Errors are PromhiveError NOT_FOUND, STORAGE_FULL (no space
 * left) or INTERNAL, with the path. test/conformance/disk.ts is the contract.
 */
export interface Disk {
  /** `create` empties an existing file, and `append` keeps its content. Both create a missing file. */
  open(path: string, mode: 'read' | 'create' | 'append'): DiskFile
  /** The whole file. */
  read(path: string): Uint8Array
  /** Creates or replaces a file, without syncing it. */
  write(path: string, bytes: Uint8Array): void
  /** Throws if the system cannot tell, for example without permission for the directory. */
  exists(path: string): boolean
  stat(path: string): FileStat
  /** Sorted names of the entries, without system files such as lost+found; [] if the directory is missing. */
  list(path: string): string[]
  /** Creates a directory, and its missing parents. They are not durable yet. */
  makeDirectory(path: string): void
  /**
   * Leaves only the owner's permissions on a file, or on a directory and its contents. Does nothing if it is missing.
   * Returns false if the file system refuses. Disks without permissions lack this method.
   */
  makePrivate?(path: string): boolean
  rename(from: string, to: string): void
  /** Adds a second name for a file that no longer changes. Copies it if the file system has no hard links. */
  link(from: string, to: string): void
  /** Removes a file, or a directory with its contents. Does nothing if it is missing. */
  remove(path: string): void
  /** Makes creations, renames and removals in this directory durable. */
  syncDirectory(path: string): void
  /** Like syncDirectory, without blocking the thread. */
  syncNames(path: string): Promise<void>
  /**
   * Locks a file, which is created if it is missing, until the lock is released or the process ends.
   * Throws UNAVAILABLE if another process has the lock.
   */
  lock(path: string): DiskLock
  /** Disks that are always local lack this method. */
  isOnNfs?(path: string): boolean
  /** The space of the file system with this path. Null if it reports no sizes, like ramfs and some network ones. */
  space(path: string): DiskSpace | null
  /** What `du` counts for one entry; a symbolic link is not followed. Disks in memory lack this method. */
  allocation?(path: string): Allocation
}

export type DiskSpace = Readonly<{
  freeBytes: number
  totalBytes: number
  /** The part of the total that is neither used nor free, because it is reserved for root. Default: 0. */
  rootBytes?: number
}>

export type Allocation = Readonly<{
  bytes: number
  isDirectory: boolean
  /** Identifies a file that has several hard links; null for all others. */
  sharedId: string | null
}>

export type FileStat = Readonly<{
  sizeBytes: number
  modifiedMs: number
  isDirectory: boolean
  /** How many names a file has. Missing on disks without hard links. */
  links?: number
}>

export interface DiskFile {
  readonly path: string
  size(): number
  /** Fills `into` with bytes from `position` on. Returns their number, which is smaller only at the end of the file. */
  read(into: Uint8Array, position: number): number
  /** Writes all of `bytes` at `position`. */
  write(bytes: Uint8Array, position: number): void
  /**
   * Writes all parts one after the other at `position`, and makes them durable, without blocking the thread.
   * After an error, any part may have been written.
   */
  writeSynced(parts: readonly Uint8Array[], position: number): Promise<void>
  /** Calls fdatasync without blocking the thread. */
  sync(): Promise<void>
  /** Calls fdatasync. */
  syncNow(): void
  truncate(sizeBytes: number): void
  close(): void
}

export interface DiskLock {
  /**
   * Resolves when programs that use other kinds of locks are excluded too, if the system can do this.
   * Rejects with UNAVAILABLE if such a program has the lock.
   */
  readonly settled: Promise<void>
  release(): void
}

/**
 * Creates a directory and its missing parents, and makes them durable, so that files in them survive a crash.
 * Cheap if the directory exists.
 */
export function makeDurableDirectory(disk: Disk, path: string): void {
  if (path === '' || disk.exists(path)) return
  const slash = path.lastIndexOf('/')
  if (slash > 0) makeDurableDirectory(disk, path.slice(0, slash))
  disk.makeDirectory(path)
  disk.syncDirectory(directoryOf(path))
}

/**
 * Replaces or creates a file by writing a temporary one, the draft, and renaming it. After a crash, the file has either
 * its old or its new content. A failure leaves no draft behind.
 */
export function replaceFile(disk: Disk, path: string, bytes: Uint8Array, draft = `${path}.tmp`): void {
  const file = disk.open(draft, 'create')
  try {
    file.write(bytes, 0)
    file.syncNow()
    file.close()
    disk.rename(draft, path)
  } catch (thrown) {
    discardDraft(disk, draft, file)
    throw thrown
  }
  disk.syncDirectory(directoryOf(path))
}

/**
 * Syncs a directory from within a generator. A caller that can wait runs the yielded function, and resumes with true.
 * For other callers, the sync blocks the thread.
 */
export function* syncDirectorySteps(disk: Disk, path: string): Steps {
  const isSynced = yield () => disk.syncNames(path)
  if (isSynced !== true) disk.syncDirectory(path)
}

/**
 * Like `replaceFile`, but `write` fills the draft, and the sync does not block the thread. Resolves to the new file.
 * The caller syncs the directory, because it may have to switch to the new file even if that sync fails.
 */
export async function replaceFileAsync(
  disk: Disk,
  { path, draft, staysOpen = false }: Readonly<{ path: string; draft: string; staysOpen?: boolean }>,
  write: (file: DiskFile) => Promise<void> | void,
): Promise<DiskFile> {
  const file = disk.open(draft, 'create')
  try {
    await write(file)
    await file.sync()
    // Some network file systems report errors only on closing, or cannot rename an open file
    if (!staysOpen) file.close()
    disk.rename(draft, path)
  } catch (thrown) {
    discardDraft(disk, draft, file)
    throw thrown
  }
  return file
}

/** Like `replaceFile`, without blocking the thread. Calls for one path must not overlap. */
export async function replaceFileInBackground(disk: Disk, path: string, bytes: Uint8Array): Promise<void> {
  await replaceFileAsync(disk, { path, draft: `${path}.tmp` }, (file) => file.write(bytes, 0))
  await disk.syncNames(directoryOf(path))
}

/** Removes the draft after a failure. On a full disk, it would otherwise keep the last free bytes. */
function discardDraft(disk: Disk, draft: string, file: DiskFile): void {
  try {
    file.close()
    disk.remove(draft)
  } catch {
    // The error of the write names the cause, and the next attempt overwrites the draft
  }
}

/**
 * Like `exists`, but false without permission. A service often may not read default paths in the home directory.
 */
export const hasOptionalFile = (disk: Pick<Disk, 'exists'>, path: string): boolean =>
  unlessUnusable(() => disk.exists(path)) === true

/** The directory of a file; `.` for a name without one. */
export function directoryOf(path: string): string {
  const slash = path.lastIndexOf('/')
  if (slash < 0) return '.'
  return slash === 0 ? '/' : path.slice(0, slash)
}
