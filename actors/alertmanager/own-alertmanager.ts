// The embedded Alertmanager as the rules of its server see it.
import { hasEnded } from '../../src/alerting/alerts/versions.ts'
import type { Logger } from '../../src/base/logger.ts'
import { momentOf } from '../../src/model/moment.ts'
import type { OutgoingAlert } from '../../src/notifier/alert.ts'
import type { StoredAlerts } from '../../src/rules/environment.ts'
import type { Alertmanager } from './alertmanager.ts'
import type { EmbeddedPeer } from './embedded-peer.ts'

export type OwnAlertmanager = StoredAlerts &
  Pick<EmbeddedPeer, 'rulesStarted'> &
  Readonly<{
    /** Returns false where its API would respond with an error. The valid alerts are stored all the same. */
    take: (alerts: readonly OutgoingAlert[]) => boolean
    /** Whether a URL leads to its API. Missing if it has none. */
    listensAt?: (url: string) => boolean
  }>

export function ownAlertmanager(
  alertmanager: Alertmanager,
  peer: EmbeddedPeer,
  lacksAlerts: boolean,
  logger: Logger,
): OwnAlertmanager {
  const isFiring = ({ labels }: OutgoingAlert): boolean => {
    const known = alertmanager.store.get(alertmanager.store.identityOf(labels))
    return known !== undefined && !hasEnded(known)
  }
  return {
    lacksAlerts,
    rulesStarted: (intervalMs) => peer.rulesStarted(intervalMs),
    take(alerts) {
      // An alert that its rule has not confirmed for long may have ended, so it can only keep one firing
      const posted = alerts
        .filter((alert) => alert.hasExpired !== true || isFiring(alert))
        .map(({ startsAtMs, endsAtMs, hasExpired: _, ...rest }) => ({
          ...rest,
          startsAt: momentOf(startsAtMs),
          endsAt: momentOf(endsAtMs),
        }))
      const problems = alertmanager.post(posted)
      for (const problem of problems) logger.warn({ err: problem }, 'An alert is rejected')
      return problems.length === 0
    },
    firing: (rule) =>
      alertmanager.store
        .ofRule(rule)
        .filter((alert) => !hasEnded(alert))
        .map(({ origin, annotations, startsAt }) => ({ ...origin!, annotations, firedAtMs: startsAt.ms })),
  }
}
