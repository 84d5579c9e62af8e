// The metrics by which the exporters of known services say that the service is down. Reports, their retention and the
// status page all use this list.
import type { ExporterSignal } from '../../analysis/availability/source.ts'
import { services } from '../../config/built-in-rules/service-files.ts'
import { downAlertOf } from '../../config/built-in-rules/services.ts'

export function exporterSignals(): ExporterSignal[] {
  return services().flatMap((service) =>
    service.up === undefined ? [] : { metric: service.up, alert: downAlertOf(service) },
  )
}
