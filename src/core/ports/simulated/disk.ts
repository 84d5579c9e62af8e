// A disk in memory that loses unsynced data in a crash. It has two states: what programs see, and what is left after a
// crash.
//
// - write: visible at once. After a crash, each sector of 512 bytes has either its new or its last synced content.
// - sync: makes the content and size of the file durable.
// - create, makeDirectory, rename, link, remove: visible at once, and durable after syncDirectory. Of the changes that
// are not durable, a crash keeps the first few and loses the rest. A directory is removed name by name.
//
// The seed decides what a crash keeps.
//
// Possible faults: a limit of space, read and write errors by path, and a crash at the n-th operation.
import { PromhiveError } from '../../base/errors.ts'
import type { Rng } from '../../base/rng.ts'
import type { Disk, DiskFile, DiskLock, FileStat } from '../disk.ts'
import { isForeignFile } from '../foreign-files.ts'

export interface SimulatedDisk extends Disk {
  /** Number of operations so far that change data or make it durable. */
  readonly operations: number
  /**
   * Stops the machine before the operation with this number takes effect (or in the middle of a write).
   * From then on, everything throws until `crash`.
   */
  stopAt(operation: number): void
  /** Loses data that was not durable, drawn from the seed, and restarts. Open files and locks are gone. */
  crash(): void
  /** Sets the free space. Writes and new files beyond it fail with STORAGE_FULL. */
  setFree(bytes: number): void
  /** Injects errors: returns the error message for an operation on a path, or null to let it succeed. */
  failing: ((verb: 'read' | 'write' | 'sync' | 'create', path: string) => string | null) | null
  /** Called before each operation that is counted. A test may copy the disk in its present state. */
  onOperation: ((operation: DiskOperation, path: string) => void) | null
  /** An independent copy of the disk in the same state, without open files and locks. */
  copy(rng: Rng): SimulatedDisk
  /** Changes bytes of a file like a bad sector. The change is durable. */
  damage(path: string, position: number, bytes: Uint8Array): void
  /** Memory that the files take, including durable copies and room to grow. */
  heldBytes(): number
}

export type DiskOperation =
  'create' | 'write' | 'truncate' | 'sync' | 'make directory' | 'rename' | 'link' | 'remove' | 'sync directory'

/** The verb for `failing`, by operation. */
const verbs = {
  create: 'create',
  write: 'write',
  truncate: 'write',
  sync: 'sync',
  'make directory': 'create',
  rename: 'write',
  link: 'create',
  remove: 'write',
  'sync directory': 'sync',
} as const satisfies Record<DiskOperation, 'write' | 'create' | 'sync'>

const sectorBytes = 512
const capacityBytes = 2 ** 40

type Inode = {
  /** The number of names that the file has. Default: 1. */
  links?: number
  /** What programs see. Only the first `size` bytes are valid. */
  content: Uint8Array<ArrayBuffer>
  size: number
  /**
   * The durable content. Never changed, because copies of the disk share it. After a sync it is a view of `content`
   * until `detachDurable`, so that a log is not copied for each append.
   */
  durable: Uint8Array<ArrayBuffer>
  modifiedMs: number
}
type Directory = {
  names: Map<string, Inode | Directory>
  /** The entries that are durable. */
  durableNames: Map<string, Inode | Directory>
  isDirectory: true
}

export function simulatedDisk(rng: Rng, nowMs: () => number = () => 0): SimulatedDisk {
  return new MemoryDisk(rng, nowMs)
}

/**
 * A change of names that is carried out completely or not at all. A rename changes two names. An undefined `entry`
 * removes its name.
 */
type NameChange = { directory: Directory; name: string; entry: Inode | Directory | undefined }[]

/** Makes a change of names durable. */
function makeDurable(change: NameChange): void {
  for (const { directory, name, entry } of change) {
    if (entry === undefined) directory.durableNames.delete(name)
    else directory.durableNames.set(name, entry)
  }
}

/** Gives `durable` memory of its own if a change of the content from `position` on would also change `durable`. */
function detachDurable(file: Inode, position: number): void {
  const sharesMemory = file.durable.buffer === file.content.buffer
  if (sharesMemory && position < file.durable.length) file.durable = file.durable.slice()
}

function isDirectory(entry: Inode | Directory | undefined): entry is Directory {
  return entry !== undefined && 'isDirectory' in entry
}

function splitPath(path: string): string[] {
  return path.split('/').filter((part) => part !== '' && part !== '.')
}

function newDirectory(): Directory {
  return { names: new Map(), durableNames: new Map(), isDirectory: true }
}

class MemoryDisk implements SimulatedDisk {
  operations = 0
  failing: SimulatedDisk['failing'] = null
  onOperation: SimulatedDisk['onOperation'] = null
  readonly #rng: Rng
  readonly #nowMs: () => number
  #root = newDirectory()
  readonly #locks = new Set<string>()
  /** Changes of names that are not durable yet, in order. */
  #unsyncedChanges: NameChange[] = []
  #stopAtOperation = Infinity
  #isStopped = false
  /** The number of crashes so far. Open files and locks from before a crash are invalid. */
  #epoch = 0
  #freeBytes = capacityBytes

  constructor(rng: Rng, nowMs: () => number) {
    this.#rng = rng
    this.#nowMs = nowMs
  }

  stopAt(operation: number): void {
    this.#stopAtOperation = operation
  }

  setFree(bytes: number): void {
    this.#freeBytes = bytes
  }

  crash(): void {
    // Like a journaling file system, keeps the first changes and loses the later ones
    const survivingCount = this.#rng.below(this.#unsyncedChanges.length + 1)
    for (const change of this.#unsyncedChanges.slice(0, survivingCount)) makeDurable(change)
    this.#unsyncedChanges = []

    this.#crashFiles(this.#root, new Set())
    this.#locks.clear()
    this.#epoch++
    this.#isStopped = false
    this.#stopAtOperation = Infinity
  }

  heldBytes(): number {
    const seen = new Set<Inode | Directory>()
    const bytesOf = (entry: Inode | Directory | undefined): number => {
      if (entry === undefined || seen.has(entry)) return 0
      seen.add(entry)
      if (!isDirectory(entry)) return entry.content.length + entry.durable.length
      let sum = 0
      for (const child of [...entry.names.values(), ...entry.durableNames.values()]) sum += bytesOf(child)
      return sum
    }
    const unsyncedEntries = this.#unsyncedChanges.flatMap((change) =>
      change.flatMap(({ directory, entry }) => [directory, entry]),
    )
    return [this.#root, ...unsyncedEntries].reduce((sum, entry) => sum + bytesOf(entry), 0)
  }

  copy(rng: Rng): SimulatedDisk {
    const disk = new MemoryDisk(rng, this.#nowMs)
    const copies = new Map<Inode | Directory, Inode | Directory>()
    const copyOf = <T extends Inode | Directory>(entry: T): T => {
      const existingCopy = copies.get(entry)
      if (existingCopy !== undefined) return existingCopy as T
      const original: Inode | Directory = entry
      if (!isDirectory(original)) {
        detachDurable(original, 0)
        const entryCopy: Inode = { ...original, content: original.content.slice(0, original.size) }
        copies.set(entry, entryCopy)
        return entryCopy as T
      }
      const entryCopy = newDirectory()
      copies.set(entry, entryCopy)
      for (const [name, child] of original.names) entryCopy.names.set(name, copyOf(child))
      for (const [name, child] of original.durableNames) entryCopy.durableNames.set(name, copyOf(child))
      return entryCopy as Inode | Directory as T
    }
    disk.#root = copyOf(this.#root)
    disk.#unsyncedChanges = this.#unsyncedChanges.map((change) =>
      change.map(({ directory, name, entry }) => ({
        directory: copyOf(directory),
        name,
        entry: entry === undefined ? undefined : copyOf(entry),
      })),
    )
    disk.#freeBytes = this.#freeBytes
    return disk
  }

  /** Sets a directory's names back to the durable ones, and decides the content of all files below it. */
  #crashFiles(directory: Directory, seen: Set<Inode>): void {
    directory.names = new Map(directory.durableNames)
    for (const entry of directory.names.values()) {
      if (isDirectory(entry)) this.#crashFiles(entry, seen)
      else if (!seen.has(entry)) {
        seen.add(entry)
        this.#crashFile(entry)
      }
    }
  }

  #crashFile(file: Inode): void {
    const { durable } = file
    // The size of a file may be the new one, the durable one, or one in between
    const sizeInBetween = durable.length + this.#rng.below(Math.max(1, file.size - durable.length + 1))
    const sizes = [file.size, durable.length, sizeInBetween]
    const size = sizes[this.#rng.below(sizes.length)]!

    const content = new Uint8Array(size)
    const visible = file.content.subarray(0, file.size)
    for (let offset = 0; offset < size; offset += sectorBytes) {
      const end = Math.min(offset + sectorBytes, size)
      const source = this.#rng.chance(0.5) ? visible : durable
      if (offset < source.length) content.set(source.subarray(offset, Math.min(end, source.length)), offset)
    }
    file.content = content
    file.size = size
    file.durable = content.slice()
  }

  /** Counts an operation. Throws if the machine has stopped. Returns true if it stops at this operation. */
  #countOperation(operation: DiskOperation, path: string): boolean {
    this.#checkAlive()
    this.onOperation?.(operation, path)
    this.operations++
    if (this.operations < this.#stopAtOperation) return false
    this.#isStopped = true
    return true
  }

  /** Counts an operation before it takes effect. Throws if the machine stops, or if an error is injected. */
  #beginChange(operation: DiskOperation, path: string): void {
    const stopsNow = this.#countOperation(operation, path)
    if (stopsNow) throw stoppedError()
    const injectedError = this.failing?.(verbs[operation], path) ?? null
    if (injectedError !== null)
      throw new PromhiveError('INTERNAL', `cannot ${operation} ${path}: ${injectedError}`, { path })
  }

  /** Adds, replaces or removes names. The change is visible at once, but not yet durable. */
  #changeNames(change: NameChange): void {
    for (const { directory, name, entry } of change) {
      if (entry === undefined) directory.names.delete(name)
      else directory.names.set(name, entry)
    }
    this.#unsyncedChanges.push(change)
  }

  /** Throws if the machine has stopped. */
  #checkAlive(): void {
    if (this.#isStopped) throw stoppedError()
  }

  /** `parent` is null if that directory does not exist. `name` is '' for the root, whose parent is the root itself. */
  #split(path: string): { parent: Directory | null; name: string } {
    const parts = splitPath(path)
    const name = parts.pop() ?? ''
    let directory: Directory = this.#root
    for (const part of parts) {
      const next = directory.names.get(part)
      if (!isDirectory(next)) return { parent: null, name }
      directory = next
    }
    return { parent: directory, name }
  }

  #find(path: string): Inode | Directory | undefined {
    const { parent, name } = this.#split(path)
    return name === '' ? (parent ?? undefined) : parent?.names.get(name)
  }

  #requireFile(verb: string, path: string): Inode {
    const entry = this.#find(path)
    if (entry === undefined)
      throw new PromhiveError('NOT_FOUND', `cannot ${verb} ${path}: no such file or directory`, { path })
    if (isDirectory(entry)) throw new PromhiveError('INTERNAL', `cannot ${verb} ${path}: is a directory`, { path })
    return entry
  }

  #requireParent(verb: string, path: string): { parent: Directory; name: string } {
    const { parent, name } = this.#split(path)
    if (parent === null)
      throw new PromhiveError('NOT_FOUND', `cannot ${verb} ${path}: no such file or directory`, { path })
    return { parent, name }
  }

  open(path: string, mode: 'read' | 'create' | 'append'): DiskFile {
    this.#checkAlive()
    let file: Inode
    if (mode === 'read') file = this.#requireFile('open', path)
    else {
      const { parent, name } = this.#requireParent('open', path)
      const entry = parent.names.get(name)
      if (entry === undefined || mode === 'create') this.#beginChange('create', path)
      if (entry === undefined) {
        file = { content: new Uint8Array(0), size: 0, durable: new Uint8Array(0), modifiedMs: this.#nowMs() }
        this.#changeNames([{ directory: parent, name, entry: file }])
      } else file = this.#requireFile('open', path)
      if (mode === 'create') this.#resize(file, 0)
    }
    return this.#createHandle(path, file)
  }

  #createHandle(path: string, file: Inode): DiskFile {
    const epoch = this.#epoch
    let isOpen = true
    const checkOpen = (): void => {
      this.#checkAlive()
      if (!isOpen || epoch !== this.#epoch)
        throw new PromhiveError('INTERNAL', `cannot use ${path}: file is closed`, { path })
    }
    const makeContentDurable = (): void => {
      this.#beginChange('sync', path)
      file.durable = file.content.subarray(0, file.size)
    }

    return {
      path,
      size: () => {
        checkOpen()
        return file.size
      },
      read: (into, position) => {
        checkOpen()
        const injectedError = this.failing?.('read', path) ?? null
        if (injectedError !== null)
          throw new PromhiveError('INTERNAL', `cannot read ${path}: ${injectedError}`, { path })
        const part = file.content.subarray(Math.min(position, file.size), Math.min(position + into.length, file.size))
        into.set(part)
        return part.length
      },
      write: (bytes, position) => {
        checkOpen()
        this.#write(path, file, [bytes], position)
      },
      // Write and sync are two operations, so that a crash may happen in between
      writeSynced: async (parts, position) => {
        checkOpen()
        await Promise.resolve()
        checkOpen()
        this.#write(path, file, parts, position)
        await Promise.resolve()
        checkOpen()
        makeContentDurable()
      },
      sync: async () => {
        checkOpen()
        await manyMicrotasks()
        checkOpen()
        makeContentDurable()
      },
      syncNow: () => {
        checkOpen()
        makeContentDurable()
      },
      truncate: (size) => {
        checkOpen()
        this.#beginChange('truncate', path)
        this.#resize(file, size)
      },
      close: () => {
        isOpen = false
      },
    }
  }

  #write(path: string, file: Inode, parts: readonly Uint8Array[], position: number): void {
    const stopsNow = this.#countOperation('write', path)
    const injectedError = stopsNow ? null : (this.failing?.('write', path) ?? null)
    if (injectedError !== null) throw new PromhiveError('INTERNAL', `cannot write ${path}: ${injectedError}`, { path })

    const totalBytes = parts.reduce((sum, part) => sum + part.length, 0)
    const growth = Math.max(0, position + totalBytes - file.size)
    // If the disk is full, or the machine stops during the write, only some of the bytes are written
    let writtenBytes = growth > this.#freeBytes ? Math.max(0, file.size + this.#freeBytes - position) : totalBytes
    const isFull = writtenBytes < totalBytes
    if (stopsNow) writtenBytes = this.#rng.below(totalBytes + 1)

    const sizeBefore = file.size
    if (position + writtenBytes > file.size) this.#resize(file, position + writtenBytes)
    detachDurable(file, position)
    let offset = position
    for (const part of parts) {
      const partBytes = Math.max(0, Math.min(part.length, position + writtenBytes - offset))
      file.content.set(part.subarray(0, partBytes), offset)
      offset += partBytes
    }
    this.#freeBytes -= file.size - sizeBefore
    file.modifiedMs = this.#nowMs()

    if (stopsNow) throw stoppedError()
    if (isFull) throw new PromhiveError('STORAGE_FULL', `cannot write ${path}: no space left on device`, { path })
  }

  #resize(file: Inode, size: number): void {
    if (size < file.size) {
      this.#freeBytes += file.size - size
      detachDurable(file, size)
      file.content.fill(0, size, file.size)
    }
    if (size > file.content.length) {
      const larger = new Uint8Array(Math.max(size, file.content.length * 2))
      larger.set(file.content.subarray(0, file.size))
      file.content = larger
    }
    file.size = size
    file.modifiedMs = this.#nowMs()
  }

  read(path: string): Uint8Array {
    this.#checkAlive()
    const file = this.#requireFile('read', path)
    const injectedError = this.failing?.('read', path) ?? null
    if (injectedError !== null) throw new PromhiveError('INTERNAL', `cannot read ${path}: ${injectedError}`, { path })
    return file.content.slice(0, file.size)
  }

  write(path: string, bytes: Uint8Array): void {
    const file = this.open(path, 'create')
    file.write(bytes, 0)
    file.close()
  }

  exists(path: string): boolean {
    this.#checkAlive()
    return this.#find(path) !== undefined
  }

  stat(path: string): FileStat {
    this.#checkAlive()
    const entry = this.#find(path)
    if (isDirectory(entry)) return { sizeBytes: 0, modifiedMs: 0, isDirectory: true }
    const file = this.#requireFile('stat', path)
    return { sizeBytes: file.size, modifiedMs: file.modifiedMs, isDirectory: false, links: file.links ?? 1 }
  }

  list(path: string): string[] {
    this.#checkAlive()
    const entry = this.#find(path)
    if (entry !== undefined && !isDirectory(entry))
      throw new PromhiveError('INTERNAL', `cannot list ${path}: not a directory`, { path })
    return entry === undefined ? [] : [...entry.names.keys()].filter((name) => !isForeignFile(name)).sort()
  }

  makeDirectory(path: string): void {
    this.#checkAlive()
    let directory = this.#root
    for (const part of splitPath(path)) {
      let next = directory.names.get(part)
      if (next === undefined) {
        this.#beginChange('make directory', path)
        next = newDirectory()
        this.#changeNames([{ directory, name: part, entry: next }])
      }
      if (!isDirectory(next))
        throw new PromhiveError('INTERNAL', `cannot create directory ${path}: file exists`, { path })
      directory = next
    }
  }

  rename(from: string, to: string): void {
    this.#beginChange('rename', from)
    const source = this.#requireParent('rename', from)
    const entry = source.parent.names.get(source.name)
    if (entry === undefined)
      throw new PromhiveError('NOT_FOUND', `cannot rename ${from}: no such file or directory`, { path: from })

    const target = this.#requireParent('rename', to)
    const existing = target.parent.names.get(target.name)
    if (isDirectory(existing) && existing.names.size > 0)
      throw new PromhiveError('INTERNAL', `cannot rename ${from}: directory not empty`, { path: from })
    if (existing === entry) return
    if (existing !== undefined && !isDirectory(existing)) this.#unlink(existing)
    this.#changeNames([
      { directory: source.parent, name: source.name, entry: undefined },
      { directory: target.parent, name: target.name, entry },
    ])
  }

  link(from: string, to: string): void {
    this.#beginChange('link', to)
    const file = this.#requireFile('link', from)
    const target = this.#requireParent('link', to)
    if (target.parent.names.has(target.name))
      throw new PromhiveError('INTERNAL', `cannot link ${from}: file already exists`, { path: from })
    this.#changeNames([{ directory: target.parent, name: target.name, entry: file }])
    file.links = (file.links ?? 1) + 1
  }

  #unlink(file: Inode): void {
    file.links = (file.links ?? 1) - 1
    if (file.links <= 0) this.#freeBytes += file.size
  }

  remove(path: string): void {
    this.#checkAlive()
    const { parent, name } = this.#split(path)
    const entry = parent?.names.get(name)
    if (parent === null || entry === undefined) return
    if (isDirectory(entry)) for (const child of entry.names.keys()) this.remove(`${path}/${child}`)
    this.#beginChange('remove', path)
    if (!isDirectory(entry)) this.#unlink(entry)
    this.#changeNames([{ directory: parent, name, entry: undefined }])
  }

  syncDirectory(path: string): void {
    this.#beginChange('sync directory', path)
    const entry = this.#find(path)
    if (!isDirectory(entry))
      throw new PromhiveError('NOT_FOUND', `cannot sync directory ${path}: no such file or directory`, { path })

    // A rename from another directory needs the earlier changes of its old name too. If a crash applied these after it,
    // the old name would come back, and a directory would have two parents
    const synced = new Set<NameChange>()
    const otherNames: NameChange = []
    for (const change of this.#unsyncedChanges.toReversed()) {
      const isNeeded = change.some(
        ({ directory, name }) =>
          directory === entry || otherNames.some((other) => other.directory === directory && other.name === name),
      )
      if (!isNeeded) continue
      synced.add(change)
      for (const changed of change) if (changed.directory !== entry) otherNames.push(changed)
    }

    for (const change of this.#unsyncedChanges) if (synced.has(change)) makeDurable(change)
    this.#unsyncedChanges = this.#unsyncedChanges.filter((change) => !synced.has(change))
  }

  async syncNames(path: string): Promise<void> {
    await Promise.resolve()
    this.syncDirectory(path)
  }

  lock(path: string): DiskLock {
    this.#checkAlive()
    if (this.#locks.has(path))
      throw new PromhiveError('UNAVAILABLE', `cannot lock ${path}: held by another process`, { path })
    this.#locks.add(path)
    const epoch = this.#epoch
    const release = (): void => {
      if (epoch === this.#epoch) this.#locks.delete(path)
    }
    return { settled: Promise.resolve(), release }
  }

  space(): { freeBytes: number; totalBytes: number } {
    return { freeBytes: this.#freeBytes, totalBytes: capacityBytes }
  }

  damage(path: string, position: number, bytes: Uint8Array): void {
    const file = this.#requireFile('damage', path)
    file.content.set(bytes, position)
    file.durable = file.durable.slice()
    if (position < file.durable.length) file.durable.set(bytes.subarray(0, file.durable.length - position), position)
  }
}

/**
 * Delays the end of a sync by many microtasks, so that other ready work runs first. That exposes code which acts as if
 * the sync were already done.
 */
async function manyMicrotasks(): Promise<void> {
  for (let i = 0; i < syncMicrotasks; i++) await Promise.resolve()
}
const syncMicrotasks = 200

function stoppedError(): PromhiveError {
  return new PromhiveError('INTERNAL', 'simulated: the machine has stopped')
}
