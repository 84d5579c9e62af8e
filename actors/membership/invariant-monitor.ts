// Makes a failed invariant of the hive visible, without ending the process.
//
// An `assert` that fails in an actor or a request ends only that actor or request. Replication also runs in timers and
// message handlers, where an error would end the process. All nodes run the same code on the same table, so they would
// crash one after another, and nobody would be paged. Such code therefore leaves out the faulty step, and reports it
// here: for the log, the status, and the metric of an alert.
import { messageOf } from '../../src/core/base/errors.ts'
import type { Logger } from '../../src/core/base/logger.ts'
import type { Clock } from '../../src/core/ports/clock.ts'

/** How often the same failure is logged. A faulty step is usually repeated every second. */
const logEveryMs = 60_000
/** The status warns for as long as the alert `PromhiveInvariantFailed` fires. */
const warnForMs = 15 * 60_000

export const isFailedAssertion = (thrown: unknown): boolean => messageOf(thrown).startsWith('BUG: ')

export class InvariantMonitor {
  readonly #clock: Clock
  readonly #logger: Logger
  #failures = 0
  #latest: Readonly<{ message: string; atMs: number }> | null = null
  readonly #recentlyLogged = new Set<string>()

  constructor(clock: Clock, logger: Logger) {
    this.#clock = clock
    this.#logger = logger
  }

  /** The number of failures since this process started. */
  get failures(): number {
    return this.#failures
  }

  get warnings(): string[] {
    if (this.#latest === null) return []
    const { message, atMs } = this.#latest
    if (this.#clock.monotonicMs() - atMs > warnForMs) return []
    return [
      `An internal check has failed on this node, which keeps running (${message}). Please report this with its log`,
    ]
  }

  /** Like `assert`, but returns the condition instead of throwing. */
  check(condition: boolean, why: string): boolean {
    if (!condition) this.report(new Error(`BUG: ${why}`))
    return condition
  }

  /** Reports a failed `assert`, or another error that only a bug can cause. */
  report(thrown: unknown): void {
    const message = messageOf(thrown)
    this.#failures++
    this.#latest = { message, atMs: this.#clock.monotonicMs() }
    if (this.#recentlyLogged.has(message)) return

    this.#recentlyLogged.add(message)
    this.#clock.after(logEveryMs, () => this.#recentlyLogged.delete(message))
    this.#logger.error(
      { err: thrown instanceof Error ? thrown.stack : message },
      'BUG: an internal check of the hive has failed. This node keeps running. Please report this error',
    )
  }
}
