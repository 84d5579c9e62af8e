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

/**
 * Size of a response: bytes for each sample of --query.max-samples, and a minimum, which is enough for the labels of a
 * few thousand series.
 */
const responseBytesPerSample = 40
const responseBytesMin = 16 << 20
/** `settle` does not measure a query that has reserved less than this. */
const settledBytesMin = 256 << 10
/**
 * Measuring visits each intermediate result (value) of a query. With more values than this, `settle` measures again
 * only after the query has reserved another `unsettledBytesPerValue` for each.
 */
const settledValuesMax = 64
const unsettledBytesPerValue = 4 << 10

/**
 * Counts the samples and the work of one query in one thread.
 * Throws PromhiveError QUERY_LIMIT, QUERY_CANCELED or QUERY_TIMEOUT with Prometheus' texts.
 */
export class Budget {
  readonly #options: BudgetOptions
  /** The work since the last poll. */
  #work = 0
  #current = 0
  #peak = 0
  #isPauseDue = false
  /** The reservation after the last measurement. */
  #settledBytes = 0

  constructor(options: BudgetOptions) {
    this.#options = options
  }

  /** Number of samples that are held now. */
  get current(): number {
    return this.#current
  }

  /** The largest number of samples that were held at once. */
  get peak(): number {
    return this.#peak
  }

  /** Counts samples against --query.max-samples, until `give` returns them. */
  take(samples: number): void {
    this.#current += samples
    if (this.#current > this.#peak) this.#peak = this.#current
    if (this.#current > this.#options.samplesMax) throw tooManySamples()
  }

  give(samples: number): void {
    this.#current -= samples
  }

  /**
   * The most cells (series × steps) in a column. Empty cells take memory but do not count as samples, so the limit of
   * samples alone would not bound the columns of short-lived series.
   */
  get cellsMax(): number {
    return Math.max(this.#options.samplesMax * 4, 1 << 20)
  }

  /** Whether the limits of a query allow it to hold this much at once. */
  allows(samples: number, bytes: number): boolean {
    const { samplesMax, memory } = this.#options
    return samples <= samplesMax && bytes <= (memory?.limitBytes ?? Infinity)
  }

  /** To be called before columns with this many cells are allocated. */
  cells(count: number, bytesPerCell = 1): void {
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
   * @param values the number of intermediate results that `measure` visits; 0 if measuring must not be put off.
   */
  settle(measure: () => number, values = 0): void {
    const { memory } = this.#options
    if (memory === undefined || memory.usedBytes < settledBytesMin) return
    if (values > settledValuesMax && memory.usedBytes - this.#settledBytes < values * unsettledBytesPerValue) return
    memory.settle(measure())
    this.#settledBytes = memory.usedBytes
  }

  /** Limits the size of a response, in proportion to --query.max-samples. */
  answerBytes(count: number): void {
    if (count > Math.max(this.#options.samplesMax * responseBytesPerSample, responseBytesMin)) throw tooManySamples()
  }

  /**
   * Records and checks the peak of a leaf: the samples that its shards held together. `current` does not change. A leaf
   * is the part of a query that reads one selector.
   */
  notePeak(samples: number): void {
    if (samples > this.#peak) this.#peak = samples
    if (samples > this.#options.samplesMax) throw tooManySamples()
  }

  /** Checks the number of series that the query's selectors have found, together or alone. */
  checkSeries(count: number): void {
    const { seriesMax = 0 } = this.#options
    if (seriesMax > 0 && count > seriesMax) throw overCost('seriesLimit', 'load too many series into memory')
  }

  checkSamplesRead(count: number): void {
    const { samplesReadMax = 0 } = this.#options
    if (samplesReadMax > 0 && count > samplesReadMax) throw overCost('samplesLimit', 'read too many samples')
  }

  /**
   * To be called in every long loop, with about the number of samples read since the last call.
   * With `mayPause`, the thread may apply new samples and run other queries within this call.
   */
  tick(work: number, mayPause = true): void {
    this.#work += work
    if (this.#work >= workBetweenPolls) this.poll(mayPause)
  }

  poll(mayPause = true): void {
    this.#work = 0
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

function overCost(queryFailure: QueryFailure, what: string): PromhiveError {
  return new PromhiveError('QUERY_COST_LIMIT', `query would ${what} in query execution`, { queryFailure })
}

/** An error of a valid query that cannot be evaluated with these samples. The text is Prometheus' own. */
export function executionError(text: string): PromhiveError {
  return new PromhiveError('PROMQL_EXECUTION', text)
}

/** An execution error because series that must differ have the same labels. */
export function duplicateError(text: string): PromhiveError {
  return new PromhiveError('PROMQL_EXECUTION', text, { queryFailure: 'duplicateSeries' satisfies QueryFailure })
}
