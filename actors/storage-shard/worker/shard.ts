// One storage shard: applies the records of its log to the head, which it shares with the other shards of the worker. The result depends on
// the log alone, so every replica gets the same series, rejects the same samples and cuts the same blocks.
// A publisher (one run of a node's appender) announces each series once, and then identifies it by a number, its ref. The shard keeps the
// refs of each publisher, and ignores duplicate records by their sequence numbers.
import type { WriteBatch } from '../../../protocols/bus/batch-parts.ts'
import { messageOf } from '../../../src/base/errors.ts'
import type { Steps } from '../../../src/base/steps.ts'
import type { Logger } from '../../../src/base/logger.ts'
import type { Histogram } from '../../../src/model/histogram.ts'
import { taggedReplica, untagged } from '../../../src/model/senders/replica-tag.ts'
import { hashOfLabelBytes } from '../../../protocols/bus/shard-numbers.ts'
import { isStale, isStaleAt, staleNaN } from '../../../src/model/staleness.ts'
import { staleHistogram } from '../../../src/tsdb/chunks/histogram.ts'
import { chunkTimeMax } from '../../../src/tsdb/chunks/xor-append.ts'
import type { ExemplarRing } from '../../../src/tsdb/head/exemplars.ts'
import { growTo } from '../../../src/base/grow-column.ts'
import { nextCapacity } from '../../../src/tsdb/head/columns.ts'
import { verdict } from '../../../src/tsdb/head/ha-replicas.ts'
import { outcome, type Head } from '../../../src/tsdb/head/head.ts'
import { deleteSamples } from '../../../src/tsdb/head/delete.ts'
import { SeriesLimiter } from '../../../src/tsdb/head/series-limiter.ts'
import type { ShardState } from '../../../src/tsdb/head/snapshot.ts'
import type { SeriesPart } from '../../../src/tsdb/query/merged-source.ts'
import { AnnouncementReader } from '../../../protocols/bus/announcements.ts'
import { BatchColumns, decodeWriteBatch, isClockCheck, modulusOfRecord, wasSpooled } from '../../../protocols/bus/write-batch.ts'
import type { BatchDeletion } from '../../../protocols/bus/batch-parts.ts'
import { Arrivals } from './arrivals.ts'
import { boundsOf, mayBeBacklog, mayHaveLate, setBackMsMax, type Bounds } from '../shared/record-bounds.ts'
import type { RecentSamples } from './recent-samples.ts'
import { isCovered } from './replica-gaps.ts'
import { judgeRecord, setReplica, type PublisherRefs } from '../shared/replica-verdicts.ts'
import { counted, countsLength } from '../shared/counts.ts'
import { publisherEpochs, replaces, successorOf } from '../shared/publishers.ts'
import { HistogramOrder } from '../shared/histogram-order.ts'
import { OverLimitList, refusedBesideFloat, refusedBesideHistogram, refuseDuplicate, superseded, unannounced } from '../shared/refusals.ts'

/** Staleness marker of a histogram series. */
const staleMarker = { ...staleHistogram, isFloat: false, sum: staleNaN }

type LateSample = Readonly<{
  entry: number
  series: number
  time: number
  given: Readonly<{ high: number; low: number; histogram: Histogram | null }>
}>

type Applying = Readonly<{
  publisherId: number
  /** The record was made before the shard's last split, so it may have samples of other shards. */
  isWide: boolean
  overLimit: OverLimitList
  publisher: Publisher
  batch: WriteBatch
  bounds: Bounds
  verdicts: Uint8Array | null
  counts: Float64Array
  refusals: number[]
}>

interface Publisher extends PublisherRefs {
  lastSequence: number
}

/** The buffer for decoding records. All shards of a thread share it, because applying a record is never interrupted. */
const columns = new BatchColumns()
const retiredPerStep = 16_384

export class Shard {
  readonly id: number
  readonly head: Head
  readonly limiter: SeriesLimiter
  readonly publishers = new Map<number, Publisher>()
  /** Offset of the last record applied. */
  applied = 0
  /** First offset of the shard's log: in a hive, a new log replaces a lost one. */
  log = 1
  /**
   * The shard's modulus (protocols/bus/shard-numbers.ts) once it has split. Until then it is 1, and the shard takes all series of its log.
   */
  modulus = 1
  #arrivals = new Arrivals()
  /** Time of the oldest sample that was accepted from the record being applied. */
  #oldestMs = Infinity
  /** The timestamp of the newest sample, in ms. */
  maxTime = -Infinity
  minTime = Infinity
  /** End of the newest window that has been cut into a block: older samples are out of bounds. */
  cutUntil = -Infinity
  /** The offset at which the shard last rewound; 0 if never. It is part of block names, because a window may be cut again afterwards. */
  rewoundAt = 0
  readonly totals = new Float64Array(countsLength)
  histogramsAppended = 0
  /** Samples that were dropped in favour of the other server of their HA pair. */
  replicaDuplicates = 0
  /** The number of applied deletions: if it changes while a block is being cut, the cut begins again. */
  deletions = 0
  /** Counts removals of series from the head, and rewinds. Long jobs start over when it changes. */
  collections = 0
  /** Called for every sample that is older than its series' newest one, with its distance from the newest sample of the head in ms. */
  onLate: ((behindMs: number) => void) | null = null
  /** Called with the deletions of a record, because they concern blocks as well. */
  onDeletions: ((offset: number, deletions: readonly BatchDeletion[]) => void) | null = null
  /** Called for records that request that stale series are written to blocks. */
  onCutStaleSeries: ((offset: number) => void) | null = null
  /** Called before the shard rewinds: cuts in progress must be cancelled. */
  beforeRewind: (() => void) | null = null
  blocks: () => readonly SeriesPart[] = () => []
  /** Null until queries read the shard. */
  recent: RecentSamples | null = null
  /** Stale series that are being written to blocks. They are then dropped from the head, unless they are announced again meanwhile. */
  retiring: Set<number> | null = null
  /** Offset of the last record that was not skipped. */
  #lastRecord = 0
  /** Whether records were skipped since the start: they may have announced refs. */
  #hasSkipped = false
  /** Whether dropped samples have been logged since the last skip. */
  #hasWarnedOfLack = false
  /**
   * Samples before this time may be missing from this replica. Infinity after a skip, until the next record that was not spooled sets it.
   */
  lacksUntilMs = -Infinity
  /** Records that could not be decoded. */
  undecodable = 0
  readonly #exemplars: ExemplarRing
  readonly #log: Logger

  constructor(id: number, head: Head, exemplars: ExemplarRing, log: Logger) {
    this.id = id
    this.head = head
    this.limiter = new SeriesLimiter(head, id)
    this.#exemplars = exemplars
    this.#log = log
  }

  /**
   * Applies one record and adds the results of its samples to `counts` (see `counted`). Rejected samples are
   * appended to `refusals`, see readRefusals; histograms are indexed after the floats. A record that is not a batch is counted and skipped.
   */
  apply(offset: number, publisherId: number, sequence: number, bytes: Uint8Array, counts: Float64Array, refusals: number[]): void {
    this.applied = offset
    this.#lastRecord = offset
    const newer = successorOf(publisherId, this.publishers)
    if (newer !== 0) return void refusals.push(newer % publisherEpochs, superseded)
    const publisher = this.#publisher(publisherId)
    if (sequence <= publisher.lastSequence) return
    publisher.lastSequence = sequence
    let batch: WriteBatch
    try {
      batch = decodeWriteBatch(bytes, columns)
      if (batch.announcements.bytes.length > 0) this.#announce(publisherId, publisher, batch)
    } catch (thrown) {
      // the log's checksum was right, so this is a bug or a foreign writer. Every replica skips the record in the same way
      this.undecodable++
      this.#log.error({ shard: this.id, offset, bytes: bytes.length, err: messageOf(thrown) }, 'BUG: a record of the log is no write batch')
      return
    }
    if (isClockCheck(bytes)) this.#checkClock(offset, batch.appendedMs)
    this.#oldestMs = Infinity
    if (this.lacksUntilMs === Infinity && !wasSpooled(bytes)) this.lacksUntilMs = batch.appendedMs
    const before = counts.slice()
    const bounds = boundsOf(batch, this)
    const verdicts = judgeRecord(batch, publisher, this.head.replicas)
    this.recent?.note(this.id, { publisher: publisherId, sequence }, batch, publisher.refs, verdicts)
    const overLimit = new OverLimitList(refusals, (cause) => this.limiter.cause(cause))
    const isWide = this.modulus > 1 && modulusOfRecord(bytes) < this.modulus
    const applying: Applying = { publisherId, isWide, overLimit, publisher, batch, bounds, verdicts, counts, refusals }
    const order = batch.histograms.length === 0 ? null : new HistogramOrder(batch.histograms, (index) => batch.histograms[index]!.ref)
    this.#floats(applying, order)
    order?.rest((index) => this.#histogram(applying, index))
    for (const exemplar of batch.exemplars) {
      const series = (publisher.refs[exemplar.ref] ?? 0) - 1
      const replica = publisher.replicas?.[exemplar.ref] ?? 0
      const isTaken = series >= 0 && (replica === 0 || replica === this.head.replicas.active(series))
      if (isTaken && !this.#exemplars.add(series, exemplar, batch.appendedMs)) counts[counted.exemplarsOutOfOrder]!++
    }
    for (const deletion of batch.deletions) this.deleteSamples(deletion)
    if (batch.deletions.length > 0) {
      this.deletions += batch.deletions.length
      this.onDeletions?.(offset, batch.deletions)
    }
    for (const ref of batch.released) this.#release(publisher, ref)
    this.limiter.advance(this.maxTime)
    if (batch.cutStaleSeries) this.limiter.cutStaleSeries(this.maxTime)
    if (batch.cutStaleSeries) this.onCutStaleSeries?.(offset)
    if (this.#oldestMs < Infinity) this.#arrivals.note(offset, this.#oldestMs)
    for (let i = 0; i < counts.length; i++) this.totals[i]! += counts[i]! - before[i]!
    const unknown = counts[counted.unknownRef]! - before[counted.unknownRef]!
    if (unknown > 0 && !this.#hasWarnedOfLack) {
      // unknown refs are expected after a gap or a replaced log, because writers that have exited cannot announce their series again
      const mayLack = this.#hasSkipped || this.lacksUntilMs > -Infinity || this.log !== 1
      this.#hasWarnedOfLack = mayLack
      const why = mayLack
        ? 'samples are dropped whose series were announced in records that are gone: their writers announce them again'
        : 'BUG: samples of a ref that was not announced were dropped'
      this.#log.error({ shard: this.id, offset, samples: unknown }, why)
    }
  }

  /**
   * Rewinds the shard if a wrong clock has left it far in the future, where it would reject all new samples. All samples of the head become
   * late samples, which the next cut writes to blocks, and the shard accepts any time again. No sample is lost, even if it is the record's
   * time that is wrong.
   */
  #checkClock(offset: number, nowMs: number): void {
    const aheadMs = Math.max(this.maxTime, this.cutUntil) - nowMs
    if (aheadMs < setBackMsMax) return
    this.beforeRewind?.()
    const members = this.members()
    for (const series of members) this.head.rewind(series, nowMs)
    this.#exemplars.forget(new Set(members))
    this.minTime = Infinity
    this.maxTime = this.cutUntil = -Infinity
    this.limiter.cutStaleSeries(-Infinity)
    this.limiter.advance(-Infinity)
    this.rewoundAt = offset
    this.collections++
    this.#log.warn(
      { shard: this.id, aheadHours: Math.round(aheadMs / 3_600_000) },
      'the newest sample is far ahead of the clock, so a clock is or was wrong: new samples are stored beside the existing ones',
    )
  }

  /**
   * Skips records that the log has lost. A single lost record may have announced refs, whose samples are then rejected. Two may have
   * released a ref and reassigned it, so all refs are then forgotten until they are announced again.
   */
  skip(until: number): void {
    this.applied = until
    this.#hasSkipped = true
    this.#hasWarnedOfLack = false
    this.lacksUntilMs = Infinity
    if (until - this.#lastRecord >= 2) this.forgetRefs()
  }

  forgetRefs(): void {
    for (const [id, publisher] of this.publishers) {
      this.limiter.releaseAll(id, publisher.refs)
      publisher.refs = new Uint32Array(1024)
    }
  }

  /** Switches to a new log that replaces the previous one. It starts at offset `first`, after all records that the shard has now. */
  follow(first: number): void {
    this.log = first
    this.applied = first - 1
    this.#lastRecord = first - 1
  }

  /** The time of the oldest sample that arrived after the given offset. */
  oldestSince(offset: number): number {
    return this.#arrivals.oldestSince(offset)
  }

  /** Called when the log has lost applied records after `last`. New records will reuse their offsets. */
  regress(last: number): void {
    this.applied = last
    this.#lastRecord = last
    // the publishers known here are from before this start, and the log has lost some of their records
    this.skip(last)
  }

  /** Restores the shard from the state in a snapshot, whose series are in the head already. */
  restore(state: ShardState): void {
    this.applied = state.applied
    this.#lastRecord = state.applied
    this.log = state.log ?? 1
    this.lacksUntilMs = state.lacksUntilMs ?? -Infinity
    this.#arrivals = new Arrivals(state.arrivals ?? { from: state.applied, offsets: [], oldestMs: [] })
    this.minTime = state.minTime
    this.maxTime = state.maxTime
    this.cutUntil = state.cutUntil
    this.rewoundAt = state.rewoundAt ?? 0
    this.modulus = state.modulus ?? 1
    this.totals.set(state.totals)
    this.limiter.restore(state.limiter, state.maxTime)
    for (const { id, ...publisher } of state.publishers) this.publishers.set(id, publisher)
    for (const { series, exemplar } of state.exemplars) this.#exemplars.add(series, { ...exemplar, hasTime: true }, exemplar.timeMs)
  }

  /** The state of the shard, as a snapshot keeps it. */
  state(): Readonly<{ head: Head; state: ShardState }> {
    const { id, applied, log, minTime, maxTime, cutUntil, head } = this
    const arrivals = this.#arrivals.state()
    const limiter = this.limiter.state()
    const lacksUntilMs = this.lacksUntilMs === -Infinity ? {} : { lacksUntilMs: this.lacksUntilMs }
    const exemplars = [...this.#exemplars.entries()].filter(({ series }) => head.shards[series] === id)
    const publishers = Array.from(this.publishers, ([number, publisher]) => ({ id: number, ...publisher }))
    return {
      head,
      state: {
        shard: id,
        applied,
        log,
        arrivals,
        ...lacksUntilMs,
        ...(this.rewoundAt > 0 && { rewoundAt: this.rewoundAt }),
        ...(this.modulus > 1 && { modulus: this.modulus }),
        ...(limiter !== null && { limiter }),
        minTime,
        maxTime,
        cutUntil,
        totals: [...this.totals],
        publishers,
        exemplars,
      },
    }
  }

  /** The shard's series, by their numbers in the head. */
  members(): number[] {
    const { head, id } = this
    const out: number[] = []
    for (let series = 0; series < head.count; series++) if (head.alive[series] === 1 && head.shards[series] === id) out.push(series)
    return out
  }

  /** Removes all series of the shard from the head, even those that publishers still use, because this node is dropping the shard. */
  abandon(): void {
    const { head } = this
    head.views.beforeRemoval()
    head.outOfOrder.drop(head.outOfOrder.freeze(this.id))
    const series = new Set(this.members())
    for (const one of series) head.holders[one] = 0
    head.removeSeries(series)
    this.forget(series)
  }

  /** Series that have ended, that no publisher uses and that have no late samples. They are the same on every replica. */
  endedSeries(): number[] {
    return this.members().filter((series) => this.head.hasEnded(series) && !this.limiter.usage.hasResumed(series))
  }

  /** Drops all samples before `endMs` from the head: they are in blocks now. */
  *dropUntil(endMs: number): Steps {
    this.cutUntil = Math.max(this.cutUntil, endMs)
    yield* this.head.dropChunks(this.id, endMs)
    this.dropUnused()
  }

  /** Removes the series that have neither samples nor refs. */
  dropUnused(): void {
    this.forget(this.head.removeUnused(this.id))
  }

  /** Drops the series in `retiring` from the head: they are in blocks now. */
  *dropRetiring(): Steps {
    const stale = [...this.retiring!]
    for (let from = 0; from < stale.length; from += retiredPerStep) {
      // series that were announced again are not in the set any more
      const removed = new Set(stale.slice(from, from + retiredPerStep).filter((series) => this.retiring!.has(series)))
      this.head.removeSeries(removed)
      this.forget(removed)
      yield
    }
  }

  /** Must be called after series were removed from the head. */
  forget(removed: ReadonlySet<number>): void {
    this.collections++
    if (removed.size > 0) this.#exemplars.forget(removed)
    // new series will get the numbers of the removed ones
    for (const series of removed) this.retiring?.delete(series)
    let oldest = Infinity
    for (const series of this.members()) oldest = Math.min(oldest, this.head.oldestTime(series))
    this.minTime = oldest
  }

  /** Start of the oldest window that is not cut yet. */
  get windowStart(): number {
    const range = this.head.options.chunkRangeMs
    return Math.floor(this.minTime / range) * range
  }

  /** True once samples span one and a half windows, as in Prometheus: the oldest window can be cut. */
  get windowPassed(): boolean {
    // When memory is short, the oldest window is cut as soon as it can get no more in-order samples, even if the samples span less.
    if (this.limiter.awaitsCut && this.minTime < this.limiter.usage.keptFromMs) return true
    return this.maxTime - this.minTime > this.head.options.chunkRangeMs * 1.5
  }

  /** Whether the oldest window can be cut within ten minutes, a twelfth of the usual window. */
  get cutIsNear(): boolean {
    const { chunkRangeMs } = this.head.options
    return this.maxTime - this.minTime > chunkRangeMs * (1.5 - 1 / 12)
  }

  /** Samples older than this are late: they are rejected unless out-of-order samples are accepted. */
  get minValidMs(): number {
    return Math.max(this.cutUntil, this.maxTime - this.head.options.chunkRangeMs / 2)
  }

  #floats(applying: Applying, order: HistogramOrder | null): void {
    const { publisher, batch, bounds, verdicts, counts } = applying
    const { head } = this
    const { refs, bits, times, length } = batch
    const hasStarts = batch.startTimes !== null || !head.starts.isEmpty
    const known = publisher.refs
    const { minValidMs } = bounds
    let { maxTime } = this
    let oldestMs = Infinity
    // The index after the current run of samples with the same ref. Remote write sends many samples of one series in a row.
    let end = 0
    for (let i = 0; i < length;) {
      const ref = refs[i]!
      const series = (known[ref] ?? 0) - 1
      const time = times[i]!
      if (series < 0) {
        this.#lack(applying, i++, ref, time)
        continue
      }
      if (verdicts !== null && this.#isDuplicate(applying, i, series, time, isStaleAt(bits, i))) {
        i++
        continue
      }
      if (i >= end) for (end = i + 1; end < length && refs[end] === ref && (verdicts === null || verdicts[end] === verdict.store);) end++
      let next = i
      if (order !== null) order.before(ref, time, (index) => this.#histogram(applying, index))
      else if (!hasStarts && time >= minValidMs) {
        const isOfScrape = verdicts === null && end === i + 1 && end < length && times[end] === time
        next = isOfScrape ? head.appendAcross(known, batch, i) : head.appendRun(series, times, bits, i, end)
      }
      if (next > i) counts[counted.appended]! += next - i
      else if (!this.#float(applying, series, i, hasStarts)) {
        i++
        continue
      } else next = i + 1
      if (times[next - 1]! > maxTime) maxTime = times[next - 1]!
      if (time < oldestMs) oldestMs = time
      i = next
    }
    this.maxTime = Math.max(this.maxTime, maxTime)
    this.minTime = Math.min(this.minTime, oldestMs)
    this.#oldestMs = Math.min(this.#oldestMs, oldestMs)
  }

  /** The slow path, for a sample that may start a chunk, be late or be rejected. Returns whether it is now the newest of its series. */
  #float(applying: Applying, series: number, i: number, hasStarts: boolean): boolean {
    const { batch, bounds, counts, refusals } = applying
    const { head } = this
    const { bits, times, startTimes } = batch
    const time = times[i]!
    let result: number
    if (isStaleAt(bits, i) && head.isHistogram(series)) result = head.appendHistogram(series, time, staleMarker, bounds.minValidMs)
    else result = head.append(series, times, bits, i, time >= bounds.minValidMs)
    if (result === outcome.appended) {
      if (hasStarts) head.starts.append(series, times, startTimes, i)
      counts[counted.appended]!++
      return true
    }
    if (result === outcome.outOfOrder || result === outcome.outOfBounds) this.#noteLate(time)
    if (mayHaveLate(batch, bounds) || this.limiter.usage.mayBeRemoved(series)) {
      const given = { high: bits[i * 2 + 1]!, low: bits[i * 2]!, histogram: null }
      result = this.#late(result, { entry: i, series, time, given }, applying)
      if (hasStarts && result === outcome.appended) head.starts.insert(series, time, startTimes?.[i] ?? 0)
    }
    counts[result]!++
    if (result === outcome.unchanged || result === outcome.appended) return false
    if (result !== outcome.duplicate) refusals.push(i, result)
    else if (head.isHistogram(series)) refuseDuplicate(refusals, i, refusedBesideHistogram, time, batch, 0, 0)
    else refuseDuplicate(refusals, i, refusedBesideFloat, time, batch, head.xor.values[series * 2]!, head.xor.values[series * 2 + 1]!)
    return false
  }

  #histogram(applying: Applying, index: number): void {
    const { publisher, batch, bounds, counts, refusals } = applying
    const { ref, timeMs: time, startTimeMs, histogram } = batch.histograms[index]!
    const { starts } = this.head
    const series = (publisher.refs[ref] ?? 0) - 1
    if (series < 0) return this.#lack(applying, batch.length + index, ref, time)
    if (this.#isDuplicate(applying, batch.length + index, series, time, isStale(histogram.sum))) return
    this.limiter.beforeHistogram(series, histogram)
    let result: number = this.head.appendHistogram(series, time, histogram, bounds.minValidMs)
    if (result === outcome.appended) {
      this.histogramsAppended++
      if (startTimeMs !== 0 || !starts.isEmpty) starts.change(series, time, startTimeMs)
      this.maxTime = Math.max(this.maxTime, time)
      this.minTime = Math.min(this.minTime, time)
      this.#oldestMs = Math.min(this.#oldestMs, time)
      counts[result]!++
      return
    }
    if (result === outcome.outOfOrder || result === outcome.outOfBounds) this.#noteLate(time)
    if (mayHaveLate(batch, bounds) || this.limiter.usage.mayBeRemoved(series)) {
      result = this.#late(result, { entry: batch.length + index, series, time, given: { high: 0, low: 0, histogram } }, applying)
      if (result === outcome.appended) {
        this.histogramsAppended++
        if (startTimeMs !== 0 || !starts.isEmpty) starts.insert(series, time, startTimeMs)
      }
    }
    counts[result]!++
    if (result !== outcome.unchanged && result !== outcome.appended) refusals.push(batch.length + index, result)
  }

  /** Whether an entry of the record is dropped in favour of the other server of its HA pair. This is counted, but is no error. */
  #isDuplicate(applying: Applying, entry: number, series: number, time: number, isMarker: boolean): boolean {
    if (!isCovered(this, applying, entry, series, time, isMarker)) return false
    this.replicaDuplicates++
    return true
  }

  /**
   * Rejects a sample whose ref stands for no series. Either a limit has refused the series, or this replica never received the record that
   * announced it. The writer then announces its series again. In a wide record, the series is another shard's, which gets the record too.
   */
  #lack({ publisherId, isWide, overLimit, counts, refusals }: Applying, index: number, ref: number, time: number): void {
    const cause = this.limiter.refusalOf(publisherId, ref)
    if (cause !== 0) return overLimit.add(index, ref, cause)
    if (isWide) return
    counts[counted.unknownRef]!++
    refusals.push(index, unannounced)
    this.lacksUntilMs = Math.max(this.lacksUntilMs, time + 1)
  }

  #noteLate(time: number): void {
    const behindMs = this.head.maxTime - time
    if (behindMs > 0 && behindMs < Infinity) this.onLate?.(behindMs)
  }

  /** Accepts or rejects a late sample, and returns the outcome. Source: prometheus tsdb/head_append.go (appendable). */
  #late(refused: number, { entry, series, time, given }: LateSample, { batch, bounds, verdicts, counts }: Applying): number {
    const isReturning = this.limiter.usage.isInOrderElsewhere(series, time)
    const isResumed = isReturning && time >= bounds.minValidMs && Math.abs(time) < chunkTimeMax
    if (isResumed) this.limiter.usage.resume(series, time, given)
    if ((refused !== outcome.outOfOrder && refused !== outcome.outOfBounds) || !(Math.abs(time) < chunkTimeMax)) return refused
    const { head } = this
    const isMissing = isReturning || time > head.xor.times[series]! || (verdicts !== null && verdicts[entry] !== verdict.store)
    const isAccepted = time >= bounds.oldestMs || isResumed || (isMissing && mayBeBacklog(batch, entry, time, bounds))
    if (!isAccepted && !this.#isInTime(series, time, bounds)) return bounds.oldestMs < Infinity ? outcome.tooOld : refused
    if (!head.outOfOrder.insert(this.id, series, time, given)) return outcome.unchanged
    counts[counted.appendedOutOfOrder]!++
    this.#oldestMs = Math.min(this.#oldestMs, time)
    if (time < head.minTime) head.minTime = time
    return outcome.appended
  }

  /** Whether a sample would be in order if it were not for the samples written before the clock was set back. */
  #isInTime(series: number, time: number, { setBackToMs }: Bounds): boolean {
    const newest = this.head.xor.times[series]!
    return time >= setBackToMs - this.head.options.chunkRangeMs / 2 && (newest < time || newest > setBackToMs)
  }

  /** Whether applying a record would change nothing: it is already applied, or a newer epoch of its node has superseded its publisher. */
  hasPassed(publisherId: number, sequence: number): boolean {
    return sequence <= (this.publishers.get(publisherId)?.lastSequence ?? -Infinity) || successorOf(publisherId, this.publishers) !== 0
  }

  /** Finds or creates a publisher. A new one retires its node's older epochs. */
  #publisher(id: number): Publisher {
    const known = this.publishers.get(id)
    if (known !== undefined) return known
    for (const [other, publisher] of this.publishers) {
      if (!replaces(id, other)) continue
      this.limiter.releaseAll(other, publisher.refs)
      this.publishers.delete(other)
    }
    const made: Publisher = { refs: new Uint32Array(1024), lastSequence: 0 }
    this.publishers.set(id, made)
    return made
  }

  #announce(id: number, publisher: Publisher, { announcements, limits, appendedMs }: WriteBatch): void {
    const reader = new AnnouncementReader(announcements)
    this.limiter.begin(limits)
    for (let i = 0; reader.next(); i++) {
      const isExempt = limits === null || (((limits.exempt[i >> 3] ?? 0) >> (i & 7)) & 1) === 1
      this.#announceSeries(id, publisher, reader, appendedMs, isExempt)
    }
  }

  #announceSeries(id: number, publisher: Publisher, reader: AnnouncementReader, appendedMs: number, isExempt: boolean): void {
    const { ref, labels, from, to, createdUs } = reader
    if (ref >= publisher.refs.length) publisher.refs = growTo(publisher.refs, nextCapacity(publisher.refs.length, ref + 1))
    if (publisher.refs[ref] !== 0) this.#release(publisher, ref)
    const start = untagged(labels, from, to)
    setReplica(publisher, ref, start === from ? 0 : taggedReplica(labels, from))
    const isOther = this.modulus > 1 && (hashOfLabelBytes(labels, start, to) & (this.modulus - 1)) !== this.id
    if (!this.limiter.admits(id, ref, labels, start, to, isExempt || isOther) || isOther) return
    const series = this.head.series(labels, start, to, this.id, createdUs || appendedMs * 1000)
    publisher.refs[ref] = series + 1
    this.limiter.hold(series, to - start)
    this.retiring?.delete(series)
  }

  #release(publisher: Publisher, ref: number): void {
    const entry = publisher.refs[ref] ?? 0
    if (entry === 0) return
    publisher.refs[ref] = 0
    this.limiter.release(entry - 1)
  }

  deleteSamples(deletion: BatchDeletion): void {
    this.limiter.samplesRemoved(deleteSamples(this.head, this.id, deletion))
  }
}
