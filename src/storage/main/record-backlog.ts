// Makes the readers of logs wait while a storage worker is behind.
//
// A worker applies all records in its port before it continues a query. If readers refilled the port at once, rules
// would not finish until a backlog of days was applied. So while a query is running, readers wait until the worker has
// applied what it had, and then a little longer.
import type { Clock, Timer } from '../../ports/clock.ts'

/** Reading a log is much faster than applying it. Without this limit, a whole backlog would wait in the port. */
export const unappliedBytesMax = 8 << 20
/** The time that queries get, relative to the time that the records before them took. */
const queryShare = 0.5
const queryMsMax = 2_000

/** One wait of the readers. */
type Wait = {
  readonly ended: PromiseWithResolvers<void>
  readonly startMs: number
  /** What is left of the records that the worker had at the start. */
  bytesLeft: number
  /** Ends the time for queries. */
  timer: Timer | null
}

export class RecordBacklog {
  readonly #clock: Clock
  /** The size of the records that the worker has been sent, and has yet to apply. */
  #unappliedBytes = 0
  #queries = 0
  #wait: Wait | null = null

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Resolves when the worker can take more records. */
  room(): Promise<void> {
    if (this.#unappliedBytes > unappliedBytesMax)
      this.#wait ??= {
        ended: Promise.withResolvers(),
        startMs: this.#clock.monotonicMs(),
        bytesLeft: this.#unappliedBytes,
        timer: null,
      }
    return this.#wait?.ended.promise ?? Promise.resolve()
  }

  sent(bytes: number): void {
    this.#unappliedBytes += bytes
  }

  applied(bytes: number): void {
    this.#unappliedBytes -= bytes
    if (this.#wait !== null) this.#wait.bytesLeft -= bytes
    this.#checkWait()
  }

  /** Notes that the worker has been sent a query. Returns the function to call when it has responded. */
  beginQuery(): () => void {
    this.#queries++
    return () => {
      this.#queries--
      this.#checkWait()
    }
  }

  /** Forgets the records of a worker that has ended. */
  clear(): void {
    this.#unappliedBytes = 0
    this.#endWait()
  }

  #checkWait(): void {
    const wait = this.#wait
    if (wait === null || this.#unappliedBytes > unappliedBytesMax) return
    if (this.#queries === 0) return this.#endWait()
    if (wait.bytesLeft > 0) return

    const recordsMs = this.#clock.monotonicMs() - wait.startMs
    wait.timer ??= this.#clock.after(Math.min(queryMsMax, recordsMs * queryShare), () => this.#endWait())
  }

  #endWait(): void {
    this.#wait?.timer?.cancel()
    this.#wait?.ended.resolve()
    this.#wait = null
  }
}
