// Temporary storage of the index writer. Pages stay in memory up to a limit, and all further ones go to a file.
import { assert } from '../../../core/base/assert.ts'
import { ByteWriter } from '../../../core/base/bytes.ts'
import type { Disk, DiskFile } from '../../../core/ports/disk.ts'

const pageBytes = 16 << 10

/** The bytes themselves, or where they are in the file. */
type Page = Uint8Array | Readonly<{ position: number; length: number }>

export class Spill {
  readonly #disk: Disk
  readonly #path: string
  #memoryLeft: number
  #file: DiskFile | null = null
  #size = 0

  constructor(disk: Disk, path: string, memoryBytes: number) {
    this.#disk = disk
    this.#path = path
    this.#memoryLeft = memoryBytes
  }

  /** Stores a copy of the bytes, and returns the handle that `get` takes. */
  put(bytes: Uint8Array): Page {
    this.#memoryLeft -= bytes.length
    if (this.#memoryLeft >= 0) return bytes.slice()

    const page = { position: this.#size, length: bytes.length }
    this.#file ??= this.#disk.open(this.#path, 'create')
    this.#file.write(bytes, page.position)
    this.#size += bytes.length
    return page
  }

  get(page: Page): Uint8Array {
    if (page instanceof Uint8Array) return page
    const bytes = new Uint8Array(page.length)
    const bytesRead = this.#file!.read(bytes, page.position)
    assert(bytesRead === page.length, 'spill file is shorter than written')
    return bytes
  }

  remove(): void {
    this.#file?.close()
    this.#file = null
    this.#disk.remove(this.#path)
  }
}

/** A list of encoded entries, in pages of whole entries. To add one, write it to `buffer` and call `endEntry`. */
export class SpilledList {
  readonly buffer = new ByteWriter()
  count = 0
  /** The number of the first entry of each page. The last page is `buffer`. */
  readonly pageStarts = [0]
  readonly #spill: Spill
  readonly #pages: Page[] = []

  constructor(spill: Spill) {
    this.#spill = spill
  }

  endEntry(): void {
    this.count++
    if (this.buffer.length < pageBytes) return
    this.#pages.push(this.#spill.put(this.buffer.written()))
    this.pageStarts.push(this.count)
    this.buffer.length = 0
  }

  page(index: number): Uint8Array {
    return index < this.#pages.length ? this.#spill.get(this.#pages[index]!) : this.buffer.written()
  }

  *pages(): Generator<Uint8Array> {
    for (let index = 0; index < this.pageStarts.length; index++) yield this.page(index)
  }
}
