// Reusable memory for the bodies of responses. A response is written into it and parsed; then the next response uses
// the same memory.
//
// A `BodyBuffer` serves one request. It takes a piece (an array of bytes) from the thread's `BodyMemory`, and gives it
// back in `free`. The pieces that wait for the next request are the spares.
//
// A buffer has memory only from its first byte until `free`, so a thousand requests that wait for slow servers need no
// memory.
import { threadCaches } from '../base/memory/thread-caches.ts'
import { freeColumn } from '../base/short-lived-columns.ts'

const noMemory = new Uint8Array(0)
const acceptsAll = (): boolean => true

/** The number of free pieces that are kept. */
const sparesMax = 8
/** A larger piece is freed, not kept. */
const pieceBytesMax = 32 << 20
/** The total size of the free pieces. */
const allSparesBytesMax = 64 << 20
/** After this number of bodies, pieces that none of them needed are dropped. */
const bodiesPerRound = 64
/** The upper bound of `usualBytes`. */
const usualBytesMax = 1 << 20
const pieceBytesMin = 4096

/** The memory for all bodies of a thread. */
export class BodyMemory {
  #spares: Uint8Array<ArrayBuffer>[] = []
  /** The total size of `#spares`. */
  #spareBytes = 0
  /** The number of pieces given back in this round, which ends after `bodiesPerRound`. */
  #bodiesInRound = 0
  /** Size of the largest body in this round of bodies, and in the previous one. */
  #largestBytes = 0
  #previousLargestBytes = 0

  readonly #givenSpareBytesMax: number | undefined

  /** @param spareBytes a lower limit for the size of all free pieces. Default: that of the thread. */
  constructor(spareBytes?: number) {
    this.#givenSpareBytesMax = spareBytes
  }

  get #spareBytesMax(): number {
    return Math.min(this.#givenSpareBytesMax ?? threadCaches.spareBytesMax, allSparesBytesMax)
  }

  /** A buffer without memory. */
  buffer(): BodyBuffer {
    return new BodyBuffer(this)
  }

  /** Size of all free pieces. */
  get spareBytes(): number {
    return this.#spareBytes
  }

  /** Initial size for a body of unknown length: that of the largest recent body. */
  get usualBytes(): number {
    return Math.min(Math.max(this.#largestBytes, this.#previousLargestBytes), usualBytesMax)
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
   * @param usedBytes number of bytes that the body needed.
   */
  give(piece: Uint8Array<ArrayBuffer>, usedBytes: number): void {
    this.#largestBytes = Math.max(this.#largestBytes, usedBytes)
    this.#bodiesInRound++
    if (this.#bodiesInRound >= bodiesPerRound) {
      // At the end of a round, drops the pieces of more than four times its largest body
      const usefulBytesMax = Math.max(this.#largestBytes, pieceBytesMin) * 4
      this.#previousLargestBytes = this.#largestBytes
      this.#bodiesInRound = 0
      this.#largestBytes = 0
      for (let i = this.#spares.length - 1; i >= 0; i--) if (this.#spares[i]!.length > usefulBytesMax) this.#remove(i)
      if (piece.length > usefulBytesMax) return
    }

    if (piece.length === 0) return
    if (piece.length > Math.min(pieceBytesMax, this.#spareBytesMax)) return freeColumn(piece)
    this.#spares.push(piece)
    this.#spareBytes += piece.length
    while (this.#spares.length > sparesMax || this.#spareBytes > this.#spareBytesMax)
      this.#remove(this.#smallestIndex())
  }

  #smallestIndex(): number {
    let smallest = 0
    for (let i = 1; i < this.#spares.length; i++)
      if (this.#spares[i]!.length < this.#spares[smallest]!.length) smallest = i
    return smallest
  }

  #remove(i: number): Uint8Array<ArrayBuffer> {
    const [piece] = this.#spares.splice(i, 1)
    this.#spareBytes -= piece!.length
    return piece!
  }
}

/** The status line and headers of a response. Names are in lower case, and `valuesOf` has all values of a header. */
export type ResponseHead = Readonly<{
  status: number
  httpVersion: number
  headers: Readonly<Record<string, string>>
  valuesOf: (name: string) => readonly string[]
}>

/** A growing list of bytes. Uses a BodyMemory, or has memory of its own. */
export class BodyBuffer {
  readonly #memory: BodyMemory | null
  /** The memory. Only the first `length` bytes are valid. Replaced when the buffer grows. */
  bytes: Uint8Array<ArrayBuffer> = noMemory
  length = 0
  /** Called with the size so far as the body arrives, compressed or not. False fails the request with TOO_LARGE. */
  accepts: (bytes: number) => boolean = acceptsAll
  /** Called before the first byte of the body. */
  onHead: ((head: ResponseHead) => void) | null = null
  /** If true, a compressed body is stored as it was sent, so that the buffer's owner can decompress it in pieces. */
  readonly takesCompressed: boolean = false
  /** If true, an invalid header line is skipped as in browsers, unless it says where the body ends. */
  readonly skipsInvalidHeaders: boolean = false

  constructor(memory: BodyMemory | null = null) {
    this.#memory = memory
  }

  /**
   * Makes room for this number of bytes in total. The first time, exactly this size is used; later, the size is at
   * least doubled.
   */
  reserve(bytes: number): void {
    const oldPiece = this.bytes
    if (bytes <= oldPiece.length) return
    const wantedBytes = oldPiece.length === 0 ? bytes : Math.max(bytes, oldPiece.length * 2)
    if (this.#memory === null) this.bytes = new Uint8Array(wantedBytes)
    else this.bytes = this.#memory.take(roundUpPieceSize(wantedBytes))
    if (this.length > 0) this.bytes.set(oldPiece.subarray(0, this.length))
    if (oldPiece.length > 0) this.#memory?.give(oldPiece, this.length)
  }

  /** Appends source[from, to). */
  append(source: Uint8Array, from: number, to: number): void {
    const length = this.length + to - from
    if (length > this.bytes.length) {
      const isFirstPiece = this.bytes.length === 0
      this.reserve(isFirstPiece ? Math.max(length, this.#memory?.usualBytes ?? pieceBytesMin) : length)
    }
    const isWholeSource = from === 0 && to === source.length
    this.bytes.set(isWholeSource ? source : source.subarray(from, to), this.length)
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
    this.bytes = noMemory
    this.length = 0
    if (bytes.length > 0) this.#memory?.give(bytes, length)
  }
}

/**
 * Sizes are rounded up in steps of a quarter, so that a slightly larger body still fits into the piece of the previous
 * one.
 */
function roundUpPieceSize(bytes: number): number {
  let step = pieceBytesMin
  while (step * 8 < bytes) step *= 2
  return Math.ceil(bytes / step) * step
}

/**
 * Passes bytes on as they arrive without storing them, for responses that take minutes.
 * The bytes are valid only during the call, which must not throw.
 */
export class BodyStream extends BodyBuffer {
  readonly #onBytes: (bytes: Uint8Array) => void
  constructor(onBytes: (bytes: Uint8Array) => void) {
    super()
    this.#onBytes = onBytes
  }
  override reserve(): void {}
  override append(source: Uint8Array, from: number, to: number): void {
    if (to > from) this.#onBytes(source.subarray(from, to))
  }
}
