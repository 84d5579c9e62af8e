// Passes the samples of a decoded record to the write shards of an endpoint (endpoint.ts), by the hash of their labels. It drops duplicates
// and unwanted samples, keeps late ones apart, and converts histograms to classic series if the receiver needs that.
import { isStaleAt } from '../../src/model/staleness.ts'
import { verdict } from '../../src/tsdb/head/ha-replicas.ts'
import type { WriteBatch } from '../../protocols/bus/batch-parts.ts'
import type { SentExemplar, WriteRequestBuilder } from '../../protocols/remote/write-request.ts'
import type { AnnouncedSeries } from './announced.ts'
import { ClassicSeries, floatSender, sendAsClassic } from './classic-series.ts'
import type { EndpointDependencies } from './endpoint-dependencies.ts'
import { mixedOrder } from './entry-order.ts'
import type { WriteShard } from './write-shard.ts'
import { exemplarsByRef } from './exemplars.ts'
import { setBackMsMax, setBackTo } from '../storage-shard/shared/record-bounds.ts'
import { mayFillGap } from '../storage-shard/shared/replica-verdicts.ts'
import type { Positions } from './positions.ts'
import type { DropReason, SampleKind } from './metrics.ts'
import type { WriteShardRates } from './write-shard-count.ts'
import { isToSend, type Reading } from './reading.ts'
import { SampleFilter } from './sample-filter.ts'
import type { SentSeries } from './sent-series.ts'
import type { StatelessSeries } from './stateless.ts'

type SampleRouterDependencies = Pick<EndpointDependencies, 'options' | 'log' | 'clock' | 'logger' | 'metrics'> &
  Readonly<{
    /** The reader's position. The router advances it with each sample, and write shards note it when a request is full. */
    at: Positions
    /** Encodes the labels of classic series. */
    former: WriteRequestBuilder
    rates: WriteShardRates
    /** Null if series of unknown type are sent too. */
    stateless: StatelessSeries | null
  }>

/** What the endpoint may replace between two records. `announced` is that of the record's log shard. */
type ReaderState = Readonly<{ series: SentSeries; announced: AnnouncedSeries; reading: Reading; writeShards: readonly WriteShard[] }>

/** A record that is being sent. `verdicts` marks duplicates from HA pairs, and `late` collects the entries for `#sendLate`. */
type Taking = Readonly<{
  shard: number
  offset: number
  batch: WriteBatch
  verdicts: Uint8Array | null
  reader: ReaderState
  filter: SampleFilter
  late: number[]
  exemplars: Map<number, SentExemplar[]> | null
}>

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

  /** @param verdicts marks the duplicates from HA pairs. */
  route(shard: number, offset: number, batch: WriteBatch, verdicts: Uint8Array | null, reader: ReaderState): void {
    const { options, clock, metrics } = this.#deps
    const { length, histograms } = batch
    const exemplars = this.#exemplarsOf(batch)
    const filter = new SampleFilter(options, reader.series, this.#stateless, clock.nowMs())
    const taking: Taking = { shard, offset, batch, verdicts, reader, filter, late: [], exemplars }
    const takesHistograms = histograms.length > 0 && (options.sendNativeHistograms || this.#classic !== null)
    const unknownBefore = this.#unknown
    // The order does not depend on the options, because positions outlast a change of them.
    const order = mixedOrder(batch)
    const count = length + histograms.length
    const first = order === null ? 0 : 2 * count
    let newestMs = order === null ? this.#floats(taking, 0, length, 0) : -Infinity
    for (let i = order === null ? length : 0; i < count; i++) {
      const entry = order?.[i] ?? i
      if (entry < length) newestMs = Math.max(newestMs, this.#floats(taking, entry, entry + 1, first + i))
      else if (takesHistograms) newestMs = Math.max(newestMs, this.#histogram(taking, entry, first + i))
    }
    this.#sendLate(taking, first + count)
    this.#rates.in += takesHistograms ? count : length
    metrics.read('samples', length)
    if (takesHistograms) metrics.read('histograms', histograms.length)
    if (this.#unknown > 0 && unknownBefore === 0)
      this.#deps.logger.error(
        { shard: this.#deps.log.shardShown ?? shard, offset, samples: this.#unknown },
        'samples are not sent whose series were announced in records that are lost',
      )
    // The remaining exemplars belong to samples that are not sent.
    if (exemplars !== null) for (const { length: count } of exemplars.values()) this.#drop('exemplars', count, 'dropped_series')
    if (newestMs > this.#rates.newestMs) {
      this.#rates.newestMs = newestMs
      if (newestMs / 1000 > metrics.of(metrics.all.highestRead).value) metrics.of(metrics.all.highestRead).set(newestMs / 1000)
      if (newestMs / 1000 > metrics.all.highest.value) metrics.all.highest.set(newestMs / 1000)
    }
  }

  /** The write shard for an entry; null if the entry is not sent now. */
  #writeShardOf({ shard, offset, reader }: Taking, series: number, entry: number): WriteShard | null {
    const index = reader.series.hashes[series]! % reader.writeShards.length
    if (reader.reading.state !== 'following' && !isToSend(reader.reading, index, shard, offset, entry)) return null
    return reader.writeShards[index]!
  }

  /** Sends the floats [from, to), the first of which has `position`. Returns the time of the newest one. */
  #floats(taking: Taking, from: number, to: number, position: number): number {
    const { shard, offset, batch, verdicts, reader, filter, exemplars } = taking
    const { refs, times, startTimes, bits } = batch
    const { refs: known, isWide } = reader.announced
    const { series } = reader
    const { oldestMs } = filter
    const at = this.#at
    let newestMs = -Infinity
    let [tooOld, dropped, unknown] = [0, 0, 0]
    for (let i = from; i < to; i++, position++) {
      const one = (known[refs[i]!] ?? 0) - 1
      if (one < 0) {
        if (!isWide) unknown++
        continue
      }
      if (verdicts !== null && verdicts[i] === verdict.duplicate) continue
      const time = times[i]!
      const newest = series.newest[one]!
      if (time > newest) series.newest[one] = time
      else if (!this.#takesLate(taking, i, time, newest)) continue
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
      const writeShard = this.#writeShardOf(taking, one, position)
      if (writeShard === null) continue
      if (writeShard.isLate) writeShard.separate(false)
      at[shard * 2] = offset
      at[shard * 2 + 1] = position + 1
      // A float ends the classic series of a converted histogram: it is a staleness marker, or the series has changed its type.
      if (this.#classic !== null && this.#classic.has(one)) {
        this.#classic.end(one, writeShard.builder.labelsOf(series.form(one)), floatSender(this.#former, writeShard.builder, time))
        if (isStaleAt(bits, i)) {
          writeShard.added('samples', time, shard)
          continue
        }
      }
      if (startTimes !== null) writeShard.builder.startTimeMs = startTimes[i]!
      const own = exemplars?.get(refs[i]!)
      if (own === undefined) writeShard.builder.sample(series.form(one), time, bits[i * 2]!, bits[i * 2 + 1]!)
      else {
        writeShard.builder.sampleWith(series.form(one), time, [bits[i * 2]!, bits[i * 2 + 1]!], own)
        exemplars!.delete(refs[i]!)
      }
      writeShard.added('samples', time, shard, own?.length)
    }
    this.#drop('samples', tooOld, 'too_old')
    this.#drop('samples', dropped, 'dropped_series')
    this.#drop('samples', unknown, 'unintentionally_dropped_series')
    this.#unknown += unknown
    return newestMs
  }

  /**
   * Whether a sample that is not newer than the last one of its series is sent with the others. Duplicates and samples outside the
   * out-of-order window are dropped, as in the storage, because a receiver would reject the whole request. Valid samples may be late after
   * a clock was set back, or in a hive after a NATS outage; they are added to `late` and sent in separate requests.
   */
  #takesLate({ batch, verdicts, reader, late }: Taking, entry: number, timeMs: number, newestMs: number): boolean {
    if (timeMs === newestMs) return false
    const { announced } = reader
    const isInWindow = newestMs - timeMs <= batch.outOfOrderWindowMs
    // The storage also accepts a record that newer ones have overtaken, because its writer was suspended, or a clock is or was wrong.
    const isOvertaken = newestMs > Math.min(setBackTo(batch, Math.max(newestMs, this.#rates.newestMs)), batch.appendedMs + setBackMsMax - 1)
    if (!isInWindow && !isOvertaken && !mayFillGap(batch, verdicts, entry)) {
      announced.refuse(entry)
      return false
    }
    if (isInWindow && this.#deps.log.isShared !== true) return true
    if (announced.again === null || announced.again.has(entry)) late.push(entry)
    return false
  }

  /** Sends late samples. Their positions begin at `first`, after those of all other entries of the record. */
  #sendLate(taking: Taking, first: number): void {
    const { shard, offset, batch, reader, filter, late } = taking
    const { refs, times, startTimes, bits, length, histograms } = batch
    for (const entry of late.sort((a, b) => a - b)) {
      const sample = histograms[entry - length]
      const one = reader.announced.refs[sample?.ref ?? refs[entry]!]! - 1
      const timeMs = sample?.timeMs ?? times[entry]!
      const startTimeMs = sample?.startTimeMs ?? startTimes?.[entry] ?? 0
      const isMarker = sample === undefined && isStaleAt(bits, entry)
      const why =
        sample !== undefined ? filter.dropsHistogram(one, sample) : filter.drops(one, isMarker ? 'end' : 'float', timeMs, startTimeMs)
      if (why !== null) {
        if (why !== 'unwanted') this.#drop(sample === undefined ? 'samples' : 'histograms', 1, why)
        continue
      }
      const position = first + entry
      const writeShard = this.#writeShardOf(taking, one, position)
      if (writeShard === null) continue
      writeShard.separate(true)
      this.#at[shard * 2] = offset
      this.#at[shard * 2 + 1] = position + 1
      const { builder } = writeShard
      const form = reader.series.form(one)
      if (sample !== undefined && filter.converts(sample))
        sendAsClassic(builder.labelsOf(form), sample.histogram, floatSender(this.#former, builder, timeMs, startTimeMs))
      else if (isMarker && this.#classic?.has(one) === true)
        this.#classic.end(one, builder.labelsOf(form), floatSender(this.#former, builder, timeMs), true)
      else {
        builder.startTimeMs = startTimeMs
        if (sample === undefined) builder.sample(form, timeMs, bits[entry * 2]!, bits[entry * 2 + 1]!)
        else builder.sampleWith(form, timeMs, sample.histogram, [])
      }
      writeShard.added(sample === undefined ? 'samples' : 'histograms', timeMs, shard)
    }
  }

  #drop(kind: SampleKind, count: number, reason: DropReason): void {
    if (count > 0) this.#deps.metrics.drop({ samples: 0, exemplars: 0, histograms: 0, [kind]: count }, reason)
  }

  /** Sends a histogram. Returns its time, or −Infinity if it is a duplicate, late or of an unknown series. */
  #histogram(taking: Taking, entry: number, position: number): number {
    const { shard, offset, batch, verdicts, reader, filter, exemplars } = taking
    const sample = batch.histograms[entry - batch.length]!
    const { ref, timeMs, startTimeMs, histogram } = sample
    const { series } = reader
    const one = (reader.announced.refs[ref] ?? 0) - 1
    if (one < 0 && !reader.announced.isWide) this.#drop('histograms', 1, 'unintentionally_dropped_series')
    if (one < 0 || verdicts?.[entry] === verdict.duplicate) return -Infinity
    if (timeMs > series.newest[one]!) series.newest[one] = timeMs
    else if (!this.#takesLate(taking, entry, timeMs, series.newest[one]!)) return -Infinity
    const why = filter.dropsHistogram(one, sample)
    if (why !== null && why !== 'unwanted') this.#drop('histograms', 1, why)
    // A histogram that is not wanted still ends the classic series of its predecessors.
    const onlyEnds = why === 'unwanted' && this.#classic?.has(one) === true
    const writeShard = why === null || onlyEnds ? this.#writeShardOf(taking, one, position) : null
    if (writeShard === null) return timeMs
    if (writeShard.isLate) writeShard.separate(false)
    this.#at[shard * 2] = offset
    this.#at[shard * 2 + 1] = position + 1
    const isConverted = filter.converts(sample)
    if (this.#classic !== null && (isConverted || this.#classic.has(one))) {
      const labels = writeShard.builder.labelsOf(series.form(one))
      if (isConverted) this.#classic.send(one, labels, histogram, floatSender(this.#former, writeShard.builder, timeMs, startTimeMs))
      else this.#classic.end(one, labels, floatSender(this.#former, writeShard.builder, timeMs))
    }
    const own = exemplars?.get(ref) ?? []
    if (!onlyEnds) exemplars?.delete(ref)
    const isNative = !isConverted && !onlyEnds
    writeShard.builder.startTimeMs = isNative ? startTimeMs : 0
    if (isNative) writeShard.builder.sampleWith(series.form(one), timeMs, histogram, own)
    writeShard.added(onlyEnds ? 'samples' : 'histograms', timeMs, shard, isNative ? own.length : 0)
    return timeMs
  }

  /** The exemplars of a record by ref; null if there are none to send. */
  #exemplarsOf({ exemplars, appendedMs }: WriteBatch): Map<number, SentExemplar[]> | null {
    if (exemplars.length === 0 || !this.#deps.options.sendExemplars) return null
    this.#deps.metrics.read('exemplars', exemplars.length)
    return exemplarsByRef(exemplars, appendedMs)
  }
}
