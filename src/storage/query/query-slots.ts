// Limits how many queries run at a time (--query.max-concurrency). In the queue, rules come before clients. Rules also
// have a few slots of their own, because queries of clients can occupy all other slots for minutes.
import type { Cancellation } from '../../core/base/cancel.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { priorities, type Priority } from '../../core/base/query-memory/pool.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { ActiveQueries } from './active-queries.ts'

const ruleSlots = 2

type Waiter = Readonly<{ query: string; priority: Priority; enter: (freeSlot: () => void) => void }>

export class QuerySlots {
  readonly #active: ActiveQueries
  readonly #clock: Clock
  readonly #waiting: Waiter[] = []
  #freeRuleSlots = ruleSlots

  constructor(active: ActiveQueries, clock: Clock) {
    this.#active = active
    this.#clock = clock
  }

  /** Returns the function that frees the slot, or null if none is free. */
  tryEnter(query: string, priority: Priority): (() => void) | null {
    // The ordinary slots are those of the file of active queries
    const slot = this.#active.insert(query)
    if (slot !== null) {
      return () => {
        this.#active.remove(slot)
        this.#admitNext()
      }
    }

    if (priority !== priorities.rule || this.#freeRuleSlots === 0) return null
    this.#freeRuleSlots--
    return () => {
      this.#freeRuleSlots++
      this.#admitNext()
    }
  }

  #admitNext(): void {
    const next = this.#waiting[0]
    if (next === undefined) return
    const freeSlot = this.tryEnter(next.query, next.priority)
    if (freeSlot !== null) next.enter(freeSlot)
  }

  /** Waits for a slot after `tryEnter` has found none. Resolves with the function that frees the slot. */
  wait(query: string, priority: Priority, timeoutMs: number, signal: Cancellation): Promise<() => void> {
    return new Promise((resolve, reject) => {
      const stopWaiting = (): void => {
        timer.cancel()
        signal.removeEventListener('abort', onCancel)
        this.#waiting.splice(this.#waiting.indexOf(waiter), 1)
      }
      const fail = (thrown: PromhiveError): void => {
        stopWaiting()
        reject(thrown)
      }
      const enter = (freeSlot: () => void): void => {
        stopWaiting()
        resolve(freeSlot)
      }
      const onCancel = (): void => fail(new PromhiveError('QUERY_CANCELED', 'query was canceled in query queue'))
      const timer = this.#clock.after(timeoutMs, () =>
        fail(new PromhiveError('QUERY_TIMEOUT', 'query timed out in query queue')),
      )

      const waiter: Waiter = { query, priority, enter }
      // A lower number is a higher priority. The query is inserted after all with the same or a higher one
      const position = this.#waiting.findLastIndex((other) => other.priority <= priority) + 1
      this.#waiting.splice(position, 0, waiter)
      if (signal.aborted) onCancel()
      else signal.addEventListener('abort', onCancel, { once: true })
    })
  }
}
