// Makes the readers of logs wait while a storage worker is behind.
//
// A worker applies all records in its message port before it begins or continues a request, such as a query. If readers
// refilled the port at once, a rule's query could not finish until a backlog of days had been applied. So while a
// request is pending, readers wait until the worker has applied the records that it had, and then a little longer.
import type { Clock, Timer } from '../../../core/ports/clock.ts'

/** Reading a log is much faster than applying it. Without this limit, a whole backlog would wait in the port. */
export const unappliedBytesMax = 8 << 20
/** A slow worker is sent only as many records as it can apply in this time, because each request waits for them. */
const unappliedMsMax = 500
/** The limit does not fall below this, however slow the worker is. */
const limitBytesMin = 256 << 10
/** The time that readers leave to pending requests, as a share of the time that applying the earlier records took. */
const requestShare = 0.5
const requestMsMax = 2_000

/** One wait of the readers. */
type Wait = {
  readonly ended: PromiseWithResolvers<void>
  readonly startMs: number
  /** The size of the records that the worker had at the start. */
  readonly startBytes: number
  appliedBytes: number
  /** Set once `startBytes` are applied. Ends the wait when pending requests have had their share of time. */
  timer: Timer | null
}

export class RecordBacklog {
  readonly #clock: Clock
  /** The size of the records that the worker has been sent, and has yet to apply. */
  #unappliedBytes = 0
  #bytesMax = unappliedBytesMax
  #pendingRequests = 0
  #wait: Wait | null = null

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** The limit on unapplied records. It follows the worker's speed during the last wait. */
  get bytesMax(): number {
    return this.#bytesMax
  }

  /** Resolves when the worker can take more records. */
  waitForRoom(): Promise<void> {
    if (this.#unappliedBytes > this.#bytesMax)
      this.#wait ??= {
        ended: Promise.withResolvers(),
        startMs: this.#clock.monotonicMs(),
        startBytes: this.#unappliedBytes,
        appliedBytes: 0,
        timer: null,
      }
    return this.#wait?.ended.promise ?? Promise.resolve()
  }

  /** Notes that the worker has been sent records. */
  sent(bytes: number): void {
    this.#unappliedBytes += bytes
  }

  /** Notes that the worker has applied records, adapts the limit to its speed, and may let the readers continue. */
  applied(bytes: number): void {
    this.#unappliedBytes -= bytes
    const wait = this.#wait
    if (wait === null || wait.timer !== null || bytes === 0) return

    wait.appliedBytes += bytes
    const waitedMs = this.#clock.monotonicMs() - wait.startMs
    const bytesPerMs = wait.appliedBytes / waitedMs
    const applicableBytes = bytesPerMs * unappliedMsMax
    this.#bytesMax = Math.max(limitBytesMin, Math.min(unappliedBytesMax, applicableBytes))

    if (this.#mayContinue) this.#endWait()
    else if (wait.appliedBytes >= wait.startBytes)
      wait.timer = this.#clock.after(Math.min(requestMsMax, waitedMs * requestShare), () => this.#endWait())
  }

  /** Notes that the worker has been sent a request. Returns the function to call when it has responded. */
  beginRequest(): () => void {
    this.#pendingRequests++
    return () => {
      this.#pendingRequests--
      if (this.#mayContinue) this.#endWait()
    }
  }

  /** Forgets the records of a worker that has ended. */
  clear(): void {
    this.#unappliedBytes = 0
    this.#endWait()
  }

  get #mayContinue(): boolean {
    return this.#pendingRequests === 0 && this.#unappliedBytes <= this.#bytesMax
  }

  #endWait(): void {
    this.#wait?.timer?.cancel()
    this.#wait?.ended.resolve()
    this.#wait = null
  }
}
