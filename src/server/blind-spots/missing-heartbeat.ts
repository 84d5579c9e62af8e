// The note that a server has no heartbeat. It is no entry of the list, because many servers are watched in another way.
import type { OwnAlertmanager } from '../../../actors/alertmanager/own-alertmanager.ts'
import type { BlindSpotNote } from '../../../protocols/http/blind-spots.ts'
import { relabelAlerts } from '../../alerting/notifier/alert-relabel.ts'
import { heartbeatAlerts } from '../../alerting/rules/heartbeat-alerts.ts'
import { labelValue } from '../../core/model/labels.ts'
import { compileRelabel } from '../../ingest/relabel/relabel.ts'
import type { Loaded } from '../prometheus/configuration.ts'

type Configuration = Pick<Loaded, 'config' | 'groups'>
type Routes = Pick<OwnAlertmanager, 'reachesIntegration'>

const consequence = 'so nobody is notified if this server stops'
const service = 'a service such as Healthchecks'
const command = 'promhive notify add --heartbeat=URL'

/**
 * Null if there is a heartbeat.
 * @param routes those of the embedded Alertmanager. The routes of a separate one are unknown, so a rule is enough.
 */
export function missingHeartbeatNote(
  loaded: Configuration,
  routes: Routes | null,
  sinceMs: number,
): BlindSpotNote | null {
  const message = problemOf(loaded, routes)
  return message === null ? null : { kind: 'no-heartbeat', labels: {}, since: new Date(sinceMs).toISOString(), message }
}

function problemOf({ config: { alerting }, groups }: Configuration, routes: Routes | null): string | null {
  const alerts = heartbeatAlerts(groups).map((labels) => ({ labels }))
  const [first] = alerts
  if (first === undefined) {
    return routes === null
      ? `There is no heartbeat, ${consequence}. Add an alert Watchdog with the expression vector(1), and route it to ${service}.`
      : `There is no heartbeat, ${consequence}. With the URL of ${service}, run: ${command}`
  }
  if (routes === null) return null

  const relabel = compileRelabel(alerting.alertRelabelConfigs)
  const sent = relabelAlerts(alerts, alerting.externalLabels, (labels) => relabel.apply(labels))
  if (sent.some(({ labels }) => routes.reachesIntegration(labels))) return null
  const name = labelValue(first.labels, 'alertname')
  return `The heartbeat ${name} is sent nowhere, ${consequence}. Route it to ${service}, for example with: ${command}`
}
