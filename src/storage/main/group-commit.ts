// Lets concurrent write requests share their records, because in a hive each record costs every NATS server a sync.
//
// A fixed wait would limit the throughput of senders that wait for each response. So requests wait only until half of
// the recently concurrent ones are together, while the other half is being written. One or two senders never wait.
import type { Clock, Timer } from '../../ports/clock.ts'

const waitMsMax = 50
/**
 * Each flush lowers the peak. Otherwise, after one burst, a busy sender would have to keep the pace of occasional ones.
 */
const peakDecay = 0.8

export class GroupCommit {
  readonly #clock: Clock
  readonly #flush: () => void
  #active = 0
  /** The most concurrent requests of the last few flushes. */
  #peak = 0
  #waiting = 0
  #timer: Timer | null = null

  constructor(clock: Clock, flush: () => void) {
    this.#clock = clock
    this.#flush = flush
  }

  /** @param appending an append whose samples wait for a flush. */
  add<T>(appending: Promise<T>): Promise<T> {
    this.#peak = Math.max(this.#peak, ++this.#active)
    if (++this.#waiting >= this.#peak / 2) this.#release()
    else
      this.#timer ??= this.#clock.after(waitMsMax, () => {
        this.#peak = this.#active
        this.#release()
      })
    return appending.finally(() => this.#active--)
  }

  #release(): void {
    this.#timer?.cancel()
    this.#timer = null
    this.#waiting = 0
    this.#peak *= peakDecay
    this.#flush()
  }
}
