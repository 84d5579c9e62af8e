// The active incidents, which have the exact times of alerts: the API of rules lacks the time of firing, and a restart
// shifts its others.
import type { IncidentList, ListedIncident } from '../../../../protocols/http/incidents.ts'
import { incidentsApi } from '../../incidents/incident-text.ts'
import { callApi } from '../../server/api.ts'
import { nowMs } from '../../server/clock.ts'
import { useLoad } from '../../server/load.ts'

/** Warnings of the record are not shown, because the alerts are complete without their incidents. */
export function useActiveIncidents(): readonly ListedIncident[] | undefined {
  // Without a start, the server would also search samples from before the record
  const load = (signal: AbortSignal) =>
    callApi<IncidentList>(
      incidentsApi,
      { state: ['firing', 'pending'], start: String(nowMs() / 1000), limit: '1000' },
      signal,
    )
  return useLoad('active incidents', load, { everyMs: 10_000 }).answer?.data.incidents
}
