// Limits the memory of the HTTP requests that are being served at one address. They share a `RequestPool`, in which
// each has a reservation (`RequestMemory`) that grows in two steps:
//
// 1. The body is reserved as it arrives. If there is no room, the request is refused at once.
// 2. The memory for parsing is reserved before the body is parsed. If there is no room, the request waits.
//
// Requests wait because Grafana, pushing jobs and senders of alerts do not retry. The memory that waiting requests
// already hold counts against a separate limit. Otherwise their bodies could fill the pool, and none could continue.
//
// The shares below are factors of the pool's limit.
import type { Cancellation } from '../../../core/base/cancel.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import { memoryExcess } from '../../../core/base/memory/client-memory.ts'
import type { TextCost } from '../../../core/base/memory/text-cost.ts'
import { plainError, type ApiResponse } from './envelope.ts'

type Timers = Readonly<{ after: (delayMs: number, task: () => void) => { cancel(): void } }>

/** Requests up to this size may exceed the limit by a quarter, so that large ones cannot keep alerts or queries out. */
export const smallBytesMax = 1 << 20
const smallShare = 1.25
/** For parsing, small requests get only half of the extra quarter. The rest is kept for bodies, which cannot wait. */
const smallParsingShare = 1.125
/**
 * The memory that waiting requests may hold, in total and each. A queue of very large requests would create garbage
 * faster than the allocator returns memory.
 */
const waitingShares = { total: 1 / 4, perRequest: 1 / 16 }
/** Shorter than the 30 seconds after which Grafana and remote write give up, so that they can show our error. */
const waitMsMax = 20_000
/**
 * A large body is refused while the bodies of other requests take more than this. Parsing needs several times a body's
 * size, so if bodies filled the pool, none of them could be parsed.
 */
const otherBodiesShare = 1 / 4
/** A reservation above this share, unless it is small, counts as garbage when it is released. */
const garbageShareMin = 1 / 64

/**
 * Refuses a request for lack of memory. On all routes, the status is 413 if the request can never fit, and 503 if other
 * requests hold the memory.
 */
export class MemoryRefusal extends PromhiveError {
  /** @param response the error in the route's own format, whose status is replaced. Default: plain text. */
  response(response = plainError(500, this.message)): ApiResponse {
    if (this.code === 'TOO_LARGE') return { ...response, status: 413 }
    return { ...response, status: 503, headers: { ...response.headers, 'Retry-After': '1' } }
  }
}

export class RequestPool {
  readonly bytesMax: number
  reservedBytes = 0
  /** The part of `reservedBytes` that is for bodies as they were sent. */
  bodyBytes = 0
  /** The memory that waiting requests hold. It is not included in `reservedBytes`. */
  #waitingBytes = 0
  /** For each waiting request in order, a function that lets it continue if it fits. */
  readonly #waiting = new Set<() => void>()
  readonly #clock: Timers | undefined
  readonly #collectGarbage: (() => void) | undefined
  /** Memory that was discarded since the last forced garbage collection. */
  #garbageBytes = 0

  /**
   * @param collectGarbage runs a full garbage collection.
   * @param clock without it, requests are refused instead of waiting.
   */
  constructor(bytesMax = Infinity, collectGarbage?: () => void, clock?: Timers) {
    this.#clock = clock
    this.bytesMax = bytesMax
    this.#collectGarbage = collectGarbage
  }

  /**
   * Adds `bytes` to a reservation of `heldBytes`, and returns whether there was room.
   * @param shareIfSmall the factor of the limit that applies if the reservation stays small
   */
  tryReserve(heldBytes: number, bytes: number, shareIfSmall: number): boolean {
    const staysSmall = heldBytes + bytes <= smallBytesMax
    const limitBytes = staysSmall ? this.bytesMax * shareIfSmall : this.bytesMax
    if (this.reservedBytes + bytes > limitBytes) return false
    this.reservedBytes += bytes
    return true
  }

  /**
   * Like `tryReserve`, but calls `onEnd` with the result later. Returns a function that ends the wait early.
   * Throws MemoryRefusal if there is no room to wait.
   */
  wait(heldBytes: number, bytes: number, onEnd: (isReserved: boolean) => void): () => void {
    const isTooLarge = heldBytes > Math.max(smallBytesMax, this.bytesMax * waitingShares.perRequest)
    const isQueueFull = this.#waitingBytes + heldBytes > this.bytesMax * waitingShares.total
    if (this.#clock === undefined || isTooLarge || isQueueFull) throw busyError(this)

    const end = ({ isReserved }: Readonly<{ isReserved: boolean }>): void => {
      if (!this.#waiting.delete(retry)) return
      timer.cancel()
      this.#waitingBytes -= heldBytes
      // The held bytes count as reserved again, until the request releases them. After a success, `retry` has added
      // them.
      if (!isReserved) this.reservedBytes += heldBytes
      onEnd(isReserved)
    }
    const retry = (): void => {
      // A waiting request has no reservation, so its held bytes are reserved together with the new ones
      if (this.tryReserve(0, heldBytes + bytes, smallParsingShare)) end({ isReserved: true })
    }

    // During the wait, the held bytes count as waiting instead of reserved, which may make room for other requests
    const timer = this.#clock.after(waitMsMax, () => end({ isReserved: false }))
    this.reservedBytes -= heldBytes
    this.#waitingBytes += heldBytes
    this.#waiting.add(retry)
    this.#retryWaiting()
    return () => end({ isReserved: false })
  }

  #retryWaiting(): void {
    for (const retry of this.#waiting) retry()
  }

  /** Ends a reservation. A large one counts as garbage, because V8 may keep its memory for a long time. */
  release(bytes: number): void {
    this.reservedBytes -= bytes
    if (bytes > Math.max(smallBytesMax, this.bytesMax * garbageShareMin)) this.discard(bytes)
    this.#retryWaiting()
  }

  /** Counts memory that only a full garbage collection frees, and runs one when that exceeds half of the limit. */
  discard(bytes: number): void {
    this.#garbageBytes += bytes
    if (this.#garbageBytes <= this.bytesMax / 2) return
    this.#garbageBytes = 0
    this.#collectGarbage?.()
  }
}

const busyError = ({ bytesMax }: RequestPool): MemoryRefusal =>
  new MemoryRefusal('UNAVAILABLE', `cannot accept the request now: ${memoryExcess('all running requests', bytesMax)}`)

/** The reservation of one request. The HTTP server releases it when the handler has ended. */
export class RequestMemory {
  readonly #sharedPool: RequestPool
  #pool: RequestPool
  #bytes = 0
  #bodyBytes = 0
  readonly #cancellation: Cancellation | undefined
  /** Ends the current wait for memory. Does nothing if that wait is over. */
  #endWait: (() => void) | undefined
  /**
   * Counts a chunk of the body as garbage. It is bound to the shared pool, because the rest of a refused body arrives
   * after `release` has replaced `#pool`.
   */
  readonly discard: (bytes: number) => void

  /** @param cancellation ends a wait. */
  constructor(pool = new RequestPool(), cancellation?: Cancellation) {
    this.#cancellation = cancellation
    this.#sharedPool = pool
    this.#pool = pool
    this.discard = (bytes) => pool.discard(bytes)
  }

  /** A separate reservation, for work that goes on after the handler has ended. The caller must release it. */
  another(): RequestMemory {
    return new RequestMemory(this.#sharedPool, this.#cancellation)
  }

  /** How much more this request could reserve if it were alone. */
  get roomBytes(): number {
    return this.#pool.bytesMax - this.#bytes
  }

  /** Throws MemoryRefusal if the request could never reserve this much more. */
  expect(bytes: number): void {
    if (bytes <= this.roomBytes) return
    // "it would need more than the … MiB that the memory limit allows"
    const reason = memoryExcess('it', this.#pool.bytesMax)
    throw new MemoryRefusal(
      'TOO_LARGE',
      `cannot accept the request: ${reason}. Send less at a time, or raise the limit`,
    )
  }

  /** To be called before memory is allocated, by code that cannot wait. Throws MemoryRefusal. */
  reserve(bytes: number): void {
    this.expect(bytes)
    if (!this.#pool.tryReserve(this.#bytes, bytes, smallShare)) throw busyError(this.#pool)
    this.#bytes += bytes
  }

  /** Like `reserve`, but waits for some time while other requests have the memory. */
  async acquire(bytes: number): Promise<void> {
    this.expect(bytes)
    if (bytes === 0 || this.#pool.tryReserve(this.#bytes, bytes, smallParsingShare)) {
      this.#bytes += bytes
      return
    }

    if (this.#cancellation?.aborted === true) throw busyError(this.#pool)
    await new Promise<void>((resolve, reject) => {
      this.#endWait = this.#pool.wait(this.#bytes, bytes, (isReserved) => {
        if (!isReserved) return reject(busyError(this.#pool))
        this.#bytes += bytes
        resolve()
      })
      this.#cancellation?.addEventListener('abort', this.#endWait)
    })
  }

  /** To be called for each chunk of the body. Throws MemoryRefusal. */
  reserveBody(bytes: number): void {
    const pool = this.#pool
    const isLarge = this.#bodyBytes + bytes > smallBytesMax
    const otherBodiesBytes = pool.bodyBytes - this.#bodyBytes
    if (isLarge && otherBodiesBytes > pool.bytesMax * otherBodiesShare) throw busyError(pool)
    this.reserve(bytes)
    this.#bodyBytes += bytes
    pool.bodyBytes += bytes
  }

  /**
   * Acquires the memory for parsing a text, which `cost` estimates. Without a limit, the estimate is skipped. Rejects
   * with MemoryRefusal.
   */
  acquireParsed(text: Uint8Array, cost: TextCost): Promise<void> {
    const hasLimit = this.#pool.bytesMax < Infinity
    return this.acquire(hasLimit ? Math.ceil(cost(text)) : 0)
  }

  /**
   * Returns all reserved memory to the pool. A handler that has outlived its timeout may reserve more, which nobody
   * would release, so later reservations go to a private pool.
   */
  release(): void {
    this.#endWait?.()
    this.#pool.bodyBytes -= this.#bodyBytes
    this.#pool.release(this.#bytes)
    this.#pool = new RequestPool(this.#pool.bytesMax)
    this.#bytes = 0
    this.#bodyBytes = 0
  }
}
