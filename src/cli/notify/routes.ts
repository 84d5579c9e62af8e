// The routes that give a receiver a copy of some alerts.
//
// The top route's receiver gets an alert only if no route below it matches, even one with `continue`. So a copy takes
// two routes, and the second hands the alert back:
//
//   routes:
//     - { matchers: [instance=~db1], receiver: for-db1, continue: true }     the copy
//     - …                                                                     the user's routes, which work as before
//     - { matchers: [instance=~db1] }                                         the fallback
//
// The fallback has the matchers of the copy. One without matchers would change the key of every group, so that all
// firing alerts would page again.
import { printMatchers } from '../../alerting/alertmanager/matching/matchers.ts'
import { isHeartbeatRoute } from '../../alerting/alertmanager/routing/heartbeat.ts'
import type { RouteOptions } from '../../alerting/alertmanager/routing/route.ts'
import { printYaml, type YamlEdit } from '../../core/yaml/text-edit.ts'
import { groupingByMachine } from '../init/alertmanager-file.ts'

export const routesPath = ['route', 'routes']

/** The value of `matchers` with only this one. */
export const matcherList = (matcher: string): string => `['${matcher.replaceAll("'", "''")}']`

export const takesAll = (route: RouteOptions): boolean => !route.continue && route.matchers.length === 0
export const haveSameMatchers = (a: RouteOptions, b: RouteOptions): boolean =>
  printMatchers(a.matchers) === printMatchers(b.matchers)

/** Whether the route only hands alerts back that an earlier one has copied. */
export function isFallback(route: RouteOptions, { routes }: RouteOptions): boolean {
  const { matchers: _, ...settings } = route
  const isEmpty = (value: unknown): boolean => !value || (typeof value === 'object' && Object.keys(value).length === 0)
  return Object.values(settings).every(isEmpty) && routes.some((copy) => copy.continue && haveSameMatchers(copy, route))
}

/** The routes that take alerts away from the top route's receiver, except the heartbeat. */
export function divertingRoutes(top: RouteOptions): RouteOptions[] {
  const namesOtherReceiver = ({ receiver }: RouteOptions): boolean => receiver !== null && receiver !== top.receiver
  return top.routes.filter((route) => {
    const isCopy = route.continue && isTakenLater(route, top)
    return !isCopy && !isHeartbeatRoute(route) && [route, ...descendantsOf(route)].some(namesOtherReceiver)
  })
}

export const descendantsOf = ({ routes }: RouteOptions): RouteOptions[] =>
  routes.flatMap((route) => [route, ...descendantsOf(route)])

/** Whether a later route takes all alerts of this one, so that a fallback changes nothing for them. */
export function isTakenLater(route: RouteOptions, { routes }: RouteOptions): boolean {
  const own = new Set(route.matchers.map((matcher) => printMatchers([matcher])))
  const takesThem = (later: RouteOptions): boolean =>
    !later.continue && later.matchers.every((matcher) => own.has(printMatchers([matcher])))
  return routes.slice(routes.indexOf(route) + 1).some(takesThem)
}

function fallbackEdits(top: RouteOptions, matchers: string): YamlEdit[] {
  if (top.routes.some(takesAll)) return []
  const comment = '# The receiver of the top route gets these alerts too. Put your own routes above this one'
  return [{ kind: 'insert', path: routesPath, yaml: `matchers: ${matchers} ${comment}` }]
}

/** Copies the alerts of a machine or a site, whichever other routes match them. */
export function routesForMatcher(top: RouteOptions, receiver: string, matcher: string): YamlEdit[] {
  const matchers = matcherList(matcher)
  const yaml = `matchers: ${matchers}\n${printYaml({ receiver, continue: true })}`
  const index = top.routes[0] !== undefined && isHeartbeatRoute(top.routes[0]) ? 1 : 0
  return [{ kind: 'insert', path: routesPath, yaml, index }, ...fallbackEdits(top, matchers)]
}

/** Copies what the top route's receiver gets, with a notification for each machine. */
export function routesByMachine(top: RouteOptions, receiver: string): YamlEdit[] {
  const yaml = `${printYaml({ receiver, continue: true })}group_by: ${groupingByMachine}`
  const firstFallback = top.routes.findIndex((route) => takesAll(route) || isFallback(route, top))
  const index = firstFallback < 0 ? top.routes.length : firstFallback
  return [{ kind: 'insert', path: routesPath, yaml, index }, ...fallbackEdits(top, '[]')]
}

/**
 * Removes the routes of a receiver that only gets copies. Null if any alert depends on that receiver.
 * @param teamRoutes these may continue, but need no fallback.
 */
export function withoutCopies(
  top: RouteOptions,
  receiver: string,
  teamRoutes: ReadonlySet<RouteOptions>,
): YamlEdit[] | null {
  const [copy, ...others] = descendantsOf(top).filter((route) => route.receiver === receiver)
  if (top.receiver === receiver || copy === undefined || others.length > 0) return null
  if (!top.routes.includes(copy) || !copy.continue || copy.routes.length > 0 || !isTakenLater(copy, top)) return null

  // Other copies may rely on a fallback without matchers, or with the same matchers as theirs
  const otherCopies = top.routes.filter((other) => other !== copy && other.continue && !teamRoutes.has(other))
  const isShared = otherCopies.some((other) => copy.matchers.length === 0 || haveSameMatchers(other, copy))
  const isOwnFallback = (route: RouteOptions): boolean =>
    !isShared && isFallback(route, top) && haveSameMatchers(route, copy)
  return withoutRoutes(top, [copy, ...top.routes.filter(isOwnFallback)])
}

export function withoutRoutes(top: RouteOptions, removed: readonly RouteOptions[]): YamlEdit[] {
  const indexes = top.routes.flatMap((route, index) => (removed.includes(route) ? [index] : []))
  if (indexes.length === top.routes.length) return [{ kind: 'remove', path: routesPath }]
  return indexes.reverse().map((index) => ({ kind: 'remove', path: [...routesPath, index] }))
}
