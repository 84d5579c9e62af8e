// Lets write requests share their records, because in a hive each record costs every NATS server a sync, and a request
// becomes a record in every shard.
//
// A fixed wait would limit the throughput of senders that wait for each response. So a request normally waits only
// until the waiting requests are half of the recent peak of concurrent requests; the other half is being written
// meanwhile. With one or two senders, it never waits.
//
// Many independent senders are rarely concurrent, so that rule saves them nothing. They wait for each other if the node
// writes more records than its budget, unless waiting would hold up a sender that has more to send.
import type { Clock, Timer } from '../../../core/ports/clock.ts'

const concurrentWaitMsMax = 50
/**
 * Each flush lowers the peak by this factor. Otherwise, after a burst, requests would keep waiting for senders that
 * have gone quiet.
 */
const peakDecay = 0.8

/** The budget is one record in this time. What was not used in the last `burstMs` can be used at once. */
const msPerRecord = 25
const burstMs = 10_000
export const budgetWaitMsMax = 400
/** A record with this many samples costs little for each of them, so nothing is gained by waiting for more. */
const fullRecordSamples = 1_000
/** A request that arrives this soon after a response was probably waiting for it. */
const followsResponseMs = 25
/** Older samples do not wait, so a distant sender with a single queue falls no further behind than this. */
const freshMsMax = 1_000

/** `timeMs` is the timestamp of one of the samples. */
export type GroupedRequest = Readonly<{ samples: number; timeMs: number }>

export class GroupCommit {
  readonly #clock: Clock
  readonly #flush: () => void
  readonly #shardCount: () => number
  /** The requests that have not finished, whether they wait or are being written, oldest first. */
  readonly #active = new Set<Readonly<{ startMs: number }>>()
  /** The highest number of concurrent requests during the last few flushes. */
  #peak = 0
  /** The requests that wait for the next flush, and their samples. */
  #waitingCount = 0
  #waitingSamples = 0
  #timer: Readonly<{ dueMs: number; timer: Timer }> | null = null
  /** Monotonic times: from which the budget allows the next flush, and at which a request last finished. */
  #withinBudgetMs = -Infinity
  #lastResponseMs = -Infinity

  constructor(clock: Clock, flush: () => void, shardCount: () => number) {
    this.#clock = clock
    this.#flush = flush
    this.#shardCount = shardCount
  }

  /** The age of the oldest unfinished request; 0 if there is none. */
  get longestWaitMs(): number {
    const [oldest] = this.#active
    return oldest === undefined ? 0 : this.#clock.monotonicMs() - oldest.startMs
  }

  /** @param appending an append whose samples wait for a flush. */
  add<T>(appending: Promise<T>, { samples, timeMs }: GroupedRequest): Promise<T> {
    const nowMs = this.#clock.monotonicMs()
    const request = { startMs: nowMs }
    this.#active.add(request)
    this.#waitingCount++
    this.#waitingSamples += samples
    this.#peak = Math.max(this.#peak, this.#active.size)

    const hasMoreToSend = nowMs - this.#lastResponseMs <= followsResponseMs || this.#clock.nowMs() - timeMs > freshMsMax
    const areRecordsFull = this.#waitingSamples >= fullRecordSamples * this.#shardCount()
    const waitsForBudget = nowMs < this.#withinBudgetMs && !hasMoreToSend && !areRecordsFull

    if (waitsForBudget) this.#flushBy(this.#withinBudgetMs)
    else if (this.#waitingCount >= this.#peak / 2) this.#flushWaiting()
    else this.#flushBy(nowMs + concurrentWaitMsMax)

    return appending.finally(() => {
      this.#active.delete(request)
      this.#lastResponseMs = this.#clock.monotonicMs()
    })
  }

  #flushBy(dueMs: number): void {
    if (this.#timer !== null && this.#timer.dueMs <= dueMs) return
    this.#timer?.timer.cancel()
    const timer = this.#clock.after(dueMs - this.#clock.monotonicMs(), () => {
      // Too few requests came in time, so the peak is outdated
      this.#peak = this.#active.size
      this.#flushWaiting()
    })
    this.#timer = { dueMs, timer }
  }

  #flushWaiting(): void {
    const nowMs = this.#clock.monotonicMs()
    const records = Math.min(this.#shardCount(), this.#waitingSamples)
    const usedUntilMs = Math.max(this.#withinBudgetMs, nowMs - burstMs) + records * msPerRecord
    this.#withinBudgetMs = Math.min(usedUntilMs, nowMs + budgetWaitMsMax)

    this.#timer?.timer.cancel()
    this.#timer = null
    this.#waitingCount = 0
    this.#waitingSamples = 0
    this.#peak *= peakDecay
    this.#flush()
  }
}
