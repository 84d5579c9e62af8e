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
  const groups = (): AlertGroup[] => alertmanager?.groups() ?? []
  // `own` are the route's alert groups. `dueMs` is the time of a group's next flush
  const statusOf = (route: Route, own: readonly AlertGroup[] = []): RouteStatus => ({
    node,
    route: route.id,
    receiver: route.receiver,
    groups: own.map((group) => {
      const dueMs = Math.round(clock.nowMs() + Math.max(0, alertmanager!.untilDueMs(group)))
      return { key: group.key, labels: group.labels, alerts: group.size, dueMs }
    }),
  })
  control.handle(channels.routes, () => {
    const byRoute = Map.groupBy(groups(), ({ route }) => route)
    return alertmanager?.routes().map((route) => statusOf(route, byRoute.get(route))) ?? []
  })
  control.handle(channels.flushGroup, async (key) => {
    const found = groups().filter((group) => group.key === key)
    const flushed = alertmanager?.flushNow(key)
    // Only the first peer notifies at once. The others wait for their turn, which may outlast the request's timeout
    if (alertmanager?.peer.position() === 0) await flushed
    return found.map((group) => statusOf(group.route, group.size === 0 ? [] : [group]))
  })
}
