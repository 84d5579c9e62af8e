// Writes a file from start to end through one buffer, and computes the CRC32C of its current section.
// Numbers are big-endian, as in all block files.
import { crc32c } from '../../base/crc32c.ts'
import type { Steps } from '../../base/steps.ts'
import type { Disk, DiskFile } from '../../ports/disk.ts'

/** The buffer starts smaller and grows to this size, because most blocks have small files. */
const bufferBytes = 1 << 20

export class FileWriter {
  readonly path: string
  readonly #file: DiskFile
  #buffer = new Uint8Array(16 << 10)
  #used = 0
  #flushed = 0
  #crc = 0
  constructor(disk: Disk, path: string) {
    this.path = path
    this.#file = disk.open(path, 'create')
  }
  get position(): number {
    return this.#flushed + this.#used
  }
  startCrc(): void {
    this.#crc = 0
  }
  /** Writes the CRC of all bytes since `startCrc`. */
  putCrc(): void {
    this.u32(this.#crc)
  }
  raw(bytes: Uint8Array): void {
    this.#crc = crc32c(bytes, 0, bytes.length, this.#crc)
    if (bytes.length > bufferBytes) {
      this.flush()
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
    }
  }
  u8(value: number): void {
    this.#reserve(1)
    this.#buffer[this.#used++] = value
    this.#crc = crc32c(this.#buffer, this.#used - 1, this.#used, this.#crc)
  }
  u32(value: number): void {
    for (let shift = 24; shift >= 0; shift -= 8) this.u8(value >>> shift)
  }
  /** Writes the first `count` numbers. */
  words(values: Uint32Array, count: number): void {
    for (let i = 0; i < count;) {
      let at = 0
      for (const end = Math.min(count, i + wordsAtOnce); i < end; i++) {
        const value = values[i]!
        part[at++] = value >>> 24
        part[at++] = value >>> 16
        part[at++] = value >>> 8
        part[at++] = value
      }
      this.raw(at === part.length ? part : part.subarray(0, at))
    }
  }
  /** Writes zeros up to the next multiple of `size`. */
  align(size: number): void {
    const over = this.position % size
    if (over !== 0) this.raw(zeros.subarray(0, size - over))
  }
  /** Overwrites bytes that were written earlier. */
  patch(bytes: Uint8Array, position: number): void {
    this.flush()
    this.#file.write(bytes, position)
  }
  flush(): void {
    if (this.#used === 0) return
    this.#file.write(this.#buffer.subarray(0, this.#used), this.#flushed)
    this.#flushed += this.#used
    this.#used = 0
  }
  /** Makes everything durable and closes the file. */
  *finish(): Steps {
    this.flush()
    const waited = yield () => this.#file.sync()
    if (waited !== true) this.#file.syncNow()
    this.#file.close()
  }
  abort(): void {
    this.#file.close()
  }
}
const zeros = new Uint8Array(16)
const wordsAtOnce = 4096
const part = new Uint8Array(wordsAtOnce * 4)
