// Finds the silences that would mute a rule's alerts in the embedded Alertmanager, before these have been sent there.
import { acknowledgementMarkOf } from '../../../protocols/http/acknowledgements.ts'
import { silenceState, type Silence } from '../../alerting/alertmanager/shared-state.ts'
import { relabelAlerts } from '../../alerting/notifier/alert-relabel.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { Labels } from '../../core/model/labels.ts'
import { compileRelabel } from '../../ingest/relabel/relabel.ts'
import type { ApiBackend } from '../../web/api/prometheus/backend.ts'
import type { Loaded } from '../prometheus/configuration.ts'

export type AlertSilencesDependencies = Readonly<{
  clock: Pick<Clock, 'nowMs'>
  alertmanager: ApiBackend['alertmanager']
  loaded: () => Pick<Loaded, 'config'>
  /** The unexpired silences that match these labels; none without an embedded Alertmanager. */
  matchingSilences: (labels: Labels) => readonly Silence[]
}>

/** Returns the ids of the active silences for each alert. Acknowledgements are left out: they end with an incident. */
export function silencesOfAlerts(deps: AlertSilencesDependencies, alerts: readonly Labels[]): string[][] {
  // An Alertmanager with users of its own hides its silences from those of the server
  if (deps.alertmanager === null) return alerts.map(() => [])

  const { externalLabels, alertRelabelConfigs } = deps.loaded().config.alerting
  const relabel = compileRelabel(alertRelabelConfigs)
  const nowMs = deps.clock.nowMs()
  return alerts.map((labels) =>
    relabelAlerts([{ labels }], externalLabels, (sent) => relabel.apply(sent))
      .flatMap((sent) => deps.matchingSilences(sent.labels))
      .filter((silence) => silenceState(silence, nowMs) === 'active' && acknowledgementMarkOf(silence) === null)
      .map(({ id }) => id),
  )
}
