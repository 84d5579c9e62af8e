// The embedded Alertmanager as the rules of its server see it.
import { hasEnded } from '../../alerting/alerts/versions.ts'
import type { Logger } from '../../base/logger.ts'
import { momentOf } from '../../model/moment.ts'
import type { OutgoingAlert } from '../../notifier/alert.ts'
import type { FiringRecord } from '../../rules/resume.ts'
import type { Alertmanager } from './alertmanager.ts'
import type { EmbeddedPeer } from './embedded-peer.ts'

export type OwnAlertmanager = FiringRecord &
  Pick<EmbeddedPeer, 'rulesStarted'> &
  Readonly<{ take: (alerts: readonly OutgoingAlert[]) => void }>

export function ownAlertmanager(alertmanager: Alertmanager, peer: EmbeddedPeer, lacksAlerts: boolean, logger: Logger): OwnAlertmanager {
  return {
    lacksAlerts,
    rulesStarted: (intervalMs) => peer.rulesStarted(intervalMs),
    take(alerts) {
      const posted = alerts.map(({ startsAtMs, endsAtMs, ...rest }) => ({
        ...rest,
        startsAt: momentOf(startsAtMs),
        endsAt: momentOf(endsAtMs),
      }))
      for (const problem of alertmanager.post(posted)) logger.warn({ err: problem }, 'An alert is rejected')
    },
    firing: (rule) =>
      alertmanager.store
        .ofRule(rule)
        .filter((alert) => !hasEnded(alert))
        .map(({ origin, annotations, startsAt }) => ({ ...origin!, annotations, firedAtMs: startsAt.ms })),
  }
}
