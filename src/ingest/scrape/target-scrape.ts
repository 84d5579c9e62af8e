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
import { appendSteps, sumResults } from './append-steps.ts'
import type { ScrapeBuffers } from './buffers.ts'
import { cacheKindFor, cacheRulesText, newCache, type CacheKind } from './cache-choice.ts'
import { ReportSeries } from './report-series.ts'
import { requestHeaders } from './request-headers.ts'
import { sampleLimitError, ScrapeMemory, type BodyWatch } from './scrape-memory.ts'
import type { FamilyMetadata, MetadataSize, ScrapeCounts, SeriesCache } from './series-cache.ts'
import { SeriesIdentities } from './series-identities.ts'
import { statusText } from './status-text.ts'
import type { JobDependencies, ScrapeDependencies } from './dependencies.ts'
import { TargetLimits } from './target-limits.ts'
import type { Target } from './target.ts'

/**
 * The result of a request: a response or an error. `startMs` is on the monotonic clock. `bodyBytes` is −1 for a body
 * over its limit.
 */
type Fetched = Readonly<{
  slotMs: number
  startMs: number
  response: HttpResponse | null
  fetchError: string
  bodyBytes: number
  watch: BodyWatch
}>

export type TargetHealth = 'up' | 'down' | 'unknown'
export type ScrapeOutcome = Readonly<{ ok: boolean; durationMs: number; error: string }>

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
  /** Caches that were replaced. Their series end with the next scrape, unless that has them too. */
  #retiring: SeriesCache[] = []
  readonly #identities: SeriesIdentities
  readonly #reports: ReportSeries
  readonly #limits: TargetLimits
  /** The format that the last response's Content-Type stood for. */
  #format: Readonly<{ contentType: string; fallback: string; format: ExpositionFormat }> | null = null
  /** If set, every scrape fails with this text, and sends no request. */
  #forcedError: string | null = null
  #released = false
  /** Whether `end` is appending staleness markers. */
  #isEnding = false
  /** The rest of a scrape that takes more than one time slice, from its body to the append. */
  #slow: Steps<string> | null = null

  /**
   * Whether another node may scrape the target for the same slot.
   * Samples that the other node has stored earlier are then refused here, which is not logged.
   */
  isMoving: () => boolean = () => false
  /** Whether another node may be scraping the target too, even without this node's knowledge. */
  mayRunElsewhere: () => boolean = () => false
  /**
   * Whether another node stores the samples now. A scrape then writes only the staleness markers of series that have
   * vanished.
   */
  isHandedOver = false
  health: TargetHealth = 'unknown'
  lastError = ''
  /** 0: never. */
  lastScrapeMs = 0
  lastDurationMs = 0
  lastSamples = 0
  /** When the last scrape began, on the monotonic clock; −1 before the first. */
  #lastStartMs = -1
  /** How many scrapes in a row were dropped, because another node may have overtaken them. */
  #overtakenScrapes = 0
  /** Counts of the scrape under way. */
  readonly #counts: ScrapeCounts = { scraped: 0, kept: 0, added: 0, duplicates: 0, outOfBounds: 0 }

  constructor(deps: ScrapeDependencies, job: JobDependencies, target: Target) {
    this.#deps = deps
    this.#job = job
    this.#target = target
    this.#identities = SeriesIdentities.of(deps.appender, deps.buffers.hashSeed)
    this.#reports = new ReportSeries(deps.appender)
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
    if (this.#slow === null) this.#followRules()
  }

  #followRules(): void {
    if (cacheRulesText(this.#cacheKind, this.#target, this.#job.options) !== this.#cacheRules)
      this.#replaceCache(this.#cacheKind)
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

    const startMs = clock.monotonicMs()
    const sampleMs = this.#sampleTime(slotMs)
    this.#observeInterval(startMs)
    this.#forgetRefused()
    const into = bodies.buffer()
    const { sampleLimit, metricRelabelRules } = this.#job.options
    // The watch aborts a response that is clearly too large. It counts lines, so it gets no sample limit (0) if lines
    // may be dropped or merged.
    const watch = this.#limits.watch(
      into,
      metricRelabelRules.length > 0 || this.#target.convertClassicHistogramsToNhcb ? 0 : sampleLimit,
    )
    let response: HttpResponse | null = null
    let error = this.#forcedError ?? ''
    let bodyBytes = 0
    if (error === '') {
      try {
        response = await this.#request(into, signal)
        bodyBytes = response.body.length
      } catch (thrown) {
        error = watch.error || this.#fetchError(thrown)
        into.free()
        watch.end()
        if (signal?.aborted === true || this.#released)
          return { ok: false, durationMs: clock.monotonicMs() - startMs, error: 'scrape was ended' }
        if (watch.error === sampleLimitError) metrics.exceededSampleLimit.inc()
        else if (isCode(thrown, 'TOO_LARGE')) {
          bodyBytes = -1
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
    if (response !== null && this.#mayBeOvertaken(slotMs)) {
      into.free()
      watch.end()
      this.#overtakenScrapes++
      this.#job.logger.warn({ target: this.#target.url }, `Dropped a scrape: ${overtakenError}`)
      return { ok: false, durationMs: clock.monotonicMs() - startMs, error: overtakenError }
    }
    this.#overtakenScrapes = 0

    const taken = buffers.take()
    try {
      if (!this.#released) {
        noteWork('scrape', this.#target.url)
        const steps = this.#store({ slotMs: sampleMs, startMs, response, fetchError: error, bodyBytes, watch }, taken)
        const result = takeSlice(steps, clock) ?? (await this.#storeSlowly(steps))
        if (result !== null) error = result.value
      }
    } finally {
      // Nothing refers to the body any more: what is kept of it has been copied.
      into.free()
      watch.end()
      buffers.give(taken)
    }
    if (this.#released) return { ok: false, durationMs: clock.monotonicMs() - startMs, error: 'scrape was ended' }
    // If the append has already resolved, this lets its result be counted before the scrape ends
    await Promise.resolve()
    const durationMs = clock.monotonicMs() - startMs
    if (this.#job.options.extraScrapeMetrics) metrics.scrapeDuration.observe(durationMs / 1000)
    return { ok: error === '', durationMs, error }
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
    if (this.#slow !== null || this.#isEnding || !this.#limits.shouldForget(this.#deps.clock.monotonicMs())) return
    this.#cache.forgetRefused()
    this.#limits.forget()
  }

  /** The timestamp for samples: that of the slot, unless the scrape begins further from it than the tolerance. */
  #sampleTime(slotMs: number): number {
    const { clock, features } = this.#deps
    if (features.timestampToleranceMs === Infinity) return slotMs
    const nowMs = clock.nowMs()
    return Math.abs(nowMs - slotMs) <= Math.min(features.timestampToleranceMs, this.#target.intervalMs / 100)
      ? slotMs
      : nowMs
  }

  /** Continues a scrape in time slices, after other slow scrapes. Returns null if the target is released meanwhile. */
  async #storeSlowly(steps: Steps<string>): Promise<Readonly<{ value: string }> | null> {
    const { buffers, clock } = this.#deps
    this.#slow = steps
    const goesOn = (): boolean => {
      noteWork('scrape', this.#target.url)
      return !this.#released
    }
    try {
      return await buffers.oneByOne(() => (this.#released ? Promise.resolve(null) : takeSlices(steps, clock, goesOn)))
    } finally {
      this.#slow = null
      if (!this.#released) this.#followRules()
    }
  }

  /**
   * Ends all series at this time, because the target is gone or paused. Nothing is written if they have ended already.
   */
  async end(timeMs: number): Promise<void> {
    if (this.#released) return
    const { buffers, appender } = this.#deps
    const taken = buffers.take()
    const { batch } = taken
    batch.begin(timeMs)
    for (const cache of [this.#cache, ...this.#retiring]) cache.markStale(batch)
    this.#reports.markStale(batch)
    this.#isEnding = true
    try {
      const appends: Promise<AppendResult>[] = []
      // Another target may have continued the series meanwhile
      const markers = { ...batch.batch(), origin: origin.synthetic }
      if (batch.length > 0 || batch.histograms.length > 0)
        await takeSlices(appendSteps(appender, markers, appends), this.#deps.clock, () => !this.#released)
      await Promise.all(appends)
    } catch (thrown) {
      this.#job.logger.warn({ target: this.#target.url, err: messageOf(thrown) }, 'Stale append failed')
    } finally {
      this.#isEnding = false
      buffers.give(taken)
    }
  }

  /** Called instead of `scrape` while the target is paused. Ends its series, which continue with the next scrape. */
  async pause(slotMs: number): Promise<void> {
    this.health = 'unknown'
    this.lastError = ''
    await this.end(slotMs)
  }

  /** Releases all handles. The object must not be used afterwards. */
  release(): void {
    if (this.#released) return
    this.#released = true
    // Ends the paused generator, whose `finally` blocks release the series that it has opened.
    this.#slow?.return('')
    for (const cache of [this.#cache, ...this.#retiring]) cache.release()
    this.#retiring = []
    this.#reports.release()
    this.#limits.forget()
  }

  async #request(into: BodyBuffer, signal: Cancellation | undefined): Promise<HttpResponse> {
    const { client, options } = this.#job
    const response = await client.request({
      method: 'GET',
      url: this.#target.url,
      headers: this.#headers,
      timeoutMs: this.#target.timeoutMs,
      bodyBytesMax: options.bodySizeLimit > 0 ? options.bodySizeLimit : limits.scrapeBodyBytesMax,
      compression: options.enableCompression,
      into,
      signal,
      unixSocket: this.#target.unixSocket === '' ? undefined : this.#target.unixSocket,
    })
    if (response.status !== 200)
      throw new PromhiveError('SCRAPE', `server returned HTTP status ${statusText(response.status)}`, {
        status: response.status,
      })
    // A reload may have lowered the limit meanwhile, and the response is read under the new options
    const { length } = response.body
    if (length > (this.#job.options.bodySizeLimit || Infinity) || !into.accepts(length))
      throw new PromhiveError('TOO_LARGE', 'the response is not accepted')
    return response
  }

  #fetchError(thrown: unknown): string {
    if (isCode(thrown, 'TOO_LARGE')) return 'body size limit exceeded'
    if (isCode(thrown, 'SCRAPE')) return messageOf(thrown)
    const message = messageOf(thrown)
    const namesRequest = thrown instanceof PromhiveError && thrown.detail['method'] === 'GET'
    if (namesRequest) return message
    return `Get "${this.#target.url}": ${isCode(thrown, 'QUERY_TIMEOUT') ? 'context deadline exceeded' : message}`
  }

  /** The format of a response. A target has the same Content-Type in every scrape, so the last one is remembered. */
  #formatOf(contentType: string): ExpositionFormat {
    const fallback = this.#job.options.fallbackScrapeProtocol
    if (contentType !== this.#format?.contentType || fallback !== this.#format.fallback)
      this.#format = {
        contentType,
        fallback,
        format: formatOf(contentType, fallback, { hasOpenMetrics2: this.#deps.features.openMetrics2 }),
      }
    return this.#format.format
  }

  /** Handles a response, up to the append. @returns why the scrape failed, or ''. */
  *#store(fetched: Fetched, buffers: ScrapeBuffers): Steps<string> {
    const { slotMs, startMs, bodyBytes, watch } = fetched
    const { batch } = buffers
    try {
      const error = yield* this.#ingest(fetched, buffers)
      for (const cache of this.#retiring) cache.markStale(batch)
      yield* this.#identities.dropContinued(batch, this.#job.options.trackTimestampsStaleness)
      if (this.isHandedOver) {
        // A failure may be this node's alone, and must not end series that the new owner continues
        if (error === '') yield* this.#appendMarkers(buffers)
        return error
      }
      const durationMs = this.#deps.clock.monotonicMs() - startMs
      this.health = error === '' ? 'up' : 'down'
      this.lastError = error || this.#limits.refusal
      this.lastScrapeMs = slotMs
      this.lastDurationMs = durationMs
      this.lastSamples = this.#counts.scraped
      const { extraScrapeMetrics, sampleLimit } = this.#job.options
      this.#reports.push(batch, this.#target, error === '', durationMs, this.#counts)
      if (extraScrapeMetrics) this.#reports.pushExtra(batch, this.#target, sampleLimit, bodyBytes)
      else this.#reports.markExtraStale(batch)
      yield* this.#append(buffers, error === '' && watch.isWatched ? bodyBytes : 0)
      if (!extraScrapeMetrics) this.#reports.releaseExtra()
      for (const cache of this.#retiring.splice(0)) cache.release()
      return error
    } finally {
      this.#cache.releaseVanished()
    }
  }

  /** Fills the batch from the response. @returns why the scrape failed, or ''. */
  *#ingest({ slotMs, response, fetchError, watch }: Fetched, buffers: ScrapeBuffers): Steps<string> {
    const { clock, metrics } = this.#deps
    const { batch, starts } = buffers
    const counts = this.#counts
    counts.scraped = counts.kept = counts.added = counts.duplicates = counts.outOfBounds = 0
    if (watch.error !== '') counts.scraped = watch.lines
    if (watch.error === sampleLimitError) counts.kept = watch.lines
    batch.begin(slotMs)
    starts.begin(slotMs)
    if (response === null || response.body.length === 0) {
      this.#cache.markStale(batch)
      return fetchError
    }
    try {
      // New series cost the storage far more than samples, so a flood would keep it from catching up
      if (this.#limits.isFlooding) this.#deps.appender.admit?.()
      const format = this.#formatOf(response.headers['content-type'] ?? '')
      const kind = cacheKindFor(format, this.#target, this.#deps.features)
      if (kind !== this.#cacheKind) this.#replaceCache(kind)
      yield* this.#cache.ingest(response.body, format, buffers, clock.nowMs(), counts, watch.keyedSeriesMax)
      this.#limits.read(counts)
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
    const { batch, starts } = buffers
    if (!batch.hasEnded) return
    batch.drop((isMarker) => !isMarker)
    batch.exemplars = []
    starts.truncate()
    yield* this.#append(buffers, 0)
  }

  /** @param watchedBytes the size of a successfully read response that was large enough to be watched; otherwise 0. */
  *#append({ batch, starts }: ScrapeBuffers, watchedBytes: number): Steps {
    const { appender } = this.#deps
    const { logger } = this.#job
    // Samples at start times come first, because they are older.
    // The storage may refuse them although nothing is wrong, so refusals are not counted
    if (starts.length > 0 || starts.histograms.length > 0) {
      appender.append({ ...starts.batch(), origin: origin.synthetic }).catch((thrown: unknown) => {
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
        this.#count(isMoving ? { ...result, outOfOrder: 0, duplicate: 0 } : result, { duplicates, outOfBounds })
        if (this.#released) return
        this.#limits.appended(result, watchedBytes, this.#deps.clock.monotonicMs())
        if (this.health === 'up') this.lastError = this.#limits.refusal
        this.#forgetRefused()
      },
      (thrown: unknown) => {
        this.#count(null, { duplicates, outOfBounds })
        logger.error({ target: this.#target.url, err: messageOf(thrown) }, 'Scrape commit failed')
      },
    )
  }

  #count(result: AppendResult | null, counts: Pick<ScrapeCounts, 'duplicates' | 'outOfBounds'>): void {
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
    if (this.#lastStartMs >= 0) {
      const seconds = (startMs - this.#lastStartMs) / 1000
      const { lengths, lengthHistogram } = this.#deps.metrics.interval(this.#target.intervalMs)
      lengths.observe(seconds)
      lengthHistogram.observe(seconds)
    }
    this.#lastStartMs = startMs
  }

  #replaceCache(kind: CacheKind): void {
    this.#retiring.push(this.#cache)
    this.#cacheKind = kind
    this.#cacheRules = cacheRulesText(kind, this.#target, this.#job.options)
    this.#cache = this.#newCache(kind)
  }

  #newCache(kind: CacheKind): SeriesCache {
    return newCache(kind, this.#target, this.#job, { ...this.#deps, appender: this.#identities.appender })
  }
}

function isCode(thrown: unknown, code: string): boolean {
  return thrown instanceof PromhiveError && thrown.code === code
}
