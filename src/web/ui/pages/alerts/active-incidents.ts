// Loads the incidents (recorded occurrences of alerts) that are still active, because they have the exact times. The
// rules API does not say when an alert began to fire, and its `activeAt` may shift after a restart.
import type { IncidentList, ListedIncident } from '../../../../../protocols/http/incidents.ts'
import { incidentsApi } from '../../incidents/incident-text.ts'
import { callApi } from '../../server/api.ts'
import { nowMs } from '../../server/clock.ts'
import { useLoad } from '../../server/load.ts'

/** Undefined until loaded. Warnings in the response are not shown, because the list of alerts is complete anyway. */
export function useActiveIncidents(): readonly ListedIncident[] | undefined {
  // Without `start`, the server would also search old samples for alerts from before incidents were recorded
  const load = (signal: AbortSignal) =>
    callApi<IncidentList>(
      incidentsApi,
      { state: ['firing', 'pending'], start: String(nowMs() / 1000), limit: '1000' },
      signal,
    )
  return useLoad('active incidents', load, { everyMs: 10_000 }).answer?.data.incidents
}
