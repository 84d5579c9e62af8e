// Reusable buffers for reading chunks. Chunks are not cached: a long query reads more of them than any cache holds, and
// the operating system caches the files anyway. A file keeps its buffer for a while, because a query reads several
// blocks in turn, and the chunks of the next series usually follow those of the last one.
import { lookAheadBytes } from '../chunks/xor.ts'

/** The size up to which a buffer grows. It exceeds this only for one larger chunk, until the next read. */
export const bufferBytes = 64 << 10

type File = Readonly<{ readInto(into: Uint8Array, offset: number): void }>

/**
 * Holds the bytes [start, end) of a file at the beginning of `bytes`. At least `lookAheadBytes` of padding follow,
 * which the XOR decoder may read.
 */
export class ReadBuffer {
  file: File | null = null
  start = 0
  end = 0
  bytes = new Uint8Array(0)
  view = new DataView(this.bytes.buffer)
  /** To be set by a reader that keeps views of `bytes`. The next read then uses new memory. */
  isShared = false

  has(file: File, offset: number, length: number): boolean {
    return this.file === file && offset >= this.start && offset + length <= this.end
  }

  fill(file: File, offset: number, length: number): void {
    const oldCapacity = this.bytes.length - lookAheadBytes
    const isTooSmall = oldCapacity < length
    const isOversized = oldCapacity > bufferBytes
    if (this.isShared || isTooSmall || isOversized) {
      // A buffer gets spare room for longer reads, unless it replaces memory that a reader has kept
      const capacity = this.isShared ? length : Math.max(length, Math.min(bufferBytes, length * 2))
      this.bytes = new Uint8Array(capacity + lookAheadBytes)
      this.view = new DataView(this.bytes.buffer)
      this.isShared = false
    }

    this.file = null // in case the read fails
    file.readInto(this.bytes.subarray(0, length), offset)
    this.file = file
    this.start = offset
    this.end = offset + length
  }

  /** Gives up the memory, which a reader that still refers to this buffer would otherwise keep. */
  free(): void {
    this.file = null
    this.bytes = new Uint8Array(0)
    this.view = new DataView(this.bytes.buffer)
  }
}

export class ReadBuffers {
  readonly #buffers = new Map<File, ReadBuffer>()
  #countMax = 1

  constructor(budgetBytes: number) {
    this.resize(budgetBytes)
  }

  get bytes(): number {
    let bytes = 0
    for (const buffer of this.#buffers.values()) bytes += buffer.bytes.length
    return bytes
  }

  resize(budgetBytes: number): void {
    this.#countMax = Math.max(1, Math.floor(budgetBytes / bufferBytes))
    for (const file of this.#buffers.keys()) if (this.#buffers.size > this.#countMax) this.drop(file)
  }

  /**
   * The buffer of a file. A file without one gets a new buffer or, at the limit, takes over the oldest one.
   */
  of(file: File): ReadBuffer {
    const buffers = this.#buffers
    let buffer = buffers.get(file)
    if (buffer !== undefined) return buffer
    if (buffers.size < this.#countMax) buffer = new ReadBuffer()
    else {
      const [oldestFile, oldestBuffer] = buffers.entries().next().value!
      buffers.delete(oldestFile)
      buffer = oldestBuffer
    }
    buffers.set(file, buffer)
    return buffer
  }

  /** Frees the buffer of a file. */
  drop(file: File): void {
    this.#buffers.get(file)?.free()
    this.#buffers.delete(file)
  }
}
