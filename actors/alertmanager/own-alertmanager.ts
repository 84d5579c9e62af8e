// Lets the rules of a server use its embedded Alertmanager without HTTP: they post alerts to it, and read back which of
// their alerts it holds as firing.
import { incidentStartMs, type Alert, type AlertIdentity } from '../../src/alerting/alertmanager/alerts/alert.ts'
import { hasEnded } from '../../src/alerting/alertmanager/alerts/versions.ts'
import { isMutedBroadly } from '../../src/alerting/alertmanager/muting/silence-scope.ts'
import { silenceState } from '../../src/alerting/alertmanager/shared-state.ts'
import type { IntegrationDeliveries } from '../../src/alerting/alertmanager/notifying/delivery-log.ts'
import type { Logger } from '../../src/core/base/logger.ts'
import type { MetricFamily, MetricsRegistry } from '../../src/core/base/metrics.ts'
import type { Labels } from '../../src/core/model/labels.ts'
import { momentOf } from '../../src/core/model/moment.ts'
import type { OutgoingAlert } from '../../src/alerting/notifier/alert.ts'
import type { StoredAlerts } from '../../src/alerting/rules/environment.ts'
import type { Alertmanager } from './alertmanager.ts'
import type { EmbeddedPeer } from './embedded-peer.ts'

export type OwnAlertmanager = StoredAlerts &
  Pick<EmbeddedPeer, 'rulesStarted'> &
  Readonly<{
    /** Posts alerts. Returns false if the HTTP API would respond with an error; the valid alerts are still stored. */
    take: (alerts: readonly OutgoingAlert[]) => boolean
    /** Whether the routes send an alert with these labels to a receiver that has an integration. */
    reachesIntegration: (labels: Labels) => boolean
    /** Whether an alert with these labels is silenced before it has paged, by no silence made for its target. */
    isMutedBroadly: (labels: Labels) => boolean
    /** The last deliveries of each integration. */
    deliveries: () => readonly IntegrationDeliveries[]
    /** Ends the failure of an integration, because a user has dismissed it. */
    endFailure: (integration: IntegrationDeliveries) => void
    /** The metric that says which integrations are failing. */
    deliveryMetrics: () => MetricFamily[]
    /** The samples of one of its metrics; undefined if it has none of this name. */
    samplesOf: MetricsRegistry['samplesOf']
    /** The receiver of the top route in the configuration file. */
    topReceiver: () => string | null
    /** Whether a URL leads to this Alertmanager's HTTP API. Missing if it has no such API. */
    listensAt?: (url: string) => boolean
  }>

/** @param lacksAlerts whether alerts that were notified before this start may be missing from the disk. */
export function ownAlertmanager(
  alertmanager: Alertmanager,
  peer: EmbeddedPeer,
  lacksAlerts: boolean,
  { logger, metrics }: Readonly<{ logger: Logger; metrics: MetricsRegistry }>,
): OwnAlertmanager {
  const firingAlert = (labels: Labels): Alert | null => {
    const stored = alertmanager.store.get(alertmanager.store.identityOf(labels))
    return stored === undefined || hasEnded(stored) ? null : stored
  }
  // Without --silences.send-resolved, the notification log drops a silenced alert when its group notifies again
  const pagedIncidentStarts = new WeakMap<AlertIdentity, number>()
  const hasPaged = (alert: Alert): boolean => {
    if (alertmanager.hasPaged(alert)) pagedIncidentStarts.set(alert.identity, incidentStartMs(alert))
    return pagedIncidentStarts.get(alert.identity) === incidentStartMs(alert)
  }
  return {
    lacksAlerts,
    reachesIntegration: (labels) => alertmanager.reachesIntegration(labels),
    isMutedBroadly(labels) {
      // Whoever was paged knows of the outage, and often answers with a silence of just the alert's name
      const alert = firingAlert(labels)
      if (alert !== null && hasPaged(alert)) return false

      const matching = alertmanager.silences.matching(labels)
      const active = matching.filter((silence) => silenceState(silence, alertmanager.nowMs()) === 'active')
      return isMutedBroadly(active)
    },
    deliveries: () => alertmanager.deliveries.list(),
    endFailure: (integration) => alertmanager.deliveries.dismissFailure(integration),
    deliveryMetrics: () => alertmanager.deliveries.metrics(),
    samplesOf: (name) => metrics.samplesOf(name),
    topReceiver: () => alertmanager.config.route.receiver,
    rulesStarted: (intervalMs) => peer.rulesStarted(intervalMs),
    take(alerts) {
      // An expired alert has not been confirmed by its rule for long, and may have ended. So it may extend an alert
      // that is already firing, but must not start one.
      const posted = alerts
        .filter((alert) => alert.hasExpired !== true || firingAlert(alert.labels) !== null)
        .map(({ startsAtMs, endsAtMs, hasExpired: _, ...fields }) => ({
          ...fields,
          startsAt: momentOf(startsAtMs),
          endsAt: momentOf(endsAtMs),
        }))
      const problems = alertmanager.post(posted)
      for (const problem of problems) logger.warn({ err: problem }, 'An alert is rejected')
      return problems.length === 0
    },
    // An alert's `origin` has what its rule needs to restore it. All alerts that `ofRule` returns have an origin
    firing: (rule) =>
      alertmanager.store
        .ofRule(rule)
        .filter((alert) => !hasEnded(alert))
        .map(({ origin, annotations, startsAt }) => ({ ...origin!, annotations, firedAtMs: startsAt.ms })),
  }
}
