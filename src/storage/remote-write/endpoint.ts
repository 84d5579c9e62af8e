// An endpoint serves one entry of `remote_write`. It reads all log shards from its own position, oldest record first,
// and passes the samples to its write shards, which send in parallel. It reads only while they have room, so a receiver
// that is down costs disk space but no memory. A position is a record's offset and the index of an entry (a sample) in
// that record, see entry-order.ts. No write shard gets far ahead of the others, see pace.ts.
//
//   log shards ─▶ oldest record ─▶ series by ref ─▶ write shard by hash of the labels (sample-router.ts) ─▶ requests (write-shard.ts)
//
// A write shard is what Prometheus calls a shard; a log shard is one of the storage. A row of positions has two numbers
// for each log shard: the offset at `shard * 2`, and the entry after it. Each write shard has a row `done`, up to which
// it has sent, and a row `sending`, at which its request in flight ends.
//
// Records name series by numbers (refs), whose labels an earlier record has announced. A record's decisions say which
// of its samples the storage has accepted. Only these are sent.
import { messageOf } from '../../core/base/errors.ts'
import { largest, smallest } from '../../core/base/extremes.ts'
import type { Numbers } from '../../core/base/metrics.ts'
import { decodeLabels, hashBytes } from '../../core/model/label-bytes.ts'
import { taggedState, untagged } from '../../core/model/senders/replica-tag.ts'
import type { WriteBatch } from '../../../protocols/bus/batch-parts.ts'
import { BatchColumns, decodeWriteBatch, wasSpooled } from '../../../protocols/bus/write-batch.ts'
import { WriteRequestV1, WriteRequestV2, type WriteRequestBuilder } from '../../../protocols/remote/write-request.ts'
import { AnnouncedSeries } from '../shards/shared/announced.ts'
import type { EndpointDependencies } from './endpoint-dependencies.ts'
import { WriteShard } from './write-shard.ts'
import { later, type EndpointPositions, type Mark, type Positions } from './positions.ts'
import { desiredWriteShards, WriteShardRates, ratesEveryMs } from './write-shard-count.ts'
import { LogMerge, type DecidedRecord } from './log-merge.ts'
import { Pace } from './pace.ts'
import { begun, readTo, repeated, type Reading } from './reading.ts'
import { SampleRouter, type RoutedRecord } from './sample-router.ts'
import { SentSeries } from './sent-series.ts'
import { StatelessSeries } from './stateless.ts'
import { assumedDecisions } from './unknown-decisions.ts'
import { Wake } from './wake.ts'

/** The poll interval at the end of the log, unless the log sets its own. */
const pollMs = 200
const logRetryMs = 5_000
/** The endpoint yields to the event loop after this many samples. */
const samplesPerSlice = 4_000

/** All readers of a thread share these columns, because each handles a record synchronously. */
const columns = new BatchColumns()

export class Endpoint {
  readonly #deps: EndpointDependencies
  #series = new SentSeries()
  #announced: readonly AnnouncedSeries[] = []
  #merge: LogMerge
  /** The reader's position. */
  readonly #at: Positions
  #writeShards: WriteShard[] = []
  /**
   * After a start, the endpoint is first `repeating` the requests that were in flight, then `skipping` what the
   * receiver has acknowledged, and finally `following` the log.
   */
  #reading: Reading
  readonly #wake: Wake
  /** Only encodes labels, and builds no requests. */
  readonly #former: WriteRequestBuilder
  readonly #rates = new WriteShardRates()
  readonly #router: SampleRouter
  readonly #pace: Pace
  /** With `mode: stateless`, drops the samples whose metadata is incomplete. Otherwise null. */
  readonly #stateless: StatelessSeries | null
  #wantedWriteShards: number
  #stopping = false
  #samplesInSlice = 0
  /** The time at which the record that was read last had been written to the log. */
  #appendedMs = 0
  readonly ended: Promise<void>

  constructor(deps: EndpointDependencies) {
    this.#deps = deps
    const { positions, shards, options, clock, logger, metrics, otherShards, onSend } = deps
    const { minShards, maxShards, capacity, maxSamplesPerSend, batchSendDeadlineMs } = options.queue
    this.#wake = new Wake(clock)
    this.#stateless =
      options.mode === 'none' ? null : new StatelessSeries(options.mode === 'stateless-st', deps.metadata?.of)
    this.#former = this.#builder()
    this.#at = new Float64Array(shards * 2)
    this.#router = new SampleRouter({
      ...deps,
      at: this.#at,
      former: this.#former,
      rates: this.#rates,
      stateless: this.#stateless,
    })
    const pending = (): (Mark | undefined)[] => this.#writeShards.map((writeShard) => writeShard.oldest)
    this.#pace = new Pace({ clock, logger, batchSendDeadlineMs, pending, otherShards, publish: onSend }, positions)
    this.#reading = begun(positions)
    this.#merge = this.#open(positions.done)
    this.#wantedWriteShards =
      positions.done.length > 1 || this.#reading.state === 'repeating' ? positions.done.length : Math.max(1, minShards)
    this.#share(metrics.all.shardsMin, minShards)
    this.#share(metrics.all.shardsMax, maxShards)
    metrics.of(metrics.all.capacity).set(capacity)
    metrics.of(metrics.all.samplesPerSend).set(maxSamplesPerSend)
    this.#share(metrics.all.shardsDesired, this.#wantedWriteShards)
    this.#setWriteShards(positions.done)
    this.ended = this.#run()
  }

  /**
   * Sets this endpoint's part of a gauge of write shards. An endpoint without log shards sends no samples and is not
   * counted.
   */
  #share(metric: Numbers, value: number): void {
    if (this.#deps.shards > 0) this.#deps.metrics.share(metric, value)
  }

  /**
   * Starts reading after the bases, which are checkpoints of the series refs. Records before the position of the
   * slowest write shard only update the series, and are not sent.
   */
  #open(done: readonly Positions[]): LogMerge {
    const { shards, bases, log } = this.#deps
    const at = this.#at
    for (let shard = 0; shard < shards; shard++) {
      at[shard * 2] = smallest(done.map((row) => row[shard * 2]!))
      at[shard * 2 + 1] = 0
    }
    this.#reading = readTo(this.#reading, at)
    const series = new SentSeries(log.isShared)
    this.#series = series
    const keeper = {
      add: this.#add,
      remove: (one: number) => {
        this.#router.forget(one)
        series.remove(one, this.#appendedMs)
      },
    }
    const own = { shard: log.shardShown ?? 0, modulus: log.modulus ?? 1 }
    this.#announced = Array.from({ length: shards }, () => new AnnouncedSeries(keeper, log.isShared, own))
    const from = bases.map(({ offset }) => offset + 1)
    // As in the storage, refs survive the loss of one record. After a longer gap, a ref may have been reused for
    // another series.
    return new LogMerge(this.#deps, from, (shard, records) => {
      this.#deps.metrics.all.droppedBacklog('lost')
      if (records > 1) this.#announced[shard]!.clear()
    })
  }

  /** The positions from which to continue after a restart. The receiver has not acknowledged the samples after them. */
  positions(): EndpointPositions {
    const reading = this.#reading
    const pace = { unsent: this.#pace.unsent, sentMs: this.#pace.sentMs }
    if (reading.state === 'repeating') return { ...reading.positions, ...pace }
    const at = this.#at.slice()
    if (reading.state === 'following' && this.#writeShards.every((writeShard) => writeShard.pending === 0))
      return { done: [at], sending: [at], ...pace }
    const done = this.#writeShards.map((writeShard, i) => {
      const row = writeShard.pending === 0 ? at : writeShard.positions
      // Samples that were acknowledged before the restart are not sent again.
      return reading.state === 'following' ? row : later(row, reading.done[i] ?? reading.done[0]!)
    })
    return { done, sending: this.#writeShards.map((writeShard, i) => writeShard.sendingTo ?? done[i]!), ...pace }
  }

  /** The first record of a log shard that is still needed. */
  neededFrom(shard: number): number {
    const reading = this.#reading
    if (reading.state === 'repeating') return smallest(reading.positions.done.map((row) => row[shard * 2]!))
    return Math.min(
      this.#at[shard * 2]!,
      smallest(
        this.#writeShards.map((writeShard) => (writeShard.pending === 0 ? Infinity : writeShard.positions[shard * 2]!)),
      ),
    )
  }

  /**
   * Flushes the samples that were read, and stops. If a request fails or the deadline passes, the rest remains in the
   * log.
   */
  async stop(deadlineMs: number): Promise<void> {
    this.#stopping = true
    this.#wake.now()
    const timer = this.#deps.clock.after(deadlineMs, () => {
      for (const writeShard of this.#writeShards) writeShard.abort()
    })
    await this.ended
    await this.#endWriteShards()
    timer.cancel()
    for (const writeShard of this.#writeShards) writeShard.forget()
  }

  #builder(): WriteRequestBuilder {
    return this.#deps.options.protobufMessage === 'io.prometheus.write.v2.Request'
      ? new WriteRequestV2(this.#deps.metadata?.of, this.#deps.typeAndUnitLabels)
      : new WriteRequestV1()
  }

  /** Registers a series that the log announces with the labels in `bytes[from, to)`. Returns its number. */
  readonly #add = (bytes: Uint8Array, from: number, to: number): number => {
    // The labels of a series from an HA pair follow a tag that names its server. `start > from` means that there is one
    const start = untagged(bytes, from, to)
    const labels = this.#deps.relabel(decodeLabels(bytes.subarray(start, to)))
    const form = labels === null || labels.length === 0 ? null : this.#former.form(labels)
    const series = this.#series.add(form, hashBytes(bytes, start, to), start > from)
    if (start > from) this.#series.replicas.adopt(series, taggedState(bytes, from))
    if (labels !== null) this.#stateless?.add(series, labels)
    return series
  }

  #setWriteShards(positions: readonly Positions[]): void {
    const { options, client, clock, logger, metrics, userAgent, onSend, log } = this.#deps
    const pace = this.#pace
    const onRoom = (): void => {
      this.#wake.now()
      for (const writeShard of this.#writeShards) writeShard.checkPace()
    }
    this.#writeShards = Array.from(
      { length: this.#wantedWriteShards },
      (_, writeShard) =>
        new WriteShard(
          {
            options,
            newBuilder: () => this.#builder(),
            client,
            clock,
            logger,
            metrics,
            userAgent,
            at: this.#at,
            pace,
            onRoom,
            onSend,
            log,
          },
          (positions[writeShard] ?? positions[0]!).slice(),
          this.#reading.state === 'repeating',
        ),
    )
    this.#share(metrics.all.shards, this.#writeShards.length)
  }

  async #endWriteShards(): Promise<void> {
    for (const writeShard of this.#writeShards) writeShard.stop()
    await Promise.all(this.#writeShards.map((writeShard) => writeShard.ended))
  }

  async #run(): Promise<void> {
    if (this.#reading.state === 'repeating') await this.#sendAgain(this.#reading.positions)
    if (!this.#stopping) await this.#readOn()
  }

  /** Rebuilds and resends the requests that were in flight when the program stopped (see reading.ts). */
  async #sendAgain({ sending }: EndpointPositions): Promise<void> {
    // Reads each shard up to the last record that a request has samples of. A request that ends at entry 0 has none of
    // that record
    this.#merge.until = this.#deps.bases.map((_, shard) =>
      largest(sending.map((row) => row[shard * 2]! - (row[shard * 2 + 1] === 0 ? 1 : 0))),
    )
    await this.#readBases()
    const { log, clock } = this.#deps
    while (!this.#stopping) {
      const next = await this.#next()
      if (next === null) {
        // In a hive, the remaining records may arrive once NATS is available again.
        if (log.isShared === true ? this.#merge.hasAll : !this.#merge.isWaiting) break
        await this.#wake.wait(log.pollMs ?? pollMs)
        continue
      }
      await this.#take(next)
      if (this.#samplesInSlice < samplesPerSlice) continue
      this.#samplesInSlice = 0
      await clock.sleep(0)
    }
    // A partly rebuilt request would differ from the original, so it is not sent.
    if (this.#stopping) return
    // `release` finishes the request that a write shard has collected, and lets it be sent
    for (const writeShard of this.#writeShards) writeShard.release()
    while (!this.#stopping && this.#writeShards.some((writeShard) => writeShard.pending > 0))
      await this.#wake.wait(Infinity)
    if (this.#writeShards.some((writeShard) => writeShard.pending > 0)) return
    await this.#endWriteShards()
    this.#reading = repeated(this.#reading)
    this.#merge = this.#open(sending)
    this.#setWriteShards(sending)
  }

  /** Returns null at the end of the log, or when the endpoint ends. */
  async #next(): ReturnType<LogMerge['next']> {
    while (!this.#stopping) {
      try {
        return await this.#merge.next()
      } catch (thrown) {
        this.#deps.logger.error({ err: messageOf(thrown) }, 'Error reading the log: it is tried again')
        await this.#wake.wait(logRetryMs)
      }
    }
    return null
  }

  async #readBases(): Promise<void> {
    const { clock } = this.#deps
    for (const [shard, { publishers }] of this.#deps.bases.entries()) {
      for (const { publisher, sequence, records } of publishers) {
        if (!this.#announced[shard]!.accepts(publisher, sequence)) continue
        for (const record of records) {
          if (this.#stopping) return
          this.#announced[shard]!.followSplit(record)
          const batch = decodeWriteBatch(record, columns)
          this.#announced[shard]!.announce(batch)
          this.#announced[shard]!.noteTimes(batch, null, this.#series.newest)
          await clock.sleep(0)
        }
      }
    }
  }

  async #readOn(): Promise<void> {
    const { clock, logger, metrics } = this.#deps
    await this.#readBases()
    let ratesAtMs = clock.monotonicMs()
    while (!this.#stopping) {
      try {
        if (clock.monotonicMs() - ratesAtMs >= ratesEveryMs) {
          this.#countWriteShards(clock.monotonicMs() - ratesAtMs)
          ratesAtMs = clock.monotonicMs()
        }
        if (
          this.#writeShards.length !== this.#wantedWriteShards &&
          this.#writeShards.every((writeShard) => writeShard.pending === 0)
        ) {
          await this.#endWriteShards()
          this.#setWriteShards([this.#at])
        }
        if (
          this.#writeShards.some((writeShard) => writeShard.isFull) ||
          this.#writeShards.length !== this.#wantedWriteShards
        ) {
          metrics.of(metrics.all.enqueueRetries).inc()
          await this.#wake.wait(pollMs)
          continue
        }
        const next = await this.#next()
        if (next === null) {
          if (this.#merge.isAtEnd) this.#pace.reachedEnd()
          await this.#wake.wait(this.#deps.log.pollMs ?? pollMs)
          continue
        }
        await this.#take(next)
        if (this.#samplesInSlice < samplesPerSlice) continue
        this.#samplesInSlice = 0
        await clock.sleep(0)
      } catch (thrown) {
        logger.error({ err: messageOf(thrown) }, 'Error reading the log: it is tried again')
        await this.#wake.wait(logRetryMs)
      }
    }
  }

  async #take({ shard, record, decisions: known }: DecidedRecord): Promise<void> {
    const { offset, publisher, sequence, bytes, isRebuilt } = record
    const announced = this.#announced[shard]!
    // The fixed cost of a record, counted in samples
    this.#samplesInSlice += 50
    // Earlier records were sent before, and are read only for their series
    const isNew = offset >= this.#at[shard * 2]!
    announced.followSplit(bytes)
    // False for a duplicate record. Otherwise this also selects the refs of the record's writer
    if (announced.accepts(publisher, sequence)) {
      let batch: WriteBatch
      try {
        batch = decodeWriteBatch(bytes, columns)
        this.#appendedMs = batch.appendedMs
        announced.announce(batch)
        this.#deps.metrics.readRecord(batch)
      } catch (thrown) {
        this.#deps.metrics.failedToRead()
        this.#deps.logger.error(
          { shard: this.#displayedShard(shard), offset, err: messageOf(thrown) },
          'a record of the log cannot be read and is not sent',
        )
        if (isNew) this.#passed(shard, offset)
        return
      }
      if (isNew && this.#stateless !== null) {
        await this.#awaitMetadata(this.#stateless, announced, bytes)
        if (this.#stopping) return
        // Other readers may have used the columns meanwhile.
        batch = decodeWriteBatch(bytes, columns)
      }
      const decisions =
        known === 'unknown' ? assumedDecisions(batch, wasSpooled(bytes), announced, this.#series.replicas) : known
      if (isNew)
        this.#route({ shard, offset, batch, decisions, isUnchecked: known === 'unknown' || isRebuilt === true })
      // A record rebuilt from the storage may hold unsent samples. Noting their times would make them late when the log
      // has them.
      else if (isRebuilt !== true) announced.noteTimes(batch, decisions, this.#series.newest)
      announced.release(batch)
    }
    if (isNew) this.#passed(shard, offset)
  }

  /**
   * Waits until the cache of metadata is newer than the record, because a new series' type may have been reported only
   * then. After a restart, also waits for the first scrapes if types are missing.
   */
  async #awaitMetadata(stateless: StatelessSeries, { refs }: AnnouncedSeries, bytes: Uint8Array): Promise<void> {
    const { metadata } = this.#deps
    await metadata?.since(this.#appendedMs)
    const lacks = (): boolean =>
      stateless.lacksMetadata(decodeWriteBatch(bytes, columns), refs, (one) => this.#series.isSent(one))
    while (!this.#stopping && metadata?.mayLack(this.#appendedMs) === true && lacks()) await metadata.since(Infinity)
  }

  /** The shard's number for log messages. */
  #displayedShard(shard: number): number {
    return this.#deps.log.shardShown ?? shard
  }

  #passed(shard: number, offset: number): void {
    const at = this.#at
    at[shard * 2] = offset + 1
    at[shard * 2 + 1] = 0
    if (this.#reading.state === 'skipping') this.#reading = readTo(this.#reading, at)
  }

  #route(record: RoutedRecord): void {
    const { shard, batch, decisions } = record
    // While requests are repeated, only their first record sets the pace, because the reader afterwards returns to the
    // position of the slowest write shard.
    if (this.#reading.state !== 'repeating' || this.#pace.unsent === undefined) {
      this.#pace.read(batch, decisions)
      for (const writeShard of this.#writeShards) writeShard.limitSpan()
    }
    const reader = {
      series: this.#series,
      announced: this.#announced[shard]!,
      reading: this.#reading,
      writeShards: this.#writeShards,
    }
    this.#router.route(record, reader)
    this.#samplesInSlice += batch.length
  }

  #countWriteShards(tookMs: number): void {
    const { metrics, options, clock } = this.#deps
    const behindMs =
      metrics.highestSentMs === 0
        ? 0
        : (this.#merge.isBehind ? clock.nowMs() : this.#rates.newestMs) - metrics.highestSentMs
    const desired = this.#rates.desired(metrics, tookMs, this.#writeShards.length, behindMs)
    this.#share(metrics.all.shardsDesired, desired)
    // More write shards would not help while requests fail. After a restart, the number must match the stored positions
    // at first.
    if (this.#reading.state !== 'following' || this.#writeShards.some((writeShard) => writeShard.isFailing)) return
    this.#wantedWriteShards = desiredWriteShards(desired, this.#writeShards.length, behindMs, options.queue)
  }
}
