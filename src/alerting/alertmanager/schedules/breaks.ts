// A schedule is a recurring silence. This file checks that its breaks, in which it does not mute, are long enough for
// the routes. An alert group is flushed once per `group_interval`, so it can miss every break that is not longer than
// that interval. An outage then never pages.
import { largest, smallest } from '../../../core/base/extremes.ts'
import { printDuration } from '../../../core/model/duration.ts'
import type { Matcher } from '../../../core/model/matcher.ts'
import { sameMatcher } from '../matching/matchers.ts'
import type { Route } from '../routing/route.ts'
import { listedValues } from '../silence-tenants.ts'

/** A serious warning is a reason to refuse a new schedule. For an existing one, it is shown on every page. */
export type ScheduleWarning = Readonly<{ text: string; isSerious: boolean }>

/** A route that may get alerts which the schedule mutes. */
type ReachedRoute = Readonly<{
  intervalMs: number
  /** Whether the route and its ancestors test only labels whose values the schedule's matchers determine. */
  isSelected: boolean
}>

/**
 * Whether the alerts of the schedule pass a matcher of a route.
 * `unknown`: the schedule's matchers do not restrict that label to a list of values.
 */
type Outcome = 'always' | 'sometimes' | 'never' | 'unknown'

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
  const areMatchersKnown = matchers !== null
  const routes = trees.flatMap((tree) => reachedRoutes(tree, matchers ?? [], areMatchersKnown))
  const slowRoutes = routes.filter(({ intervalMs }) => intervalMs >= longestBreakMs)
  if (slowRoutes.length === 0) return null

  const breakText = `its longest break is ${printDuration(longestBreakMs)}`
  const selectedMs = slowRoutes.filter(({ isSelected }) => isSelected).map(({ intervalMs }) => intervalMs)
  const slowMs = slowRoutes.map(({ intervalMs }) => intervalMs)
  if (selectedMs.length > 0 || slowRoutes.length === routes.length) {
    const interval = printDuration(selectedMs.length > 0 ? largest(selectedMs) : smallest(slowMs))
    const requirement = `must be longer than its route's group_interval of ${interval}`
    return { text: `an outage may never page: ${breakText}, but ${requirement}`, isSerious: true }
  }

  if (!areMatchersKnown) return null
  const interval = printDuration(largest(slowMs))
  return {
    text: `alerts of a route with a group_interval of ${interval} may never page: ${breakText}`,
    isSerious: false,
  }
}

/** Like `Route.match`, for all alerts that the matchers can select. */
function reachedRoutes(route: Route, matchers: readonly Matcher[], isParentSelected: boolean): ReachedRoute[] {
  const outcomes = matcherOutcomes(route, matchers)
  if (outcomes.includes('never')) return []
  const isSelected = isParentSelected && !outcomes.includes('unknown')

  const takesAll = (child: Route): boolean => matcherOutcomes(child, matchers).every((outcome) => outcome === 'always')
  // No alert gets past a child that takes all of them and has no `continue`
  const lastIndex = route.routes.findIndex((child) => !child.continue && takesAll(child))
  const children = lastIndex < 0 ? route.routes : route.routes.slice(0, lastIndex + 1)
  const below = children.flatMap((child) => reachedRoutes(child, matchers, isSelected))
  // This route itself is reached unless a child takes all alerts
  return children.some(takesAll) ? below : [...below, { intervalMs: route.groupIntervalMs, isSelected }]
}

/** The outcome for each matcher of a route. */
function matcherOutcomes(route: Route, matchers: readonly Matcher[]): Outcome[] {
  return route.matchers.map((routeMatcher) => {
    if (matchers.some((matcher) => sameMatcher(matcher, routeMatcher))) return 'always'
    const values = listedValues(matchers, routeMatcher.name)
    if (values === null) return 'unknown'
    const passing = values.filter((value) => routeMatcher.matches(value))
    if (passing.length === 0) return 'never'
    return passing.length === values.length ? 'always' : 'sometimes'
  })
}
