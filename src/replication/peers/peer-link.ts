// Pings one other node, and limits the connections that wait for that node to accept them.
//
// A request that times out closes its connection, and its retry opens another. A busy node accepts only a few
// connections a second, so its queue would fill with abandoned ones, until neither clients nor probes get through.
// Therefore only a few requests may be unconfirmed, that is, possibly still in that queue. A request is confirmed by
// its response, or by the response to a later ping. A plain limit on concurrency would not count abandoned connections,
// and would let long queries block short requests.
import type { Cancellation } from '../../core/base/cancel.ts'
import { messageOf } from '../../core/base/errors.ts'
import type { Clock } from '../../core/ports/clock.ts'

/** The interval and timeout of pings while a request is pending. */
export const pingEveryMs = 2_000
export const unconfirmedMax = 16
/** A waiting request survives one failed ping, which may have been sent just before the node recovered. */
const failedPingsMax = 2

type PingResult =
  Readonly<{ kind: 'response'; sentMs: number; uptimeMs: number }> | Readonly<{ kind: 'failure'; message: string }>

export class PeerLink {
  readonly #clock: Clock
  readonly #requestUptime: () => Promise<number>
  readonly #unconfirmed = new Set<Promise<unknown>>()
  /** All requests share one ping at a time. */
  #pendingPing: Promise<PingResult> | null = null
  /** When the node last responded to a request, by the monotonic clock. */
  #lastResponseMs = -Infinity

  /** @param requestUptime sends a ping. Rejects unless the node responds within `pingEveryMs`. */
  constructor(clock: Clock, requestUptime: () => Promise<number>) {
    this.#clock = clock
    this.#requestUptime = requestUptime
  }

  /**
   * Calls `send` with the rest of the timeout as soon as the limit allows it. Calls `lost` if the node falls silent or
   * restarts before the response.
   */
  async request<T>(
    send: (timeoutMs: number) => Promise<T>,
    { timeoutMs, signal, lost }: Readonly<{ timeoutMs: number; signal: Cancellation; lost: () => void }>,
  ): Promise<T> {
    const deadlineMs = this.#clock.monotonicMs() + timeoutMs
    let remainingMs = timeoutMs
    let failedPings = 0
    while (this.#unconfirmed.size >= unconfirmedMax) {
      const result = await this.#pingWithin(remainingMs, signal)
      if (result.kind === 'failure') {
        failedPings++
        if (failedPings === failedPingsMax) throw new Error(result.message)
      }
      remainingMs = Math.max(1, Math.ceil(deadlineMs - this.#clock.monotonicMs()))
    }

    const pending = send(remainingMs)
    this.#unconfirmed.add(pending)
    const stopWatching = this.#watch(lost)
    try {
      const response = await pending
      // A failed request stays unconfirmed until a ping succeeds, because its connection may still be in the queue.
      this.#unconfirmed.delete(pending)
      this.#lastResponseMs = this.#clock.monotonicMs()
      return response
    } finally {
      stopWatching()
    }
  }

  /** Pings regularly, and calls `lost` if the node is silent or has restarted. Returns a stop function. */
  #watch(lost: () => void): () => void {
    const startMs = this.#clock.monotonicMs()
    let isStopped = false
    const check = async (): Promise<void> => {
      const checkMs = this.#clock.monotonicMs()
      const result = await this.#ping()
      if (isStopped) return
      // An uptime below the age of the pending request means a restart
      const hasRestarted = result.kind === 'response' && result.uptimeMs < result.sentMs - startMs
      // A busy node may respond on its open connections, and yet be too slow to accept the ping's. Cancelling the
      // requests would close those too.
      const isSilent = result.kind === 'failure' && this.#lastResponseMs < checkMs
      if (isSilent || hasRestarted) lost()
      else timer = this.#clock.after(pingEveryMs, () => void check())
    }
    let timer = this.#clock.after(pingEveryMs, () => void check())
    return () => {
      isStopped = true
      timer.cancel()
    }
  }

  /** Rejects at the timeout or the signal. The ping itself continues, because other requests may wait for it. */
  async #pingWithin(timeoutMs: number, signal: Cancellation): Promise<PingResult> {
    const { promise: interrupted, reject } = Promise.withResolvers<never>()
    const interrupt = (): void => reject(new Error('it has not responded to earlier requests'))
    const timer = this.#clock.after(timeoutMs, interrupt)
    if (signal.aborted) interrupt()
    else signal.addEventListener('abort', interrupt)
    try {
      return await Promise.race([this.#ping(), interrupted])
    } finally {
      timer.cancel()
      signal.removeEventListener('abort', interrupt)
    }
  }

  #ping(): Promise<PingResult> {
    this.#pendingPing ??= this.#sendPing().finally(() => (this.#pendingPing = null))
    return this.#pendingPing
  }

  async #sendPing(): Promise<PingResult> {
    const sentMs = this.#clock.monotonicMs()
    const earlier = [...this.#unconfirmed]
    try {
      const uptimeMs = await this.#requestUptime()
      for (const request of earlier) this.#unconfirmed.delete(request)
      return { kind: 'response', sentMs, uptimeMs }
    } catch (thrown) {
      return { kind: 'failure', message: messageOf(thrown) }
    }
  }
}
