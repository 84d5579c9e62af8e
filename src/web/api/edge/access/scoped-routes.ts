// Gives each scope its own instance of some routes, built on a backend that is restricted to the scope.
// Their handlers never have the unrestricted backend, so none of them can forget to apply the scope.
//
// A scope is the matchers that restrict a request, such as to the series and alerts of a tenant.
import type { Scope } from '../../../../core/model/scope.ts'
import type { Route } from '../routes.ts'

/** The number of scopes whose routes are kept. Building them again takes some microseconds. */
const scopesMax = 200

/** @param build is called once with null for unrestricted requests, and again for each scope. */
export function scopedRoutes<R extends Route>(build: (scope: Scope | null) => readonly R[]): R[] {
  const byScope = new Map<string, readonly R[]>()
  const routesOf = (scope: Scope): readonly R[] => {
    let routes = byScope.get(scope.text)
    if (routes !== undefined) return routes
    if (byScope.size >= scopesMax) byScope.delete(byScope.keys().next().value!)
    byScope.set(scope.text, (routes = build(scope)))
    return routes
  }
  return build(null).map((route) => {
    // Recognizes this route among those that were built for a scope
    const isTwin = ({ path, methods }: Route): boolean => path === route.path && methods[0] === route.methods[0]
    return {
      ...route,
      handler: (request) => (request.scope === null ? route : routesOf(request.scope).find(isTwin)!).handler(request),
    }
  })
}
