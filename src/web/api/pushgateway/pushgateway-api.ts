// A Pushgateway's HTTP interface: pushes, the metrics to scrape, the API and a page. Source: pushgateway main.go,
// handler/, api/v1.
import { messageOf, PromhiveError } from '../../../core/base/errors.ts'
import type { Logger } from '../../../core/base/logger.ts'
import type { MetricFamily, MetricsRegistry } from '../../../core/base/metrics.ts'
import { writeFamilies } from '../../../../protocols/exposition/write.ts'
import { negotiate } from '../../../../protocols/exposition/metric-format.ts'
import {
  escapeFamily,
  readPushedText,
  writePushedProtobuf,
  writePushedText,
  type PushedFamily,
} from '../../../../protocols/exposition/families.ts'
import { labelsFromObject } from '../../../core/model/labels.ts'
import type { Scope } from '../../../core/model/scope.ts'
import { preflightRoute } from '../edge/cross-origin.ts'
import { plain, plainError, success, type ApiResponse } from '../edge/envelope.ts'
import type { ApiRequest, Route, Surface } from '../edge/routes.ts'
import { groupJson, type GroupView } from './group-json.ts'
import { groupsPage } from './groups-page.ts'
import { readPush } from './push-body.ts'

export type PushgatewayOptions = Readonly<{
  externalUrl: string
  /** `/` or `/push`, without a trailing slash. */
  routePrefix: string
  /** The path that Prometheus scrapes. */
  telemetryPath: string
  /**
   * Origins whose pages may read, push and delete: RE2, matched against the whole Origin header. '': all may read the
   * API, none may write.
   */
  corsOrigin: string
  /** If set, other host names are refused, and only the origins of `corsOrigin` may read. */
  ownNames?: readonly string[] | undefined
  enableAdminApi: boolean
  enableLifecycle: boolean
  /** Whether metrics and labels may have names outside the legacy alphabet. */
  utf8Names: boolean
}>

/**
 * The functions that the routes use. A `path` names a group: it is the decoded segments after /metrics/, such as
 * `['job', 'backup']`. A `scope` restricts a request to a tenant, and adds its labels to those of the path.
 */
export interface PushgatewayBackend {
  /**
   * Rejects with BAD_REQUEST if the path or the metrics are invalid, and with TOO_LARGE if they do not fit into memory.
   * This method and `delete` resolve to null if the path does not have the form of a group's path; the status is then
   * 404.
   * @param isReplacing replaces the whole group (PUT), instead of only the families with the same names (POST).
   */
  push(
    path: readonly string[],
    families: readonly PushedFamily[],
    isReplacing: boolean,
    scope: Scope | null,
  ): Promise<'pushed' | null>
  delete(path: readonly string[], scope: Scope | null): Promise<'deleted' | null>
  wipe(): Promise<void>
  /** The pushed metrics of all groups in the scope. */
  gather(scope: Scope | null): readonly PushedFamily[]
  groups(): readonly GroupView[]
  status(): Readonly<{
    build_information: Readonly<Record<string, string>>
    flags: Readonly<Record<string, string>>
    start_time: string
  }>
  /** Whether inconsistent metrics are accepted, which may make scrapes fail. */
  readonly isUnchecked: boolean
  quit(): void
}

export type PushgatewayTools = Readonly<{
  logger: Logger
  metrics: MetricsRegistry
  monotonicMs: () => number
  /** The Pushgateway's own metrics, which tenants do not get. */
  gather: () => Promise<readonly MetricFamily[]>
}>

/** The `label` of routes whose requests are not counted: scrapes and preflight requests. */
const uncounted = ''

const emptyResponse = (status: number): ApiResponse => ({ status, contentType: '', body: '' })
const pageNotFound = (): ApiResponse => plainError(404, '404 page not found')
const methodNotAllowed = (): ApiResponse => plainError(405, 'Method Not Allowed')

/**
 * Completes a route with the Pushgateway's defaults. `right` is what a caller needs if there is an access file. `label`
 * is the label `handler` of the request metrics.
 */
const route = (settings: Route): Route => ({ needsReady: false, api: false, ...settings })

/** Returns all that the HTTP server needs to serve a Pushgateway: routes, error responses and request metrics. */
export function pushgatewaySurface(
  options: PushgatewayOptions,
  backend: PushgatewayBackend,
  tools: PushgatewayTools,
): Surface {
  const { metrics, logger, monotonicMs } = tools
  const { requests, sizes, durations } = registerMetrics(metrics)

  const push = async (request: ApiRequest): Promise<ApiResponse> => {
    const startMs = monotonicMs()
    const method = request.method.toLowerCase()
    const body = await readPush(request, options.utf8Names)
    sizes.labels(method).observe(body.bytesReceived)
    try {
      const isReplacing = request.method === 'PUT'
      const outcome = await backend.push(pathSegments(request), body.families(), isReplacing, request.scope)
      if (outcome === null) return pageNotFound()
      return emptyResponse(backend.isUnchecked ? 202 : 200)
    } finally {
      durations.labels(method).observe((monotonicMs() - startMs) / 1000)
    }
  }

  const remove = async (request: ApiRequest): Promise<ApiResponse> => {
    const outcome = await backend.delete(pathSegments(request), request.scope)
    return outcome === null ? pageNotFound() : emptyResponse(202)
  }
  const wipe = async (): Promise<ApiResponse> => {
    await backend.wipe()
    return emptyResponse(202)
  }
  const quit = (): ApiResponse => {
    if (!options.enableLifecycle) return plain(403, 'Lifecycle API is not enabled.')
    backend.quit()
    return plain(200, 'Requesting termination... Goodbye!')
  }

  const externalPath = new URL(options.externalUrl).pathname.replace(/\/$/, '')
  const groups = ({ scope }: ApiRequest) =>
    backend.groups().filter(({ labels }) => scope?.includes(labelsFromObject(labels)) ?? true)
  // Tenants do not see the flags
  const status = ({ scope }: ApiRequest) => (scope === null ? backend.status() : { ...backend.status(), flags: {} })

  const page = (request: ApiRequest): ApiResponse => groupsPage(groups(request), status(request), externalPath)
  const apiStatus = (request: ApiRequest): ApiResponse => success(status(request))
  const apiMetrics = (request: ApiRequest): ApiResponse => success(groups(request).map(groupJson))
  const scrape = (request: ApiRequest): Promise<ApiResponse> => scrapeResponse(request, backend, tools)
  const ok = (): ApiResponse => plain(200, 'OK')
  const quitByGet = (): ApiResponse => plain(405, 'Only POST or PUT requests allowed.')

  // /metrics/ needs a route of its own. Otherwise it would match /metrics/*, and a scrape would get status 405.
  const scrapePaths = options.telemetryPath === '/metrics' ? ['/metrics', '/metrics/'] : [options.telemetryPath]
  const corsWrites = options.corsOrigin !== ''

  // Settings that several routes share. `api` gives a route CORS headers, and by default also compression
  const writing = { api: corsWrites, compress: false }
  const groupWrite = { path: '/metrics/*', right: 'ingest', ...writing, forTenants: true } as const
  const pageRead = { methods: ['GET'], right: 'read', compress: true, forTenants: true } as const
  const apiRead = { methods: ['GET'], right: 'read', api: true, forTenants: true } as const

  const wipeRoute = route({
    methods: ['PUT'],
    path: '/api/v1/admin/wipe',
    right: 'admin',
    label: 'wipe',
    handler: wipe,
    ...writing,
  })
  const readPreflight = route({
    methods: ['OPTIONS'],
    path: '/api/v1/*',
    right: 'none',
    label: uncounted,
    handler: () => plain(200, ''),
    api: true,
  })
  const writePreflight = (path: string) => ({ ...preflightRoute(path, 'GET, POST, PUT, DELETE'), label: uncounted })

  return {
    routePrefix: options.routePrefix,
    externalUrl: options.externalUrl,
    corsOrigin: corsWrites || options.ownNames !== undefined ? options.corsOrigin : '.*',
    ownNames: options.ownNames,
    corsWrites,
    apiPrefix: '/api/v1/',
    errorResponse(thrown) {
      if (thrown instanceof PromhiveError)
        // SCRAPE is the parsers' code for an invalid body
        return plainError(thrown.code === 'SCRAPE' ? 400 : statusOf(thrown), thrown.message)
      logger.error({ err: messageOf(thrown) }, 'Error while serving a request')
      return plainError(500, messageOf(thrown))
    },
    notFound: (_path, _method, allowed) => (allowed.length > 0 ? methodNotAllowed() : pageNotFound()),
    observer: (label, method) => {
      if (label === uncounted) return () => {}
      return (status) => requests.labels(String(status), label, method.toLowerCase()).inc()
    },
    routes: [
      route({ ...groupWrite, methods: ['PUT', 'POST'], label: 'push', handler: push, ownBody: true }),
      route({ ...groupWrite, methods: ['DELETE'], label: 'delete', handler: remove }),
      route({ methods: ['GET', 'HEAD'], path: '/metrics/*', right: 'login', label: 'push', handler: methodNotAllowed }),
      ...scrapePaths.map((path) => route({ ...pageRead, path, label: uncounted, handler: scrape })),
      route({ ...pageRead, path: '/', label: 'status', handler: page }),
      route({ ...pageRead, path: '/status', label: 'status', handler: page }),
      route({ methods: ['GET', 'HEAD'], path: '/-/healthy', right: 'none', label: 'healthy', handler: ok }),
      route({ methods: ['GET', 'HEAD'], path: '/-/ready', right: 'none', label: 'ready', handler: ok }),
      route({ methods: ['PUT', 'POST'], path: '/-/quit', right: 'admin', label: 'quit', handler: quit }),
      route({ methods: ['GET'], path: '/-/quit', right: 'login', label: 'quit', handler: quitByGet }),
      route({ ...apiRead, path: '/api/v1/status', label: 'api/v1/status', handler: apiStatus }),
      route({ ...apiRead, path: '/api/v1/metrics', label: 'api/v1/metrics', handler: apiMetrics }),
      ...(options.enableAdminApi ? [wipeRoute] : []),
      ...(corsWrites ? [writePreflight('/metrics/*'), writePreflight('/api/v1/*')] : [readPreflight]),
    ],
  }
}

function registerMetrics(metrics: MetricsRegistry) {
  const quantiles = [0.1, 0.5, 0.9]
  return {
    requests: metrics.counter(
      'pushgateway_http_requests_total',
      'Total HTTP requests processed by the Pushgateway, excluding scrapes.',
      ['code', 'handler', 'method'],
    ),
    sizes: metrics.summary(
      'pushgateway_http_push_size_bytes',
      'HTTP request size for pushes to the Pushgateway.',
      quantiles,
      ['method'],
    ),
    durations: metrics.summary(
      'pushgateway_http_push_duration_seconds',
      'HTTP request duration for pushes to the Pushgateway.',
      quantiles,
      ['method'],
    ),
  }
}

/** The pushed metrics together with those of the Pushgateway itself, in the format that the scraper accepts. */
async function scrapeResponse(
  { header, scope }: ApiRequest,
  backend: PushgatewayBackend,
  tools: PushgatewayTools,
): Promise<ApiResponse> {
  const { kind, contentType, escaping } = negotiate(header('accept'))
  const gatewayFamilies = scope !== null ? [] : await tools.gather()
  const pushed = backend.gather(scope).map((family) => escapeFamily(family, escaping))

  // Client libraries push process metrics that the Pushgateway has too, and strict parsers refuse a family that occurs
  // twice
  const pushedNames = new Set(pushed.map(({ name }) => name))
  const alsoPushed = gatewayFamilies.filter(({ name }) => pushedNames.has(name))
  const notPushed = gatewayFamilies.filter(({ name }) => !pushedNames.has(name))

  // The Pushgateway's own metrics are converted to `PushedFamily` by writing them as text and parsing that
  const merged = mergeFamilies([...pushed, ...readPushedText(writeFamilies(alsoPushed, 'text'))])
  const notPushedText = writeFamilies(notPushed, 'text')
  if (kind === 'text') return { status: 200, contentType, body: [writePushedText(merged), notPushedText] }
  return { status: 200, contentType, body: [writePushedProtobuf([...merged, ...readPushedText(notPushedText)])] }
}

/** Joins families of the same name and type. The last help text wins. */
function mergeFamilies(families: readonly PushedFamily[]): PushedFamily[] {
  const merged = new Map<string, PushedFamily>()
  for (const family of families) {
    const key = `${family.type} ${family.name}`
    const earlier = merged.get(key)
    merged.set(key, earlier === undefined ? family : { ...family, metrics: earlier.metrics.concat(family.metrics) })
  }
  return [...merged.values()]
}

function statusOf({ code }: PromhiveError): number {
  if (code === 'FORBIDDEN') return 403
  if (code === 'BAD_REQUEST' || code === 'DECODE') return 400
  return code === 'TOO_LARGE' ? 413 : 503
}

/**
 * Splits the path into segments. A value can't contain a slash, because even an escaped one separates segments.
 * The trailing slash of `job/‹name›/` is ignored.
 */
function pathSegments({ parameters }: ApiRequest): string[] {
  const segments = (parameters['*'] ?? '').split('/')
  const isJobWithTrailingSlash = segments.length === 3 && segments.at(-1) === ''
  if (isJobWithTrailingSlash) segments.pop()
  return segments
}
