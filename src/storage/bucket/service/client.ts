// The main thread's client of the history thread, which reads and writes the bucket. It matches responses to calls by
// id, forwards cancellations, and restarts the thread if it exits.
import type { Cancellation } from '../../../core/base/cancel.ts'
import { messageOf, PromhiveError } from '../../../core/base/errors.ts'
import type { Logger } from '../../../core/base/logger.ts'
import type { HistoryStatus } from '../status.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import { failureReply, PendingCalls } from './pending-calls.ts'
import type { Compute, RunningWorker, WorkerEntry } from '../../../core/ports/compute.ts'
import type {
  CallRequest,
  CallResponse,
  FromHistory,
  HistoryCall,
  HistorySetup,
  LocalStorage,
  ToHistory,
} from './protocol.ts'

export type HistoryClientDependencies = Readonly<{
  compute: Compute
  entry: WorkerEntry
  clock: Clock
  logger: Logger
  setup: HistorySetup
}>

const restartDelayMs = 5_000

export class HistoryClient {
  readonly #deps: HistoryClientDependencies
  readonly #calls = new PendingCalls()
  /** By the id of a running call: what serves the thread's requests for local samples. */
  readonly #storageByCall = new Map<number, LocalStorage>()
  #setup: HistorySetup
  #thread: Promise<RunningWorker>
  #isClosed = false
  /** The result of the last listing of the bucket; null before the first one. */
  status: HistoryStatus | null = null

  constructor(deps: HistoryClientDependencies) {
    this.#deps = deps
    this.#setup = deps.setup
    this.#thread = this.#start()
  }

  /** @param storage serves the requests that the thread makes for this call. */
  async call<Name extends HistoryCall>(
    name: Name,
    body: CallRequest<Name>,
    signal?: Cancellation,
    storage?: LocalStorage,
  ): Promise<CallResponse<Name>> {
    const thread = await this.#thread
    const { id, response } = this.#calls.open()
    if (storage !== undefined) this.#storageByCall.set(id, storage)

    const post = (message: ToHistory): void => thread.send(message)
    const cancel = (): void => post({ kind: 'cancel', id })
    post({ kind: 'call', id, name, body })
    if (signal?.aborted === true) cancel()
    else signal?.addEventListener('abort', cancel, { once: true })

    try {
      return (await response) as CallResponse<Name>
    } finally {
      signal?.removeEventListener('abort', cancel)
      this.#storageByCall.delete(id)
    }
  }

  /** Changes the external labels under which this server's blocks are uploaded, also for a restarted thread. */
  async identify(identity: CallRequest<'identify'>): Promise<void> {
    this.#setup = { ...this.#setup, options: { ...this.#setup.options, identity } }
    await this.call('identify', identity)
  }

  /** Sets the local deletions of series, which reads of the bucket apply too, also for a restarted thread. */
  async hide(deletions: CallRequest<'hide'>): Promise<void> {
    this.#setup = { ...this.#setup, deletions }
    await this.call('hide', deletions)
  }

  async close(): Promise<void> {
    this.#isClosed = true
    const thread = await this.#thread.catch(() => null)
    await this.call('close', null).catch(() => {})
    await thread?.end()
  }

  #start(): Promise<RunningWorker> {
    const { compute, entry } = this.#deps
    const starting = compute.start(entry, this.#setup, (reason) => this.#handleExit(reason))
    starting.then(
      (thread) => thread.onMessage((message) => this.#handleMessage(message as FromHistory, thread)),
      () => {}, // Whoever awaits `starting` gets the error
    )
    return starting
  }

  #handleExit(reason: string): void {
    const { logger, clock } = this.#deps
    const thrown = new PromhiveError('UNAVAILABLE', `the thread that reads the bucket has ended: ${reason}`)
    this.#calls.rejectAll(thrown)
    if (this.#isClosed) return

    logger.error({ err: messageOf(thrown) }, 'The history is started again')
    this.#thread = clock.sleep(restartDelayMs).then(() => (this.#isClosed ? Promise.reject(thrown) : this.#start()))
    this.#thread.then(() => this.call('list', null)).catch(() => {})
  }

  /** Answers the thread's request for local series or samples. */
  async #serveLocalRequest({ id, call: callId, name, body }: FromHistory & { kind: 'local' }): Promise<ToHistory> {
    try {
      const storage = this.#storageByCall.get(callId)
      if (storage === undefined)
        throw new PromhiveError('QUERY_CANCELED', 'query was canceled in expression evaluation')
      return { kind: 'answer', id, body: await storage[name](body as never) }
    } catch (thrown) {
      return failureReply(id, thrown)
    }
  }

  #handleMessage(message: FromHistory, thread: RunningWorker): void {
    switch (message.kind) {
      case 'answer':
      case 'failure':
        return this.#calls.settle(message)
      case 'local':
        return void this.#serveLocalRequest(message).then((reply) => thread.send(reply))
      case 'status':
        this.status = message.status
        return
      case 'log':
        return this.#deps.logger[message.level](message.fields, message.message)
    }
  }
}
