// Checks that the breaks between the windows of a recurring silence are long enough for the routes. A group is flushed
// once per `group_interval`, so it can miss every break that is not longer than that. An outage then never pages.
// A schedule is such a recurring silence, and a window is one period in which it mutes.
import { largest, smallest } from '../../../core/base/extremes.ts'
import { printDuration } from '../../../core/model/duration.ts'
import type { Matcher } from '../../../core/model/matcher.ts'
import type { Route } from '../routing/route.ts'
import { listedValues } from '../silence-tenants.ts'

/** A serious warning is a reason to refuse a new schedule. For an existing one, it is shown on every page. */
export type ScheduleWarning = Readonly<{ text: string; isSerious: boolean }>

/** `isSelected`: the route and its ancestors test only labels whose values the schedule's matchers determine. */
type ReachedRoute = Readonly<{ intervalMs: number; isSelected: boolean }>

/**
 * The warning is serious if the schedule's own matchers lead to a route that is too slow, or if all routes are. A slow
 * route for other labels, such as a daily digest of severity="info", must not prevent every daily schedule.
 * @param matchers null while they are unknown, as in a preview.
 * @param trees the root of each configuration.
 */
export function shortBreakWarning(
  longestBreakMs: number,
  matchers: readonly Matcher[] | null,
  trees: readonly Route[],
): ScheduleWarning | null {
  const reached = trees.flatMap((tree) => reachedRoutes(tree, matchers ?? [], matchers !== null))
  const slow = reached.filter(({ intervalMs }) => intervalMs >= longestBreakMs)
  if (slow.length === 0) return null

  const breaks = `its longest break is ${printDuration(longestBreakMs)}`
  const selectedMs = slow.filter(({ isSelected }) => isSelected).map(({ intervalMs }) => intervalMs)
  const slowMs = slow.map(({ intervalMs }) => intervalMs)
  if (selectedMs.length > 0 || slow.length === reached.length) {
    const interval = printDuration(selectedMs.length > 0 ? largest(selectedMs) : smallest(slowMs))
    const text = `an outage may never page: ${breaks}, but must be longer than its route's group_interval of ${interval}`
    return { text, isSerious: true }
  }
  if (matchers === null) return null
  const interval = printDuration(largest(slowMs))
  return { text: `alerts of a route with a group_interval of ${interval} may never page: ${breaks}`, isSerious: false }
}

/** Like `Route.match`, for all alerts that the matchers can select. */
function reachedRoutes(route: Route, matchers: readonly Matcher[], isParentSelected: boolean): ReachedRoute[] {
  const tests = testRoute(route, matchers)
  if (tests.includes('never')) return []
  const isSelected = isParentSelected && !tests.includes('unknown')

  const takesAll = (child: Route): boolean => testRoute(child, matchers).every((test) => test === 'always')
  // No alert gets past a child that takes all of them and has no `continue`
  const lastIndex = route.routes.findIndex((child) => !child.continue && takesAll(child))
  const children = lastIndex < 0 ? route.routes : route.routes.slice(0, lastIndex + 1)
  const below = children.flatMap((child) => reachedRoutes(child, matchers, isSelected))
  // This route itself is reached unless a child takes all alerts
  return children.some(takesAll) ? below : [...below, { intervalMs: route.groupIntervalMs, isSelected }]
}

/**
 * For each matcher of a route, whether the alerts of the schedule pass it.
 * `unknown`: the schedule's matchers do not restrict that label to a list of values.
 */
function testRoute(route: Route, matchers: readonly Matcher[]): ('always' | 'sometimes' | 'never' | 'unknown')[] {
  return route.matchers.map((own) => {
    if (matchers.some(({ name, kind, value }) => name === own.name && kind === own.kind && value === own.value))
      return 'always'
    const values = listedValues(matchers, own.name)
    if (values === null) return 'unknown'
    const passing = values.filter((value) => own.matches(value))
    return passing.length === 0 ? 'never' : passing.length === values.length ? 'always' : 'sometimes'
  })
}
