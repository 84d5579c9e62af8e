// Writes all samples of this node to the logs of their shards. The appender is the node's publisher: it numbers its records, and announces
// the labels of each series once. After that, records identify the series by a small number, its ref.
//
//   append ─▶ split by shard into builders ─▶ record ─▶ Log ─▶ durable ─▶ applied by the shard ─▶ the caller's promise
//
// Each shard has at most one record in flight to the log. This keeps the order, and under load records grow instead of latency. A shard
// acks each record after applying it, and lists rejected samples by index, so callers that share a record each get their own result.
import { assert } from '../../../src/base/assert.ts'
import { ByteWriter } from '../../../src/base/bytes.ts'
import { PromhiveError } from '../../../src/base/errors.ts'
import { growTo } from '../../../src/base/grow-column.ts'
import { limits } from '../../../src/base/limits.ts'
import type { AppendResult, Appender, HistogramSample, SampleBatch, SeriesHandle } from '../../../src/model/appender.ts'
import { encodeLabels, placementHash } from '../../../src/model/label-bytes.ts'
import type { Labels } from '../../../src/model/labels.ts'
import type { Matcher } from '../../../src/model/matcher.ts'
import { hiveShardsMax, modulusOf, parentOf, powerOfTwoBelow, shardOfHash } from '../../../protocols/bus/shard-numbers.ts'
import { untilMark } from '../../../src/ports/clock.ts'
import type { AppenderOptions, RecordLog } from './appender-options.ts'
import { HistogramOrder } from '../shared/histogram-order.ts'
import type { OpenSeries } from './open-series.ts'
import { PendingAppend } from './pending-append.ts'
import { beginPart, childOutbox, endPart, failIfTooOld, failQueue, giveBackRefs, leave, newOutbox } from './shard-outbox.ts'
import { passRefusals, takeRef, type RecordWaiter, type Sealed, type ShardOutbox } from './shard-outbox.ts'
import { hiddenAppends, noteSealed } from './unfinished-appends.ts'
import type { HiddenAppends } from '../shared/isolation.ts'
import { isOwnMetric, isOwnMetricBytes, WriterLimits } from './writer-limits.ts'
import { readRefusals, unannounced } from '../shared/refusals.ts'
import { counted } from '../shared/counts.ts'
import { readAnnouncements } from '../../../protocols/bus/announcements.ts'
import { markClockCheck, markModulus, WriteBatchBuilder, type LimitsOf } from '../../../protocols/bus/write-batch.ts'

export type { RecordLog }

/** The pause after a spooled record. Spooled records are later sent one by one, so a few large ones are better than many small ones. */
const spooledPauseMs = 250
const sealBytesMax = limits.batchBytes * 4
/** The most samples of one series that are added in one go, so that the size of the record is checked often enough. */
const runMax = 4096
/** Only records without samples release refs. Under steady load there are none, so one is inserted after this many records. */
const releaseEveryRecords = 16
/** Limits how often a shard rewinds while two nodes of a hive disagree about the time. */
const forcedCheckEveryMs = 30_000

export class LogAppender implements Appender {
  readonly limits: WriterLimits
  readonly #options: AppenderOptions
  readonly #outboxes: ShardOutbox[]
  /** By handle: the lowest bits of the series' placement hash. */
  #hashes = new Uint16Array(0)
  /** By these bits: the outbox of the shard that has the series now. */
  #routes: readonly ShardOutbox[] = []
  readonly #shardBits: number
  readonly #labels = new ByteWriter(1024)
  /** Creation time of the newest series. */
  #createdUs = 0
  #outstandingBytes = 0
  /** A record is sealed (encoded and queued for sending) once it exceeds this size. */
  readonly #sealBytes: number
  #isLingering = false
  #isFlushing = false
  #sweeping = false
  /** Part of every record: how far a late sample may be behind the newest one of its shard; 0 to reject late samples. */
  outOfOrderWindowMs = 0
  /** For metrics. */
  recordsAppended = 0
  exemplarsAppended = 0
  bytesAppended = 0
  appendsRefused = 0
  appends = 0
  activeAppends = 0
  /** Set by `fence`. */
  #fenced: PromhiveError | null = null
  readonly #settled = (append: PendingAppend): void => {
    this.activeAppends--
    append.failure ??= this.#fenced
  }

  constructor(options: AppenderOptions) {
    const { firstShards = options.shards } = options
    assert((firstShards & (firstShards - 1)) === 0, `${firstShards} shards are not a power of two`)
    this.#options = options
    this.#sealBytes = Math.min(sealBytesMax, (options.recordBytesMax ?? Infinity) / 2)
    this.#shardBits = 31 - Math.clz32(options.shards)
    this.limits = new WriterLimits(options.clock, this.#shardBits)
    this.#outboxes = Array.from({ length: powerOfTwoBelow(options.shards) }, (_, shard) =>
      newOutbox(shard, options.resendsFrom !== undefined, options.recordBytesMax),
    )
    for (const outbox of this.#outboxes) outbox.releasedAt = outbox.sequence = options.sequenceFrom ?? 0
    this.#route()
    while (this.shards < options.shards) this.split()
  }

  get shards(): number {
    return this.#outboxes.length
  }

  #route(): void {
    const length = Math.max(hiveShardsMax, this.shards)
    this.#routes = Array.from({ length }, (_, hash) => this.#outboxes[shardOfHash(hash, this.shards)]!)
  }

  #outboxOf(handle: SeriesHandle): ShardOutbox {
    return this.#routes[this.#hashes[handle]!]!
  }

  /**
   * Follows a split of the hive's next shard. Handles stay valid, and pending appends also wait for the child.
   * @returns the sequence of the parent's first record that the child gets from this appender.
   */
  split(): number {
    const child = this.shards
    const parent = this.#outboxes[parentOf(child)]!
    while (!parent.builder.empty) this.#seal(parent)
    const outbox = childOutbox(parent, child, modulusOf(child, child + 1), this.#options.recordBytesMax)
    for (const { bytes } of outbox.queue) this.#outstandingBytes += bytes.length
    this.#outboxes.push(outbox)
    this.#route()
    this.#schedule(false)
    return outbox.queue[0]?.sequence ?? outbox.sequence + 1
  }

  /** Marks a record with its shard's modulus, if the shard has split. */
  #marked(bytes: Uint8Array, shard: number): Uint8Array {
    const modulus = modulusOf(shard, this.shards)
    return modulus > (this.#options.firstShards ?? this.#options.shards) ? markModulus(bytes, modulus) : bytes
  }

  /** By default the series is exempt from limits. The appenders from `lingering` and `receiving` have other defaults. */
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
    this.limits.opened(handle, outbox.sequence + 1, isExempt)
    outbox.builder.announceRange(ref, labels.view, 0, labels.length, this.#createdUs)
    if (outbox.builder.byteLength > this.#sealBytes) this.#seal(outbox)
    return handle
  }

  release(handle: SeriesHandle): void {
    const outbox = this.#outboxOf(handle)
    const ref = handle >>> this.#shardBits
    outbox.builder.release(ref)
    outbox.released.push(ref)
    this.#schedule(true)
  }

  append(batch: SampleBatch): Promise<AppendResult> {
    return this.#append(batch, false)
  }

  /** Returns the appender for scrapes. Their batches wait briefly for each other, so that they share one sync of the log. */
  lingering(): Appender {
    return {
      ...this.receiving(),
      open: (labels, isExempt) => this.open(labels, isExempt ?? isOwnMetric(labels)),
      openBytes: (labels) => this.openBytes(labels, isOwnMetricBytes(labels)),
      append: (batch) => this.#append(batch, true),
    }
  }

  /** Returns the appender for remote write and OTLP. */
  receiving(): Appender {
    return {
      open: (labels, isExempt = false) => this.open(labels, isExempt),
      openBytes: (labels) => this.openBytes(labels, false),
      isRefused: (handle) => this.isRefused(handle),
      release: (handle) => this.release(handle),
      append: (batch) => this.#append(batch, false, this.#options.receivedBytesMax),
    }
  }

  /** Deletes samples of matching series on every shard; resolves when all shards have done so, unless the result is `pending`. */
  deleteSeries(matchers: readonly Matcher[], startMs: number, endMs: number, imports: readonly string[] = []): Promise<AppendResult> {
    return this.#broadcast(({ builder }) => builder.addDeletion({ matchers, startMs, endMs, ...(imports.length > 0 && { imports }) }))
  }

  /** Sends every shard a record, which may be empty. Unless the result is `pending`, all earlier records have been applied. */
  barrier(): Promise<AppendResult> {
    return this.#broadcast((outbox) => this.#seal(outbox))
  }

  /** Makes the shards selected by `isMeant` write their stale series to blocks. Resolves when they have started. */
  cutStaleSeries(isMeant?: (shard: number) => boolean): Promise<AppendResult> {
    return this.#broadcast(({ builder }) => builder.cutStaleSeries(), isMeant)
  }

  #broadcast(write: (outbox: ShardOutbox) => void, isMeant: (shard: number) => boolean = () => true): Promise<AppendResult> {
    return new Promise((resolve, reject) => {
      const pending = this.#pending(resolve, reject)
      for (const outbox of this.#outboxes.filter(({ shard }) => isMeant(shard))) {
        beginPart(outbox, pending)
        write(outbox)
      }
      pending.sealed = true
      pending.settle()
      this.#schedule(false)
    })
  }

  #pending(resolve: (result: AppendResult) => void, reject: (thrown: unknown) => void, lingers = false): PendingAppend {
    this.appends++
    this.activeAppends++
    return new PendingAppend(resolve, reject, lingers, this.#settled)
  }

  /** Records that are durable and not applied yet. */
  get recordsWaiting(): number {
    return this.#outboxes.reduce((sum, { waiting }) => sum + waiting.size, 0)
  }

  /** Fails all pending and later appends, because this process may no longer write to its hive. */
  fence(why: string): void {
    this.#fenced = new PromhiveError('UNAVAILABLE', `cannot append: ${why}`)
    for (const { shard } of this.#outboxes) this.replaced(shard, Infinity)
  }

  #append(batch: SampleBatch, linger: boolean, bytesMax = this.#options.outstandingBytesMax): Promise<AppendResult> {
    if (this.#fenced !== null) return Promise.reject(this.#fenced)
    const { refusal } = this.#options
    const isFull = this.#outstandingBytes > bytesMax
    const why = isFull ? `${this.#outstandingBytes} bytes are waiting for the log` : (refusal?.(linger) ?? null)
    if (why !== null) {
      this.appendsRefused++
      return Promise.reject(new PromhiveError('UNAVAILABLE', `cannot append ${batch.length} samples: ${why}`))
    }
    return new Promise((resolve, reject) => {
      const pending = this.#pending(resolve, reject, linger)
      pending.lateMs = batch.lateMs ?? 0
      if (batch.origin !== undefined) pending.origin = batch.origin
      pending.transaction = batch.transaction?.join() ?? null
      this.#split(this.limits.withoutRefused(batch, pending), pending)
      pending.sealed = true
      pending.settle()
      this.#schedule(linger)
    })
  }

  #split(batch: SampleBatch, pending: PendingAppend): void {
    const startTimes = this.#options.storesStartTimes === true ? (batch.startTimes ?? null) : null
    if (batch.times === null && startTimes === null && (batch.histograms?.length ?? 0) === 0) this.#splitPlain(batch, pending)
    else this.#splitRuns(batch, startTimes, pending)
    if (batch.times === null && batch.length > 0) pending.oldestMs = Math.min(pending.oldestMs, batch.timeMs)
    pending.appended += batch.length
    this.exemplarsAppended += batch.exemplars?.length ?? 0
    for (const { handle, ...exemplar } of batch.exemplars ?? []) {
      const outbox = this.#outboxOf(handle)
      beginPart(outbox, pending)
      outbox.builder.addExemplar({ ref: handle >>> this.#shardBits, ...exemplar })
      if (outbox.builder.byteLength > this.#sealBytes) this.#seal(outbox)
    }
  }

  /** Floats and histograms in any order, with their own times and start times. */
  #splitRuns(batch: SampleBatch, startTimes: Float64Array | null, pending: PendingAppend): void {
    const bits = this.#shardBits
    const { handles, values, times, timeMs, length, histograms = [] } = batch
    const addHistogram = (index: number): void => this.#addHistogram(histograms[index]!, pending)
    // a large append is split into several records, and the older samples of a series must be in the earlier ones
    const order = histograms.length === 0 ? null : new HistogramOrder(histograms, (index) => histograms[index]!.handle)
    for (let i = 0; i < length;) {
      const handle = handles[i]!
      // remote write sends many samples of one series after each other
      let end = i + 1
      if (order === null && startTimes === null) while (end < length && end - i < runMax && handles[end] === handle) end++
      else if (order !== null) order.before(handle, times === null ? timeMs : times[i]!, addHistogram)
      const outbox = this.#outboxOf(handle)
      if (outbox.owner !== pending) beginPart(outbox, pending)
      if (times !== null && times[i]! < pending.oldestMs) pending.oldestMs = times[i]!
      const { builder } = outbox
      const before = builder.length
      if (end === i + 1) builder.add(handle >>> bits, times === null ? timeMs : times[i]!, values[i]!)
      else builder.addRun(handle >>> bits, batch, i, end)
      if (startTimes !== null) builder.startedAt(startTimes[i]!)
      if (before >> 14 !== builder.length >> 14 && builder.byteLength > this.#sealBytes) this.#seal(outbox)
      i = end
    }
    order?.rest(addHistogram)
  }

  /** The fast path for a typical scrape: floats with one timestamp, each of a different series. It saves a seventh of the time. */
  #splitPlain({ handles, values, timeMs, length }: SampleBatch, pending: PendingAppend): void {
    const routes = this.#routes
    const hashes = this.#hashes
    const bits = this.#shardBits
    for (let i = 0; i < length; i++) {
      const handle = handles[i]!
      const outbox = routes[hashes[handle]!]!
      if (outbox.owner !== pending) beginPart(outbox, pending)
      const { builder } = outbox
      builder.add(handle >>> bits, timeMs, values[i]!)
      if ((builder.length & 0x3fff) === 0 && builder.byteLength > this.#sealBytes) this.#seal(outbox)
    }
  }

  #addHistogram({ handle, timeMs, histogram, startTimeMs }: HistogramSample, pending: PendingAppend): void {
    const outbox = this.#outboxOf(handle)
    beginPart(outbox, pending)
    const started = this.#options.storesStartTimes === true ? (startTimeMs ?? 0) : 0
    outbox.builder.addHistogram({ ref: handle >>> this.#shardBits, timeMs, startTimeMs: started, histogram })
    outbox.histograms++
    pending.appended++
    pending.oldestMs = Math.min(pending.oldestMs, timeMs)
    if (outbox.builder.byteLength > this.#sealBytes) this.#seal(outbox)
  }

  #seal(outbox: ShardOutbox): void {
    // `open` seals just above the limit, so a much larger size means that announcements were carried over from failed records
    if (outbox.builder.announcementBytes > this.#sealBytes * 1.25) this.#sealAnnouncements(outbox)
    endPart(outbox)
    const floats = outbox.builder.length
    const released = outbox.released.splice(0, outbox.builder.releaseCount)
    outbox.open?.note({ sequence: outbox.sequence + 1, announced: outbox.builder.announced(), released })
    const nowMs = this.#options.clock.nowMs()
    const bytes = outbox.builder.encode(nowMs, Math.max(this.outOfOrderWindowMs, outbox.lateMs), this.limitsOf(outbox.shard))
    // after a restart, or after the clock was set back, the shard may hold samples from the future
    if (nowMs < outbox.checkClockBeforeMs) markClockCheck(bytes)
    outbox.checkClockBeforeMs = nowMs
    outbox.queue.push({ bytes: this.#marked(bytes, outbox.shard), sequence: ++outbox.sequence, parts: outbox.parts, floats, released })
    this.#outstandingBytes += bytes.length
    noteSealed(outbox, floats, this.#options.clock.monotonicMs())
    outbox.parts = []
    outbox.owner = null
    outbox.isDue = false
    outbox.lateMs = 0
    outbox.histograms = 0
    if (outbox.released.length === 0) outbox.releasedAt = outbox.sequence
    else if (outbox.sequence - outbox.releasedAt >= releaseEveryRecords) this.#seal(outbox)
  }

  /** Moves the announcements to records of their own. Those carried over from several failed records may be too large for one record. */
  #sealAnnouncements(outbox: ShardOutbox): void {
    const part = new WriteBatchBuilder()
    const sealPart = (): void => {
      const sequence = ++outbox.sequence
      outbox.open?.note({ sequence, announced: part.announced(), released: [] })
      const bytes = part.encode(this.#options.clock.nowMs(), 0, this.limitsOf(outbox.shard))
      outbox.queue.push({ bytes: this.#marked(bytes, outbox.shard), sequence, parts: [], floats: 0, released: [] })
      this.#outstandingBytes += bytes.length
    }
    readAnnouncements(outbox.builder.takeAnnouncements(), (ref, labels, from, to, createdUs) => {
      part.announce(ref, labels.subarray(from, to), createdUs)
      if (part.byteLength > this.#sealBytes) sealPart()
    })
    if (!part.empty) sealPart()
  }

  limitsOf(shard: number): LimitsOf {
    return (announcements) => this.limits.forRecord(shard, announcements)
  }

  /** What a query that begins now must not see of this node's appends. */
  readonly hidden = (): HiddenAppends => hiddenAppends(this.publisher, this.#outboxes)

  get publisher(): number {
    return this.#options.publisher
  }

  /** The series that this node has announced to a shard. Only in a hive. */
  openSeries(shard: number): OpenSeries {
    return this.#outboxes[shard]!.open!
  }

  /**
   * Called when a new log, starting at offset `first`, has replaced a shard's lost log. Records of the lost log will never be acked, so
   * their callers stop waiting. The spool sends these records again.
   */
  replaced(shard: number, first: number): void {
    const { waiting } = this.#outboxes[shard]!
    for (const [offset, waiter] of waiting) {
      if (offset >= first) break
      waiting.delete(offset)
      this.#outstandingBytes -= waiter.size
      this.#stopWaiting(waiter)
    }
  }

  #schedule(linger: boolean): void {
    if (linger && !this.#isLingering) {
      this.#isLingering = true
      this.#options.clock.after(untilMark(this.#options.clock, this.#options.lingerMs), () => {
        this.#isLingering = false
        this.#flushAll()
      })
    }
    if (linger || this.#isFlushing) return
    this.#isFlushing = true
    queueMicrotask(() => {
      this.#isFlushing = false
      // A due record takes along its shard's part of the lingering scrapes, so their other parts must not stay behind
      if (this.#outboxes.some(({ isDue, parts }) => isDue && parts.some(({ owner }) => owner.lingers))) this.#flushAll()
      else this.#flush()
    })
  }

  #flushAll(): void {
    for (const outbox of this.#outboxes) outbox.isDue = !outbox.builder.empty
    this.#flush()
  }

  #flush(): void {
    for (const outbox of this.#outboxes) if (!outbox.sending && (outbox.isDue || outbox.queue.length > 0)) void this.#send(outbox)
  }

  /**
   * Sends due records one at a time. Lingering samples that arrive meanwhile stay for the next flush, which keeps records few and large.
   */
  async #send(outbox: ShardOutbox): Promise<void> {
    outbox.sending = true
    const isRefused = (ref: number): boolean => this.isRefused(this.limits.handleOf(outbox.shard, ref))
    for (;;) {
      if (outbox.queue.length === 0) {
        const { isDue, builder, open, shard } = outbox
        // `resendsFrom` only knows the records that were passed to the log, so the open series are tidied when the queue is empty
        if (open?.needsTidying === true) open.tidy(this.#options.resendsFrom!(shard))
        // a record with samples does not release refs, so pending releases get a record of their own if no samples are waiting
        if (builder.empty || !(isDue || builder.releasesNow)) break
        this.#seal(outbox)
      }
      const record = (outbox.inFlight = outbox.queue.shift()!)
      const size = record.bytes.length
      const { publisher, log } = this.#options
      let result: Awaited<ReturnType<RecordLog['append']>>
      try {
        result = await log.append(outbox.shard, record.bytes, { publisher, sequence: record.sequence })
        for (let tries = 0; result.kind === 'ambiguous' && tries < 5; tries++) {
          await this.#options.clock.sleep(100 << tries)
          result = await log.append(outbox.shard, record.bytes, { publisher, sequence: record.sequence })
        }
        if (result.kind === 'ok' && outbox.isUnresponsive) await this.#options.beforeUnacked?.(outbox.shard)
      } catch (thrown) {
        result = { kind: 'unavailable', why: String(thrown) }
      }
      outbox.inFlight = null
      if (result.kind === 'ok') {
        this.recordsAppended++
        this.bytesAppended += size
        giveBackRefs(outbox, record.released, this.#options.clock.monotonicMs(), isRefused)
        this.#durable(outbox, result.offset, record, size)
      } else if (result.kind === 'spooled') {
        this.#outstandingBytes -= size
        giveBackRefs(outbox, record.released, this.#options.clock.monotonicMs(), isRefused)
        leave(record.parts)
        if (outbox.queue.length === 0) await this.#options.clock.sleep(spooledPauseMs)
      } else {
        this.#outstandingBytes -= size + failQueue(outbox, record, result)
        // carried-over announcements wait for the next append; retrying them at once would fail in a tight loop
        if (outbox.parts.length === 0) break
      }
    }
    outbox.sending = false
  }

  #durable(outbox: ShardOutbox, offset: number, record: Sealed, size: number): void {
    outbox.durable = offset
    // early acks with lower offsets belong to spooled records, for which no append waits
    for (const earlier of outbox.earlyAcks.keys()) if (earlier < offset) outbox.earlyAcks.delete(earlier)
    const { parts, sequence, floats } = record
    const bytes = outbox.open === null ? null : record.bytes
    const waiter: RecordWaiter = { parts, sequence, floats, size, bytes, sinceMs: this.#options.clock.monotonicMs() }
    const early = outbox.earlyAcks.get(offset)
    if (early !== undefined) {
      outbox.earlyAcks.delete(offset)
      if (offset <= outbox.partialUntil) this.#failIfTooOld(waiter)
      this.#finish(outbox, waiter, early)
      return
    }
    outbox.waiting.set(offset, waiter)
    if (outbox.isUnresponsive) this.#stopWaiting(waiter)
    if (!this.#sweeping) this.#sweepLater()
  }

  #stopWaiting(waiter: RecordWaiter): void {
    this.#failIfTooOld(waiter)
    leave(waiter.parts)
    waiter.parts = []
  }

  #failIfTooOld(waiter: RecordWaiter): void {
    failIfTooOld(waiter, this.#options.clock, Math.max(this.#options.safeAgeMs ?? Infinity, this.outOfOrderWindowMs))
  }

  /**
   * Handles a shard's ack, and must be called for every applied record. `refusals` is decoded by `readRefusals`; null if there are none.
   * @param isPartial the ack is from a partial replica. It may not know the shard's newest sample, and so may accept samples that in-sync
   *   replicas reject as too old.
   */
  applied(shard: number, offset: number, refusals: Uint32Array | null, isPartial = false): void {
    const outbox = this.#outboxes[shard]!
    outbox.isUnresponsive = false
    if (isPartial) outbox.partialUntil = Math.max(outbox.partialUntil, offset)
    if (refusals !== null && offset > outbox.announcedAt) this.#announceAgain(outbox, refusals)
    if (refusals !== null) this.#suspectClock(outbox, refusals)
    // acks are cumulative: records are applied in order, so the earlier ones are applied too, and only their acks were lost
    for (const [earlier, one] of outbox.waiting) {
      if (earlier >= offset) break
      outbox.waiting.delete(earlier)
      this.#failIfTooOld(one)
      this.#finish(outbox, one, null)
    }
    const waiter = outbox.waiting.get(offset)
    if (waiter === undefined) {
      if (offset > outbox.durable && outbox.sending) outbox.earlyAcks.set(offset, refusals)
      return
    }
    outbox.waiting.delete(offset)
    if (isPartial) this.#failIfTooOld(waiter)
    this.#finish(outbox, waiter, refusals)
  }

  /** A replica that started in the middle of the log may not know some refs. All open series are then announced again. */
  #announceAgain(outbox: ShardOutbox, refusals: Uint32Array): void {
    let isUnknown = false
    readRefusals(refusals, (_, reason) => (isUnknown ||= reason === unannounced))
    if (!isUnknown) return
    outbox.announcedAt = outbox.durable
    this.#options.announceAgain?.(outbox.shard)
  }

  /** Samples may be rejected as too old because another node's clock is ahead. The next record then requests a clock check. */
  #suspectClock(outbox: ShardOutbox, refusals: Uint32Array): void {
    const nowMs = this.#options.clock.monotonicMs()
    if (nowMs - outbox.forcedCheckMs < forcedCheckEveryMs) return
    let isTooOld = false
    readRefusals(refusals, (_, reason) => (isTooOld ||= reason === counted.outOfBounds || reason === counted.tooOld))
    if (!isTooOld) return
    outbox.forcedCheckMs = nowMs
    outbox.checkClockBeforeMs = Infinity
  }

  #finish({ shard }: ShardOutbox, waiter: RecordWaiter, refusals: Uint32Array | null): void {
    this.#outstandingBytes -= waiter.size
    if (refusals !== null) passRefusals(shard, waiter, refusals, this.limits)
    for (const { owner } of waiter.parts) {
      owner.parts--
      owner.settle()
    }
  }

  /** Periodically stops appends from waiting for acks that are overdue, and marks their shards as unresponsive. */
  #sweepLater(): void {
    this.#sweeping = true
    this.#options.clock.after(this.#options.appliedWaitMs / 4, () => {
      this.#sweeping = false
      const now = this.#options.clock.monotonicMs()
      const before = now - this.#options.appliedWaitMs
      const { forgetMs = Infinity } = this.#options
      let left = false
      for (const outbox of this.#outboxes) {
        for (const [offset, waiter] of outbox.waiting) {
          if (waiter.sinceMs > before) {
            left = true
            break
          }
          if (forgetMs < Infinity) left = true
          if (now - waiter.sinceMs > forgetMs) {
            outbox.waiting.delete(offset)
            this.#outstandingBytes -= waiter.size
          }
          outbox.isUnresponsive = true
          this.#stopWaiting(waiter)
        }
      }
      if (left) this.#sweepLater()
    })
  }

  /** Resolves when everything appended so far is in the log. */
  async drain(): Promise<void> {
    this.#flushAll()
    while (this.#outboxes.some((outbox) => outbox.sending)) await this.#options.clock.sleep(5)
  }
}
