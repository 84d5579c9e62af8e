import type { Cancellation } from './cancel.ts'
import { PromhiveError } from './errors.ts'

/** Limits the number of simultaneous tasks. The others wait in the order in which they asked. */
export class Semaphore {
  #freePermits: number
  readonly #waiting: (() => void)[] = []
  constructor(permits: number) {
    this.#freePermits = permits
  }

  /**
   * Resolves to a function that releases the permit. It may be called more than once. Rejects if `signal` fires first.
   */
  async take(signal?: Cancellation): Promise<() => void> {
    if (this.#freePermits > 0) this.#freePermits--
    else await this.#wait(signal)
    let isTaken = true
    return () => {
      if (!isTaken) return
      isTaken = false
      const next = this.#waiting.shift()
      if (next === undefined) this.#freePermits++
      else next()
    }
  }

  #wait(signal: Cancellation | undefined): Promise<void> {
    return new Promise<void>((resolve, reject) => {
      const grant = (): void => {
        signal?.removeEventListener('abort', abandon)
        resolve()
      }
      const abandon = (): void => {
        const index = this.#waiting.indexOf(grant)
        // The task no longer waits if an earlier listener of the same signal has released a permit to it
        if (index < 0) return
        this.#waiting.splice(index, 1)
        reject(new PromhiveError('QUERY_CANCELED', 'canceled while waiting for a place'))
      }
      this.#waiting.push(grant)
      if (signal?.aborted === true) abandon()
      else signal?.addEventListener('abort', abandon, { once: true })
    })
  }

  /** Runs the work when a permit is free. */
  async run<T>(work: () => Promise<T>): Promise<T> {
    const release = await this.take()
    try {
      return await work()
    } finally {
      release()
    }
  }
}
