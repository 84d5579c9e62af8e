// Connects the HTTP API to an Alertmanager. Besides its configuration file, an Alertmanager runs the configurations
// that users have saved through the API. The owner of such a configuration is a tenant, or '' if it has none.
import type { AlertmanagerBackend } from '../../web/api/alertmanager/backend.ts'
import type { Schedules } from '../../alerting/alertmanager/schedules/schedules.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { Alertmanager } from '../../../actors/alertmanager/alertmanager.ts'

/** @param reload reads the configuration file again. */
export function alertmanagerBackend(
  { alertmanager, schedules }: Readonly<{ alertmanager: Alertmanager; schedules: Schedules }>,
  clock: Clock,
  reload: () => Promise<void>,
  notices: AlertmanagerBackend['notices'] = new Map(),
): AlertmanagerBackend {
  // The tenant label, or no label. Labels are a flat list of names and values
  const tenantLabelsOf = (owner: string) => (owner === '' ? [] : [alertmanager.tenancy.label, owner])
  return {
    matcherMode: alertmanager.options.matcherMode,
    startedMs: alertmanager.startedMs,
    nowMs: () => clock.nowMs(),
    get configYaml() {
      return alertmanager.config.yaml
    },
    get receivers() {
      return alertmanager.config.receivers
    },
    saved: () => Array.from(alertmanager.saved, ([owner, config]) => ({ owner: tenantLabelsOf(owner), config })),
    routesOf: (labels) => alertmanager.routesOf(labels),
    silences: alertmanager.silences,
    schedules,
    peer: alertmanager.peer,
    decisions: alertmanager.decisions,
    // The last results of each integration. An `owner` of null means the configuration file
    deliveries: () =>
      alertmanager.deliveries.list().map((delivery) => {
        const ownerLabels = delivery.owner === null ? null : tenantLabelsOf(delivery.owner)
        return { ...delivery, ownerLabels }
      }),
    testReceiver: (owner, test) => alertmanager.testReceiver(owner, test),
    alerts: () => alertmanager.alerts(),
    groups: () => alertmanager.groups(),
    flushNow: (key) => alertmanager.flushNow(key),
    routeLabels: (group) => alertmanager.routeLabels(group),
    mutedBy: (group) => alertmanager.mutedBy(group),
    untilDueMs: (group) => alertmanager.untilDueMs(group),
    suppressionOf: (alert) => alertmanager.suppressionOf(alert),
    post: (alerts) => alertmanager.postInSlices(alerts),
    reload,
    notices,
  }
}
