// Feeds the log of each shard to the storage worker that owns the shard: replays it after the shard's snapshot, and
// then follows it. The feeder decides where a shard continues if its log is damaged, lost or replaced, and pauses at a
// record that splits the shard.
//
// `options.others` stands for the rest of a hive, and is undefined on a single server. A log is identified by its first
// offset. Reading a log can fail in three ways: the next record has been trimmed (`truncated`), the log ends before
// records that were already applied (`regressed`), or a record is damaged (`corrupt`).
//
// `held` is the main thread's state of a shard (held-shard.ts). Each transition replaces the object `held.state`, so
// asynchronous work compares it by identity to learn that it is obsolete.
import { every } from '../../../core/ports/clock.ts'
import type { RunningWorker } from '../../../core/ports/compute.ts'
import type { Log, LogReadFailure, LogRecord } from '../../../../cluster/ports.ts'
import { modulusOfRecord } from '../../../../protocols/bus/write-batch.ts'
import { endReplay, noteApplied, unfollow, type HeldShard } from './held-shard.ts'
import { splitReplica, type SplitSteps } from './replica-split.ts'
import type { Operation } from '../shared/operations.ts'
import { isLogLost } from './other-replicas.ts'
import { publisherEpochs } from '../shared/publishers.ts'
import type { WorkerOutbox } from './worker-outbox.ts'
import { trimLog } from './trim-log.ts'
import type { ToWorker } from '../shared/worker-protocol.ts'
import type { WorkersOptions } from './workers-options.ts'

/** What a worker needs of a log. */
export type ReadableLog = Omit<Log, 'append'>

/** The worker that owns a shard. `worker` is replaced at a restart, and is null meanwhile. */
type FedWorker = Readonly<{
  worker: RunningWorker | null
  shards: ReadonlyMap<number, HeldShard>
  outbox: WorkerOutbox
}>

/** What a split needs of the storage workers (workers.ts). */
interface ShardOwners {
  holds(shard: number): boolean
  hold(shard: number): Promise<void>
  drop(shard: number): Promise<void>
  requestOwner<Q, A>(shard: number, operation: Operation<Q, A>, request: Q): Promise<A>
}

/** A replay that gets no record for this long checks whether NATS still responds. */
const stalledMs = 3_000

export class LogFeeder {
  /** The highest publisher epoch in the records so far. An epoch numbers the starts of a node's appender. */
  publisher = 0
  /** Records that shards have skipped, because the log was damaged. */
  recordsLost = 0
  /** The part of `recordsLost` that is in the log but cannot be read. */
  recordsCorrupt = 0
  /** The number of splits that have begun, and of those that have not ended. */
  readonly splits = { begun: 0, running: 0 }
  readonly #options: WorkersOptions
  readonly #workers: ShardOwners
  readonly #isStopping: () => boolean
  #log: Promise<ReadableLog> | null = null

  constructor(options: WorkersOptions, workers: ShardOwners, isStopping: () => boolean) {
    this.#options = options
    this.#workers = workers
    this.#isStopping = isStopping
  }

  /** Must be called before any shard is opened. */
  start(log: Promise<ReadableLog>): void {
    this.#log = log
  }

  /** Removes the records that a shard's snapshots cover, unless remote write needs them. Never rejects. */
  async trim(owner: FedWorker, shard: number, beforeOffset: number): Promise<void> {
    await trimLog(this.#log!, shard, beforeOffset, this.#options)
    const log = await this.#log!
    if (owner.shards.has(shard) && !this.#isStopping()) send(owner, { kind: 'trimmed', shard, first: log.first(shard) })
  }

  /**
   * Resolves when a shard has applied all records that its log contained when it was opened.
   * @param opened resolves when the worker has loaded the shard's snapshot.
   * @param endsWithoutLog also resolves if NATS fails meanwhile, because a node must not wait for NATS to start
   * scraping and paging.
   */
  async catchUp(
    owner: FedWorker,
    shard: number,
    opened: Promise<void>,
    { endsWithoutLog = false } = {},
  ): Promise<void> {
    const { worker } = owner
    const held = owner.shards.get(shard)
    const isStillHeld = (): boolean => owner.worker === worker && owner.shards.get(shard) === held
    await opened
    const log = await this.#log!
    if (held === undefined || !isStillHeld()) return

    // The hive has replaced the log that the snapshot belongs to. The caller does not wait for the recovery
    if (this.#options.others?.isCurrentLog(shard, held.log!) === false) {
      send(owner, { kind: 'caughtUp', shard })
      void this.#rejoinLog(owner, log, shard, held.applied)
      return
    }

    const logEnd = log.end(shard)
    let { applied } = held
    // Reports the offset that the loaded snapshot covers
    this.#options.others?.saved(shard, applied)
    if (logEnd === 0 && this.#options.others !== undefined) {
      // An end of 0 may mean that NATS is down, perhaps for long. So the replica catches up from the records on the
      // local disk. The log is trimmed only up to the snapshot, because the next start needs these records again.
      await log.trim(shard, applied + 1)
      applied = await this.#replayFromDisk(owner, held, shard, applied, () => !isStillHeld())
      if (!isStillHeld()) return
    }

    this.#options.replay.total += Math.max(0, logEnd - applied)
    const replayed = Promise.withResolvers<void>()
    if (applied < logEnd) held.replay = { end: logEnd, done: replayed.resolve }
    this.#follow(owner, log, shard, applied + 1)
    if (applied < logEnd) {
      const stopWatching = endsWithoutLog ? this.#watchReplay(owner, log, held, shard) : null
      await replayed.promise
      stopWatching?.()
    }
    if (isStillHeld()) send(owner, { kind: 'caughtUp', shard })
  }

  /**
   * In a hive: if NATS fails during a replay, finishes it from the local disk. Returns a function that stops watching.
   */
  #watchReplay(owner: FedWorker, log: ReadableLog, held: HeldShard, shard: number): (() => void) | null {
    const { others, clock, logger } = this.#options
    const { replay, state } = held
    if (others === undefined || replay === null) return null

    const isObsolete = (): boolean => held.state !== state || this.#isStopping()
    const isWaitingAt = (offset: number): boolean =>
      held.replay === replay && held.cancelFollow !== null && held.followedTo === offset && offset < replay.end

    let offsetAtLastCheck = held.followedTo
    const check = async (): Promise<void> => {
      const offset = offsetAtLastCheck
      offsetAtLastCheck = held.followedTo
      // Acts only if no record has come since the previous check, nor while NATS was being probed
      if (!isWaitingAt(offset)) return
      const isLogDown = await others.isLogDown(shard)
      if (!isLogDown || !isWaitingAt(offset)) return

      logger.warn(
        { shard, offset, end: replay.end },
        'NATS has failed during the replay of a shard: this node starts with what it has',
      )
      unfollow(held)
      const lastOffset = await this.#replayFromDisk(owner, held, shard, offset, isObsolete)
      if (!isObsolete()) this.#follow(owner, log, shard, lastOffset + 1)
      replay.done()
    }
    return every(clock, stalledMs, () => void check())
  }

  /**
   * Follows the log again after a handover between workers. The shard must have applied all records that it was sent.
   */
  async resume(owner: FedWorker, shard: number): Promise<void> {
    const { worker } = owner
    const log = await this.#log!
    if (worker === null || owner.worker !== worker) return
    send(owner, { kind: 'caughtUp', shard })
    this.#follow(owner, log, shard, owner.shards.get(shard)!.applied + 1)
  }

  /** In a hive: continues a replica that has stopped following its log, or that waits in a replaced one. */
  async followAgain(owner: FedWorker, shard: number): Promise<void> {
    const log = await this.#log!
    const held = owner.shards.get(shard)
    if (held?.state.kind !== 'open') return
    const isBusy = held.replay !== null || held.splitsFrom !== null
    if (isBusy) return

    const isCurrentLog = this.#options.others!.isCurrentLog(shard, held.log!)
    const lastOffset = Math.max(held.applied, held.followedTo)
    if (!isCurrentLog) {
      unfollow(held)
      owner.outbox.sendDeferred([shard])
      void this.#rejoinLog(owner, log, shard, lastOffset)
    } else if (held.cancelFollow === null) {
      // The replica had stopped at a gap, which has grown since. Report the gap again, because no skip would record it
      // if NATS has lost the log meanwhile
      send(owner, { kind: 'stalled', shard })
      this.#follow(owner, log, shard, lastOffset + 1)
    }
  }

  /**
   * In a hive, when a replica's log is lost or replaced: finds out where the replica continues, and follows the log
   * from there.
   * @param offset the offset of the replica's last record.
   */
  async #rejoinLog(owner: FedWorker, log: ReadableLog, shard: number, offset: number): Promise<void> {
    const held = owner.shards.get(shard)
    if (held === undefined) return
    const joining = { kind: 'joining' } as const
    held.state = joining
    endReplay(held)
    const isObsolete = (): boolean => held.state !== joining

    const formerLog = held.log!
    const replayedOffset = await this.#replayFromDisk(owner, held, shard, offset, isObsolete)
    const ownPosition = { log: formerLog, offset: replayedOffset }
    if (isObsolete()) return

    const position = await this.#options.others!.continueLog(shard, ownPosition, isObsolete)
    if (isObsolete()) return
    held.state = { kind: 'open' }
    // The replica has diverged from the others, and will be replaced
    if (position === null) return
    if (position.log !== ownPosition.log) {
      held.log = position.log
      send(owner, { kind: 'replaced', shard, first: position.log })
    }
    this.#follow(owner, log, shard, position.offset + 1)
  }

  /**
   * Replays the received records that this node keeps on its disk, for when NATS has lost them or is down. Resolves
   * with the offset of the replica's last record.
   */
  async #replayFromDisk(
    owner: FedWorker,
    held: HeldShard,
    shard: number,
    afterOffset: number,
    isObsolete: () => boolean,
  ): Promise<number> {
    const { promise: replayed, resolve: done } = Promise.withResolvers<void>()
    // The end is known only when all records have been read
    held.replay = { end: Infinity, done }

    let offset = afterOffset
    for await (const record of this.#options.others!.received(shard, offset + 1)) {
      await owner.outbox.backlog.waitForRoom()
      if (isObsolete()) return offset
      if (this.#splitsAt(held, record)) await this.#split(owner, held, shard, record)
      else this.#forward(owner, shard, record)
      offset = record.offset
    }
    if (isObsolete()) return offset

    owner.outbox.flush()
    held.replay = { end: offset, done }
    // Ends the replay at once if the worker has already applied the last record
    noteApplied(held, held.applied)
    return replayed.then(() => offset)
  }

  /**
   * Follows a shard's log and forwards its records to the worker. At a gap, a replica in a hive recovers from other
   * nodes if it can. Otherwise the lost records are skipped, and the shard continues after them.
   */
  #follow(owner: FedWorker, log: ReadableLog, shard: number, from: number): void {
    const { worker, outbox } = owner
    const held = owner.shards.get(shard)!
    let lastOffset = from - 1
    held.followedTo = lastOffset

    const onRecord = (record: LogRecord): void => {
      lastOffset = record.offset
      held.followedTo = lastOffset
      if (!this.#splitsAt(held, record)) return this.#forward(owner, shard, record)

      unfollow(held)
      void this.#split(owner, held, shard, record).then((isStillOpen) => {
        if (isStillOpen) this.#follow(owner, log, shard, lastOffset + 1)
      })
    }
    const onFailure = (failure: LogReadFailure): void => {
      if (owner.worker !== worker || this.#isStopping()) return
      if (held.cancelFollow === cancel) held.cancelFollow = null
      outbox.sendDeferred([shard])
      outbox.flush()

      this.#recover(owner, log, held, shard, lastOffset, failure)
    }

    const cancel = log.follow(shard, from, onRecord, onFailure, () => outbox.backlog.waitForRoom())
    held.cancelFollow = cancel
  }

  /**
   * Decides where a shard continues when its log cannot be read.
   * @param lastOffset the offset of the last record that was read.
   */
  #recover(
    owner: FedWorker,
    log: ReadableLog,
    held: HeldShard,
    shard: number,
    lastOffset: number,
    failure: LogReadFailure,
  ): void {
    // In a hive, the other nodes may help to recover
    const { logger, logDirectory, others } = this.#options
    if (others !== undefined && isLogLost(others, shard, { log: held.log!, offset: lastOffset }, failure)) {
      if (!others.isRetiredLog(shard, held.log!))
        logger.warn(
          { shard, applied: lastOffset, ...failure },
          'NATS lacks records that this node has: it finds where the log continues',
        )
      void this.#rejoinLog(owner, log, shard, lastOffset)
      return
    }
    // A partial replica stands in while the in-sync ones are down, and is meant to have only what the log still has
    if (failure.kind === 'truncated' && others?.isPartial(shard) === true) {
      send(owner, { kind: 'skip', shard, until: failure.first - 1, cause: 'partialReplica' })
      this.#follow(owner, log, shard, failure.first)
      return
    }
    // The replica will be replaced by a copy from another node, so it stops following the log
    const willBeCopied = failure.kind === 'truncated' && others?.replaceIfPossible(shard) === true
    if (willBeCopied) {
      send(owner, { kind: 'stalled', shard })
      endReplay(held)
      return
    }

    // Otherwise the records are lost, and the shard continues with what the log has
    if (failure.kind === 'regressed') {
      logger.error(
        { shard, log: logDirectory, applied: lastOffset, ...failure },
        'the log ends before what a shard has applied: its newest records are lost',
      )
      noteApplied(held, failure.last)
      send(owner, { kind: 'regressed', shard, last: failure.last })
      this.#follow(owner, log, shard, failure.last + 1)
      return
    }

    const lastLostOffset = failure.kind === 'truncated' ? failure.first - 1 : failure.offset
    if (failure.kind === 'truncated') this.recordsLost += lastLostOffset - lastOffset
    else {
      this.recordsLost++
      this.recordsCorrupt++
    }
    logger.error(
      { shard, log: logDirectory, until: lastLostOffset, ...failure },
      'records of the log are damaged: the shard continues after them',
    )
    send(owner, { kind: 'skip', shard, until: lastLostOffset, cause: 'damage' })
    this.#follow(owner, log, shard, lastLostOffset + 1)
  }

  /**
   * A shard has the series whose hash equals its number modulo a power of two, its modulus. A record with a larger
   * modulus marks the point in the log at which the shard splits.
   */
  #splitsAt(held: HeldShard, { bytes }: LogRecord): boolean {
    return this.#options.others !== undefined && modulusOfRecord(bytes) > held.modulus
  }

  /**
   * Splits a shard, and then forwards the record that caused this. Resolves with false if the shard was closed
   * meanwhile.
   */
  async #split(owner: FedWorker, held: HeldShard, shard: number, record: LogRecord): Promise<boolean> {
    const { clock, logger, others } = this.#options
    const { worker } = owner
    const steps: SplitSteps = {
      isOver: () => this.#isStopping() || owner.worker !== worker || owner.shards.get(shard) !== held,
      request: (operation, request) => {
        owner.outbox.flush()
        return this.#workers.requestOwner(shard, operation, request)
      },
      forward: () => this.#forward(owner, shard, record),
      open: (child) => {
        if (!this.#isStopping()) void this.#workers.hold(child)
      },
    }

    this.splits.begun++
    this.splits.running++
    held.splitsFrom = held.modulus
    await splitReplica(shard, held, modulusOfRecord(record.bytes), steps, {
      workers: this.#workers,
      others: others!,
      clock,
      logger,
    })
    if (!steps.isOver()) held.splitsFrom = null
    this.splits.running--
    others!.hasSplit()
    return !steps.isOver()
  }

  /**
   * Passes a record to the worker. Outside a replay, it is deferred if another node acks the shard's records and serves
   * its queries (`mayWait`). During a replay, records share messages until the last one.
   */
  #forward(owner: FedWorker, shard: number, record: LogRecord): void {
    const epoch = record.publisher % publisherEpochs
    this.publisher = Math.max(this.publisher, epoch)

    const replay = owner.shards.get(shard)?.replay ?? null
    if (replay === null && this.#options.others?.mayWait(shard) === true) {
      owner.outbox.defer({ shard, ...record })
    } else {
      const isMoreComing = replay !== null && record.offset < replay.end
      owner.outbox.add({ shard, ...record }, isMoreComing)
    }
  }
}

function send({ worker }: FedWorker, message: ToWorker): void {
  const nothingTransferred: ArrayBuffer[] = []
  worker?.send(message, nothingTransferred)
}
