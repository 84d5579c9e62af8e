// A receiver of webhooks that keeps incidents as a paging service does: an alert opens one under the key of its group,
// and only a resolution under the same key closes it.
import { json } from 'node:stream/consumers'
import { Exporter } from '../../support/exporter.ts'

export type Labels = Readonly<Record<string, string>>
export type Incident = { receiver: string; groupKey: string; alert: string; isOpen: boolean }
/**
 * `sender` is the external URL of the Alertmanager. A duplicate neither opens nor closes an incident.
 * `alerts` has a text with the receiver, the labels and the status of each.
 */
export type Notification = Readonly<{
  sender: string
  status: string
  isDuplicate: boolean
  line: string
  alerts: readonly string[]
}>

export const printLabels = (labels: Labels): string =>
  Object.entries(labels)
    .map(([name, value]) => `${name}=${value}`)
    .sort()
    .join()

const printAlert = ({ labels, status, startsAt, endsAt }): string =>
  `${labels.alertname} of ${labels.instance} ${status} since ${(status === 'firing' ? startsAt : endsAt).slice(11, 23)}`

export class Pager {
  incidents: Incident[] = []
  notifications: Notification[] = []
  #server: Exporter
  /** The groups whose last notification lacked some of their open incidents. */
  readonly #incomplete = new Set<string>()
  #mayComplete = new Set<string>()

  static async start(): Promise<Pager> {
    const pager = new Pager()
    pager.#server = await Exporter.start(async (request, response) => {
      // The sender may be killed in the middle of its request
      const body = await json(request).catch(() => null)
      if (body !== null) pager.#receive(body)
      response.end()
    })
    return pager
  }

  get url(): string {
    return `http://${this.#server.address}/`
  }

  get open(): Incident[] {
    return this.incidents.filter(({ isOpen }) => isOpen)
  }

  get log(): string {
    return this.notifications.map(({ line }) => `${line}\n`).join('')
  }

  /**
   * The nodes of a 0.3.0 hive each notified of their own part of a group. The first message with the whole group is
   * then news.
   */
  expectCompletions(): void {
    this.#mayComplete = new Set(this.#incomplete)
  }

  stop(): Promise<void> {
    return this.#server.stop()
  }

  #receive({ receiver, groupKey, status, alerts, externalURL: sender }): void {
    const group = `${receiver} ${groupKey}`
    let isDuplicate = !this.#mayComplete.delete(group)
    for (const { labels, status } of alerts) {
      const alert = printLabels(labels)
      const open = this.open.find(
        (one) => one.receiver === receiver && one.groupKey === groupKey && one.alert === alert,
      )
      if ((status === 'firing') === (open !== undefined)) continue
      isDuplicate = false
      if (open === undefined) this.incidents.push({ receiver, groupKey, alert, isOpen: true })
      else open.isOpen = false
    }
    const openCount = this.open.filter((one) => one.receiver === receiver && one.groupKey === groupKey).length
    if (alerts.filter((alert) => alert.status === 'firing').length < openCount) this.#incomplete.add(group)
    else this.#incomplete.delete(group)
    const content = alerts.map(printAlert).join(', ')
    const line = `${new Date().toISOString()} ${sender} to ${receiver} ${groupKey}: ${content}`
    this.notifications.push({
      sender,
      status,
      isDuplicate,
      line,
      alerts: alerts.map((one) => `${receiver} ${printLabels(one.labels)} ${one.status}`),
    })
  }
}
