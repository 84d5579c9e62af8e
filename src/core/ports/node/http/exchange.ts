// A request with its response and its deadline.
import type { Cancellation } from '../../../base/cancel.ts'
import type { PromhiveError } from '../../../base/errors.ts'
import { BodyMemory, type BodyBuffer } from '../../body-buffer.ts'
import type { Route } from './connect.ts'
import { canceledError, deadlineError, EofError } from '../net/errors.ts'

/** If `packed` is set, `body` is still in gzip or zstd, and is a view of that buffer. Free it after decompression. */
export type RawResponse = {
  status: number
  headers: Record<string, string>
  body: Uint8Array<ArrayBuffer>
  packed?: BodyBuffer
}

/** Memory for compressed bodies. */
export const packedMemory = new BodyMemory()

/**
 * One timer for all running requests. It is set for the request that is due first, and is then set for the next one.
 * Nearly all requests end in time, and never touch the timer.
 */
class DeadlineTimer {
  readonly #waiting = new Set<Deadline>()
  #timer: NodeJS.Timeout | null = null
  /** performance.now() at which the timer fires. */
  #firesMs = Infinity

  add(deadline: Deadline): void {
    this.#waiting.add(deadline)
    if (deadline.dueMs < this.#firesMs) this.#set(deadline.dueMs)
    else if (this.#waiting.size === 1) this.#timer!.ref()
  }

  remove(deadline: Deadline): void {
    // The timer must not keep the process alive if no request is running
    if (this.#waiting.delete(deadline) && this.#waiting.size === 0) this.#timer?.unref()
  }

  #set(dueMs: number): void {
    if (this.#timer !== null) clearTimeout(this.#timer)
    this.#firesMs = dueMs
    this.#timer = setTimeout(
      () => this.#fire(),
      Math.min(Math.max(1, Math.ceil(dueMs - performance.now())), 2 ** 31 - 1),
    )
  }

  #fire(): void {
    this.#timer = null
    this.#firesMs = Infinity
    const now = performance.now()
    const over: Deadline[] = []
    let next = Infinity
    for (const deadline of this.#waiting) {
      if (deadline.dueMs <= now) over.push(deadline)
      else next = Math.min(next, deadline.dueMs)
    }
    for (const deadline of over) this.#waiting.delete(deadline)
    if (next < Infinity) this.#set(next)
    for (const deadline of over) deadline.pass()
  }
}

const deadlines = new DeadlineTimer()

/**
 * The deadline of a request, which includes connecting, credentials, redirects and the body. Has at most one listener.
 */
export class Deadline {
  /** The error if the time is over or the request was cancelled, null before. */
  over: PromhiveError | null = null
  /** Called once, when the time is over or the caller cancels. */
  onOver: ((why: PromhiveError) => void) | null = null
  /** performance.now() at the deadline. */
  readonly dueMs: number
  readonly #signal: Cancellation | undefined
  readonly #abort = (): void => this.#end(canceledError())

  constructor(timeoutMs: number, signal: Cancellation | undefined) {
    this.dueMs = performance.now() + timeoutMs
    this.#signal = signal
    deadlines.add(this)
    if (signal?.aborted === true) this.over = canceledError()
    else signal?.addEventListener('abort', this.#abort)
  }
  /** Called when the time is over. */
  pass(): void {
    this.#end(deadlineError())
  }
  #end(why: PromhiveError): void {
    if (this.over !== null) return
    this.over = why
    this.onOver?.(why)
  }
  /** Rejects if the time is over before the promise settles. */
  async within<T>(promise: Promise<T>): Promise<T> {
    if (this.over !== null) throw this.over
    try {
      return await Promise.race([promise, new Promise<never>((_, reject) => (this.onOver = reject))])
    } finally {
      this.onOver = null
    }
  }
  /** Stops watching the time and the signal. Must be called when the request has ended. */
  done(): void {
    deadlines.remove(this)
    this.#signal?.removeEventListener('abort', this.#abort)
    this.onOver = null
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
  connection: { fail(why: Error): void } | null
  /** Whether HTTP/2 has already refused the request once. The second time is an error. */
  repeated: boolean
}

/** An error of a connection. */
export class ExchangeError extends Error {
  override readonly name = 'ExchangeError'
  /** Status of the response that had begun; 0 if there was none. */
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
