// The state that a target keeps about limits between its scrapes: the response size that has been stored successfully,
// and the series limit that refuses its new series, if any.
import { refusedRetryMs, type AppendResult } from '../../core/model/appender.ts'
import { causeText } from '../../core/model/series-limits.ts'
import type { BodyBuffer } from '../../core/ports/body-buffer.ts'
import { BodyWatch, type ScrapeMemory } from './scrape-memory.ts'
import { nextWaitMs } from '../../core/base/back-off.ts'

/**
 * The first wait before refused series are tried again. It is short, because in a rollout room appears a few scrapes
 * after the first refusal, when the old targets have ended.
 */
const firstRetryMs = 1_000
/** A scrape counts as replacing the target's series if more than half of them, and more than this many, are new. */
const replacedSeriesMin = 1_000
const noRetryMs = Infinity

export class TargetLimits {
  readonly #memory: ScrapeMemory
  /**
   * The size of the last watched response whose series were all stored. A response is watched while it arrives if it is
   * unusually large, so that it can be aborted.
   */
  #provenBytes = 0
  /** The number of series that a limit has refused, and that the target still remembers. */
  #refusedSeries = 0
  /** The number of scrapes in a row that have replaced the target's series. */
  #replacingScrapes = 0
  /** The time at which the refused series are tried again, or `noRetryMs`. */
  #retryAtMs = noRetryMs
  /** The wait before the retry after that, which grows while series are refused. */
  #retryWaitMs = firstRetryMs
  /** Why series of the last scrape were refused; '' if none were. */
  refusal = ''

  constructor(memory: ScrapeMemory) {
    this.#memory = memory
  }

  /** Makes the buffer reject a response that clearly exceeds `sampleLimit` (0: none) or the available memory. */
  watch(body: BodyBuffer, sampleLimit: number): BodyWatch {
    const watch = new BodyWatch(this.#memory, body, { provenBytes: this.#provenBytes, sampleLimit })
    body.accepts = watch.accepts
    return watch
  }

  /** Records the counts of a response that was read: its samples after relabelling (`kept`), and its new series. */
  recordCounts({ kept, added }: Readonly<{ kept: number; added: number }>): void {
    const replacesSeries = added > Math.max(replacedSeriesMin, kept / 2)
    this.#replacingScrapes = replacesSeries ? this.#replacingScrapes + 1 : 0
  }

  /**
   * Whether each of the last two scrapes has replaced the target's series. A single such scrape is normal, since all
   * series are new after a start.
   */
  get isFlooding(): boolean {
    return this.#replacingScrapes >= 2
  }

  /**
   * Records the result of a scrape's append.
   * @param watchedBytes the size of a watched response that was read successfully, or 0.
   */
  recordAppend({ overLimit, firstOverLimit, pending }: AppendResult, watchedBytes: number, nowMs: number): void {
    if (firstOverLimit) {
      this.refusal = causeText(firstOverLimit.cause)
      if (this.#retryAtMs === noRetryMs) {
        this.#retryAtMs = nowMs + this.#retryWaitMs
        this.#retryWaitMs = nextWaitMs(this.#retryWaitMs, refusedRetryMs)
      }
      this.#setRefused(overLimit)
    } else if (!pending) {
      this.refusal = ''
      this.#retryWaitMs = firstRetryMs
      this.forget()
      // A response that is only slightly larger than `#provenBytes` is not watched, and so does not raise that size.
      // Otherwise a target could grow without bound in small steps, and never be watched.
      if (watchedBytes > 0) this.#provenBytes = watchedBytes
    }
  }

  /** Whether the refused series are to be forgotten now, so that the next scrape opens them again. */
  shouldForget(nowMs: number): boolean {
    return this.#refusedSeries > 0 && (nowMs >= this.#retryAtMs || this.#memory.remembersTooMany)
  }

  forget(): void {
    this.#retryAtMs = noRetryMs
    this.#setRefused(0)
  }

  #setRefused(seriesCount: number): void {
    this.#memory.refusedSeries += seriesCount - this.#refusedSeries
    this.#refusedSeries = seriesCount
  }
}
