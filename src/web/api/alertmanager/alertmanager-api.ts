// Assembles the HTTP interface of an Alertmanager: API v2, pages and remote procedures, with the limits and metrics of
// requests. Errors have the texts of go-swagger, from which the API of Prometheus' Alertmanager is generated.
import { messageOf } from '../../../core/base/errors.ts'
import type { Logger } from '../../../core/base/logger.ts'
import type { MetricFamily, MetricsRegistry } from '../../../core/base/metrics.ts'
import { countedScrapes } from '../edge/counted-scrapes.ts'
import { preflightRoute } from '../edge/cross-origin.ts'
import { plainError, type ApiResponse } from '../edge/envelope.ts'
import type { EdgeClock, Handler, Route, Surface } from '../edge/routes.ts'
import { profileResponse, type ProfilesBackend } from '../edge/profiles.ts'
import type { AssetsBackend } from '../edge/web-application.ts'
import { acknowledgementRoutes } from './acknowledgement-routes.ts'
import { alertRoutes } from './alert-routes.ts'
import { json, problemResponse } from './responses.ts'
import type { AlertmanagerBackend } from './backend.ts'
import { deliveryRoutes } from './delivery-routes.ts'
import { explainRoutes } from './explain-routes.ts'
import { scheduleRoutes } from './schedule-routes.ts'
import { silenceRoutes } from './silence-routes.ts'
import { pageRoutes } from './page-routes.ts'
import type { RpcLimits } from './rpc/calls.ts'
import { rpcRoutes } from './rpc/routes.ts'
import { withScopes } from './scoped-backend.ts'
import { processRoutes, statusRoutes, type VersionInfo } from './status-routes.ts'

export type AlertmanagerApiOptions = Readonly<{
  /** The URL under which users reach the server, without a trailing slash. */
  externalUrl: string
  /** `/` or `/alertmanager`, without a trailing slash. */
  routePrefix: string
  /** Origins whose pages may use the API: RE2, matched against the whole Origin header; '' for none. */
  corsOrigin: string
  ownNames?: readonly string[] | undefined
  /** The maximum number of concurrent GET requests; further ones get status 503. */
  getRequestsMax: number
  /** 0: no limit. */
  requestTimeoutMs: number
  /** The limits for remote procedures, to which the two limits above do not apply. */
  rpc: RpcLimits
  versionInfo: VersionInfo
  /** The source of profiles for /debug/pprof; null for none. */
  profiles: ProfilesBackend | null
  /** The built web application; null if there is none. */
  application: AssetsBackend | null
  /** If this Alertmanager runs inside a Prometheus server: routes of that server that are offered here too. */
  hostRoutes?: readonly Route[]
}>

export type AlertmanagerApiTools = Readonly<{
  clock: EdgeClock
  logger: Logger
  metrics: MetricsRegistry
  /** Returns all metrics for /metrics. */
  gather: () => Promise<readonly MetricFamily[]>
}>

const apiPrefix = '/api/v2/'

/**
 * Returns all that the HTTP server needs to serve an Alertmanager: routes, error responses and request metrics.
 * @param closing aborts when the server begins to stop.
 */
export function alertmanagerSurface(
  options: AlertmanagerApiOptions,
  backend: AlertmanagerBackend,
  tools: AlertmanagerApiTools,
  closing: AbortSignal,
): Surface {
  const { logger, metrics } = tools
  const labelNames = ['handler', 'method']
  const durations = metrics.histogram(
    'alertmanager_http_request_duration_seconds',
    'Histogram of latencies for HTTP requests.',
    [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10],
    labelNames,
  )
  const sizes = metrics.histogram(
    'alertmanager_http_response_size_bytes',
    'Histogram of response size for HTTP requests.',
    [100, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8],
    labelNames,
  )

  const withLimits = handlerLimiter(options, tools)
  const errorResponse = (thrown: unknown): ApiResponse => {
    const response = problemResponse(thrown)
    if (response !== null) return response
    const stack = thrown instanceof Error ? thrown.stack : undefined
    logger.error({ err: messageOf(thrown), stack }, 'Error while serving a request')
    return json(messageOf(thrown), 500)
  }

  const routes: Route[] = [
    // These routes are also built for each tenant, with a backend that shows only its alerts and silences
    ...withScopes(backend, (scopedBackend) => [
      ...alertRoutes(scopedBackend, tools.clock),
      ...silenceRoutes(scopedBackend),
      ...scheduleRoutes(scopedBackend),
      ...acknowledgementRoutes(scopedBackend),
      ...statusRoutes(scopedBackend, options.versionInfo),
      ...explainRoutes(scopedBackend),
      ...deliveryRoutes(scopedBackend),
    ]),
    ...(options.hostRoutes ?? []),
    ...processRoutes(backend, countedScrapes(metrics, tools.gather)),
    ...pageRoutes(options.application),
    {
      methods: ['GET', 'POST'],
      readsOnly: true,
      path: '/debug/*',
      right: 'admin',
      label: '/debug/*subpath',
      handler: (request) => profileResponse(options.profiles, options.externalUrl, request),
    },
  ]

  // Remote procedures are offered twice: `web` has them below the route prefix, and `grpc` for clients of gRPC
  const procedures = rpcRoutes(backend, options.versionInfo, options.rpc, tools, closing)
  const preflightPaths = options.corsOrigin === '' ? [] : [`${apiPrefix}*`, ...procedures.web.map(({ path }) => path)]
  return {
    routes: [
      ...routes.map((route) => ({ ...route, handler: withLimits(route.handler) })),
      ...procedures.web,
      ...preflightPaths.map((path) => preflightRoute(path, 'GET, POST, DELETE')),
    ],
    grpc: procedures.grpc,
    routePrefix: options.routePrefix,
    externalUrl: options.externalUrl,
    corsOrigin: options.corsOrigin,
    ownNames: options.ownNames,
    // Pages of allowed origins may also make changes, even if the pattern is `.*`
    corsWrites: true,
    apiPrefix,
    apiV2Prefix: apiPrefix,
    errorResponse,
    notFound(path, method, allowedMethods) {
      if (allowedMethods.length === 0) return json({ code: 404, message: `path ${path} was not found` }, 404)
      return json({ code: 405, message: `method ${method} is not allowed, but [${allowedMethods.join(',')}] are` }, 405)
    },
    // Called once for each route and method. Returns the function that records a finished request
    observer(label, method) {
      const labelValues = [label, method.toLowerCase()]
      // Only the histograms of /api/v2/alerts exist from the start. Other routes get theirs with their first request,
      // because most are never called.
      if (label === `${apiPrefix}alerts`) for (const histogram of [durations, sizes]) histogram.labels(...labelValues)
      return (_status, seconds, bytes) => {
        durations.labels(...labelValues).observe(seconds)
        sizes.labels(...labelValues).observe(bytes)
      }
    },
  }
}

/** Returns a function that wraps a handler with the limits of --web.get-concurrency and --web.timeout. */
function handlerLimiter(
  { getRequestsMax, requestTimeoutMs }: AlertmanagerApiOptions,
  { clock, metrics }: AlertmanagerApiTools,
) {
  const inFlight = metrics
    .gauge('alertmanager_http_requests_in_flight', 'Current number of HTTP requests being processed.', ['method'])
    .labels('get')
  const refused = metrics
    .counter(
      'alertmanager_http_concurrency_limit_exceeded_total',
      'Total number of times an HTTP request failed because the concurrency limit was reached.',
      ['method'],
    )
    .labels('get')

  const withTimeout = async (response: ReturnType<Handler>): Promise<Awaited<ReturnType<Handler>>> => {
    if (requestTimeoutMs <= 0) return response
    const timedOut = Promise.withResolvers<ApiResponse>()
    const timer = clock.after(requestTimeoutMs, () =>
      timedOut.resolve(plainError(503, `Exceeded configured timeout of ${requestTimeoutMs / 1000}s.`)),
    )
    try {
      return await Promise.race([response, timedOut.promise])
    } finally {
      timer.cancel()
    }
  }

  return (handler: Handler): Handler =>
    async (request) => {
      if (request.method !== 'GET') return withTimeout(handler(request))
      if (inFlight.value >= getRequestsMax) {
        refused.inc()
        return plainError(503, `Limit of concurrent GET requests reached (${getRequestsMax}), try again later.`)
      }
      inFlight.inc()
      try {
        return await withTimeout(handler(request))
      } finally {
        inFlight.inc(-1)
      }
    }
}
