// Metrics of notifications, named as Alertmanager's. Source: alertmanager notify/metrics.go.
// A `Receiver` is one integration, such as `slack[0]`; `receiverName` is the name in the configuration. Calling
// `labels()` without using the result creates the series with the value 0.
import type { MetricsRegistry } from '../../../core/base/metrics.ts'
import { failureReasons, fallbackReasons, type Fallback, type FailureReason, type Receiver } from '../notification.ts'

export type SuppressionReason = 'silence' | 'inhibition' | 'mute_time_interval' | 'active_time_interval'

export class NotificationMetrics {
  readonly #hasReceiverNames: boolean
  readonly #notifications
  readonly #failed
  readonly #requests
  readonly #requestsFailed
  readonly #fallbacks
  readonly #latency
  readonly #suppressed

  /** @param receiverNames adds the label `receiver_name` (--enable-feature=receiver-name-in-metrics). */
  constructor(metrics: MetricsRegistry, { receiverNames }: Readonly<{ receiverNames: boolean }>) {
    this.#hasReceiverNames = receiverNames
    const labels = receiverNames ? ['integration', 'receiver_name'] : ['integration']
    this.#notifications = metrics.counter(
      'alertmanager_notifications_total',
      'The total number of attempted notifications.',
      labels,
    )
    this.#failed = metrics.counter(
      'alertmanager_notifications_failed_total',
      'The total number of failed notifications.',
      [...labels, 'reason'],
    )
    this.#requests = metrics.counter(
      'alertmanager_notification_requests_total',
      'The total number of attempted notification requests.',
      labels,
    )
    this.#requestsFailed = metrics.counter(
      'alertmanager_notification_requests_failed_total',
      'The total number of failed notification requests.',
      labels,
    )
    this.#fallbacks = metrics.counter(
      'promhive_alertmanager_notification_fallbacks_total',
      'Notifications that were sent as plain text, because the service refused the full message or a template failed.',
      [...labels, 'reason'],
    )
    this.#latency = metrics.histogram(
      'alertmanager_notification_latency_seconds',
      'The latency of notifications in seconds.',
      [1, 5, 10, 15, 20],
      labels,
    )
    this.#suppressed = metrics.counter(
      'alertmanager_notifications_suppressed_total',
      'The total number of notifications suppressed for being silenced, inhibited, outside of active time intervals or within muted time intervals.',
      ['reason'],
    )
    for (const reason of ['silence', 'inhibition', 'mute_time_interval', 'active_time_interval'])
      this.#suppressed.labels(reason)
  }

  /**
   * If metrics have a label for the receiver, creates them with 0 for all configured receivers, so that `rate` sees a
   * first failure.
   */
  configured(receivers: ReadonlyMap<string, readonly Receiver[]>): void {
    if (!this.#hasReceiverNames) return
    for (const [name, integrations] of receivers)
      for (const { integration } of integrations) this.prepare(integration, name)
  }
  /** Creates the metrics of a kind of integration with the value 0. */
  prepare(integration: string, receiverName: string): void {
    const labels = this.#labels(integration, receiverName)
    for (const metric of [this.#notifications, this.#requests, this.#requestsFailed, this.#latency])
      metric.labels(...labels)
    for (const reason of failureReasons) this.#failed.labels(...labels, reason)
    for (const reason of fallbackReasons) this.#fallbacks.labels(...labels, reason)
  }
  suppressed(reason: SuppressionReason, alerts: number): void {
    if (alerts > 0) this.#suppressed.labels(reason).inc(alerts)
  }
  /** Counts a notification once, however many requests it takes. */
  attempted({ integration }: Receiver, receiverName: string): void {
    this.#notifications.labels(...this.#labels(integration, receiverName)).inc()
  }
  /** Counts a notification that was given up. */
  failed({ integration }: Receiver, receiverName: string, reason: FailureReason): void {
    this.#failed.labels(...this.#labels(integration, receiverName), reason).inc()
  }
  fellBack({ integration }: Receiver, receiverName: string, { reason }: Fallback): void {
    this.#fallbacks.labels(...this.#labels(integration, receiverName), reason).inc()
  }
  /** Counts one request, which may be a retry. */
  requested({ integration }: Receiver, receiverName: string, seconds: number, failed: boolean): void {
    const labels = this.#labels(integration, receiverName)
    this.#requests.labels(...labels).inc()
    this.#latency.labels(...labels).observe(seconds)
    if (failed) this.#requestsFailed.labels(...labels).inc()
  }
  #labels(integration: string, receiverName: string): string[] {
    return this.#hasReceiverNames ? [integration, receiverName] : [integration]
  }
}
