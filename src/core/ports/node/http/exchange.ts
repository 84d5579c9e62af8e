// What the HTTP client's pool and connections pass to each other: an exchange, which is one request together with its
// deadline and the callbacks for its response.
import type { Cancellation } from '../../../base/cancel.ts'
import type { PromhiveError } from '../../../base/errors.ts'
import { BodyMemory, type BodyBuffer } from '../../body-buffer.ts'
import type { Route } from './connect.ts'
import { canceledError, deadlineError, EofError } from '../net/errors.ts'

export type RawResponse = {
  status: number
  headers: Record<string, string>
  body: Uint8Array<ArrayBuffer>
  /** If set, `body` is still in gzip or zstd, and is a view of this buffer. Free it after decompression. */
  compressed?: BodyBuffer
}

export const compressedBodyMemory = new BodyMemory()

/** `setTimeout` fires at once for longer delays. */
const timerDelayMsMax = 2 ** 31 - 1

/**
 * One timer for all running requests. It is set for the request that is due first, and is then set for the next one.
 * Nearly all requests end in time, and never touch the timer.
 */
class DeadlineTimer {
  readonly #waiting = new Set<Deadline>()
  #timer: NodeJS.Timeout | null = null
  /** The performance.now() at which the timer fires; Infinity while there is no timer. */
  #firesAtMs = Infinity

  add(deadline: Deadline): void {
    this.#waiting.add(deadline)
    const isOnlyRequest = this.#waiting.size === 1
    if (deadline.expiresAtMs < this.#firesAtMs) this.#schedule(deadline.expiresAtMs)
    else if (isOnlyRequest) this.#timer!.ref() // undoes the `unref` in `remove`
  }

  remove(deadline: Deadline): void {
    // The timer must not keep the process alive if no request is running
    const wasWaiting = this.#waiting.delete(deadline)
    if (wasWaiting && this.#waiting.size === 0) this.#timer?.unref()
  }

  #schedule(expiresAtMs: number): void {
    if (this.#timer !== null) clearTimeout(this.#timer)
    this.#firesAtMs = expiresAtMs
    const remainingMs = Math.max(1, Math.ceil(expiresAtMs - performance.now()))
    this.#timer = setTimeout(() => this.#fire(), Math.min(remainingMs, timerDelayMsMax))
  }

  #fire(): void {
    this.#timer = null
    this.#firesAtMs = Infinity

    const nowMs = performance.now()
    const expired: Deadline[] = []
    let nextExpiryMs = Infinity
    for (const deadline of this.#waiting) {
      if (deadline.expiresAtMs <= nowMs) expired.push(deadline)
      else nextExpiryMs = Math.min(nextExpiryMs, deadline.expiresAtMs)
    }

    for (const deadline of expired) this.#waiting.delete(deadline)
    if (nextExpiryMs < Infinity) this.#schedule(nextExpiryMs)
    for (const deadline of expired) deadline.expire()
  }
}

const deadlineTimer = new DeadlineTimer()

/**
 * The deadline of a request, which includes connecting, credentials, redirects and the body. Has at most one listener.
 */
export class Deadline {
  /** Null until the time is over or the request is cancelled. */
  error: PromhiveError | null = null
  /** Called once, when the time is over or the caller cancels. */
  onError: ((reason: PromhiveError) => void) | null = null
  /** performance.now() at the deadline. */
  readonly expiresAtMs: number
  readonly #signal: Cancellation | undefined
  readonly #onAbort = (): void => this.#end(canceledError())

  constructor(timeoutMs: number, signal: Cancellation | undefined) {
    this.expiresAtMs = performance.now() + timeoutMs
    this.#signal = signal
    deadlineTimer.add(this)
    if (signal?.aborted === true) this.error = canceledError()
    else signal?.addEventListener('abort', this.#onAbort)
  }

  /** Called by the timer when the time is over. */
  expire(): void {
    this.#end(deadlineError())
  }

  #end(reason: PromhiveError): void {
    if (this.error !== null) return
    this.error = reason
    this.onError?.(reason)
  }

  /** Rejects if the time is over before the promise settles. */
  async within<T>(promise: Promise<T>): Promise<T> {
    if (this.error !== null) throw this.error
    try {
      return await Promise.race([promise, new Promise<never>((_, reject) => (this.onError = reject))])
    } finally {
      this.onError = null
    }
  }

  /** Stops watching the time and the signal. Must be called when the request has ended. */
  release(): void {
    deadlineTimer.remove(this)
    this.#signal?.removeEventListener('abort', this.#onAbort)
    this.onError = null
  }
}

/**
 * A request that is ready to be sent. `head` has the request line and headers of HTTP/1.1, including the empty line.
 * HTTP/2 uses the other members.
 */
export type WireRequest = Readonly<{
  method: string
  /** The path and query, or the whole URL for a proxy. */
  target: string
  host: string
  /** Names and values alternately, without the host. */
  headers: readonly string[]
  head: Uint8Array
  body: Uint8Array | undefined
}>

/** A request and its response, on any connection. */
export type Exchange = {
  readonly route: Route
  readonly request: WireRequest
  /** Limit of the body before decompression. */
  readonly bytesMax: number
  /** Memory for the body, unless it is compressed; undefined: the response has memory of its own. */
  readonly into: BodyBuffer | undefined
  readonly deadline: Deadline
  /**
   * Whether the request may be sent again if a reused connection turns out to be closed. In that case it is unknown
   * whether the server has read it.
   */
  readonly repeatable: boolean
  /** If given, the request gets a new connection, and this is awaited before anything is sent on it. */
  readonly beforeSend: (() => Promise<void>) | undefined
  readonly resolve: (response: RawResponse) => void
  readonly reject: (thrown: Error) => void
  /** The connection that is working on it, which is notified of a timeout. */
  connection: { fail(reason: Error): void } | null
  /** Whether HTTP/2 has already refused the request once. The second time is an error. */
  wasRetried: boolean
}

/** Stands for the status of a response whose headers have not arrived. */
export const noStatus = 0

/** The error of a connection, with the status of the response that it has interrupted. */
export class ExchangeError extends Error {
  override readonly name = 'ExchangeError'
  /** Status of the response that had begun, or `noStatus`. */
  readonly status: number
  constructor(cause: Error, status: number) {
    super(cause.message, { cause })
    this.status = status
  }
}

/** Whether the error means that an idle connection was closed, and not that a response was wrong. */
export function isConnectionClosed(error: Error): boolean {
  const { code } = error as { code?: unknown }
  return code === 'ECONNRESET' || code === 'EPIPE' || error instanceof EofError
}
