// A node's access to the logs of all shards in NATS JetStream. Each shard has a writer for this node's records
// (shard-writer.ts), and up to two local readers: the replica and remote write. trimming.ts keeps the records that
// these readers still need.
//
// All writers share the spool, where records wait on this node's disk while NATS is down. When a shard (the parent)
// splits, `SpoolSplit` copies its spooled records to the new shard (the child).
//
// A publisher id names the process that wrote a record. The appender makes this node's records; it is also called the
// announcer, because it can announce the labels of its series to a replica again.
import type { Log, LogReadFailure, LogRecord, SharedLog } from '../../../cluster/ports.ts'
import type { HiddenAppends } from '../../../protocols/bus/append-report.ts'
import type { SpooledId } from '../../../protocols/bus/peer-message.ts'
import { parentOf } from '../../../protocols/bus/shard-numbers.ts'
import type { Logger } from '../../core/base/logger.ts'
import { SliceQueue } from '../../core/base/slices.ts'
import type { Offset, ShardId } from '../../core/model/ids.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { RecordLog } from '../../storage/shards/main/appender.ts'
import type { RecordId } from '../../storage/shards/shared/operations.ts'
import { SpoolSplit } from '../splitting/spool-split.ts'
import { Spool, type SpoolDependencies } from '../spooling/spool.ts'
import type { SpooledSeries } from '../spooling/spooled-series.ts'
import type { LogStatus } from './log-status.ts'
import type { ReceivedRecords } from './received-records.ts'
import { ShardWriter, type Announcer, type ShardWriterDependencies } from './shard-writer.ts'

export type HiveLogDependencies = Readonly<{
  log: SharedLog
  /** Tracks whether NATS responds, and in `confirmed` up to what time each local replica is complete. */
  status: LogStatus
  /** The first offset of each shard's current log. */
  logStarts: readonly Offset[]
  spool: Pick<SpoolDependencies, 'log' | 'bytes' | 'bytesMax' | 'show' | 'appliedHere'>
  /** Stores the labels of the series that spooled records refer to. */
  series: SpooledSeries
  /** The copy on this node's disk of the records that its replicas receive. */
  received: ReceivedRecords
  clock: Clock
  logger: Logger
  invariants: ShardWriterDependencies['invariants']
}>

/** An offset before any record. A reader that needs it needs the whole log. */
const wholeLog: Offset = 0

type ShardState = {
  readonly writer: ShardWriter
  /** The first offset that the local replica would need after a restart; undefined without a replica. */
  replicaNeeds: Offset | undefined
  /** The first offset that remote write needs, or `wholeLog`. */
  remoteWriteNeeds: Offset
  /** Remote write's reader of the records that the local replica receives. */
  listener: ((record: LogRecord) => void) | null
}

export class HiveLog implements Omit<Log, 'append'>, RecordLog {
  readonly status: LogStatus
  readonly spool: Spool
  readonly #deps: HiveLogDependencies
  readonly #writerDeps: ShardWriterDependencies
  readonly #shards: ShardState[] = []
  /** This node's appender, which knows the labels of its series; null until `attachAppender`. */
  #announcer: Announcer | null = null
  /** The publisher id that `resendAs` has set; otherwise null. */
  #alias: number | null = null
  /** True until the configuration is known, so that no record is trimmed that remote write may need. */
  #hasRemoteWrite = true

  constructor(deps: HiveLogDependencies) {
    const { log, status, logStarts, series, clock, logger } = deps
    this.#deps = deps

    const send: Log['append'] = (shard, bytes, { publisher, sequence }) =>
      this.writer(shard).send({ publisher, sequence, bytes })
    // Stores the labels that the child's spooled records need: those of earlier runs, and then those of this run
    const saveSeries = async (parent: ShardId, child: ShardId): Promise<void> => {
      await series.inherit(parent, child)
      const announcer = this.#announcer!
      const isSpoolEmpty = false
      await series.save(child, announcer.publisher, announcer.openSeries(child), isSpoolEmpty)
    }
    const spool = new Spool({ ...deps.spool, shards: logStarts.length, send, clock, logger })
    const spoolSplit = new SpoolSplit({ spool, saveSeries, clock, logger })

    this.spool = spool
    this.status = status
    this.#writerDeps = {
      log,
      status,
      spool,
      spoolSplit,
      series,
      slices: new SliceQueue(clock),
      clock,
      invariants: deps.invariants,
      announcer: () => this.#announcer,
      alias: () => this.#alias,
    }
    logStarts.forEach((first, shard) => this.writer(shard).setLogStart(first))
  }

  /** The appender is not a dependency of the constructor, because the appender itself is constructed from this log. */
  attachAppender(announcer: Announcer): void {
    this.#announcer = announcer
  }

  #stateOf(shard: ShardId): ShardState {
    this.#shards[shard] ??= {
      writer: new ShardWriter(shard, this.#writerDeps),
      replicaNeeds: undefined,
      remoteWriteNeeds: wholeLog,
      listener: null,
    }
    return this.#shards[shard]
  }

  writer(shard: ShardId): ShardWriter {
    return this.#stateOf(shard).writer
  }

  /** The writers of the shards that this node has seen in the table. Only those have a `logStart`. */
  get #writers(): ShardWriter[] {
    return this.#shards.flatMap(({ writer }) => (writer.logStart === null ? [] : [writer]))
  }

  append(shard: ShardId, record: Uint8Array, id: RecordId): ReturnType<RecordLog['append']> {
    return this.writer(shard).append(record, id)
  }

  /**
   * Resends all unapplied records, and sends all later records, under another publisher id. Replicas refuse the usual
   * id once a newer process of this node has started (fenced-exit.ts).
   */
  async resendAs(publisher: number): Promise<void> {
    this.#alias = publisher
    await Promise.all(this.#writers.map((writer) => writer.resend()))
  }

  /** A shard whose leader cannot keep up with its log; null if there is none. */
  get laggingShard(): ShardId | null {
    const shard = this.#shards.findIndex((state) => state?.writer.isLagging)
    return shard < 0 ? null : shard
  }

  /** Whether NATS has accepted all records of all shards. */
  async isFlushed(): Promise<boolean> {
    const flushed = await Promise.all(this.#writers.map((writer) => writer.isFlushed()))
    return flushed.every((isFlushed) => isFlushed)
  }

  /** The id of the newest spooled record in each of these shards that has unapplied records. */
  newestSpooled(shards: readonly ShardId[]): SpooledId[] {
    // Until this node has followed a split, the records of the child are in the spool of its parent.
    const isStillInParent = (shard: ShardId): boolean =>
      this.writer(shard).logStart === null || this.#writerDeps.spoolSplit.isPending(shard)
    const spoolingShardOf = (shard: ShardId): ShardId =>
      isStillInParent(shard) ? spoolingShardOf(parentOf(shard)) : shard

    const ids = shards.map((shard) => this.spool.newest(spoolingShardOf(shard)))
    return ids.flatMap((id, i) => (id === null ? [] : [{ shard: shards[i]!, ...id }]))
  }

  /**
   * The newest records whose appends have succeeded although no replica has acked them: in the spool, and in memory.
   * @param overdue pairs of a shard and a sequence. Each names the shard's newest record whose appends were reported as
   * successful because the wait for its ack took too long.
   */
  newestUnapplied(overdue: HiddenAppends['unacked'] = []): SpooledId[] {
    const inMemory = overdue.flatMap(([shard, sequence]) => {
      const id = this.writer(shard).unackedId(sequence)
      return id === null ? [] : [{ shard, ...id }]
    })
    const shards = this.#shards.flatMap(({ writer }, shard) => (writer.logStart === null ? [] : [shard]))
    return [...this.newestSpooled(shards), ...inMemory]
  }

  /**
   * Passes each record from an offset on to the local replica, to remote write, and to the copy on disk
   * (received-records.ts). Returns a function that stops this.
   * @param waitForRoom awaited before each batch, so that a backlog is not read faster than it is applied.
   */
  follow(
    shard: ShardId,
    from: Offset,
    handler: (record: LogRecord) => void,
    onFailure: (why: LogReadFailure) => void,
    waitForRoom?: () => Promise<void>,
  ): () => void {
    const { log, status, received } = this.#deps
    const state = this.#stateOf(shard)
    state.replicaNeeds ??= from
    // The replica already has the records before `from`
    status.confirmed.receive(shard, from - 1)

    const onRecord = (record: LogRecord): void => {
      status.confirmed.receive(shard, record.offset)
      state.listener?.(record)
      received.take(shard, record)
      handler(record)
    }
    return log.follow(shard, from, onRecord, onFailure, waitForRoom)
  }

  /**
   * Gives the records that the local replica receives to a second reader, too. Returns a function that unsubscribes.
   */
  listen(shard: ShardId, listener: (record: LogRecord) => void): () => void {
    const state = this.#stateOf(shard)
    state.listener = listener
    return () => {
      if (state.listener === listener) state.listener = null
    }
  }

  read(shard: ShardId, from: Offset): AsyncIterable<LogRecord> {
    return this.#deps.log.read(shard, from)
  }
  end(shard: ShardId): Offset {
    return this.#deps.log.end(shard)
  }
  first(shard: ShardId): Offset {
    return this.#deps.log.first(shard)
  }

  /** Only notes that the local replica needs no earlier records. Other nodes may still need them. */
  trim(shard: ShardId, before: Offset): Promise<void> {
    this.#stateOf(shard).replicaNeeds = before
    return Promise.resolve()
  }

  /**
   * Retains a shard's log from `offset` on for remote write. Until this is called, remote write needs the whole log.
   */
  keepFrom(shard: ShardId, offset: Offset): void {
    this.#stateOf(shard).remoteWriteNeeds = offset
  }

  /** Sets whether remote write is configured, in which case the logs are also retained for remote write. */
  setRemoteWrite(isConfigured: boolean): void {
    this.#hasRemoteWrite = isConfigured
    if (isConfigured) return

    this.#shards.forEach((state) => {
      state.remoteWriteNeeds = wholeLog
    })
  }

  /** The first record of a shard that this node still needs; undefined if no local replica has said so yet. */
  needed(shard: ShardId): Offset | undefined {
    const { replicaNeeds, remoteWriteNeeds } = this.#stateOf(shard)
    if (replicaNeeds === undefined) return undefined
    return this.#hasRemoteWrite ? Math.min(replicaNeeds, remoteWriteNeeds) : replicaNeeds
  }

  /** Called when the local replica of a shard has been dropped. */
  forget(shard: ShardId): void {
    const state = this.#stateOf(shard)
    state.replicaNeeds = undefined
    state.remoteWriteNeeds = wholeLog
    this.#deps.received.forget(shard)
  }

  /**
   * Spools the unacked records for the next start, as far as they fit. The shared log is left for its owner to close.
   */
  async close(): Promise<void> {
    await Promise.all(this.#writers.map((writer) => writer.spoolUnacked()))
    await Promise.all([this.spool.close(), this.#deps.received.close(), this.#deps.series.close()])
  }
}
