// The history thread: runs the calls of client.ts against the bucket. It is a thread of its own, so that bucket requests and decompressing
// years of samples delay neither scrapes nor queries of recent samples.
import { Cancel } from '../../src/base/cancel.ts'
import { messageOf, PromhiveError } from '../../src/base/errors.ts'
import type { Logger } from '../../src/base/logger.ts'
import { decodeText } from '../../src/base/text-file.ts'
import { ConfiguredBucket } from '../../src/history/buckets/configured.ts'
import { History } from '../../src/history/history.ts'
import type { BucketPorts } from '../../src/history/buckets/requests.ts'
import type { WorkerPort } from '../../src/ports/compute.ts'
import type { FromHistory, HistoryCall, HistoryCalls, HistorySetup, ToHistory } from './protocol.ts'

type Handlers = Readonly<{
  [Name in HistoryCall]: (request: HistoryCalls[Name][0], cancel: Cancel) => Promise<HistoryCalls[Name][1]> | HistoryCalls[Name][1]
}>

export function startHistory(port: WorkerPort, setup: HistorySetup, ports: Omit<BucketPorts, 'userAgent'>): void {
  const post = (message: FromHistory): void => port.send(message)
  const { config, configFile, options, userAgent } = setup
  const readConfig = (): string => (config === '' ? decodeText(ports.disk.read(configFile)) : config)
  const logger = forwardingLogger(post)
  const bucket = new ConfiguredBucket(readConfig, configFile || '--objstore.config', { ...ports, userAgent, logger })
  const history = new History(options, { ...ports, bucket, logger, listed: (status) => post({ kind: 'status', status }) })
  const handlers: Handlers = {
    list: async () => (await history.list(), null),
    read: (request, cancel) => history.read(request, cancel),
    labelTexts: (request, cancel) => history.labelTexts(request, cancel),
    identify: (identity) => (history.identify(identity), null),
    upload: async () => (await history.upload(), null),
    ship: async (window) => (await history.ship(window), null),
    drop: async () => (await history.drop(), null),
    compact: () => history.compact(),
    status: () => history.status(),
    overview: () => history.overview(),
    close: async () => (await history.close(), null),
  }
  const running = new Map<number, Cancel>()
  port.onMessage((received) => {
    const message = received as ToHistory
    if (message.kind === 'cancel') {
      running.get(message.id)?.cancel()
      return
    }
    const { id, name, body } = message
    const cancel = new Cancel()
    running.set(id, cancel)
    const handler = handlers[name] as (request: unknown, cancel: Cancel) => unknown
    Promise.resolve()
      .then(() => handler(body, cancel))
      .then(
        (response) => post({ kind: 'answer', id, body: response }),
        (thrown: unknown) => {
          const known = thrown instanceof PromhiveError ? thrown : null
          if (known === null)
            post({ kind: 'log', level: 'error', fields: { err: (thrown as Error).stack }, message: 'BUG: the history has failed' })
          post({ kind: 'failure', id, code: known?.code ?? 'INTERNAL', message: messageOf(thrown), detail: {} })
        },
      )
      .finally(() => running.delete(id))
  })
}

function forwardingLogger(post: (message: FromHistory) => void): Logger {
  const at =
    (level: 'debug' | 'info' | 'warn' | 'error'): Logger['info'] =>
    (fields, message) =>
      post({ kind: 'log', level, fields, message })
  const logger: Logger = { debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error'), child: () => logger }
  return logger
}
