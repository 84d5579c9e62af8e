// Manages the storage worker threads from the main thread: starts them, assigns shards to them, and sends them
// requests. Their records come from log-feeder.ts. A worker that dies is restarted, and recovers from its snapshots and
// the log. worker-resize.ts changes their number.
//
// A `Running` is one worker; its field `worker` is the thread, or null while there is none. In a hive, records of a
// shard that another node serves may be deferred: they wait in the worker's outbox, and are sent before a request reads
// that shard.
import type { Cancellation } from '../../../core/base/cancel.ts'
import { messageOf, PromhiveError } from '../../../core/base/errors.ts'
import { noteWork } from '../../../core/base/thread/work.ts'
import { backOffMs, restartDefault } from '../../../core/base/back-off.ts'
import { failure, success, type Result } from '../../../core/base/result.ts'
import { close, newShard, unfollow, whenOpened } from './held-shard.ts'
import { OverdueRecords } from './overdue-records.ts'
import { PendingRequests } from './pending-requests.ts'
import {
  closeWorker,
  handOver,
  operations,
  type HandedOver,
  type Operation,
  type SeriesHolders,
} from '../shared/operations.ts'
import type { DecisionRange } from '../shared/decisions.ts'
import type { ReplicaPosition } from './other-replicas.ts'
import { isServing, isSteady, newWorkers, type Running } from './running-worker.ts'
import { combinedState, type InheritedState } from '../shared/inherited-state.ts'
import {
  foreignBlocksWorker,
  type FromWorker,
  type WorkerSetup,
  type WorkerStatus,
  type ToWorker,
} from '../shared/worker-protocol.ts'
import { memoryBudget } from '../../../core/base/memory/memory-budget.ts'
import { ThreadMemory } from '../../../core/base/query-memory/account.ts'
import { MemoryPool, newPoolSetup } from '../../../core/base/query-memory/pool.ts'
import { reservationOf } from '../../../core/base/query-memory/reservation.ts'
import { MemoryQueue } from './memory-queue.ts'
import { KnownLosses } from './known-losses.ts'
import { LogFeeder, type ReadableLog } from './log-feeder.ts'
import { handleAcks } from './worker-acks.ts'
import { WorkerLoad } from './worker-load.ts'
import type { ReplayProgress, WorkersOptions } from './workers-options.ts'

export type { ReadableLog }

const unsteadyReason = 'a shard is being opened, split or removed'
/** The first offset of a shard's original log. A log that replaces it begins later. */
const originalLogStart = 1
const allShards = null

export class StorageWorkers {
  #options: WorkersOptions
  #running: readonly Running[]
  /** Set while the workers are being replaced. Requests and changes of shards wait for it. */
  #replacing: Promise<void> | null = null
  readonly #requests = new PendingRequests()
  readonly #feeder: LogFeeder
  readonly #labelStampsBuffer: SharedArrayBuffer
  readonly #labelStamps: Int32Array
  #isStopping = false
  /** The highest publisher epoch in the snapshots that shards were opened from. An epoch numbers a node's starts. */
  #snapshotEpoch = 0
  readonly replay: ReplayProgress
  /** The memory that all queries share, in the workers and in the main thread. */
  readonly queryMemory: MemoryQueue
  /** The time ranges in which this node's replicas may lack samples. */
  readonly losses = new KnownLosses()
  /** The acknowledged writes that reads must wait for. Always empty in a hive. */
  readonly overdue = new OverdueRecords()
  /** The number of times a crashed worker was restarted. */
  restarts = 0
  readonly load: WorkerLoad
  /**
   * For each change of the number of workers: the last status of the old ones, and the first of the new ones.
   * `storageMetrics` takes the entries out, and uses them to continue the counters of the old workers.
   */
  readonly replacements: Readonly<Record<'before' | 'after', readonly WorkerStatus[]>>[] = []

  constructor(options: WorkersOptions) {
    this.#options = options
    this.replay = options.replay
    this.#feeder = new LogFeeder(options, this, () => this.#isStopping)
    this.load = new WorkerLoad(options.clock)
    const {
      workers,
      workersMax = workers,
      setup,
      held = Array.from({ length: setup.shardsTotal }, (_, shard) => shard),
    } = options

    const { memory = memoryBudget(Infinity) } = setup
    const pool = new MemoryPool(newPoolSetup(memory, workersMax))
    // The allocator keeps most of what queries free, so they must leave room for a burst of scrapes and writes
    const reserveBytes = memory.limitBytes === Infinity ? 0 : memory.scrapeBytes
    const freeBytes = options.freeBytes && (() => this.freeBytes() - reserveBytes)
    this.queryMemory = new MemoryQueue(new ThreadMemory(pool, options.collectGarbage), options.clock, freeBytes)

    this.#labelStampsBuffer = new SharedArrayBuffer(workersMax * Int32Array.BYTES_PER_ELEMENT)
    this.#labelStamps = new Int32Array(this.#labelStampsBuffer)
    const shards = new Map(held.map((shard) => [shard, newShard(shard, setup.shardsTotal)]))
    this.#running = newWorkers(shards, workers, options.clock, this.load)
  }

  get count(): number {
    return this.#running.length
  }

  /** The highest publisher epoch that any shard has seen, in snapshots or in the log. */
  get publisher(): number {
    return Math.max(this.#snapshotEpoch, this.#feeder.publisher)
  }

  get recordsLost(): number {
    return this.#feeder.recordsLost
  }

  get recordsCorrupt(): number {
    return this.#feeder.recordsCorrupt
  }

  /** An estimate of the memory that the series of all heads take. */
  get headBytes(): number {
    return this.#running.reduce((sum, { headBytes }) => sum + headBytes, 0)
  }

  get series(): number {
    return this.#running.reduce((sum, { series }) => sum + series, 0)
  }

  /** How far the process is below its memory limit; 0 if that is not measured. */
  freeBytes(): number {
    return this.#options.freeBytes?.() ?? 0
  }

  /** A version number of a worker's labels. Cached responses about labels are valid while it stays the same. */
  labelStamp(worker: number): number {
    return Atomics.load(this.#labelStamps, worker)
  }

  /**
   * Resolves when every shard has replayed its log. The log is a promise, so that it can open while the workers load
   * snapshots.
   */
  async start(log: Promise<ReadableLog>): Promise<void> {
    this.#feeder.start(log)
    await Promise.all(this.#running.map((running) => this.#start(running)))
  }

  async #start(running: Running): Promise<void> {
    const opened = await this.#startThread(running)
    if (opened !== null) await this.#catchUp(running, opened)
  }

  /**
   * Resolves with a promise for each shard, which resolves when the shard is open. Resolves with null if the thread has
   * been ended again.
   */
  async #startThread(running: Running, inherited?: InheritedState): Promise<Map<number, Promise<void>> | null> {
    const { compute, entry, setup } = this.#options
    running.startedMs = this.#options.clock.monotonicMs()
    const shards = [...running.shards.keys()]
    const opened = new Map(Array.from(running.shards, ([shard, held]) => [shard, whenOpened(held)]))
    const worker = await compute.start(
      entry,
      {
        ...setup,
        worker: running.index,
        workers: this.count,
        shards,
        residentBytesMax: Math.floor(setup.residentBytesMax / this.count),
        exemplarsMax: Math.floor(setup.exemplarsMax / this.count),
        cancelFlags: this.#requests.flags,
        labelStamps: this.#labelStampsBuffer,
        queryPool: this.queryMemory.pool.setup,
        inherited,
      } satisfies WorkerSetup,
      (why) => this.#handleExit(running, why),
    )

    // If shards were added or dropped meanwhile, the worker has loaded the wrong ones, and must start again.
    const haveShardsChanged = shards.join() !== [...running.shards.keys()].join()
    if (this.#isStopping || haveShardsChanged) return worker.end().then(() => null)

    running.worker = worker
    this.losses.set(running.index, [])
    worker.onMessage((message) => {
      noteWork('storage answer', (message as FromWorker).kind)
      this.#handleMessage(running, message as FromWorker)
    })
    return opened
  }

  async #catchUp(running: Running, opened: ReadonlyMap<number, Promise<void>>): Promise<void> {
    const { worker } = running
    await Promise.all(
      Array.from(opened, ([shard, isOpen]) => this.#feeder.catchUp(running, shard, isOpen, { endsWithoutLog: true })),
    )
    if (running.worker === worker) running.restart = null
  }

  /** The requests and responses that would fail if the workers were replaced now. A resize waits for them to end. */
  unrepeatable(): readonly object[] {
    return [...this.#requests.outsideQueries(), ...this.queryMemory.responses()]
  }

  /** Why the workers cannot be replaced now; null if they can. */
  async obstacle(): Promise<string | null> {
    if (!this.#isSteady()) return unsteadyReason
    // A trial saves nothing, and only asks each worker for an obstacle
    const responses = await this.requestAll(handOver, { isTrial: true })
    return responses.find(({ problem }) => problem !== null)?.problem ?? null
  }

  #isSteady(): boolean {
    if (this.#isStopping || this.#replacing !== null) return false
    return this.#feeder.splits.running === 0 && this.#running.every(isSteady)
  }

  /** Starts threads that load the code for `count` workers. Resolves with a function that ends the unused ones. */
  async prepare(count: number): Promise<() => void> {
    const { compute, entry } = this.#options
    return (await compute.prepare?.(entry, count)) ?? (() => {})
  }

  /**
   * Replaces all workers by `count` new ones; see worker-resize.ts. Resolves with null, or with the reason why nothing
   * has changed.
   */
  async replace(count: number): Promise<string | null> {
    if (!this.#isSteady()) return unsteadyReason
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#replacing = promise
    try {
      const { value: handedOver, problem } = await this.#handOver()
      if (problem !== null) return problem
      await this.losses.replacing(() => this.#takeOver(handedOver, count))
      return null
    } finally {
      this.#replacing = null
      resolve()
    }
  }

  /**
   * Stops sending records, and makes the workers save all shards. If that fails, the workers continue, and the reason
   * is returned.
   */
  async #handOver(): Promise<Result<HandedOver[]>> {
    // Kept to detect a worker that crashes during the handover
    const threads = this.#running.map(({ worker }) => worker)
    this.#stopFollowing()
    const responses = await Promise.all(
      this.#running.map(({ index }) =>
        this.#request(index, handOver, { isTrial: false }).catch((thrown: unknown) => failure(messageOf(thrown))),
      ),
    )

    const survivors = this.#running.filter(({ worker, index }) => worker === threads[index])
    const hasCrashed = survivors.length < threads.length
    const refusal = hasCrashed ? failure(unsteadyReason) : responses.find((response) => response.problem !== null)
    if (refusal === undefined) return success(responses.map(({ value }) => value!))
    for (const running of survivors)
      for (const shard of running.shards.keys()) await this.#feeder.resume(running, shard)
    return refusal
  }

  /** Ends the old workers, and starts `count` new ones from the snapshots that `#handOver` has saved. */
  async #takeOver(handedOver: readonly HandedOver[], count: number): Promise<void> {
    const oldWorkers = this.#running
    for (const running of oldWorkers) running.isRetired = true
    await Promise.allSettled(oldWorkers.map(({ index }) => this.#request(index, closeWorker, { isSaved: true })))
    await Promise.all(oldWorkers.map(async ({ worker }) => worker?.end()))
    for (const { index } of oldWorkers) this.queryMemory.pool.setHeadBytes(index, 0)

    const shards = new Map(oldWorkers.flatMap((running) => [...running.shards]).sort(([a], [b]) => a - b))
    const { headBytes, series } = this
    this.#running = newWorkers(shards, count, this.#options.clock, this.load)
    // Estimates until the new workers report their own, so that limits do not see empty heads
    for (const running of this.#running)
      Object.assign(running, { headBytes: headBytes / count, series: series / count })

    const inherited = combinedState(handedOver)
    const firstStatuses = await Promise.all(
      this.#running.map((running) => this.#startSuccessor(running, inherited).catch(() => [])),
    )
    this.replacements.push({ before: handedOver.map(({ status }) => status), after: firstStatuses.flat() })
  }

  /**
   * Starts a worker whose shards have just been saved. Resolves with its first status, or with an empty list if it has
   * ended again. If it fails, `#handleExit` restarts the worker.
   */
  async #startSuccessor(running: Running, inherited: InheritedState): Promise<WorkerStatus[]> {
    const appliedBefore = new Map(Array.from(running.shards, ([shard, held]) => [shard, held.applied]))
    const opened = await this.#startThread(running, inherited)
    const { worker } = running
    // The response follows all messages about the shards that the worker has loaded
    const status = await this.#request(running.index, operations.status, null)
    if (opened === null || running.worker !== worker) return []

    const isComplete = running.shards.entries().every(([shard, held]) => held.applied === appliedBefore.get(shard))
    if (isComplete) {
      for (const shard of running.shards.keys()) await this.#feeder.resume(running, shard)
    } else {
      // A snapshot could not be read, so the shard lacks samples until it has replayed its log
      running.restart = 'recovering'
      void this.#catchUp(running, opened)
    }
    return [status]
  }

  #stopFollowing(): void {
    for (const running of this.#running) {
      for (const held of running.shards.values()) unfollow(held)
      running.outbox.sendAllDeferred()
    }
  }

  /** Runs the task now, or when the workers have been replaced. */
  #whenReplaced<T>(task: () => Promise<T>): Promise<T> {
    return this.#replacing === null ? task() : this.#replacing.then(() => this.#whenReplaced(task))
  }

  /** Runs a task that reads samples, once the workers have all writes that have been acknowledged so far. */
  #whenReadable<T>(signal: Cancellation | undefined, task: () => Promise<T>): Promise<T> {
    return this.#whenReplaced(() => {
      // A worker that is not serving refuses the request at once
      if (this.overdue.isEmpty || !this.#running.every(isServing)) return task()
      return this.overdue.wait(signal).then(() => this.#whenReplaced(task))
    })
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

  /**
   * Offset of a shard's newest deferred record, or else of its last applied one. Records that the worker has yet to ack
   * do not count.
   */
  receivedTo(shard: number): number {
    return this.#workerOf(shard).outbox.newestDeferred(shard) ?? this.appliedTo(shard)
  }

  /** Log and last record of a shard's replica; null if this node has none, or is opening it. */
  positionOf(shard: number): ReplicaPosition | null {
    const held = this.#workerOf(shard).shards.get(shard)
    if (held === undefined || held.log === null) return null
    // While a replica without a log replays records from the local disk, its position is not final
    if (held.state.kind === 'joining' && held.replay !== null) return null
    return { log: held.log, offset: this.receivedTo(shard) }
  }

  /**
   * Returns false while this node determines where the log of a replica continues: other replicas may have more
   * records.
   */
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
    // Checks each ancestor: at a smaller modulus, the series of this shard belong to `shard % modulus`
    for (let modulus = 1; modulus <= shard; modulus *= 2) {
      const ancestor = this.#workerOf(shard % modulus).shards.get(shard % modulus)
      const modulusBeforeSplit = ancestor?.splitsFrom ?? ancestor?.modulus
      if (modulusBeforeSplit === modulus) return true
    }
    return false
  }

  /**
   * Makes a TSDB snapshot of all shards. Throws UNAVAILABLE if one splits meanwhile, because the snapshot might lack
   * its child.
   */
  async snapshotTo(directory: string, skipHead: boolean): Promise<void> {
    const { begun, running } = this.#feeder.splits
    if (running === 0) await this.requestAll(operations.snapshotTo, { directory, skipHead })
    if (running > 0 || this.#feeder.splits.begun !== begun)
      throw new PromhiveError(
        'UNAVAILABLE',
        'cannot create a snapshot while shards are splitting: try again afterwards',
      )
  }

  /**
   * Opens another shard from its directory. Resolves when the shard has caught up.
   * @param logStart the first offset of the log at whose start an empty shard begins.
   * @param modulus the minimum modulus of the shard. It is needed for an empty shard, which has no snapshot with one.
   */
  async hold(shard: number, logStart = originalLogStart, modulus = 1): Promise<void> {
    while (this.#replacing !== null) await this.#replacing
    const running = this.#workerOf(shard)
    if (running.shards.has(shard)) return
    const held = newShard(shard, this.#options.setup.shardsTotal)
    running.shards.set(shard, held)
    // a worker that is being restarted opens the shard at its start
    if (running.worker === null) return

    const opened = whenOpened(held)
    this.#sendMessage(running, { kind: 'adopt', shard, modulus })
    if (logStart !== originalLogStart) {
      await opened
      if (running.shards.get(shard) !== held || running.worker === null) return
      held.log = logStart
      held.applied = logStart - 1
      // the skip marks the records of earlier logs as missing, and must precede the snapshot that `replaced` writes
      this.#sendMessage(running, { kind: 'skip', shard, until: logStart - 1, cause: 'formerLog' })
      this.#sendMessage(running, { kind: 'replaced', shard, first: logStart })
    }
    await this.#feeder.catchUp(running, shard, opened)
  }

  /**
   * Removes a shard from this node because other nodes have it. Deletes its files, except for the blocks if
   * `keepsBlocks` is set.
   */
  async drop(shard: number, keepsBlocks = false): Promise<void> {
    while (this.#replacing !== null) await this.#replacing
    const running = this.#workerOf(shard)
    const held = running.shards.get(shard)
    if (held === undefined) return
    running.shards.delete(shard)
    running.outbox.forget(shard)
    running.outbox.flush()
    close(held)
    if (running.worker === null) return
    const removed = new Promise<void>((resolve) => running.leaving.set(shard, resolve))
    this.#sendMessage(running, { kind: 'abandon', shard, keepsBlocks })
    await removed
  }

  /** Makes a replica that has stopped following its log determine again where it continues, as after a restart. */
  async followAgain(shard: number): Promise<void> {
    while (this.#replacing !== null) await this.#replacing
    await this.#feeder.followAgain(this.#workerOf(shard), shard)
  }

  /** Sends the deferred records of these shards to their workers now. */
  sendDeferred(shards: readonly number[]): void {
    for (const { outbox } of this.#running) outbox.sendDeferred(shards)
  }

  #sendMessage(running: Running, message: ToWorker, transfer: readonly ArrayBuffer[] = []): void {
    running.worker?.send(message, transfer)
  }

  #handleMessage(running: Running, message: FromWorker): void {
    if ('headBytes' in message) {
      running.headBytes = message.headBytes
      running.series = message.series ?? running.series
      this.#options.onHeadBytes?.(this.headBytes)
    }
    switch (message.kind) {
      case 'opened': {
        const held = running.shards.get(message.shard)
        if (held !== undefined) {
          held.state = { kind: 'open' }
          held.applied = message.applied
          held.allStoredFrom = Infinity
          held.log = message.log
          held.modulus = message.modulus
          this.overdue.noteApplied(message.shard, message.applied)
          held.onOpened()
        }
        this.#snapshotEpoch = Math.max(this.#snapshotEpoch, message.publisher)
        return
      }
      case 'losses':
        if (!running.isRetired) this.losses.set(running.index, message.losses)
        return
      case 'abandoned':
        running.leaving.get(message.shard)?.()
        running.leaving.delete(message.shard)
        return
      case 'applied':
        handleAcks(running, message, this, this.#options)
        return
      case 'snapshot':
        this.#options.others?.saved(message.shard, message.applied)
        void this.#feeder.trim(running, message.shard, message.trimBefore)
        return
      case 'foreignDeletions':
        this.#sendMessage(this.#running[foreignBlocksWorker]!, message)
        return
      case 'answer':
        this.#requests.addWork(message.id, message.workMs)
        this.#requests.resolve(message.id, message.body)
        return
      case 'failure':
        this.#requests.addWork(message.id, message.workMs)
        this.#requests.reject(message.id, new PromhiveError(message.code, message.message, message.detail))
        return
      case 'log':
        this.#options.logger[message.level](message.fields, message.message)
        return
    }
  }

  /** Fails the requests of a thread that has ended. Unless the end was intended, restarts it after a back-off. */
  #handleExit(running: Running, why: string): void {
    running.worker = null
    // Invalidates the cached responses about this worker's labels
    Atomics.add(this.#labelStamps, running.index, 1)
    this.queryMemory.pool.setBorrowedBytes(running.index, 0)
    running.outbox.clear()
    for (const endLoadTask of running.endLoadTasks.splice(0)) endLoadTask()
    const ended = new PromhiveError('UNAVAILABLE', `storage worker ${running.index} ended: ${why}`)
    this.#requests.rejectAllTo(running.index, ended)
    // The shards of a replaced worker belong to its successors
    if (running.isRetired) return

    this.overdue.failWaitingReads(ended)
    for (const held of running.shards.values()) close(held)
    for (const removed of running.leaving.values()) removed()
    running.leaving.clear()
    if (this.#isStopping) return

    const { clock, random } = this.#options
    if (clock.monotonicMs() - running.startedMs >= restartDefault.quietMs) running.failures = 0
    const delayMs = Math.round(backOffMs(restartDefault, running.failures, random))
    running.failures++
    this.restarts++
    this.#options.logger.error({ worker: running.index, why, delayMs }, 'a storage worker ended and is started again')
    running.restart = 'waiting'
    clock.after(delayMs, () => {
      if (this.#isStopping) return
      running.restart = 'recovering'
      // A worker that ends before it is ready also reports its exit, which has then scheduled the next start.
      this.#start(running).catch((thrown: unknown) => {
        if (running.restart !== 'waiting') this.#handleExit(running, String(thrown))
      })
    })
  }

  /**
   * Sends a request to one worker. The signal stops the worker at its next check.
   * @param transfer buffers of the request that are transferred to the worker.
   */
  request<Q, A>(
    worker: number,
    operation: Operation<Q, A>,
    body: Q,
    signal?: Cancellation,
    transfer: readonly ArrayBuffer[] = [],
  ): Promise<A> {
    return this.#whenReplaced(() => this.#request(worker, operation, body, signal, allShards, transfer))
  }

  /** Sends a request to the only worker. Resolves with null if there are several. */
  requestOnly<Q, A>(
    operation: Operation<Q, A>,
    body: Q,
    signal: Cancellation,
    shards?: readonly number[],
  ): Promise<A | null> {
    return this.#whenReadable(signal, () =>
      this.count === 1 ? this.#request(0, operation, body, signal, shards) : Promise.resolve(null),
    )
  }

  /** @param shards limits the request to the series of these shards; null means all. */
  #request<Q, A>(
    worker: number,
    { name: op }: Operation<Q, A>,
    body: Q,
    signal?: Cancellation,
    shards: readonly number[] | null = null,
    transfer: readonly ArrayBuffer[] = [],
  ): Promise<A> {
    const running = this.#running[worker]
    // A recovering worker lacks samples, so it must not serve queries. A single server refuses all requests. A hive
    // refuses only queries, which name their shards, because replaying a split needs other requests.
    const isRefusedInRecovery = this.#options.others === undefined || shards !== null
    if (!running?.worker || (running.restart !== null && isRefusedInRecovery))
      return Promise.reject(new PromhiveError('UNAVAILABLE', `storage worker ${worker} is not running`))

    // the request may need samples or series from records that are still deferred
    if (shards !== null) this.sendDeferred(shards)
    const reservation = reservationOf(signal)
    const response = this.#requests.add<A>(worker, signal, (id, slot) =>
      this.#sendMessage(
        running,
        { kind: 'request', id, slot, reservation: reservation?.slot ?? 0, op, body, shards },
        transfer,
      ),
    )

    // Slows the feeding of records meanwhile, so that a backlog cannot starve the request
    const endRequest = running.outbox.backlog.beginRequest()
    response.then(endRequest, endRequest)
    if (reservation !== null) {
      // the worker charges the reservation until it responds, even if the query has failed elsewhere
      const release = reservation.retain()
      const endTask = this.load.begin(worker, 'query')
      const end = (): void => {
        endTask()
        release()
      }
      response.then(end, end)
    }
    return response
  }

  /** Sends a request to the worker that owns a shard. */
  requestOwner<Q, A>(shard: number, operation: Operation<Q, A>, request: Q): Promise<A> {
    return this.#whenReplaced(() => {
      this.sendDeferred([shard])
      return this.#request(this.#workerOf(shard).index, operation, request)
    })
  }

  /**
   * Which samples a shard has stored or dropped from an offset on, for remote write. Usually the acks have shown that
   * all were stored, which saves waking the worker.
   */
  readonly decisions = async (shard: number, from: number): Promise<DecisionRange | null> => {
    const held = this.#workerOf(shard).shards.get(shard)
    // `records` lists only those with late or dropped samples, so an empty list means that all were stored
    if (held !== undefined && held.allStoredFrom <= from && from <= held.applied)
      return { until: held.applied, records: [] }
    return this.requestOwner(shard, operations.decisions, { shard, from })
  }

  /**
   * Sends a request to every worker. The responses are in the order of the workers. Known losses of samples are noted
   * in `gaps`, and their shards may be omitted.
   */
  readonly requestAll: SeriesHolders['requestAll'] = (operation, request, signal, gaps) => {
    if (gaps === undefined) return this.requestAbout(allShards, operation, request, signal)
    return this.losses.readNotingGaps(gaps, operation.name, request, (omitted) => {
      if (omitted.size === 0) return this.requestAbout(allShards, operation, request, signal)
      const heldShards = this.#running.flatMap(({ shards }) => [...shards.keys()])
      const readableShards = heldShards.filter((shard) => !omitted.has(shard))
      return this.requestAbout(readableShards, operation, request, signal)
    })
  }

  /** Like `requestAll`, but only for the series of some shards; null means all. */
  requestAbout<Q, A>(
    shards: readonly number[] | null,
    operation: Operation<Q, A>,
    request: Q,
    signal?: Cancellation,
  ): Promise<A[]> {
    return this.#whenReadable(signal, () =>
      Promise.all(this.#running.map(({ index }) => this.#request(index, operation, request, signal, shards))),
    )
  }

  async setBlockOptions(blocks: WorkerSetup['blocks']): Promise<void> {
    this.#options = { ...this.#options, setup: { ...this.#options.setup, blocks } } // for workers that restart
    await this.requestAll(operations.setBlockOptions, blocks)
  }

  /** @param capacity the number of exemplars for all workers together. */
  async resizeExemplars(capacity: number): Promise<void> {
    this.#options = { ...this.#options, setup: { ...this.#options.setup, exemplarsMax: capacity } }
    await this.#whenReplaced(() =>
      this.requestAll(operations.resizeExemplars, { capacity: Math.floor(capacity / this.count) }),
    )
  }

  /** Ends the workers without snapshots, because opening the storage has failed. */
  async giveUp(): Promise<void> {
    this.#isStopping = true
    await Promise.all(this.#running.map(async ({ worker }) => worker?.end()))
  }

  /** Snapshots every shard and ends the workers. */
  async stop(): Promise<void> {
    while (this.#replacing !== null) await this.#replacing
    this.#isStopping = true
    this.#stopFollowing()
    await Promise.allSettled(
      this.#running.map((running) => this.#request(running.index, closeWorker, { isSaved: false })),
    )
    await Promise.all(this.#running.map(async (running) => running.worker?.end()))
  }
}
