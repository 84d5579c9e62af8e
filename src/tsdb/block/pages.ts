// Reads block files at random through a page cache. All files share one limit in bytes, so memory is bounded whatever is queried.
// Pages are dropped by the second-chance rule:
// a page at the front of the queue that was used since it got there moves to the end once more.
import { assert } from '../../base/assert.ts'
import type { DiskFile } from '../../ports/disk.ts'
import { corrupt } from './corrupt.ts'

export const pageBytes = 32 << 10
/** Longer reads bypass the cache, because they would push out everything else. */
const directReadBytes = 8 * pageBytes
/** A file has at most this many pages, so that file and page fit into one number. */
const pagesPerFileMax = 2 ** 24

interface Page {
  readonly bytes: Uint8Array
  used: boolean
}

export class PageCache {
  readonly #budgetBytes: number
  readonly #pages = new Map<number, Page>()
  #bytes = 0
  #files = 0
  constructor(budgetBytes: number) {
    this.#budgetBytes = Math.max(budgetBytes, 4 * pageBytes)
  }
  get residentBytes(): number {
    return this.#bytes
  }
  nextFile(): number {
    return this.#files++
  }
  page(file: PagedFile, index: number): Uint8Array {
    const key = file.id * pagesPerFileMax + index
    const known = this.#pages.get(key)
    if (known !== undefined) {
      known.used = true
      return known.bytes
    }
    const bytes = file.readDirect(index * pageBytes, Math.min(pageBytes, file.size - index * pageBytes))
    this.#pages.set(key, { bytes, used: false })
    this.#bytes += bytes.length
    while (this.#bytes > this.#budgetBytes && this.#pages.size > 1) {
      const [oldest, page] = this.#pages.entries().next().value!
      this.#pages.delete(oldest)
      if (page.used) {
        page.used = false
        this.#pages.set(oldest, page)
      } else this.#bytes -= page.bytes.length
    }
    return bytes
  }
  /** Drops the pages of a closed file. */
  drop(file: PagedFile): void {
    const first = file.id * pagesPerFileMax
    const count = Math.ceil(file.size / pageBytes)
    for (let index = 0; index < count; index++) {
      const page = this.#pages.get(first + index)
      if (page === undefined) continue
      this.#bytes -= page.bytes.length
      this.#pages.delete(first + index)
    }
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
  readonly #cache: PageCache
  #file: ReturnType<PagedFiles['open']> | null = null
  constructor(disk: PagedFiles, cache: PageCache, path: string) {
    this.path = path
    this.size = disk.stat(path).sizeBytes
    this.id = cache.nextFile()
    this.#disk = disk
    this.#cache = cache
    assert(this.size <= pagesPerFileMax * pageBytes, 'file is too large for the page cache')
  }
  /** Bytes from `offset` on, as a view that must not be changed and stays valid. Throws STORAGE_CORRUPT if the file is shorter. */
  read(offset: number, length: number): Uint8Array {
    this.need(offset, length)
    const index = Math.floor(offset / pageBytes)
    const start = offset - index * pageBytes
    if (start + length <= pageBytes) return this.#cache.page(this, index).subarray(start, start + length)
    if (length > directReadBytes) return this.readDirect(offset, length)
    const out = new Uint8Array(length)
    let done = 0
    for (let page = index, from = start; done < length; page++, from = 0) {
      const part = this.#cache.page(this, page).subarray(from, from + length - done)
      out.set(part, done)
      done += part.length
    }
    return out
  }
  /** Like `read`, but returns fewer bytes at the end of the file. */
  readUpTo(offset: number, length: number): Uint8Array {
    return this.read(offset, Math.max(0, Math.min(length, this.size - offset)))
  }
  readDirect(offset: number, length: number): Uint8Array {
    this.need(offset, length)
    const out = new Uint8Array(length)
    const got = this.hold().read(out, offset)
    if (got < length) throw corrupt(this.path, offset, `${length} bytes wanted, the file ends after ${got}`)
    return out
  }
  /** Opens the file, so that it can be read even after it is removed. */
  hold(): Pick<DiskFile, 'read'> {
    return (this.#file ??= this.#disk.open(this.path, 'read'))
  }
  need(offset: number, length: number): void {
    if (offset < 0 || length < 0 || offset + length > this.size) {
      throw corrupt(this.path, offset, `${length} bytes wanted, the file has ${this.size}`)
    }
  }
  close(): void {
    this.#cache.drop(this)
    this.#file?.close()
    this.#file = null
  }
}
