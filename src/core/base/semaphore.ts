import type { Cancellation } from './cancel.ts'
import { PromhiveError } from './errors.ts'

/** Limits the number of simultaneous tasks. The others wait in the order in which they asked. */
export class Semaphore {
  #free: number
  readonly #waiting: (() => void)[] = []
  constructor(permits: number) {
    this.#free = permits
  }

  /**
   * Resolves to a function that releases the permit. It may be called more than once. Rejects if `signal` fires first.
   */
  async take(signal?: Cancellation): Promise<() => void> {
    if (this.#free > 0) this.#free--
    else await this.#wait(signal)
    let isTaken = true
    return () => {
      if (!isTaken) return
      isTaken = false
      const next = this.#waiting.shift()
      if (next === undefined) this.#free++
      else next()
    }
  }

  #wait(signal: Cancellation | undefined): Promise<void> {
    return new Promise<void>((resolve, reject) => {
      const go = (): void => {
        signal?.removeEventListener('abort', leave)
        resolve()
      }
      const leave = (): void => {
        const at = this.#waiting.indexOf(go)
        // An earlier listener of the same signal has released a permit to this task
        if (at < 0) return
        this.#waiting.splice(at, 1)
        reject(new PromhiveError('QUERY_CANCELED', 'canceled while waiting for a place'))
      }
      this.#waiting.push(go)
      if (signal?.aborted === true) leave()
      else signal?.addEventListener('abort', leave, { once: true })
    })
  }

  /** Runs the work when a permit is free. */
  async run<T>(work: () => Promise<T>): Promise<T> {
    const giveBack = await this.take()
    try {
      return await work()
    } finally {
      giveBack()
    }
  }
}
