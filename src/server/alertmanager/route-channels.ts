// Handles two requests on the bus for a node's embedded Alertmanager: listing its routes with their alert groups, and
// flushing a group now.
import type { ControlPlane } from '../../../actors/runtime/control.ts'
import { channels } from '../../../protocols/bus/control.ts'
import type { RouteStatus } from '../../../protocols/bus/status.ts'
import type { AlertGroup } from '../../alerting/alertmanager/routing/alert-group.ts'
import type { Route } from '../../alerting/alertmanager/routing/route.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { Alertmanager } from '../../../actors/alertmanager/alertmanager.ts'

/**
 * @param alertmanager null if the node has none.
 * @param node the node's name in the hive.
 */
export function handleRouteChannels(
  control: ControlPlane,
  alertmanager: Alertmanager | null,
  node: string,
  clock: Clock,
): void {
  const allGroups = (): AlertGroup[] => alertmanager?.groups() ?? []
  const statusOf = (route: Route, routeGroups: readonly AlertGroup[] = []): RouteStatus => ({
    node,
    route: route.id,
    receiver: route.receiver,
    groups: routeGroups.map((group) => {
      const nextFlushMs = clock.nowMs() + Math.max(0, alertmanager!.untilDueMs(group))
      return { key: group.key, labels: group.labels, alerts: group.size, dueMs: Math.round(nextFlushMs) }
    }),
  })

  control.handle(channels.routes, () => {
    const groupsByRoute = Map.groupBy(allGroups(), ({ route }) => route)
    return alertmanager?.routes().map((route) => statusOf(route, groupsByRoute.get(route))) ?? []
  })

  control.handle(channels.flushGroup, async (key) => {
    const matchingGroups = allGroups().filter((group) => group.key === key)
    const flushed = alertmanager?.flushNow(key)
    // Only the first peer notifies at once. The others wait for their turn, which may outlast the request's timeout
    const isFirstPeer = alertmanager?.peer.position() === 0
    if (isFirstPeer) await flushed

    // A group that has no alerts after the flush is left out of its route's status
    return matchingGroups.map((group) => statusOf(group.route, group.size === 0 ? [] : [group]))
  })
}
