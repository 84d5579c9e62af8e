// The routes and receivers that get nothing but a heartbeat.
import { isStandardHeartbeat } from '../../../core/model/alerts/heartbeat.ts'
import type { CompiledMatcher } from '../../../core/model/matching.ts'
import { Route, type RouteOptions } from './route.ts'

export const isHeartbeatRoute = ({ matchers }: Pick<RouteOptions, 'matchers'>): boolean =>
  matchers.some(selectsOnlyHeartbeats)

function selectsOnlyHeartbeats({ name, kind, value }: CompiledMatcher): boolean {
  if (name !== 'alertname') return false
  return kind === '=' ? isStandardHeartbeat(value) : kind === '=~' && value.split('|').every(isStandardHeartbeat)
}

/** The names of the receivers that a heartbeat can reach, and no other alert. */
export function heartbeatReceivers(top: RouteOptions): Set<string> {
  const getsOnlyHeartbeats = (route: Route | null): boolean =>
    route !== null && (isHeartbeatRoute(route) || getsOnlyHeartbeats(route.parent))

  const routesByReceiver = Map.groupBy(new Route(top).all(), ({ receiver }) => receiver)
  return new Set(routesByReceiver.keys().filter((name) => routesByReceiver.get(name)!.every(getsOnlyHeartbeats)))
}
