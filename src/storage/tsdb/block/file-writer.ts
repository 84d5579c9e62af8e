// Writes a file from start to end through one buffer, and computes the CRC32C of its current section.
// Numbers are big-endian, as in all block files.
import { viewOf } from '../../../core/base/byte-ranges.ts'
import { crc32c, crc32cOfView } from '../../../core/base/crc32c.ts'
import type { Steps } from '../../../core/base/steps.ts'
import type { Disk, DiskFile } from '../../../core/ports/disk.ts'

/** The buffer starts smaller and grows to this size, because most blocks have small files. */
const bufferBytes = 256 << 10

export class FileWriter {
  readonly path: string
  readonly #file: DiskFile
  #buffer = new Uint8Array(16 << 10)
  #view = viewOf(this.#buffer)
  /** Bytes in the buffer. */
  #used = 0
  /** Bytes that have been written to the file. */
  #flushed = 0
  #crc = 0
  /** `#crc` lacks the bytes of the buffer from here on. One pass over them costs less than one for each write. */
  #crcEnd = 0
  constructor(disk: Disk, path: string) {
    this.path = path
    this.#file = disk.open(path, 'create')
  }
  get position(): number {
    return this.#flushed + this.#used
  }
  startCrc(): void {
    this.#crc = 0
    this.#crcEnd = this.#used
  }
  /** Writes the CRC of all bytes since `startCrc`. */
  putCrc(): void {
    this.#updateCrc()
    this.u32(this.#crc)
  }
  #updateCrc(): void {
    this.#crc = crc32cOfView(this.#view, this.#crcEnd, this.#used, this.#crc)
    this.#crcEnd = this.#used
  }
  raw(bytes: Uint8Array): void {
    if (bytes.length > bufferBytes) {
      this.flush()
      this.#crc = crc32c(bytes, 0, bytes.length, this.#crc)
      this.#file.write(bytes, this.#flushed)
      this.#flushed += bytes.length
      return
    }
    this.#reserve(bytes.length)
    this.#buffer.set(bytes, this.#used)
    this.#used += bytes.length
  }
  #reserve(length: number): void {
    if (this.#used + length > bufferBytes) this.flush()
    const need = this.#used + length
    if (need > this.#buffer.length) {
      const larger = new Uint8Array(Math.min(bufferBytes, Math.max(need, this.#buffer.length * 4)))
      larger.set(this.#buffer.subarray(0, this.#used))
      this.#buffer = larger
      this.#view = viewOf(larger)
    }
  }
  u8(value: number): void {
    this.#reserve(1)
    this.#buffer[this.#used++] = value
  }
  u32(value: number): void {
    this.#reserve(4)
    this.#view.setUint32(this.#used, value)
    this.#used += 4
  }
  /** For numbers below 2^32. */
  uvarint(value: number): void {
    let rest = value
    for (; rest >= 0x80; rest >>>= 7) this.u8(rest | 0x80)
    this.u8(rest)
  }
  /** Writes zeros up to the next multiple of `size`. */
  align(size: number): void {
    for (let left = (size - (this.position % size)) % size; left > 0; left--) this.u8(0)
  }
  /** Overwrites bytes that were written earlier. */
  patch(bytes: Uint8Array, position: number): void {
    this.flush()
    this.#file.write(bytes, position)
  }
  flush(): void {
    if (this.#used === 0) return
    this.#file.write(this.#buffer.subarray(0, this.#used), this.#flushed)
    this.#updateCrc()
    this.#flushed += this.#used
    this.#used = this.#crcEnd = 0
  }
  /** Makes everything durable and closes the file. */
  *finish(): Steps {
    this.flush()
    // The caller may run the asynchronous sync, and then passes in true. Otherwise the file is synced here
    const waited = yield () => this.#file.sync()
    if (waited !== true) this.#file.syncNow()
    this.#file.close()
  }
  abort(): void {
    this.#file.close()
  }
}
