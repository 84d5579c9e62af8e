// Connects the embedded Alertmanager's silences to the maintenance windows.
import { ownOutageRules } from '../../analysis/availability/maintenance/outage-rules.ts'
import { SilenceRecorder } from '../../analysis/availability/maintenance/silence-recorder.ts'
import type { Loaded } from '../prometheus/configuration.ts'
import type { ServerDependencies, SharedParts } from '../prometheus/startup/shared-parts.ts'

/** Null without an embedded Alertmanager. */
export function recordSilences(
  alertmanager: ServerDependencies['alertmanager'],
  loaded: () => Loaded,
  { clock, maintenance }: Pick<SharedParts, 'clock' | 'maintenance'>,
): SilenceRecorder | null {
  const silences = alertmanager?.silences() ?? null
  if (silences === null) return null

  const labelling = () => {
    const { config, groups } = loaded()
    return { externalLabels: config.global.externalLabels, outageRules: ownOutageRules(groups) }
  }
  return new SilenceRecorder({ silences, records: maintenance.records, labelling, clock })
}
