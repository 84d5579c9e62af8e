// Accounts for the memory of queries in one thread. All threads share a pool (pool.ts), in which each query has a
// numbered slot. A query reserves memory in its `MemoryAccount`, which charges that slot.
//
// Memory that a query has dropped stays resident until V8 collects it, which V8 may put off for hundreds of megabytes.
// So `ThreadMemory` counts this garbage, and forces a collection when there is too much.
//
// A query never waits for memory while it holds some. It fails, and the queue (src/storage/shards/main/memory-queue.ts)
// runs it again when enough is free. Queries of rules have priority over those of clients, which come from the HTTP
// API.
import { stepsWhile, type Steps } from '../steps.ts'
import { PromhiveError } from '../errors.ts'
import { threadCaches } from '../memory/thread-caches.ts'
import { QueryBursts } from './bursts.ts'
import type { CacheLoan } from './cache-loan.ts'
import { priorities, type MemoryPool } from './pool.ts'

/** The slot for work whose memory is not limited. */
const unlimitedSlot = 0
/** The pool is charged in multiples of this size, so that most reservations touch no shared memory. */
const chargeStepBytes = 64 << 10
/** The share of the pool that the garbage of all threads may have. */
const garbageShare = 1 / 4
/** Less garbage in a thread is never worth a collection. */
const garbageBytesMin = 8 << 20
/**
 * The garbage of smaller queries is left to V8, which frees most of it with the young objects. A forced collection also
 * discards the compiled code of the query engine, so the many small queries of rules must not trigger one.
 */
export const youngGarbageBytes = 2 << 20
/** The approximate garbage that even the smallest query leaves, without reserving it. */
const unreservedGarbageBytes = 64 << 10

/** Runs a full garbage collection in this thread. `shrink` also returns the heap's free pages to the system. */
export type CollectGarbage = (mode?: 'shrink') => void

/** Counts the garbage of all queries in one thread, and decides when to collect it. */
export class ThreadMemory {
  readonly pool: MemoryPool
  /** Detects the end of a burst of clients' queries, such as a visit to a dashboard. */
  readonly bursts = new QueryBursts()
  readonly #collect: CollectGarbage | undefined
  readonly #measureBufferBytes: () => number
  readonly #loan: CacheLoan | undefined
  #garbageBytes = 0
  /** The lowest result of `#measureBufferBytes` since the last collection. */
  #lowestBufferBytes = Infinity

  /**
   * @param collect without it, no collection is forced.
   * @param bufferBytes measures this thread's array buffers, including those that await garbage collection.
   * @param loan the memory that this thread's caches have borrowed while the head and queries do not need it.
   */
  constructor(pool: MemoryPool, collect?: CollectGarbage, bufferBytes = (): number => 0, loan?: CacheLoan) {
    this.#loan = loan
    this.#measureBufferBytes = bufferBytes
    this.pool = pool
    this.#collect = collect
  }

  /** @param slot the slot of the query's reservation; 0 for work that is not limited. */
  open(slot: number): MemoryAccount {
    return new MemoryAccount(this, slot)
  }

  addGarbage(bytes: number): void {
    this.#garbageBytes += bytes
  }

  /**
   * Collects the garbage if it exceeds this thread's share. The caller must have dropped its references to the counted
   * memory, or the collection cannot free it.
   */
  limitGarbage(): void {
    if (this.#exceedsShare(this.#garbageBytes)) this.#collectNow()
    else this.limitBuffers()
  }

  /**
   * While the process is short of memory, collects the garbage if buffers have grown by more than this thread's share.
   * Reads leave buffers that no query accounts for, such as pages evicted from the cache, and V8 lets them reach tens
   * of megabytes.
   */
  limitBuffers(): void {
    if (this.pool.isShort) this.#limitBufferGrowth()
  }

  /** Takes back the memory that caches have borrowed, as far as the head or queries need it now. */
  limitCaches(): void {
    const droppedBytes = this.#loan?.repay() ?? 0
    if (droppedBytes === 0) return
    this.addGarbage(droppedBytes)
    this.limitGarbage()
  }

  /**
   * Limits buffer growth after each step, for work that reads a whole block. Unlike `limitBuffers`, it does so even if
   * the pool reports no shortage, because shortages are measured only while queries run.
   */
  *limitingBuffers<T>(steps: Steps<T>): Steps<T> {
    const result = yield* stepsWhile(steps, () => {
      this.#limitBufferGrowth()
      return true
    })
    return result!.value
  }

  #limitBufferGrowth(): void {
    const bytes = this.#measureBufferBytes()
    this.#lowestBufferBytes = Math.min(this.#lowestBufferBytes, bytes)
    if (this.#exceedsShare(bytes - this.#lowestBufferBytes)) this.#collectNow()
  }

  /**
   * Collects the garbage unless there is very little, and lets caches borrow again. To be called now and then, so that
   * an idle server returns its memory.
   */
  trim(): void {
    this.#loan?.renew()
    if (this.#garbageBytes >= garbageBytesMin) this.#collectNow()
  }

  /**
   * Returns memory to the system after a burst of clients' queries has ended. To be called about once a minute.
   * @param dropCaches empties further caches that queries have filled.
   * @returns whether a burst has ended.
   */
  shrinkAfterBurst(dropCaches?: () => void): boolean {
    if (!this.bursts.check()) return false
    threadCaches.selections.clear()
    dropCaches?.()
    this.#collect?.('shrink')
    return true
  }

  #exceedsShare(bytes: number): boolean {
    if (bytes < garbageBytesMin) return false

    // The threads are the storage workers and the main thread
    const threads = this.pool.setup.workers + 1
    // `clientBytes` is the part of the pool that clients' queries may use
    return bytes > (this.pool.clientBytes * garbageShare) / threads
  }

  #collectNow(): void {
    this.#garbageBytes = 0
    this.#collect?.()
    this.#lowestBufferBytes = this.#measureBufferBytes()
  }
}

/** The memory of one query in one thread. */
export class MemoryAccount {
  readonly #thread: ThreadMemory
  readonly #slot: number
  /** The bytes that the query has reserved. */
  #reservedBytes = 0
  /** The bytes taken from the pool. Reservations up to this size need no further charge. */
  #chargedBytes = 0
  #garbageBytes = 0

  constructor(thread: ThreadMemory, slot: number) {
    this.#thread = thread
    this.#slot = slot
  }

  get usedBytes(): number {
    return this.#reservedBytes
  }

  /** The most that this query can get, after waiting for others. */
  get limitBytes(): number {
    const { pool } = this.#thread
    if (this.#slot === unlimitedSlot) return Infinity
    return pool.limitOf(pool.isOfRule(this.#slot) ? priorities.rule : priorities.client)
  }

  /**
   * To be called before memory is allocated. Throws if the pool lacks it; the query must then fail, so that it can be
   * run again.
   */
  reserve(bytes: number): void {
    if (!this.tryReserve(bytes)) throw memoryShortage()
  }

  tryReserve(bytes: number): boolean {
    if (!this.#ensureCharged(bytes)) return false
    this.#reservedBytes += bytes
    return true
  }

  /**
   * Charges the pool in advance, so that further reservations of up to `bytes` in total succeed. Throws like `reserve`.
   */
  expect(bytes: number): void {
    if (!this.#ensureCharged(bytes)) throw memoryShortage()
  }

  #ensureCharged(bytes: number): boolean {
    const missingBytes = this.#reservedBytes + bytes - this.#chargedBytes
    if (missingBytes <= 0 || this.#slot === unlimitedSlot) return true

    const extraBytes = Math.ceil(missingBytes / chargeStepBytes) * chargeStepBytes
    if (!this.#thread.pool.charge(this.#slot, extraBytes)) return false
    this.#chargedBytes += extraBytes
    this.#thread.limitCaches()
    this.#thread.limitBuffers()
    return true
  }

  addGarbage(bytes: number): void {
    // The thread counts none of this query's garbage until it exceeds `youngGarbageBytes`, and then all of it
    const countedBytes = (): number => (this.#garbageBytes > youngGarbageBytes ? this.#garbageBytes : 0)
    const beforeBytes = countedBytes()
    this.#garbageBytes += bytes
    this.#thread.addGarbage(countedBytes() - beforeBytes)
  }

  /** Counts reserved bytes as garbage. They stay charged to the pool, so the query can reserve them again. */
  release(bytes: number): void {
    this.#reservedBytes -= bytes
    this.addGarbage(bytes)
    this.#thread.limitGarbage()
  }

  /**
   * Sets the reservation to the bytes that the query still refers to. Unlike `release`, it returns the spare charge to
   * the pool. Throws like `reserve` if the reservation cannot grow.
   */
  settle(liveBytes: number): void {
    if (liveBytes >= this.#reservedBytes) return this.reserve(liveBytes - this.#reservedBytes)
    this.release(this.#reservedBytes - liveBytes)
    const spareBytes = Math.floor((this.#chargedBytes - liveBytes) / chargeStepBytes) * chargeStepBytes
    if (spareBytes > 0) {
      this.#thread.pool.discharge(this.#slot, spareBytes)
      this.#chargedBytes -= spareBytes
    }
  }

  /**
   * Counts all memory as garbage of this thread. The slot stays charged until the queue frees it, because results may
   * be on their way to another thread.
   */
  close(): void {
    this.addGarbage(this.#reservedBytes)
    // Only clients' queries count towards a burst: rules would soon need the same memory again
    const isClientQuery = this.#slot !== unlimitedSlot && !this.#thread.pool.isOfRule(this.#slot)
    if (isClientQuery) this.#thread.bursts.add(unreservedGarbageBytes + this.#garbageBytes)
    this.#reservedBytes = 0
    this.#chargedBytes = 0
  }
}

/** Clients never see this error: the queue replaces it by another attempt, or by a message with the sizes. */
export function memoryShortage(): PromhiveError {
  return new PromhiveError('QUERY_LIMIT', 'cannot run the query: not enough memory is free')
}
