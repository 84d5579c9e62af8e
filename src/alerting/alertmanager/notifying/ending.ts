// Stops the notification pipeline in two steps: `stop` ends waits and retries, and `abort` aborts running requests.
import { Cancel, type Cancellation } from '../../../core/base/cancel.ts'
import type { Clock } from '../../../core/ports/clock.ts'

export class Ending {
  readonly #clock: Pick<Clock, 'sleep'>
  readonly #stopped = new Cancel()
  readonly #aborted = new Cancel()

  constructor(clock: Pick<Clock, 'sleep'>) {
    this.#clock = clock
  }

  /** Ends all waits and allows no further attempts; running requests complete. */
  stop(): void {
    this.#stopped.cancel()
  }
  /** Aborts running requests as well. */
  abort(): void {
    this.#stopped.cancel()
    this.#aborted.cancel()
  }
  get isStopping(): boolean {
    return this.#stopped.aborted
  }
  get stopSignal(): Cancellation {
    return this.#stopped
  }
  get abortSignal(): Cancellation {
    return this.#aborted
  }

  sleep(delayMs: number): Promise<void> {
    return this.waitUnlessStopped(this.#clock.sleep(delayMs))
  }
  /** Waits for the promise, or until `stop` is called. */
  async waitUnlessStopped(wait: Promise<void>): Promise<void> {
    if (this.#stopped.aborted) return
    await new Promise<void>((resolve) => {
      const done = (): void => {
        this.#stopped.removeEventListener('abort', done)
        resolve()
      }
      this.#stopped.addEventListener('abort', done)
      void wait.then(done)
    })
  }
}
