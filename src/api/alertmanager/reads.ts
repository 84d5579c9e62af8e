// The endpoints of an embedded Alertmanager that the server's web application may use, by method and path: all reads, and silences.
import type { EdgeClock, Handler, Route } from '../edge/routes.ts'
import { alertRoutes } from './alert-routes.ts'
import type { AlertmanagerBackend } from './backend.ts'
import { explainRoutes } from './explain-routes.ts'
import { problemResponse } from './responses.ts'
import { withScopes } from './scoped-backend.ts'
import { silenceRoutes } from './silence-routes.ts'

export function alertmanagerReads(backend: AlertmanagerBackend, clock: EdgeClock): ReadonlyMap<string, Handler> {
  const routes = withScopes(backend, (own) => [...alertRoutes(own, clock), ...silenceRoutes(own), ...explainRoutes(own)])
  return new Map(routes.flatMap((route) => route.methods.map((method) => [`${method} ${route.path}`, handlerOf(route)] as const)))
}

/** The server would report a mistake in a request to its Alertmanager as an internal error. */
function handlerOf({ handler }: Route): Handler {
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
