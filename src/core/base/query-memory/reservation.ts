// A reservation holds the memory of one attempt to run a query, in the main thread. It is also the attempt's
// cancellation signal. Every function that works for the query is given that signal, so none needs a further parameter
// for the reservation.
import { Cancel, type Cancellation } from '../cancel.ts'
import type { MemoryAccount, ThreadMemory } from './account.ts'
import type { Priority } from './pool.ts'

/** Keeps memory reserved while a response is sent. */
export interface ResponseHold {
  /** Must be called when the response has been sent or dropped. */
  readonly release: () => void
  /**
   * Set by the sender. Called repeatedly while other queries wait for memory; `isUrgent` if one of them is a rule's.
   */
  onPressure: ((isUrgent: boolean) => void) | null
}

/**
 * Orders queries in the same way on all nodes of a hive: by priority, then by the wall time of their arrival at the
 * first node.
 */
export type Rank = Readonly<{ priority: Priority; arrivedMs: number }>

export class Reservation extends Cancel {
  /** The query's number in the memory pool that all threads share. Other threads charge their memory to it. */
  readonly slot: number
  readonly rank: Rank
  /** Set once the query has its result, and only sends it. */
  hold: ResponseHold | null = null
  /** Whether the attempt was cancelled in order to be repeated. */
  isRestarted = false
  /** How long storage workers have run this attempt, on all nodes. */
  workMs = 0
  /** Called when all work for this attempt has ended, which after a cancellation may be later than its response. */
  onEnd: (() => void) | null = null
  readonly #thread: ThreadMemory
  #account: MemoryAccount
  readonly #onFree: () => void
  /** The number of calls of `retain` that have not been released. */
  #holders = 0

  /** @param onFree called when the last holder has released the reservation. */
  constructor(thread: ThreadMemory, slot: number, rank: Rank, onFree: () => void) {
    super()
    this.slot = slot
    this.rank = rank
    this.#thread = thread
    this.#account = thread.open(slot)
    this.#onFree = onFree
  }

  /** Reserves memory for the main thread. Throws if the pool lacks it. */
  reserve(bytes: number): void {
    this.#account.reserve(bytes)
  }

  tryReserve(bytes: number): boolean {
    return this.#account.tryReserve(bytes)
  }

  /**
   * Runs work whose results are passed to a thread that reserves memory for them itself. Afterwards, everything that
   * any thread has reserved during `work` is released, so that the results do not count twice.
   */
  async handOver<T>(work: () => Promise<T>): Promise<T> {
    const { pool } = this.#thread
    const beforeBytes = pool.usedBytes(this.slot)
    const outerAccount = this.#account
    this.#account = this.#thread.open(this.slot)
    try {
      return await work()
    } finally {
      const bytes = pool.usedBytes(this.slot) - beforeBytes
      pool.discharge(this.slot, bytes)
      // What other threads have reserved are results that were copied to this thread. These copies are garbage now,
      // even if the work has failed
      this.#account.addGarbage(bytes - this.#account.usedBytes)
      this.#account.close()
      this.#account = outerAccount
    }
  }

  /** Keeps the memory reserved until the returned function is called, which may be done more than once. */
  retain(): () => void {
    let isHeld = true
    this.#holders++
    return () => {
      if (!isHeld) return
      isHeld = false
      this.#holders--
      if (this.#holders > 0) return
      this.#account.close()
      this.#onFree()
      this.onEnd?.()
      this.onEnd = null
    }
  }

  /**
   * Keeps the used memory reserved while the response is sent. Releasing the hold cancels the query's remaining work.
   */
  keepForResponse(): ResponseHold {
    const release = this.retain()
    // Gives back the memory that the pool has set aside for the query, but that it does not use
    this.#thread.pool.trim(this.slot)
    this.hold = {
      onPressure: null,
      release: () => {
        this.cancel()
        release()
      },
    }
    return this.hold
  }

  /** Cancels this attempt, and has the query run again later. */
  restart(): void {
    this.isRestarted = true
    this.cancel()
  }
}

/** The reservation of the query that a signal belongs to; null for work that has none. */
export function reservationOf(signal: Cancellation | undefined): Reservation | null {
  return signal instanceof Reservation ? signal : null
}
