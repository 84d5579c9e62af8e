// Reusable memory for the bodies of responses. A response is written into it and parsed; then the next response uses
// the same memory.
//
//   BodyBuffer (one request) ──reserve──▶ takes a free piece of BodyMemory, or creates one ──free──▶ the piece is free again
//
// A buffer has memory only from its first byte until `free`, so a thousand requests that wait for slow servers need no
// memory.
import { threadCaches } from '../base/memory/thread-caches.ts'
import { freeColumn } from '../base/short-lived-columns.ts'

const nothing = new Uint8Array(0)
const acceptsAll = (): boolean => true

/** The number of free pieces that are kept. */
const sparesMax = 8
/** A larger piece is freed, not kept. */
const spareBytesMax = 32 << 20
/** The total size of the free pieces. */
const allSparesBytesMax = 64 << 20
/** After this number of bodies, pieces that none of them needed are dropped. */
const roundBodies = 64
/** The upper bound of `usualBytes`. */
const usualBytesMax = 1 << 20

/** The memory for all bodies of a thread. */
export class BodyMemory {
  #spares: Uint8Array<ArrayBuffer>[] = []
  /** The total size of `#spares`. */
  #held = 0
  /** The number of pieces given back in this round, which ends after `roundBodies`. */
  #bodies = 0
  /** Size of the largest body in this round of bodies, and in the previous one. */
  #largest = 0
  #largestBefore = 0

  readonly #ownMax: number | undefined

  /** @param spareBytes a lower limit for the size of all free pieces. Default: that of the thread. */
  constructor(spareBytes?: number) {
    this.#ownMax = spareBytes
  }

  get #heldMax(): number {
    return Math.min(this.#ownMax ?? threadCaches.spareBytesMax, allSparesBytesMax)
  }

  /** A buffer without memory. */
  buffer(): BodyBuffer {
    return new BodyBuffer(this)
  }

  /** Size of all free pieces. */
  get spareBytes(): number {
    return this.#held
  }

  /** Initial size for a body of unknown length: that of the largest recent body. */
  get usualBytes(): number {
    return Math.min(Math.max(this.#largest, this.#largestBefore), usualBytesMax)
  }

  /** The smallest free piece of at least this size, or a new one. Its contents are undefined. */
  take(bytes: number): Uint8Array<ArrayBuffer> {
    let best = -1
    for (let i = 0; i < this.#spares.length; i++) {
      const length = this.#spares[i]!.length
      if (length >= bytes && (best < 0 || length < this.#spares[best]!.length)) best = i
    }
    return best >= 0 ? this.#remove(best) : new Uint8Array(bytes)
  }

  /**
   * Takes a piece back for reuse.
   * @param used number of bytes that the body needed.
   */
  give(piece: Uint8Array<ArrayBuffer>, used: number): void {
    this.#largest = Math.max(this.#largest, used)
    if (++this.#bodies >= roundBodies) {
      // At the end of a round, drops the pieces of more than four times its largest body
      const needed = Math.max(this.#largest, 4096) * 4
      this.#largestBefore = this.#largest
      this.#bodies = this.#largest = 0
      for (let i = this.#spares.length - 1; i >= 0; i--) if (this.#spares[i]!.length > needed) this.#remove(i)
      if (piece.length > needed) return
    }
    if (piece.length === 0) return
    if (piece.length > Math.min(spareBytesMax, this.#heldMax)) return freeColumn(piece)
    this.#spares.push(piece)
    this.#held += piece.length
    while (this.#spares.length > sparesMax || this.#held > this.#heldMax) this.#remove(this.#smallest())
  }

  #smallest(): number {
    let found = 0
    for (let i = 1; i < this.#spares.length; i++) if (this.#spares[i]!.length < this.#spares[found]!.length) found = i
    return found
  }

  #remove(i: number): Uint8Array<ArrayBuffer> {
    const [piece] = this.#spares.splice(i, 1)
    this.#held -= piece!.length
    return piece!
  }
}

/** A growing list of bytes. Uses a BodyMemory, or has memory of its own. */
export class BodyBuffer {
  readonly #memory: BodyMemory | null
  /** The memory. Only the first `length` bytes are valid. Replaced when the buffer grows. */
  bytes: Uint8Array<ArrayBuffer> = nothing
  length = 0
  /** Called with the size so far as the body arrives, compressed or not. False fails the request with TOO_LARGE. */
  accepts: (bytes: number) => boolean = acceptsAll
  /** If true, a compressed body is stored as it was sent, so that the buffer's owner can decompress it in pieces. */
  readonly takesCompressed: boolean = false

  constructor(memory: BodyMemory | null = null) {
    this.#memory = memory
  }

  /**
   * Makes room for this number of bytes in total. The first time, exactly this size is used; later, the size is at
   * least doubled.
   */
  reserve(bytes: number): void {
    const before = this.bytes
    if (bytes <= before.length) return
    const wanted = before.length === 0 ? bytes : Math.max(bytes, before.length * 2)
    if (this.#memory === null) this.bytes = new Uint8Array(wanted)
    else this.bytes = this.#memory.take(pieceBytes(wanted))
    if (this.length > 0) this.bytes.set(before.subarray(0, this.length))
    if (before.length > 0) this.#memory?.give(before, this.length)
  }

  /** Appends source[from, to). */
  append(source: Uint8Array, from: number, to: number): void {
    const length = this.length + to - from
    if (length > this.bytes.length)
      this.reserve(this.bytes.length > 0 ? length : Math.max(length, this.#memory?.usualBytes ?? 4096))
    this.bytes.set(from === 0 && to === source.length ? source : source.subarray(from, to), this.length)
    this.length = length
  }

  clear(): void {
    this.length = 0
  }

  /** The content, as a view that is valid until the buffer is used again or freed. */
  view(): Uint8Array<ArrayBuffer> {
    return this.bytes.subarray(0, this.length)
  }

  /** Returns the memory. The buffer is then empty, and can be used again. */
  free(): void {
    const { bytes, length } = this
    this.bytes = nothing
    this.length = 0
    if (bytes.length > 0) this.#memory?.give(bytes, length)
  }
}

/**
 * Sizes are rounded up in steps of a quarter, so that a slightly larger body still fits into the piece of the previous
 * one.
 */
function pieceBytes(bytes: number): number {
  let step = 4096
  while (step * 8 < bytes) step *= 2
  return Math.ceil(bytes / step) * step
}

/**
 * Passes bytes on as they arrive without storing them, for responses that take minutes.
 * The bytes are valid only during the call, which must not throw.
 */
export class BodyStream extends BodyBuffer {
  readonly #take: (bytes: Uint8Array) => void
  constructor(take: (bytes: Uint8Array) => void) {
    super()
    this.#take = take
  }
  override reserve(): void {}
  override append(source: Uint8Array, from: number, to: number): void {
    if (to > from) this.#take(source.subarray(from, to))
  }
}
