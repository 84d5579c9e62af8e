// The history thread: runs the calls of client.ts against the bucket. It is a thread of its own, so that bucket
// requests and decompressing years of samples delay neither scrapes nor queries of recent samples.
import { Cancel } from '../../../core/base/cancel.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import type { Logger } from '../../../core/base/logger.ts'
import { ThreadMemory } from '../../../core/base/query-memory/account.ts'
import { MemoryPool } from '../../../core/base/query-memory/pool.ts'
import { decodeText } from '../../../core/base/text-file.ts'
import { ConfiguredBucket } from '../clients/configured.ts'
import { Claimant } from '../identity/claimant.ts'
import { History } from '../history.ts'
import type { BucketPorts } from '../clients/requests.ts'
import { within } from '../../../core/ports/clock.ts'
import type { WorkerPort } from '../../../core/ports/compute.ts'
import { columnBuffers } from '../../../promql/engine.ts'
import type {
  CallRequest,
  CallResponse,
  FromHistory,
  HistoryCall,
  HistorySetup,
  LocalStorage,
  ToHistory,
} from './protocol.ts'
import { failureReply, PendingCalls } from './pending-calls.ts'
import { readChunks, readSamples } from './raw-reads.ts'
import { readLeaves, readRaw, readSeries } from './reads.ts'

type Handlers = Readonly<{
  [Name in HistoryCall]: (
    request: CallRequest<Name>,
    cancel: Cancel,
    storage: LocalStorage,
  ) => Promise<CallResponse<Name>> | CallResponse<Name>
}>

/** How long a reload or a shutdown waits for the bucket. */
const claimWaitMs = 2_000

/** `setup.config` is the bucket's configuration as text, or '' if that is in `configFile`. */
export function startHistory(
  port: WorkerPort,
  setup: HistorySetup,
  ports: Omit<BucketPorts, 'userAgent'>,
  collectGarbage?: () => void,
): void {
  const post = (message: FromHistory): void => port.send(message)
  const { config, configFile, options, userAgent } = setup
  const readConfig = (): string => (config === '' ? decodeText(ports.disk.read(configFile)) : config)
  const logger = forwardingLogger(post)
  const bucket = new ConfiguredBucket(readConfig, configFile || '--objstore.config', { ...ports, userAgent, logger })

  const requireClaim = (): Promise<void> => claimant.require('removals')
  const history = new History(options, {
    ...ports,
    bucket,
    logger,
    requireClaim,
    listed: (status) => post({ kind: 'status', status }),
  })
  // From the first read on, leave out the samples that the local storage has deleted
  history.hide(setup.deletions ?? [])

  // Holds the claim on this server's external labels, which writes to the bucket require
  const claimant = new Claimant(setup.claim, options.identity.externalLabels, {
    ...ports,
    ...options,
    bucket,
    logger,
    history,
  })
  // Waits at most `claimWaitMs`. Work that takes longer continues in the background.
  const waitBriefly = (work: Promise<void>): Promise<void> => within(ports.clock, claimWaitMs, work)

  const memory = new ThreadMemory(new MemoryPool(setup.queryPool), collectGarbage)
  // protocol.ts declares the calls. Those without a result respond with null. A call that writes first requires the
  // claim, which throws if another server has the labels.
  const handlers: Handlers = {
    async list() {
      await history.listAgain()
      await claimant.start()
      return null
    },
    leaves: (request, cancel, storage) => readLeaves(history, request, { storage, clock: ports.clock, memory }, cancel),
    series: (request, cancel) => {
      // Charges the request's slot in the query memory that all threads share
      const account = memory.open(request.reservation)
      return history
        .read(request, cancel, (reading) => readSeries(reading, request, account))
        .finally(() => account.close())
    },
    labelTexts: (request, cancel) => history.read(request, cancel, (reading) => reading.labelTexts(request)),
    samples: (request, cancel, storage) =>
      readRaw(history, request, readSamples, { storage, clock: ports.clock, memory }, cancel),
    chunks: (request, cancel, storage) =>
      readRaw(history, request, readChunks, { storage, clock: ports.clock, memory }, cancel),
    async identify({ externalLabels }) {
      await waitBriefly(claimant.relabel(externalLabels))
      return null
    },
    async upload() {
      if (history.hasWaitingBlocks) await claimant.require('samples')
      await history.upload()
      return null
    },
    ship: (window) => claimant.require('samples').then(() => history.ship(window)),
    async discard(ulid) {
      await history.discard(ulid)
      return null
    },
    check: (request) => history.check(request),
    async extract(request) {
      await history.extract(request)
      return null
    },
    hide(deletions) {
      history.hide(deletions)
      return null
    },
    earlierDeletions: () => history.earlierDeletions(),
    async uploadDeletions() {
      if (history.unlistedDeletions().length === 0) return null
      await claimant.require('deletions')
      await history.uploadDeletions()
      return null
    },
    async drop() {
      await history.drop()
      return null
    },
    compact: () => history.compact(),
    emptyCache() {
      history.emptyCache()
      return null
    },
    status: () => history.status(),
    overview: () => history.overview(),
    async close() {
      await waitBriefly(claimant.close())
      await history.close()
      return null
    },
  }

  // The unfinished calls from the main thread, by id
  const runningCalls = new Map<number, Cancel>()
  // The unfinished requests to the main thread
  const localCalls = new PendingCalls()
  // A call that needs local samples requests them from the main thread
  const storageFor = (call: number): LocalStorage => {
    const request = <T>(name: keyof LocalStorage, body: unknown): Promise<T> => {
      const { id, response } = localCalls.open()
      post({ kind: 'local', id, call, name, body })
      return response as Promise<T>
    }
    return { series: (body) => request('series', body), samples: (body) => request('samples', body) }
  }

  port.onMessage((received) => {
    const message = received as ToHistory
    if (message.kind === 'cancel') return runningCalls.get(message.id)?.cancel()
    // The main thread's response to a request of `storageFor`
    if (message.kind !== 'call') return localCalls.settle(message)

    const { id, name, body } = message
    const cancel = new Cancel()
    runningCalls.set(id, cancel)
    const handler = handlers[name] as (request: unknown, cancel: Cancel, storage: LocalStorage) => unknown
    Promise.resolve()
      .then(() => handler(body, cancel, storageFor(id)))
      .then(
        (response) => {
          const transferred = name === 'leaves' ? transferableBuffers(response) : []
          port.send({ kind: 'answer', id, body: response } satisfies FromHistory, transferred)
        },
        (thrown: unknown) => {
          if (!(thrown instanceof PromhiveError))
            post({
              kind: 'log',
              level: 'error',
              fields: { err: (thrown as Error).stack },
              message: 'BUG: the history has failed',
            })
          post(failureReply(id, thrown))
        },
      )
      .finally(() => {
        // Stops what a failed call may still be fetching
        cancel.cancel()
        runningCalls.delete(id)
        // After a query, collect garbage only if there is too much. When idle, collect smaller amounts too. That needs
        // no timer, because calls for uploads come at regular intervals.
        if (['leaves', 'samples', 'chunks'].includes(name)) memory.limitGarbage()
        else if (runningCalls.size === 0) memory.trim()
      })
  })
}

/** The memory of a query's results, which is transferred to the main thread instead of copied. */
function transferableBuffers(response: unknown): ArrayBuffer[] {
  return columnBuffers((response as CallResponse<'leaves'>).flatMap(({ results }) => results))
}

function forwardingLogger(post: (message: FromHistory) => void): Logger {
  const forwardAtLevel =
    (level: 'debug' | 'info' | 'warn' | 'error'): Logger['info'] =>
    (fields, message) =>
      post({ kind: 'log', level, fields, message })
  const logger: Logger = {
    debug: forwardAtLevel('debug'),
    info: forwardAtLevel('info'),
    warn: forwardAtLevel('warn'),
    error: forwardAtLevel('error'),
    child: () => logger,
  }
  return logger
}
