// Runs queries and other reads within the memory that the budget has for them (src/core/base/query-memory/pool.ts).
//
//   attempt ──a reservation fails──▶ release everything ──▶ wait until the wanted memory is free ──▶ next attempt
//                                          └──▶ QUERY_LIMIT, if it could never be free
//
// Most queries need one attempt. Large ones fail early, because leaves reserve for all their series before they read
// them. Waiting queries get memory by priority, then by arrival. A waiting rule also restarts large queries of clients.
//
// In a hive, a query holds memory on its own node while its parts wait on others, so queries of two nodes could wait
// for each other. While such a part waits, the first in the queue therefore restarts queries that arrived after it
// (wound-wait): the oldest always proceeds.
//
// A reservation is the memory of one attempt, and `restart` cancels the attempt so that it is repeated. Clients'
// queries are all but those of rules; together they may use `pool.clientBytes`. A query is small if it needs at most
// 1/32 of the pool. Its rank is its priority and time of arrival.
import type { Cancellation } from '../../../core/base/cancel.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import { singleMetric, type MetricFamily } from '../../../core/base/metrics.ts'
import type { ThreadMemory } from '../../../core/base/query-memory/account.ts'
import { priorities, slotsMax, type MemoryPool, type Priority } from '../../../core/base/query-memory/pool.ts'
import { Reservation, type Rank } from '../../../core/base/query-memory/reservation.ts'
import type { Clock } from '../../../core/ports/clock.ts'

export type MemoryDemand = Readonly<{
  priority: Priority
  /** Set for a part of a query that another node runs: the wall time at which the query arrived there. */
  arrivedElsewhereMs?: number
  signal: Cancellation
  /** How long the query may wait, over all its attempts. */
  timeoutMs: number
  /** How the caller can ask for less, as an imperative: `select fewer series`. */
  advice: string
}>

export type QueryMemoryStatus = Readonly<{
  limitBytes: number
  reservedBytes: number
  waiting: number
  waits: number
  refusals: number
}>

/** A query that waits for memory. `isPart`: it is a part of a query that another node runs. */
type Waiter = Readonly<{ rank: Rank; isPart: boolean; bytes: number; admit: (reservation: Reservation) => void }>

/**
 * While queries wait, the queue is checked this often, because the limit changes with the heads and clients may become
 * slow.
 */
const checkEveryMs = 500
/** While queries run, the free memory of the process is measured this often. */
const measureEveryMs = 100
/**
 * A repeated attempt gets this multiple of the memory that the last one wanted when it failed, because the rest of the
 * query may need more.
 */
const retryGrowthFactor = 1.5
/** The first attempt begins with no memory, and reserves more as it runs. */
const firstAttemptBytes = 0
/** Orders the arrivals within one millisecond. */
const arrivalStepMs = 0.001

export class MemoryQueue {
  readonly pool: MemoryPool
  readonly #thread: ThreadMemory
  readonly #clock: Clock
  /** The pool counts the memory of each running query in a slot. Their numbers begin at 1. */
  readonly #freeSlots = Array.from({ length: slotsMax }, (_, i) => slotsMax - i)
  /** A reservation has a `hold` once its query only sends the response. Such a query cannot be restarted. */
  readonly #running = new Set<Reservation>()
  /** In the order in which they get memory. */
  readonly #waiting: Waiter[] = []
  readonly #freeBytes: (() => number) | undefined
  #isCheckScheduled = false
  #isMeasureScheduled = false
  #isPaused = false
  #lastArrivedMs = -Infinity
  #waitCount = 0
  #refusalCount = 0

  /** @param freeBytes measures how far the process is below its memory limit; negative above it. */
  constructor(thread: ThreadMemory, clock: Clock, freeBytes?: () => number) {
    this.#freeBytes = freeBytes
    this.pool = thread.pool
    this.#thread = thread
    this.#clock = clock
  }

  /**
   * Runs work with a reservation, which the work must pass on as the signal of its requests. The work may be run
   * several times. Throws QUERY_LIMIT if it needs more than a query can get, and QUERY_TIMEOUT or QUERY_CANCELED while
   * it waits.
   */
  async run<T>(demand: MemoryDemand, work: (reservation: Reservation) => Promise<T>): Promise<T> {
    const { priority, signal } = demand
    const rank = { priority, arrivedMs: demand.arrivedElsewhereMs ?? this.#nextArrivalMs() }
    const deadlineMs = this.#clock.monotonicMs() + demand.timeoutMs
    let reservation = this.#tryReserve(rank, firstAttemptBytes)
    reservation ??= await this.#wait(demand, rank, firstAttemptBytes, deadlineMs)

    for (;;) {
      const attempt = reservation
      // The memory is freed when all who have retained the reservation have released it
      const release = attempt.retain()
      const cancel = (): void => attempt.cancel()
      if (signal.aborted) cancel()
      else signal.addEventListener('abort', cancel, { once: true })

      let nextReservation: Promise<Reservation>
      try {
        return await work(attempt)
      } catch (thrown) {
        // Other workers may still be running their part
        attempt.cancel()
        // Nonzero only if the attempt has run out of memory
        const wantedBytes = this.pool.wantedBytes(attempt.slot)
        const mayRetry = wantedBytes !== 0 || attempt.isRestarted
        if (signal.aborted || !mayRetry) throw thrown
        if (wantedBytes > this.pool.limitOf(priority)) throw this.#refuse(demand, wantedBytes)

        // Queues before it releases its memory, so that later queries do not take it
        const retryBytes = Math.max(wantedBytes * retryGrowthFactor, this.pool.grantedBytes(attempt.slot))
        nextReservation = this.#wait(demand, rank, retryBytes, deadlineMs)
      } finally {
        signal.removeEventListener('abort', cancel)
        release()
      }
      reservation = await nextReservation
    }
  }

  /**
   * Makes all queries wait until the returned function is called. Running ones then start again, unless they are
   * sending a response.
   */
  pause(): () => void {
    this.#isPaused = true
    for (const reservation of Array.from(this.#running)) if (canRestart(reservation)) reservation.restart()
    return () => {
      this.#isPaused = false
      this.#admit()
    }
  }

  /** The queries that are sending their responses. */
  responses(): Reservation[] {
    return Array.from(this.#running).filter(({ hold }) => hold !== null)
  }

  /** To be called now and then: frees the memory of finished queries in the main thread. True if a burst has ended. */
  trim(): boolean {
    this.#thread.trim()
    return this.#thread.shrinkAfterBurst()
  }

  status(): QueryMemoryStatus {
    const { clientBytes: limitBytes, reservedBytes } = this.pool
    return {
      limitBytes,
      reservedBytes,
      waiting: this.#waiting.length,
      waits: this.#waitCount,
      refusals: this.#refusalCount,
    }
  }

  /** The wall time, with a fraction that orders the arrivals within one millisecond. */
  #nextArrivalMs(): number {
    const nowMs = this.#clock.nowMs()
    const isSameMillisecond = Math.floor(this.#lastArrivedMs) === Math.floor(nowMs)
    this.#lastArrivedMs = isSameMillisecond ? this.#lastArrivedMs + arrivalStepMs : nowMs
    return this.#lastArrivedMs
  }

  /** Returns null if the query has to wait. */
  #tryReserve(rank: Rank, bytes: number): Reservation | null {
    if (this.#isPaused) return null
    const { priority } = rank
    if (!this.#isMeasureScheduled) this.#measure()
    const slot = this.#freeSlots.at(-1)
    if (slot === undefined) return null
    // The limit may have shrunk since the size was chosen
    const isGranted = this.pool.open(slot, priority, Math.min(bytes, this.pool.limitOf(priority)))
    if (!isGranted) return null

    this.#freeSlots.pop()
    const reservation = new Reservation(this.#thread, slot, rank, () => {
      this.#running.delete(reservation)
      this.#thread.limitGarbage()
      this.pool.close(slot)
      this.#freeSlots.push(slot)
      if (this.#waiting.length > 0) this.#admit()
    })
    this.#running.add(reservation)
    return reservation
  }

  /**
   * Reservations are estimates, and allocators keep memory that has been freed. So while queries run, the pool also
   * follows the memory that the process really has left. Above the limit, the largest query of a client starts again.
   */
  #measure(): void {
    if (this.#freeBytes === undefined) return
    const { pool } = this
    const freeBytes = this.#freeBytes()
    pool.setRoom(pool.reservedBytes + freeBytes)
    if (freeBytes < 0 && pool.reservedBytes > pool.clientBytes) {
      const clients = Array.from(this.#running).filter(
        ({ rank, hold }) => rank.priority !== priorities.rule && hold === null,
      )
      const [largest] = clients.sort((a, b) => pool.grantedBytes(b.slot) - pool.grantedBytes(a.slot))
      if (largest !== undefined && !pool.isSmall(pool.grantedBytes(largest.slot))) largest.restart()
    }

    this.#isMeasureScheduled = true
    this.#clock.after(measureEveryMs, () => {
      this.#isMeasureScheduled = false
      if (this.#running.size > 0) this.#measure()
    })
  }

  /** Queues a query until `bytes` can be reserved for it. */
  #wait(
    { arrivedElsewhereMs, signal, advice }: MemoryDemand,
    rank: Rank,
    bytes: number,
    deadlineMs: number,
  ): Promise<Reservation> {
    if (!this.#isPaused) this.#waitCount++
    return new Promise((resolve, reject) => {
      const leaveQueue = (): void => {
        timer.cancel()
        signal.removeEventListener('abort', onAbort)
        this.#waiting.splice(this.#waiting.indexOf(waiter), 1)
      }
      const fail = (thrown: PromhiveError): void => {
        leaveQueue()
        reject(thrown)
        this.#admit()
      }
      const onAbort = (): void => fail(new PromhiveError('QUERY_CANCELED', 'query was canceled in query queue'))
      const timer = this.#clock.after(Math.max(0, deadlineMs - this.#clock.monotonicMs()), () => {
        if (this.#isPaused) return fail(new PromhiveError('QUERY_TIMEOUT', 'query timed out in query queue'))
        const needed = sizeText(bytes / retryGrowthFactor)
        const used = `${sizeText(this.pool.reservedBytes)} of ${sizeText(this.pool.clientBytes)}`
        const sizes = `it needs about ${needed}, and other queries use ${used}`
        const message = `query timed out waiting for memory: ${sizes}. Try again later, or ${advice}`
        fail(new PromhiveError('QUERY_TIMEOUT', message, { isWaitingForMemory: true }))
      })

      const admit = (reservation: Reservation): void => {
        leaveQueue()
        resolve(reservation)
      }
      const waiter: Waiter = { rank, isPart: arrivedElsewhereMs !== undefined, bytes, admit }
      signal.addEventListener('abort', onAbort, { once: true })
      this.#waiting.push(waiter)
      this.#waiting.sort((a, b) => compareRanks(a.rank, b.rank))
      this.#admit()
    })
  }

  /**
   * Grants memory to waiting queries in their order. Only small ones may pass a query that has to go on waiting.
   * @param isCheck whether the periodic check calls this.
   */
  #admit({ isCheck = false } = {}): void {
    if (this.#isPaused) return
    let isBlocked = false
    for (const waiter of this.#waiting.slice()) {
      if (isBlocked && !this.pool.isSmall(waiter.bytes)) continue
      const reservation = this.#tryReserve(waiter.rank, waiter.bytes)
      if (reservation === null) isBlocked = true
      else waiter.admit(reservation)
    }

    const firstWaiter = this.#waiting[0]
    this.pool.setWaiting(firstWaiter !== undefined)
    if (firstWaiter === undefined) return
    // Rules must not be late, and a waiting part may be in a deadlock with another node
    if (firstWaiter.rank.priority === priorities.rule || this.#waiting.some(({ isPart }) => isPart))
      this.#preempt(firstWaiter, isCheck)

    if (this.#isCheckScheduled) return
    this.#isCheckScheduled = true
    this.#clock.after(checkEveryMs, () => {
      this.#isCheckScheduled = false
      // Queries that are sending their responses cannot be restarted, so their senders are notified that others wait
      const isUrgent = this.#waiting[0]?.rank.priority === priorities.rule
      if (this.#waiting.length > 0 && !this.#isPaused)
        for (const { hold } of Array.from(this.#running)) hold?.onPressure?.(isUrgent)
      this.#admit({ isCheck: true })
    })
  }

  /**
   * Restarts the largest running queries that rank after a waiting one, until that frees enough for it.
   * @param hasWaited whether small ones are restarted too. Most of them end within moments by themselves.
   */
  #preempt({ rank, bytes }: Waiter, hasWaited: boolean): void {
    const sizeOf = ({ slot }: Reservation): number => this.pool.grantedBytes(slot)
    const running = Array.from(this.#running)
    const limitBytes = this.pool.limitOf(rank.priority)
    // What the waiter needs beyond the free memory, and beyond what cancelled queries are about to release
    let missingBytes = Math.min(bytes, limitBytes) - (limitBytes - this.pool.reservedBytes)
    for (const reservation of running) if (reservation.aborted) missingBytes -= sizeOf(reservation)

    const candidates = running.filter(
      (reservation) => compareRanks(reservation.rank, rank) > 0 && canRestart(reservation) && sizeOf(reservation) > 0,
    )
    for (const reservation of candidates.sort((a, b) => sizeOf(b) - sizeOf(a))) {
      if (missingBytes <= 0) return
      if (!hasWaited && this.pool.isSmall(sizeOf(reservation))) return
      missingBytes -= sizeOf(reservation)
      reservation.restart()
    }
  }

  #refuse({ priority, advice }: MemoryDemand, wantedBytes: number): PromhiveError {
    this.#refusalCount++
    const limitBytes = this.pool.limitOf(priority)
    const sizes = `it needs at least ${sizeText(wantedBytes)} of memory, and one query may use ${sizeText(limitBytes)}`
    return new PromhiveError(
      'QUERY_LIMIT',
      `cannot run the query: ${sizes}. Either ${advice}, or raise the server's memory limit`,
      {
        wantedBytes,
        limitBytes,
      },
    )
  }
}

/** False for a query that is sending its response, or has been cancelled already. */
function canRestart({ hold, aborted }: Reservation): boolean {
  return hold === null && !aborted
}

function compareRanks(a: Rank, b: Rank): number {
  return a.priority - b.priority || a.arrivedMs - b.arrivedMs
}

export function queryMemoryMetrics({
  limitBytes,
  reservedBytes,
  waiting,
  waits,
  refusals,
}: QueryMemoryStatus): MetricFamily[] {
  const family = (kind: 'gauge' | 'counter', name: string, help: string, value: number): MetricFamily =>
    singleMetric(kind, `promhive_query_memory_${name}`, help, value)
  return [
    family(
      'gauge',
      'limit_bytes',
      'Memory that all queries may reserve, including what they may borrow from the head.',
      limitBytes,
    ),
    family('gauge', 'reserved_bytes', 'Memory that running queries and their responses have reserved.', reservedBytes),
    family('gauge', 'waiting_queries', 'Queries that wait for memory.', waiting),
    family('counter', 'waits_total', 'Number of times a query had to wait for memory.', waits),
    family(
      'counter',
      'refusals_total',
      'Queries that failed because they need more memory than one query may use.',
      refusals,
    ),
  ]
}

function sizeText(bytes: number): string {
  const mib = bytes / 2 ** 20
  if (mib >= 1024) return `${(mib / 1024).toFixed(1)} GiB`
  const decimals = mib < 10 ? 1 : 0
  return `${mib.toFixed(decimals)} MiB`
}
