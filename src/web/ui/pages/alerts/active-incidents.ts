// Loads the incidents (recorded occurrences of alerts) that are still active. They include the alerts that were posted
// to the Alertmanager, and have the exact times: the rules API does not say when an alert began to fire, and its
// `activeAt` may shift after a restart.
import { incidentsPath, type IncidentList, type ListedIncident } from '../../../../../protocols/http/incidents.ts'
import { callApi } from '../../server/api.ts'
import { nowMs } from '../../server/clock.ts'
import { useLoad, type Loaded } from '../../server/load.ts'

/** The warnings in the response are not shown, because they concern the past of alerts. */
export function useActiveIncidents(): Loaded<readonly ListedIncident[]> {
  const load = async (signal: AbortSignal) => {
    // Without `start`, the server would also search old samples for alerts from before incidents were recorded
    const parameters = { state: ['firing', 'pending'], start: String(nowMs() / 1000), limit: '1000' }
    return (await callApi<IncidentList>(`.${incidentsPath}`, parameters, signal)).data.incidents
  }
  return useLoad('active incidents', load, { everyMs: 10_000 })
}
