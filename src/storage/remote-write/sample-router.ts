// Passes the stored samples of a decoded record to the write shards of an endpoint (endpoint.ts), by the hash of their
// labels. It drops those that the endpoint's settings exclude, keeps late ones apart, and converts histograms to
// classic series if the receiver needs that.
//
// A write shard is one of the endpoint's parallel senders. The entries of a record are its floats, followed by its
// histograms. The record names series by refs, which `announced.refs` maps to the series' number plus 1, or to 0 if the
// ref is unknown. Its `decisions` say which entries the storage has stored in order, stored as late ones, or dropped.
import { isStaleAt } from '../../core/model/staleness.ts'
import type { WriteBatch } from '../../../protocols/bus/batch-parts.ts'
import type { WriteRequestBuilder } from '../../../protocols/remote/write-request.ts'
import type { AnnouncedSeries } from '../shards/shared/announced.ts'
import { ClassicSeries, floatSender, sendAsClassic } from './classic-series.ts'
import type { EndpointDependencies } from './endpoint-dependencies.ts'
import { mixedOrder } from './entry-order.ts'
import { firstMixedIndex } from './older-positions.ts'
import type { Timing, WriteShard } from './write-shard.ts'
import { exemplarsByRef, takeExemplars, type RecordExemplars } from './exemplars.ts'
import { decision, receiverBoundMs } from '../shards/shared/decisions.ts'
import type { Positions } from './positions.ts'
import type { DropReason, SampleKind } from './metrics.ts'
import type { WriteShardRates } from './write-shard-count.ts'
import { isToSend, type Reading } from './reading.ts'
import { SampleFilter } from './sample-filter.ts'
import type { SentSeries } from './sent-series.ts'
import type { StatelessSeries } from './stateless.ts'

type SampleRouterDependencies = Pick<EndpointDependencies, 'options' | 'log' | 'clock' | 'logger' | 'metrics'> &
  Readonly<{
    /**
     * The reader's position: for each log shard, a record's offset at `shard * 2`, and then the index of its next
     * entry. The router advances it with each sample, and write shards note it when a request is full.
     */
    at: Positions
    /** Encodes the labels of classic series. */
    former: WriteRequestBuilder
    rates: WriteShardRates
    /** With `mode: stateless`, refuses the samples whose metadata is incomplete. Otherwise null. */
    stateless: StatelessSeries | null
  }>

/** The state that the endpoint may replace between two records. `announced` has the refs of the record's log shard. */
type ReaderState = Readonly<{
  series: SentSeries
  announced: AnnouncedSeries
  reading: Reading
  writeShards: readonly WriteShard[]
}>

export type RoutedRecord = Readonly<{
  shard: number
  offset: number
  batch: WriteBatch
  /** Null if all entries were stored in order. */
  decisions: Uint8Array | null
  /**
   * The record may have rejected or repeated samples, because its decisions are unknown, or it was rebuilt after a log
   * was lost.
   */
  isUnchecked: boolean
}>

/**
 * A record that is being sent. A receiver may refuse its samples from before `doubtfulMs`, although they are in order.
 */
type OpenRecord = RoutedRecord &
  Readonly<{ reader: ReaderState; filter: SampleFilter; doubtfulMs: number; exemplars: RecordExemplars | null }>

export class SampleRouter {
  readonly #deps: SampleRouterDependencies
  readonly #at: Positions
  readonly #former: WriteRequestBuilder
  readonly #rates: WriteShardRates
  readonly #stateless: StatelessSeries | null
  /** Null if native histograms with custom buckets are not converted to classic ones. */
  readonly #classic: ClassicSeries | null
  /** The number of floats whose refs were not announced. */
  #unknown = 0

  constructor(deps: SampleRouterDependencies) {
    this.#deps = deps
    this.#at = deps.at
    this.#former = deps.former
    this.#rates = deps.rates
    this.#stateless = deps.stateless
    this.#classic = deps.options.convertNhcbToClassic ? new ClassicSeries() : null
  }

  /** Must be called when a series is removed, because its number will be reused. */
  forget(series: number): void {
    this.#classic?.forget(series)
  }

  route({ shard, offset, batch, decisions, isUnchecked }: RoutedRecord, reader: ReaderState): void {
    const { options, clock, metrics } = this.#deps
    const { length, histograms } = batch
    const exemplars = this.#exemplarsOf(batch, decisions)
    const filter = new SampleFilter(options, reader.series, this.#stateless, clock.nowMs())
    // A storage shard without newer samples accepts old ones. The receiver may refuse them, because it has the newer
    // samples of the other shards.
    const doubtfulMs = isUnchecked ? Infinity : batch.appendedMs - receiverBoundMs
    const record: OpenRecord = { shard, offset, batch, decisions, isUnchecked, reader, filter, doubtfulMs, exemplars }
    const takesHistograms = histograms.length > 0 && (options.sendNativeHistograms || this.#classic !== null)
    const unknownBefore = this.#unknown
    // Null for the usual order: all floats, and then the histograms. `first` is the position of the first entry.
    // The order does not depend on the options, because positions outlast a change of them.
    const order = mixedOrder(batch, reader.announced, reader.series)
    const count = length + histograms.length
    const first = order === null ? 0 : firstMixedIndex(count)
    let newestMs = order === null ? this.#floats(record, 0, length, 0) : -Infinity
    for (let i = order === null ? length : 0; i < count; i++) {
      const entry = order?.[i] ?? i
      if (entry < length) newestMs = Math.max(newestMs, this.#floats(record, entry, entry + 1, first + i))
      else if (takesHistograms) newestMs = Math.max(newestMs, this.#histogram(record, entry, first + i))
    }
    this.#rates.in += takesHistograms ? count : length
    metrics.read('samples', length)
    if (takesHistograms) metrics.read('histograms', histograms.length)
    if (this.#unknown > 0 && unknownBefore === 0)
      this.#deps.logger.error(
        { shard: this.#deps.log.shardShown ?? shard, offset, samples: this.#unknown },
        'samples are not sent whose series were announced in records that are lost',
      )
    // The remaining exemplars belong to samples that are not sent.
    if (exemplars !== null)
      for (const { left } of exemplars.values()) this.#drop('exemplars', left.length, 'dropped_series')
    if (newestMs > this.#rates.newestMs) {
      this.#rates.newestMs = newestMs
      if (newestMs / 1000 > metrics.of(metrics.all.highestRead).value)
        metrics.of(metrics.all.highestRead).set(newestMs / 1000)
      if (newestMs / 1000 > metrics.all.highest.value) metrics.all.highest.set(newestMs / 1000)
    }
  }

  /** The write shard for an entry; null if the entry is not sent now. */
  #writeShardOf({ shard, offset, reader }: OpenRecord, series: number, entry: number): WriteShard | null {
    const index = reader.series.hashes[series]! % reader.writeShards.length
    if (reader.reading.state !== 'following' && !isToSend(reader.reading, index, shard, offset, entry)) return null
    return reader.writeShards[index]!
  }

  /** Sends the floats [from, to), the first of which has `position`. Returns the time of the newest one. */
  #floats(record: OpenRecord, from: number, to: number, position: number): number {
    const { shard, offset, batch, reader, filter, doubtfulMs, exemplars } = record
    const { refs, times, startTimes, bits } = batch
    const { refs: known, isWide } = reader.announced
    const { series } = reader
    const { oldestMs } = filter
    const at = this.#at
    let newestMs = -Infinity
    let tooOld = 0
    let dropped = 0
    let unknown = 0
    for (let i = from; i < to; i++, position++) {
      const one = (known[refs[i]!] ?? 0) - 1
      if (one < 0) {
        // A record from before a split (`isWide`) also has series of the other shard, which are not lost
        if (!isWide) unknown++
        continue
      }
      const time = times[i]!
      const timing = this.#timingOf(record, i, one, time)
      if (timing === null) continue
      if (time > newestMs) newestMs = time
      if (time < oldestMs) {
        tooOld++
        continue
      }
      if (!series.isSent(one)) {
        dropped++
        continue
      }
      const why = this.#stateless?.refuses(one, isStaleAt(bits, i) ? 'end' : 'float', startTimes?.[i] ?? 0) ?? null
      if (why !== null) {
        this.#drop('samples', 1, why)
        continue
      }
      const writeShard = this.#writeShardOf(record, one, position)
      if (writeShard === null) continue
      const isLate = timing === 'late'
      const builder = writeShard.select(timing, time, time < doubtfulMs)
      at[shard * 2] = offset
      at[shard * 2 + 1] = position + 1
      // A float ends the classic series of a converted histogram: it is a staleness marker, or the series has changed
      // its type.
      if (this.#classic !== null && this.#classic.has(one) && (!isLate || isStaleAt(bits, i))) {
        this.#classic.end(one, builder.labelsOf(series.form(one)), floatSender(this.#former, builder, time), isLate)
        if (isStaleAt(bits, i)) {
          writeShard.added('samples', time, shard)
          continue
        }
      }
      if (startTimes !== null) builder.startTimeMs = startTimes[i]!
      const own = takeExemplars(exemplars, refs[i]!, time)
      if (own === undefined) builder.sample(series.form(one), time, bits[i * 2]!, bits[i * 2 + 1]!)
      else builder.sampleWith(series.form(one), time, [bits[i * 2]!, bits[i * 2 + 1]!], own)
      writeShard.added('samples', time, shard, own?.length)
    }
    this.#drop('samples', tooOld, 'too_old')
    this.#drop('samples', dropped, 'dropped_series')
    this.#drop('samples', unknown, 'unintentionally_dropped_series')
    this.#unknown += unknown
    return newestMs
  }

  /**
   * A write shard has separate requests for samples that are `inOrder`, `late` (older than one of their series), or
   * `old` (far behind other series). Also notes the series' newest time.
   *
   * Returns the request that gets the sample; null if it was not stored. A sample that is in order in the storage is
   * still late for the receiver if newer ones were sent before: from a clock that was far ahead, or from the rebuilt
   * records of a lost log.
   */
  #timingOf(
    { decisions, isUnchecked, doubtfulMs, reader }: OpenRecord,
    entry: number,
    series: number,
    timeMs: number,
  ): Timing | null {
    const decided = decisions === null ? decision.stored : decisions[entry]!
    if (decided === decision.dropped) return null
    const { newest } = reader.series
    if (timeMs <= newest[series]!) return isUnchecked && timeMs === newest[series] ? null : 'late'
    newest[series] = timeMs
    if (decided === decision.stored) return 'inOrder'
    return timeMs < doubtfulMs ? 'old' : 'late'
  }

  #drop(kind: SampleKind, count: number, reason: DropReason): void {
    if (count > 0) this.#deps.metrics.drop({ samples: 0, exemplars: 0, histograms: 0, [kind]: count }, reason)
  }

  /** Sends a histogram. Returns its time, or −Infinity if it was not stored, or is of an unknown series. */
  #histogram(record: OpenRecord, entry: number, position: number): number {
    const { shard, offset, batch, reader, filter, doubtfulMs, exemplars } = record
    const sample = batch.histograms[entry - batch.length]!
    const { ref, timeMs, startTimeMs, histogram } = sample
    const { series } = reader
    const one = (reader.announced.refs[ref] ?? 0) - 1
    if (one < 0 && !reader.announced.isWide) this.#drop('histograms', 1, 'unintentionally_dropped_series')
    const timing = one < 0 ? null : this.#timingOf(record, entry, one, timeMs)
    if (timing === null) return -Infinity
    const why = filter.dropsHistogram(one, sample)
    if (why !== null && why !== 'unwanted') this.#drop('histograms', 1, why)
    // A histogram that is not wanted still ends the classic series of its predecessors.
    const onlyEnds = why === 'unwanted' && timing !== 'late' && this.#classic?.has(one) === true
    const writeShard = why === null || onlyEnds ? this.#writeShardOf(record, one, position) : null
    if (writeShard === null) return timeMs
    const isLate = timing === 'late'
    const builder = writeShard.select(timing, timeMs, timeMs < doubtfulMs)
    this.#at[shard * 2] = offset
    this.#at[shard * 2 + 1] = position + 1
    const isConverted = filter.converts(sample)
    if (this.#classic !== null && (isConverted || (!isLate && this.#classic.has(one)))) {
      const labels = builder.labelsOf(series.form(one))
      const send = floatSender(this.#former, builder, timeMs, isConverted ? startTimeMs : 0)
      if (!isConverted) this.#classic.end(one, labels, send)
      else if (isLate) sendAsClassic(labels, histogram, send)
      else this.#classic.send(one, labels, histogram, send)
    }
    const own = onlyEnds ? [] : (takeExemplars(exemplars, ref, timeMs) ?? [])
    const isNative = !isConverted && !onlyEnds
    builder.startTimeMs = isNative ? startTimeMs : 0
    if (isNative) builder.sampleWith(series.form(one), timeMs, histogram, own)
    writeShard.added(onlyEnds ? 'samples' : 'histograms', timeMs, shard, isNative ? own.length : 0)
    return timeMs
  }

  /** The exemplars of a record by ref; null if there are none to send. */
  #exemplarsOf(batch: WriteBatch, decisions: Uint8Array | null): RecordExemplars | null {
    const { exemplars } = batch
    if (exemplars.length === 0 || !this.#deps.options.sendExemplars) return null
    this.#deps.metrics.read('exemplars', exemplars.length)
    return exemplarsByRef(batch, decisions)
  }
}
