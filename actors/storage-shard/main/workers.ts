// Manages the storage worker threads from the main thread: starts them, feeds each shard's log to the worker that owns the shard, and sends
// them requests. A worker that dies is restarted, and recovers from its snapshots and the log.
import type { Cancellation } from '../../../src/base/cancel.ts'
import { PromhiveError } from '../../../src/base/errors.ts'
import { noteWork } from '../../../src/base/work.ts'
import type { RunningWorker } from '../../../src/ports/compute.ts'
import type { Log, LogRecord } from '../../../cluster/ports.ts'
import { modulusOfRecord } from '../../../protocols/bus/write-batch.ts'
import { backOffMs, restartDefault } from '../../runtime/back-off.ts'
import { close, endReplay, newShard, type HeldShard } from './held-shard.ts'
import { PendingRequests } from './pending-requests.ts'
import { splitReplica, type SplitSteps } from './replica-split.ts'
import { closeWorker, operations, type Operation, type SeriesHolders } from '../shared/operations.ts'
import { isLogLost, type ReplicaPosition } from './other-replicas.ts'
import { publisherEpochs } from '../shared/publishers.ts'
import { WorkerOutbox } from './worker-outbox.ts'
import { trimLog } from './trim-log.ts'
import { foreignBlocksWorker, type FromWorker, type WorkerSetup, type ToWorker } from '../shared/worker-protocol.ts'
import { memoryBudget } from '../../../src/base/memory-budget.ts'
import { ThreadMemory } from '../../../src/base/query-memory/account.ts'
import { MemoryPool, newPoolSetup } from '../../../src/base/query-memory/pool.ts'
import { reservationOf } from '../../../src/base/query-memory/reservation.ts'
import { MemoryQueue } from '../../query/memory-queue.ts'
import { KnownLosses } from './known-losses.ts'
import type { ReplayProgress, WorkersOptions } from './workers-options.ts'

/** What a worker needs of a log. */
export type ReadableLog = Omit<Log, 'append'>

interface Running {
  readonly index: number
  readonly shards: Map<number, HeldShard>
  /** For each shard that is being removed: called when the worker has removed it. */
  readonly leaving: Map<number, () => void>
  readonly outbox: WorkerOutbox
  worker: RunningWorker | null
  /** After a crash, the worker is `waiting` for its restart, and then `recovering` until its shards have caught up. */
  restart: 'waiting' | 'recovering' | null
  startedMs: number
  /** The number of consecutive crashes, for the back-off. */
  failures: number
  headBytes: number
}

export class StorageWorkers {
  #options: WorkersOptions
  readonly #running: Running[]
  readonly #requests = new PendingRequests()
  readonly #stamps: SharedArrayBuffer
  readonly #labelStamps: Int32Array
  #stopping = false
  /** The number of splits that have begun, and of those that have not ended. */
  readonly #splits = { begun: 0, running: 0 }
  #log: Promise<ReadableLog> | null = null
  /** The highest publisher epoch that any shard has seen, in snapshots or in the log. */
  publisher = 0
  readonly replay: ReplayProgress
  /** The memory that all queries share, in the workers and in the main thread. */
  readonly queryMemory: MemoryQueue
  readonly losses = new KnownLosses()
  /** The number of times a crashed worker was restarted. */
  restarts = 0
  /** Records that shards have skipped, because the log was damaged. */
  recordsLost = 0
  /** Those of the lost records that are in the log but cannot be read. */
  recordsCorrupt = 0

  constructor(options: WorkersOptions) {
    this.#options = options
    this.replay = options.replay
    const { workers, setup, held = Array.from({ length: setup.shardsTotal }, (_, shard) => shard) } = options
    const pool = new MemoryPool(newPoolSetup(setup.memory ?? memoryBudget(Infinity), workers))
    this.queryMemory = new MemoryQueue(new ThreadMemory(pool, options.collectGarbage), options.clock, options.freeBytes)
    this.#stamps = new SharedArrayBuffer(workers * 4)
    this.#labelStamps = new Int32Array(this.#stamps)
    this.#running = Array.from({ length: workers }, (_, index) => {
      const running: Running = {
        index,
        shards: new Map(held.filter((shard) => shard % workers === index).map((shard) => [shard, newShard(shard, setup.shardsTotal)])),
        leaving: new Map(),
        outbox: new WorkerOutbox(options.clock, (records, transfer) => this.#send(running, { kind: 'records', records }, transfer)),
        worker: null,
        restart: null,
        startedMs: 0,
        failures: 0,
        headBytes: 0,
      }
      return running
    })
  }

  get count(): number {
    return this.#running.length
  }

  /** An estimate of the memory that the series of all heads take. */
  get headBytes(): number {
    return this.#running.reduce((sum, { headBytes }) => sum + headBytes, 0)
  }

  /** How far the process is below its memory limit; 0 if that is not measured. */
  freeBytes(): number {
    return this.#options.freeBytes?.() ?? 0
  }

  /** A version number of a worker's labels. Cached responses about labels are valid while it stays the same. */
  labelStamp(worker: number): number {
    return Atomics.load(this.#labelStamps, worker)
  }

  /** Resolves when every shard has replayed its log. The log is a promise, so that it can open while the workers load snapshots. */
  async start(log: Promise<ReadableLog>): Promise<void> {
    this.#log = log
    await Promise.all(this.#running.map((running) => this.#start(running)))
  }

  async #start(running: Running): Promise<void> {
    const { compute, entry, setup } = this.#options
    running.startedMs = this.#options.clock.monotonicMs()
    const shards = [...running.shards.keys()]
    const opened = Array.from(running.shards.values(), (held) => new Promise<void>((resolve) => (held.onOpened = resolve)))
    const worker = await compute.start(
      entry,
      {
        ...setup,
        worker: running.index,
        shards,
        cancelFlags: this.#requests.flags,
        labelStamps: this.#stamps,
        queryPool: this.queryMemory.pool.setup,
      } satisfies WorkerSetup,
      (why) => this.#exited(running, why),
    )
    // If shards were added or dropped meanwhile, the worker has loaded the wrong ones, and must start again.
    if (this.#stopping || shards.join() !== [...running.shards.keys()].join()) return worker.end()
    running.worker = worker
    this.losses.set(running.index, [])
    worker.onMessage((message) => {
      noteWork('storage answer', (message as FromWorker).kind)
      this.#heard(running, message as FromWorker)
    })
    await Promise.all(shards.map((shard, i) => this.#catchUp(running, shard, opened[i]!)))
    if (running.worker === worker) running.restart = null
  }

  /** Resolves when a shard has applied all records that its log contained when it was opened. */
  async #catchUp(running: Running, shard: number, opened: Promise<void>): Promise<void> {
    const { worker } = running
    const held = running.shards.get(shard)
    const isHere = (): boolean => running.worker === worker && running.shards.get(shard) === held
    await opened
    const log = await this.#log!
    if (held === undefined || !isHere()) return
    if (this.#options.others?.isInUse(shard, held.log!) === false) {
      this.#send(running, { kind: 'caughtUp', shard })
      return void this.#join(running, log, shard, held.applied)
    }
    const end = log.end(shard)
    let { applied } = held
    this.#options.others?.saved(shard, applied)
    if (end === 0 && this.#options.others !== undefined) {
      // NATS may be down for long, so the replica catches up from the records on the local disk. The log is trimmed only up to the
      // snapshot, because the next start needs these records again.
      await log.trim(shard, applied + 1)
      applied = await this.#recall(running, held, shard, applied, () => !isHere())
      if (!isHere()) return
    }
    this.replay.total += Math.max(0, end - applied)
    const replayed = Promise.withResolvers<void>()
    if (applied < end) held.replay = { end, done: replayed.resolve }
    this.#follow(running, log, shard, applied + 1)
    if (applied < end) await replayed.promise
    if (isHere()) this.#send(running, { kind: 'caughtUp', shard })
  }

  #workerOf(shard: number): Running {
    return this.#running[shard % this.#running.length]!
  }

  holds(shard: number): boolean {
    return this.#workerOf(shard).shards.has(shard)
  }

  /** Offset of the last record that a shard has applied; 0 if it is not on this node. */
  appliedTo(shard: number): number {
    return this.#workerOf(shard).shards.get(shard)?.applied ?? 0
  }

  /** Offset of a shard's newest deferred record, or else of its last applied one. Records that the worker has yet to ack do not count. */
  receivedTo(shard: number): number {
    return this.#workerOf(shard).outbox.newestWaiting(shard) ?? this.appliedTo(shard)
  }

  /** Log and last record of a shard's replica; null if this node has none, or is opening it. */
  positionOf(shard: number): ReplicaPosition | null {
    const held = this.#workerOf(shard).shards.get(shard)
    if (held === undefined || held.log === null || (held.state.kind === 'joining' && held.replay !== null)) return null
    return { log: held.log, offset: this.receivedTo(shard) }
  }

  /** Returns false while this node determines where the log of a replica continues: other replicas may have more records. */
  isFollowing(shard: number): boolean {
    return this.#workerOf(shard).shards.get(shard)?.state.kind !== 'joining'
  }

  /** The modulus of a shard's replica; null if this node has none, or it is splitting. */
  modulusOf(shard: number): number | null {
    const held = this.#workerOf(shard).shards.get(shard)
    return held === undefined || held.splitsFrom !== null ? null : held.modulus
  }

  /** Whether a replica that has yet to split has the series of this shard, and will create its replica. */
  awaitsSplit(shard: number): boolean {
    for (let modulus = 1; modulus <= shard; modulus *= 2) {
      const held = this.#workerOf(shard % modulus).shards.get(shard % modulus)
      if ((held?.splitsFrom ?? held?.modulus) === modulus) return true
    }
    return false
  }

  /** Makes a TSDB snapshot of all shards. Throws UNAVAILABLE if one splits meanwhile, because the snapshot might lack its child. */
  async snapshotTo(directory: string, skipHead: boolean): Promise<void> {
    const { begun, running } = this.#splits
    if (running === 0) await this.requestAll(operations.snapshotTo, { directory, skipHead })
    if (running > 0 || this.#splits.begun !== begun)
      throw new PromhiveError('UNAVAILABLE', 'cannot create a snapshot while shards are splitting: try again afterwards')
  }

  /**
   * Opens another shard from its directory or, if `inLog` is given, as an empty shard at the start of the log with that first offset.
   * Resolves when the shard has caught up.
   * @param modulus the least modulus that the shard gets; an empty shard has no snapshot to take it from.
   */
  async hold(shard: number, inLog = 1, modulus = 1): Promise<void> {
    const running = this.#workerOf(shard)
    if (running.shards.has(shard)) return
    const held = newShard(shard, this.#options.setup.shardsTotal)
    running.shards.set(shard, held)
    // a worker that is being restarted opens the shard at its start
    if (running.worker === null) return
    const opened = new Promise<void>((resolve) => (held.onOpened = resolve))
    this.#send(running, { kind: 'adopt', shard, modulus })
    if (inLog !== 1) {
      await opened
      if (running.shards.get(shard) !== held) return
      held.log = inLog
      held.applied = inLog - 1
      // the skip marks the records of earlier logs as missing, and must precede the snapshot that `replaced` writes
      this.#send(running, { kind: 'skip', shard, until: inLog - 1 })
      this.#send(running, { kind: 'replaced', shard, first: inLog })
    }
    await this.#catchUp(running, shard, opened)
  }

  /** Removes a shard from this node because other nodes have it. Deletes its files, except for the blocks if `keepsBlocks` is set. */
  async drop(shard: number, keepsBlocks = false): Promise<void> {
    const running = this.#workerOf(shard)
    const held = running.shards.get(shard)
    if (held === undefined) return
    running.shards.delete(shard)
    running.outbox.forget(shard)
    running.outbox.flush()
    close(held)
    if (running.worker === null) return
    const gone = new Promise<void>((resolve) => running.leaving.set(shard, resolve))
    this.#send(running, { kind: 'abandon', shard, keepsBlocks })
    await gone
  }

  #applied(held: HeldShard | undefined, offset: number): void {
    if (held === undefined) return
    held.applied = offset
    if (offset >= (held.replay?.end ?? Infinity)) endReplay(held)
  }

  /**
   * In a hive, when a replica's log is lost or replaced: finds out where the replica continues, and follows the log from there.
   * @param offset the offset of the replica's last record.
   */
  async #join(running: Running, log: ReadableLog, shard: number, offset: number): Promise<void> {
    const held = running.shards.get(shard)
    if (held === undefined) return
    const joining = (held.state = { kind: 'joining' })
    endReplay(held)
    const isOver = (): boolean => held.state !== joining
    const before = { log: held.log!, offset: await this.#recall(running, held, shard, offset, isOver) }
    if (isOver()) return
    const position = await this.#options.others!.continueLog(shard, before, isOver)
    if (isOver()) return
    held.state = { kind: 'open' }
    if (position === null) return
    if (position.log !== before.log) {
      held.log = position.log
      this.#send(running, { kind: 'replaced', shard, first: position.log })
    }
    this.#follow(running, log, shard, position.offset + 1)
  }

  /**
   * Replays the received records that this node keeps on its disk, for when NATS has lost them or is down. Resolves with the offset of the
   * replica's last record.
   */
  async #recall(running: Running, held: HeldShard, shard: number, offset: number, isOver: () => boolean): Promise<number> {
    const { promise: replayed, resolve: done } = Promise.withResolvers<void>()
    held.replay = { end: Infinity, done }
    for await (const record of this.#options.others!.received(shard, offset + 1)) {
      if (isOver()) return offset
      if (this.#splitsAt(held, record)) await this.#split(running, held, shard, record)
      else this.#forward(running, shard, record)
      offset = record.offset
    }
    if (isOver()) return offset
    running.outbox.flush()
    held.replay = { end: offset, done }
    this.#applied(held, held.applied)
    return replayed.then(() => offset)
  }

  /**
   * Follows a shard's log and forwards its records to the worker. At a gap, a replica in a hive recovers from other nodes if it can.
   * Otherwise the lost records are skipped, and the shard continues after them.
   */
  #follow(running: Running, log: ReadableLog, shard: number, from: number): void {
    const { worker, outbox } = running
    const held = running.shards.get(shard)!
    let last = from - 1
    const cancel = log.follow(
      shard,
      from,
      (record) => {
        last = record.offset
        if (!this.#splitsAt(held, record)) return this.#forward(running, shard, record)
        cancel()
        void this.#split(running, held, shard, record).then((isOpen) => isOpen && this.#follow(running, log, shard, last + 1))
      },
      (why) => {
        if (running.worker !== worker || this.#stopping) return
        outbox.sendDeferred(shard)
        outbox.flush()
        const { logger, logDirectory, others } = this.#options
        if (others !== undefined && isLogLost(others, shard, { log: held.log!, offset: last }, why)) {
          logger.warn({ shard, applied: last, ...why }, 'NATS lacks records that this node has: it finds where the log continues')
          return void this.#join(running, log, shard, last)
        }
        if (why.kind === 'truncated' && others?.isPartial(shard) === true) {
          this.#send(running, { kind: 'skip', shard, until: why.first - 1 })
          this.#follow(running, log, shard, why.first)
          return
        }
        if (why.kind === 'truncated' && others?.isCopiedAnew(shard) === true) {
          endReplay(held)
          return
        }
        if (why.kind === 'regressed') {
          logger.error(
            { shard, log: logDirectory, applied: from - 1, ...why },
            'the log ends before what a shard has applied: its newest records are lost',
          )
          this.#applied(held, why.last)
          this.#send(running, { kind: 'regressed', shard, last: why.last })
          this.#follow(running, log, shard, why.last + 1)
          return
        }
        const until = why.kind === 'truncated' ? why.first - 1 : why.offset
        if (why.kind === 'truncated') this.recordsLost += why.first - from
        else {
          this.recordsLost++
          this.recordsCorrupt++
        }
        logger.error({ shard, log: logDirectory, until, ...why }, 'records of the log are damaged: the shard continues after them')
        this.#send(running, { kind: 'skip', shard, until })
        this.#follow(running, log, shard, until + 1)
      },
    )
    held.unfollow = cancel
  }

  #splitsAt(held: HeldShard, { bytes }: LogRecord): boolean {
    return this.#options.others !== undefined && modulusOfRecord(bytes) > held.modulus
  }

  /** Splits a shard, and then forwards the record that caused this. Resolves with false if the shard was closed meanwhile. */
  async #split(running: Running, held: HeldShard, shard: number, record: LogRecord): Promise<boolean> {
    const { clock, logger, others } = this.#options
    const { worker } = running
    const steps: SplitSteps = {
      isOver: () => this.#stopping || running.worker !== worker || running.shards.get(shard) !== held,
      request: (operation, request) => {
        running.outbox.flush()
        return this.requestOwner(shard, operation, request)
      },
      forward: () => this.#forward(running, shard, record),
      open: (child) => void (this.#stopping || this.hold(child)),
    }
    this.#splits.begun++
    this.#splits.running++
    held.splitsFrom = held.modulus
    await splitReplica(shard, held, modulusOfRecord(record.bytes), steps, { workers: this, others: others!, clock, logger })
    if (!steps.isOver()) held.splitsFrom = null
    this.#splits.running--
    others!.hasSplit()
    return !steps.isOver()
  }

  #forward(running: Running, shard: number, record: LogRecord): void {
    this.publisher = Math.max(this.publisher, record.publisher % publisherEpochs)
    const replay = running.shards.get(shard)?.replay ?? null
    if (replay === null && this.#options.others?.mayWait(shard) === true) running.outbox.defer({ shard, ...record })
    else running.outbox.add({ shard, ...record }, replay !== null && record.offset < replay.end)
  }

  /** Sends the deferred records of these shards to their workers now. */
  sendDeferred(shards: readonly number[]): void {
    for (const shard of shards) this.#workerOf(shard).outbox.sendDeferred(shard)
  }

  #send(running: Running, message: ToWorker, transfer: readonly ArrayBuffer[] = []): void {
    running.worker?.send(message, transfer)
  }

  #heard(running: Running, message: FromWorker): void {
    if ('headBytes' in message) {
      running.headBytes = message.headBytes
      this.#options.onHeadBytes?.(this.headBytes)
    }
    switch (message.kind) {
      case 'opened': {
        const held = running.shards.get(message.shard)
        if (held !== undefined) {
          held.state = { kind: 'open' }
          held.applied = message.applied
          held.log = message.log
          held.modulus = message.modulus
          held.onOpened()
        }
        this.publisher = Math.max(this.publisher, message.publisher)
        return
      }
      case 'losses':
        return this.losses.set(running.index, message.losses)
      case 'abandoned':
        running.leaving.get(message.shard)?.()
        running.leaving.delete(message.shard)
        return
      case 'applied': {
        const { offsets, refusals } = message
        for (let i = 0; i < offsets.length; i += 3) {
          const shard = offsets[i]!
          const offset = offsets[i + 1]!
          this.#applied(running.shards.get(shard), offset)
          if (this.replay.done < this.replay.total) this.replay.done++
          this.#options.onApplied(shard, offset, refusals?.get(i) ?? null, offsets[i + 2]!, running.shards.get(shard)?.modulus ?? 1)
        }
        return
      }
      case 'snapshot':
        this.#options.others?.saved(message.shard, message.applied)
        void trimLog(this.#log!, message.shard, message.trimBefore, this.#options)
        return
      case 'foreignDeletions':
        // Outside a hive, that worker has shard 0, and finds the deletions in its log.
        if (this.#options.others !== undefined) this.#send(this.#running[foreignBlocksWorker]!, message)
        return
      case 'answer':
        this.#requests.resolve(message.id, message.body)
        return
      case 'failure':
        this.#requests.reject(message.id, new PromhiveError(message.code, message.message, message.detail))
        return
      case 'log':
        this.#options.logger[message.level](message.fields, message.message)
        return
    }
  }

  #exited(running: Running, why: string): void {
    running.worker = null
    Atomics.add(this.#labelStamps, running.index, 1)
    running.outbox.clear()
    for (const held of running.shards.values()) close(held)
    for (const gone of running.leaving.values()) gone()
    running.leaving.clear()
    this.#requests.rejectOf(running.index, new PromhiveError('UNAVAILABLE', `storage worker ${running.index} ended: ${why}`))
    if (this.#stopping) return
    const { clock, random } = this.#options
    if (clock.monotonicMs() - running.startedMs >= restartDefault.quietMs) running.failures = 0
    const delayMs = Math.round(backOffMs(restartDefault, running.failures++, random))
    this.restarts++
    this.#options.logger.error({ worker: running.index, why, delayMs }, 'a storage worker ended and is started again')
    running.restart = 'waiting'
    clock.after(delayMs, () => {
      if (this.#stopping) return
      running.restart = 'recovering'
      // A worker that ends before it is ready also reports its exit, which has then scheduled the next start.
      this.#start(running).catch((thrown: unknown) => running.restart === 'waiting' || this.#exited(running, String(thrown)))
    })
  }

  /**
   * Sends a request to one worker, for all its series or only those of `shards`. The signal stops the worker at its next check.
   * @param transfer buffers of the request that are transferred to the worker.
   */
  request<Q, A>(
    worker: number,
    { name: op }: Operation<Q, A>,
    body: Q,
    signal?: Cancellation,
    shards: readonly number[] | null = null,
    transfer: readonly ArrayBuffer[] = [],
  ): Promise<A> {
    const running = this.#running[worker]!
    // A recovering worker lacks samples. In a hive, queries name their shards; other requests pass, because a replayed split needs them.
    if (running.worker === null || (running.restart !== null && (this.#options.others === undefined || shards !== null)))
      return Promise.reject(new PromhiveError('UNAVAILABLE', `storage worker ${worker} is not running`))
    // the request may need samples or series from records that are still deferred
    if (shards !== null) this.sendDeferred(shards)
    const reservation = reservationOf(signal)
    const response = this.#requests.add<A>(worker, signal, (id, slot) =>
      this.#send(running, { kind: 'request', id, slot, reservation: reservation?.slot ?? 0, op, body, shards }, transfer),
    )
    if (reservation !== null) {
      // the worker charges the reservation until it responds, even if the query has failed elsewhere
      const release = reservation.retain()
      response.then(release, release)
    }
    return response
  }

  /** Sends a request to the worker that owns a shard. */
  requestOwner<Q, A>(shard: number, operation: Operation<Q, A>, request: Q): Promise<A> {
    this.sendDeferred([shard])
    return this.request(this.#workerOf(shard).index, operation, request)
  }

  /** Sends a request to every worker. The responses are in the order of the workers. */
  readonly requestAll: SeriesHolders['requestAll'] = (operation, request, signal, gaps) => {
    if (gaps === undefined) return this.requestAbout(null, operation, request, signal)
    return this.losses.noting(gaps, operation.name, request, (omitted) => {
      const rest = omitted.size === 0 ? null : this.#running.flatMap(({ shards }) => [...shards.keys()]).filter((id) => !omitted.has(id))
      return this.requestAbout(rest, operation, request, signal)
    })
  }

  /** Like `requestAll`, but only for the series of some shards; null means all. */
  requestAbout<Q, A>(shards: readonly number[] | null, operation: Operation<Q, A>, request: Q, signal?: Cancellation): Promise<A[]> {
    return Promise.all(this.#running.map(({ index }) => this.request(index, operation, request, signal, shards)))
  }

  async setBlockOptions(blocks: WorkerSetup['blocks']): Promise<void> {
    this.#options = { ...this.#options, setup: { ...this.#options.setup, blocks } } // for workers that restart
    await this.requestAll(operations.setBlockOptions, blocks)
  }

  /** @param capacity that of each worker. */
  async resizeExemplars(capacity: number): Promise<void> {
    this.#options = { ...this.#options, setup: { ...this.#options.setup, exemplarsMax: capacity } }
    await this.requestAll(operations.resizeExemplars, { capacity })
  }

  /** Ends the workers without snapshots, because opening the storage has failed. */
  async giveUp(): Promise<void> {
    this.#stopping = true
    await Promise.all(this.#running.map(async ({ worker }) => worker?.end()))
  }

  /** Snapshots every shard and ends the workers. */
  async stop(): Promise<void> {
    this.#stopping = true
    for (const running of this.#running) {
      for (const held of running.shards.values()) held.unfollow()
      running.outbox.sendAllDeferred()
    }
    await Promise.allSettled(this.#running.map((running) => this.request(running.index, closeWorker, null)))
    await Promise.all(this.#running.map(async (running) => running.worker?.end()))
  }
}
