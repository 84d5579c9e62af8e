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
import { later, type Mark, type Positions } from './positions.ts'
import { post } from './post.ts'
import { Wake } from './wake.ts'
import { nextWaitMs } from '../../core/base/back-off.ts'

/**
 * The requests of a batch, in the order in which they are sent. `old` samples are far behind other series, but in order
 * within their own, which they must stay. `late` ones are older than a sample of their series.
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

/** What the receiver has refused of all parts of a request, and its first reason. */
type Refused = { count: number; exemplarCount: number; err: string }

/** A request that is being built. */
type Draft = {
  readonly builder: WriteRequestBuilder
  counts: Record<SampleKind, number>
  newestMs: number
  isDoubtful: boolean
}

/**
 * A receiver may refuse a whole backlog, which must not take a request for each sample. So each timing has an allowance
 * of splits, which grows by each sample that is accepted, up to `splitsMax`. The allowance of `inOrder` also grows by
 * `splitsPerBatch`. The others start small, because many receivers accept no old or late sample at all.
 */
const splitsMax = 8_192
const splitsPerBatch = 8
const lateSplitsAtStart = 32
/** The statuses with which receivers refuse samples. Thanos uses the second. */
const sampleRefusals = [400, 409]
/** A write shard that is ahead checks again after a tenth of the time that it has waited, within these bounds. */
const paceCheckMsMin = 50
const paceCheckMsMax = 5_000

export type WriteShardDependencies = Readonly<{
  options: RemoteWriteOptions
  newBuilder: () => WriteRequestBuilder
  client: HttpClient
  clock: Clock
  logger: Logger
  metrics: EndpointMetrics
  userAgent: string
  /** The reader's positions, which the reader updates. */
  at: Positions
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
  #built = 0
  #builtSinceMs = 0
  /** The mark of the first record in the drafts; undefined while they are empty. */
  #builtFrom: Mark | undefined
  readonly #splitsLeft: Record<Timing, number> = { old: lateSplitsAtStart, inOrder: splitsMax, late: lateSplitsAtStart }
  /** The number of samples and exemplars in the queue and in the request that is being built. */
  pending = 0
  readonly #wake: Wake
  /** Ends the wait before the next attempt. */
  readonly #hurry: Wake
  /** Ends the wait for slower senders. */
  readonly #paceWake: Wake
  readonly #cancel = new Cancel()
  #stopping = false
  /** The write shard's positions after the request that is being sent. */
  sendingTo: Positions | null = null
  /** If true, all added entries become one request, which is sent after `release`. */
  #isHeld: boolean
  /** Whether the last attempt failed. */
  isFailing = false
  readonly ended: Promise<void>

  /**
   * @param isHeld rebuilds a request that was in flight when the program stopped: all entries added until `release`
   * form one request.
   */
  constructor(deps: WriteShardDependencies, positions: Positions, isHeld = false) {
    this.#isHeld = isHeld
    this.#deps = deps
    this.#selected = emptyDraft(deps.newBuilder())
    this.#drafts = { inOrder: this.#selected, old: null, late: null }
    this.positions = positions
    this.#wake = new Wake(deps.clock)
    this.#hurry = new Wake(deps.clock)
    this.#paceWake = new Wake(deps.clock)
    this.ended = this.#run()
  }

  /** The mark of the oldest unsent samples, if there are any. */
  get oldest(): Mark | undefined {
    return this.#queue[0]?.mark ?? this.#builtFrom
  }

  /** Must be called when another write shard has made progress. */
  checkPace(): void {
    this.#paceWake.now()
  }

  /**
   * Must be called before the entries of each record. A write shard with few series would otherwise put hours into one
   * request.
   */
  limitSpan(): void {
    if (this.#builtFrom !== undefined && this.#deps.pace.reading.sampleMs - this.#builtFrom.sampleMs > spanMs)
      this.release()
  }

  get isFull(): boolean {
    const { capacity, maxSamplesPerSend } = this.#deps.options.queue
    return this.pending >= Math.max(1, capacity, maxSamplesPerSend)
  }

  /** Returns the builder for the next entry. */
  select(timing: Timing, timeMs: number, isDoubtful: boolean): WriteRequestBuilder {
    // An old sample must not overtake an earlier one of its series.
    if (timing === 'inOrder' || (timing === 'old' && timeMs > this.#inOrderFromMs)) {
      this.#selected = this.#drafts.inOrder
      if (timeMs < this.#inOrderFromMs) this.#inOrderFromMs = timeMs
    } else this.#selected = this.#drafts[timing] ??= emptyDraft(this.#deps.newBuilder())
    if (isDoubtful || timing !== 'inOrder') this.#selected.isDoubtful = true
    return this.#selected.builder
  }

  /**
   * Must be called after adding an entry of a log shard to the builder, when the reader's positions are after this
   * entry.
   */
  added(kind: SampleKind, timeMs: number, shard: number, exemplars = 0): void {
    if (this.pending === 0) {
      // Positions have two numbers for each log shard: an offset, and the index of an entry (a sample) in that record.
      // This steps back to the entry that was just added, which is the first unsent one
      const before = this.#deps.at.slice()
      before[shard * 2 + 1]!--
      this.positions = later(before, this.positions)
    }
    const draft = this.#selected
    if (this.#built === 0) {
      this.#builtSinceMs = this.#deps.clock.monotonicMs()
      this.#builtFrom = this.#deps.pace.reading
      this.#wake.now()
    }
    draft.counts[kind]++
    draft.counts.exemplars += exemplars
    this.#built += 1 + exemplars
    this.pending += 1 + exemplars
    this.#deps.metrics.pending[kind].inc()
    if (exemplars > 0) this.#deps.metrics.pending.exemplars.inc(exemplars)
    if (timeMs > draft.newestMs) draft.newestMs = timeMs
    if (this.#isHeld || this.#built < this.#deps.options.queue.maxSamplesPerSend) return
    this.#seal()
    this.#wake.now()
  }

  /** Queues the requests that are being built, without waiting until they are full. */
  release(): void {
    if (this.pending > 0) this.#seal()
    this.#wake.now()
  }

  /** Finishes the drafts, and queues them as one batch. */
  #seal(): void {
    const requests: Request[] = []
    for (const timing of timings) {
      const draft = this.#drafts[timing]
      if (draft === null || sum(draft.counts) === 0) continue
      const { builder, counts, newestMs, isDoubtful } = draft
      const { body, bytes, described } = builder.finish()
      requests.push({ body, bytes, described, counts, newestMs, isDoubtful, timing })
      Object.assign(draft, emptyDraft(builder))
    }
    this.#queue.push({ requests, mark: this.#builtFrom!, after: later(this.#deps.at, this.positions) })
    this.#builtFrom = undefined
    this.#built = 0
    this.#inOrderFromMs = Infinity
  }

  async #run(): Promise<void> {
    const { clock, options } = this.#deps
    for (;;) {
      if (this.#queue.length === 0) {
        if (this.pending === 0 || this.#isHeld) {
          if (this.#stopping) return
          await this.#wake.wait(Infinity)
          continue
        }
        const leftMs = this.#builtSinceMs + options.queue.batchSendDeadlineMs - clock.monotonicMs()
        if (leftMs > 0 && !this.#stopping) {
          await this.#wake.wait(leftMs)
          continue
        }
        this.#seal()
      }
      const { requests, mark, after } = this.#queue[0]!
      // A request that waits does not count as being sent, because a restart would repeat it at once.
      if (!this.#isHeld && !(await this.#keepPace(mark))) return
      this.sendingTo = after
      if (!(await this.#mayBegin())) return
      this.#allowSplits('inOrder', splitsPerBatch)
      // After a hive has lost a log, the receiver may already have samples up to this offset. There, an endpoint reads
      // only one shard, whose offset is the first number
      const mayRepeat = this.positions[0]! <= (this.#deps.log.repeatedUntil ?? 0)
      for (const request of requests) {
        const refused: Refused = { count: 0, exemplarCount: 0, err: '' }
        const isDone = await this.#send(request, mayRepeat, refused)
        if (refused.err !== '') this.#log(refused)
        if (!isDone) return
      }
      this.#deps.pace.responded(mark)
      this.#queue.shift()
      this.sendingTo = null
      this.positions = after
      for (const { counts } of requests) {
        this.pending -= sum(counts) + counts.exemplars
        this.#uncount(counts)
      }
      this.#deps.onRoom()
    }
  }

  /** Waits while the request is too far ahead of other senders. Returns false if the write shard ends first. */
  async #keepPace(mark: Mark): Promise<boolean> {
    const { clock, pace, newBuilder } = this.#deps
    const startedMs = clock.monotonicMs()
    while (!(await pace.allows(mark))) {
      if (this.#stopping) return false
      if (pace.claimProbe(mark)) {
        const empty = newBuilder()
        if ((await post(this.#deps, empty, empty.finish().body, 0, this.#cancel)).kind !== 'retry') pace.responded()
      }
      await this.#paceWake.wait(
        Math.min(Math.max(paceCheckMsMin, (clock.monotonicMs() - startedMs) / 10), paceCheckMsMax),
      )
    }
    return true
  }

  /** Returns false if the write shard ends before the request may be sent. */
  async #mayBegin(): Promise<boolean> {
    const { clock, metrics, onSend } = this.#deps
    for (;;) {
      const startedMs = clock.monotonicMs()
      const mayBegin = onSend()
      if (mayBegin === undefined || (await mayBegin)) {
        // A slow disk calls for more write shards, just as a slow receiver does.
        metrics.outMs += clock.monotonicMs() - startedMs
        return true
      }
      if (this.#stopping) return false
    }
  }

  /**
   * Retries the request until it is accepted, rejected permanently or too old. Returns false if the write shard stops
   * first.
   * @param mayRepeat the receiver may have any of the samples, because a log was lost.
   */
  async #send(request: Request, mayRepeat: boolean, refused: Refused): Promise<boolean> {
    const { builder } = this.#drafts.inOrder
    const { body, bytes, described, counts, newestMs } = request
    const { clock, options, metrics, logger } = this.#deps
    const { minBackoffMs, maxBackoffMs, sampleAgeLimitMs } = options.queue
    let backOffMs = Math.max(1, minBackoffMs)
    for (let attempt = 0; !this.#cancel.aborted; attempt++) {
      if (sampleAgeLimitMs > 0 && clock.nowMs() - newestMs > sampleAgeLimitMs) {
        metrics.drop(counts, 'too_old')
        return true
      }
      if (attempt === 0) metrics.describe(described)
      const startedMs = clock.monotonicMs()
      const outcome = await post(this.#deps, builder, body, attempt, this.#cancel)
      if (this.#cancel.aborted) return false
      const tookMs = clock.monotonicMs() - startedMs
      metrics.sent(tookMs, bytes)
      this.isFailing = outcome.kind === 'retry'
      if (outcome.kind !== 'taken' && options.failedRequestLogging) {
        logger.debug({ err: outcome.why, request: base64(body) }, 'Failed to send remote write request')
      }
      if (outcome.kind === 'taken') {
        this.#allowSplits(request.timing, sum(counts))
        metrics.succeeded(counts, newestMs, tookMs)
        return true
      }
      if (outcome.kind === 'refused' && sampleRefusals.includes(outcome.status)) {
        const halves = this.#split(request, mayRepeat)
        for (const half of halves) if (!(await this.#send(half, mayRepeat, refused))) return false
        if (halves.length > 0 || mayRepeat) return true
      }
      if (outcome.kind === 'refused') {
        if (!this.#isHeld) metrics.failed(counts, tookMs)
        refused.count += sum(counts)
        refused.exemplarCount += counts.exemplars
        refused.err ||= outcome.why
        return true
      }
      metrics.retry(counts)
      const waitMs = outcome.afterMs > 0 ? outcome.afterMs : backOffMs
      if (attempt === 0 || attempt % 100 === 0)
        logger.warn({ err: outcome.why, backoff: `${waitMs}ms` }, 'Failed to send batch, retrying')
      if (this.#stopping) return false
      await this.#hurry.wait(waitMs)
      if (this.#stopping) return false
      backOffMs = nextWaitMs(waitMs, maxBackoffMs)
    }
    return false
  }

  #log(refused: Refused): void {
    const { logger } = this.#deps
    if (!this.#isHeld) logger.error(refused, 'non-recoverable error')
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
    if (!isUnlimited && !(isDoubtful && this.#splitsLeft[timing] > 0)) return []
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
    this.#stopping = true
    this.#wake.now()
    this.#hurry.now()
    this.#paceWake.now()
  }

  /** Ends immediately. */
  abort(): void {
    this.#cancel.cancel()
    this.stop()
  }

  /** Must be called after the write shard has ended: its unsent entries are no longer counted as pending. */
  forget(): void {
    for (const unsent of [...this.#queue.flatMap(({ requests }) => requests), ...Object.values(this.#drafts)])
      if (unsent !== null) this.#uncount(unsent.counts)
  }

  #uncount(counts: Request['counts']): void {
    for (const kind of kinds) this.#deps.metrics.pending[kind].inc(-counts[kind])
  }
}

function emptyDraft(builder: WriteRequestBuilder): Draft {
  return { builder, counts: { samples: 0, exemplars: 0, histograms: 0 }, newestMs: -Infinity, isDoubtful: false }
}

/** The counts for one of the two halves of a request. */
function halfOf({ samples, exemplars, histograms }: Request['counts'], part: number): Request['counts'] {
  const half = (count: number): number => (count + part) >> 1
  return { samples: half(samples), exemplars: half(exemplars), histograms: half(histograms) }
}

const kinds = ['samples', 'exemplars', 'histograms'] as const
const sum = (counts: Request['counts']): number => counts.samples + counts.histograms
