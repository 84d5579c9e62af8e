// Notifications for users of the web application: a short list, and a limited number of live subscribers.
// Source: prometheus util/notifications.
import type { ManualTopic } from '../../../../protocols/http/manual-topics.ts'
import type { MetricsRegistry, Numbers } from '../../../core/base/metrics.ts'

/** The texts of notifications. A text also identifies its notification. */
export const notices = {
  reloadFailed: 'Configuration reload has failed.',
  starting: 'Prometheus is starting and replaying the write-ahead log (WAL).',
  stopping: 'Prometheus is shutting down and gracefully stopping all operations.',
  diskWait: 'Blocks are not merged, because the disk is too full.',
  restoreWait: 'The retention is shorter than it was, and will remove older samples for good.',
  lateSamples:
    'Received samples were refused as too old or out of order, and their senders drop them. ' +
    'To keep them, set or raise storage.tsdb.out_of_order_time_window in the configuration. ' +
    'vmagent sends out of order unless it runs with -remoteWrite.queues=1.',
  replicaLabel: (label: string) =>
    `Series with the label ${label} arrive by remote write. If two servers send the same series, sums count them twice. ` +
    `To store them once, set --web.remote-write-receiver.replica-label=${label}`,
} as const

/** `details`: lines that only administrators see. `manual`: the section that says what to do. */
export type Notification = Readonly<{
  text: string
  dateMs: number
  active: boolean
  details: readonly string[]
  manual: ManualTopic | undefined
}>

export class Notifications {
  readonly #nowMs: () => number
  readonly #subscribersMax: number
  #list: Notification[] = []
  readonly #subscribers = new Set<(notification: Notification) => boolean>()
  readonly #subscriberGauge: Numbers
  readonly #sent: Numbers
  readonly #dropped: Numbers

  constructor(nowMs: () => number, subscribersMax: number, metrics: MetricsRegistry) {
    this.#nowMs = nowMs
    this.#subscribersMax = subscribersMax
    this.#subscriberGauge = metrics.gauge(
      'prometheus_api_notification_active_subscribers',
      'The current number of active notification subscribers.',
    )
    this.#sent = metrics.counter(
      'prometheus_api_notification_updates_sent_total',
      'Total number of notification updates sent.',
    )
    this.#dropped = metrics.counter(
      'prometheus_api_notification_updates_dropped_total',
      'Total number of notification updates dropped.',
    )
  }

  /** Adds a notification, or updates the date of an existing one. */
  add(text: string, details: readonly string[] = [], manual?: ManualTopic): void {
    const notification = { text, dateMs: this.#nowMs(), active: true, details, manual }
    const index = this.#list.findIndex((listed) => listed.text === text)
    if (index < 0) this.#list.push(notification)
    else this.#list[index] = notification
    this.#notify(notification)
  }

  /** Removes a notification; subscribers receive it as inactive. */
  remove(text: string): void {
    const index = this.#list.findIndex((listed) => listed.text === text)
    if (index < 0) return
    const [removed] = this.#list.splice(index, 1)
    this.#notify({ ...removed!, active: false })
  }

  list(): readonly Notification[] {
    return [...this.#list]
  }

  /**
   * Calls `send` for all current notifications, then for every change. `send` returns whether it could send the
   * notification.
   * @returns a function that ends the subscription, or null if there are too many subscribers.
   */
  subscribe(send: (notification: Notification) => boolean): (() => void) | null {
    if (this.#subscribers.size >= this.#subscribersMax) return null
    this.#subscribers.add(send)
    this.#subscriberGauge.set(this.#subscribers.size)
    for (const notification of this.#list) send(notification)
    return () => {
      this.#subscribers.delete(send)
      this.#subscriberGauge.set(this.#subscribers.size)
    }
  }

  #notify(notification: Notification): void {
    for (const send of this.#subscribers) {
      this.#sent.inc()
      if (!send(notification)) this.#dropped.inc()
    }
  }
}
