// The routes that send a team's alerts to its channels.
//
//   routes:
//     - …                                                the heartbeat and the copies of `--for`
//     - { matchers: [team=shop], receiver: team-shop }
//     - …                                                the user's routes, and those for the default channels
//
// A team has a route only while it has a channel. So the alerts of every other team reach the top route's receiver.
// Before routes of the user, a team's route continues, because those may page somebody else as well.
import { isHeartbeatRoute } from '../../alerting/alertmanager/routing/heartbeat.ts'
import type { RouteOptions } from '../../alerting/alertmanager/routing/route.ts'
import type { AlertmanagerConfig } from '../../config/alertmanager/alertmanager-config.ts'
import { teamLabel } from '../../core/model/targets/setting-labels.ts'
import { printYaml, type YamlEdit } from '../../core/yaml/text-edit.ts'
import { firstFree } from '../../server/targets/rule-file.ts'
import { groupingByMachine } from '../init/alertmanager-file.ts'
import { descendantsOf, divertingRoutes, isFallback, matcherList, routesPath, withoutRoutes } from './routes.ts'

export type TeamRoute = Readonly<{ team: string; receiver: string; route: RouteOptions }>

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

export const teamRouteOf = (top: RouteOptions, team: string): TeamRoute | undefined =>
  teamRoutesOf(top).find((teamRoute) => teamRoute.team === team)

/** The routes of the user that take alerts away from the top route's receiver. */
export function ownDivertingRoutes(top: RouteOptions): RouteOptions[] {
  const teamRoutes = new Set(teamRoutesOf(top).map(({ route }) => route))
  return divertingRoutes(top).filter((route) => !teamRoutes.has(route))
}

/** The receiver for a new channel of a team, and the edits that route the team's alerts to it. */
export function routeForTeam(
  { route: top, receivers }: AlertmanagerConfig,
  team: string,
  { needsGroupingByMachine }: Readonly<{ needsGroupingByMachine: boolean }>,
): Readonly<{ receiver: string; routeEdits: readonly YamlEdit[] }> {
  const existing = teamRouteOf(top, team)
  if (existing !== undefined) {
    const path = [...routesPath, top.routes.indexOf(existing.route), 'group_by']
    const changesGrouping = needsGroupingByMachine && existing.route.groupBy === null
    const routeEdits: YamlEdit[] = changesGrouping ? [{ kind: 'set', path, yaml: groupingByMachine }] : []
    return { receiver: existing.receiver, routeEdits }
  }

  const teamRoutes = new Set(teamRoutesOf(top).map(({ route }) => route))
  const comesFirst = (route: RouteOptions): boolean =>
    isHeartbeatRoute(route) || teamRoutes.has(route) || (route.continue && route.matchers.length > 0)
  const firstLater = top.routes.findIndex((route) => !comesFirst(route))
  const index = firstLater < 0 ? top.routes.length : firstLater

  const isForDefault = (route: RouteOptions): boolean =>
    isFallback(route, top) || route.matchers.length + route.routes.length === 0
  const precedesOwnRoutes = top.routes.slice(index).some((route) => !isForDefault(route) && !teamRoutes.has(route))

  const receiver = firstFree(receiverOfTeam(team), (name) => receivers.every((other) => other.name !== name))
  const yaml =
    `matchers: ${matcherList(`${teamLabel}=${JSON.stringify(team)}`)}\n` +
    printYaml({ receiver, ...(precedesOwnRoutes && { continue: true }) }) +
    (needsGroupingByMachine ? `group_by: ${groupingByMachine}` : '')
  return { receiver, routeEdits: [{ kind: 'insert', path: routesPath, yaml, index }] }
}

/** Removes the route of a team's receiver. Null for any other receiver. */
export function withoutTeamRoute(top: RouteOptions, receiver: string): YamlEdit[] | null {
  const teamRoute = teamRoutesOf(top).find((one) => one.receiver === receiver)
  return teamRoute === undefined ? null : withoutRoutes(top, [teamRoute.route])
}
