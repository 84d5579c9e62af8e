// Collects what /api/promhive/changes needs from the metadata of targets and senders: the declared types of metrics,
// and the targets of the monitoring system itself, whose series rank last.
//
// That route lists the series that behaved differently in a range of time than before it.
import { labelValue } from '../../../../core/model/labels.ts'
import type { ChangesQuery } from '../query-routes.ts'
import { allMetrics, type TargetsBackend } from '../target-routes.ts'

/** Promhive, Prometheus and Alertmanager expose one of these, whatever their jobs are called. */
const monitoringMetrics = ['prometheus_build_info', 'alertmanager_build_info']

/** @param aboutJob the job under investigation. If it belongs to the monitoring system, no targets rank last. */
export async function changesContext(
  targets: TargetsBackend,
  aboutJob: string,
): Promise<Pick<ChangesQuery, 'declarations' | 'lastTargets'>> {
  // `written` is the metadata from remote write and OTLP
  const [scraped, written, ...monitoringMetadata] = await Promise.all([
    targets.jobMetadata(allMetrics),
    targets.writtenMetadata(allMetrics),
    ...monitoringMetrics.map((metric) => targets.metadata(metric)),
  ])
  const declarations = [...scraped, ...written].flatMap(({ target, entries }) =>
    entries.map(({ metric, type }) => ({ job: labelValue(target, 'job') || null, metric, type })),
  )

  const monitoringTargets = monitoringMetadata
    .flat()
    .filter(({ target, entries }) => entries.length > 0 && labelValue(target, 'job') !== '')
    .map(({ target }) => ({ job: labelValue(target, 'job'), instance: labelValue(target, 'instance') }))
  const isAboutMonitoring = monitoringTargets.some(({ job }) => job === aboutJob)
  return { declarations, lastTargets: isAboutMonitoring ? [] : monitoringTargets }
}
