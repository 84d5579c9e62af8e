// Which alerts of a snapshot go into a notification, and in what form.
import { compareAlerts, isResolved, type Alert } from '../alerts/alert.ts'
import type { NotifiedAlert, Receiver } from '../notification.ts'
import type { NotificationRecorder } from './dependencies.ts'
import type { GroupSnapshot } from './group-snapshot.ts'

/**
 * The notifiable alerts. If all of them are resolved, the acknowledged alerts that still fire are added, because the
 * receiver would otherwise close its incident.
 */
export function alertsToSend({ notifiable, acknowledged, atMs }: GroupSnapshot): readonly Alert[] {
  if (acknowledged.length === 0 || notifiable.some((alert) => !isResolved(alert, atMs))) return notifiable
  return [...notifiable, ...acknowledged].sort(compareAlerts)
}

export function alertsWantedBy({ sendResolved }: Receiver, snapshot: GroupSnapshot): Alert[] {
  return alertsToSend(snapshot).filter((alert) => sendResolved || !isResolved(alert, snapshot.atMs))
}

export function notifiedAlert(
  alert: Alert,
  atMs: number,
  incidents?: Pick<NotificationRecorder, 'hasDataEnded'>,
): NotifiedAlert {
  const { identity, annotations, generatorUrl, startsAt, endsAt } = alert
  const status = isResolved(alert, atMs) ? 'resolved' : 'firing'
  return Object.freeze({
    status,
    labels: identity.labels,
    annotations,
    fingerprint: identity.fingerprint,
    generatorUrl,
    startsAt,
    endsAt,
    ...(status === 'resolved' && incidents && { hasDataEnded: () => incidents.hasDataEnded(alert) }),
  })
}
