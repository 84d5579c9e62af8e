// Limits the samples, the memory and the time of a query, and notices when it is cancelled.
//
//   samples   `take` and `give` count those that the query holds
//   memory    `reserve` and `release` count estimated bytes; `settle` replaces the estimates by a measurement
//   time      `tick` counts work, and now and then calls `poll`, which checks the deadline and cancellation
import { noteProgress } from '../core/base/thread/progress.ts'
import { PromhiveError, type QueryFailure } from '../core/base/errors.ts'
import type { MemoryAccount } from '../core/base/query-memory/account.ts'

export type BudgetOptions = Readonly<{
  /** --query.max-samples: samples in memory at the same time. */
  samplesMax: number
  /**
   * Limits of the feature query-cost: how many series and samples all selectors of the query may read together. 0 or
   * undefined means no limit.
   */
  seriesMax?: number
  samplesReadMax?: number
  /** Where the query reserves its memory; undefined if its memory is not limited. */
  memory?: MemoryAccount
  /** The query ends with a timeout at this time. Needs `nowMs`. */
  deadlineMs?: number
  nowMs?: () => number
  /** Called every few milliseconds of work. May read a SharedArrayBuffer, for example. */
  isCanceled?: () => boolean
  /**
   * Called as often as `isCanceled`, and may do other work.
   * Returns true if the time slice has ended; the query then pauses as soon as it can (`takePause`).
   */
  pause?: () => boolean
}>

/** Work between two polls of the clock and cancellation. This is about the number of samples read, and takes 1–3 ms. */
const workBetweenPolls = 1 << 17

/** The limit of a response grows by this many bytes for each sample of --query.max-samples. */
const responseBytesPerSample = 40
/** The lowest limit of a response. It is enough for the labels of a few thousand series. */
const responseBytesMin = 16 << 20

/** `cellsMax` allows this many cells for each sample of --query.max-samples, but at least `cellLimitMin`. */
const cellsPerSample = 4
const cellLimitMin = 1 << 20

/** `settle` does not measure a query that has reserved less than this. */
const measuredBytesMin = 256 << 10
/**
 * Measuring visits each intermediate result of a query. With more results than this, `settle` measures again only after
 * the query has reserved another `unmeasuredBytesPerResult` for each of them.
 */
const alwaysMeasuredResultsMax = 64
const unmeasuredBytesPerResult = 4 << 10

/**
 * Counts the samples and the work of one query in one thread.
 * Throws PromhiveError QUERY_LIMIT, QUERY_CANCELED or QUERY_TIMEOUT with Prometheus' texts.
 */
export class Budget {
  readonly #options: BudgetOptions
  #workSincePoll = 0
  #heldSamples = 0
  #peakSamples = 0
  #isPauseDue = false
  /** The reservation after the last measurement. */
  #settledBytes = 0

  constructor(options: BudgetOptions) {
    this.#options = options
  }

  /** Number of samples that are held now. */
  get current(): number {
    return this.#heldSamples
  }

  /** The largest number of samples that were held at once. */
  get peak(): number {
    return this.#peakSamples
  }

  /** Counts samples against --query.max-samples, until `give` returns them. */
  take(samples: number): void {
    this.#heldSamples += samples
    if (this.#heldSamples > this.#peakSamples) this.#peakSamples = this.#heldSamples
    if (this.#heldSamples > this.#options.samplesMax) throw tooManySamples()
  }

  give(samples: number): void {
    this.#heldSamples -= samples
  }

  /**
   * The most cells (series × steps) in a column. Empty cells take memory but do not count as samples, so the limit of
   * samples alone would not bound the columns of short-lived series.
   */
  get cellsMax(): number {
    return Math.max(this.#options.samplesMax * cellsPerSample, cellLimitMin)
  }

  /** Whether the limits of a query allow it to hold this much at once. */
  allows(samples: number, bytes: number): boolean {
    const { samplesMax, memory } = this.#options
    return samples <= samplesMax && bytes <= (memory?.limitBytes ?? Infinity)
  }

  /** To be called before columns with this many cells are allocated. */
  reserveCells(count: number, bytesPerCell = 1): void {
    if (count > this.cellsMax) throw tooManySamples()
    this.reserve(count * bytesPerCell)
  }

  /**
   * To be called before memory is allocated that grows with the data. Throws if the pool of all queries lacks it. The
   * query then fails, and may be run again when memory is free.
   */
  reserve(bytes: number): void {
    this.#options.memory?.reserve(bytes)
  }

  /** Reserves and allocates a number for each step. A subquery may have millions of steps, even without any series. */
  stepColumn(steps: number): Float64Array {
    this.reserve(steps * Float64Array.BYTES_PER_ELEMENT)
    return new Float64Array(steps)
  }

  /** Makes sure that later calls of `reserve` can get this much in all, so that a query fails before doing the work. */
  expect(bytes: number): void {
    this.#options.memory?.expect(bytes)
  }

  /** To be called when nothing refers to reserved memory any more. */
  release(bytes: number): void {
    this.#options.memory?.release(bytes)
  }

  /**
   * Corrects the reservation to the memory that the query still refers to. Small queries are not worth measuring.
   * @param resultCount the number of intermediate results that `measure` visits. With many, measuring is expensive and
   * may be put off. Without this argument, it is never put off.
   */
  settle(measure: () => number, resultCount = 0): void {
    const { memory } = this.#options
    if (memory === undefined || memory.usedBytes < measuredBytesMin) return
    const unmeasuredBytes = memory.usedBytes - this.#settledBytes
    if (resultCount > alwaysMeasuredResultsMax && unmeasuredBytes < resultCount * unmeasuredBytesPerResult) return

    memory.settle(measure())
    this.#settledBytes = memory.usedBytes
  }

  /** Throws if a response of this many bytes is too large. The limit is in proportion to --query.max-samples. */
  answerBytes(count: number): void {
    if (count > Math.max(this.#options.samplesMax * responseBytesPerSample, responseBytesMin)) throw tooManySamples()
  }

  /**
   * Records and checks the peak of a leaf: the samples that its shards held together. `current` does not change. A leaf
   * is the part of a query that reads one selector.
   */
  notePeak(samples: number): void {
    if (samples > this.#peakSamples) this.#peakSamples = samples
    if (samples > this.#options.samplesMax) throw tooManySamples()
  }

  /** Throws if one selector, or all selectors of the query together, have found too many series. */
  checkSeries(count: number): void {
    const { seriesMax = 0 } = this.#options
    if (seriesMax > 0 && count > seriesMax) throw costLimitError('seriesLimit', 'load too many series into memory')
  }

  checkSamplesRead(count: number): void {
    const { samplesReadMax = 0 } = this.#options
    if (samplesReadMax > 0 && count > samplesReadMax) throw costLimitError('samplesLimit', 'read too many samples')
  }

  /**
   * To be called in every long loop, with about the number of samples read since the last call.
   * With `mayPause`, the thread may apply new samples and run other queries within this call.
   */
  tick(work: number, mayPause = true): void {
    this.#workSincePoll += work
    if (this.#workSincePoll >= workBetweenPolls) this.poll(mayPause)
  }

  /** Throws if the query has been cancelled or has timed out, and notes whether its time slice has ended. */
  poll(mayPause = true): void {
    this.#workSincePoll = 0
    // Shows that this thread is making progress, and does not hang.
    noteProgress()
    const { isCanceled, deadlineMs, nowMs, pause } = this.#options
    if (isCanceled !== undefined && isCanceled())
      throw new PromhiveError('QUERY_CANCELED', 'query was canceled in expression evaluation')
    if (deadlineMs !== undefined && nowMs !== undefined && nowMs() >= deadlineMs)
      throw new PromhiveError('QUERY_TIMEOUT', 'query timed out in expression evaluation')
    if (mayPause && pause !== undefined && pause()) this.#isPauseDue = true
  }

  /** Makes the next `takePause` return true. */
  pauseSoon(): void {
    this.#isPauseDue = true
  }

  /** Returns true once for each time slice that has ended: the work should pause here. */
  takePause(): boolean {
    if (!this.#isPauseDue) return false
    this.#isPauseDue = false
    return true
  }
}

function tooManySamples(): PromhiveError {
  return new PromhiveError('QUERY_LIMIT', 'query processing would load too many samples into memory in query execution')
}

function costLimitError(queryFailure: QueryFailure, excess: string): PromhiveError {
  return new PromhiveError('QUERY_COST_LIMIT', `query would ${excess} in query execution`, { queryFailure })
}

/** An error of a valid query that cannot be evaluated with these samples. The text is Prometheus' own. */
export function executionError(text: string): PromhiveError {
  return new PromhiveError('PROMQL_EXECUTION', text)
}

/** An execution error because series that must differ have the same labels. */
export function duplicateError(text: string): PromhiveError {
  return new PromhiveError('PROMQL_EXECUTION', text, { queryFailure: 'duplicateSeries' satisfies QueryFailure })
}
