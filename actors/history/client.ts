// The main thread's client of the history thread, which reads and writes the bucket. It matches responses to calls by id, forwards
// cancellations, and restarts the thread if it exits.
import type { Cancellation } from '../../src/base/cancel.ts'
import { messageOf, PromhiveError } from '../../src/base/errors.ts'
import type { Logger } from '../../src/base/logger.ts'
import type { HistoryStatus } from '../../src/history/history.ts'
import type { Clock } from '../../src/ports/clock.ts'
import type { Compute, RunningWorker, WorkerEntry } from '../../src/ports/compute.ts'
import type { FromHistory, HistoryCall, HistoryCalls, HistorySetup, ToHistory } from './protocol.ts'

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
  readonly #calls = new Map<number, PromiseWithResolvers<unknown>>()
  #setup: HistorySetup
  #thread: Promise<RunningWorker>
  #ids = 0
  #closed = false
  /** The result of the last listing; null before the first one. */
  status: HistoryStatus | null = null

  constructor(deps: HistoryClientDependencies) {
    this.#deps = deps
    this.#setup = deps.setup
    this.#thread = this.#start()
  }

  async call<Name extends HistoryCall>(name: Name, body: HistoryCalls[Name][0], signal?: Cancellation): Promise<HistoryCalls[Name][1]> {
    const thread = await this.#thread
    const id = this.#ids++
    const response = Promise.withResolvers<unknown>()
    this.#calls.set(id, response)
    const post = (message: ToHistory): void => thread.send(message)
    const cancel = (): void => post({ kind: 'cancel', id })
    post({ kind: 'call', id, name, body })
    if (signal?.aborted === true) cancel()
    else signal?.addEventListener('abort', cancel, { once: true })
    try {
      return (await response.promise) as HistoryCalls[Name][1]
    } finally {
      signal?.removeEventListener('abort', cancel)
      this.#calls.delete(id)
    }
  }

  /** Changes the identity under which this server's blocks are uploaded. */
  async identify(identity: HistoryCalls['identify'][0]): Promise<void> {
    this.#setup = { ...this.#setup, options: { ...this.#setup.options, identity } }
    await this.call('identify', identity)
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
      (thread) => thread.onMessage((message) => this.#take(message as FromHistory)),
      () => {}, // the caller gets the error
    )
    return starting
  }

  #ended(why: string): void {
    const { logger, clock } = this.#deps
    const thrown = new PromhiveError('UNAVAILABLE', `the thread that reads the bucket has ended: ${why}`)
    for (const { reject } of this.#calls.values()) reject(thrown)
    if (this.#closed) return
    logger.error({ err: messageOf(thrown) }, 'The history is started again')
    this.#thread = clock.sleep(restartMs).then(() => (this.#closed ? Promise.reject(thrown) : this.#start()))
    this.#thread.then(() => this.call('list', null)).catch(() => {})
  }

  #take(message: FromHistory): void {
    switch (message.kind) {
      case 'answer':
        return this.#calls.get(message.id)?.resolve(message.body)
      case 'failure':
        return this.#calls.get(message.id)?.reject(new PromhiveError(message.code, message.message, { ...message.detail }))
      case 'status':
        this.status = message.status
        return
      case 'log':
        return this.#deps.logger[message.level](message.fields, message.message)
    }
  }
}
