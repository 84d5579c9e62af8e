// The disk cache of a bucket's objects: a sparse file for each, filled page by page, with a limit on the total size.
// Reads are synchronous. A read of bytes that are not cached throws MissingBytes; fetcher.ts then fetches them, and
// runs the reader again.
import { PromhiveError } from '../../core/base/errors.ts'
import { freeBytesOf } from '../../core/ports/disk-reserve.ts'
import type { Disk, DiskFile } from '../../core/ports/disk.ts'
import { pageBytes, type PagedFiles } from '../tsdb/block/pages.ts'
import type { ByteRange } from './clients/bucket.ts'

/** Thrown by readers when bytes are missing; the fetcher catches it and fetches them. */
export class MissingBytes extends Error {
  override readonly name = 'MissingBytes'
  readonly file: FetchedFile
  readonly range: ByteRange
  constructor(file: FetchedFile, range: ByteRange) {
    super(
      `BUG: bytes ${range.offset} to ${range.offset + range.length} of ${file.key} were read before they were fetched`,
    )
    this.file = file
    this.range = range
  }
}

/** The share of the free disk space that the cache may take. The rest is for new samples, which are more important. */
const usableShare = 0.5

export class FetchedFiles implements PagedFiles {
  readonly #disk: Disk
  readonly #directory: string
  readonly #bytesMax: number
  /** Least recently used first. */
  readonly #files = new Map<string, FetchedFile>()
  /** The fetched bytes of all files. */
  #bytes = 0
  /** A counter that gives each file its name on the disk. */
  #nextFileNumber = 0

  /** Empties the directory, because only the running program knows which bytes its files have. */
  constructor(disk: Disk, directory: string, bytesMax: number) {
    this.#disk = disk
    this.#directory = directory
    this.#bytesMax = bytesMax
    disk.remove(directory)
    disk.makeDirectory(directory)
  }

  get bytes(): number {
    return this.#bytes
  }

  /** The file for an object of the bucket, empty at first. Returns the same file until the object is forgotten. */
  file(key: string, sizeBytes: number): FetchedFile {
    const existing = this.#files.get(key)
    if (existing !== undefined) return existing
    const file = new FetchedFile(this.#disk, `${this.#directory}/${this.#nextFileNumber++}`, key, sizeBytes)
    this.#files.set(key, file)
    return file
  }

  /** Keeps a file in the cache until `unpin` has been called as often. */
  pin(file: FetchedFile): void {
    file.users++
    this.#markRecentlyUsed(file)
  }

  unpin(file: FetchedFile): void {
    file.users--
    this.#markRecentlyUsed(file)
  }

  /** Moves the file to the end of `#files`, unless it was forgotten. */
  #markRecentlyUsed(file: FetchedFile): void {
    if (this.#files.delete(file.key)) this.#files.set(file.key, file)
  }

  stat(key: string): { sizeBytes: number } {
    return this.#existingFile(key)
  }

  open(key: string): Pick<DiskFile, 'read' | 'close'> {
    const file = this.#existingFile(key)
    return { read: (into, position) => file.read(into, position), close: () => {} }
  }

  /**
   * Keeps bytes that were fetched: whole pages, or up to the end. Returns false if files in use take all the allowed
   * space.
   */
  keep(file: FetchedFile, offset: number, bytes: Uint8Array): boolean {
    if (!this.#makeRoom(bytes.length, file)) return false
    this.#bytes += file.write(offset, bytes)
    return true
  }

  /** The error for a file that has to be kept, and for which there is no room. */
  noRoomError({ key }: FetchedFile): PromhiveError {
    const bytesMax = Math.floor(this.#allowedBytes())
    return new PromhiveError(
      'STORAGE_FULL',
      `cannot cache ${key}: ${this.#directory} may have ${bytesMax} bytes, and this query needs more`,
    )
  }

  /** Removes the files of objects that are no longer in the bucket. */
  forget(isGone: (key: string) => boolean): void {
    for (const file of this.#files.values()) {
      if (!isGone(file.key) || file.users > 0) continue
      this.#empty(file)
      this.#files.delete(file.key)
    }
  }

  emptyUnused(): void {
    for (const file of this.#files.values()) if (file.users === 0) this.#empty(file)
  }

  close(): void {
    for (const file of this.#files.values()) this.#empty(file)
  }

  #existingFile(key: string): FetchedFile {
    const file = this.#files.get(key)
    if (file === undefined) throw new Error(`BUG: ${key} is read and was never opened`)
    return file
  }

  #allowedBytes(): number {
    const freeWithoutCache = this.#bytes + freeBytesOf(this.#disk, this.#directory)
    return Math.min(this.#bytesMax, freeWithoutCache * usableShare)
  }

  /** Empties unused files, least recently used first, until the bytes fit. Returns whether they do. */
  #makeRoom(bytes: number, growingFile: FetchedFile): boolean {
    const bytesMax = this.#allowedBytes()
    for (const file of this.#files.values()) {
      if (this.#bytes + bytes <= bytesMax) return true
      if (file !== growingFile && file.users === 0) this.#empty(file)
    }
    return this.#bytes + bytes <= bytesMax
  }

  #empty(file: FetchedFile): void {
    this.#bytes -= file.bytes
    file.empty()
  }
}

export class FetchedFile {
  readonly key: string
  readonly sizeBytes: number
  /** Number of queries that are reading the file, which must stay meanwhile. */
  users = 0
  /** Bytes that were fetched. */
  bytes = 0
  readonly #disk: Disk
  readonly #path: string
  /** 1 for each page that was fetched; null: none was. */
  #pages: Uint8Array | null = null
  #file: DiskFile | null = null

  constructor(disk: Disk, path: string, key: string, sizeBytes: number) {
    this.key = key
    this.sizeBytes = sizeBytes
    this.#disk = disk
    this.#path = path
  }

  /**
   * The bytes to fetch before a range can be read: whole pages, from the first missing one to the last; null: nothing.
   */
  missing(offset: number, length: number): ByteRange | null {
    const end = Math.min(offset + length, this.sizeBytes)
    let first = Math.floor(Math.max(0, offset) / pageBytes)
    let last = Math.ceil(end / pageBytes) - 1
    const pages = this.#pages
    while (first <= last && pages?.[first] === 1) first++
    if (first > last) return null
    while (pages?.[last] === 1) last--
    return { offset: first * pageBytes, length: Math.min((last + 1) * pageBytes, this.sizeBytes) - first * pageBytes }
  }

  /** @throws MissingBytes */
  read(into: Uint8Array, position: number): number {
    const missing = this.missing(position, into.length)
    if (missing !== null) throw new MissingBytes(this, missing)
    return this.#file === null ? 0 : this.#file.read(into, position)
  }

  /** Returns how many bytes are new. */
  write(offset: number, bytes: Uint8Array): number {
    this.#file ??= this.#disk.open(this.#path, 'create')
    this.#file.write(bytes, offset)

    this.#pages ??= new Uint8Array(Math.ceil(this.sizeBytes / pageBytes))
    const pages = this.#pages
    let added = 0
    for (let page = offset / pageBytes; page * pageBytes < offset + bytes.length; page++) {
      if (pages[page] === 1) continue
      pages[page] = 1
      added += Math.min(pageBytes, this.sizeBytes - page * pageBytes)
    }
    this.bytes += added
    return added
  }

  /** Drops all fetched bytes. */
  empty(): void {
    if (this.#file === null) return
    this.#file.close()
    this.#file = null
    this.#pages = null
    this.bytes = 0
    this.#disk.remove(this.#path)
  }
}
