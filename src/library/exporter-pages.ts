// The pages of an exporter: metrics, probes, a landing page, and a health check.
import { messageOf, PromhiveError } from '../core/base/errors.ts'
import type { Logger } from '../core/base/logger.ts'
import { plain, plainError } from '../web/api/edge/envelope.ts'
import { escapeHtml } from '../core/base/escapes.ts'
import type { Route, Surface } from '../web/api/edge/routes.ts'
import { Registry } from './client.ts'
import { metricsHandler } from './http-handler.ts'

/** A request for the metrics of one target. */
export type Probe = Readonly<{
  target: string
  /** All parameters of the URL, such as `module`. */
  parameters: URLSearchParams
  /** A registry for this request only. */
  registry: Registry
}>

export type PageOptions = Readonly<{
  name: string
  version: string
  about: string
  telemetryPath: string
  registry: Registry
  /** Registers the metrics of one target for /probe; null if the exporter has no probes. */
  probe: ((probe: Probe) => unknown) | null
  logger: Logger
}>

/** The routes and settings from which Promhive's HTTP server serves an exporter. */
export function exporterSurface({
  name,
  version,
  about,
  telemetryPath,
  registry,
  probe,
  logger,
}: PageOptions): Surface {
  const logError = (error: Error): void => logger.warn({ err: error.message }, 'Some metrics could not be collected')
  // If one collector fails, the metrics of the others are still shown. The log and a counter report the failure
  const failures = registry.counter({
    name: `${name}_collect_failures_total`,
    help: 'Collectors that failed, or gave what does not fit.',
  })
  const serveMetrics = metricsHandler(registry, {
    registry,
    onFailure: 'continue',
    onError(error) {
      failures.inc()
      logError(error)
    },
  })

  // Promhive's server can restrict routes to users with certain rights. An exporter does not, but if its web
  // configuration has users, every route requires a login.
  const getRoute = (path: string, handler: Route['handler']): Route => ({
    methods: ['GET', 'HEAD'],
    path,
    right: 'none',
    handler,
    compress: false,
    api: false,
  })
  // A handler may return a function, which then writes the response to Node's own object
  const handleMetrics: Route['handler'] = ({ raw: request }) => {
    return (response) => serveMetrics(request, response)
  }
  const routes = [
    getRoute(telemetryPath, handleMetrics),
    getRoute('/health', () => plain(200, 'ok\n')),
    getRoute('/healthz', () => plain(200, 'ok\n')),
  ]
  if (probe !== null) {
    routes.push(
      getRoute('/probe', async ({ query, raw: request }) => {
        const parameters = new URLSearchParams(query)
        const target = parameters.get('target') ?? ''
        if (target === '') return plainError(400, 'Target parameter is missing')
        const probeRegistry = new Registry()
        await probe({ target, parameters, registry: probeRegistry })
        return (response) => metricsHandler(probeRegistry, { onError: logError })(request, response)
      }),
    )
  }
  if (telemetryPath !== '/') {
    const page = landingPage(name, version, about, telemetryPath, probe !== null)
    routes.push(getRoute('/', () => ({ status: 200, contentType: 'text/html; charset=utf-8', body: page })))
  }

  return {
    routes,
    routePrefix: '/',
    // An exporter has no external URL, and allows no cross-origin requests.
    externalUrl: '',
    corsOrigin: '',
    apiPrefix: '/api/',
    errorResponse(thrown) {
      logger.error({ err: messageOf(thrown) }, 'Cannot answer a request')
      const isBadRequest = thrown instanceof PromhiveError && thrown.code === 'BAD_REQUEST'
      return plainError(isBadRequest ? 400 : 500, messageOf(thrown))
    },
    notFound: (_path, _method, allowedMethods) =>
      allowedMethods.length > 0 ? plainError(405, 'Method Not Allowed') : plainError(404, '404 page not found'),
    // Requests are not measured
    observer: () => () => {},
  }
}

function landingPage(name: string, version: string, about: string, telemetryPath: string, hasProbe: boolean): string {
  const probe = hasProbe
    ? '<form action="/probe"><label>Target <input name="target" required></label> <button>Probe</button></form>'
    : ''
  return `<!DOCTYPE html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>${escapeHtml(name)}</title>
<style>body { font: 1rem/1.5 system-ui, sans-serif; max-width: 40rem; margin: 3rem auto; padding: 0 1rem; color-scheme: light dark }</style>
<h1>${escapeHtml(name)}</h1>
<p>${escapeHtml(about)}
<p>Version ${escapeHtml(version)}
<ul>
<li><a href="${escapeHtml(telemetryPath)}">Metrics</a>
<li><a href="/health">Health</a>
</ul>
${probe}
`
}
