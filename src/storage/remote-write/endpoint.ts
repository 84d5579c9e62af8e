// An endpoint serves one entry of `remote_write`. It reads all log shards from its own position, oldest record first,
// and passes the samples to its write shards, which send in parallel. It reads only while they have room, so a receiver
// that is down costs disk space but no memory. A position is a record's offset and the index of an entry (a sample) in
// that record, see entry-order.ts. No write shard gets far ahead of the others, see pace.ts.
//
//   log shards ─▶ oldest record ─▶ series by ref ─▶ write shard (sample-router.ts, sharding.ts) ─▶ requests (write-shard.ts)
//
// A write shard is what Prometheus calls a shard; a log shard is one of the storage. Each write shard has the positions
// `done`, up to which it has sent, and `sending`, at which its request in flight ends (positions.ts).
//
// Records name series by numbers (refs), whose labels an earlier record has announced. Reading therefore starts at a
// base, which is a checkpoint of these labels. A record's decisions say which of its samples the storage has accepted.
// Only these samples are sent.
import { messageOf } from '../../core/base/errors.ts'
import { largest, smallest } from '../../core/base/extremes.ts'
import type { Numbers } from '../../core/base/metrics.ts'
import { decodeLabels, hashBytes } from '../../core/model/label-bytes.ts'
import { taggedState, untagged } from '../../core/model/senders/replica-tag.ts'
import type { WriteBatch } from '../../../protocols/bus/batch-parts.ts'
import { BatchColumns, decodeWriteBatch, wasSpooled } from '../../../protocols/bus/write-batch.ts'
import { WriteRequestV1, WriteRequestV2, type WriteRequestBuilder } from '../../../protocols/remote/write-request.ts'
import { sameValue } from '../../core/base/secret.ts'
import { AnnouncedSeries } from '../shards/shared/announced.ts'
import { allStored } from '../shards/shared/decisions.ts'
import type { EndpointDependencies } from './endpoint-dependencies.ts'
import { WriteShard } from './write-shard.ts'
import {
  entryIn,
  later,
  lowestOffset,
  moveToRecord,
  newPositions,
  offsetIn,
  type EndpointPositions,
  type Mark,
  type Positions,
} from './positions.ts'
import { desiredWriteShards, WriteShardRates, ratesEveryMs } from './write-shard-count.ts'
import { LogMerge, type DecidedRecord } from './log-merge.ts'
import { Pace } from './pace.ts'
import { afterReadingTo, afterRepeating, initialReading, type Reading } from './reading.ts'
import { SampleRouter, type RoutedRecord } from './sample-router.ts'
import { SentSeries } from './sent-series.ts'
import { groupOf, largeGroups, noGroup, type Sharding } from './sharding.ts'
import { StatelessSeries } from './stateless.ts'
import { assumedDecisions } from './unknown-decisions.ts'
import { Wake } from './wake.ts'

/** The poll interval at the end of the log, unless the log sets its own. */
const pollMs = 200
const logRetryMs = 5_000
/** The endpoint yields to the event loop after this many samples. */
const samplesPerSlice = 4_000
/** The fixed cost of handling a record, counted in samples. */
const recordCostInSamples = 50

/** All readers of a thread share these columns, because each handles a record synchronously. */
const columns = new BatchColumns()

export class Endpoint {
  readonly #deps: EndpointDependencies
  #series = new SentSeries()
  #announcedByShard: readonly AnnouncedSeries[] = []
  #merge: LogMerge
  /** How far the log has been read. */
  readonly #readPositions: Positions
  #writeShards: WriteShard[] = []
  /**
   * After a start, the endpoint is first `repeating` the requests that were in flight, then `skipping` what the
   * receiver has acknowledged, and finally `following` the log.
   */
  #reading: Reading
  readonly #wake: Wake
  /** Only encodes labels, and builds no requests. */
  readonly #labelEncoder: WriteRequestBuilder
  readonly #rates = new WriteShardRates()
  readonly #router: SampleRouter
  readonly #pace: Pace
  /** With `mode: stateless`, drops the samples whose metadata is incomplete. Otherwise null. */
  readonly #stateless: StatelessSeries | null
  /** The number of write shards changes to this as soon as none of them has pending samples. */
  #wantedWriteShards: number
  /** Assigns the series to the write shards. It changes to the wanted one at the same moments as their number. */
  #sharding: Sharding | undefined
  #wantedSharding: Sharding | undefined
  #isStopping = false
  #samplesInSlice = 0
  /** The time at which the record that was read last had been written to the log. */
  #appendedMs = 0
  readonly ended: Promise<void>

  constructor(deps: EndpointDependencies) {
    this.#deps = deps
    const { positions, shards, options, clock, logger, metrics, otherShards, isHeld, onSend } = deps
    const { minShards, maxShards, capacity, maxSamplesPerSend, batchSendDeadlineMs } = options.queue
    this.#wake = new Wake(clock)
    const needsStartTimes = options.mode === 'stateless-st'
    this.#stateless = options.mode === 'none' ? null : new StatelessSeries(needsStartTimes, deps.metadata?.get)
    this.#labelEncoder = this.#newBuilder()
    this.#readPositions = newPositions(shards)
    this.#router = new SampleRouter({
      ...deps,
      readPositions: this.#readPositions,
      labelEncoder: this.#labelEncoder,
      rates: this.#rates,
      stateless: this.#stateless,
    })

    const pendingMarks = (): (Mark | undefined)[] => this.#writeShards.map((writeShard) => writeShard.oldestMark)
    const paceDeps = { clock, logger, batchSendDeadlineMs, pendingMarks, otherShards, isHeld, publish: onSend }
    this.#pace = new Pace(paceDeps, positions)
    this.#reading = initialReading(positions)
    this.#merge = this.#openLog(positions.done)

    // Stored positions fit only the number of write shards that made them, because that number assigns the series
    const storedWriteShards = positions.done.length
    const keepsStoredNumber = storedWriteShards > 1 || this.#reading.state === 'repeating'
    this.#wantedWriteShards = keepsStoredNumber ? storedWriteShards : Math.max(1, minShards)
    this.#wantedSharding = keepsStoredNumber ? positions.sharding : this.#planSharding()

    const { families } = metrics
    this.#setShardGauge(families.shardsMin, minShards)
    this.#setShardGauge(families.shardsMax, maxShards)
    metrics.series(families.capacity).set(capacity)
    metrics.series(families.samplesPerSend).set(maxSamplesPerSend)
    this.#setShardGauge(families.shardsDesired, this.#wantedWriteShards)

    this.#startWriteShards(positions.done)
    this.ended = this.#run()
  }

  /**
   * Sets this endpoint's part of a gauge of write shards. An endpoint without log shards sends no samples and is not
   * counted.
   */
  #setShardGauge(metric: Numbers, value: number): void {
    if (this.#deps.shards > 0) this.#deps.metrics.setShare(metric, value)
  }

  /**
   * Starts reading after the bases, which are checkpoints of the series refs. Records before the position of the
   * slowest write shard only update the series, and are not sent.
   */
  #openLog(done: readonly Positions[]): LogMerge {
    const { shards, bases, log } = this.#deps
    for (let shard = 0; shard < shards; shard++) moveToRecord(this.#readPositions, shard, lowestOffset(done, shard))
    this.#reading = afterReadingTo(this.#reading, this.#readPositions)

    const sentSeries = new SentSeries(log.isShared)
    this.#series = sentSeries
    const seriesTable = {
      add: this.#addSeries,
      remove: (series: number) => {
        this.#router.forget(series)
        sentSeries.remove(series, this.#appendedMs)
      },
    }
    // Which hashes of series belong to a hive's shard. The defaults include all hashes
    const placement = { shard: log.shardShown ?? 0, modulus: log.modulus ?? 1 }
    this.#announcedByShard = Array.from(
      { length: shards },
      () => new AnnouncedSeries(seriesTable, log.isShared, placement),
    )

    const firstOffsets = bases.map(({ offset }) => offset + 1)
    return new LogMerge(this.#deps, firstOffsets, (shard, lostRecords, nextOffset) => {
      this.#deps.metrics.families.countDroppedBacklog('lost')
      // If no record follows, the lost ones would otherwise count as unsent forever
      if (nextOffset > offsetIn(this.#readPositions, shard)) this.#advancePast(shard, nextOffset - 1)
      // As in the storage, refs survive the loss of one record. After a longer gap, a ref may have been reused for
      // another series.
      if (lostRecords > 1) this.#announcedByShard[shard]!.clear()
    })
  }

  /** The positions from which to continue after a restart. The receiver has not acknowledged the samples after them. */
  positions(): EndpointPositions {
    const reading = this.#reading
    const common = { sharding: this.#sharding, unsent: this.#pace.unsent, sentMs: this.#pace.sentMs }
    if (reading.state === 'repeating') return { ...reading.positions, ...common }

    const readPositions = this.#readPositions.slice()
    if (reading.state === 'following' && !this.#hasPending())
      return { done: [readPositions], sending: [readPositions], ...common }

    const done = this.#writeShards.map((writeShard, i) => {
      const positions = writeShard.pendingCount === 0 ? readPositions : writeShard.positions
      if (reading.state === 'following') return positions
      // Samples that were acknowledged before the restart are not sent again. A single row applies to all write shards
      const doneBeforeRestart = reading.done[i] ?? reading.done[0]!
      return later(positions, doneBeforeRestart)
    })
    const sending = this.#writeShards.map((writeShard, i) => writeShard.sendingTo ?? done[i]!)
    return { done, sending, ...common }
  }

  /** The first record of a log shard that is still needed. */
  neededFrom(shard: number): number {
    const reading = this.#reading
    if (reading.state === 'repeating') return lowestOffset(reading.positions.done, shard)

    const busyWriteShards = this.#writeShards.filter((writeShard) => writeShard.pendingCount > 0)
    const oldestPending = smallest(busyWriteShards.map(({ positions }) => offsetIn(positions, shard)))
    return Math.min(offsetIn(this.#readPositions, shard), oldestPending)
  }

  /** Whether a write shard has samples that it has yet to send. */
  #hasPending(): boolean {
    return this.#writeShards.some((writeShard) => writeShard.pendingCount > 0)
  }

  /**
   * Flushes the samples that were read, and stops. If a request fails or the deadline passes, the rest remains in the
   * log.
   */
  async stop(deadlineMs: number): Promise<void> {
    this.#isStopping = true
    this.#wake.now()
    const timer = this.#deps.clock.after(deadlineMs, () => {
      for (const writeShard of this.#writeShards) writeShard.abort()
    })
    await this.ended
    await this.#endWriteShards()
    timer.cancel()
    for (const writeShard of this.#writeShards) writeShard.clearPendingGauges()
  }

  #newBuilder(): WriteRequestBuilder {
    return this.#deps.options.protobufMessage === 'io.prometheus.write.v2.Request'
      ? new WriteRequestV2(this.#deps.metadata?.get, this.#deps.typeAndUnitLabels)
      : new WriteRequestV1()
  }

  /** Registers a series that the log announces with the labels in `bytes[from, to)`. Returns its number. */
  readonly #addSeries = (bytes: Uint8Array, from: number, to: number): number => {
    // The labels of a series from an HA pair follow a tag that names its server
    const labelsStart = untagged(bytes, from, to)
    const isFromPair = labelsStart > from

    const labels = this.#deps.relabel(decodeLabels(bytes.subarray(labelsStart, to)))
    const encodedLabels = labels === null || labels.length === 0 ? null : this.#labelEncoder.form(labels)
    const { shardByLabels } = this.#deps.options.queue
    const group = labels === null || shardByLabels.length === 0 ? noGroup : groupOf(labels, shardByLabels)
    const series = this.#series.add(encodedLabels, hashBytes(bytes, labelsStart, to), isFromPair, group)
    if (isFromPair) this.#series.pairRows.adopt(series, taggedState(bytes, from))
    if (labels !== null) this.#stateless?.add(series, labels)
    return series
  }

  /** @param rows the positions of each write shard, or a single row for all. */
  #startWriteShards(rows: readonly Positions[]): void {
    const { options, client, clock, logger, metrics, userAgent, retriesDenied, onSend, log } = this.#deps
    const onRoom = (): void => {
      this.#wake.now()
      for (const writeShard of this.#writeShards) writeShard.checkPace()
    }
    const deps = {
      options,
      newBuilder: () => this.#newBuilder(),
      client,
      clock,
      logger,
      metrics,
      userAgent,
      retriesDenied,
      readPositions: this.#readPositions,
      pace: this.#pace,
      onRoom,
      onSend,
      log,
    }

    const isRepeating = this.#reading.state === 'repeating'
    this.#sharding = this.#wantedSharding
    this.#writeShards = Array.from({ length: this.#wantedWriteShards }, (_, i) => {
      const positions = rows[i] ?? rows[0]!
      return new WriteShard(deps, positions.slice(), isRepeating)
    })
    this.#setShardGauge(metrics.families.shards, this.#writeShards.length)
  }

  async #endWriteShards(): Promise<void> {
    for (const writeShard of this.#writeShards) writeShard.stop()
    await Promise.all(this.#writeShards.map((writeShard) => writeShard.ended))
  }

  async #run(): Promise<void> {
    if (this.#reading.state === 'repeating') await this.#repeatRequests(this.#reading.positions)
    if (!this.#isStopping) await this.#followLog()
  }

  /** Rebuilds and resends the requests that were in flight when the program stopped (see reading.ts). */
  async #repeatRequests({ sending }: EndpointPositions): Promise<void> {
    this.#merge.lastWantedOffsets = this.#deps.bases.map((_, shard) =>
      largest(sending.map((requestEnd) => lastRecordBefore(requestEnd, shard))),
    )
    await this.#readBases()

    const { log, clock } = this.#deps
    while (!this.#isStopping) {
      const record = await this.#nextRecord()
      if (record === null) {
        // In a hive, the remaining records may arrive once NATS is available again.
        const isComplete = log.isShared === true ? this.#merge.hasReadAllWanted : !this.#merge.isWaiting
        if (isComplete) break
        await this.#wake.wait(log.pollMs ?? pollMs)
        continue
      }
      await this.#handleRecord(record)
      if (this.#samplesInSlice < samplesPerSlice) continue
      this.#samplesInSlice = 0
      await clock.sleep(0)
    }
    // A partly rebuilt request would differ from the original, so it is not sent.
    if (this.#isStopping) return

    for (const writeShard of this.#writeShards) writeShard.flush()
    while (!this.#isStopping && this.#hasPending()) await this.#wake.wait(Infinity)
    if (this.#hasPending()) return

    await this.#endWriteShards()
    this.#reading = afterRepeating(this.#reading)
    this.#merge = this.#openLog(sending)
    this.#startWriteShards(sending)
  }

  /** Returns null at the end of the log, or when the endpoint ends. */
  async #nextRecord(): ReturnType<LogMerge['next']> {
    while (!this.#isStopping) {
      try {
        return await this.#merge.next()
      } catch (thrown) {
        this.#deps.logger.error({ err: messageOf(thrown) }, 'Error reading the log: it is tried again')
        await this.#wake.wait(logRetryMs)
      }
    }
    return null
  }

  /** Loads the series of the bases. A base has, for each writer of the log, records that announce its series. */
  async #readBases(): Promise<void> {
    const { clock } = this.#deps
    for (const [shard, { publishers }] of this.#deps.bases.entries()) {
      const announced = this.#announcedByShard[shard]!
      for (const { publisher, sequence, records } of publishers) {
        if (!announced.acceptRecord(publisher, sequence)) continue
        for (const record of records) {
          if (this.#isStopping) return
          announced.followSplit(record)
          const batch = decodeWriteBatch(record, columns)
          announced.announce(batch)
          announced.updateNewestTimes(batch, allStored, this.#series.newestMs)
          await clock.sleep(0)
        }
      }
    }
  }

  async #followLog(): Promise<void> {
    const { clock, logger, metrics } = this.#deps
    await this.#readBases()
    let ratesUpdatedMs = clock.monotonicMs()
    while (!this.#isStopping) {
      try {
        if (clock.monotonicMs() - ratesUpdatedMs >= ratesEveryMs) {
          this.#updateWantedWriteShards(clock.monotonicMs() - ratesUpdatedMs)
          ratesUpdatedMs = clock.monotonicMs()
        }

        if (this.#isResizeWanted() && !this.#hasPending()) {
          await this.#endWriteShards()
          this.#startWriteShards([this.#readPositions])
        }
        if (this.#writeShards.some((writeShard) => writeShard.isFull) || this.#isResizeWanted()) {
          metrics.series(metrics.families.enqueueRetries).inc()
          await this.#wake.wait(pollMs)
          continue
        }

        const record = await this.#nextRecord()
        if (record === null) {
          if (this.#merge.isAtEnd) this.#pace.reachedEnd()
          await this.#wake.wait(this.#deps.log.pollMs ?? pollMs)
          continue
        }
        await this.#handleRecord(record)
        if (this.#samplesInSlice < samplesPerSlice) continue
        this.#samplesInSlice = 0
        await clock.sleep(0)
      } catch (thrown) {
        logger.error({ err: messageOf(thrown) }, 'Error reading the log: it is tried again')
        await this.#wake.wait(logRetryMs)
      }
    }
  }

  #isResizeWanted(): boolean {
    return this.#writeShards.length !== this.#wantedWriteShards || this.#sharding !== this.#wantedSharding
  }

  async #handleRecord({ shard, record, decisions: reportedDecisions }: DecidedRecord): Promise<void> {
    const { offset, publisher, sequence, bytes, isRebuilt = false } = record
    const announced = this.#announcedByShard[shard]!
    this.#samplesInSlice += recordCostInSamples
    // Earlier records were sent before, and are read only for their series
    const isNew = offset >= offsetIn(this.#readPositions, shard)

    announced.followSplit(bytes)
    const isDuplicate = !announced.acceptRecord(publisher, sequence)
    if (isDuplicate) {
      if (isNew) this.#advancePast(shard, offset)
      return
    }

    let batch: WriteBatch
    try {
      batch = decodeWriteBatch(bytes, columns)
      this.#appendedMs = batch.appendedMs
      announced.announce(batch)
      this.#deps.metrics.countRecord(batch)
    } catch (thrown) {
      this.#deps.metrics.countUnreadableRecord()
      this.#deps.logger.error(
        { shard: this.#displayedShard(shard), offset, err: messageOf(thrown) },
        'a record of the log cannot be read and is not sent',
      )
      if (isNew) this.#advancePast(shard, offset)
      return
    }

    if (isNew && this.#stateless !== null) {
      await this.#awaitMetadata(this.#stateless, announced, bytes)
      if (this.#isStopping) return
      // Other readers may have used the columns meanwhile.
      batch = decodeWriteBatch(bytes, columns)
    }

    const areDecisionsUnknown = reportedDecisions === 'unknown'
    const decisions = areDecisionsUnknown
      ? assumedDecisions(batch, wasSpooled(bytes), announced, this.#series.pairRows)
      : reportedDecisions
    if (isNew) {
      this.#route({ shard, offset, batch, decisions, isUnchecked: areDecisionsUnknown || isRebuilt })
    } else if (!isRebuilt) {
      // A record that was rebuilt from the storage is left out, because it may hold unsent samples. These would count
      // as late when they are read from the log.
      announced.updateNewestTimes(batch, decisions, this.#series.newestMs)
    }

    announced.release(batch)
    if (isNew) this.#advancePast(shard, offset)
  }

  /**
   * Waits until the cache of metadata is newer than the record, because a new series' type may have been reported only
   * then. After a restart, also waits for the first scrapes if types are missing.
   */
  async #awaitMetadata(stateless: StatelessSeries, { refs }: AnnouncedSeries, bytes: Uint8Array): Promise<void> {
    const { metadata } = this.#deps
    await metadata?.refreshIfOlderThan(this.#appendedMs)

    const lacksMetadata = (): boolean =>
      stateless.lacksMetadata(decodeWriteBatch(bytes, columns), refs, (series) => this.#series.isSent(series))
    const farFutureMs = Infinity
    while (!this.#isStopping && metadata?.mayStillArrive(this.#appendedMs) === true && lacksMetadata())
      await metadata.refreshIfOlderThan(farFutureMs)
  }

  /** The shard's number for log messages. */
  #displayedShard(shard: number): number {
    return this.#deps.log.shardShown ?? shard
  }

  #advancePast(shard: number, offset: number): void {
    moveToRecord(this.#readPositions, shard, offset + 1)
    if (this.#reading.state === 'skipping') this.#reading = afterReadingTo(this.#reading, this.#readPositions)
  }

  #route(record: RoutedRecord): void {
    const { shard, batch, decisions } = record
    // While requests are repeated, only their first record sets the pace, because the reader afterwards returns to the
    // position of the slowest write shard.
    if (this.#reading.state !== 'repeating' || this.#pace.unsent === undefined) {
      this.#pace.noteRecord(batch, decisions)
      for (const writeShard of this.#writeShards) writeShard.limitSpan()
    }
    const reader = {
      series: this.#series,
      announced: this.#announcedByShard[shard]!,
      reading: this.#reading,
      writeShards: this.#writeShards,
      sharding: this.#sharding,
    }
    this.#router.route(record, reader)
    this.#samplesInSlice += batch.length
  }

  #updateWantedWriteShards(tookMs: number): void {
    const { metrics, options } = this.#deps
    const behindMs = this.#behindMs()
    const desired = this.#rates.updateDesiredShards(metrics, tookMs, this.#writeShards.length, behindMs)
    this.#setShardGauge(metrics.families.shardsDesired, desired)

    // More write shards would not help while requests fail. After a restart, the number must match the stored positions
    // at first.
    if (this.#reading.state !== 'following' || this.#writeShards.some((writeShard) => writeShard.isFailing)) return
    this.#wantedWriteShards = desiredWriteShards(desired, this.#writeShards.length, behindMs, options.queue)
    this.#wantedSharding = this.#planSharding()
  }

  /** The sharding for the wanted number of write shards. It is the present object if nothing has to change. */
  #planSharding(): Sharding | undefined {
    const { shardingSettings: settings, options } = this.#deps
    if (settings === null) return undefined
    const spread = largeGroups(this.#series.groupSizes, this.#wantedWriteShards, options.queue.maxSamplesPerSend)
    const planned = { settings, spread }
    return sameValue(planned, this.#sharding) ? this.#sharding : planned
  }

  /** How far the newest sent sample is behind the newest one in the log; 0 until a sample has been sent. */
  #behindMs(): number {
    const { metrics, clock } = this.#deps
    if (metrics.highestSentMs === 0) return 0
    const newestInLogMs = this.#merge.isBehind ? clock.nowMs() : this.#rates.newestMs
    return newestInLogMs - metrics.highestSentMs
  }
}

/** The offset of a log shard's last record that has entries before the position. */
function lastRecordBefore(positions: Positions, shard: number): number {
  const offset = offsetIn(positions, shard)
  return entryIn(positions, shard) === 0 ? offset - 1 : offset
}
