// Serves reports of availability to the API and the status page. Their code is imported when the first is requested.
import type { KeptHistory } from '../../analysis/availability/kept-history.ts'
import type { MaintenanceWindows } from '../../analysis/availability/maintenance/window.ts'
import type { AvailabilityService } from '../../analysis/availability/service.ts'
import { onFirstUse } from '../../core/base/first-use.ts'
import type { SourceBackends, SourceDependencies } from './source.ts'

export type AvailabilityDependencies = SourceDependencies &
  Readonly<{ maintenance: MaintenanceWindows; keptAvailability: KeptHistory }>

export function availabilityBackend(deps: AvailabilityDependencies, backends: SourceBackends): AvailabilityService {
  const load = onFirstUse(async () => {
    const { AvailabilityReports } = await import('../../analysis/availability/reports.ts')
    const { openSource } = await import('./source.ts')
    return new AvailabilityReports({
      nowMs: () => deps.clock.nowMs(),
      openSource: (caller) => openSource(deps, backends, caller),
      maintenance: deps.maintenance,
      keptHistory: deps.keptAvailability,
    })
  })
  return {
    report: async (request, caller) => (await load()).report(request, caller),
    outages: async (target, period, caller) => (await load()).outages(target, period, caller),
  }
}
