// Measures how long a worker has run each request, without the time in which the request has waited or was paused.
// This is the cost of a query. Its duration would not do: a cheap query that waits behind an expensive one would look
// expensive too.
import type { Steps } from '../../../core/base/steps.ts'
import type { Clock } from '../../../core/ports/clock.ts'

export type Work = { ms: number }

export class WorkMeter {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  #current: Work | null = null
  #sinceMs = 0

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock
  }

  /** Adds the time of `task` to `work`; null counts it nowhere. A nested call's time does not count for its caller. */
  run<T>(work: Work | null, task: () => T): T {
    const outer = this.#current
    this.#switchTo(work)
    try {
      return task()
    } finally {
      this.#switchTo(outer)
    }
  }

  /** Adds the time of each step to `work`. */
  *steps<T>(work: Work, steps: Steps<T>): Steps<T> {
    try {
      for (;;) {
        const step = this.run(work, () => steps.next())
        if (step.done === true) return step.value
        yield step.value
      }
    } finally {
      // Runs the `finally` blocks of a cancelled task
      steps.return(undefined as T)
    }
  }

  #switchTo(work: Work | null): void {
    const nowMs = this.#clock.monotonicMs()
    if (this.#current !== null) this.#current.ms += nowMs - this.#sinceMs
    this.#current = work
    this.#sinceMs = nowMs
  }
}
