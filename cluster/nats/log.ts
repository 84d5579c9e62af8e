// Implements the log of a hive (SharedLog) as one JetStream stream per shard. Any node may append to a stream or follow
// it (feed.ts), and a record's offset is its sequence number there. A record is durable once a majority of the stream's
// replicas have it.
//
// cluster/ports.ts documents the methods. NATS can lose a whole stream, or only its newest records, and `restart`
// recovers from both. An append is `unavailable` if it was not stored, and `ambiguous` if it may have been.
import type { StreamState } from '@nats-io/jetstream'
import { assert } from '../../src/core/base/assert.ts'
import { messageOf, PromhiveError } from '../../src/core/base/errors.ts'
import type { AppendOutcome, LogReadFailure, LogRecord, LogUsage, SharedLog } from '../ports.ts'
import { readFailed } from '../read-failure.ts'
import { logNotBegun, SharedEnds } from '../shared-ends.ts'
import { Feed } from './feed.ts'
import type { NatsLink, StoreResponse } from './link.ts'
import { usageOfStream } from './log-usage.ts'
import type { NatsMetrics } from './metrics.ts'
import type { HiveNames } from './names.ts'
import { ReadAhead } from './read-ahead.ts'
import { encodeRecord, recordHeadBytes, recordMessageBytesMax } from './record.ts'
import { isOutOfStorage, unavailableError, withAdvice } from './rejections.ts'
import { ResumedLogs } from './resumed-logs.ts'
import { Streams } from './streams.ts'
import type { Offset, ShardId } from '../../src/core/model/ids.ts'

/** How long a reader waits for the next record. */
const recordTimeoutMs = 10_000

/** The first and the last offset of a log. */
type LogEnds = Readonly<{ first: Offset; end: Offset }>

const emptyLogEnds: LogEnds = { first: 1, end: 0 }
/** Ends below those of an empty log, from which a feed concludes that records are lost, whatever its offset. */
const lostLogEnds: LogEnds = { first: 1, end: -1 }

/** NATS reports a first sequence number of 0 for a stream that has never had a message. */
const endsOfStream = (state: StreamState): LogEnds => ({ first: Math.max(1, state.first_seq), end: state.last_seq })

/** Opens the log. If there is a connection, reads the start and end of the existing streams. */
export async function openNatsLog(link: NatsLink, names: HiveNames, metrics: NatsMetrics): Promise<SharedLog> {
  const log = new NatsLog(link, names, metrics)
  if (link.connected) await log.refreshAll()
  return log
}

class NatsLog implements SharedLog {
  readonly #link: NatsLink
  readonly #names: HiveNames
  readonly #metrics: NatsMetrics
  readonly #streams: Streams
  /** The first and last offset of each log as far as this node knows, and whether the log has lost records. */
  readonly #ends = new SharedEnds()
  /**
   * Shards whose log is known to have existed, from a call of `expect`. If such a stream is missing, only `restart`
   * creates it again.
   */
  readonly #shardsWithLog = new Set<ShardId>()
  readonly #appendsInFlight = new Set<Promise<unknown>>()
  readonly #feeds = new Set<Feed>()
  /** Announces the first append after a pause to all nodes, because idle feeds get no heartbeats from NATS. */
  readonly #resumedLogs: ResumedLogs
  #isClosed = false

  constructor(link: NatsLink, names: HiveNames, metrics: NatsMetrics) {
    this.#link = link
    this.#metrics = metrics
    this.#names = names
    this.#streams = new Streams(link)
    this.#resumedLogs = new ResumedLogs(link, names.resumedSubject, (shard, offset) => {
      for (const feed of this.#feeds) feed.noteAppend(names.logStream(shard), offset)
    })
  }

  /** Reads the first and last offset of all existing streams. */
  async refreshAll(): Promise<void> {
    try {
      for await (const { config, state } of this.#link.manager.streams.list(this.#names.logSubject('*'))) {
        const shard = this.#names.shardOf(config.name)
        if (shard !== null) this.#ends.update(shard, endsOfStream(state))
      }
    } catch (thrown) {
      this.#link.options.logger.warn({ why: messageOf(thrown) }, 'Cannot list the streams of the hive yet')
    }
  }

  get recordBytesMax(): number {
    return Math.min(recordMessageBytesMax, this.#link.payloadBytesMax) - recordHeadBytes
  }

  append(
    shard: ShardId,
    record: Uint8Array,
    id: Readonly<{ publisher: number; sequence: number }>,
  ): Promise<AppendOutcome> {
    assert(Number.isInteger(shard) && shard >= 0, `shard ${shard}`)
    const refuse = (outcome: AppendOutcome): Promise<AppendOutcome> =>
      Promise.resolve(this.#metrics.countAppend(outcome))
    const bytesMax = this.recordBytesMax
    if (record.length > bytesMax) return refuse({ kind: 'tooBig', bytesMax })
    if (this.#isClosed) return refuse({ kind: 'unavailable', why: 'the log is closed' })
    if (!this.#link.connected) return refuse({ kind: 'unavailable', why: 'there is no connection to NATS' })
    // The hive is about to replace its own NATS servers, so their logs must not grow
    if (this.#link.options.managed?.isRetiring() === true)
      return refuse({ kind: 'unavailable', why: 'NATS is moving to other nodes' })

    const message = encodeRecord(record, id.publisher, id.sequence)
    const appending = this.#append(shard, message).then((outcome) => this.#metrics.countAppend(outcome))
    this.#appendsInFlight.add(appending)
    return appending.finally(() => this.#appendsInFlight.delete(appending))
  }

  async #append(shard: ShardId, message: Uint8Array): Promise<AppendOutcome> {
    try {
      await this.#ensureStream(shard)
    } catch (thrown) {
      return { kind: 'unavailable', why: messageOf(thrown) }
    }

    if (!this.#ends.hasBegun(shard)) {
      await this.refresh(shard).catch(() => {})
      if (!this.#ends.hasBegun(shard)) return logNotBegun
    }
    if (this.#ends.isLost(shard)) {
      // A log that has lost its newest records would reuse offsets that readers have passed. So it takes no appends
      // until some node's `restart` has moved it beyond its previous end.
      await this.refresh(shard).catch(() => {})
      if (this.#ends.isLost(shard)) return { kind: 'ambiguous', why: 'the log has lost its end' }
    }

    // If the record gets no higher offset than this, NATS has lost records and reuses their offsets
    const highestDurable = this.#ends.highestDurable(shard)
    let response: StoreResponse | null
    try {
      response = await this.#link.store(this.#names.logSubject(shard), message)
    } catch (thrown) {
      return { kind: 'ambiguous', why: messageOf(thrown) }
    }
    if (response === null) {
      // The stream has no leader, or is gone.
      this.#streams.forget(this.#names.logStream(shard))
      return { kind: 'unavailable', why: 'no NATS server leads the stream at the moment' }
    }

    const { seq: offset, error } = response
    if (offset !== undefined && error === undefined) {
      this.#resumedLogs.noteAppend(shard, offset)
      // The outcome is `ok`, or `ambiguous` if the offset was used before
      return this.#ends.noteAppend(shard, offset, highestDurable)
    }

    const why = error?.description ?? 'the response of NATS cannot be read'
    return { kind: isOutOfStorage(why) ? 'full' : 'unavailable', why: withAdvice(why) }
  }

  /**
   * Resolves when the stream exists. Writers and readers never recreate a lost stream, because it would be mistaken for
   * the old one.
   */
  #ensureStream(shard: ShardId, { mayCreate = !this.#shardsWithLog.has(shard) } = {}): Promise<void> {
    const { streamBytesMax } = this.#link.options
    const config = {
      subjects: [this.#names.logSubject(shard)],
      ...(streamBytesMax === null ? {} : { max_bytes: streamBytesMax }),
    }
    return this.#streams.ensure(this.#names.logStream(shard), config, { mayCreate })
  }

  async refresh(shard: ShardId): Promise<LogEnds> {
    const state = await this.#streams.state(this.#names.logStream(shard))
    // A missing stream counts as an empty log
    return this.#ends.update(shard, state === null ? emptyLogEnds : endsOfStream(state))
  }

  usage(shard: ShardId): Promise<LogUsage> {
    return usageOfStream(this.#link, this.#names.logStream(shard))
  }

  async exists(shard: ShardId): Promise<boolean> {
    return (await this.#streams.state(this.#names.logStream(shard))) !== null
  }

  leaderOf(shard: ShardId, waitsForSync = false): Promise<string | null> {
    return this.#streams.leaderOf(this.#names.logStream(shard), waitsForSync)
  }

  stepDown(shard: ShardId): Promise<void> {
    return this.#streams.stepDown(this.#names.logStream(shard))
  }

  leaveServer(name: string): void {
    void this.#link.leaveServer(name)
  }

  /** Declares that a shard's log has been created, and begins at `first` or later. */
  expect(shard: ShardId, first: Offset): void {
    this.#shardsWithLog.add(shard)
    this.#ends.setLogStart(shard, first)
  }

  /** Continues a log that is missing or has lost records at offset `first`, and drops the older records. */
  async restart(shard: ShardId, first: Offset): Promise<void> {
    await this.#ensureStream(shard, { mayCreate: true })
    const { end } = await this.refresh(shard)
    // A purge beyond the end empties the stream, and makes `first` its next offset
    if (end + 1 < first) {
      await this.#purge(shard, first)
      await this.refresh(shard)
    }
  }

  async trim(shard: ShardId, before: Offset): Promise<void> {
    const first = Math.min(before, this.#ends.end(shard) + 1)
    if (first <= this.#ends.first(shard)) return
    try {
      await this.#purge(shard, first)
      this.#ends.noteTrim(shard, first)
    } catch (thrown) {
      this.#link.options.logger.debug({ shard, why: messageOf(thrown) }, 'Cannot trim a stream now')
    }
  }

  /** Drops the records below the offset `first`. */
  async #purge(shard: ShardId, first: Offset): Promise<void> {
    const name = this.#names.logStream(shard)
    try {
      await this.#link.request(({ streams }) => streams.purge(name, { seq: first }))
    } catch (thrown) {
      throw unavailableError(`drop records below ${first} of the stream ${name}`, thrown)
    }
  }

  follow(
    shard: ShardId,
    from: Offset,
    handler: (record: LogRecord) => void,
    failed: (why: LogReadFailure) => void,
    room?: () => Promise<void>,
  ): () => void {
    // The reader already has the records before `from`, so an append that gets one of their offsets reveals a loss
    this.#ends.noteDurable(shard, from - 1)
    const feed = new Feed({
      link: this.#link,
      stream: this.#names.logStream(shard),
      from,
      inbox: this.#names.inbox,
      fetchEnds: () => this.#fetchEndsForFeed(shard),
      end: () => this.#ends.end(shard),
      handler: (record) => {
        this.#ends.noteRecord(shard, record.offset)
        handler(record)
      },
      failed: (why) => {
        this.#feeds.delete(feed)
        failed(why)
      },
      ...(room === undefined ? {} : { room }),
    })
    this.#feeds.add(feed)
    return () => {
      this.#feeds.delete(feed)
      feed.cancel()
    }
  }

  /** Like `refresh`, but creates a new shard's stream first, and returns `lostLogEnds` for a lost stream. */
  async #fetchEndsForFeed(shard: ShardId): Promise<LogEnds> {
    try {
      await this.#ensureStream(shard)
    } catch (thrown) {
      const isStreamLost = this.#shardsWithLog.has(shard) && !(await this.exists(shard))
      if (!isStreamLost) throw thrown
      return lostLogEnds
    }
    return this.refresh(shard)
  }

  read(shard: ShardId, from: Offset): AsyncIterable<LogRecord> {
    return this.#read(shard, from, this.end(shard))
  }

  /** Turns the callbacks of `follow` into an iterator that ends at offset `end`, through a bounded queue. */
  async *#read(shard: ShardId, from: Offset, end: Offset): AsyncGenerator<LogRecord, void, undefined> {
    // The known offsets may be outdated, so ask NATS before failing
    if (from > end || from < this.first(shard)) {
      const { first, end: last } = await this.refresh(shard)
      if (from > last + 1) throw readFailed(shard, from, { kind: 'regressed', last })
      if (from < first) throw readFailed(shard, from, { kind: 'truncated', first })
      // `from` is valid, but the read covers only the records that were known when it began
      if (from > end) return
    }

    const queue = new ReadAhead(this.#link.options.clock)
    const cancel = this.follow(shard, from, queue.add, queue.fail, queue.waitForRoom)
    try {
      for (let next = from; next <= end; next++) {
        if (queue.isEmpty && queue.failure === null) await queue.waitForFeed(recordTimeoutMs)

        const record = queue.take()
        if (record !== undefined) yield record
        else if (queue.failure !== null) throw readFailed(shard, from, queue.failure)
        else
          throw new PromhiveError(
            'UNAVAILABLE',
            `cannot read the log of shard ${shard}: no record ${next} within ${recordTimeoutMs} ms`,
            { shard },
          )
      }
    } finally {
      cancel()
    }
  }

  end(shard: ShardId): Offset {
    return this.#ends.end(shard)
  }

  first(shard: ShardId): Offset {
    return this.#ends.first(shard)
  }

  async close(): Promise<void> {
    this.#isClosed = true
    await Promise.all(this.#appendsInFlight)
    for (const feed of this.#feeds) feed.cancel()
    this.#feeds.clear()
    this.#resumedLogs.stop()
  }
}
