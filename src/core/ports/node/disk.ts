// The file system of the machine, with node:fs.
// Reads and writes block the thread, except for those of the log, which use libuv's thread pool.
import * as fs from 'node:fs'
import { messageOf, PromhiveError, type ErrorCode } from '../../base/errors.ts'
import { pathExists } from './exists.ts'
import { errnoOf, isShortage } from '../../base/file-errors.ts'
import { beginDiskCall, endDiskCall } from '../../base/thread/progress.ts'
import type { Disk, DiskFile } from '../disk.ts'
import { checkRoom } from '../disk-reserve.ts'
import { isForeignFile } from '../foreign-files.ts'
import { measureSpace } from './disk-space.ts'
import { linkOrCopy } from './link.ts'
import { lockFile } from './lock.ts'
import { makeDirectory } from './make-directory.ts'

/** Read and write for everybody, less the umask. */
const newFileMode = 0o666
const groupAndOthersBits = 0o077
const ownerAndSpecialBits = 0o7700
/** The unit of `blocks` in the result of `stat`. */
const statBlockBytes = 512

export function nodeDisk(): Disk {
  return {
    open: (path, mode) =>
      diskCall('open', path, () => new NodeFile(path, fs.openSync(path, openFlags[mode], newFileMode))),
    read: (path) => diskCall('read', path, () => asBytes(fs.readFileSync(path))),
    write: (path, bytes) => diskCall('write', path, () => fs.writeFileSync(path, bytes)),
    exists: (path) => diskCall('stat', path, () => pathExists(path)),
    stat(path) {
      const stat = diskCall('stat', path, () => fs.statSync(path))
      return { sizeBytes: stat.size, modifiedMs: stat.mtimeMs, isDirectory: stat.isDirectory(), links: stat.nlink }
    },
    allocation(path) {
      // Inode numbers can exceed 2^53
      const stat = diskCall('stat', path, () => fs.lstatSync(path, { bigint: true }))
      const isDirectory = stat.isDirectory()
      const sharedId = !isDirectory && stat.nlink > 1n ? `${stat.dev}:${stat.ino}` : null
      return { bytes: Number(stat.blocks) * statBlockBytes, isDirectory, sharedId }
    },
    list(path) {
      beginDiskCall()
      try {
        return fs
          .readdirSync(path)
          .filter((name) => !isForeignFile(name))
          .sort()
      } catch (thrown) {
        if (errnoOf(thrown) === 'ENOENT') return []
        throw diskError('list', path, thrown)
      } finally {
        endDiskCall()
      }
    },
    makeDirectory: (path) => diskCall('create directory', path, () => makeDirectory(path)),
    makePrivate,
    rename: (from, to) => diskCall('rename', from, () => fs.renameSync(from, to)),
    link(from, to) {
      // Without hard links the file is copied, and the copy must leave room for new samples
      const checkCopy = (bytes: number): void => checkRoom({ space: measureSpace }, to, { kind: 'addition', bytes })
      diskCall('link', from, () => linkOrCopy(from, to, checkCopy))
    },
    remove: (path) => diskCall('remove', path, () => fs.rmSync(path, { recursive: true, force: true })),
    syncDirectory(path) {
      diskCall('sync directory', path, () => {
        const fd = fs.openSync(path, 'r')
        try {
          fs.fsyncSync(fd)
        } finally {
          fs.closeSync(fd)
        }
      })
    },
    syncNames: (path) =>
      new Promise((resolve, reject) => {
        const fail = (error: Error): void => reject(diskError('sync directory', path, error))
        fs.open(path, 'r', (openError, fd) => {
          if (openError !== null) return fail(openError)
          fs.fsync(fd, (syncError) => {
            fs.close(fd, () => (syncError === null ? resolve() : fail(syncError)))
          })
        })
      }),
    lock: lockFile,
    isOnNfs,
    space: (path) => diskCall('measure the space of', path, () => measureSpace(path)),
  }
}

/** NFS_SUPER_MAGIC of Linux. */
const nfsType = 0x6969

function isOnNfs(path: string): boolean {
  try {
    return fs.statfsSync(path).type === nfsType
  } catch {
    // Only a warning depends on it
    return false
  }
}

function makePrivate(path: string): boolean {
  try {
    const stat = fs.statSync(path)
    if ((stat.mode & groupAndOthersBits) !== 0) fs.chmodSync(path, stat.mode & ownerAndSpecialBits)
    const entries = stat.isDirectory() ? fs.readdirSync(path, { withFileTypes: true }) : []
    // A failure does not stop the remaining entries from being changed
    const results = entries.map((entry) => entry.isSymbolicLink() || makePrivate(`${path}/${entry.name}`))
    return results.every(Boolean)
  } catch (thrown) {
    return errnoOf(thrown) === 'ENOENT'
  }
}

const { O_RDONLY, O_WRONLY, O_RDWR, O_CREAT, O_TRUNC, O_DSYNC } = fs.constants
// O_APPEND is not used, because Linux then ignores the position of a write
const openFlags = { read: O_RDONLY, create: O_RDWR | O_CREAT | O_TRUNC, append: O_RDWR | O_CREAT } as const

/** Whether O_DSYNC is used. On other systems, it may guarantee less than fdatasync. */
const hasSyncedWrites = process.platform === 'linux'

class NodeFile implements DiskFile {
  readonly path: string
  /** -1 after `close`. */
  #fd: number
  /** A second descriptor of the file, for synced writes. Null if it is not open yet; `none` if it cannot be opened. */
  #syncedFd: number | 'none' | null = null
  constructor(path: string, fd: number) {
    this.path = path
    this.#fd = fd
  }
  size(): number {
    return diskCall('stat', this.path, () => fs.fstatSync(this.#fd).size)
  }
  read(into: Uint8Array, position: number): number {
    let filled = 0
    beginDiskCall()
    try {
      while (filled < into.length) {
        const readBytes = fs.readSync(this.#fd, into, filled, into.length - filled, position + filled)
        if (readBytes === 0) break
        filled += readBytes
      }
    } catch (thrown) {
      throw diskError('read', this.path, thrown)
    } finally {
      endDiskCall()
    }
    return filled
  }
  write(bytes: Uint8Array, position: number): void {
    let written = 0
    beginDiskCall()
    try {
      while (written < bytes.length)
        written += fs.writeSync(this.#fd, bytes, written, bytes.length - written, position + written)
    } catch (thrown) {
      throw diskError('write', this.path, thrown)
    } finally {
      endDiskCall()
    }
  }
  async writeSynced(parts: readonly Uint8Array[], position: number): Promise<void> {
    // A write with O_DSYNC needs one round trip to the thread pool instead of two. With few writes, most of the cost is
    // waking up threads
    this.#syncedFd ??= this.#openSynced()
    if (typeof this.#syncedFd === 'number') return this.#writeAll(this.#syncedFd, parts, position)
    await this.#writeAll(this.#fd, parts, position)
    await this.sync()
  }
  #openSynced(): number | 'none' | null {
    if (!hasSyncedWrites) return 'none'
    let fd = -1
    let mayWorkLater = false
    try {
      fd = fs.openSync(this.path, O_WRONLY | O_DSYNC)
      // The path may meanwhile name another file
      const original = fs.fstatSync(this.#fd)
      const reopened = fs.fstatSync(fd)
      if (original.ino === reopened.ino && original.dev === reopened.dev) return fd
    } catch (thrown) {
      // A shortage may pass. Any other error means that the file was renamed or deleted meanwhile
      mayWorkLater = isShortage(thrown)
    }
    if (fd >= 0) fs.closeSync(fd)
    return mayWorkLater ? null : 'none'
  }
  async #writeAll(fd: number, parts: readonly Uint8Array[], position: number): Promise<void> {
    let remainingParts = parts.filter((part) => part.length > 0)
    let writePosition = position
    while (remainingParts.length > 0) {
      let written = await this.#writeSome(fd, remainingParts, writePosition)
      writePosition += written

      // A write may be incomplete because of a signal or a nearly full disk. Drops what has been written
      let completeParts = 0
      while (completeParts < remainingParts.length && written >= remainingParts[completeParts]!.length) {
        written -= remainingParts[completeParts]!.length
        completeParts++
      }
      if (completeParts > 0) remainingParts = remainingParts.slice(completeParts)
      if (written > 0) remainingParts[0] = remainingParts[0]!.subarray(written)
    }
  }
  #writeSome(fd: number, parts: readonly Uint8Array[], position: number): Promise<number> {
    return new Promise((resolve, reject) => {
      const done = (error: NodeJS.ErrnoException | null, written: number): void =>
        error === null ? resolve(written) : reject(diskError('write', this.path, error))
      if (parts.length === 1) fs.write(fd, parts[0]!, 0, parts[0]!.length, position, done)
      else fs.writev(fd, parts, position, done)
    })
  }
  sync(): Promise<void> {
    return new Promise((resolve, reject) =>
      fs.fdatasync(this.#fd, (error) => (error === null ? resolve() : reject(diskError('sync', this.path, error)))),
    )
  }
  syncNow(): void {
    diskCall('sync', this.path, () => fs.fdatasyncSync(this.#fd))
  }
  truncate(sizeBytes: number): void {
    diskCall('truncate', this.path, () => fs.ftruncateSync(this.#fd, sizeBytes))
  }
  close(): void {
    if (this.#fd < 0) return
    const fd = this.#fd
    const syncedFd = this.#syncedFd
    this.#fd = -1
    this.#syncedFd = 'none'
    diskCall('close', this.path, () => {
      if (typeof syncedFd === 'number') fs.closeSync(syncedFd)
      fs.closeSync(fd)
    })
  }
}

/** Converts a Buffer to a plain Uint8Array, because some methods differ (`slice` of a Buffer shares memory). */
function asBytes(buffer: Buffer): Uint8Array {
  return new Uint8Array(buffer.buffer, buffer.byteOffset, buffer.byteLength)
}

/** Runs a blocking call and converts its error. Marks the call, so that the watch for stuck threads knows the cause. */
function diskCall<T>(verb: string, path: string, action: () => T): T {
  beginDiskCall()
  try {
    return action()
  } catch (thrown) {
    throw diskError(verb, path, thrown)
  } finally {
    endDiskCall()
  }
}

/**
 * Converts an error of Node to a PromhiveError. From a message such as `ENOENT: no such file or directory, open '/x'`,
 * it keeps only the description in the middle.
 */
export function diskError(verb: string, path: string, thrown: unknown): PromhiveError {
  if (thrown instanceof PromhiveError) return thrown
  const errno = errnoOf(thrown)
  const message = messageOf(thrown)
  const [, why = message] = /^E[A-Z0-9]+: ([^,]+)/.exec(message) ?? []
  return new PromhiveError(errorCodeOf(errno), `cannot ${verb} ${path}: ${why}`, { path, errno }, thrown)
}

function errorCodeOf(errno: string): ErrorCode {
  if (errno === 'ENOENT') return 'NOT_FOUND'
  if (errno === 'ENOSPC' || errno === 'EDQUOT') return 'STORAGE_FULL'
  return 'INTERNAL'
}
