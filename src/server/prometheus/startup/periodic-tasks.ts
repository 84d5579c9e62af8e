// The housekeeping timers of a server. An interval starts when the previous run has ended, so runs never overlap.
import { messageOf } from '../../../core/base/errors.ts'
import type { Logger } from '../../../core/base/logger.ts'
import type { Clock, Timer } from '../../../core/ports/clock.ts'

export class PeriodicTasks {
  readonly #clock: Clock
  readonly #logger: Logger
  /** The latest timer of each task. */
  readonly #timers: Timer[] = []
  #isStopped = false

  constructor(clock: Clock, logger: Logger) {
    this.#clock = clock
    this.#logger = logger
  }

  /** Repeats a task at this interval, also after a failure, which is logged. */
  every(intervalMs: number, task: () => Promise<unknown>): void {
    const taskIndex = this.#timers.length
    const scheduleNextRun = (): void => {
      this.#timers[taskIndex] = this.#clock.after(intervalMs, () => {
        task()
          .catch((thrown: unknown) => this.#logger.error({ err: messageOf(thrown) }, 'a periodic task failed'))
          .finally(() => {
            if (!this.#isStopped) scheduleNextRun()
          })
      })
    }
    scheduleNextRun()
  }

  /** Starts no further run. A task that is running completes. */
  stop(): void {
    this.#isStopped = true
    for (const timer of this.#timers) timer.cancel()
  }
}
