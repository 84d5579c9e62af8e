// A remote-write shard (Prometheus' term, unrelated to storage shards) is one of the parallel senders of an endpoint.
// It batches samples into requests, and sends these one at a time from a bounded queue. All samples of a series go
// through the same write shard, so they arrive in order. After each request, it advances its positions in the log, from
// which a restart resumes.
//
//   sample ─▶ request being built ──full, or old enough──▶ queue ──not ahead of others (pace.ts)──▶ POST ──2xx──▶ positions
//                                                                      ┌────────────────────────────┘ ▲
//                                5xx, no response, 429 if configured ──┴──────────────────────────────┘
//                                the same request after a wait, which doubles each time
//
// An agent also retries after 401 and 403 to 405.
//
// A receiver may refuse a whole request for one sample. So the old and the late samples of a batch go in requests of
// their own, and a refused request is sent again in halves if the receiver may have refused only some of its samples.
import { base64 } from '../../core/base/bytes.ts'
import { Cancel } from '../../core/base/cancel.ts'
import type { Logger } from '../../core/base/logger.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { HttpClient } from '../../core/ports/http.ts'
import type { RemoteWriteOptions } from '../../config/remote-config.ts'
import { splitRequest } from '../../../protocols/remote/split-request.ts'
import type { WriteRequestBuilder } from '../../../protocols/remote/write-request.ts'
import type { SampleKind } from './metrics.ts'
import type { EndpointMetrics } from './endpoint-metrics.ts'
import type { SendableLog } from './log-merge.ts'
import { spanMs, type Pace } from './pace.ts'
import { later, offsetIn, type Mark, type Positions } from './positions.ts'
import { post, type Outcome, type PostDependencies } from './post.ts'
import { Wake } from './wake.ts'
import { nextWaitMs } from '../../core/base/back-off.ts'

/**
 * A batch has up to three requests, which are sent in this order:
 * - `old`: samples that are far behind other series, but in order within their own series.
 * - `inOrder`: all ordinary samples.
 * - `late`: samples that are older than another sample of their series.
 */
const timings = ['old', 'inOrder', 'late'] as const
export type Timing = (typeof timings)[number]

type Request = Readonly<{
  body: Uint8Array
  bytes: number
  /** For metrics: how many samples have each combination of type, unit and help. */
  described: Uint32Array
  counts: Readonly<Record<SampleKind, number>>
  /** The time of the newest sample. */
  newestMs: number
  timing: Timing
  /** Whether there is a known reason why the receiver might refuse only some of the samples. */
  isDoubtful: boolean
}>

/**
 * Up to three requests, and the write shard's positions in the log after them. `mark` places their first record in
 * time, so that the progress of senders can be compared.
 */
type Batch = Readonly<{ requests: readonly Request[]; mark: Mark; after: Positions }>

/** What the receiver has refused of all parts of a request, as log fields. `err` is the first reason, or else ''. */
type Refused = { count: number; exemplarCount: number; err: string }

/** A request that is being built. */
type Draft = {
  readonly builder: WriteRequestBuilder
  counts: Record<SampleKind, number>
  newestMs: number
  isDoubtful: boolean
}

/**
 * A receiver may refuse a whole backlog, and halving must not lead to a request for each sample then. So each timing
 * has a budget of splits, which grows by one for each accepted sample, up to `splitsMax`. The budget of `inOrder` also
 * grows by `splitsPerBatch`. The other budgets start small, because many receivers accept no old or late sample at all.
 */
const splitsMax = 8_192
const splitsPerBatch = 8
const lateSplitsAtStart = 32
/** The statuses with which receivers refuse samples. Thanos uses the second. */
const sampleRefusals = [400, 409]
/** A write shard that is ahead checks again after a tenth of the time that it has waited, within these bounds. */
const paceCheckMsMin = 50
const paceCheckMsMax = 5_000
const warnEveryAttempts = 100

export type WriteShardDependencies = Readonly<{
  options: RemoteWriteOptions
  newBuilder: () => WriteRequestBuilder
  client: HttpClient
  clock: Clock
  logger: Logger
  metrics: EndpointMetrics
  userAgent: string
  retriesDenied?: PostDependencies['retriesDenied']
  /** How far the endpoint has read the log. The endpoint updates this array. */
  readPositions: Positions
  pace: Pace
  /** Called before a request is sent for the first time, see EndpointDependencies. */
  onSend: () => void | Promise<boolean>
  /** Called when the queue has room again. */
  onRoom: () => void
  log: Pick<SendableLog, 'repeatedUntil'>
}>

export class WriteShard {
  /**
   * All entries before these positions have been handled. Not updated while nothing is pending, because then the
   * reader's positions apply. They never move back, although after a restart the reader begins at the positions of the
   * slowest write shard.
   */
  positions: Positions
  readonly #deps: WriteShardDependencies
  #queue: Batch[] = []
  readonly #drafts: { readonly inOrder: Draft; old: Draft | null; late: Draft | null }
  /** The time of the oldest sample in the draft `inOrder`. */
  #inOrderFromMs = Infinity
  /** The draft that gets the next entry. */
  #selected: Draft
  /** The number of samples and exemplars in all drafts. */
  #draftedCount = 0
  #draftedSinceMs = 0
  /** The mark of the first record in the drafts; undefined while they are empty. */
  #firstDraftedMark: Mark | undefined
  readonly #splitsLeft: Record<Timing, number> = { old: lateSplitsAtStart, inOrder: splitsMax, late: lateSplitsAtStart }
  /** The number of samples and exemplars in the queue and in the request that is being built. */
  pendingCount = 0
  readonly #wake: Wake
  /** Ends the wait before the next attempt. */
  readonly #retryWake: Wake
  /** Ends the wait for slower senders. */
  readonly #paceWake: Wake
  readonly #cancel = new Cancel()
  #isStopping = false
  /** The write shard's positions after the request that is being sent. */
  sendingTo: Positions | null = null
  /** If true, the write shard only repeats a request from before a restart; see the constructor. */
  #isRepeating: boolean
  /** Whether the last attempt failed. */
  isFailing = false
  readonly ended: Promise<void>

  /**
   * @param isRepeating rebuilds a request that was in flight when the program stopped: all entries added until `flush`
   * form one request.
   */
  constructor(deps: WriteShardDependencies, positions: Positions, isRepeating = false) {
    this.#isRepeating = isRepeating
    this.#deps = deps
    this.#selected = emptyDraft(deps.newBuilder())
    this.#drafts = { inOrder: this.#selected, old: null, late: null }
    this.positions = positions
    this.#wake = new Wake(deps.clock)
    this.#retryWake = new Wake(deps.clock)
    this.#paceWake = new Wake(deps.clock)
    this.ended = this.#run()
  }

  /** The mark of the oldest unsent samples, if there are any. */
  get oldestMark(): Mark | undefined {
    return this.#queue[0]?.mark ?? this.#firstDraftedMark
  }

  /** Must be called when another write shard has made progress. */
  checkPace(): void {
    this.#paceWake.now()
  }

  /**
   * Ends the current batch if it covers a long time. A write shard with few series would otherwise put hours into one
   * request. Must be called before the entries of each record.
   */
  limitSpan(): void {
    if (this.#firstDraftedMark === undefined) return
    const coveredMs = this.#deps.pace.lastReadMark.sampleMs - this.#firstDraftedMark.sampleMs
    if (coveredMs > spanMs) this.flush()
  }

  get isFull(): boolean {
    const { capacity, maxSamplesPerSend } = this.#deps.options.queue
    return this.pendingCount >= Math.max(1, capacity, maxSamplesPerSend)
  }

  /** Chooses the draft for the next entry, and returns its builder. @param isDoubtful see `Request.isDoubtful`. */
  select(timing: Timing, timeMs: number, isDoubtful: boolean): WriteRequestBuilder {
    // The request `old` is sent first. An old sample must not overtake an earlier one of its series that way.
    const mightOvertake = timing === 'old' && timeMs > this.#inOrderFromMs
    if (timing === 'inOrder' || mightOvertake) {
      this.#selected = this.#drafts.inOrder
      if (timeMs < this.#inOrderFromMs) this.#inOrderFromMs = timeMs
    } else {
      this.#drafts[timing] ??= emptyDraft(this.#deps.newBuilder())
      this.#selected = this.#drafts[timing]
    }

    if (isDoubtful || timing !== 'inOrder') this.#selected.isDoubtful = true
    return this.#selected.builder
  }

  /**
   * Must be called after adding an entry of a log shard to the builder, when the reader's positions are after this
   * entry.
   */
  noteAdded(kind: SampleKind, timeMs: number, shard: number, exemplars = 0): void {
    if (this.pendingCount === 0) {
      // Positions have two numbers for each log shard: an offset, and the index of an entry (a sample) in that record.
      // This steps back to the entry that was just added, which is the first unsent one
      const firstUnsent = this.#deps.readPositions.slice()
      const entryColumn = shard * 2 + 1
      firstUnsent[entryColumn]!--
      this.positions = later(firstUnsent, this.positions)
    }

    const draft = this.#selected
    if (this.#draftedCount === 0) {
      this.#draftedSinceMs = this.#deps.clock.monotonicMs()
      this.#firstDraftedMark = this.#deps.pace.lastReadMark
      this.#wake.now()
    }

    draft.counts[kind]++
    draft.counts.exemplars += exemplars
    this.#draftedCount += 1 + exemplars
    this.pendingCount += 1 + exemplars
    this.#deps.metrics.pending[kind].inc()
    if (exemplars > 0) this.#deps.metrics.pending.exemplars.inc(exemplars)
    if (timeMs > draft.newestMs) draft.newestMs = timeMs

    if (this.#isRepeating || this.#draftedCount < this.#deps.options.queue.maxSamplesPerSend) return
    this.#seal()
    this.#wake.now()
  }

  /** Queues the requests that are being built, without waiting until they are full. */
  flush(): void {
    if (this.pendingCount > 0) this.#seal()
    this.#wake.now()
  }

  /** Finishes the drafts, and queues them as one batch. */
  #seal(): void {
    const requests: Request[] = []
    for (const timing of timings) {
      const draft = this.#drafts[timing]
      if (draft === null || sampleCount(draft.counts) === 0) continue
      const { builder, counts, newestMs, isDoubtful } = draft
      const { body, bytes, described } = builder.finish()
      requests.push({ body, bytes, described, counts, newestMs, isDoubtful, timing })
      Object.assign(draft, emptyDraft(builder))
    }

    const after = later(this.#deps.readPositions, this.positions)
    this.#queue.push({ requests, mark: this.#firstDraftedMark!, after })
    this.#firstDraftedMark = undefined
    this.#draftedCount = 0
    this.#inOrderFromMs = Infinity
  }

  async #run(): Promise<void> {
    const { clock, options } = this.#deps
    for (;;) {
      if (this.#queue.length === 0) {
        if (this.pendingCount === 0 || this.#isRepeating) {
          if (this.#isStopping) return
          await this.#wake.wait(Infinity)
          continue
        }
        const remainingMs = this.#draftedSinceMs + options.queue.batchSendDeadlineMs - clock.monotonicMs()
        if (remainingMs > 0 && !this.#isStopping) {
          await this.#wake.wait(remainingMs)
          continue
        }
        this.#seal()
      }

      const { requests, mark, after } = this.#queue[0]!
      // `sendingTo` is set only after this wait, because a restart would repeat the request at once.
      const maySend = this.#isRepeating || (await this.#keepPace(mark))
      if (!maySend) return
      this.sendingTo = after
      const isProgressStored = await this.#storeProgress()
      if (!isProgressStored) return

      this.#allowSplits('inOrder', splitsPerBatch)
      // After a hive has lost a log, the receiver may already have the samples up to `repeatedUntil`. An endpoint of a
      // hive reads only one log shard
      const onlyShard = 0
      const mayRepeat = offsetIn(this.positions, onlyShard) <= (this.#deps.log.repeatedUntil ?? 0)
      for (const request of requests) {
        const refused: Refused = { count: 0, exemplarCount: 0, err: '' }
        const isDone = await this.#send(request, mayRepeat, refused)
        if (refused.err !== '') this.#logRefused(refused)
        if (!isDone) return
      }

      this.#deps.pace.noteResponse(mark)
      this.#queue.shift()
      this.sendingTo = null
      this.positions = after
      for (const { counts } of requests) {
        this.pendingCount -= sampleCount(counts) + counts.exemplars
        this.#subtractPending(counts)
      }
      this.#deps.onRoom()
    }
  }

  /** Waits while the request is too far ahead of other senders. Returns false if the write shard ends first. */
  async #keepPace(mark: Mark): Promise<boolean> {
    const { clock, pace, newBuilder } = this.#deps
    const startedMs = clock.monotonicMs()
    while (!(await pace.allows(mark))) {
      if (this.#isStopping) return false
      if (pace.claimProbe(mark)) {
        const emptyBuilder = newBuilder()
        const firstAttempt = 0
        const outcome = await post(this.#deps, emptyBuilder, emptyBuilder.finish().body, firstAttempt, this.#cancel)
        if (outcome.kind !== 'retry') pace.noteResponse()
      }
      const waitedMs = clock.monotonicMs() - startedMs
      await this.#paceWake.wait(Math.min(Math.max(paceCheckMsMin, waitedMs / 10), paceCheckMsMax))
    }
    return true
  }

  /** Stores the endpoint's progress before a request. Returns false if the write shard ends before that succeeds. */
  async #storeProgress(): Promise<boolean> {
    const { clock, metrics, onSend } = this.#deps
    for (;;) {
      const startedMs = clock.monotonicMs()
      const storing = onSend()
      const isStored = storing === undefined || (await storing)
      if (isStored) {
        // A slow disk calls for more write shards, just as a slow receiver does.
        metrics.sendingMs += clock.monotonicMs() - startedMs
        return true
      }
      if (this.#isStopping) return false
    }
  }

  /**
   * Retries the request until it is accepted, rejected permanently or too old. Returns false if the write shard stops
   * first.
   * @param mayRepeat the receiver may have any of the samples, because a log was lost.
   * @param refused collects what the receiver refuses.
   */
  async #send(request: Request, mayRepeat: boolean, refused: Refused): Promise<boolean> {
    const { builder } = this.#drafts.inOrder
    const { body, bytes, described, counts, newestMs } = request
    const { clock, options, metrics, logger } = this.#deps
    const { minBackoffMs, maxBackoffMs, sampleAgeLimitMs } = options.queue
    let backOffMs = Math.max(1, minBackoffMs)
    for (let attempt = 0; !this.#cancel.aborted; attempt++) {
      if (sampleAgeLimitMs > 0 && clock.nowMs() - newestMs > sampleAgeLimitMs) {
        metrics.countDropped(counts, 'too_old')
        return true
      }

      if (attempt === 0) metrics.countMetadata(described)
      const startedMs = clock.monotonicMs()
      const outcome = await post(this.#deps, builder, body, attempt, this.#cancel)
      if (this.#cancel.aborted) return false
      const tookMs = clock.monotonicMs() - startedMs
      metrics.countAttempt(tookMs, bytes)
      this.isFailing = outcome.kind === 'retry'
      this.#noteDenial(outcome)

      if (outcome.kind === 'taken') {
        this.#allowSplits(request.timing, sampleCount(counts))
        metrics.countAccepted(counts, newestMs, tookMs)
        return true
      }
      if (options.failedRequestLogging)
        logger.debug({ err: outcome.reason, request: base64(body) }, 'Failed to send remote write request')

      if (outcome.kind === 'refused' && sampleRefusals.includes(outcome.status)) {
        const halves = this.#split(request, mayRepeat)
        for (const half of halves) if (!(await this.#send(half, mayRepeat, refused))) return false
        if (halves.length > 0 || mayRepeat) return true
      }
      if (outcome.kind === 'refused') {
        metrics.hasRejected = true
        if (!this.#isRepeating) metrics.countRejected(counts, tookMs)
        refused.count += sampleCount(counts)
        refused.exemplarCount += counts.exemplars
        refused.err ||= outcome.reason
        return true
      }

      metrics.countRetried(counts)
      // A denial lasts until somebody repairs it, and each attempt may cost the receiver a check of the password
      if (outcome.isDenied) backOffMs = Math.max(backOffMs, maxBackoffMs)
      const waitMs = outcome.retryAfterMs > 0 ? outcome.retryAfterMs : backOffMs
      if (attempt % warnEveryAttempts === 0)
        logger.warn({ err: outcome.reason, backoff: `${waitMs}ms` }, 'Failed to send batch, retrying')
      if (this.#isStopping) return false
      await this.#retryWake.wait(waitMs)
      if (this.#isStopping) return false
      backOffMs = nextWaitMs(waitMs, maxBackoffMs)
    }
    return false
  }

  /** Reports when the endpoint begins and ceases to deny requests. */
  #noteDenial(outcome: Outcome): void {
    const { metrics, logger } = this.#deps
    const isDenied = outcome.kind === 'retry' && outcome.isDenied
    const isOtherFailure = outcome.kind === 'retry' && !isDenied
    if (isOtherFailure || isDenied === metrics.isDenied) return

    metrics.isDenied = isDenied
    if (isDenied)
      logger.error(
        { err: outcome.reason },
        'the receiver denies requests: samples wait on disk until the login, its rights or the URL is corrected',
      )
    else logger.info({}, 'the receiver accepts requests again')
  }

  #logRefused(refused: Refused): void {
    const { logger } = this.#deps
    if (!this.#isRepeating) logger.error(refused, 'non-recoverable error')
    else
      logger.info(
        { count: refused.count, answer: refused.err },
        'a request that was repeated after a restart had already arrived',
      )
  }

  #allowSplits(timing: Timing, count: number): void {
    this.#splitsLeft[timing] = Math.min(splitsMax, this.#splitsLeft[timing] + count)
  }

  /** The halves of a refused request; none if it is given up. */
  #split(request: Request, mayRepeat: boolean): Request[] {
    const { timing, isDoubtful } = request
    const isUnlimited = mayRepeat && timing === 'inOrder'
    const hasBudget = isDoubtful && this.#splitsLeft[timing] > 0
    if (!isUnlimited && !hasBudget) return []

    const bodies = splitRequest(request.body, this.#drafts.inOrder.builder.version)
    if (bodies === null) return []
    if (!isUnlimited) this.#splitsLeft[timing]--

    // The metadata has already been counted.
    const described = new Uint32Array(request.described.length)
    return bodies.map((body, i) => ({
      ...request,
      body,
      bytes: request.bytes >> 1,
      described,
      counts: halfOf(request.counts, i),
    }))
  }

  /** Sends the remaining requests, and ends. If one fails, the rest remains in the log. */
  stop(): void {
    this.#isStopping = true
    this.#wake.now()
    this.#retryWake.now()
    this.#paceWake.now()
  }

  /** Ends immediately. */
  abort(): void {
    this.#cancel.cancel()
    this.stop()
  }

  /** Must be called after the write shard has ended: its unsent entries are no longer counted as pending. */
  clearPendingGauges(): void {
    const queued = this.#queue.flatMap(({ requests }) => requests)
    const drafts = Object.values(this.#drafts).filter((draft) => draft !== null)
    for (const { counts } of [...queued, ...drafts]) this.#subtractPending(counts)
  }

  #subtractPending(counts: Request['counts']): void {
    for (const kind of kinds) this.#deps.metrics.pending[kind].inc(-counts[kind])
  }
}

function emptyDraft(builder: WriteRequestBuilder): Draft {
  return { builder, counts: { samples: 0, exemplars: 0, histograms: 0 }, newestMs: -Infinity, isDoubtful: false }
}

/** The counts for the half of a request with the index 0 or 1. The second half gets the remainder of an odd count. */
function halfOf({ samples, exemplars, histograms }: Request['counts'], index: number): Request['counts'] {
  const half = (count: number): number => (count + index) >> 1
  return { samples: half(samples), exemplars: half(exemplars), histograms: half(histograms) }
}

const kinds = ['samples', 'exemplars', 'histograms'] as const
const sampleCount = (counts: Request['counts']): number => counts.samples + counts.histograms
