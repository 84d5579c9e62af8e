// What a target remembers about limits between its scrapes: the size of response that has worked, and which limit
// refuses its new series.
import { refusedRetryMs, type AppendResult } from '../../core/model/appender.ts'
import { causeText } from '../../core/model/series-limits.ts'
import type { BodyBuffer } from '../../core/ports/body-buffer.ts'
import { BodyWatch, type ScrapeMemory } from './scrape-memory.ts'
import { nextWaitMs } from '../../core/base/back-off.ts'

/**
 * In a rollout, room appears a few scrapes after the first refusal, when the old targets have ended. So the wait begins
 * short.
 */
const firstRetryMs = 1_000
/** A scrape replaces its series if more than half of them, and more than this many, are new. */
const replacedSeriesMin = 1_000

export class TargetLimits {
  readonly #memory: ScrapeMemory
  #provenBytes = 0
  #refusedSeries = 0
  #replacingScrapes = 0
  #retryMs = Infinity
  #waitMs = firstRetryMs
  /** Why series of the last scrape were refused; '' if none were. */
  refusal = ''

  constructor(memory: ScrapeMemory) {
    this.#memory = memory
  }

  watch(body: BodyBuffer, sampleLimit: number): BodyWatch {
    const watch = new BodyWatch(this.#memory, body, { provenBytes: this.#provenBytes, sampleLimit })
    body.accepts = watch.accepts
    return watch
  }

  /** Takes the counts of a response that was read. */
  read({ kept, added }: Readonly<{ kept: number; added: number }>): void {
    this.#replacingScrapes = added > Math.max(replacedSeriesMin, kept / 2) ? this.#replacingScrapes + 1 : 0
  }

  /** Whether the last two scrapes have replaced their series. One does so after every start. */
  get isFlooding(): boolean {
    return this.#replacingScrapes >= 2
  }

  /**
   * Takes the result of a scrape's append.
   * @param watchedBytes the size of a watched response that was read successfully, or 0.
   */
  appended({ overLimit, firstOverLimit, pending }: AppendResult, watchedBytes: number, nowMs: number): void {
    if (firstOverLimit) {
      this.refusal = causeText(firstOverLimit.cause)
      if (this.#retryMs === Infinity) {
        this.#retryMs = nowMs + this.#waitMs
        this.#waitMs = nextWaitMs(this.#waitMs, refusedRetryMs)
      }
      this.#setRefused(overLimit)
    } else if (!pending) {
      this.refusal = ''
      this.#waitMs = firstRetryMs
      this.forget()
      // Only a watched size counts, so that the allowance for growth is not granted again and again
      if (watchedBytes > 0) this.#provenBytes = watchedBytes
    }
  }

  /** Whether the refused series are to be forgotten now, so that the next scrape announces them again. */
  shouldForget(nowMs: number): boolean {
    return this.#refusedSeries > 0 && (nowMs >= this.#retryMs || this.#memory.remembersTooMany)
  }

  forget(): void {
    this.#retryMs = Infinity
    this.#setRefused(0)
  }

  #setRefused(series: number): void {
    this.#memory.refusedSeries += series - this.#refusedSeries
    this.#refusedSeries = series
  }
}
