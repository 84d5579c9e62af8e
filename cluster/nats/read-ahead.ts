// The queue between a feed, which pushes the records of a log, and a reader that takes them one by one (log.ts).
import type { Clock } from '../../src/core/ports/clock.ts'
import type { LogReadFailure, LogRecord } from '../ports.ts'

/** The feed pauses when this many records are queued, and resumes below half of that. */
const recordsMax = 256

export class ReadAhead {
  /** Why the feed has ended. The records that are still queued are valid. */
  failure: LogReadFailure | null = null
  readonly #clock: Clock
  readonly #records: LogRecord[] = []
  #resumeReader = (): void => {}
  #resumeFeed = (): void => {}

  constructor(clock: Clock) {
    this.#clock = clock
  }

  readonly add = (record: LogRecord): void => {
    this.#records.push(record)
    this.#resumeReader()
  }

  readonly fail = (why: LogReadFailure): void => {
    this.failure = why
    this.#resumeReader()
  }

  readonly waitForRoom = (): Promise<void> => {
    if (this.#records.length < recordsMax) return Promise.resolve()
    return new Promise((resolve) => {
      this.#resumeFeed = resolve
    })
  }

  get isEmpty(): boolean {
    return this.#records.length === 0
  }

  /** Resolves at the next `add` or `fail`, or after the timeout. */
  waitForFeed(timeoutMs: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.#clock.after(timeoutMs, resolve)
      this.#resumeReader = () => {
        timer.cancel()
        resolve()
      }
    })
  }

  take(): LogRecord | undefined {
    const record = this.#records.shift()
    if (this.#records.length < recordsMax / 2) this.#resumeFeed()
    return record
  }
}
