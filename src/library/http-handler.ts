// An HTTP handler that answers scrapes, for any Node server. Source of the options: client_golang prometheus/promhttp.
import type { IncomingMessage, ServerResponse } from 'node:http'
import { promisify } from 'node:util'
import zlib from 'node:zlib'
import { messageOf } from '../core/base/errors.ts'
import type { Counter, Gauge } from './client/instruments.ts'
import { AlreadyRegisteredError } from './client/metric-error.ts'
import { negotiate } from '../../protocols/exposition/negotiation.ts'
import type { Format, MetricRegistry } from './client/registry.ts'

export type HandlerOptions = Readonly<{
  /**
   * What to do if metrics cannot be collected: answer 500 with the reason (`fail`, the default), show the others
   * (`continue`), or reject, so that the program handles the error (`throw`).
   */
  onFailure?: 'fail' | 'continue' | 'throw'
  /** Called for each error. */
  onError?: (error: Error) => void
  /** Compresses with gzip or zstd if the client supports it. On by default. */
  compression?: boolean
  /** Limit of simultaneous scrapes. Further ones are answered with 503. 0, the default: no limit. */
  requestsMax?: number
  /**
   * Collectors that take longer are left out. A shorter scrape timeout of Prometheus takes precedence. 0, the default:
   * only the scrape timeout applies.
   */
  timeoutMs?: number
  /** Formats in addition to text. All by default. */
  formats?: readonly Format[]
  /** Whether OpenMetrics has `_created` series. */
  createdSeries?: boolean
  /** Adds `promhttp_metric_handler_*` to this registry: scrapes by status, running scrapes, and errors. */
  registry?: MetricRegistry
}>

/** Answers a scrape. Resolves when the response has been passed to the socket. */
export type MetricsHandler = (request: IncomingMessage, response: ServerResponse) => Promise<void>

const contentTypes: Readonly<Record<Format, string>> = {
  text: 'text/plain; version=0.0.4; charset=utf-8',
  openmetrics: 'application/openmetrics-text; version=1.0.0; charset=utf-8',
  protobuf: 'application/vnd.google.protobuf; proto=io.prometheus.client.MetricFamily; encoding=delimited',
}
/** Time reserved for sending the response, out of the time that Prometheus waits. */
const sendMarginMs = 250
/** Smaller responses are not compressed. */
const compressBytesMin = 1_024
const fastestGzipLevel = 1
/** The longest delay that `setTimeout` accepts. */
const timerMsMax = 2 ** 31 - 1

type Compress = (body: Uint8Array) => Promise<Uint8Array>
type GzipWithCallback = (body: Uint8Array, options: object, done: (error: Error | null, out: Buffer) => void) => void

/** The encodings in the order of preference. */
const encoders: Readonly<Partial<Record<string, Compress>>> = {
  // Node has it from version 22.15
  ...(typeof zlib.zstdCompress === 'function' && { zstd: promisify(zlib.zstdCompress) as Compress }),
  gzip: (body) => promisify(zlib.gzip as GzipWithCallback)(body, { level: fastestGzipLevel }),
}

/** @param source a registry, or a function that chooses one for a request. */
export function metricsHandler(
  source: MetricRegistry | ((request: IncomingMessage) => MetricRegistry | Promise<MetricRegistry>),
  options: HandlerOptions = {},
): MetricsHandler {
  const {
    onFailure = 'fail',
    onError,
    compression = true,
    requestsMax = 0,
    formats = ['openmetrics', 'protobuf'],
  } = options
  const selfMetrics = options.registry === undefined ? null : handlerMetrics(options.registry)
  let inFlight = 0

  const respond: MetricsHandler = async (request, response) => {
    const format = negotiate<Format>(request.headers.accept ?? '', ['text', ...formats])
    const registry = typeof source === 'function' ? await source(request) : source
    const deadline = new AbortController()
    const timer = startTimer(deadline, options.timeoutMs ?? 0, request.headers['x-prometheus-scrape-timeout-seconds'])
    const { body, errors } = await registry
      .expose({ format, createdSeries: options.createdSeries ?? false, signal: deadline.signal })
      .finally(() => clearTimeout(timer))

    for (const error of errors) {
      selfMetrics?.errors.inc({ cause: 'gathering' })
      onError?.(error)
    }
    if (errors.length > 0 && onFailure === 'throw') throw errors[0]!
    const canShowOthers = onFailure !== 'fail' && body.length > 0
    if (errors.length > 0 && !canShowOthers) {
      return refuse(
        response,
        500,
        `An error has occurred while serving metrics:\n\n${errors.map(messageOf).join('\n')}`,
      )
    }

    const shouldCompress = compression && body.length >= compressBytesMin
    const encoding = shouldCompress ? chooseEncoding(String(request.headers['accept-encoding'] ?? '')) : null
    const encodedBody = encoding === null ? body : await encoders[encoding]!(body)
    if (response.destroyed) return
    response.writeHead(200, {
      'Content-Type': contentTypes[format],
      'Content-Length': encodedBody.length,
      Vary: 'Accept, Accept-Encoding',
      ...(encoding !== null && { 'Content-Encoding': encoding }),
    })
    response.end(request.method === 'HEAD' ? undefined : encodedBody)
  }

  return async (request, response) => {
    if (selfMetrics !== null) {
      selfMetrics.inFlight.inc()
      response.once('close', () => {
        selfMetrics.inFlight.dec()
        selfMetrics.requests.inc({ code: response.statusCode })
      })
    }
    if (request.method !== 'GET' && request.method !== 'HEAD')
      return refuse(response, 405, 'Method Not Allowed', { Allow: 'GET, HEAD' })
    if (requestsMax > 0 && inFlight >= requestsMax) {
      return refuse(response, 503, `Limit of concurrent requests reached (${requestsMax}), try again later.`)
    }

    inFlight++
    try {
      await respond(request, response)
    } catch (thrown) {
      if (onFailure === 'throw') throw thrown
      onError?.(thrown instanceof Error ? thrown : new Error(String(thrown)))
      refuse(response, 500, messageOf(thrown))
    } finally {
      inFlight--
    }
  }
}

/** Metrics that all handlers of a registry share. */
function handlerMetrics(
  registry: MetricRegistry,
): Readonly<{ requests: Counter<'code'>; inFlight: Gauge; errors: Counter<'cause'> }> {
  const createOrReuse = <M>(create: () => M): M => {
    try {
      return create()
    } catch (thrown) {
      if (thrown instanceof AlreadyRegisteredError) return thrown.existing as M
      throw thrown
    }
  }
  const requests = createOrReuse(() =>
    registry.counter({
      name: 'promhttp_metric_handler_requests_total',
      help: 'Total number of scrapes by HTTP status code.',
      labels: ['code'],
    }),
  )
  // Adding 0 creates the series, so that they exist before the first scrape
  for (const code of [200, 500, 503]) requests.inc({ code }, 0)
  const errors = createOrReuse(() =>
    registry.counter({
      name: 'promhttp_metric_handler_errors_total',
      help: 'Total number of internal errors encountered by the promhttp metric handler.',
      labels: ['cause'],
    }),
  )
  for (const cause of ['encoding', 'gathering']) errors.inc({ cause }, 0)
  const inFlight = createOrReuse(() =>
    registry.gauge({
      name: 'promhttp_metric_handler_requests_in_flight',
      help: 'Current number of scrapes being served.',
    }),
  )
  return { requests, inFlight, errors }
}

/** Responds with an error in plain text, unless the response has already begun. */
export function refuse(
  response: ServerResponse,
  status: number,
  message: string,
  headers: Readonly<Record<string, string>> = {},
): void {
  if (response.headersSent || response.destroyed) return
  response.writeHead(status, {
    'Content-Type': 'text/plain; charset=utf-8',
    'X-Content-Type-Options': 'nosniff',
    ...headers,
  })
  response.end(`${message}\n`)
}

/**
 * Aborts `deadline` after `timeoutMs` (0: no limit), or just before the scrape timeout in `header`, whichever is first.
 */
function startTimer(
  deadline: AbortController,
  timeoutMs: number,
  header: string | string[] | undefined,
): NodeJS.Timeout | undefined {
  const scrapeTimeoutMs = Number(header) * 1000 - sendMarginMs
  // A missing header gives NaN, which counts as no limit too.
  const orNoLimit = (limitMs: number): number => (limitMs > 0 ? limitMs : Infinity)
  const delayMs = Math.min(orNoLimit(timeoutMs), orNoLimit(scrapeTimeoutMs))
  if (delayMs === Infinity) return undefined
  return setTimeout(() => deadline.abort(), Math.min(delayMs, timerMsMax))
}

/** The first of `encoders` that the client accepts, which is the cheapest; null if it accepts none. */
function chooseEncoding(accept: string): string | null {
  // For each named encoding: whether it is accepted. A weight of q=0 refuses it
  const isAcceptedByName = new Map(
    accept.split(',').map((part) => {
      const [name = '', weight = ''] = part.split(';').map((piece) => piece.trim().toLowerCase())
      return [name, !/^q=0(\.0*)?$/.test(weight)] as const
    }),
  )
  const isAccepted = (name: string): boolean => isAcceptedByName.get(name) ?? isAcceptedByName.get('*') ?? false
  return Object.keys(encoders).find(isAccepted) ?? null
}
