// The file system of the machine, with node:fs.
// Reads and writes block the thread, except for those of the log, which use libuv's thread pool.
import * as fs from 'node:fs'
import { PromhiveError } from '../../base/errors.ts'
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

export function nodeDisk(): Disk {
  return {
    open: (path, mode) => attempt('open', path, () => new NodeFile(path, fs.openSync(path, openFlags[mode], 0o666))),
    read: (path) => attempt('read', path, () => asBytes(fs.readFileSync(path))),
    write: (path, bytes) => attempt('write', path, () => fs.writeFileSync(path, bytes)),
    exists: (path) => attempt('stat', path, () => pathExists(path)),
    stat(path) {
      const stat = attempt('stat', path, () => fs.statSync(path))
      return { sizeBytes: stat.size, modifiedMs: stat.mtimeMs, isDirectory: stat.isDirectory(), links: stat.nlink }
    },
    allocation(path) {
      // Inode numbers can exceed 2^53
      const stat = attempt('stat', path, () => fs.lstatSync(path, { bigint: true }))
      const isDirectory = stat.isDirectory()
      const sharedId = !isDirectory && stat.nlink > 1n ? `${stat.dev}:${stat.ino}` : null
      return { bytes: Number(stat.blocks) * 512, isDirectory, sharedId }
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
    makeDirectory: (path) => attempt('create directory', path, () => makeDirectory(path)),
    makePrivate,
    rename: (from, to) => attempt('rename', from, () => fs.renameSync(from, to)),
    link(from, to) {
      // Without hard links the file is copied, and the copy must leave room for new samples
      const checkCopy = (bytes: number): void => checkRoom({ space: measureSpace }, to, { kind: 'addition', bytes })
      attempt('link', from, () => linkOrCopy(from, to, checkCopy))
    },
    remove: (path) => attempt('remove', path, () => fs.rmSync(path, { recursive: true, force: true })),
    syncDirectory(path) {
      attempt('sync directory', path, () => {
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
        fs.open(path, 'r', (missing, fd) => {
          if (missing !== null) return fail(missing)
          fs.fsync(fd, (error) => fs.close(fd, () => (error === null ? resolve() : fail(error))))
        })
      }),
    lock: lockFile,
    isOnNfs,
    space: (path) => attempt('measure the space of', path, () => measureSpace(path)),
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
    if ((stat.mode & 0o077) !== 0) fs.chmodSync(path, stat.mode & 0o7700)
    const entries = stat.isDirectory() ? fs.readdirSync(path, { withFileTypes: true }) : []
    return entries.map((entry) => entry.isSymbolicLink() || makePrivate(`${path}/${entry.name}`)).every(Boolean)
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
    return attempt('stat', this.path, () => fs.fstatSync(this.#fd).size)
  }
  read(into: Uint8Array, position: number): number {
    let filled = 0
    beginDiskCall()
    try {
      while (filled < into.length) {
        const got = fs.readSync(this.#fd, into, filled, into.length - filled, position + filled)
        if (got === 0) break
        filled += got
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
      const mine = fs.fstatSync(this.#fd)
      const other = fs.fstatSync(fd)
      if (mine.ino === other.ino && mine.dev === other.dev) return fd
    } catch (thrown) {
      // A shortage may pass. Any other error means that the file was renamed or deleted meanwhile
      mayWorkLater = isShortage(thrown)
    }
    if (fd >= 0) fs.closeSync(fd)
    return mayWorkLater ? null : 'none'
  }
  async #writeAll(fd: number, parts: readonly Uint8Array[], position: number): Promise<void> {
    let rest = parts.filter((part) => part.length > 0)
    let at = position
    while (rest.length > 0) {
      let written = await this.#writeSome(fd, rest, at)
      at += written
      // A write may be incomplete because of a signal or a nearly full disk. Then the rest is written
      let whole = 0
      while (whole < rest.length && written >= rest[whole]!.length) written -= rest[whole++]!.length
      if (whole > 0) rest = rest.slice(whole)
      if (written > 0) rest[0] = rest[0]!.subarray(written)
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
    attempt('sync', this.path, () => fs.fdatasyncSync(this.#fd))
  }
  truncate(sizeBytes: number): void {
    attempt('truncate', this.path, () => fs.ftruncateSync(this.#fd, sizeBytes))
  }
  close(): void {
    if (this.#fd < 0) return
    const fd = this.#fd
    const synced = this.#syncedFd
    this.#fd = -1
    this.#syncedFd = 'none'
    attempt('close', this.path, () => {
      if (typeof synced === 'number') fs.closeSync(synced)
      fs.closeSync(fd)
    })
  }
}

/** Converts a Buffer to a plain Uint8Array, because some methods differ (`slice` of a Buffer shares memory). */
function asBytes(buffer: Buffer): Uint8Array {
  return new Uint8Array(buffer.buffer, buffer.byteOffset, buffer.byteLength)
}

/** Runs a blocking call and converts its error. Marks the call, so that the watch for stuck threads knows the cause. */
function attempt<T>(verb: string, path: string, action: () => T): T {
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
  const message = thrown instanceof Error ? thrown.message : String(thrown)
  const why = /^E[A-Z0-9]+: ([^,]+)/.exec(message)?.[1] ?? message
  const code = errno === 'ENOENT' ? 'NOT_FOUND' : errno === 'ENOSPC' || errno === 'EDQUOT' ? 'STORAGE_FULL' : 'INTERNAL'
  return new PromhiveError(code, `cannot ${verb} ${path}: ${why}`, { path, errno }, thrown)
}
