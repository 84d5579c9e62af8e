// Stops the notification pipeline in two steps: `leave` ends waits and retries, and `cut` aborts running requests.
import { Cancel, type Cancellation } from '../../../core/base/cancel.ts'
import type { Clock } from '../../../core/ports/clock.ts'

export class Ending {
  readonly #clock: Pick<Clock, 'sleep'>
  readonly #leaving = new Cancel()
  readonly #cut = new Cancel()

  constructor(clock: Pick<Clock, 'sleep'>) {
    this.#clock = clock
  }

  /** Ends all waits and allows no further attempts; running requests complete. */
  leave(): void {
    this.#leaving.cancel()
  }
  /** Aborts running requests as well. */
  cut(): void {
    this.#leaving.cancel()
    this.#cut.cancel()
  }
  get isLeaving(): boolean {
    return this.#leaving.aborted
  }
  get whenLeft(): Cancellation {
    return this.#leaving
  }
  get whenCut(): Cancellation {
    return this.#cut
  }

  sleep(delayMs: number): Promise<void> {
    return this.orLeaving(this.#clock.sleep(delayMs))
  }
  /** Waits for the promise, or until `leave` is called. */
  async orLeaving(wait: Promise<void>): Promise<void> {
    if (this.#leaving.aborted) return
    await new Promise<void>((resolve) => {
      const done = (): void => {
        this.#leaving.removeEventListener('abort', done)
        resolve()
      }
      this.#leaving.addEventListener('abort', done)
      void wait.then(done)
    })
  }
}
