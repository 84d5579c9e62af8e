// Dispatches a storage worker's requests to their handlers, and sends the responses. Requests that arrive while another
// one runs are queued, and one starts per turn of the event loop. A long request pauses for them and for records
// (tasks.ts).
//
// A request's `reservation` identifies its query in the pool of query memory, which also knows whether a rule runs that
// query. Requests of rules have priority.
import { noteProgress } from '../../src/core/base/thread/progress.ts'
import { noteWork } from '../../src/core/base/thread/work.ts'
import { PromhiveError, queryFailureDetail } from '../../src/core/base/errors.ts'
import { hiveShardsMax } from '../../protocols/bus/shard-numbers.ts'
import type { Logger } from '../../src/core/base/logger.ts'
import type {
  WorkerPorts,
  WorkerResponse,
  RequestContext,
  RequestHandler,
} from '../../src/storage/shards/worker/state.ts'
import type { FromWorker, ToWorker, WorkerSetup } from '../../src/storage/shards/shared/worker-protocol.ts'
import { closeWorker, operations, type RequestOf } from '../../src/storage/shards/shared/operations.ts'
import type { workerRequests } from './requests.ts'
import { WorkerTasks } from '../../src/storage/shards/worker/tasks.ts'
import { WorkMeter, type Work } from '../../src/storage/shards/worker/work-meter.ts'
import type { ThreadMemory } from '../../src/core/base/query-memory/account.ts'
import type { BlockDamage } from '../../src/storage/shards/worker/repair/block-damage.ts'
import type { HintedRecords } from '../../src/storage/shards/worker/hints/hinted-records.ts'
import { lossesOf, spansOf } from '../../src/storage/shards/shared/losses.ts'

export type WorkerRequest = Extract<ToWorker, { kind: 'request' }>

export type RequestDispatcherDependencies = Readonly<{
  handlers: ReturnType<typeof workerRequests>
  setup: WorkerSetup
  ports: WorkerPorts
  log: Logger
  send: (message: FromWorker, transfer?: readonly ArrayBuffer[]) => void
  /** Records the damaged blocks that failed reads reveal. `found` counts the damages so far. */
  damage: BlockDamage
  /**
   * Discards a shard's hinted records, which writers have sent directly while the log was unavailable, if a failed read
   * reveals damage in their files.
   */
  hinted: Pick<HintedRecords, 'noteDamage'>
  memory: ThreadMemory
  /** Handles the messages that have arrived during a request. Records are applied at once, and requests are queued. */
  takeMessages: () => void
  /** Closes the worker synchronously; see `closeWorker`. */
  close: (isSaved: boolean) => void
}>

/** Makes the meter charge the time to no request. */
const unchargedWork = null

export class RequestDispatcher {
  readonly #deps: RequestDispatcherDependencies
  readonly #nextTurn: (task: () => void) => void
  readonly #queue: WorkerRequest[] = []
  /** Runs long requests in time slices. */
  readonly tasks: WorkerTasks
  /** Adds up the working time of each request, which its response reports. */
  readonly #meter: WorkMeter
  /** Shared with the main thread, which cancels a request by setting the element at the request's `slot`. */
  readonly #cancelFlags: Int32Array
  readonly #handlers: Readonly<Record<string, RequestHandler<unknown, unknown> | undefined>>

  constructor(deps: RequestDispatcherDependencies) {
    const { setup, ports } = deps
    this.#deps = deps
    this.#meter = new WorkMeter(ports.clock)
    this.#handlers = deps.handlers as Readonly<Record<string, RequestHandler<unknown, unknown>>>
    this.#nextTurn = ports.nextTurn ?? ((task) => void ports.clock.after(0, task))
    this.#cancelFlags = new Int32Array(setup.cancelFlags)
    this.tasks = new WorkerTasks(ports.clock, setup.sliceMs, this.#nextTurn, () => this.#beginDuringPause())
  }

  /** Starts the next queued request while another one is paused. Returns whether it has started one. */
  #beginDuringPause(): boolean {
    const [next] = this.#queue
    // The request that closes the worker waits until no other request runs
    if (next === undefined || next.op === closeWorker.name) return false
    this.#queue.shift()
    this.#begin(next)
    return true
  }

  /**
   * Starts a request, or queues it behind others.
   * @param state `busy` if another request runs, further up the call stack.
   */
  take(request: WorkerRequest, state: 'busy' | 'idle'): void {
    if (state === 'idle' && this.#queue.length === 0) return this.#beginNow(request)

    const wasEmpty = this.#queue.length === 0
    this.#queue.splice(this.#queuePositionOf(request), 0, request)
    if (wasEmpty) this.#nextTurn(this.#beginNext)
  }

  /**
   * Starts a request without queueing it. If it took long, all messages that have arrived meanwhile are fetched at
   * once, so that records and the requests of rules can overtake the rest. The thread's message port keeps their order.
   */
  #beginNow(request: WorkerRequest): void {
    const { ports, setup, takeMessages } = this.#deps
    const startMs = ports.clock.monotonicMs()
    this.#begin(request)
    if (request.op === closeWorker.name) return

    const tookLong = ports.clock.monotonicMs() - startMs > setup.sliceMs
    if (tookLong) takeMessages()
  }

  /** Requests of rules go before all other requests, each of which may run for long until its first pause. */
  #queuePositionOf({ reservation }: WorkerRequest): number {
    const { pool } = this.#deps.memory
    if (!pool.isOfRule(reservation)) return this.#queue.length
    // After the last queued request of a rule, or at the front if there is none
    return this.#queue.findLastIndex((other) => pool.isOfRule(other.reservation)) + 1
  }

  readonly #beginNext = (): void => {
    const request = this.#queue.shift()
    if (request !== undefined) this.#begin(request)
    if (this.#queue.length > 0) this.#nextTurn(this.#beginNext)
  }

  /** Starts a request. The response is sent synchronously unless the handler pauses or returns a promise. */
  #begin(request: WorkerRequest): void {
    const { send, close, memory, damage } = this.#deps
    noteWork('request', request.op)
    if (request.op === closeWorker.name) {
      close((request.body as RequestOf<typeof closeWorker>).isSaved)
      send({ kind: 'answer', id: request.id, body: null, workMs: 0 })
      return
    }

    const context = this.#createContext(request)
    const work: Work = { ms: 0 }
    const damageCountBefore = damage.found

    const releaseMemory = (): void => {
      context.memory.close()
      // This must precede the response, because the main thread then gives the request's memory to other queries
      memory.limitGarbage()
    }
    const respond = ({ body, transfer }: WorkerResponse): void => {
      releaseMemory()
      send({ kind: 'answer', id: request.id, body, workMs: work.ms }, transfer)
    }
    const handleFailure = (thrown: unknown): void => {
      releaseMemory()
      this.#deps.hinted.noteDamage(thrown)
      // A request that reads samples starts over if it has found new damage in a block. The damage is now on record as
      // a loss (a time range that may lack samples), so the second attempt skips it, and the caller learns of the loss.
      const isBlockDamage = damage.note(thrown)
      const isNewDamage = isBlockDamage && damage.found > damageCountBefore
      if (isNewDamage && readsSamples(request)) this.take(request, 'busy')
      else this.#sendFailure(request, thrown, work.ms)
    }

    const isUrgent = memory.pool.isOfRule(request.reservation)
    try {
      const handler = this.#handlers[request.op]
      if (handler === undefined) throw new Error(`BUG: a storage worker has no operation ${request.op}`)
      const result = this.#meter.run(work, () => handler(request.body, context))
      // A handler returns a generator if it may pause, and otherwise a promise or the response itself
      if ('next' in result)
        this.tasks.run<WorkerResponse>(
          this.#meter.steps(work, result),
          context.cancelled,
          respond,
          handleFailure,
          isUrgent,
        )
      else if (result instanceof Promise) result.then(respond).catch(handleFailure)
      else respond(result)
    } catch (thrown) {
      handleFailure(thrown)
    }
  }

  #createContext({ shards, slot, reservation }: WorkerRequest): RequestContext {
    const { setup, ports, takeMessages, memory } = this.#deps
    const { tasks } = this
    const flags = this.#cancelFlags
    const meter = this.#meter
    return {
      shards: shards === null ? null : shardMask(shards, Math.max(setup.shardsTotal, hiveShardsMax)),
      reservation,
      memory: memory.open(reservation),
      cancelled: () => Atomics.load(flags, slot) !== 0,
      monotonicMs: () => ports.clock.monotonicMs(),
      // Long handlers call `pause` regularly. Once the time slice is over, it serves records and other requests, and
      // returns true. `freeze` first fixes the handler's view of the data, so that the records do not change it.
      pause(freeze) {
        noteProgress()
        if (!tasks.isSliceOver()) return false
        freeze()
        meter.run(unchargedWork, () => {
          takeMessages()
          tasks.serveOthers()
        })
        return true
      },
    }
  }

  #sendFailure({ id, op }: WorkerRequest, thrown: unknown, workMs: number): void {
    const { log, send } = this.#deps
    if (thrown instanceof PromhiveError) {
      const losses = lossesOf(thrown)
      send({
        kind: 'failure',
        id,
        workMs,
        code: thrown.code,
        message: thrown.message,
        detail: { ...queryFailureDetail(thrown), ...(losses.length > 0 && { losses }) },
      })
      return
    }

    const error = thrown instanceof Error ? thrown : new Error(String(thrown))
    log.error({ op, err: error.stack }, 'a request to a storage worker failed')
    send({ kind: 'failure', id, workMs, code: 'INTERNAL', message: error.message, detail: {} })
  }
}

/** Whether a request is a query, or another request for the samples of some time spans. */
function readsSamples({ op, body }: WorkerRequest): boolean {
  return op === operations.query.name || spansOf(op, body).length > 0
}

/** An array with a 1 at the index of each of the shards. */
function shardMask(shards: readonly number[], total: number): Uint8Array {
  const mask = new Uint8Array(total)
  for (const shard of shards) mask[shard] = 1
  return mask
}
