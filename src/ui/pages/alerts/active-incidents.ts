// The active incidents, which have the exact times of alerts: the API of rules lacks the time of firing, and a restart shifts its others.
import { useMemo } from 'preact/hooks'
import type { IncidentList, ListedIncident } from '../../../../protocols/http/incidents.ts'
import { incidentsApi } from '../../incidents/incident-text.ts'
import { nowMs } from '../../server/clock.ts'
import { useApiState } from '../../server/load.ts'

/** A failure is not shown, because the alerts are complete without their incidents. */
export function useActiveIncidents(): readonly ListedIncident[] | undefined {
  // Without a start, the server would also search samples from before the record
  const start = useMemo(() => String(Math.ceil(nowMs() / 1000)), [])
  return useApiState<IncidentList>(incidentsApi, { state: ['firing', 'pending'], start, limit: '1000' }, 10_000).answer?.data.incidents
}
