// Starts Prometheus' HTTP interface. Its routes, readiness, request metrics and errors form a `Surface`, which
// `startEdge` serves. Routes are built from an `Edge`: the options, the tools, and the backend that does their work.
import { manualTopics } from '../../../../protocols/http/manual-topics.ts'
import { refusedRetryMs } from '../../../core/model/appender.ts'
import { WriteReceiver } from '../../../ingest/receiver/remote-write.ts'
import { errorCodes, messageOf, PromhiveError } from '../../../core/base/errors.ts'
import { singleMetric, type MetricsRegistry } from '../../../core/base/metrics.ts'
import { scopedRoutes } from '../edge/access/scoped-routes.ts'
import { type ApiResponse, failure, failureOf, plain, plainError } from '../edge/envelope.ts'
import type { Surface } from '../edge/routes.ts'
import { type Api, type EdgeTools, startEdge } from '../edge/server.ts'
import { addedTargetRoutes, changedTargetsRoute } from './targets/added-target-routes.ts'
import { adminRoutes } from './admin-routes.ts'
import { annotationRoutes } from './annotations/routes.ts'
import { applicationRoutes } from './application-routes.ts'
import type { ApiBackend, Edge } from './backend.ts'
import { backtestRoutes } from './backtest-routes.ts'
import { backupRoutes } from './backup-routes.ts'
import { clusterRoutes } from './cluster-routes.ts'
import { cronRoute } from './writes/cron-route.ts'
import { dashboardEditRoutes } from './dashboards/edit-routes.ts'
import { dashboardRoutes } from './dashboards/read-routes.ts'
import { federateRoute, federationCounters } from './federate.ts'
import { featureRoute } from './feature-route.ts'
import { changesRoute } from './rules/changes-route.ts'
import { diagnosisRoute } from './rules/diagnosis-route.ts'
import { statusPageRoutes } from './availability/status-page-routes.ts'
import { blindSpotRoutes } from './rules/blind-spot-routes.ts'
import { incidentRoutes } from './rules/incident-routes.ts'
import { maintenanceRoutes } from './availability/maintenance-routes.ts'
import { objectivesRoute } from './availability/objective-routes.ts'
import { availabilityRoutes } from './availability/report-routes.ts'
import { keptAvailabilityRoutes } from './availability/retention-routes.ts'
import { manageRoutes } from './manage-routes.ts'
import { notices, type Notifications } from './notifications.ts'
import { notificationRoutes } from './notification-routes.ts'
import type { ApiRoute } from './openapi-operation.ts'
import { openApiRoute } from './openapi.ts'
import type { ApiOptions } from './options.ts'
import { orderRoutes } from './order-routes.ts'
import { queryBatchRoute } from './query-batch-route.ts'
import { queryPlanRoute, queryRoutes } from './query-routes.ts'
import { readGate, readRoute } from './read-route.ts'
import { ruleRoutes } from './rule-routes.ts'
import { scopedBackend } from './scoped-backend.ts'
import { searchRoutes } from './search-routes.ts'
import { labelRoutes, seriesRoute } from './series-routes.ts'
import { statusRoutes } from './status-routes.ts'
import { removedTargetsRoute, targetRoutes } from './target-routes.ts'
import { writeRoutes } from './writes/write-routes.ts'
import { cardinalityRoutes } from './usage/cardinality-routes.ts'
import { storageRoutes } from './usage/storage-routes.ts'
import { rulerRoutes } from './rules/ruler-routes.ts'
import { savedDocumentRoutes } from './rules/saved-document-routes.ts'

/** The dependencies of the API, besides its options and backend. */
export type ApiTools = EdgeTools & Readonly<{ metrics: MetricsRegistry; notifications: Notifications }>
import { deltaReceiver } from './writes/reserved-otlp.ts'
import { forwardingReceiver } from './writes/reserved-write.ts'

/**
 * The running API, with three functions of its remote-write receiver:
 * - `releaseIdle` forgets the series that were not sent for `idleMs`. The server calls it after a deletion, so that
 *   deleted series stop counting against the limits.
 * - `resumePairs` passes the receiver the journal in which it keeps its state for HA pairs, once the storage is open.
 *   An HA pair is two senders that scrape the same targets, whose samples are stored only once.
 * - `startForwarding` lets the receivers share requests with the other nodes of a hive, once the server is ready.
 */
export type PrometheusApi = Api &
  Readonly<{ releaseIdle(idleMs: number): void; resumePairs: WriteReceiver['resume']; startForwarding(): void }>

const apiPrefix = '/api/v1/'

/** Starts to listen. Throws the same errors as startEdge. */
export async function startApi(options: ApiOptions, backend: ApiBackend, tools: ApiTools): Promise<PrometheusApi> {
  const { clock, logger, metrics } = tools
  const receiver = options.enableRemoteWriteReceiver
    ? new WriteReceiver({
        appender: backend.appender,
        metadata: backend.metadata,
        nowMs: () => clock.nowMs(),
        // Lets other work run on the event loop
        pause: () => new Promise((resolve) => void clock.after(0, resolve)),
        logger,
        metrics,
        accepted: options.remoteWriteMessages,
        typeAndUnitLabels: options.typeAndUnitLabels,
        startTimestampZeros: options.startTimestampZeros,
        startTimestamps: options.startTimestamps,
        replicas: {
          labels: options.replicaLabels,
          ...backend.pairs,
          clock,
          // A sender seems to be one of an HA pair, but its replica label is not configured
          onUnexpected(label) {
            logger.warn({}, notices.replicaLabel(label))
            const details: string[] = []
            tools.notifications.add(notices.replicaLabel(label), details, manualTopics.sendingPair)
          },
        },
        seed: options.seed,
        headBytes: options.headBytes ?? Infinity,
      })
    : null

  try {
    const api = await startEdge(
      options,
      (closing) => prometheusSurface({ options, backend, receiver, closing, ...tools }),
      tools,
    )

    // The remote-write receiver caches the series of its senders, and needs a periodic sweep to release old ones. The
    // sweep also lets refused series be tried again, which determines its interval.
    let sweepTimer: ReturnType<typeof clock.after> | null = null
    const sweep = (): void => {
      receiver!.sweep()
      sweepTimer = clock.after(refusedRetryMs, sweep)
    }
    if (receiver !== null) sweep()
    return {
      addresses: api.addresses,
      releaseIdle: (idleMs) => receiver?.sweep(idleMs),
      // Without a receiver, nobody needs the journal, so it is closed
      resumePairs: (log) => receiver?.resume(log) ?? log.close(),
      startForwarding() {
        if (receiver !== null) backend.forwarder?.start(forwardingReceiver(receiver, options, api.newRequestMemory))
        if (backend.otlp !== null) backend.deltaForwarder?.start(deltaReceiver(backend.otlp, api.newRequestMemory))
      },
      close: async (graceMs) => {
        await api.close(graceMs)
        sweepTimer?.cancel()
        await receiver?.close()
      },
    }
  } catch (thrown) {
    await receiver?.close()
    throw thrown
  }
}

function prometheusSurface(edge: Edge): Surface {
  const { options, metrics, backend, logger } = edge
  const requests = metrics.counter('prometheus_http_requests_total', 'Counter of HTTP requests.', ['handler', 'code'])
  const durations = metrics.histogram(
    'prometheus_http_request_duration_seconds',
    'Histogram of latencies for HTTP requests.',
    [0.1, 0.2, 0.4, 1, 3, 8, 20, 60, 120],
    ['handler'],
  )
  const sizes = metrics.histogram(
    'prometheus_http_response_size_bytes',
    'Histogram of response size for HTTP requests.',
    [100, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9],
    ['handler'],
  )
  const isReady = (): boolean => backend.life.state() === 'ready' && !backend.cluster?.whyNotReady()
  metrics.collect(() => [
    singleMetric(
      'gauge',
      'prometheus_ready',
      'Whether Prometheus startup was fully completed and the server is ready for normal operation.',
      isReady() ? 1 : 0,
    ),
  ])

  const routes = prometheusRoutes(edge)
  routes.push(openApiRoute(edge, routes))

  const errorResponse = (thrown: unknown, isApi: boolean): ApiResponse => {
    if (isApi) return failureOf(thrown, logger)
    if (!(thrown instanceof PromhiveError)) logger.error({ err: messageOf(thrown) }, 'Error while serving a request')
    const isRefusal =
      thrown instanceof PromhiveError && ['BAD_REQUEST', 'PROMQL_PARSE', 'FORBIDDEN'].includes(thrown.code)
    return plainError(isRefusal ? errorCodes[thrown.code].status : 500, messageOf(thrown))
  }

  return {
    routes: [...routes, ...mimirReadRoutes(routes)],
    routePrefix: options.routePrefix,
    externalUrl: options.externalUrl,
    corsOrigin: options.corsOrigin,
    ownNames: options.ownNames,
    apiV2Prefix: '/alertmanager/api/v2/',
    apiPrefix,
    errorResponse,
    parseSelector: (text) => backend.language.selector(text),
    unavailable(route) {
      const state = backend.life.state()
      const needsReady = route.needsReady !== false
      const isApi = route.api === true
      if (needsReady && state !== 'ready') {
        return plain(503, 'Service Unavailable', { 'X-Prometheus-Stopping': String(state === 'stopping') })
      }

      // A node of a hive may be unable to serve although it has started
      const reason = needsReady ? backend.cluster?.whyNotReady() : null
      if (reason) return isApi ? failure(503, 'unavailable', reason) : plainError(503, reason)

      if (route.serverOnly !== true || !options.agent) return null
      return errorResponse(new PromhiveError('PROMQL_EXECUTION', 'unavailable with Prometheus Agent'), isApi)
    },
    notFound: (path, _method, allowed) =>
      allowed.length > 0
        ? plainError(405, 'Method Not Allowed', { Allow: allowed.join(', ') })
        : failure(404, 'not_found', `path ${JSON.stringify(path)} not found`),
    observer(label) {
      const ok = requests.labels(label, '200')
      // Histograms of all routes would be most of a small server's series, so they are created on first use. Those of
      // queries start at zero, so that `rate` counts the first query too.
      if (label === '/api/v1/query' || label === '/api/v1/query_range') {
        durations.labels(label)
        sizes.labels(label)
      }
      return (status, seconds, bytes) => {
        if (status === 200) ok.inc()
        else requests.labels(label, String(status)).inc()
        durations.labels(label).observe(seconds)
        sizes.labels(label).observe(bytes)
      }
    },
  }
}

/**
 * Copies of the routes that read series, below the base URL /mimir, so that mimirtool needs one address for all its
 * commands. They need the same rights, and count in the same metrics. Other routes are left out: /mimir/api/v1/alerts
 * is an Alertmanager configuration.
 */
function mimirReadRoutes(routes: readonly ApiRoute[]): ApiRoute[] {
  const paths = ['query', 'query_range', 'labels', 'label/:name/values', 'series', 'read'].map(
    (name) => apiPrefix + name,
  )
  const readRoutes = routes.filter(({ path }) => paths.includes(path))
  // `mimirtool analyze prometheus` appends /api/v1 to its address. Other clients put Mimir's default prefix in between
  const bases = ['/mimir', '/mimir/prometheus']
  return bases.flatMap((base) =>
    readRoutes.map((route) => ({ api: true, label: route.path, ...route, path: base + route.path })),
  )
}

export function prometheusRoutes(edge: Edge): ApiRoute[] {
  // Builds routes for each scope, such as a tenant's, with a backend that shows only the data of that scope
  const scoped = (build: (edge: Edge) => ApiRoute | readonly ApiRoute[]): ApiRoute[] =>
    scopedRoutes((scope) => {
      const scopedEdge = scope === null ? edge : { ...edge, backend: scopedBackend(edge.backend, scope) }
      return [build(scopedEdge)].flat()
    })
  // Created outside of `scoped`, so that all scopes share the concurrency limit of remote read and these counters
  const gate = readGate(edge)
  const counters = federationCounters(edge)
  return [
    // in the order of the OpenAPI document
    ...scoped(queryRoutes),
    ...scoped(labelRoutes),
    ...scoped(searchRoutes),
    ...scoped(seriesRoute),
    ...scoped(targetRoutes),
    ...scoped(ruleRoutes),
    ...scoped(statusRoutes),
    ...scoped(cardinalityRoutes),
    ...scoped(storageRoutes),
    ...adminRoutes(edge),
    ...scoped((scopedEdge) => readRoute(scopedEdge, gate)),
    ...writeRoutes(edge),
    ...notificationRoutes(edge),
    featureRoute(edge),
    ...(edge.backend.cluster === null ? [] : clusterRoutes(edge, edge.backend.cluster)),
    ...scoped(applicationRoutes),
    ...scoped((scopedEdge) => [queryPlanRoute(scopedEdge), changesRoute(scopedEdge)]),
    ...scoped(queryBatchRoute),
    ...scoped(backtestRoutes),
    diagnosisRoute(edge),
    ...incidentRoutes(edge.backend, 'server'),
    ...availabilityRoutes(edge.backend),
    objectivesRoute(edge),
    ...maintenanceRoutes(edge.backend, edge.options),
    ...keptAvailabilityRoutes(edge.backend, edge.options),
    removedTargetsRoute(edge.backend.targets),
    changedTargetsRoute(edge.backend.changedTargets),
    ...blindSpotRoutes(edge.backend, edge.options),
    ...statusPageRoutes(edge),
    cronRoute(edge.backend),
    ...orderRoutes(edge),
    ...addedTargetRoutes(edge),
    ...backupRoutes(edge),
    ...rulerRoutes(edge),
    ...savedDocumentRoutes(edge),
    ...scoped(dashboardRoutes),
    ...dashboardEditRoutes(edge),
    ...annotationRoutes(edge),
    ...scoped((scopedEdge) => federateRoute(scopedEdge, counters)),
    ...manageRoutes(edge),
    ...(edge.backend.trialRoutes ?? []),
    {
      methods: ['OPTIONS'],
      path: '/api/v1/*',
      right: 'none',
      label: '/api/v1/*path',
      handler: () => ({ status: 204, contentType: '', body: '' }),
    },
  ]
}
