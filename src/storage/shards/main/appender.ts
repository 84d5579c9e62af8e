// Writes all samples of this node to the logs of their shards. The appender is the node's publisher: it numbers its
// records, and announces the labels of each series once. After that, records identify the series by a small number, its
// ref.
//
//   append ─▶ split by shard into builders ─▶ record ─▶ Log ─▶ durable ─▶ applied by the shard ─▶ the caller's promise
//   └──────────── this file ─────────────┘    record-sender.ts            ack-tracker.ts
//
// Callers identify a series by a handle, which has the ref in its upper bits. Each shard has an outbox
// (shard-outbox.ts) with the record that is being built. Sealing that record encodes it and queues it for sending.
//
// A `PendingAppend` collects the result of one call. It has a part in each record with its samples, and settles once it
// `isSealed` (gets no more parts) and all parts have ended. Appends of scrapes linger: they wait briefly for others.
import { assert } from '../../../core/base/assert.ts'
import { ByteWriter } from '../../../core/base/bytes.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import { growTo } from '../../../core/base/grow-column.ts'
import type {
  AppendResult,
  Appender,
  HistogramSample,
  SampleBatch,
  SeriesHandle,
} from '../../../core/model/appender.ts'
import { encodeLabels, placementHash } from '../../../core/model/label-bytes.ts'
import type { Labels } from '../../../core/model/labels.ts'
import type { Matcher } from '../../../core/model/matcher.ts'
import { origin } from '../../../core/model/senders/sample-origin.ts'
import { storableStartTime } from '../../../core/model/samples.ts'
import { hiveShardsMax, shardOfHash } from '../../../../protocols/bus/shard-numbers.ts'
import { AckTracker } from './ack-tracker.ts'
import type { AppenderOptions, RecordLog } from './appender-options.ts'
import { GroupCommit } from './group-commit.ts'
import { HistogramOrder } from '../../../../protocols/bus/histogram-order.ts'
import { readOpenLabels, type AppliedAnnouncements } from './open-labels.ts'
import type { OpenSeries } from './open-series.ts'
import { PendingAppend } from './pending-append.ts'
import { RecordSender } from './record-sender.ts'
import { unappliedBytesMax } from './record-backlog.ts'
import { beginPart, takeRef, type ShardOutbox } from './shard-outbox.ts'
import { hiddenAppends } from './unfinished-appends.ts'
import type { WriteHealth } from './write-health.ts'
import { isOwnMetric, isOwnMetricBytes, WriterLimits } from './writer-limits.ts'
import type { LimitsOf } from '../../../../protocols/bus/write-batch.ts'
import type { BatchDeletion } from '../../../../protocols/bus/batch-parts.ts'
import type { HiddenAppends } from '../../../../protocols/bus/append-report.ts'

export type { RecordLog }

/** The most samples of one series that are added in one go, so that the size of the record is checked often enough. */
const runMax = 4096
/**
 * In a hive, requests are refused while an earlier one has waited this long. They would time out at their senders, who
 * would repeat them while they are still being written.
 */
const receivedWaitMsMax = 10_000
/** The size of a record is checked only once per 2^14 floats. */
const sizeCheckBits = 14
const sizeCheckMask = (1 << sizeCheckBits) - 1

export class LogAppender implements Appender {
  /** Sends the series limits with the records, and remembers the series that shards have refused. */
  readonly limits: WriterLimits
  readonly #options: AppenderOptions
  readonly #sender: RecordSender
  readonly #acks: AckTracker
  /** Lets concurrent write requests share records. Null on a single server, whose log batches its syncs itself. */
  readonly #group: GroupCommit | null
  /** By handle: the lowest bits of the hash that selects the series' shard. They stay valid when shards split. */
  #hashes = new Uint16Array(0)
  /** Indexed by a value of `#hashes`: the outbox of the shard that has the series now. */
  #routes: readonly ShardOutbox[] = []
  /** The number of a handle's bits below its ref. */
  readonly #shardBits: number
  readonly #labels = new ByteWriter(1024)
  /** Creation time of the newest series, in microseconds. Queries return series in the order of their creation. */
  #createdUs = 0
  /**
   * Part of every record: how far a late sample may be behind the newest one of its shard; 0 to reject late samples.
   */
  outOfOrderWindowMs = 0
  /** For metrics. */
  exemplarsAppended = 0
  appendsRefused = 0
  appends = 0
  activeAppends = 0
  /** The monotonic time at which a request was last refused because this node or the shards were behind. */
  lastOverloadMs = -Infinity
  /** The monotonic time of the last append of remote write or OTLP, whether it was stored or not. */
  lastReceivedMs = -Infinity
  /** Deletions that some shards have yet to apply. */
  activeDeletions = 0
  /** Set by `fence`. */
  #fenceError: PromhiveError | null = null
  /** Called just before an append resolves or rejects. */
  readonly #onSettled = (append: PendingAppend): void => {
    this.activeAppends--
    append.failure ??= this.#fenceError
  }

  constructor(options: AppenderOptions) {
    const { firstShards = options.shards } = options
    const isPowerOfTwo = (firstShards & (firstShards - 1)) === 0
    assert(isPowerOfTwo, `${firstShards} shards are not a power of two`)
    this.#options = options
    // The binary logarithm, rounded down
    this.#shardBits = 31 - Math.clz32(options.shards)
    this.limits = new WriterLimits(options.clock, this.#shardBits)
    this.#acks = new AckTracker(options, this.limits, () => this.outOfOrderWindowMs)
    this.#sender = new RecordSender(options, this.limits, this.#acks, () => this.outOfOrderWindowMs)
    this.#group =
      options.sharesRecords === true
        ? new GroupCommit(
            options.clock,
            () => this.#sender.sendReceived(),
            () => this.shards,
          )
        : null
    this.#updateRoutes()
    while (this.shards < options.shards) this.split()
  }

  get shards(): number {
    return this.#sender.outboxes.length
  }

  #updateRoutes(): void {
    const length = Math.max(hiveShardsMax, this.shards)
    this.#routes = Array.from({ length }, (_, hash) => this.#sender.outboxes[shardOfHash(hash, this.shards)]!)
  }

  #outboxOf(handle: SeriesHandle): ShardOutbox {
    return this.#routes[this.#hashes[handle]!]!
  }

  /**
   * Follows a split of the hive's next shard, in which a new shard (the child) takes half the series of its parent.
   * Handles stay valid, and pending appends also wait for the child.
   * @returns the sequence of the parent's first record that the child gets from this appender.
   */
  split(): number {
    const sequence = this.#sender.split()
    this.#updateRoutes()
    return sequence
  }

  /**
   * Announces a series, and returns its handle. By default the series is exempt from the series limits. The appenders
   * from `lingering` and `receiving` have other defaults.
   */
  open(labels: Labels, isExempt = true): SeriesHandle {
    this.#labels.length = 0
    encodeLabels(labels, this.#labels)
    return this.#open(this.#labels, isExempt)
  }

  openBytes(labels: Uint8Array, isExempt = true): SeriesHandle {
    this.#labels.length = 0
    this.#labels.raw(labels)
    return this.#open(this.#labels, isExempt)
  }

  isRefused(handle: SeriesHandle): boolean {
    return this.limits.isRefused(handle)
  }

  #open(labels: ByteWriter, isExempt: boolean): SeriesHandle {
    const hash = placementHash(labels) & (this.#routes.length - 1)
    const outbox = this.#routes[hash]!
    const ref = takeRef(outbox, this.#options.clock)
    // every series gets a later time than the one before, even while the clock stands still or is set back
    this.#createdUs = Math.max(this.#createdUs + 1, this.#options.clock.nowMs() * 1000)
    const handle = this.limits.handleOf(outbox.shard, ref)
    if (handle >= this.#hashes.length) this.#hashes = growTo(this.#hashes, 2 * (handle + 1))
    this.#hashes[handle] = hash
    const announcingSequence = outbox.sequence + 1
    this.limits.noteOpened(handle, announcingSequence, isExempt)

    outbox.builder.announceRange(ref, labels.view, labels.length, this.#createdUs)
    if (outbox.builder.byteLength > this.#sender.sealBytes) this.#sender.seal(outbox)
    return handle
  }

  /** Ends the use of a handle, so that its ref can later name another series. */
  release(handle: SeriesHandle): void {
    const outbox = this.#outboxOf(handle)
    const ref = handle >>> this.#shardBits
    outbox.builder.release(ref)
    outbox.released.push(ref)
    this.#sender.schedule('linger')
  }

  append(batch: SampleBatch): Promise<AppendResult> {
    return this.#append(batch, 'now')
  }

  /**
   * Returns the appender for scrapes. Their batches wait briefly for each other, so that they share one sync of the
   * log.
   */
  lingering(): Appender {
    return {
      ...this.receiving(),
      // Of scraped series, only the server's own metrics are exempt from the series limits by default
      open: (labels, isExempt) => this.open(labels, isExempt ?? isOwnMetric(labels)),
      openBytes: (labels) => this.openBytes(labels, isOwnMetricBytes(labels)),
      append: (batch) => this.#append(batch, 'linger'),
    }
  }

  /** Returns the appender for remote write and OTLP. */
  receiving(): Appender {
    // The series limits apply to received series
    const isReceivedExempt = false
    return {
      admit: () => {
        const reason = this.#whyNotAdmitted()
        if (reason === null) return
        this.appendsRefused++
        this.lastOverloadMs = this.#options.clock.monotonicMs()
        throw new PromhiveError('UNAVAILABLE', `cannot append samples: ${reason}`)
      },
      open: (labels, isExempt = isReceivedExempt) => this.open(labels, isExempt),
      openBytes: (labels) => this.openBytes(labels, isReceivedExempt),
      isRefused: (handle) => this.isRefused(handle),
      release: (handle) => this.release(handle),
      append: (batch) => {
        this.lastReceivedMs = this.#options.clock.monotonicMs()
        this.#options.onReceived?.()
        const reason = this.#options.whyNotDurable?.() ?? null
        if (reason !== null) return this.#refuse(batch, reason)
        // A transaction is a large request, which fills its records alone
        const group = batch.transaction === undefined ? this.#group : null
        return this.#append(batch, 'now', this.#options.receivedBytesMax, group)
      },
    }
  }

  /** Why a received request should be refused before it is decoded; null if there is room for it. */
  #whyNotAdmitted(): string | null {
    const bytes = this.#sender.bytes + this.#acks.bytes
    // `admit` is called before a request's samples are appended, and must leave room for them. Waiting records also
    // take about twice their size. So the limit here is a quarter of the limit of `append`. But it is no less than
    // what one worker's queue of unapplied records may hold
    const { receivedBytesMax = Infinity, whyOverloaded } = this.#options
    const admittedBytesMax = Math.min(receivedBytesMax, Math.max(unappliedBytesMax, receivedBytesMax / 4))
    if (bytes > admittedBytesMax) return `${bytes} bytes are waiting for the log`

    const waitedMs = this.#group?.longestWaitMs ?? 0
    if (waitedMs > receivedWaitMsMax)
      return `this node is overloaded: a write has waited for ${Math.round(waitedMs)} ms`
    return whyOverloaded?.() ?? null
  }

  /**
   * Deletes samples of matching series on every shard; resolves when all shards have done so, unless the result is
   * `pending`.
   */
  deleteSeries(matchers: readonly Matcher[], startMs: number, endMs: number): Promise<AppendResult> {
    return this.appendDeletion({ matchers, startMs, endMs })
  }

  /** Like `deleteSeries`, for the selected shards. */
  appendDeletion(deletion: BatchDeletion, isSelected?: (shard: number) => boolean): Promise<AppendResult> {
    this.activeDeletions++
    return this.#broadcast(({ builder }) => builder.addDeletion(deletion), isSelected).finally(
      () => this.activeDeletions--,
    )
  }

  /**
   * Sends a record, which may be empty, to the selected shards; by default to all. Unless the result is `pending`, all
   * their earlier records have then been applied.
   */
  barrier(isSelected?: (shard: number) => boolean): Promise<AppendResult> {
    return this.#broadcast((outbox) => this.#sender.seal(outbox), isSelected)
  }

  /** Makes the selected shards write their stale series to blocks. Resolves when they have started. */
  cutStaleSeries(isSelected?: (shard: number) => boolean): Promise<AppendResult> {
    return this.#broadcast(({ builder }) => builder.cutStaleSeries(), isSelected)
  }

  /** Makes one append that spans the selected shards. `write` adds its content to each shard's record. */
  #broadcast(
    write: (outbox: ShardOutbox) => void,
    isSelected: (shard: number) => boolean = () => true,
  ): Promise<AppendResult> {
    return new Promise((resolve, reject) => {
      const pending = this.#beginAppend(resolve, reject)
      for (const outbox of this.#sender.outboxes.filter(({ shard }) => isSelected(shard))) {
        beginPart(outbox, pending)
        write(outbox)
      }
      pending.isSealed = true
      pending.settle()
      this.#sender.schedule('now')
    })
  }

  #beginAppend(
    resolve: (result: AppendResult) => void,
    reject: (thrown: unknown) => void,
    lingers = false,
  ): PendingAppend {
    this.appends++
    this.activeAppends++
    return new PendingAppend(resolve, reject, lingers, this.#onSettled)
  }

  /** Records that are durable and not applied yet. */
  get recordsWaiting(): number {
    return this.#acks.records
  }

  get recordsAppended(): number {
    return this.#sender.recordsAppended
  }

  get bytesAppended(): number {
    return this.#sender.bytesAppended
  }

  /** Fails all pending and later appends, because this process may no longer write to its hive. */
  fence(reason: string): void {
    this.#fenceError = new PromhiveError('UNAVAILABLE', `cannot append: ${reason}`)
    // Ends all waits for acks, as if the logs were lost. `#onSettled` then turns the results into failures
    const afterAllOffsets = Infinity
    for (const { shard } of this.#sender.outboxes) this.replaced(shard, afterAllOffsets)
  }

  #append(
    batch: SampleBatch,
    when: 'linger' | 'now',
    bytesMax = this.#options.outstandingBytesMax,
    group: GroupCommit | null = null,
  ): Promise<AppendResult> {
    const isScrape = when === 'linger'
    if (this.#fenceError !== null) return Promise.reject(this.#fenceError)
    const { refusal } = this.#options
    const outstandingBytes = this.#sender.bytes + this.#acks.bytes
    const isFull = outstandingBytes > bytesMax
    const reason = isFull ? `${outstandingBytes} bytes are waiting for the log` : (refusal?.(isScrape) ?? null)
    if (reason !== null) return this.#refuse(batch, reason)

    const appending = new Promise<AppendResult>((resolve, reject) => {
      const pending = this.#beginAppend(resolve, reject, isScrape)
      if (group !== null) pending.isUrgent = false
      // An out-of-order window for this append alone
      pending.lateMs = batch.lateMs ?? 0
      if (batch.origin !== undefined) pending.origin = batch.origin
      pending.transaction = batch.transaction?.join() ?? null
      this.#distribute(this.limits.withoutRefused(batch, pending), pending)
      pending.isSealed = true
      pending.settle()
      this.#sender.schedule(when)
    })
    if (group === null) return appending

    const { length, times, histograms = [] } = batch
    const timeMs = (length > 0 ? times?.[0] : histograms[0]?.timeMs) ?? batch.timeMs
    return group.add(appending, { samples: length + histograms.length, timeMs })
  }

  #refuse({ length }: SampleBatch, reason: string): Promise<never> {
    this.appendsRefused++
    return Promise.reject(new PromhiveError('UNAVAILABLE', `cannot append ${length} samples: ${reason}`))
  }

  /** Adds the samples and exemplars of a batch to the records of their shards. */
  #distribute(batch: SampleBatch, pending: PendingAppend): void {
    const startTimes = this.#options.storesStartTimes === true ? (batch.startTimes ?? null) : null
    const hasHistograms = (batch.histograms?.length ?? 0) > 0
    const isPlain = batch.times === null && startTimes === null && !hasHistograms
    if (isPlain) this.#distributePlain(batch, pending)
    else this.#distributeRuns(batch, startTimes, pending)

    if (batch.times === null && batch.length > 0) pending.oldestMs = Math.min(pending.oldestMs, batch.timeMs)
    pending.appended += batch.length

    this.exemplarsAppended += batch.exemplars?.length ?? 0
    for (const { handle, ...exemplar } of batch.exemplars ?? []) {
      const outbox = this.#outboxOf(handle)
      beginPart(outbox, pending)
      outbox.builder.addExemplar({ ref: handle >>> this.#shardBits, ...exemplar })
      if (outbox.builder.byteLength > this.#sender.sealBytes) this.#sender.seal(outbox)
    }
  }

  /**
   * The general path: floats and histograms in any order, with their own times and start times. A run is a sequence of
   * consecutive floats of one series.
   */
  #distributeRuns(batch: SampleBatch, startTimes: Float64Array | null, pending: PendingAppend): void {
    const shardBits = this.#shardBits
    const { handles, values, times, timeMs, length, histograms = [], zeros } = batch
    // `zeros` has, by series, the times of synthetic samples of value 0. Their rejections must not count for the append
    const zerosAppend = zeros === undefined ? pending : syntheticAppend(pending)
    const ownerOf = (handle: SeriesHandle, sampleMs: number): PendingAppend =>
      zeros?.get(handle)?.has(sampleMs) ? zerosAppend : pending
    const addHistogram = (index: number): void => {
      const sample = histograms[index]!
      this.#addHistogram(sample, ownerOf(sample.handle, sample.timeMs))
    }

    // A large append is split into several records, and the older samples of a series must be in the earlier ones. So
    // `order.before` adds the histograms that precede a float of their series, and `order.rest` the remaining ones
    const order = histograms.length === 0 ? null : new HistogramOrder(histograms, (index) => histograms[index]!.handle)
    const canJoinRuns = order === null && startTimes === null && zeros === undefined

    for (let i = 0; i < length;) {
      const handle = handles[i]!
      const sampleMs = times === null ? timeMs : times[i]!
      // remote write sends many samples of one series after each other
      let runEnd = i + 1
      if (canJoinRuns) while (runEnd < length && runEnd - i < runMax && handles[runEnd] === handle) runEnd++
      else if (order !== null) order.before(handle, sampleMs, addHistogram)

      const outbox = this.#outboxOf(handle)
      const owner = zeros === undefined ? pending : ownerOf(handle, sampleMs)
      if (outbox.owner !== owner) beginPart(outbox, owner)
      if (times !== null && sampleMs < pending.oldestMs) pending.oldestMs = sampleMs

      const { builder } = outbox
      const lengthBefore = builder.length
      if (runEnd === i + 1) builder.add(handle >>> shardBits, sampleMs, values[i]!)
      else builder.addRun(handle >>> shardBits, batch, i, runEnd)
      if (startTimes !== null) builder.startedAt(startTimes[i]!)

      const needsSizeCheck = lengthBefore >> sizeCheckBits !== builder.length >> sizeCheckBits
      if (needsSizeCheck && builder.byteLength > this.#sender.sealBytes) this.#sender.seal(outbox)
      i = runEnd
    }
    order?.rest(addHistogram)
  }

  /**
   * The fast path for a typical scrape: floats with one timestamp, each of a different series. It saves a seventh of
   * the time.
   */
  #distributePlain({ handles, values, timeMs, length }: SampleBatch, pending: PendingAppend): void {
    const routes = this.#routes
    const hashes = this.#hashes
    const shardBits = this.#shardBits
    for (let i = 0; i < length; i++) {
      const handle = handles[i]!
      const outbox = routes[hashes[handle]!]!
      if (outbox.owner !== pending) beginPart(outbox, pending)
      const { builder } = outbox
      builder.add(handle >>> shardBits, timeMs, values[i]!)
      const needsSizeCheck = (builder.length & sizeCheckMask) === 0
      if (needsSizeCheck && builder.byteLength > this.#sender.sealBytes) this.#sender.seal(outbox)
    }
  }

  #addHistogram({ handle, timeMs, histogram, startTimeMs }: HistogramSample, pending: PendingAppend): void {
    const outbox = this.#outboxOf(handle)
    beginPart(outbox, pending)
    const storedStartMs = this.#options.storesStartTimes === true ? storableStartTime(startTimeMs ?? 0) : 0
    outbox.builder.addHistogram({ ref: handle >>> this.#shardBits, timeMs, startTimeMs: storedStartMs, histogram })
    outbox.histograms++
    pending.appended++
    pending.oldestMs = Math.min(pending.oldestMs, timeMs)
    if (outbox.builder.byteLength > this.#sender.sealBytes) this.#sender.seal(outbox)
  }

  /** Returns the function that gives a record of this shard its series limits. */
  limitsOf(shard: number): LimitsOf {
    return this.#sender.limitsOf(shard)
  }

  /** This node's unfinished appends, which a query that begins now must not see in part (../shared/isolation.ts). */
  readonly hidden = (): HiddenAppends => hiddenAppends(this.publisher, this.#sender.outboxes)

  get publisher(): number {
    return this.#options.publisher
  }

  get health(): WriteHealth {
    return this.#sender.health
  }

  /** Calls `onLabels` for all handles that are open now, and for some that were. The last call for a handle holds. */
  async readOpenLabels(
    applied: AppliedAnnouncements,
    onLabels: (handle: SeriesHandle, labels: Uint8Array) => void,
  ): Promise<void> {
    const deps = { acks: this.#acks, clock: this.#options.clock, applied }
    for (const outbox of this.#sender.outboxes)
      await readOpenLabels(outbox, deps, (ref, labels) => onLabels(this.limits.handleOf(outbox.shard, ref), labels))
  }

  /** The series that this node has announced to a shard. Only in a hive. */
  openSeries(shard: number): OpenSeries {
    return this.#sender.outboxes[shard]!.openSeries!
  }

  /** Must be called with the ack of every applied record. See `AckTracker.applied`. */
  applied(shard: number, offset: number, refusals: Uint32Array | null, isPartial = false): void {
    this.#acks.applied(shard, offset, refusals, isPartial)
  }

  /** Must be called when a new log, starting at offset `first`, has replaced a shard's lost log. */
  replaced(shard: number, first: number): void {
    this.#acks.replaced(shard, first)
  }

  /** Resolves when everything appended so far is in the log. */
  drain(): Promise<void> {
    return this.#sender.drain()
  }
}

/**
 * Creates the owner of an append's start zeros: the synthetic samples of value 0 at the start times of series. Nobody
 * waits for its result, because a real sample follows each zero.
 */
function syntheticAppend({ lingers, isUrgent }: PendingAppend): PendingAppend {
  const ignore = (): void => {}
  return Object.assign(new PendingAppend(ignore, ignore, lingers, ignore), {
    origin: origin.synthetic,
    isSealed: true,
    isUrgent,
  })
}
