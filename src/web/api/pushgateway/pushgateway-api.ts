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

/** Returns all that the HTTP server needs to serve a Pushgateway: routes, error responses and request metrics. */
export function pushgatewaySurface(
  options: PushgatewayOptions,
  backend: PushgatewayBackend,
  tools: PushgatewayTools,
): Surface {
  const { metrics, logger, monotonicMs } = tools
  const requests = metrics.counter(
    'pushgateway_http_requests_total',
    'Total HTTP requests processed by the Pushgateway, excluding scrapes.',
    ['code', 'handler', 'method'],
  )
  const quantiles = [0.1, 0.5, 0.9]
  const sizes = metrics.summary(
    'pushgateway_http_push_size_bytes',
    'HTTP request size for pushes to the Pushgateway.',
    quantiles,
    ['method'],
  )
  const durations = metrics.summary(
    'pushgateway_http_push_duration_seconds',
    'HTTP request duration for pushes to the Pushgateway.',
    quantiles,
    ['method'],
  )

  const push = async (request: ApiRequest): Promise<ApiResponse> => {
    const startMs = monotonicMs()
    const method = request.method.toLowerCase()
    const body = await readPush(request, options.utf8Names)
    sizes.labels(method).observe(body.bytesReceived)
    try {
      const done = await backend.push(partsOf(request), body.families(), request.method === 'PUT', request.scope)
      if (done === null) return plainError(404, '404 page not found')
      return { status: backend.isUnchecked ? 202 : 200, contentType: '', body: '' }
    } finally {
      durations.labels(method).observe((monotonicMs() - startMs) / 1000)
    }
  }

  const remove = async (request: ApiRequest): Promise<ApiResponse> =>
    (await backend.delete(partsOf(request), request.scope)) === null
      ? plainError(404, '404 page not found')
      : { status: 202, contentType: '', body: '' }

  const scrape = async ({ header, scope }: ApiRequest): Promise<ApiResponse> => {
    const { kind, contentType, escaping } = negotiate(header('accept'))
    const ownFamilies = scope !== null ? [] : await tools.gather()
    const pushed = backend.gather(scope).map((family) => escapeFamily(family, escaping))

    // Client libraries push process metrics that the Pushgateway has too, and strict parsers refuse a family that
    // occurs twice
    const names = new Set(pushed.map(({ name }) => name))
    const shared = ownFamilies.filter(({ name }) => names.has(name))
    const others = ownFamilies.filter(({ name }) => !names.has(name))
    // The Pushgateway's own metrics are converted to `PushedFamily` by writing them as text and parsing that
    const merged = mergeFamilies([...pushed, ...readPushedText(writeFamilies(shared, 'text'))])
    const othersText = writeFamilies(others, 'text')
    if (kind === 'text') return { status: 200, contentType, body: [writePushedText(merged), othersText] }
    return { status: 200, contentType, body: [writePushedProtobuf([...merged, ...readPushedText(othersText)])] }
  }

  const routeDefaults = { needsReady: false, api: false }
  // `right` is what a caller needs if there is an access file. `label` is the label `handler` of the request metrics
  const route = (
    methods: readonly string[],
    path: string,
    right: Route['right'],
    label: string,
    handler: Route['handler'],
    more: Partial<Route> = {},
  ): Route => ({
    ...routeDefaults,
    methods,
    path,
    right,
    label,
    handler,
    ...more,
  })

  const externalPath = new URL(options.externalUrl).pathname.replace(/\/$/, '')
  const groups = ({ scope }: ApiRequest) =>
    backend.groups().filter(({ labels }) => scope?.includes(labelsFromObject(labels)) ?? true)
  // Tenants do not see the flags
  const status = ({ scope }: ApiRequest) => (scope === null ? backend.status() : { ...backend.status(), flags: {} })
  const page = (request: ApiRequest): ApiResponse => groupsPage(groups(request), status(request), externalPath)
  const quit = (): ApiResponse => {
    if (!options.enableLifecycle) return plain(403, 'Lifecycle API is not enabled.')
    backend.quit()
    return plain(200, 'Requesting termination... Goodbye!')
  }

  // /metrics/ needs a route of its own. Otherwise it would match /metrics/*, and a scrape would get status 405.
  const scrapePaths = options.telemetryPath === '/metrics' ? ['/metrics', '/metrics/'] : [options.telemetryPath]
  const corsWrites = options.corsOrigin !== ''
  // The options of routes that write. `api` gives them CORS headers, and would also turn on compression by default.
  const cors = { api: corsWrites, compress: false }
  const preflights = corsWrites ? ['/metrics/*', '/api/v1/*'] : []
  return {
    routePrefix: options.routePrefix,
    externalUrl: options.externalUrl,
    corsOrigin: corsWrites ? options.corsOrigin : '.*',
    corsWrites,
    apiPrefix: '/api/v1/',
    errorResponse(thrown) {
      if (thrown instanceof PromhiveError)
        // SCRAPE is the parsers' code for an invalid body
        return plainError(thrown.code === 'SCRAPE' ? 400 : statusOf(thrown), thrown.message)
      logger.error({ err: messageOf(thrown) }, 'Error while serving a request')
      return plainError(500, messageOf(thrown))
    },
    notFound: (_path, _method, allowed) =>
      allowed.length > 0 ? plainError(405, 'Method Not Allowed') : plainError(404, '404 page not found'),
    observer: (label, method) => {
      // Scrapes and preflight requests have no label, and are not counted
      if (label === '') return () => {}
      return (status) => requests.labels(String(status), label, method.toLowerCase()).inc()
    },
    routes: [
      route(['PUT', 'POST'], '/metrics/*', 'write', 'push', push, { ...cors, ownBody: true, forTenants: true }),
      route(['DELETE'], '/metrics/*', 'write', 'delete', remove, { ...cors, forTenants: true }),
      route(['GET', 'HEAD'], '/metrics/*', 'login', 'push', () => plainError(405, 'Method Not Allowed')),
      ...scrapePaths.map((path) => route(['GET'], path, 'read', '', scrape, { compress: true, forTenants: true })),
      route(['GET'], '/', 'read', 'status', page, { compress: true, forTenants: true }),
      route(['GET'], '/status', 'read', 'status', page, { compress: true, forTenants: true }),
      route(['GET', 'HEAD'], '/-/healthy', 'none', 'healthy', () => plain(200, 'OK')),
      route(['GET', 'HEAD'], '/-/ready', 'none', 'ready', () => plain(200, 'OK')),
      route(['PUT', 'POST'], '/-/quit', 'admin', 'quit', quit),
      route(['GET'], '/-/quit', 'login', 'quit', () => plain(405, 'Only POST or PUT requests allowed.')),
      route(['GET'], '/api/v1/status', 'read', 'api/v1/status', (request) => success(status(request)), {
        api: true,
        forTenants: true,
      }),
      route(
        ['GET'],
        '/api/v1/metrics',
        'read',
        'api/v1/metrics',
        (request) => success(groups(request).map(groupJson)),
        {
          api: true,
          forTenants: true,
        },
      ),
      ...(options.enableAdminApi
        ? [
            route(
              ['PUT'],
              '/api/v1/admin/wipe',
              'admin',
              'wipe',
              async () => (await backend.wipe(), { status: 202, contentType: '', body: '' }),
              cors,
            ),
          ]
        : []),
      ...(corsWrites ? [] : [route(['OPTIONS'], '/api/v1/*', 'none', '', () => plain(200, ''), { api: true })]),
      ...preflights.map((path) => ({ ...preflightRoute(path, 'GET, POST, PUT, DELETE'), label: '' })),
    ],
  }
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
function partsOf({ parameters }: ApiRequest): string[] {
  const parts = (parameters['*'] ?? '').split('/')
  if (parts.length === 3 && parts[2] === '') parts.pop()
  return parts
}
