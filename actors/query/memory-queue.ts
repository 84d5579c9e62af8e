// Runs queries and other reads within the memory that the budget has for them (src/base/query-memory/pool.ts).
//
//   attempt ──a reservation fails──▶ release everything ──▶ wait until the wanted memory is free ──▶ next attempt
//                                          └──▶ QUERY_LIMIT, if it could never be free
//
// Most queries need one attempt. Large ones fail early, because leaves reserve for all their series before they read them. Waiting queries
// get memory by priority, then by arrival. A waiting rule also makes large queries of clients start again.
import type { Cancellation } from '../../src/base/cancel.ts'
import { PromhiveError } from '../../src/base/errors.ts'
import type { MetricFamily } from '../../src/base/metrics.ts'
import type { ThreadMemory } from '../../src/base/query-memory/account.ts'
import { priorities, slotsMax, type MemoryPool, type Priority } from '../../src/base/query-memory/pool.ts'
import { Reservation } from '../../src/base/query-memory/reservation.ts'
import type { Clock } from '../../src/ports/clock.ts'

export type MemoryDemand = Readonly<{
  priority: Priority
  signal: Cancellation
  /** How long the query may wait, over all its attempts. */
  timeoutMs: number
  /** How the caller can ask for less, as an imperative: `select fewer series`. */
  advice: string
}>

export type QueryMemoryStatus = Readonly<{ limitBytes: number; reservedBytes: number; waiting: number; waits: number; refusals: number }>

type Waiter = Readonly<{ priority: Priority; arrival: number; bytes: number; admit: (reservation: Reservation) => void }>

/** While queries wait, the queue is checked this often, because the limit changes with the heads and clients may become slow. */
const checkMs = 500
/** A repeated attempt gets this multiple of what the last one wanted, because it is known only up to the point of failure. */
const growth = 1.5

export class MemoryQueue {
  readonly pool: MemoryPool
  readonly #thread: ThreadMemory
  readonly #clock: Clock
  readonly #freeSlots = Array.from({ length: slotsMax }, (_, i) => slotsMax - i)
  readonly #running = new Set<Reservation>()
  /** In the order in which they get memory. */
  readonly #waiting: Waiter[] = []
  #isCheckDue = false
  #arrivals = 0
  #waits = 0
  #refusals = 0

  constructor(thread: ThreadMemory, clock: Clock) {
    this.pool = thread.pool
    this.#thread = thread
    this.#clock = clock
  }

  /**
   * Runs work with a reservation, which the work must pass on as the signal of its requests. The work may be run several times.
   * Throws QUERY_LIMIT if it needs more than a query can get, and QUERY_TIMEOUT or QUERY_CANCELED while it waits.
   */
  async run<T>(demand: MemoryDemand, work: (reservation: Reservation) => Promise<T>): Promise<T> {
    const { priority, signal } = demand
    const arrival = this.#arrivals++
    const deadlineMs = this.#clock.monotonicMs() + demand.timeoutMs
    let reservation = this.#open(priority, 0) ?? (await this.#wait(demand, arrival, 0, deadlineMs))
    for (;;) {
      const attempt = reservation
      const release = attempt.retain()
      const cancel = (): void => attempt.cancel()
      if (signal.aborted) cancel()
      else signal.addEventListener('abort', cancel, { once: true })
      let next: Promise<Reservation>
      try {
        return await work(attempt)
      } catch (thrown) {
        // Other workers may still be running their part
        attempt.cancel()
        const wanted = this.pool.wantedBytes(attempt.slot)
        if (signal.aborted || (wanted === 0 && !attempt.isRestarted)) throw thrown
        if (wanted > this.pool.limitOf(priority)) throw this.#refusal(demand, wanted)
        // Queues before it releases its memory, so that later queries do not take it
        next = this.#wait(demand, arrival, Math.max(wanted * growth, this.pool.grantedBytes(attempt.slot)), deadlineMs)
      } finally {
        signal.removeEventListener('abort', cancel)
        release()
      }
      reservation = await next
    }
  }

  /** To be called now and then: returns the memory of finished queries in the main thread. */
  trim(): void {
    this.#thread.trim()
  }

  status(): QueryMemoryStatus {
    const { limitBytes, reservedBytes } = this.pool
    return { limitBytes, reservedBytes, waiting: this.#waiting.length, waits: this.#waits, refusals: this.#refusals }
  }

  #open(priority: Priority, bytes: number): Reservation | null {
    const slot = this.#freeSlots.at(-1)
    // The limit may have shrunk since the size was chosen
    if (slot === undefined || !this.pool.open(slot, priority, Math.min(bytes, this.pool.limitOf(priority)))) return null
    this.#freeSlots.pop()
    const reservation = new Reservation(this.#thread, slot, priority, () => {
      this.#running.delete(reservation)
      this.#thread.limitGarbage()
      this.pool.close(slot)
      this.#freeSlots.push(slot)
      if (this.#waiting.length > 0) this.#admit()
    })
    this.#running.add(reservation)
    return reservation
  }

  #wait({ priority, signal, advice }: MemoryDemand, arrival: number, bytes: number, deadlineMs: number): Promise<Reservation> {
    this.#waits++
    return new Promise((resolve, reject) => {
      const leave = (): void => {
        timer.cancel()
        signal.removeEventListener('abort', canceled)
        this.#waiting.splice(this.#waiting.indexOf(waiter), 1)
      }
      const fail = (thrown: PromhiveError): void => {
        leave()
        reject(thrown)
        this.#admit()
      }
      const canceled = (): void => fail(new PromhiveError('QUERY_CANCELED', 'query was canceled in query queue'))
      const timer = this.#clock.after(Math.max(0, deadlineMs - this.#clock.monotonicMs()), () => {
        const sizes = `it needs about ${sizeText(bytes / growth)}, and other queries use ${sizeText(this.pool.reservedBytes)} of ${sizeText(this.pool.limitBytes)}`
        const message = `query timed out waiting for memory: ${sizes}. Try again later, or ${advice}`
        fail(new PromhiveError('QUERY_TIMEOUT', message, { isWaitingForMemory: true }))
      })
      const admit = (reservation: Reservation): void => {
        leave()
        resolve(reservation)
      }
      const waiter: Waiter = { priority, arrival, bytes, admit }
      signal.addEventListener('abort', canceled, { once: true })
      this.#waiting.push(waiter)
      this.#waiting.sort((a, b) => a.priority - b.priority || a.arrival - b.arrival)
      this.#admit()
    })
  }

  /** Grants memory to waiting queries in their order. Only small ones may pass a query that has to go on waiting. */
  #admit(): void {
    let isBlocked = false
    for (const waiter of this.#waiting.slice()) {
      if (isBlocked && !this.pool.isSmall(waiter.bytes)) continue
      const reservation = this.#open(waiter.priority, waiter.bytes)
      if (reservation === null) isBlocked = true
      else waiter.admit(reservation)
    }
    const first = this.#waiting[0]
    this.pool.setWaiting(first !== undefined)
    if (first === undefined) return
    if (first.priority === priorities.rule) this.#preempt(first.bytes)
    if (this.#isCheckDue) return
    this.#isCheckDue = true
    this.#clock.after(checkMs, () => {
      this.#isCheckDue = false
      const isUrgent = this.#waiting[0]?.priority === priorities.rule
      if (this.#waiting.length > 0) for (const { hold } of Array.from(this.#running)) hold?.onPressure?.(isUrgent)
      this.#admit()
    })
  }

  /** Restarts the largest running queries of clients, until that frees enough for a rule. */
  #preempt(bytes: number): void {
    const sizeOf = ({ slot }: Reservation): number => this.pool.grantedBytes(slot)
    const { limitBytes, reservedBytes } = this.pool
    const running = Array.from(this.#running)
    let missing = Math.min(bytes, limitBytes) - (limitBytes - reservedBytes)
    for (const reservation of running) if (reservation.aborted) missing -= sizeOf(reservation)
    const others = running.filter(({ priority, hold, aborted }) => priority !== priorities.rule && hold === null && !aborted)
    for (const reservation of others.sort((a, b) => sizeOf(b) - sizeOf(a))) {
      if (missing <= 0 || this.pool.isSmall(sizeOf(reservation))) return
      missing -= sizeOf(reservation)
      reservation.restart()
    }
  }

  #refusal({ priority, advice }: MemoryDemand, wantedBytes: number): PromhiveError {
    this.#refusals++
    const limitBytes = this.pool.limitOf(priority)
    const sizes = `it needs at least ${sizeText(wantedBytes)} of memory, and one query may use ${sizeText(limitBytes)}`
    return new PromhiveError('QUERY_LIMIT', `cannot run the query: ${sizes}. Either ${advice}, or raise the server's memory limit`, {
      wantedBytes,
      limitBytes,
    })
  }
}

export function queryMemoryMetrics({ limitBytes, reservedBytes, waiting, waits, refusals }: QueryMemoryStatus): MetricFamily[] {
  const family = (kind: 'gauge' | 'counter', name: string, help: string, value: number): MetricFamily => ({
    name: `promhive_query_memory_${name}`,
    help,
    kind,
    samples: [{ suffix: '', labels: [], value }],
  })
  return [
    family('gauge', 'limit_bytes', 'Memory that all queries may reserve, including what they may borrow from the head.', limitBytes),
    family('gauge', 'reserved_bytes', 'Memory that running queries and their responses have reserved.', reservedBytes),
    family('gauge', 'waiting_queries', 'Queries that wait for memory.', waiting),
    family('counter', 'waits_total', 'Number of times a query had to wait for memory.', waits),
    family('counter', 'refusals_total', 'Queries that failed because they need more memory than one query may use.', refusals),
  ]
}

function sizeText(bytes: number): string {
  const mib = bytes / 2 ** 20
  return mib >= 1024 ? `${(mib / 1024).toFixed(1)} GiB` : `${mib.toFixed(mib < 10 ? 1 : 0)} MiB`
}
