// Queues the alerts for one Alertmanager, and posts them in batches. A batch that fails is dropped and counted, not
// retried.
import { AlertQueue } from '../../src/alerting/notifier/alert-queue.ts'
import type { OutgoingAlert } from '../../src/alerting/notifier/alert.ts'
import type { NotifierMetrics } from '../../src/alerting/notifier/notifier-metrics.ts'
import type { NotifierFlags } from '../../src/alerting/notifier/options.ts'
import { encodeAlerts } from '../../src/alerting/notifier/payload.ts'
import { PromhiveError, messageOf } from '../../src/core/base/errors.ts'
import type { Logger } from '../../src/core/base/logger.ts'
import type { Clock } from '../../src/core/ports/clock.ts'
import type { HttpClient } from '../../src/core/ports/http.ts'
import type { ActorRuntime } from '../runtime/runtime.ts'
import { noDeadline, type ActorHandle } from '../runtime/supervised.ts'
import type { SendWork } from './machine.ts'
import { sendLoop } from './machine.ts'

/** The size limit of a response. Alertmanagers send only a few bytes. */
const responseBytesMax = 1024 * 1024

export type SendQueueDependencies = Readonly<{
  runtime: ActorRuntime
  url: string
  client: HttpClient
  timeoutMs: number
  flags: NotifierFlags
  clock: Clock
  logger: Logger
  metrics: NotifierMetrics
  userAgent: string
  /** Returns the label whose values are the tenants, for the queue's choice of alerts to drop. */
  tenantLabel: (() => string) | undefined
}>

/**
 * Owns the queue, which therefore survives a failure of the machine that empties it. Source: prometheus
 * notifier/sendloop.go.
 */
export class SendQueue implements SendWork {
  readonly url: string
  readonly #deps: SendQueueDependencies
  readonly #queue: AlertQueue
  readonly #actor: ActorHandle<typeof sendLoop>

  constructor(deps: SendQueueDependencies) {
    this.#deps = deps
    this.url = deps.url
    this.#queue = new AlertQueue(deps.flags.queueCapacity, deps.tenantLabel)
    deps.metrics.add(deps.url)
    this.#actor = deps.runtime.start({
      id: deps.url,
      kind: 'notifier',
      machine: sendLoop,
      input: () => ({ work: this, drain: deps.flags.drainOnShutdown }),
      stopEvent: { type: 'stop' },
      // A failed machine is restarted even during a stop, so that it can drain the queue
      finishes: true,
      // If the machine failed while it drained the queue, drops the remaining alerts
      onEnd: () => this.drop(),
    })
  }

  /** Queues alerts. If the queue is full, the oldest alerts are dropped and counted. */
  add(alerts: readonly OutgoingAlert[]): void {
    const { metrics, logger, url } = this.#deps
    const dropped = this.#queue.add(alerts)
    if (dropped > 0) {
      metrics.dropped.labels(url).inc(dropped)
      logger.warn({ alertmanager: url, count: dropped }, 'Alert notification queue full, dropping alerts')
    }
    this.#updateLengthGauge()
    // One waiting message is enough, because the machine sends everything that is queued, and also checks the queue
    // after a restart.
    if (this.#actor.waitingMessages === 0) this.#actor.send({ type: 'work' })
  }

  /** Resolves when all alerts have been sent or, if the queue is not to be drained, dropped. */
  async stop(): Promise<void> {
    await this.#actor.stop(noDeadline)
  }

  hasAlerts(): boolean {
    return this.#queue.length > 0
  }

  drop(): void {
    const { metrics, logger, url } = this.#deps
    const allAlerts = this.#queue.take(Infinity)
    const count = allAlerts.length
    if (count === 0) return
    metrics.dropped.labels(url).inc(count)
    logger.warn({ alertmanager: url, count }, 'Alert notification queue not drained on shutdown, dropping alerts')
  }

  async sendBatch(): Promise<void> {
    const { metrics, logger, url, flags, clock } = this.#deps
    const alerts = this.#queue.take(flags.batchSize)
    this.#updateLengthGauge()
    const startedMs = clock.monotonicMs()
    try {
      await this.#post(alerts)
      metrics.observeLatency(url, (clock.monotonicMs() - startedMs) / 1000)
      metrics.sent.labels(url).inc(alerts.length)
    } catch (thrown) {
      metrics.errors.labels(url).inc(alerts.length)
      metrics.dropped.labels(url).inc(alerts.length)
      logger.error({ alertmanager: url, count: alerts.length, err: messageOf(thrown) }, 'Error sending alerts')
    }
  }

  async #post(alerts: readonly OutgoingAlert[]): Promise<void> {
    const { client, url, timeoutMs, userAgent } = this.#deps
    const { status } = await client.request({
      method: 'POST',
      url,
      headers: { 'content-type': 'application/json', 'user-agent': userAgent },
      body: encodeAlerts(alerts),
      timeoutMs,
      bodyBytesMax: responseBytesMax,
    })
    if (status < 200 || status > 299)
      throw new PromhiveError('UNAVAILABLE', `bad response status ${status}`, { url, status })
  }

  #updateLengthGauge(): void {
    this.#deps.metrics.queueLength.labels(this.url).set(this.#queue.length)
  }
}
