// Lets concurrent write requests share their records, because in a hive each record costs every NATS server a sync.
//
// A fixed wait would limit the throughput of senders that wait for each response. So a flush happens as soon as the
// waiting requests are half of the recent peak of concurrent requests; the other half is being written meanwhile. With
// one or two senders, requests never wait.
import type { Clock, Timer } from '../../../core/ports/clock.ts'

const waitMsMax = 50
/**
 * Each flush lowers the peak by this factor. Otherwise, after a burst, requests would keep waiting for senders that
 * have gone quiet.
 */
const peakDecay = 0.8

export class GroupCommit {
  readonly #clock: Clock
  readonly #flush: () => void
  /** The requests that have not finished, whether they wait or are being written. */
  #activeCount = 0
  /** The highest number of concurrent requests during the last few flushes. */
  #peak = 0
  /** The requests that wait for the next flush. */
  #waitingCount = 0
  #timer: Timer | null = null

  constructor(clock: Clock, flush: () => void) {
    this.#clock = clock
    this.#flush = flush
  }

  /** @param appending an append whose samples wait for a flush. */
  add<T>(appending: Promise<T>): Promise<T> {
    this.#activeCount++
    this.#waitingCount++
    this.#peak = Math.max(this.#peak, this.#activeCount)

    if (this.#waitingCount >= this.#peak / 2) {
      this.#flushWaiting()
    } else {
      this.#timer ??= this.#clock.after(waitMsMax, () => {
        // Too few requests came in time, so the peak is outdated
        this.#peak = this.#activeCount
        this.#flushWaiting()
      })
    }
    return appending.finally(() => this.#activeCount--)
  }

  #flushWaiting(): void {
    this.#timer?.cancel()
    this.#timer = null
    this.#waitingCount = 0
    this.#peak *= peakDecay
    this.#flush()
  }
}
