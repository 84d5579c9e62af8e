// What `promhive check` says about an alertmanager.yml that is valid, but notifies late or not at all.
import { printMatcher, printMatchers } from '../../alerting/alertmanager/matching/matchers.ts'
import type { RouteOptions } from '../../alerting/alertmanager/routing/route.ts'
import type { AlertmanagerConfig } from '../../config/alertmanager/alertmanager-config.ts'
import type { ConfigFiles } from '../../config/config-files.ts'
import type { ScrapeJob } from '../../config/scrape-config.ts'
import { shellWord } from '../../core/base/escapes.ts'
import { printDuration } from '../../core/model/duration.ts'
import { teamLabel } from '../../core/model/targets/setting-labels.ts'
import { spellingHint } from '../../core/schema/problem.ts'
import { hasOwnTemplates } from '../git/moved-templates.ts'
import { groupInterval, receiverName, retryFlag } from '../init/alertmanager-file.ts'
import { channelsOf } from './channels.ts'
import { knownTargets, machineOf, matcherOf, targetsOf } from './known-targets.ts'
import { descendantsOf, isFallback, takesAll } from './routes.ts'
import { endOf, ownDivertingRoutes, teamRoutesOf } from './team-routes.ts'

/** What `init` wrote up to release 0.10. Another value is the user's own choice. */
const olderGroupIntervalMs = 5 * 60_000
/** What `init` of release 0.11 wrote for --alertmanager.notify.retry-for. */
const olderRetryForMs = 5 * 60_000
const defaultMailHtml = '{{ template "email.default.html" . }}'

/** @param retryForMs the server's --alertmanager.notify.retry-for. */
export function notificationWarnings(
  config: AlertmanagerConfig,
  retryForMs: number,
  jobs: readonly ScrapeJob[],
  files: ConfigFiles,
): string[] {
  const { route: top } = config
  const warnings = [
    ...olderDefaults(config, retryForMs),
    ...unmatchedInstances(top, jobs, files),
    ...mistypedTeams(top, jobs, files),
    ...emptyTeams(config),
    ...routesAfterFallback(top),
    ...routesAfterTeams(top),
  ]
  return Array.from(new Set(warnings), (warning) => `${config.file}: ${warning}`)
}

function olderDefaults(config: AlertmanagerConfig, retryForMs: number): string[] {
  const { route: top, receivers } = config
  if (top.receiver !== receiverName) return []
  const warnings: string[] = []
  const isRetryShort = retryForMs === 0 || retryForMs === olderRetryForMs
  if (top.groupIntervalMs === olderGroupIntervalMs)
    warnings.push(
      'if a second machine or site fails soon after the first, its notification waits up to five minutes. ' +
        `Change "group_interval: 5m" to "group_interval: ${groupInterval}" under "route"` +
        (isRetryShort ? `, and restart the server with ${retryFlag}` : ''),
    )
  if (isRetryShort && top.groupIntervalMs !== null && printDuration(top.groupIntervalMs) === groupInterval)
    warnings.push(
      `an alert that ends while a channel is down may reach nobody there. Restart the server with ${retryFlag}`,
    )

  const mails = hasOwnTemplates(config) ? [] : receivers.find(({ name }) => name === receiverName)!.email_configs
  for (const { to } of mails.filter(({ html }) => html === defaultMailHtml))
    warnings.push(
      `the mails to ${to} are hard to read on a phone. For the current layout, run: promhive notify add --email=${shellWord(to)}`,
    )
  return warnings
}

function unmatchedInstances(top: RouteOptions, jobs: readonly ScrapeJob[], files: ConfigFiles): string[] {
  const matchers = descendantsOf(top)
    .flatMap((route) => route.matchers)
    .filter((matcher) => matcher.name === 'instance' && ['=', '=~'].includes(matcher.kind) && !matcher.matches(''))
  if (matchers.length === 0) return []

  const targets = knownTargets(jobs, files)
  const hasOtherDiscovery = jobs.some(({ discovery }) =>
    discovery.some(({ kind }) => kind !== 'static' && kind !== 'file'),
  )
  return matchers.flatMap((matcher) => {
    if (targets.some(({ instance }) => matcher.matches(instance))) return []
    const problem = `the route with ${printMatcher(matcher)} matches no known target`

    const similar = targets.find(({ name, instance }) =>
      [name, machineOf(instance)].some((text) => matcher.matches(text)),
    )
    if (similar !== undefined) {
      const machine = machineOf(similar.name)
      const advice = matcherOf(machine, targetsOf(machine, targets))
      return `${problem}. There is ${similar.instance}: to match all its ports, write '${advice}'`
    }
    // Only a running server knows the targets of other kinds of discovery
    if (hasOtherDiscovery) return []
    const hint = spellingHint(matcher.value, new Set(targets.map(({ instance }) => instance)))
    return `${problem}${hint ? `: ${hint}` : '. `promhive list` shows their names'}`
  })
}

/** A team without a channel may be intended, unless its name is nearly that of one with a channel. */
function mistypedTeams(top: RouteOptions, jobs: readonly ScrapeJob[], files: ConfigFiles): string[] {
  const routedTeams = new Set(teamRoutesOf(top).map(({ team }) => team))
  if (routedTeams.size === 0) return []

  const targetsByTeam = Map.groupBy(knownTargets(jobs, files), ({ team }) => team)
  return Array.from(targetsByTeam).flatMap(([team, [target]]) => {
    const hint = team === '' || routedTeams.has(team) ? undefined : spellingHint(team, routedTeams)
    return hint ? `the team ${team} of ${target!.name} has no channel, so the default ones get its alerts: ${hint}` : []
  })
}

/** `notify remove` deletes a team's route with its last channel, but a user who edits the file may leave it. */
function emptyTeams(config: AlertmanagerConfig): string[] {
  const notifying = new Set(channelsOf(config).map(({ receiver }) => receiver))
  return teamRoutesOf(config.route)
    .filter(({ receiver }) => !notifying.has(receiver))
    .map(
      ({ team, receiver }) =>
        `the alerts of the team ${team} reach no channel, because its receiver ${receiver} is empty. ` +
        `Delete that team's routes, or run: promhive notify add --team=${shellWord(team)}`,
    )
}

/** A team's route does not continue if only routes for the default channels followed it when it was written. */
function routesAfterTeams(top: RouteOptions): string[] {
  const ownRoutes = ownDivertingRoutes(top)
  return teamRoutesOf(top).flatMap(({ team, route: teamRoute }) => {
    const last = teamRoute.continue ? endOf(top, teamRoute) : teamRoute
    if (last === undefined) return []
    const missesTeam = (route: RouteOptions): boolean =>
      top.routes.indexOf(route) > top.routes.indexOf(last) &&
      route.matchers.every((matcher) => matcher.name !== teamLabel || matcher.matches(team))
    const route = ownRoutes.find(missesTeam)
    if (route === undefined) return []
    const remedy =
      last === teamRoute
        ? `Give that team's route "continue: true", or this one`
        : `Move it above the routes to ${last.receiver}, or give it`
    return (
      `the route with ${printMatchers(route.matchers)} misses the alerts of the team ${team}. ` +
      `${remedy} the matcher ${teamLabel}!=${JSON.stringify(team)}`
    )
  })
}

/** A route that was appended after `notify add --for` would miss that machine's alerts. */
function routesAfterFallback(top: RouteOptions): string[] {
  const index = top.routes.findIndex((route) => takesAll(route) || isFallback(route, top))
  if (index < 0) return []
  const fallback = printMatchers(top.routes[index]!.matchers)
  return top.routes
    .slice(index + 1)
    .filter((route) => !isFallback(route, top))
    .map(
      ({ matchers }) =>
        `the route with ${printMatchers(matchers)} misses the alerts that the route with ${fallback} takes before it. Move it above that one`,
    )
}
