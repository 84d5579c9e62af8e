// Reads a source in windows of time, and decides how long they are. A window is read completely or not at all.
//
// Windows grow while they are quick and small, because each one repeats the labels of all series. After a failure they
// are halved, since a limit of the source or of a proxy may be the cause. If even the shortest is refused or cut off,
// the selector of that request is divided.
//
// A window is read in `concurrency` slices of time at once. Its series go to sorted temporary files, the runs.
import { PromhiveError } from '../../../core/base/errors.ts'
import { limits } from '../../../core/base/limits.ts'
import { divideRange, lengthMs, type HalfOpenRange } from '../../../core/base/time/ranges.ts'
import { checkStorable } from '../../../core/model/histogram-check.ts'
import { printSeries, type Labels } from '../../../core/model/labels.ts'
import { SampleColumns } from '../../../core/model/samples.ts'
import { isUnsent } from '../../../core/ports/http-request.ts'
import { copySample, encodeChunks } from '../../tsdb/chunks/encode.ts'
import { inOrder } from '../database.ts'
import { downloadBytesMax } from './download.ts'
import { isCutOff, isRefusal, waitForRetry, type RetryDependencies } from './failures.ts'
import { ResponseTally } from './response-tally.ts'
import { mergeRuns, RunBuffer, type RunDependencies } from './runs.ts'
import type { Selector, Source } from './source.ts'

export type WindowOptions = Readonly<{ selectors: readonly Selector[]; concurrency: number }>

export type WindowDependencies = RunDependencies &
  RetryDependencies &
  Readonly<{
    source: Source
    /** Returns null if the selector cannot be divided. */
    divideSelector(selector: Selector, range: HalfOpenRange): Promise<Selector[] | null>
    onRefusal(failure: unknown): void
    onRead(range: HalfOpenRange, samples: number): void
  }>

/** `samples` counts duplicates too. */
export type Window = Readonly<{
  range: HalfOpenRange
  runs: readonly string[]
  series: number
  samples: number
  tookMs: number
  isRounded: boolean
}>

/** What the requests of a window have returned. */
type Load = { samples: number; responseBytes: number; failure: Failure | null }
type Failure = Readonly<{ selector: Selector; thrown: unknown }>

const requestMsMin = 60_000
const requestMsFirst = 32 * requestMsMin
/** The largest factors by which requests grow from one window to the next. */
const growthMax = 16
const growthMaxAfterFailure = 2
/** Requests grow as long as they are expected to stay below these values. */
const requestTargets = { samples: 100e6, responseBytes: downloadBytesMax / 2, tookMs: 120_000 }
/** After a failure, so many windows must succeed before a longer one is tried. */
const windowsBeforeGrowth = 4
/** How much of a series' labels an error shows. */
const excerptLength = 200

export class WindowReader {
  readonly #concurrency: number
  readonly #deps: WindowDependencies
  readonly #buffer: RunBuffer
  readonly #clipped = new SampleColumns()
  #selectors: readonly Selector[]
  /** The length of time that a request covers. */
  #requestMs = requestMsFirst
  /** Successful windows since the last failure; null if no failure suggests that longer requests would fail. */
  #windowsSinceFailure: number | null = null

  constructor({ selectors, concurrency }: WindowOptions, deps: WindowDependencies) {
    this.#selectors = selectors
    this.#concurrency = concurrency
    this.#deps = deps
    this.#buffer = new RunBuffer(deps)
  }

  /** Reads the newest part of a range into runs. Throws the last failure if neither retries nor divisions help. */
  async readNewest({ startMs, endMs }: HalfOpenRange): Promise<Window> {
    const { clock } = this.#deps
    let retries = 0
    for (;;) {
      const range = { startMs: Math.max(startMs, endMs - this.#requestMs * this.#concurrency), endMs }
      const startedMs = clock.monotonicMs()
      const load = await this.#readWindow(range)
      if (load.failure === null) {
        const runs = this.#buffer.finish()
        const tookMs = clock.monotonicMs() - startedMs
        this.#grow(range, load, tookMs)
        const series = mergeRuns(runs, this.#deps).reduce((count) => count + 1, 0)
        return { range, runs, series, samples: load.samples, tookMs, isRounded: this.#deps.source.isRounded }
      }

      this.#buffer.discard()
      const { selector, thrown } = load.failure
      const isShortest = this.#isShortest(range)
      const mayDivide = isShortest && (isRefusal(thrown) || isCutOff(thrown))
      if (mayDivide && (await this.#divide(selector, range))) {
        this.#deps.onRefusal(thrown)
        continue
      }

      // A refused window is halved at once. Any other failure needs a wait, or ends the import
      if (isRefusal(thrown) && !isShortest) this.#deps.onRefusal(thrown)
      else await waitForRetry(thrown, retries++, this.#deps)
      // A request that was not sent says nothing about the limits of the source
      if (!isUnsent(thrown)) this.#shrink(range)
    }
  }

  /** Replaces a selector by its parts, also for later windows. False if it cannot be divided. */
  async #divide(selector: Selector, range: HalfOpenRange): Promise<boolean> {
    const parts = await this.#deps.divideSelector(selector, range)
    if (parts === null) return false
    // Selectors that have succeeded come last, so that they are not read again before each further division
    const index = this.#selectors.indexOf(selector)
    this.#selectors = [...parts, ...this.#selectors.slice(index + 1), ...this.#selectors.slice(0, index)]
    // The source's limit was on series rather than on the length of time, so windows may grow quickly again
    this.#windowsSinceFailure = null
    return true
  }

  #isShortest(window: HalfOpenRange): boolean {
    return lengthMs(window) <= requestMsMin * this.#concurrency
  }

  #shrink(window: HalfOpenRange): void {
    while (this.#requestMs > requestMsMin && this.#requestMs * this.#concurrency >= lengthMs(window))
      this.#requestMs /= 2
    this.#windowsSinceFailure = 0
  }

  #grow(window: HalfOpenRange, { samples, responseBytes }: Load, tookMs: number): void {
    const concurrency = this.#concurrency
    // The factor by which the requests could grow before they reach one of the targets
    const headroom = Math.min(
      (requestTargets.samples * concurrency) / samples,
      (requestTargets.responseBytes * concurrency) / responseBytes,
      requestTargets.tookMs / tookMs,
    )

    if (this.#windowsSinceFailure !== null) {
      this.#windowsSinceFailure++
      if (this.#windowsSinceFailure < windowsBeforeGrowth) return
    }

    const hasFailed = this.#windowsSinceFailure !== null
    const growth = Math.min(headroom, hasFailed ? growthMaxAfterFailure : growthMax)
    const wantedMs = (lengthMs(window) / concurrency) * growth
    while (this.#requestMs * 2 <= wantedMs) this.#requestMs *= 2
  }

  /** Returns when no request is running any more, so that a failed window can be discarded. */
  async #readWindow(window: HalfOpenRange): Promise<Load> {
    const load: Load = { samples: 0, responseBytes: 0, failure: null }
    const readSlice = async (slice: HalfOpenRange): Promise<void> => {
      for (const selector of this.#selectors) {
        if (load.failure !== null) return
        await this.#read(selector, slice, load).catch((thrown: unknown) => {
          load.failure ??= { selector, thrown }
        })
      }
    }
    await Promise.all(divideRange(window, this.#concurrency).map(readSlice))
    return load
  }

  async #read(selector: Selector, range: HalfOpenRange, load: Load): Promise<void> {
    const tally = new ResponseTally()
    const outcome = await this.#deps.source.read(selector, range, (labels, received, hasEndMarker) => {
      if (!hasEndMarker) tally.noteNewest(labels, received)
      const columns = this.#clipToRange(received, range)
      if (columns.length === 0) return
      checkLabels(labels)
      checkHistograms(labels, columns)
      this.#buffer.add(labels, encodeChunks(inOrder(columns)))
      tally.samples += columns.length
      this.#deps.onRead(range, tally.samples)
    })
    if (!outcome.hasEndMarker) await this.#confirm(selector, range, tally)
    load.samples += tally.samples
    load.responseBytes += outcome.responseBytes
  }

  /** Counts the samples again. The same request might be cut off at the same place, so this one is made in halves. */
  async #confirm(selector: Selector, range: HalfOpenRange, first: ResponseTally): Promise<void> {
    const repeat = new ResponseTally()
    for (const half of divideRange(range, 2))
      await this.#deps.source.read(selector, half, (labels, received) => {
        repeat.noteNewest(labels, received)
        repeat.samples += this.#clipToRange(received, half).length
      })
    if (!first.isConfirmedBy(repeat))
      throw new PromhiveError(
        'DECODE',
        `a response is incomplete: it had ${first.samples} samples, and its repeat ${repeat.samples}`,
      )
  }

  /** The samples within the range. The result is valid until the next call. */
  #clipToRange(columns: SampleColumns, { startMs, endMs }: HalfOpenRange): SampleColumns {
    const { times, length } = columns
    let leadingInRange = 0
    while (leadingInRange < length && times[leadingInRange]! >= startMs && times[leadingInRange]! < endMs)
      leadingInRange++
    if (leadingInRange === length) return columns

    this.#clipped.clear()
    for (let i = 0; i < length; i++)
      if (times[i]! >= startMs && times[i]! < endMs) copySample(columns, i, this.#clipped)
    return this.#clipped
  }
}

/** A block could hold any labels, but a hive sends series between nodes within these limits. */
function checkLabels(labels: Labels): void {
  const textLength = labels.reduce((sum, text) => sum + text.length, 0)
  if (labels.length > 0 && textLength <= limits.labelBytesPerSeriesMax) return
  const problem =
    labels.length === 0 ? 'has no labels' : `has more than ${limits.labelBytesPerSeriesMax} bytes of labels`
  throw seriesError(labels, problem)
}

function checkHistograms(labels: Labels, { histograms }: SampleColumns): void {
  for (const histogram of histograms ?? []) {
    const problem = histogram === null ? null : checkStorable(histogram)
    if (problem !== null) throw seriesError(labels, `has a histogram that cannot be stored (${problem})`)
  }
}

function seriesError(labels: Labels, problem: string): PromhiveError {
  const series = printSeries(labels).slice(0, excerptLength)
  return new PromhiveError('BAD_REQUEST', `the series ${series} ${problem}: exclude it with --match`)
}
