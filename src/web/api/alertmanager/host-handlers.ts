// The endpoints of an embedded Alertmanager that its server also offers
// (src/web/api/prometheus/alertmanager-routes.ts).
//
// An embedded Alertmanager runs inside a Prometheus server, its host.
import type { EdgeClock, Handler, Route } from '../edge/routes.ts'
import { acknowledgementRoutes } from './acknowledgement-routes.ts'
import { alertRoutes } from './alert-routes.ts'
import type { AlertmanagerBackend } from './backend.ts'
import { configRoutes, type SavedRoutesBackend } from './config-routes.ts'
import { deliveryRoutes, savedReceiverTestRoute } from './delivery-routes.ts'
import { explainRoutes } from './explain-routes.ts'
import { problemResponse } from './responses.ts'
import { scheduleRoutes } from './schedule-routes.ts'
import { withScopes } from './scoped-backend.ts'
import { silenceRoutes } from './silence-routes.ts'
import { statusRoutes, type VersionInfo } from './status-routes.ts'

/**
 * Returns the handlers by the key `‹right› ‹method› ‹path›`. The right is part of the key, so that a request reaches
 * only handlers whose right the server has checked.
 */
export function hostHandlers(
  backend: AlertmanagerBackend,
  saved: SavedRoutesBackend,
  versionInfo: VersionInfo,
  clock: EdgeClock,
): ReadonlyMap<string, Handler> {
  const routes = [
    // These routes are also built for each tenant. `scoped` then shows only that tenant's alerts and silences
    ...withScopes(backend, (scoped) => [
      ...alertRoutes(scoped, clock),
      ...silenceRoutes(scoped),
      ...scheduleRoutes(scoped),
      ...acknowledgementRoutes(scoped),
      ...statusRoutes(scoped, versionInfo),
      ...explainRoutes(scoped),
      ...deliveryRoutes(scoped),
    ]),
    ...configRoutes(saved),
    savedReceiverTestRoute(backend),
  ]

  const handlers = new Map<string, Handler>()
  for (const route of routes) {
    for (const method of route.methods)
      handlers.set(`${route.right} ${method} ${route.path}`, withProblemResponses(route))
  }
  return handlers
}

/**
 * Turns expected errors into responses of API v2. Otherwise the hosting server would report a bad request to its
 * Alertmanager as an internal error.
 */
function withProblemResponses({ handler }: Route): Handler {
  return async (request) => {
    try {
      return await handler(request)
    } catch (thrown) {
      const response = problemResponse(thrown)
      if (response === null) throw thrown
      return response
    }
  }
}
