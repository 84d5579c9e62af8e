// The main thread's client of the history thread, which reads and writes the bucket. It matches responses to calls by
// id, forwards cancellations, and restarts the thread if it exits.
import type { Cancellation } from '../../../core/base/cancel.ts'
import { messageOf, PromhiveError } from '../../../core/base/errors.ts'
import type { Logger } from '../../../core/base/logger.ts'
import type { HistoryStatus } from '../status.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import { failureOf, PendingCalls } from './pending-calls.ts'
import type { Compute, RunningWorker, WorkerEntry } from '../../../core/ports/compute.ts'
import type { FromHistory, HistoryCall, HistoryCalls, HistorySetup, LocalStorage, ToHistory } from './protocol.ts'

export type HistoryClientDependencies = Readonly<{
  compute: Compute
  entry: WorkerEntry
  clock: Clock
  logger: Logger
  setup: HistorySetup
}>

const restartMs = 5_000

export class HistoryClient {
  readonly #deps: HistoryClientDependencies
  readonly #calls = new PendingCalls()
  /** By the id of a running call: what serves the thread's requests for local samples. */
  readonly #storages = new Map<number, LocalStorage>()
  #setup: HistorySetup
  #thread: Promise<RunningWorker>
  #closed = false
  /** The result of the last listing; null before the first one. */
  status: HistoryStatus | null = null

  constructor(deps: HistoryClientDependencies) {
    this.#deps = deps
    this.#setup = deps.setup
    this.#thread = this.#start()
  }

  /** @param storage serves the requests that the thread makes for this call. */
  async call<Name extends HistoryCall>(
    name: Name,
    body: HistoryCalls[Name][0],
    signal?: Cancellation,
    storage?: LocalStorage,
  ): Promise<HistoryCalls[Name][1]> {
    const thread = await this.#thread
    const { id, response } = this.#calls.open()
    if (storage !== undefined) this.#storages.set(id, storage)
    const post = (message: ToHistory): void => thread.send(message)
    const cancel = (): void => post({ kind: 'cancel', id })
    post({ kind: 'call', id, name, body })
    if (signal?.aborted === true) cancel()
    else signal?.addEventListener('abort', cancel, { once: true })
    try {
      return (await response) as HistoryCalls[Name][1]
    } finally {
      signal?.removeEventListener('abort', cancel)
      this.#storages.delete(id)
    }
  }

  /** Changes the external labels under which this server's blocks are uploaded, also for a restarted thread. */
  async identify(identity: HistoryCalls['identify'][0]): Promise<void> {
    this.#setup = { ...this.#setup, options: { ...this.#setup.options, identity } }
    await this.call('identify', identity)
  }

  /** Sets the local deletions of series, which reads of the bucket apply too, also for a restarted thread. */
  async hide(deletions: HistoryCalls['hide'][0]): Promise<void> {
    this.#setup = { ...this.#setup, deletions }
    await this.call('hide', deletions)
  }

  async close(): Promise<void> {
    this.#closed = true
    const thread = await this.#thread.catch(() => null)
    await this.call('close', null).catch(() => {})
    await thread?.end()
  }

  #start(): Promise<RunningWorker> {
    const { compute, entry } = this.#deps
    const starting = compute.start(entry, this.#setup, (why) => this.#ended(why))
    starting.then(
      (thread) => thread.onMessage((message) => this.#take(message as FromHistory, thread)),
      () => {}, // the caller gets the error
    )
    return starting
  }

  #ended(why: string): void {
    const { logger, clock } = this.#deps
    const thrown = new PromhiveError('UNAVAILABLE', `the thread that reads the bucket has ended: ${why}`)
    this.#calls.rejectAll(thrown)
    if (this.#closed) return
    logger.error({ err: messageOf(thrown) }, 'The history is started again')
    this.#thread = clock.sleep(restartMs).then(() => (this.#closed ? Promise.reject(thrown) : this.#start()))
    this.#thread.then(() => this.call('list', null)).catch(() => {})
  }

  /** Answers the thread's request for local series or samples. */
  async #serve({ id, call, name, body }: FromHistory & { kind: 'local' }): Promise<ToHistory> {
    try {
      const storage = this.#storages.get(call)
      if (storage === undefined)
        throw new PromhiveError('QUERY_CANCELED', 'query was canceled in expression evaluation')
      return { kind: 'answer', id, body: await storage[name](body as never) }
    } catch (thrown) {
      return failureOf(id, thrown)
    }
  }

  #take(message: FromHistory, thread: RunningWorker): void {
    switch (message.kind) {
      case 'answer':
      case 'failure':
        return this.#calls.settle(message)
      case 'local':
        return void this.#serve(message).then((reply) => thread.send(reply))
      case 'status':
        this.status = message.status
        return
      case 'log':
        return this.#deps.logger[message.level](message.fields, message.message)
    }
  }
}
