// The budget of time and memory for one backtest, which replays alerting rules over past samples. A backtest runs on
// the main thread of a server, so this also makes it pause for other work.
import type { Cancellation } from '../../core/base/cancel.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { backtestLimits } from '../../core/base/limits.ts'
import { printDuration } from '../../core/model/duration.ts'
import { nextTurn } from '../../core/ports/node/turn.ts'

/** How long a backtest runs before `pace` lets other work run. */
const sliceMs = 5
/** Work that cannot pause, such as the templates of one evaluation, is given up after this time. */
const blockingMsMax = 2_000

/** A backtest is over one of its limits. Unlike the failure of an evaluation, this ends it. */
export class BacktestRefusal extends PromhiveError {
  constructor(why: string) {
    super('QUERY_LIMIT', `cannot backtest ${why}`)
  }
}

export class BacktestBudget {
  readonly monotonicMs: () => number
  readonly #timeoutMs: number
  readonly #signal: Cancellation
  readonly #startedMs: number
  /** When the backtest last continued after a pause, on the monotonic clock. */
  #resumedMs: number
  #periods = 0
  /** The characters of all labels and annotations that `countText` has counted. */
  #textLength = 0

  constructor(timeoutMs: number, monotonicMs: () => number, signal: Cancellation) {
    this.monotonicMs = monotonicMs
    this.#timeoutMs = timeoutMs
    this.#signal = signal
    this.#startedMs = monotonicMs()
    this.#resumedMs = this.#startedMs
  }

  /**
   * Yields to other work once the time slice is used up; await it in every long loop. Throws if the backtest has timed
   * out or was canceled.
   */
  pace(): Promise<void> | undefined {
    const nowMs = this.monotonicMs()
    if (nowMs - this.#resumedMs < sliceMs) return undefined
    if (this.#signal.aborted) throw new PromhiveError('QUERY_CANCELED', 'the backtest was canceled')
    if (nowMs - this.#startedMs > this.#timeoutMs)
      throw new BacktestRefusal(
        `within ${printDuration(this.#timeoutMs)}: choose a shorter range, fewer rules or fewer series`,
      )

    return nextTurn().then(() => {
      this.#resumedMs = this.monotonicMs()
    })
  }

  /** For work that cannot await `pace`: throws if the thread has been blocked for too long. */
  checkBlocking(): void {
    if (this.monotonicMs() - this.#resumedMs > blockingMsMax)
      throw new BacktestRefusal('these templates: they take too long')
  }

  /** Call this after waiting for a query. At most one time slice of the wait then counts as blocking the thread. */
  endWait(): void {
    this.#resumedMs = Math.max(this.#resumedMs, this.monotonicMs() - sliceMs)
  }

  /** Counts one period in which an alert was active against the limit. */
  countPeriod(): void {
    this.#periods++
    if (this.#periods > backtestLimits.periodsMax)
      throw new BacktestRefusal(
        `alerts that become active more than ${backtestLimits.periodsMax} times: choose a shorter range`,
      )
  }

  /** Counts labels or annotations that stay in memory. */
  countText(pairs: readonly string[]): void {
    for (const text of pairs) this.#textLength += text.length
    if (this.#textLength > backtestLimits.textMax)
      throw new BacktestRefusal(
        `alerts with more than ${backtestLimits.textMax >> 20} MiB of labels and annotations: choose a shorter range`,
      )
  }
}
