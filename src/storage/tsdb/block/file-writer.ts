// Writes a file from start to end through one buffer, and computes the CRC32C of its current section.
// Numbers are big-endian, as in all block files.
import { viewOf } from '../../../core/base/byte-ranges.ts'
import { crc32c } from '../../../core/base/crc32c.ts'
import type { Steps } from '../../../core/base/steps.ts'
import type { Disk, DiskFile } from '../../../core/ports/disk.ts'

/** The buffer starts small, because most blocks have small files. */
const initialBufferBytes = 16 << 10
const bufferGrowthFactor = 4
const bufferBytesMax = 256 << 10

export class FileWriter {
  readonly path: string
  readonly #file: DiskFile
  #buffer = new Uint8Array(initialBufferBytes)
  #view = viewOf(this.#buffer)
  #bufferedBytes = 0
  #flushedBytes = 0
  #crc = 0
  /** `#crc` covers the buffer up to this index. It is updated late, which costs less than at each write. */
  #crcEnd = 0

  constructor(disk: Disk, path: string) {
    this.path = path
    this.#file = disk.open(path, 'create')
  }

  get position(): number {
    return this.#flushedBytes + this.#bufferedBytes
  }

  startCrc(): void {
    this.#crc = 0
    this.#crcEnd = this.#bufferedBytes
  }

  /** Writes the CRC of all bytes since `startCrc`. */
  putCrc(): void {
    this.#updateCrc()
    this.u32(this.#crc)
  }

  #updateCrc(): void {
    this.#crc = crc32c(this.#view, this.#crcEnd, this.#bufferedBytes, this.#crc)
    this.#crcEnd = this.#bufferedBytes
  }

  raw(bytes: Uint8Array): void {
    if (bytes.length > bufferBytesMax) {
      this.flush()
      this.#crc = crc32c(bytes, 0, bytes.length, this.#crc)
      this.#file.write(bytes, this.#flushedBytes)
      this.#flushedBytes += bytes.length
      return
    }
    this.#reserve(bytes.length)
    this.#buffer.set(bytes, this.#bufferedBytes)
    this.#bufferedBytes += bytes.length
  }

  #reserve(length: number): void {
    if (this.#bufferedBytes + length > bufferBytesMax) this.flush()
    const neededBytes = this.#bufferedBytes + length
    if (neededBytes > this.#buffer.length) {
      const wantedBytes = Math.max(neededBytes, this.#buffer.length * bufferGrowthFactor)
      const larger = new Uint8Array(Math.min(bufferBytesMax, wantedBytes))
      larger.set(this.#buffer.subarray(0, this.#bufferedBytes))
      this.#buffer = larger
      this.#view = viewOf(larger)
    }
  }

  u8(value: number): void {
    this.#reserve(1)
    this.#buffer[this.#bufferedBytes++] = value
  }

  u32(value: number): void {
    this.#reserve(4)
    this.#view.setUint32(this.#bufferedBytes, value)
    this.#bufferedBytes += 4
  }

  /** For numbers below 2^32. */
  uvarint(value: number): void {
    let remaining = value
    for (; remaining >= 0x80; remaining >>>= 7) this.u8(remaining | 0x80)
    this.u8(remaining)
  }

  /** Writes zeros up to the next multiple of `size`. */
  align(size: number): void {
    const paddingBytes = (size - (this.position % size)) % size
    for (let i = 0; i < paddingBytes; i++) this.u8(0)
  }

  /** Overwrites bytes that were written earlier. */
  patch(bytes: Uint8Array, position: number): void {
    this.flush()
    this.#file.write(bytes, position)
  }

  flush(): void {
    if (this.#bufferedBytes === 0) return
    this.#file.write(this.#buffer.subarray(0, this.#bufferedBytes), this.#flushedBytes)
    this.#updateCrc()
    this.#flushedBytes += this.#bufferedBytes
    this.#bufferedBytes = 0
    this.#crcEnd = 0
  }

  /** Makes everything durable and closes the file. */
  *finish(): Steps {
    this.flush()
    // Whoever runs these steps may await the sync in the background. If it does not, the sync blocks here
    const wasSyncAwaited = yield () => this.#file.sync()
    if (wasSyncAwaited !== true) this.#file.syncNow()
    this.#file.close()
  }

  abort(): void {
    this.#file.close()
  }
}
