// Appends the floats and histograms of a shard's records to the head. It decides for each sample whether it is in
// order, late, a duplicate or rejected. Samples in order take the head's fast paths, many in one call. Remote write
// follows these decisions.
//
// For its writer, `publisher.refs` maps a ref to the series' number in the head + 1, or to 0 if the ref is unknown. An
// entry is the index of a sample in the record, floats first. `head.xor.times` has the time of each series' newest
// sample. `forgetsChunks` is set in agent mode. The column `bits` has each float value as two 32-bit words, the low one
// first.
import type { WriteBatch } from '../../../../../protocols/bus/batch-parts.ts'
import type { Histogram } from '../../../../core/model/histogram.ts'
import { checkStorable } from '../../../../core/model/histogram-check.ts'
import { origin } from '../../../../core/model/senders/sample-origin.ts'
import { isStale, isStaleAt, staleNaN } from '../../../../core/model/staleness.ts'
import { staleHistogram } from '../../../tsdb/chunks/histogram.ts'
import { chunkTimeMax } from '../../../tsdb/chunks/xor-append.ts'
import { verdict } from '../../../../ingest/ha-pairs/series-state.ts'
import { outcome, type Head } from '../../../tsdb/head/head.ts'
import type { SeriesLimiter } from '../../../tsdb/head/series-limiter.ts'
import type { SeriesPart } from '../../../tsdb/query/merged-source.ts'
import { mayBeBacklog, mayHaveLate, type Bounds } from '../../shared/record-bounds.ts'
import { isCovered } from './pair-gaps.ts'
import type { PublisherRefs } from '../../../../ingest/ha-pairs/record-verdicts.ts'
import { counted } from '../../shared/counts.ts'
import { decision, receiverBoundMs, type Decision } from '../../shared/decisions.ts'
import { HistogramOrder, orderKey } from '../../../../../protocols/bus/histogram-order.ts'
import {
  type OverLimitList,
  refusedBesideFloat,
  refusedBesideHistogram,
  refuseDuplicate,
  unannounced,
} from '../../shared/refusals.ts'

/** Staleness marker of a histogram series. */
const staleMarker = { ...staleHistogram, isFloat: false, sum: staleNaN }

/** What `limiter.refusalOf` returns for a series that no limit has refused. */
const noLimitCause = 0
const noStartTime = 0
/** Fills the two words of a float where the sample is a histogram. */
const noFloatWord = 0
const noLowerBoundMs = -Infinity

/** The key by which `HistogramOrder` recognizes the floats and histograms of one series. */
const orderKeyOf = ({ refs, replicas }: PublisherRefs, ref: number): number => orderKey(ref, refs[ref], replicas)

type LateSample = Readonly<{
  entry: number
  series: number
  time: number
  /** The two words of a float, or a histogram. */
  value: Readonly<{ high: number; low: number; histogram: Histogram | null }>
}>

/** A decoded record, and the lists that get the results of its samples. */
type RecordInProgress = Readonly<{
  publisherId: number
  /** The record was made before the shard's last split, so it may have samples of other shards. */
  isWide: boolean
  overLimit: OverLimitList
  publisher: PublisherRefs
  batch: WriteBatch
  bounds: Bounds
  /** For each entry, what the deduplication of HA pairs has judged; null if it lets all be stored. */
  verdicts: Uint8Array | null
  /** The number of samples by outcome. */
  counts: Float64Array
  /** The rejected samples, encoded as in ../../shared/refusals.ts. */
  refusals: number[]
}>

/** What the ingester needs of its shard (../shard.ts). It updates the three times. */
interface IngestingShard {
  readonly id: number
  readonly head: Head
  readonly limiter: SeriesLimiter
  readonly blocks: () => readonly SeriesPart[]
  minTime: number
  maxTime: number
  /** Samples before this time may be missing from this replica. */
  lacksUntilMs: number
}

export class SampleIngester {
  histogramsAppended = 0
  /** Samples that were dropped in favour of the other server of their HA pair. */
  replicaDuplicates = 0
  /**
   * Called for every sample that is older than its series' newest one, with its distance from the newest sample of the
   * head in ms.
   */
  onLate: ((behindMs: number) => void) | null = null
  readonly #shard: IngestingShard
  /** Time of the oldest sample that was accepted from the record being applied. */
  #oldestMs = Infinity
  #decisions: Uint8Array | null = null

  constructor(shard: IngestingShard) {
    this.#shard = shard
  }

  /** Returns the time of the oldest sample that was accepted; Infinity if there is none. */
  ingest(record: RecordInProgress): number {
    const { batch, publisher } = record
    this.#oldestMs = Infinity
    // A series may have both floats and histograms in a record. `order` interleaves them by time
    const order =
      batch.histograms.length === 0
        ? null
        : new HistogramOrder(batch.histograms, (index) => orderKeyOf(publisher, batch.histograms[index]!.ref))
    this.#ingestFloats(record, order)
    order?.rest((index) => this.#ingestHistogram(record, index))
    return this.#oldestMs
  }

  /** Notes an entry of the record being applied that is not stored in order. */
  decide({ length, histograms, exemplars }: WriteBatch, entry: number, entryDecision: Decision): void {
    this.#decisions ??= new Uint8Array(length + histograms.length + exemplars.length)
    this.#decisions[entry] = entryDecision
  }

  /** Must be called after each record. Null if all its entries were stored in order. */
  takeDecisions(): Uint8Array | null {
    const decisions = this.#decisions
    this.#decisions = null
    return decisions
  }

  #ingestFloats(record: RecordInProgress, order: HistogramOrder | null): void {
    const { publisher, batch, bounds, verdicts, counts } = record
    const { head } = this.#shard
    const { refs, bits, times, length } = batch
    const hasStarts = batch.startTimes !== null || !head.starts.isEmpty
    const seriesByRef = publisher.refs
    const { minValidMs } = bounds
    let { maxTime } = this.#shard
    let oldestMs = Infinity
    // The index after the current run of samples with the same ref. Remote write sends many samples of one series in a
    // row.
    let runEnd = 0
    for (let i = 0; i < length;) {
      const ref = refs[i]!
      const series = (seriesByRef[ref] ?? 0) - 1
      const time = times[i]!
      if (series < 0) {
        this.#rejectUnknownRef(record, i, ref, time)
        i++
        continue
      }
      if (verdicts !== null && this.#dropIfPairDuplicate(record, i, series, time, isStaleAt(bits, i))) {
        i++
        continue
      }

      if (i >= runEnd) {
        for (runEnd = i + 1; runEnd < length && refs[runEnd] === ref; runEnd++)
          if (verdicts !== null && verdicts[runEnd] !== verdict.store) break
      }

      // The fast paths append as many samples as they can, and return the index after them. `appendAcross` takes one
      // sample each of many series, and `appendRun` many of one. If they take none, the slow path gets the sample
      let next = i
      if (order !== null) {
        order.before(orderKeyOf(publisher, ref), time, (index) => this.#ingestHistogram(record, index))
      } else if (!hasStarts && time >= minValidMs) {
        // In a scrape, the next sample is of another series and has the same time
        const isSingleSample = verdicts === null && runEnd === i + 1
        const isOfScrape = isSingleSample && runEnd < length && times[runEnd] === time
        next = isOfScrape ? head.appendAcross(seriesByRef, batch, i) : head.appendRun(series, times, bits, i, runEnd)
      }

      if (next > i) {
        counts[counted.appended]! += next - i
      } else {
        const isNewest = this.#ingestOneFloat(record, series, i, hasStarts)
        if (!isNewest) {
          i++
          continue
        }
        next = i + 1
      }

      if (times[next - 1]! > maxTime) maxTime = times[next - 1]!
      if (time < oldestMs) oldestMs = time
      i = next
    }

    this.#shard.maxTime = Math.max(this.#shard.maxTime, maxTime)
    this.#shard.minTime = Math.min(this.#shard.minTime, oldestMs)
    this.#oldestMs = Math.min(this.#oldestMs, oldestMs)
  }

  /**
   * The slow path, for a sample that may start a chunk, be late or be rejected. Returns whether it is now the newest of
   * its series.
   */
  #ingestOneFloat(record: RecordInProgress, series: number, i: number, hasStarts: boolean): boolean {
    const { batch, bounds, counts, refusals } = record
    const { head } = this.#shard
    const { bits, times, startTimes } = batch
    const time = times[i]!
    let result: number
    if (isStaleAt(bits, i) && head.isHistogram(series))
      result = head.appendHistogram(series, time, staleMarker, bounds.minValidMs)
    else result = head.append(series, times, bits, i, time >= bounds.minValidMs)
    if (result === outcome.appended) {
      if (hasStarts) head.starts.append(series, times, startTimes, i)
      counts[counted.appended]!++
      return true
    }

    if (result === outcome.outOfOrder || result === outcome.outOfBounds) this.#noteLate(time)
    if (this.#mayBeLate(record, series)) {
      const value = { high: bits[i * 2 + 1]!, low: bits[i * 2]!, histogram: null }
      result = this.#ingestLate(result, { entry: i, series, time, value }, record)
      if (hasStarts && result === outcome.appended) head.starts.insert(series, time, startTimes?.[i] ?? noStartTime)
    }

    counts[result]!++
    if (result !== outcome.appended) this.decide(batch, i, decision.dropped)
    if (result === outcome.unchanged || result === outcome.appended) return false

    if (result !== outcome.duplicate) {
      refusals.push(i, result)
    } else if (head.isHistogram(series)) {
      refuseDuplicate(refusals, i, refusedBesideHistogram, time, batch, noFloatWord, noFloatWord)
    } else {
      const storedHigh = head.xor.values[series * 2]!
      const storedLow = head.xor.values[series * 2 + 1]!
      refuseDuplicate(refusals, i, refusedBesideFloat, time, batch, storedHigh, storedLow)
    }
    return false
  }

  #ingestHistogram(record: RecordInProgress, index: number): void {
    const { publisher, batch, bounds, counts, refusals } = record
    const { ref, timeMs: time, startTimeMs, histogram } = batch.histograms[index]!
    const { starts } = this.#shard.head
    const series = (publisher.refs[ref] ?? 0) - 1
    const entry = batch.length + index
    if (series < 0) return this.#rejectUnknownRef(record, entry, ref, time)
    if (this.#dropIfPairDuplicate(record, entry, series, time, isStale(histogram.sum))) return

    // Writers check their histograms, but a record may be from a release that accepted more
    if (checkStorable(histogram) !== null) {
      counts[outcome.outOfBounds]!++
      this.decide(batch, entry, decision.dropped)
      refusals.push(entry, outcome.outOfBounds)
      return
    }

    this.#shard.limiter.beforeHistogram(series, histogram)
    let result: number = this.#shard.head.appendHistogram(series, time, histogram, bounds.minValidMs)
    if (result === outcome.appended) {
      this.histogramsAppended++
      if (startTimeMs !== noStartTime || !starts.isEmpty) starts.change(series, time, startTimeMs)
      this.#shard.maxTime = Math.max(this.#shard.maxTime, time)
      this.#shard.minTime = Math.min(this.#shard.minTime, time)
      this.#oldestMs = Math.min(this.#oldestMs, time)
      counts[result]!++
      return
    }

    if (result === outcome.outOfOrder || result === outcome.outOfBounds) this.#noteLate(time)
    if (this.#mayBeLate(record, series)) {
      const value = { high: noFloatWord, low: noFloatWord, histogram }
      result = this.#ingestLate(result, { entry, series, time, value }, record)
      if (result === outcome.appended) {
        this.histogramsAppended++
        if (startTimeMs !== noStartTime || !starts.isEmpty) starts.insert(series, time, startTimeMs)
      }
    }

    counts[result]!++
    if (result !== outcome.appended) this.decide(batch, entry, decision.dropped)
    if (result !== outcome.unchanged && result !== outcome.appended) refusals.push(entry, result)
  }

  /**
   * Drops an entry if the other server of its HA pair has covered its time, and returns whether it did. This is
   * counted, but is no error.
   */
  #dropIfPairDuplicate(
    record: RecordInProgress,
    entry: number,
    series: number,
    time: number,
    isMarker: boolean,
  ): boolean {
    if (!isCovered(this.#shard, record, entry, series, time, isMarker)) return false
    this.decide(record.batch, entry, decision.dropped)
    this.replicaDuplicates++
    return true
  }

  /**
   * Rejects a sample whose ref stands for no series. Either a limit has refused the series, or this replica never
   * received the record that announced it. The writer then announces its series again. In a wide record, the series is
   * another shard's, which gets the record too.
   */
  #rejectUnknownRef(
    { publisherId, isWide, overLimit, batch, counts, refusals }: RecordInProgress,
    index: number,
    ref: number,
    time: number,
  ): void {
    const cause = this.#shard.limiter.refusalOf(publisherId, ref)
    // The sample counts as dropped only if a limit refused it. Other replicas may know a ref that this one lacks, and
    // have stored the sample
    if (cause !== noLimitCause) {
      this.decide(batch, index, decision.dropped)
      return overLimit.add(index, ref, cause)
    }
    if (isWide) return

    counts[counted.unknownRef]!++
    refusals.push(index, unannounced)
    this.#shard.lacksUntilMs = Math.max(this.#shard.lacksUntilMs, time + 1)
  }

  #mayBeLate({ batch, bounds }: RecordInProgress, series: number): boolean {
    const { head, limiter } = this.#shard
    return mayHaveLate(batch, bounds) || limiter.usage.mayBeRemoved(series) || head.options.forgetsChunks === true
  }

  #noteLate(time: number): void {
    const behindMs = this.#shard.head.maxTime - time
    if (behindMs > 0 && behindMs < Infinity) this.onLate?.(behindMs)
  }

  /**
   * Accepts or rejects a late sample, and returns the outcome. Source: prometheus tsdb/head_append.go (appendable).
   * @param refusal the outcome of the attempt to append it in order.
   */
  #ingestLate(
    refusal: number,
    { entry, series, time, value }: LateSample,
    { batch, bounds, verdicts, counts }: RecordInProgress,
  ): number {
    // Other replicas may have removed this series after it had ended, and would take the sample as the first of a new
    // one. This replica must then accept it too
    const isReturning = this.#shard.limiter.usage.isInOrderElsewhere(series, time)
    const isEncodable = Math.abs(time) < chunkTimeMax
    const isResumed = isReturning && time >= bounds.minValidMs && isEncodable
    if (isResumed) this.#shard.limiter.usage.resume(series, time, value)

    const isRefusedAsLate = refusal === outcome.outOfOrder || refusal === outcome.outOfBounds
    if (!isRefusedAsLate || !isEncodable) return refusal

    const { head } = this.#shard
    const newestMs = head.xor.times[series]!
    // Promhive adds synthetic samples itself: zeros at start times, and staleness markers of removed targets
    if (batch.origins?.[entry] === origin.synthetic && !isResumed) {
      const isMarker = value.histogram === null ? isStaleAt(batch.bits, entry) : isStale(value.histogram.sum)
      if (!isMarker) return refusal
      // A marker may be late because it waited on its writer's disk, or because the clock was set back
      const endsSeries = time > newestMs || this.#isInOrderAfterSetBack(series, time, bounds)
      if (!endsSeries) return refusal
    }

    // Whether the series lacks a sample of this time: it is newer than all others, or fills a gap of an HA pair
    const fillsPairGap = verdicts !== null && verdicts[entry] !== verdict.store
    const isMissing = isReturning || time > newestMs || fillsPairGap
    const isAgent = head.options.forgetsChunks === true
    // An agent compares a sample only with its own series. Source: prometheus tsdb/agent/db.go (minValidTime)
    const isInWindow = isAgent ? time > newestMs - batch.outOfOrderWindowMs : time >= bounds.oldestMs
    const isAccepted = isInWindow || isResumed || (isMissing && mayBeBacklog(batch, entry, time, bounds))
    if (!isAccepted && !this.#isInOrderAfterSetBack(series, time, bounds)) {
      const hasOutOfOrderWindow = bounds.oldestMs < Infinity
      return hasOutOfOrderWindow ? outcome.tooOld : refusal
    }

    if (isAgent) {
      // An agent keeps no late samples. It only tracks each series' newest sample, however old, to judge the next one
      if (value.histogram === null) head.append(series, batch.times, batch.bits, entry)
      else head.appendHistogram(series, time, value.histogram, noLowerBoundMs)
    } else {
      const isInserted = head.outOfOrder.insert(this.#shard.id, series, time, value)
      if (!isInserted) return outcome.unchanged
    }

    // A receiver of remote write would refuse such a sample, unless it accepts out-of-order samples
    const isLateForReceivers = time <= newestMs || time < this.#shard.maxTime - receiverBoundMs
    if (isLateForReceivers) this.decide(batch, entry, decision.late)
    counts[counted.appendedOutOfOrder]!++
    this.#oldestMs = Math.min(this.#oldestMs, time)
    if (time < head.minTime) head.minTime = time
    return outcome.appended
  }

  /** Whether a sample would be in order if it were not for the samples written before the clock was set back. */
  #isInOrderAfterSetBack(series: number, time: number, { setBackToMs }: Bounds): boolean {
    const { head } = this.#shard
    const newestMs = head.xor.times[series]!
    // `setBackToMs` is the time of the record, or Infinity if the clock was not set back
    const isRecent = time >= setBackToMs - head.options.chunkRangeMs / 2
    const isNewestInFuture = newestMs > setBackToMs
    return isRecent && (newestMs < time || isNewestInFuture)
  }
}
