// The routes that send a team's alerts to its channels.
//
//   routes:
//     - …                                                the heartbeat, the copies of `--for`, and routes that drop
//     - { matchers: [team=shop], receiver: team-shop, continue: true }
//     - …                                                the user's other routes, and those for the default channels
//
// A team has a route only while it has a channel. So the alerts of every other team reach the top route's receiver.
// A team's route continues, because routes of the user may page somebody else as well, also those written later. It
// stops only if all routes after it lead to the default channels. If both kinds follow, see team-ends.ts.
import { matchesAll } from '../../alerting/alertmanager/matching/matchers.ts'
import { isHeartbeatRoute } from '../../alerting/alertmanager/routing/heartbeat.ts'
import type { RouteOptions } from '../../alerting/alertmanager/routing/route.ts'
import type { AlertmanagerConfig } from '../../config/alertmanager/alertmanager-config.ts'
import { labelsFromObject } from '../../core/model/labels.ts'
import { teamLabel } from '../../core/model/targets/setting-labels.ts'
import { printYaml, type YamlEdit } from '../../core/yaml/text-edit.ts'
import { firstFree } from '../../server/targets/rule-file.ts'
import { groupingByMachine, receiverName } from '../init/alertmanager-file.ts'
import { channelsOf } from './channels.ts'
import {
  descendantsOf,
  divertingRoutes,
  haveSameMatchers,
  isFallback,
  matcherList,
  routesPath,
  withoutRoutes,
} from './routes.ts'

export type TeamRoute = Readonly<{ team: string; receiver: string; route: RouteOptions }>

/** Has no channels. */
export const endReceiver = 'nobody-else'

export const teamMatchers = (team: string): string => matcherList(`${teamLabel}=${JSON.stringify(team)}`)

const receiverOfTeam = (team: string): string => `team-${team}`

/** The routes that `notify add --team` has written, or that have their form. No other route has their receivers. */
export function teamRoutesOf(top: RouteOptions): TeamRoute[] {
  const routesByReceiver = Map.groupBy([top, ...descendantsOf(top)], ({ receiver }) => receiver)
  return top.routes.flatMap((route) => {
    const { receiver, matchers, routes } = route
    const [matcher, ...otherMatchers] = matchers
    if (matcher?.name !== teamLabel || matcher.kind !== '=' || otherMatchers.length + routes.length > 0) return []
    const team = matcher.value
    if (receiver?.startsWith(receiverOfTeam(team)) !== true || routesByReceiver.get(receiver)!.length > 1) return []
    return [{ team, receiver, route }]
  })
}

/** The later route at which the alerts of a team's route end. */
export const endOf = ({ routes }: RouteOptions, route: RouteOptions): RouteOptions | undefined =>
  routes.slice(routes.indexOf(route)).find((later) => later.receiver === endReceiver && haveSameMatchers(later, route))

const withEnd = (top: RouteOptions, route: RouteOptions): RouteOptions[] => [route, endOf(top, route) ?? []].flat()

/** Includes their ends. */
export const routesOfTeams = (top: RouteOptions): Set<RouteOptions> =>
  new Set(teamRoutesOf(top).flatMap(({ route }) => withEnd(top, route)))

export const teamRouteOf = (top: RouteOptions, team: string): TeamRoute | undefined =>
  teamRoutesOf(top).find((teamRoute) => teamRoute.team === team)

/** The routes of the user that take alerts away from the top route's receiver. */
export function ownDivertingRoutes(top: RouteOptions): RouteOptions[] {
  const teamRoutes = routesOfTeams(top)
  return divertingRoutes(top).filter((route) => !teamRoutes.has(route))
}

/** Whether the route only leads to the default channels. */
export const isForDefault = (route: RouteOptions, top: RouteOptions): boolean =>
  isFallback(route, top) || route.matchers.length + route.routes.length === 0

/** The routes from this position on, except those of teams. */
export function otherRoutesFrom(top: RouteOptions, index: number): RouteOptions[] {
  const teamRoutes = routesOfTeams(top)
  return top.routes.slice(index).filter((route) => !teamRoutes.has(route))
}

export const precedesOwnRoutes = (top: RouteOptions, { route }: TeamRoute): boolean =>
  otherRoutesFrom(top, top.routes.indexOf(route)).some((later) => !isForDefault(later, top))

function continuesAt(top: RouteOptions, index: number): boolean {
  const laterRoutes = otherRoutesFrom(top, index)
  return laterRoutes.length === 0 || laterRoutes.some((later) => !isForDefault(later, top))
}

/** Adjusts `continue` after a command has added the first route for the default channels, or removed the last. */
export function continueEdits(before: RouteOptions, after: RouteOptions): YamlEdit[] {
  return teamRoutesOf(after).flatMap(({ team, route }): YamlEdit[] => {
    const former = teamRouteOf(before, team)?.route
    const index = after.routes.indexOf(route)
    const continues = continuesAt(after, index)
    const isAffected = former !== undefined && continuesAt(before, before.routes.indexOf(former)) !== continues
    if (!isAffected || route.continue === continues) return []
    const path = [...routesPath, index, 'continue']
    return [continues ? { kind: 'set', path, yaml: 'true' } : { kind: 'remove', path }]
  })
}

/**
 * Whether the route sends its alerts to nobody on purpose. If it would take all critical alerts of the team, its
 * receiver is more likely one that still lacks a channel.
 */
export function dropsAlerts(config: AlertmanagerConfig, route: RouteOptions, team: string): boolean {
  const notifying = new Set([receiverName, ...channelsOf(config).map(({ receiver }) => receiver)])
  const notifies = ({ receiver }: RouteOptions): boolean => receiver !== null && notifying.has(receiver)
  if (route.receiver === endReceiver) return false
  if (route.continue || route.receiver === null || [route, ...descendantsOf(route)].some(notifies)) return false
  return !matchesAll(route.matchers, labelsFromObject({ [teamLabel]: team, severity: 'critical' }))
}

/** The receiver for a new channel of a team, and the edits that route the team's alerts to it. */
export function routeForTeam(
  config: AlertmanagerConfig,
  team: string,
  { needsGroupingByMachine }: Readonly<{ needsGroupingByMachine: boolean }>,
): Readonly<{ receiver: string; routeEdits: readonly YamlEdit[] }> {
  const { route: top, receivers } = config
  const existing = teamRouteOf(top, team)
  if (existing !== undefined) {
    const path = [...routesPath, top.routes.indexOf(existing.route), 'group_by']
    const changesGrouping = needsGroupingByMachine && existing.route.groupBy === null
    const routeEdits: YamlEdit[] = changesGrouping ? [{ kind: 'set', path, yaml: groupingByMachine }] : []
    return { receiver: existing.receiver, routeEdits }
  }

  const teamRoutes = routesOfTeams(top)
  const comesFirst = (route: RouteOptions): boolean =>
    isHeartbeatRoute(route) ||
    teamRoutes.has(route) ||
    (route.continue && route.matchers.length > 0) ||
    dropsAlerts(config, route, team)
  const firstLater = top.routes.findIndex((route) => !comesFirst(route))
  const index = firstLater < 0 ? top.routes.length : firstLater

  const receiver = firstFree(receiverOfTeam(team), (name) => receivers.every((other) => other.name !== name))
  const yaml =
    `matchers: ${teamMatchers(team)}\n` +
    printYaml({ receiver, ...(continuesAt(top, index) && { continue: true }) }) +
    (needsGroupingByMachine ? `group_by: ${groupingByMachine}` : '')
  return { receiver, routeEdits: [{ kind: 'insert', path: routesPath, yaml, index }] }
}

/** Removes the route of a team's receiver. Null for any other receiver. */
export function withoutTeamRoute(top: RouteOptions, receiver: string): YamlEdit[] | null {
  const teamRoute = teamRoutesOf(top).find((one) => one.receiver === receiver)
  return teamRoute === undefined ? null : withoutRoutes(top, withEnd(top, teamRoute.route))
}
