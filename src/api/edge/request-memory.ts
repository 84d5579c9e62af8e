// Limits the memory of the requests that are being served at one address. A request reserves its body as that arrives, and what the body
// will be parsed into before it is parsed. Requests are refused and do not wait, because a waiting one would keep its body.
import { PromhiveError } from '../../base/errors.ts'
import { memoryExcess } from '../../base/memory/client-memory.ts'
import { memoryOf, type TextCost } from '../../base/memory/text-cost.ts'
import { plainError, type ApiResponse } from './envelope.ts'

/** Requests up to this size may exceed the limit by a quarter, so that large ones cannot keep alerts or queries out. */
export const smallBytesMax = 1 << 20
const smallShare = 1.25
/** Parsing takes several times a body's size. Bodies that filled the pool would all be refused then, after taking the memory. */
const otherBodiesShare = 1 / 4

/** Has the same status on all routes: 413 if the request can never fit, 503 if others have the memory. */
export class MemoryRefusal extends PromhiveError {
  /** @param response has the message in the format of the route's errors. Default: plain text. */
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
  readonly #collect: (() => void) | undefined
  #garbageBytes = 0

  /** @param collect runs a full garbage collection. */
  constructor(bytesMax = Infinity, collect?: () => void) {
    this.bytesMax = bytesMax
    this.#collect = collect
  }

  /** V8 frees what small requests leave with the young objects, but may keep that of large ones for a long time. */
  release(bytes: number): void {
    this.reservedBytes -= bytes
    if (bytes > Math.max(smallBytesMax, this.bytesMax / 64)) this.discard(bytes)
  }

  /** Counts memory that only a collection frees. */
  discard(bytes: number): void {
    this.#garbageBytes += bytes
    if (this.#garbageBytes <= this.bytesMax / 2) return
    this.#garbageBytes = 0
    this.#collect?.()
  }
}

const busy = ({ bytesMax }: RequestPool): MemoryRefusal =>
  new MemoryRefusal('UNAVAILABLE', `cannot accept the request now: ${memoryExcess('all running requests', bytesMax)}`)

/** The reservation of one request. The edge releases it when the handler has ended. */
export class RequestMemory {
  #pool: RequestPool
  #bytes = 0
  #bodyBytes = 0
  /** Counts a chunk of the body that is no longer needed. The rest of a refused body arrives after the release. */
  readonly discard: (bytes: number) => void

  constructor(pool = new RequestPool()) {
    this.#pool = pool
    this.discard = (bytes) => pool.discard(bytes)
  }

  /** How much more this request could reserve if it were alone. */
  get roomBytes(): number {
    return this.#pool.bytesMax - this.#bytes
  }

  /** Throws MemoryRefusal if the request could never reserve this much more. */
  expect(bytes: number): void {
    if (bytes <= this.roomBytes) return
    const why = memoryExcess('it', this.#pool.bytesMax)
    throw new MemoryRefusal('TOO_LARGE', `cannot accept the request: ${why}. Send less at a time, or raise the limit`)
  }

  /** To be called before memory is allocated. Throws MemoryRefusal. */
  reserve(bytes: number): void {
    this.expect(bytes)
    const pool = this.#pool
    if (pool.reservedBytes + bytes > pool.bytesMax * (this.#bytes + bytes <= smallBytesMax ? smallShare : 1)) throw busy(pool)
    this.#bytes += bytes
    pool.reservedBytes += bytes
  }

  /** To be called for each chunk of the body. Throws MemoryRefusal. */
  reserveBody(bytes: number): void {
    const pool = this.#pool
    const isLarge = this.#bodyBytes + bytes > smallBytesMax
    if (isLarge && pool.bodyBytes - this.#bodyBytes > pool.bytesMax * otherBodiesShare) throw busy(pool)
    this.reserve(bytes)
    this.#bodyBytes += bytes
    pool.bodyBytes += bytes
  }

  /** To be called before a text is parsed. Throws MemoryRefusal. */
  reserveParsed(text: Uint8Array, cost: TextCost): void {
    if (this.#pool.bytesMax < Infinity) this.reserve(memoryOf(text, cost))
  }

  /** A handler that has outlived its timeout may still reserve, and nobody would release that. So it no longer counts for the others. */
  release(): void {
    this.#pool.bodyBytes -= this.#bodyBytes
    this.#pool.release(this.#bytes)
    this.#pool = new RequestPool(this.#pool.bytesMax)
    this.#bytes = this.#bodyBytes = 0
  }
}
