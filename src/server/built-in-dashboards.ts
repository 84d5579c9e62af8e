// All dashboards that come with the program: Promhive's own, and those of services.
import { serviceFile, services } from '../config/built-in-rules/service-files.ts'
import type { OwnDashboard } from '../web/dashboards/library.ts'
import { ownDashboards } from '../web/dashboards/own/all.ts'
import { serviceDashboard, type ServiceDashboard } from '../web/dashboards/own/service.ts'

export function builtInDashboards(): OwnDashboard[] {
  const ofServices = services().flatMap((service) => {
    const written = serviceFile(service.name, 'dashboard.yml') as ServiceDashboard | null
    return written === null || service.dashboard === undefined
      ? []
      : serviceDashboard(service.dashboard, service, written)
  })
  return [...ownDashboards, ...ofServices]
}
