// The resolutions that this peer has delivered to one destination. Rules resend a resolution for 15 minutes, so it is
// in the group's later notifications too, as in Alertmanager. With this record, templates can leave it out.
//
// It never decides whether a notification is sent. What it lacks, as after a reload, is only announced again.
import type { Notification, NotifiedAlert } from '../notification.ts'

const resolutionsMax = 1_000
/** A message with more alerts may have been shortened, so that nobody has read its resolutions. */
const alertsMax = 10

/** The times tell the outages of one alert apart. */
const keyOf = (groupKey: string, { fingerprint, startsAt, endsAt }: NotifiedAlert): string =>
  `${fingerprint} ${startsAt.ms} ${endsAt.ms} ${groupKey}`

export class SentResolutions {
  /** The oldest comes first. */
  readonly #keys = new Set<string>()

  has(groupKey: string, alert: NotifiedAlert): boolean {
    return alert.status === 'resolved' && this.#keys.has(keyOf(groupKey, alert))
  }

  noteDelivered({ groupKey, alerts }: Notification): void {
    const news = alerts.filter(({ isRepeatedResolution }) => isRepeatedResolution !== true)
    if (news.length > alertsMax) return

    for (const alert of news) if (alert.status === 'resolved') this.#keys.add(keyOf(groupKey, alert))
    for (const key of this.#keys) {
      if (this.#keys.size <= resolutionsMax) break
      this.#keys.delete(key)
    }
  }
}
