// Scrapes one target: fetches and parses the response, adds the report series, and appends the samples. It also keeps
// the state that the API shows for the target. The target's actor decides when to scrape.
//
//   fetch ──▶ ingest into the shared batch ──▶ staleness markers, report series ──▶ append
//     └─ failed ──▶ staleness markers for everything, `up` 0
//
// Nearly every scrape does this in one go.
// A scrape with so many new series that it takes longer than a time slice lets the thread do other work in between.
// A slot is the time for which a scrape is scheduled. The cache remembers the target's series between scrapes, and the
// report series are `up` and the `scrape_…` series.
import type { Cancellation } from '../../core/base/cancel.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { limits } from '../../core/base/limits.ts'
import { takeSlice, takeSlices } from '../../core/base/slices.ts'
import type { Steps } from '../../core/base/steps.ts'
import { noteWork } from '../../core/base/thread/work.ts'
import type { AppendResult } from '../../core/model/appender.ts'
import { origin } from '../../core/model/senders/sample-origin.ts'
import type { BodyBuffer } from '../../core/ports/body-buffer.ts'
import type { HttpResponse } from '../../core/ports/http.ts'
import { formatOf, type ExpositionFormat } from '../../../protocols/exposition/formats.ts'
import type { Verdict } from '../checks/result.ts'
import { appendSteps, sumResults } from './append-steps.ts'
import type { ScrapeBuffers } from './buffers.ts'
import { cacheKindFor, cacheRulesText, enforcedLabelOf, newCache, type CacheKind } from './cache-choice.ts'
import { responseOfCheck, runTargetCheck } from './check-scrape.ts'
import { DetailSeries } from './detail-series.ts'
import { ReportSeries } from './report-series.ts'
import { requestHeaders } from './request-headers.ts'
import { sampleLimitError, ScrapeMemory, type BodyWatch } from './scrape-memory.ts'
import {
  resetCounts,
  type FamilyMetadata,
  type MetadataSize,
  type ScrapeCounts,
  type SeriesCache,
} from './series-cache.ts'
import { SeriesIdentities } from './series-identities.ts'
import { statusText } from './status-text.ts'
import type { JobDependencies, ScrapeDependencies } from './dependencies.ts'
import { TargetLimits } from './target-limits.ts'
import type { Target } from './target.ts'

/** The result of a request: a response or an error. */
type Fetched = Readonly<{
  /** The timestamp for the scrape's samples. */
  sampleTimeMs: number
  /** On the monotonic clock. */
  startMs: number
  response: HttpResponse | null
  fetchError: string
  /** `fetchError` in a few words; '' without one. */
  cause: string
  /** Null unless the target is a check that has been tried. */
  verdict: Verdict | null
  bodyBytes: number
  watch: BodyWatch
}>

export type TargetHealth = 'up' | 'down' | 'unknown'
export type ScrapeOutcome = Readonly<{ ok: boolean; durationMs: number; error: string }>

/** In place of the text of an error, as the API shows it for a healthy target. */
const noError = ''
/** What Prometheus reports as the size of a body over its limit. */
const oversizedBodyBytes = -1
const noSampleLimit = 0
/** In place of the size of a response that was not watched, or not read successfully. */
const noWatchedBytes = 0
/** A scrape's time may differ from its slot by at most the interval divided by this number. */
const toleranceDivisor = 100

/** The cause of a scrape that this server has refused. */
const limitCause = 'limit exceeded'

/** A scrape is overtaken if another node has scraped the next slot before its response has arrived. */
const overtakenError = 'the response came after the next scrape was due, and another node may have done that one'
/** After this many dropped scrapes in a row, the next slot is skipped. */
const overtakenScrapesMax = 2

export class TargetScrape {
  readonly #deps: ScrapeDependencies
  #job: JobDependencies
  #target: Target
  #headers: Readonly<Record<string, string>>
  #cache: SeriesCache
  #cacheKind: CacheKind = 'layout'
  /** The settings that `#cache` was made for, as text. */
  #cacheRules: string
  /** The label that the cache lets no sample override; '' for none. */
  #enforcedLabel = ''
  /** The series of these caches end with the next scrape, unless its response has them too. */
  #replacedCaches: SeriesCache[] = []
  readonly #identities: SeriesIdentities
  readonly #reportSeries: ReportSeries
  readonly #detailSeries: DetailSeries
  readonly #limits: TargetLimits
  /** The format that the last response's Content-Type stood for. */
  #lastFormat: Readonly<{ contentType: string; fallback: string; format: ExpositionFormat }> | null = null
  /** If set, every scrape fails with this text, and sends no request. */
  #forcedError: string | null = null
  #isReleased = false
  /** Whether `end` is appending staleness markers. */
  #isEnding = false
  /** The rest of a scrape that takes more than one time slice, from its body to the append. */
  #pausedSteps: Steps<string> | null = null

  /**
   * Whether another node may scrape the target for the same slot.
   * Samples that the other node has stored earlier are then refused here, which is not logged.
   */
  isMoving: () => boolean = () => false
  /** Whether another node may be scraping the target too, even without this node's knowledge. */
  mayRunElsewhere: () => boolean = () => false
  /** Resolves to whether a request that has just failed is recorded; undefined if it is without a wait. */
  confirmFailure: () => Promise<boolean> | undefined = () => undefined
  /**
   * Whether another node stores the samples now. A scrape then writes only the staleness markers of series that have
   * vanished.
   */
  isHandedOver = false
  health: TargetHealth = 'unknown'
  lastError = noError
  /** How the last scrape of a check went. Its `health` is `up` either way, as with the blackbox exporter. */
  lastVerdict: Verdict | null = null
  /** 0: never. */
  lastScrapeMs = 0
  lastDurationMs = 0
  lastSamples = 0
  /** When the last scrape began, on the monotonic clock; null before the first. */
  #lastStartMs: number | null = null
  /** How many scrapes in a row were dropped, because another node may have overtaken them. */
  #overtakenScrapes = 0
  /** Counts of the scrape under way. */
  readonly #counts: ScrapeCounts = { scraped: 0, kept: 0, added: 0, duplicates: 0, outOfBounds: 0 }

  constructor(deps: ScrapeDependencies, job: JobDependencies, target: Target) {
    this.#deps = deps
    this.#job = job
    this.#target = target
    this.#identities = SeriesIdentities.of(deps.appender, deps.buffers.hashSeed)
    this.#reportSeries = new ReportSeries(deps.appender)
    this.#detailSeries = new DetailSeries(deps.appender)
    this.#limits = new TargetLimits(deps.memory ?? new ScrapeMemory())
    this.#headers = requestHeaders(job.options, target, deps)
    this.#cacheRules = cacheRulesText('layout', this.#target, this.#job.options)
    this.#cache = this.#newCache('layout')
  }

  get target(): Target {
    return this.#target
  }

  forceError(error: string | null): void {
    this.#forcedError = error
  }

  /**
   * Takes another configuration of the job, or newly discovered labels of the same target. Known series go on without a
   * gap.
   */
  reconfigure(job: JobDependencies, target: Target): void {
    this.#job = job
    this.#target = target
    this.#headers = requestHeaders(job.options, target, this.#deps)
    // A response that is being read is finished with the rules that were valid when it began
    if (this.#pausedSteps === null) this.#updateCache()
  }

  /** Adapts the cache to the current options and labels. */
  #updateCache(): void {
    const haveRulesChanged = cacheRulesText(this.#cacheKind, this.#target, this.#job.options) !== this.#cacheRules
    if (haveRulesChanged) this.#replaceCache(this.#cacheKind)
    else this.#cache.limitSamples(this.#job.options.sampleLimit)
  }

  metadata(): readonly FamilyMetadata[] {
    return this.#cache.metadata()
  }

  metadataSize(): MetadataSize {
    return this.#cache.metadataSize()
  }

  /**
   * Performs one scrape. Never rejects.
   * @param slotMs the time for which the scrape is scheduled. Samples get this time (see `#sampleTime`), so a target
   * that is scraped twice for one slot yields the same samples.
   * @param signal aborts the request, in which case nothing is written.
   */
  async scrape(slotMs: number, signal?: Cancellation): Promise<ScrapeOutcome> {
    const { clock, metrics, bodies, buffers } = this.#deps
    // A target that takes nearly its whole interval stays late once it is late. Skipping a slot lets it catch up
    if (this.#overtakenScrapes === overtakenScrapesMax) {
      this.#overtakenScrapes = 0
      return { ok: false, durationMs: 0, error: overtakenError }
    }

    let startMs = clock.monotonicMs()
    const sampleTimeMs = this.#sampleTime(slotMs)
    this.#observeInterval(startMs)
    this.#forgetRefused()

    const bodyBuffer = bodies.buffer()
    const { sampleLimit, metricRelabelRules } = this.#job.options
    // The watch aborts a response that is clearly too large. It counts lines, so it gets no sample limit if lines
    // may be dropped or merged.
    const mayReduceLines = metricRelabelRules.length > 0 || this.#target.convertClassicHistogramsToNhcb
    const watch = this.#limits.watch(bodyBuffer, mayReduceLines ? noSampleLimit : sampleLimit)

    let response: HttpResponse | null = null
    let verdict: Verdict | null = null
    let error = this.#forcedError ?? noError
    let cause = error === noError ? '' : causeOfError(error, 'its node is down')
    let bodyBytes = 0
    if (error === noError) {
      try {
        if (this.#target.check === null) response = await this.#request(bodyBuffer, signal)
        else {
          const result = await runTargetCheck(this.#target, this.#job, this.#deps, signal)
          response = responseOfCheck(this.#target, result, this.#deps)
          verdict = { state: result.state, cause: result.cause, detail: result.detail }
        }
        bodyBytes = response.body.length
      } catch (thrown) {
        error = watch.error || this.#describeFetchError(thrown)
        cause = watch.error === noError ? this.#causeOfFetchError(thrown) : limitCause
        bodyBuffer.free()
        watch.end()
        if (signal?.aborted === true || this.#isReleased)
          return { ok: false, durationMs: clock.monotonicMs() - startMs, error: 'scrape was ended' }
        if (watch.error === sampleLimitError) metrics.exceededSampleLimit.inc()
        else if (hasErrorCode(thrown, 'TOO_LARGE')) {
          bodyBytes = oversizedBodyBytes
          metrics.exceededBodySizeLimit.inc()
        }
        this.#job.failureLog?.write({
          timeMs: clock.nowMs(),
          level: 'ERROR',
          msg: error,
          job_name: this.#job.options.jobName,
          target: this.#target.url,
        })
      }
    }

    const hasFailed = response === null || verdict?.state === 'down'
    const confirmation = hasFailed ? this.confirmFailure() : undefined
    if (confirmation !== undefined) {
      const durationMs = clock.monotonicMs() - startMs
      if (!(await confirmation)) return { ok: false, durationMs, error }
      // The wait is no part of the scrape's duration
      startMs = clock.monotonicMs() - durationMs
    }

    if (response !== null && this.#mayBeOvertaken(slotMs)) {
      bodyBuffer.free()
      watch.end()
      this.#overtakenScrapes++
      this.#job.logger.warn({ target: this.#target.url }, `Dropped a scrape: ${overtakenError}`)
      return { ok: false, durationMs: clock.monotonicMs() - startMs, error: overtakenError }
    }
    this.#overtakenScrapes = 0

    const scrapeBuffers = buffers.take()
    try {
      if (!this.#isReleased) {
        noteWork('scrape', this.#target.url)
        const steps = this.#store(
          { sampleTimeMs, startMs, response, fetchError: error, cause, verdict, bodyBytes, watch },
          scrapeBuffers,
        )
        const result = takeSlice(steps, clock) ?? (await this.#storeSlowly(steps))
        if (result !== null) error = result.value
      }
    } finally {
      // Nothing refers to the body any more: what is kept of it has been copied.
      bodyBuffer.free()
      watch.end()
      buffers.give(scrapeBuffers)
    }
    if (this.#isReleased) return { ok: false, durationMs: clock.monotonicMs() - startMs, error: 'scrape was ended' }

    // If the append has already resolved, this lets its result be counted before the scrape ends
    await Promise.resolve()
    const durationMs = clock.monotonicMs() - startMs
    if (this.#job.options.extraScrapeMetrics) metrics.scrapeDuration.observe(durationMs / 1000)
    return { ok: error === noError, durationMs, error }
  }

  /**
   * Whether a response that has just arrived may be newer than another node's scrape of the next slot. Stored at the
   * time of its own slot, it would make counters go backwards, which `rate` takes for a reset. A later time would be
   * wrong too, because the response may instead be old, and only have waited for this process to read it.
   */
  #mayBeOvertaken(slotMs: number): boolean {
    const hasNextSlotBegun = this.#deps.clock.nowMs() >= slotMs + this.#target.intervalMs
    return hasNextSlotBegun && !this.isHandedOver && this.mayRunElsewhere()
  }

  /**
   * Lets the next scrape retry the refused series. Does nothing while a batch is being filled or appended, because the
   * batch has their handles.
   */
  #forgetRefused(): void {
    const isBatchInUse = this.#pausedSteps !== null || this.#isEnding
    if (isBatchInUse || !this.#limits.shouldForget(this.#deps.clock.monotonicMs())) return
    this.#cache.forgetRefused()
    this.#limits.forget()
  }

  /** The timestamp for samples: that of the slot, unless the scrape begins further from it than the tolerance. */
  #sampleTime(slotMs: number): number {
    const { clock, features } = this.#deps
    if (features.timestampToleranceMs === Infinity) return slotMs
    const nowMs = clock.nowMs()
    const toleranceMs = Math.min(features.timestampToleranceMs, this.#target.intervalMs / toleranceDivisor)
    return Math.abs(nowMs - slotMs) <= toleranceMs ? slotMs : nowMs
  }

  /** Continues a scrape in time slices, after other slow scrapes. Returns null if the target is released meanwhile. */
  async #storeSlowly(steps: Steps<string>): Promise<Readonly<{ value: string }> | null> {
    const { buffers, clock } = this.#deps
    this.#pausedSteps = steps
    const shouldContinue = (): boolean => {
      noteWork('scrape', this.#target.url)
      return !this.#isReleased
    }
    try {
      return await buffers.oneByOne(() =>
        this.#isReleased ? Promise.resolve(null) : takeSlices(steps, clock, shouldContinue),
      )
    } finally {
      this.#pausedSteps = null
      if (!this.#isReleased) this.#updateCache()
    }
  }

  /**
   * Ends all series at this time, because the target is gone or paused. Nothing is written if they have ended already.
   */
  async end(timeMs: number): Promise<void> {
    if (this.#isReleased) return
    const { buffers, appender } = this.#deps
    const scrapeBuffers = buffers.take()
    const { batch } = scrapeBuffers
    batch.begin(timeMs)
    for (const cache of [this.#cache, ...this.#replacedCaches]) cache.markStale(batch)
    this.#reportSeries.markStale(batch)
    this.#detailSeries.markStale(batch)
    this.#isEnding = true
    try {
      const appends: Promise<AppendResult>[] = []
      // Another target may have continued the series meanwhile. Synthetic markers are not stored before newer samples.
      const markers = { ...batch.batch(), origin: origin.synthetic }
      if (batch.length > 0 || batch.histograms.length > 0)
        await takeSlices(appendSteps(appender, markers, appends), this.#deps.clock, () => !this.#isReleased)
      await Promise.all(appends)
    } catch (thrown) {
      this.#job.logger.warn({ target: this.#target.url, err: messageOf(thrown) }, 'Stale append failed')
    } finally {
      this.#isEnding = false
      this.#detailSeries.releaseEnded()
      buffers.give(scrapeBuffers)
    }
  }

  /** Called instead of `scrape` while the target is paused. Ends its series, which continue with the next scrape. */
  async pause(slotMs: number): Promise<void> {
    this.health = 'unknown'
    this.lastVerdict = null
    this.lastError = noError
    await this.end(slotMs)
  }

  /** Releases all handles. The object must not be used afterwards. */
  release(): void {
    if (this.#isReleased) return
    this.#isReleased = true
    // Ends the paused generator, whose `finally` blocks release the series that it has opened.
    this.#pausedSteps?.return(noError)
    for (const cache of [this.#cache, ...this.#replacedCaches]) cache.release()
    this.#replacedCaches = []
    this.#reportSeries.release()
    this.#detailSeries.release()
    this.#limits.forget()
  }

  async #request(bodyBuffer: BodyBuffer, signal: Cancellation | undefined): Promise<HttpResponse> {
    const { client, options } = this.#job
    const response = await client.request({
      method: 'GET',
      url: this.#target.url,
      headers: this.#headers,
      timeoutMs: this.#target.timeoutMs,
      bodyBytesMax: options.bodySizeLimit > 0 ? options.bodySizeLimit : limits.scrapeBodyBytesMax,
      compression: options.enableCompression,
      into: bodyBuffer,
      signal,
      unixSocket: this.#target.unixSocket === '' ? undefined : this.#target.unixSocket,
    })
    if (response.status !== 200)
      throw new PromhiveError('SCRAPE', `server returned HTTP status ${statusText(response.status)}`, {
        status: response.status,
      })

    // A reload may have lowered the limit meanwhile, and the response is read under the new options
    const { length } = response.body
    const currentBytesMax = this.#job.options.bodySizeLimit || Infinity
    if (length > currentBytesMax || !bodyBuffer.accepts(length))
      throw new PromhiveError('TOO_LARGE', 'the response is not accepted')
    return response
  }

  #describeFetchError(thrown: unknown): string {
    if (hasErrorCode(thrown, 'TOO_LARGE')) return 'body size limit exceeded'
    if (hasErrorCode(thrown, 'SCRAPE')) return messageOf(thrown)
    const message = messageOf(thrown)
    const mentionsRequest = thrown instanceof PromhiveError && thrown.detail['method'] === 'GET'
    if (mentionsRequest) return message
    const cause = hasErrorCode(thrown, 'QUERY_TIMEOUT') ? 'context deadline exceeded' : message
    return `Get "${this.#target.url}": ${cause}`
  }

  #causeOfFetchError(thrown: unknown): string {
    if (hasErrorCode(thrown, 'TOO_LARGE')) return limitCause
    const status = thrown instanceof PromhiveError && thrown.code === 'SCRAPE' ? thrown.detail['status'] : undefined
    return typeof status === 'number'
      ? `status ${status}`
      : (this.#deps.causeOfRequest?.(thrown) ?? 'connection failed')
  }

  /** The format of a response. A target has the same Content-Type in every scrape, so the last one is remembered. */
  #formatOf(contentType: string): ExpositionFormat {
    const fallback = this.#job.options.fallbackScrapeProtocol
    if (contentType !== this.#lastFormat?.contentType || fallback !== this.#lastFormat.fallback)
      this.#lastFormat = {
        contentType,
        fallback,
        format: formatOf(contentType, fallback, { hasOpenMetrics2: this.#deps.features.openMetrics2 }),
      }
    return this.#lastFormat.format
  }

  /** Handles a response, up to the append. Returns why the scrape failed, or `noError`. */
  *#store(fetched: Fetched, buffers: ScrapeBuffers): Steps<string> {
    const { sampleTimeMs, startMs, bodyBytes, watch } = fetched
    const { batch } = buffers
    try {
      const error = yield* this.#ingest(fetched, buffers)
      const isUp = error === noError
      for (const cache of this.#replacedCaches) cache.markStale(batch)
      // Removes the staleness markers of series that continue under another handle.
      yield* this.#identities.dropContinued(batch, this.#job.options.trackTimestampsStaleness)
      const cause = isUp ? '' : fetched.cause || causeOfError(error, 'invalid response')
      const isWanted = this.#deps.areDetailsWanted?.() === true
      this.#detailSeries.push(batch, {
        target: this.#target,
        jobIntervalMs: this.#job.options.intervalMs,
        cause,
        isWanted,
      })

      if (this.isHandedOver) {
        // A failure may be this node's alone, and must not end series that the new owner continues
        if (isUp) yield* this.#appendMarkers(buffers)
        return error
      }

      const durationMs = this.#deps.clock.monotonicMs() - startMs
      this.health = isUp ? 'up' : 'down'
      this.lastVerdict = fetched.verdict
      this.lastError = error || this.#problemWhileUp
      this.lastScrapeMs = sampleTimeMs
      this.lastDurationMs = durationMs
      this.lastSamples = this.#counts.scraped

      const { extraScrapeMetrics, sampleLimit } = this.#job.options
      this.#reportSeries.push(batch, this.#target, isUp, durationMs, this.#counts)
      if (extraScrapeMetrics) this.#reportSeries.pushExtra(batch, this.#target, sampleLimit, bodyBytes)
      else this.#reportSeries.markExtraStale(batch)

      const watchedBytes = isUp && watch.isWatched ? bodyBytes : noWatchedBytes
      yield* this.#append(buffers, watchedBytes)
      if (!extraScrapeMetrics) this.#reportSeries.releaseExtra()
      for (const cache of this.#replacedCaches.splice(0)) cache.release()
      return error
    } finally {
      this.#cache.releaseVanished()
      this.#detailSeries.releaseEnded()
    }
  }

  /** What is wrong although the scrape has succeeded, or `noError`. */
  get #problemWhileUp(): string {
    const verdict = this.lastVerdict
    const checkProblem = verdict === null || verdict.state === 'up' ? noError : `${verdict.cause}: ${verdict.detail}`
    return this.#limits.refusal || checkProblem
  }

  /** Fills the batch from the response. Returns why the scrape failed, or `noError`. */
  *#ingest({ sampleTimeMs, response, fetchError, watch }: Fetched, buffers: ScrapeBuffers): Steps<string> {
    const { clock, metrics } = this.#deps
    const { batch, startZeros } = buffers
    const counts = this.#counts
    resetCounts(counts)
    // If the watch has aborted the response, the lines that it has counted are reported.
    if (watch.error !== noError) counts.scraped = watch.lines
    if (watch.error === sampleLimitError) counts.kept = watch.lines

    batch.begin(sampleTimeMs)
    startZeros.begin(sampleTimeMs)
    if (response === null || response.body.length === 0) {
      this.#cache.markStale(batch)
      return fetchError
    }

    try {
      // New series cost the storage far more than samples, so a target that keeps replacing its series would keep the
      // storage from catching up. `admit` throws if the storage is behind.
      if (this.#limits.isFlooding) this.#deps.appender.admit?.()
      const format = this.#formatOf(response.headers['content-type'] ?? '')
      const kind = cacheKindFor(format, this.#target, this.#deps.features)
      // The access file names the label of tenants, and may change at any time
      if (kind !== this.#cacheKind || this.#currentEnforcedLabel() !== this.#enforcedLabel) this.#replaceCache(kind)
      yield* this.#cache.ingest(response.body, format, buffers, clock.nowMs(), counts, watch.keyedSeriesMax)
      this.#limits.recordCounts(counts)
      return fetchError
    } catch (thrown) {
      if (!(thrown instanceof PromhiveError)) throw thrown
      const error = thrown.message
      if (error === sampleLimitError) metrics.exceededSampleLimit.inc()
      else if (error === 'histogram bucket limit exceeded') metrics.exceededBucketLimit.inc()
      this.#job.logger.debug({ target: this.#target.url, err: error }, 'Append failed')
      this.#cache.markStale(batch)
      return error
    }
  }

  /** Appends only the staleness markers of the batch. */
  *#appendMarkers(buffers: ScrapeBuffers): Steps {
    const { batch, startZeros } = buffers
    if (!batch.hasStaleMarkers) return
    batch.drop((isMarker) => !isMarker)
    batch.exemplars = []
    startZeros.truncate()
    yield* this.#append(buffers, noWatchedBytes)
  }

  /** @param watchedBytes the size of a successfully read response that was large enough to be watched. */
  *#append({ batch, startZeros }: ScrapeBuffers, watchedBytes: number): Steps {
    const { appender } = this.#deps
    const { logger } = this.#job
    // Samples at start times come first, because they are older.
    // The storage may refuse them although nothing is wrong, so refusals are not counted
    if (startZeros.length > 0 || startZeros.histograms.length > 0) {
      appender.append({ ...startZeros.batch(), origin: origin.synthetic }).catch((thrown: unknown) => {
        logger.debug({ target: this.#target.url, err: messageOf(thrown) }, 'Append of start zeros failed')
      })
    }

    const appends: Promise<AppendResult>[] = []
    yield* appendSteps(appender, batch.batch(), appends)

    // The append is not awaited, because the next scrape must not wait for a storage that is busy with a query.
    // The appender limits the number of unfinished appends
    const { duplicates, outOfBounds } = this.#counts
    const isMoving = this.isMoving()
    const appended = appends.length === 1 ? appends[0]! : Promise.all(appends).then(sumResults)
    appended.then(
      (result) => {
        this.#reportRejections(isMoving ? { ...result, outOfOrder: 0, duplicate: 0 } : result, {
          duplicates,
          outOfBounds,
        })
        if (this.#isReleased) return
        this.#limits.recordAppend(result, watchedBytes, this.#deps.clock.monotonicMs())
        if (this.health === 'up') this.lastError = this.#problemWhileUp
        this.#forgetRefused()
      },
      (thrown: unknown) => {
        this.#reportRejections(null, { duplicates, outOfBounds })
        logger.error({ target: this.#target.url, err: messageOf(thrown) }, 'Scrape commit failed')
      },
    )
  }

  /** Counts and logs the samples that the scrape or the storage has rejected. `result` is null if the append failed. */
  #reportRejections(result: AppendResult | null, counts: Pick<ScrapeCounts, 'duplicates' | 'outOfBounds'>): void {
    const { metrics } = this.#deps
    const { logger } = this.#job
    const target = this.#target.url
    const outOfOrder = (result?.outOfOrder ?? 0) + (result?.tooOld ?? 0)
    const duplicates = (result?.duplicate ?? 0) + counts.duplicates
    const outOfBounds = (result?.outOfBounds ?? 0) + counts.outOfBounds
    const exemplars = result?.exemplarsOutOfOrder ?? 0

    if (outOfOrder > 0) {
      metrics.outOfOrder.inc(outOfOrder)
      logger.warn({ target, num_dropped: outOfOrder }, 'Error on ingesting out-of-order samples')
    }
    if (duplicates > 0) {
      metrics.duplicates.inc(duplicates)
      logger.warn(
        { target, num_dropped: duplicates },
        'Error on ingesting samples with different value but same timestamp',
      )
    }
    if (outOfBounds > 0) {
      metrics.outOfBounds.inc(outOfBounds)
      logger.warn(
        { target, num_dropped: outOfBounds },
        'Error on ingesting samples that are too old or are too far into the future',
      )
    }
    if (exemplars > 0) {
      metrics.exemplarsOutOfOrder.inc(exemplars)
      logger.warn({ target, num_dropped: exemplars }, 'Error on ingesting out-of-order exemplars')
    }
  }

  #observeInterval(startMs: number): void {
    if (this.#lastStartMs !== null) {
      const seconds = (startMs - this.#lastStartMs) / 1000
      const { lengths, lengthHistogram } = this.#deps.metrics.interval(this.#target.intervalMs)
      lengths.observe(seconds)
      lengthHistogram.observe(seconds)
    }
    this.#lastStartMs = startMs
  }

  #replaceCache(kind: CacheKind): void {
    this.#replacedCaches.push(this.#cache)
    this.#cacheKind = kind
    this.#cacheRules = cacheRulesText(kind, this.#target, this.#job.options)
    this.#cache = this.#newCache(kind)
  }

  #newCache(kind: CacheKind): SeriesCache {
    this.#enforcedLabel = this.#currentEnforcedLabel()
    const deps = { ...this.#deps, appender: this.#identities.appender }
    return newCache(kind, this.#target, this.#job, this.#enforcedLabel, deps)
  }

  #currentEnforcedLabel(): string {
    return enforcedLabelOf(this.#target, this.#job.options, this.#deps.tenantLabel?.() ?? '')
  }
}

/** For errors that exist only as text. Those about a limit, or about a storage that is behind, say so. */
function causeOfError(error: string, otherwise: string): string {
  return /limit exceeded|memory limit|^cannot append/.test(error) ? limitCause : otherwise
}

function hasErrorCode(thrown: unknown, code: string): boolean {
  return thrown instanceof PromhiveError && thrown.code === code
}
