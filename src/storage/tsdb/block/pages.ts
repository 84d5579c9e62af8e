// Reads block files at random through a cache. It holds pages of files, and values that were decoded from them, such as
// the list of a label's values. All files share one limit in bytes, so memory is bounded whatever is queried.
// Entries wait in a queue, and are evicted from its front by the second-chance rule: an entry that was read since it
// joined the queue moves to the end instead.
import { assert } from '../../../core/base/assert.ts'
import type { DiskFile } from '../../../core/ports/disk.ts'
import { corrupt } from './corrupt.ts'
import type { Cursor } from './cursor.ts'
import { ReadBuffers } from './read-buffers.ts'
import { SummaryCache } from './summary-cache.ts'
import { SymbolCache } from './symbol-cache.ts'

export const pageBytes = 32 << 10
/** Longer reads bypass the cache, because they would push out everything else. */
const directReadBytes = 8 * pageBytes
/** A file has at most this many pages, so that file and page fit into one number. */
const pagesPerFileMax = 2 ** 24

/** A decoded value may take this part of the cache, so that those of many blocks fit beside each other. */
const decodedShareMax = 1 / 16

/** The parts of the budget that are for reading chunks, and for symbols. */
const buffersShare = 1 / 4
const symbolsShare = 1 / 4
/** The least that remains for pages, however small the budget is. */
const pagesBytesMin = 4 * pageBytes
/** The constructor of `PageCache` gives each part its real budget. */
const initialBudgetBytes = 0

interface Entry {
  readonly value: unknown
  readonly sizeBytes: number
  /** Whether the entry was read since it joined the end of the queue. */
  used: boolean
}

export class PageCache {
  /** Buffers for reading chunks, which bypass the cached pages. */
  readonly buffers = new ReadBuffers(initialBudgetBytes)
  /** The label names and values of the blocks' indexes. */
  readonly symbols = new SymbolCache(initialBudgetBytes)
  /** Samples that stand in for whole chunks in queries with long windows. */
  readonly summaries = new SummaryCache(initialBudgetBytes)
  /** For pages and decoded values, and for summaries, which may take half of it. */
  #budgetBytes = 0
  /** Pages have numbers as keys, and decoded values strings. The order of insertion is the queue for eviction. */
  readonly #entries = new Map<number | string, Entry>()
  /** The memory of `#entries`. */
  #bytes = 0
  #nextFileId = 0

  constructor(budgetBytes: number) {
    this.resize(budgetBytes)
  }

  /** Sets the limit of all parts together, and drops what exceeds it. Running reads keep what they refer to. */
  resize(budgetBytes: number): void {
    this.buffers.resize(budgetBytes * buffersShare)
    this.symbols.resize(Math.max(budgetBytes * symbolsShare, pageBytes))
    this.#budgetBytes = Math.max(budgetBytes * (1 - buffersShare - symbolsShare), pagesBytesMin)
    this.summaries.resize(this.#budgetBytes / 2)
    this.#evict()
  }

  /** The limit for pages, decoded values and summaries; the other parts have their own. */
  get budgetBytes(): number {
    return this.#budgetBytes
  }

  /** The memory of all parts together. */
  get bytes(): number {
    return this.#bytes + this.summaries.bytes + this.symbols.bytes + this.buffers.bytes
  }

  /** The memory of only the pages and decoded values. */
  get residentBytes(): number {
    return this.#bytes
  }

  /** Returns an id for a new file. */
  nextFile(): number {
    return this.#nextFileId++
  }

  page(file: PagedFile, index: number): Uint8Array {
    const key = file.id * pagesPerFileMax + index
    const cached = this.#find(key)
    if (cached !== undefined) return cached as Uint8Array
    const offset = index * pageBytes
    const bytes = file.readDirect(offset, Math.min(pageBytes, file.size - offset))
    this.#add(key, bytes, bytes.length)
    return bytes
  }

  /** See `PagedFile.decoded`. */
  decoded<T>(file: PagedFile, name: string, sizeBytes: number, decode: () => T): T | null {
    if (sizeBytes > this.budgetBytes * decodedShareMax) return null
    const key = `${file.id} ${name}`
    const cached = this.#find(key)
    if (cached !== undefined) return cached as T
    const value = decode()
    this.#add(key, value, sizeBytes)
    return value
  }

  /** Drops the pages of a closed file, and the decoded values with these names. */
  drop(file: PagedFile, names: Iterable<string>): void {
    const firstPageKey = file.id * pagesPerFileMax
    const count = Math.ceil(file.size / pageBytes)
    for (let index = 0; index < count; index++) this.#remove(firstPageKey + index)
    for (const name of names) this.#remove(`${file.id} ${name}`)
    this.buffers.drop(file)
  }

  /** Drops all pages, decoded values and symbols. Summaries stay, because they take long to make again. */
  clear(): void {
    this.#entries.clear()
    this.#bytes = 0
    this.symbols.clear()
  }

  #find(key: number | string): unknown {
    const entry = this.#entries.get(key)
    if (entry !== undefined) entry.used = true
    return entry?.value
  }

  #add(key: number | string, value: unknown, sizeBytes: number): void {
    this.#entries.set(key, { value, sizeBytes, used: false })
    this.#bytes += sizeBytes
    this.#evict()
  }

  #evict(): void {
    while (this.#bytes + this.summaries.bytes > this.budgetBytes && this.#entries.size > 1) {
      const [oldestKey, entry] = this.#entries.entries().next().value!
      this.#entries.delete(oldestKey)
      if (entry.used) {
        entry.used = false
        this.#entries.set(oldestKey, entry)
      } else this.#bytes -= entry.sizeBytes
    }
  }

  #remove(key: number | string): void {
    this.#bytes -= this.#entries.get(key)?.sizeBytes ?? 0
    this.#entries.delete(key)
  }
}

/** Opens files for reading: on a disk, or among the parts of a bucket that were fetched. */
export interface PagedFiles {
  stat(path: string): Readonly<{ sizeBytes: number }>
  open(path: string, mode: 'read'): Pick<DiskFile, 'read' | 'close'>
}

/** A file that is read at random and never changes. It is opened when it is first read. */
export class PagedFile {
  readonly path: string
  readonly id: number
  readonly size: number
  readonly #disk: PagedFiles
  readonly cache: PageCache
  /** The cached symbols of an index file, by reference. Only `cache.symbols` changes them. */
  readonly symbols = new Map<number, string>()
  readonly #decodedNames = new Set<string>()
  #file: ReturnType<PagedFiles['open']> | null = null

  constructor(disk: PagedFiles, cache: PageCache, path: string) {
    this.path = path
    this.size = disk.stat(path).sizeBytes
    this.id = cache.nextFile()
    this.#disk = disk
    this.cache = cache
    assert(this.size <= pagesPerFileMax * pageBytes, 'file is too large for the page cache')
  }

  /**
   * Bytes from `offset` on, as a view that must not be changed and stays valid. Throws STORAGE_CORRUPT if the file is
   * shorter.
   */
  read(offset: number, length: number): Uint8Array {
    this.need(offset, length)
    const index = Math.floor(offset / pageBytes)
    const start = offset - index * pageBytes
    if (start + length <= pageBytes) return this.cache.page(this, index).subarray(start, start + length)
    if (length > directReadBytes) return this.readDirect(offset, length)

    // The bytes span several pages, so they are copied
    const out = new Uint8Array(length)
    let copiedBytes = 0
    for (let page = index; copiedBytes < length; page++) {
      const from = page === index ? start : 0
      const part = this.cache.page(this, page).subarray(from, from + length - copiedBytes)
      out.set(part, copiedBytes)
      copiedBytes += part.length
    }
    return out
  }

  /** Like `read`, but sets a cursor to the bytes. Within a page, that allocates nothing. */
  seek(cursor: Cursor, offset: number, length: number): Cursor {
    this.need(offset, length)
    const index = Math.floor(offset / pageBytes)
    // `| 0` lets V8 store the cursor's positions as small integers
    const start = (offset - index * pageBytes) | 0
    if (start + length > pageBytes) cursor.reset(this.read(offset, length), this.path, offset)
    else {
      cursor.reset(this.cache.page(this, index), this.path, offset - start)
      cursor.at = start
      cursor.end = (start + length) | 0
    }
    return cursor
  }

  /** Like `read`, but into new memory, without the cache. */
  readDirect(offset: number, length: number): Uint8Array {
    this.need(offset, length)
    const out = new Uint8Array(length)
    this.readInto(out, offset)
    return out
  }

  /** Fills `into`, without the cache. Throws STORAGE_CORRUPT if the file is shorter. */
  readInto(into: Uint8Array, offset: number): void {
    const bytesRead = this.hold().read(into, offset)
    if (bytesRead < into.length)
      throw corrupt(this.path, offset, `${into.length} bytes wanted, the file ends after ${bytesRead}`)
  }

  /**
   * A value that is decoded from the file, and cached under a name. It must not be changed.
   * @param sizeBytes an estimate of its memory. If it is too large for the cache, nothing is decoded, and the result is
   * null.
   */
  decoded<T>(name: string, sizeBytes: number, decode: () => T): T | null {
    this.#decodedNames.add(name)
    return this.cache.decoded(this, name, sizeBytes, decode)
  }

  /** Opens the file, so that it can be read even after it is removed. */
  hold(): Pick<DiskFile, 'read'> {
    this.#file ??= this.#disk.open(this.path, 'read')
    return this.#file
  }

  /** Throws STORAGE_CORRUPT unless the file has these bytes. */
  need(offset: number, length: number): void {
    if (offset < 0 || length < 0 || offset + length > this.size) {
      throw corrupt(this.path, offset, `${length} bytes wanted, the file has ${this.size}`)
    }
  }

  close(): void {
    this.cache.drop(this, this.#decodedNames)
    this.cache.symbols.drop(this.symbols)
    this.#decodedNames.clear()
    this.#file?.close()
    this.#file = null
  }
}
