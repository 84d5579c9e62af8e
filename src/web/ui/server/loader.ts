// Loads one thing, repeatedly, and knows whether its last answer is still current.
//
//   loading ──▶ current ◀──▶ outdated     a refresh has failed or is late; the previous answer stays
//      └──▶ failed ──┘
import { retryAfterMs, isTransient, messageOf } from './api.ts'
import { nowMs } from './clock.ts'

/** `atMs` is when the answer arrived. An outdated answer without a problem is about to be replaced. */
export type LoadState<T> = Readonly<
  | { state: 'loading'; answer: null; problem: '' }
  | { state: 'failed'; answer: null; problem: string }
  | { state: 'outdated'; answer: T; problem: string; atMs: number }
  | { state: 'current'; answer: T; problem: ''; atMs: number }
>
export type Load<T> = (signal: AbortSignal) => Promise<T>

/** A server that hangs, or whose network drops packets, causes no error. It is reported after this time. */
const lateMs = 10_000
export const late = 'The server is slow to respond.'
/** An answer whose refresh is overdue by this much, as in a hidden tab, is marked as outdated during the refresh. */
const overdueMs = 65_000
/** A little more than the default query timeout. */
const pendingMsMax = 130_000

/** For an answer that is outdated although nothing has failed. */
const noProblem = ''

export class Loader<T> {
  value: LoadState<T>
  load: Load<T>
  /** 0 if it is not polled. */
  everyMs = 0
  readonly #onChange: () => void
  #request = new AbortController()
  /** When the pending request was sent; null if there is none. */
  #pendingSinceMs: number | null = null
  /** The latest argument of `advance`. */
  #wantedTick = ''
  /** The tick of the last request. Null makes the next `advance` send one in any case. */
  #sentTick: string | null = null

  /** @param previous the state of the loader that this one replaces. Its answer shows as outdated until a new one. */
  constructor(load: Load<T>, previous: LoadState<T> | null, onChange: () => void) {
    this.load = load
    this.#onChange = onChange
    this.value =
      previous !== null && 'atMs' in previous
        ? { ...previous, state: 'outdated', problem: '' }
        : { state: 'loading', answer: null, problem: '' }
  }

  /**
   * Refreshes once for each new value of `tick`. If a request is pending, the refresh follows when it has ended.
   * @param tick any text that changes when the data must be loaded again, such as the times of a request.
   */
  advance(tick: string): void {
    this.#wantedTick = tick
    if (tick !== this.#sentTick) this.refresh()
  }

  /**
   * Sends the request again, unless one is pending. A pending request is replaced only after so long that its
   * connection seems dead, because a slow response would otherwise never arrive.
   */
  refresh({ isPoll = false } = {}): void {
    const replaceAfterMs = isPoll ? Math.max(2 * lateMs, 4 * this.everyMs) : pendingMsMax
    if (this.#pendingSinceMs === null || Date.now() - this.#pendingSinceMs >= replaceAfterMs)
      void this.#send({ isPoll })
  }

  /** Sends the request again at once, and aborts a pending one. */
  readonly again = (): void => {
    if (this.value.state === 'failed') this.#set({ state: 'loading', answer: null, problem: '' })
    void this.#send({ isPoll: false })
  }

  /** Aborts a pending request. Unless the answer is current, the next `advance` loads it again. */
  cancel(): void {
    this.#request.abort()
    if (this.#pendingSinceMs !== null || this.value.state !== 'current') this.#sentTick = null
    this.#pendingSinceMs = null
  }

  async #send({ isPoll }: Readonly<{ isPoll: boolean }>): Promise<void> {
    this.#request.abort()
    this.#request = new AbortController()
    const { signal } = this.#request
    const schedule = (delayMs: number, act: () => void) =>
      setTimeout(() => {
        if (!signal.aborted) act()
      }, delayMs)
    this.#pendingSinceMs = Date.now()
    this.#sentTick = this.#wantedTick

    const isOverdue = this.value.state === 'current' && nowMs() - this.value.atMs > this.everyMs + overdueMs
    if (isOverdue) this.#fail(noProblem)
    const lateTimer = schedule(lateMs, () => {
      // The first load of data that is not polled, such as a backtest, may take long without being reported as late
      if (this.everyMs > 0 || this.value.state !== 'loading') this.#fail(late)
    })

    try {
      const answer = await this.load(signal).finally(() => clearTimeout(lateTimer))
      if (isPoll && this.value.state === 'current') await pointerAtRest()
      if (signal.aborted) return
      this.#set({ state: 'current', answer, problem: '', atMs: nowMs() })
    } catch (thrown) {
      if (signal.aborted) return
      this.#fail(messageOf(thrown))
      if (isTransient(thrown)) schedule(retryAfterMs, () => this.refresh())
    }

    this.#pendingSinceMs = null
    this.advance(this.#wantedTick)
  }

  /** Marks the answer as outdated or, if there is none, the load as failed. */
  #fail(problem: string): void {
    this.#set(
      'atMs' in this.value ? { ...this.value, state: 'outdated', problem } : { state: 'failed', answer: null, problem },
    )
  }

  #set(value: LoadState<T>): void {
    this.value = value
    this.#onChange()
  }
}

/** When the pointer last moved. */
let pointerMovedMs = -Infinity
function notePointerMove(): void {
  pointerMovedMs = performance.now()
}
globalThis.addEventListener?.('pointermove', notePointerMove, { passive: true })

/** The pointer is at rest once it has not moved for this long. */
const restMs = 600
const checkEveryMs = 200
const checksMax = 10

/**
 * Delays a change by up to two seconds while the pointer moves, so that nobody clicks on something that has just moved.
 */
async function pointerAtRest(): Promise<void> {
  for (let checks = 0; checks < checksMax && performance.now() - pointerMovedMs < restMs; checks++)
    await new Promise((resolve) => setTimeout(resolve, checkEveryMs))
}
