// The metrics of Prometheus' Kubernetes client, about its requests and its work queues.
import { PromhiveError } from '../../../core/base/errors.ts'
import type { MetricsRegistry } from '../../../core/base/metrics.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import type { HttpClient } from '../../../core/ports/http.ts'

export type KubernetesMetrics = ReturnType<typeof kubernetesMetrics>

const roles = ['endpointslice', 'endpoints', 'node', 'pod', 'service', 'ingress'] as const
/** A summary without quantiles has only a sum and a count. */
const noQuantiles: readonly number[] = []

export function kubernetesMetrics(registry: MetricsRegistry) {
  const metricName = (suffix: string): string => `prometheus_sd_kubernetes_${suffix}`
  const eventLabels = ['role', 'event']
  const events = registry.counter(metricName('events_total'), 'The number of Kubernetes events handled.', eventLabels)
  // Calling `labels` creates a series, so that it is exported as 0 before its first use.
  for (const role of roles) for (const event of ['add', 'delete', 'update']) events.labels(role, event)
  const requests = registry.counter(
    metricName('http_request_total'),
    'Total number of HTTP requests to the Kubernetes API by status code.',
    ['status_code'],
  )
  const latencies = registry.summary(
    metricName('http_request_duration_seconds'),
    'Summary of latencies for HTTP requests to the Kubernetes API by endpoint.',
    noQuantiles,
    ['endpoint'],
  )
  const queueLabels = ['queue_name']
  const depth = registry.gauge(metricName('workqueue_depth'), 'Current depth of the work queue.', queueLabels)
  const items = registry.counter(
    metricName('workqueue_items_total'),
    'Total number of items added to the work queue.',
    queueLabels,
  )
  const latency = registry.summary(
    metricName('workqueue_latency_seconds'),
    'How long an item stays in the work queue.',
    noQuantiles,
    queueLabels,
  )
  const duration = registry.summary(
    metricName('workqueue_work_duration_seconds'),
    'How long processing an item from the work queue takes.',
    noQuantiles,
    queueLabels,
  )

  // Items are handled synchronously, so these two metrics are always 0
  const unfinished = registry.gauge(
    metricName('workqueue_unfinished_work_seconds'),
    'How long an item has remained unfinished in the work queue.',
    queueLabels,
  )
  const longest = registry.gauge(
    metricName('workqueue_longest_running_processor_seconds'),
    'Duration of the longest running processor in the work queue.',
    queueLabels,
  )

  return {
    events,
    failures: registry.counter(metricName('failures_total'), 'The number of failed WATCH/LIST requests.'),
    requests,
    latencies,
    queue(role: string) {
      unfinished.labels(role)
      longest.labels(role)
      return {
        depth: depth.labels(role),
        items: items.labels(role),
        latency: latency.labels(role),
        duration: duration.labels(role),
      }
    },
  }
}

/**
 * The client with metrics about its requests. Watches have no latency, because the server determines their duration.
 */
export function countedClient(
  client: HttpClient,
  clock: Clock,
  { requests, latencies }: KubernetesMetrics,
): HttpClient {
  return {
    async request(request) {
      const startMs = clock.monotonicMs()
      let status = '<error>'
      try {
        const response = await client.request(request)
        status = String(response.status)
        return response
      } catch (thrown) {
        // An error carries a status if the response had begun before the request failed.
        const responseStatus = thrown instanceof PromhiveError ? thrown.detail['status'] : undefined
        if (typeof responseStatus === 'number') status = String(responseStatus)
        throw thrown
      } finally {
        requests.labels(status).inc()
        // Only watches stream their body `into` a reader.
        const isWatch = request.into !== undefined
        if (!isWatch) latencies.labels(endpointLabel(request.url)).observe((clock.monotonicMs() - startMs) / 1000)
      }
    },
    close: () => client.close(),
  }
}

/** The path without the name of the namespace, so that all namespaces share a label. */
function endpointLabel(url: string): string {
  return (URL.parse(url)?.pathname ?? '').replace(/\/namespaces\/[^/]+\//, '/namespaces/%7Bnamespace%7D/')
}
