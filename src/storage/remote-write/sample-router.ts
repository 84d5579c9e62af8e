// Passes the stored samples of a decoded record to the write shards of an endpoint (endpoint.ts), by the hash of their
// labels. It drops those that the endpoint's settings exclude, keeps late ones apart, and converts histograms to
// classic series if the receiver needs that.
//
// The entries of a record are its floats, followed by its histograms. The record's `decisions` say which entries the
// storage has stored in order, stored as late ones, or dropped.
import { isStaleAt } from '../../core/model/staleness.ts'
import type { WriteBatch } from '../../../protocols/bus/batch-parts.ts'
import type { WriteRequestBuilder } from '../../../protocols/remote/write-request.ts'
import type { AnnouncedSeries } from '../shards/shared/announced.ts'
import { ClassicSeries, floatSender, noStartTime, sendAsClassic } from './classic-series.ts'
import type { EndpointDependencies } from './endpoint-dependencies.ts'
import { mixedOrder } from './entry-order.ts'
import { firstMixedIndex } from './older-positions.ts'
import { shardKey, type Sharding } from './sharding.ts'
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
    readPositions: Positions
    /** Encodes the labels of classic series. */
    labelEncoder: WriteRequestBuilder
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
  sharding: Sharding | undefined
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

/** A record that is being routed. */
type OpenRecord = RoutedRecord &
  Readonly<{
    reader: ReaderState
    filter: SampleFilter
    /** The receiver may refuse samples from before this time, although they are in order. */
    doubtfulMs: number
    exemplars: RecordExemplars | null
  }>

export class SampleRouter {
  readonly #deps: SampleRouterDependencies
  readonly #readPositions: Positions
  readonly #labelEncoder: WriteRequestBuilder
  readonly #rates: WriteShardRates
  readonly #stateless: StatelessSeries | null
  /** Null if native histograms with custom buckets are not converted to classic ones. */
  readonly #classic: ClassicSeries | null
  /** The number of floats whose refs were not announced. */
  #unknownRefCount = 0

  constructor(deps: SampleRouterDependencies) {
    this.#deps = deps
    this.#readPositions = deps.readPositions
    this.#labelEncoder = deps.labelEncoder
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
    const { length: floatCount, histograms } = batch
    const exemplars = this.#readExemplars(batch, decisions)
    const filter = new SampleFilter(options, reader.series, this.#stateless, clock.nowMs())
    // A storage shard without newer samples accepts old ones. The receiver may refuse them, because it has the newer
    // samples of the other shards.
    const doubtfulMs = isUnchecked ? Infinity : batch.appendedMs - receiverBoundMs
    const record: OpenRecord = { shard, offset, batch, decisions, isUnchecked, reader, filter, doubtfulMs, exemplars }
    const takesHistograms = histograms.length > 0 && (options.sendNativeHistograms || this.#classic !== null)
    const hadUnknownRefs = this.#unknownRefCount > 0

    const newestMs = this.#routeEntries(record, takesHistograms)

    this.#rates.readCount += takesHistograms ? floatCount + histograms.length : floatCount
    metrics.countRead('samples', floatCount)
    if (takesHistograms) metrics.countRead('histograms', histograms.length)
    if (this.#unknownRefCount > 0 && !hadUnknownRefs)
      this.#deps.logger.error(
        { shard: this.#deps.log.shardShown ?? shard, offset, samples: this.#unknownRefCount },
        'samples are not sent whose series were announced in records that are lost',
      )
    // The remaining exemplars belong to samples that are not sent.
    if (exemplars !== null)
      for (const { unsent } of exemplars.values()) this.#countDropped('exemplars', unsent.length, 'dropped_series')
    if (newestMs > this.#rates.newestMs) this.#setNewestRead(newestMs)
  }

  /** Passes the entries to the write shards. Returns the time of the newest one. */
  #routeEntries(record: OpenRecord, takesHistograms: boolean): number {
    const { batch, reader } = record
    const floatCount = batch.length
    const entryCount = floatCount + batch.histograms.length
    // The order does not depend on the options, because positions outlast a change of them.
    const order = mixedOrder(batch, reader.announced, reader.series)

    // The usual order: all floats, and then the histograms. The position of an entry is its number
    if (order === null) {
      const firstEntry = 0
      let newestMs = this.#routeFloats(record, firstEntry, floatCount, firstEntry)
      if (!takesHistograms) return newestMs
      for (let entry = floatCount; entry < entryCount; entry++)
        newestMs = Math.max(newestMs, this.#routeHistogram(record, entry, entry))
      return newestMs
    }

    const firstPosition = firstMixedIndex(entryCount)
    let newestMs = -Infinity
    for (let i = 0; i < entryCount; i++) {
      const entry = order[i] ?? i
      const position = firstPosition + i
      if (entry < floatCount) newestMs = Math.max(newestMs, this.#routeFloats(record, entry, entry + 1, position))
      else if (takesHistograms) newestMs = Math.max(newestMs, this.#routeHistogram(record, entry, position))
    }
    return newestMs
  }

  #setNewestRead(newestMs: number): void {
    const { metrics } = this.#deps
    this.#rates.newestMs = newestMs

    const newestSeconds = newestMs / 1000
    const endpointGauge = metrics.series(metrics.families.highestRead)
    const globalGauge = metrics.families.highest
    if (newestSeconds > endpointGauge.value) endpointGauge.set(newestSeconds)
    if (newestSeconds > globalGauge.value) globalGauge.set(newestSeconds)
  }

  /** The write shard for an entry; null if the entry is not sent now. */
  #writeShardFor({ shard, offset, reader }: OpenRecord, series: number, entry: number): WriteShard | null {
    const key = shardKey(reader.sharding, reader.series.groups[series]!, reader.series.hashes[series]!)
    const index = key % reader.writeShards.length
    if (reader.reading.state !== 'following' && !isToSend(reader.reading, index, shard, offset, entry)) return null
    return reader.writeShards[index]!
  }

  /** Sends the floats [from, to), the first of which has `position`. Returns the time of the newest one. */
  #routeFloats(record: OpenRecord, from: number, to: number, position: number): number {
    const { shard, offset, batch, reader, filter, doubtfulMs, exemplars } = record
    const { refs, times, startTimes, bits } = batch
    const { refs: seriesByRef, isBeforeSplit } = reader.announced
    const { series: sentSeries } = reader
    const { oldestMs } = filter
    const readPositions = this.#readPositions
    let newestMs = -Infinity
    let tooOldCount = 0
    let relabeledAwayCount = 0
    let unknownRefCount = 0

    for (let i = from; i < to; i++, position++) {
      const ref = refs[i]!
      const series = (seriesByRef[ref] ?? 0) - 1
      if (series < 0) {
        // A record from before a split also has series of the other shard, which are not lost
        if (!isBeforeSplit) unknownRefCount++
        continue
      }

      const timeMs = times[i]!
      const timing = this.#classify(record, i, series, timeMs)
      if (timing === null) continue
      if (timeMs > newestMs) newestMs = timeMs
      if (timeMs < oldestMs) {
        tooOldCount++
        continue
      }
      if (!sentSeries.isSent(series)) {
        relabeledAwayCount++
        continue
      }
      if (this.#stateless !== null) {
        const kind = isStaleAt(bits, i) ? 'end' : 'float'
        const dropReason = this.#stateless.dropReason(series, kind, startTimes?.[i] ?? noStartTime)
        if (dropReason !== null) {
          this.#countDropped('samples', 1, dropReason)
          continue
        }
      }

      const writeShard = this.#writeShardFor(record, series, position)
      if (writeShard === null) continue
      const isLate = timing === 'late'
      const isDoubtful = timeMs < doubtfulMs
      const builder = writeShard.select(timing, timeMs, isDoubtful)
      readPositions[shard * 2] = offset
      readPositions[shard * 2 + 1] = position + 1

      // A float ends the classic series of a converted histogram: it is a staleness marker, or the series has changed
      // its type.
      if (this.#classic !== null && this.#classic.has(series)) {
        const isMarker = isStaleAt(bits, i)
        if (isMarker || !isLate) {
          const labels = builder.labelsOf(sentSeries.encodedLabels(series))
          this.#classic.end(series, labels, floatSender(this.#labelEncoder, builder, timeMs), isLate)
        }
        if (isMarker) {
          writeShard.noteAdded('samples', timeMs, shard)
          continue
        }
      }

      if (startTimes !== null) builder.startTimeMs = startTimes[i]!
      const lowBits = bits[i * 2]!
      const highBits = bits[i * 2 + 1]!
      const sampleExemplars = takeExemplars(exemplars, ref, timeMs)
      const encodedLabels = sentSeries.encodedLabels(series)
      if (sampleExemplars === undefined) builder.sample(encodedLabels, timeMs, lowBits, highBits)
      else builder.sampleWith(encodedLabels, timeMs, [lowBits, highBits], sampleExemplars)
      writeShard.noteAdded('samples', timeMs, shard, sampleExemplars?.length)
    }

    this.#countDropped('samples', tooOldCount, 'too_old')
    this.#countDropped('samples', relabeledAwayCount, 'dropped_series')
    this.#countDropped('samples', unknownRefCount, 'unintentionally_dropped_series')
    this.#unknownRefCount += unknownRefCount
    return newestMs
  }

  /**
   * Returns which of a write shard's requests gets a sample: `inOrder`, `late` (older than another sample of its
   * series), or `old` (far behind other series). Null if the sample was not stored, or is a repetition. Also updates
   * the series' newest time.
   *
   * A sample that is in order in the storage is still late for the receiver if newer ones were sent before: from a
   * clock that was far ahead, or from the rebuilt records of a lost log.
   */
  #classify(
    { decisions, isUnchecked, doubtfulMs, reader }: OpenRecord,
    entry: number,
    series: number,
    timeMs: number,
  ): Timing | null {
    const entryDecision = decisions === null ? decision.stored : decisions[entry]!
    if (entryDecision === decision.dropped) return null

    const { newestMs } = reader.series
    if (timeMs <= newestMs[series]!) {
      const isRepeated = isUnchecked && timeMs === newestMs[series]
      return isRepeated ? null : 'late'
    }

    newestMs[series] = timeMs
    if (entryDecision === decision.stored) return 'inOrder'
    return timeMs < doubtfulMs ? 'old' : 'late'
  }

  #countDropped(kind: SampleKind, count: number, reason: DropReason): void {
    if (count > 0) this.#deps.metrics.countDropped({ samples: 0, exemplars: 0, histograms: 0, [kind]: count }, reason)
  }

  /** Sends a histogram. Returns its time, or −Infinity if it was not stored, or is of an unknown series. */
  #routeHistogram(record: OpenRecord, entry: number, position: number): number {
    const { shard, offset, batch, reader, filter, doubtfulMs, exemplars } = record
    const sample = batch.histograms[entry - batch.length]!
    const { ref, timeMs, startTimeMs, histogram } = sample
    const { series: sentSeries, announced } = reader
    const series = (announced.refs[ref] ?? 0) - 1
    if (series < 0) {
      if (!announced.isBeforeSplit) this.#countDropped('histograms', 1, 'unintentionally_dropped_series')
      return -Infinity
    }

    const timing = this.#classify(record, entry, series, timeMs)
    if (timing === null) return -Infinity
    const isLate = timing === 'late'
    const endsClassicSeries = !isLate && this.#classic?.has(series) === true

    const dropReason = filter.histogramDropReason(series, sample)
    if (dropReason !== null && dropReason !== 'unwanted') this.#countDropped('histograms', 1, dropReason)
    // A histogram that is not wanted still ends the classic series of its predecessors.
    const sendsOnlyMarkers = dropReason === 'unwanted' && endsClassicSeries
    if (dropReason !== null && !sendsOnlyMarkers) return timeMs

    const writeShard = this.#writeShardFor(record, series, position)
    if (writeShard === null) return timeMs
    const isDoubtful = timeMs < doubtfulMs
    const builder = writeShard.select(timing, timeMs, isDoubtful)
    this.#readPositions[shard * 2] = offset
    this.#readPositions[shard * 2 + 1] = position + 1

    const isConverted = filter.convertsToClassic(sample)
    if (this.#classic !== null && (isConverted || endsClassicSeries)) {
      const labels = builder.labelsOf(sentSeries.encodedLabels(series))
      const send = floatSender(this.#labelEncoder, builder, timeMs, isConverted ? startTimeMs : noStartTime)
      if (!isConverted) this.#classic.end(series, labels, send)
      else if (isLate) sendAsClassic(labels, histogram, send)
      else this.#classic.send(series, labels, histogram, send)
    }

    const sampleExemplars = sendsOnlyMarkers ? [] : (takeExemplars(exemplars, ref, timeMs) ?? [])
    if (isConverted || sendsOnlyMarkers) {
      builder.startTimeMs = noStartTime
      writeShard.noteAdded(sendsOnlyMarkers ? 'samples' : 'histograms', timeMs, shard)
    } else {
      builder.startTimeMs = startTimeMs
      builder.sampleWith(sentSeries.encodedLabels(series), timeMs, histogram, sampleExemplars)
      writeShard.noteAdded('histograms', timeMs, shard, sampleExemplars.length)
    }
    return timeMs
  }

  /** The exemplars of a record by ref; null if there are none to send. */
  #readExemplars(batch: WriteBatch, decisions: Uint8Array | null): RecordExemplars | null {
    const { exemplars } = batch
    if (exemplars.length === 0 || !this.#deps.options.sendExemplars) return null
    this.#deps.metrics.countRead('exemplars', exemplars.length)
    return exemplarsByRef(batch, decisions)
  }
}
