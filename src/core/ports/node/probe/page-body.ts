// Takes the body of a probed page as it arrives: counts it, decompresses it for a reader, and stops at a limit.
import type { Transform } from 'node:stream'
import { createBrotliDecompress, createGunzip, createInflate, createInflateRaw, createZstdDecompress } from 'node:zlib'
import { BodyBuffer } from '../../body-buffer.ts'
import type { PageRequest } from '../../prober.ts'

/** By Content-Encoding. Probes ask for none of them, but some servers only have compressed files. */
const decompressors = new Map<string, (firstByte: number) => Transform>([
  ['gzip', () => createGunzip()],
  ['x-gzip', () => createGunzip()],
  // Some servers leave out the header of zlib, which has the method 8 in its first four bits
  ['deflate', (firstByte) => ((firstByte & 0x0f) === 8 ? createInflate() : createInflateRaw())],
  ['br', () => createBrotliDecompress()],
  ['zstd', () => createZstdDecompress()],
])

export class PageBody extends BodyBuffer {
  override readonly takesCompressed = true
  override readonly skipsInvalidHeaders = true
  override accepts = (): boolean => !this.hasStopped
  /** After decompression. */
  readBytes = 0
  #wireBytes = 0
  #bytesMax = Infinity
  #reader: PageRequest['readBody'] = null
  #contentType = ''
  #encoding = ''
  #decompressor: Transform | null = null
  /** What has arrived while the decompressor is busy. A write for each chunk would queue millions of tiny ones. */
  readonly #waiting = new BodyBuffer()
  /** Resolves when the decompressor has closed. */
  #decompressed: Promise<void> = Promise.resolve()
  #error: Error | null = null

  /** To be called before the first byte. Without a reader, nothing is decompressed. */
  open(headers: Readonly<Record<string, string>>, bytesMax: number, reader: PageRequest['readBody']): void {
    this.#bytesMax = bytesMax
    this.#reader = reader
    this.#contentType = headers['content-type'] ?? ''
    if (reader !== null) this.#encoding = headers['content-encoding']?.toLowerCase() ?? ''
  }

  /** Whether the limit has been exceeded, or the body cannot be decompressed. */
  get hasStopped(): boolean {
    return this.#isOverLimit || this.#error !== null
  }

  get #isOverLimit(): boolean {
    return Math.max(this.#wireBytes, this.readBytes) > this.#bytesMax
  }

  override reserve(): void {}

  override append(source: Uint8Array, from: number, to: number): void {
    if (from === to || this.hasStopped) return
    const bytes = source.subarray(from, to)
    this.#wireBytes += bytes.length
    this.#decompressor ??= this.#startDecompressor(bytes[0]!)
    if (this.#decompressor === null) return this.#read(bytes)

    this.#waiting.append(source, from, to)
    this.#writeIfIdle(this.#decompressor)
  }

  /** Resolves when the reader has had all that has arrived. Rejects if that cannot be decompressed. */
  async end(): Promise<void> {
    this.#decompressor?.end(this.#takeWaiting())
    await this.#decompressed
    // Compressed data that was cut off at the limit is bound to be incomplete
    if (this.#error !== null && !this.#isOverLimit) throw this.#error
  }

  close(): void {
    this.#decompressor?.destroy()
  }

  #startDecompressor(firstByte: number): Transform | null {
    const decompressor = decompressors.get(this.#encoding)?.(firstByte)
    if (decompressor === undefined) return null

    this.#decompressed = new Promise((resolve) => decompressor.on('close', resolve).on('end', resolve))
    decompressor.on('error', ({ message }) => (this.#error = new Error(`${this.#encoding}: ${message}`)))
    return decompressor.on('data', (bytes: Buffer) => {
      this.#read(bytes)
      if (this.readBytes > this.#bytesMax) decompressor.destroy()
    })
  }

  #writeIfIdle(decompressor: Transform): void {
    if (decompressor.writableLength > 0 || this.#waiting.length === 0) return
    decompressor.write(this.#takeWaiting(), () => this.#writeIfIdle(decompressor))
  }

  /** The bytes stay valid, because the buffer takes new memory for the next ones. */
  #takeWaiting(): Uint8Array {
    const bytes = this.#waiting.view()
    this.#waiting.free()
    return bytes
  }

  #read(bytes: Uint8Array): void {
    const roomBytes = this.#bytesMax - this.readBytes
    this.readBytes += bytes.length
    if (roomBytes > 0) this.#reader?.(bytes.subarray(0, roomBytes), this.#contentType)
  }
}
