// The Alertmanager of a drained node refuses alerts and silences, because nothing that it stores reaches its hive. So
// does that of a node which is locked out by another secret. Clients treat status 503 as a reason to retry, or to use
// another Alertmanager.
import { standingOf } from '../../../alerting/alertmanager/shared-state.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import type { Route } from '../edge/routes.ts'
import type { AlertmanagerBackend } from './backend.ts'

/** Throws UNAVAILABLE on a drained or locked-out node. */
export function requireMember({ peer }: AlertmanagerBackend): void {
  const { kind, isLockedOut } = standingOf(peer)
  if (kind === 'leave-to-others')
    throw new PromhiveError('UNAVAILABLE', 'this node was drained: use the Alertmanager of a member of the hive')
  if (isLockedOut)
    throw new PromhiveError(
      'UNAVAILABLE',
      'most nodes of the hive have another secret: use the Alertmanager of one of them',
    )
}

/**
 * Makes a route fail on such a node if it accepts alerts, or changes silences, schedules or acknowledgements. Other
 * routes are returned unchanged.
 */
export function forMembersOnly(route: Route, backend: AlertmanagerBackend): Route {
  if (route.right !== 'write' && route.right !== 'silence') return route
  return {
    ...route,
    handler: (request) => {
      requireMember(backend)
      return route.handler(request)
    },
  }
}
