// The route that lists the objectives for requests. protocols/http/availability/objectives.ts describes its response.
import type { PeriodRequest } from '../../../../../protocols/http/availability/reports.ts'
import { objectivesPath, type ObjectiveList } from '../../../../../protocols/http/availability/objectives.ts'
import type { Cancellation } from '../../../../core/base/cancel.ts'
import type { Scope } from '../../../../core/model/scope.ts'
import { success } from '../../edge/envelope.ts'
import type { Route } from '../../edge/routes.ts'
import { originOf, type EdgeOf, type RequestOrigin } from '../prometheus-edge.ts'
import { parsePeriod } from './report-routes.ts'

/** No `teams` select all. The backend must read only the series within `scope`; null allows all. */
type ObjectivesRequest = Readonly<{
  period: PeriodRequest
  teams: readonly string[]
  scope: Scope | null
  origin: RequestOrigin
}>
export type ObjectivesBackend = (request: ObjectivesRequest, cancellation: Cancellation) => Promise<ObjectiveList>

export function objectivesRoute(edge: EdgeOf<Readonly<{ objectives: ObjectivesBackend }>>): Route {
  return {
    methods: ['GET'],
    path: objectivesPath,
    right: 'read',
    forTenants: true,
    api: true,
    serverOnly: true,
    async handler(request) {
      const { form, scope, cancellation } = request
      form.demand()
      const selection = { period: parsePeriod(form), teams: form.all('team') }
      return success(
        await edge.backend.objectives({ ...selection, scope, origin: originOf(edge, request) }, cancellation),
      )
    },
  }
}
