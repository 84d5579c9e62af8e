// Counts the scrapes of a server's own metrics, under the names that Go's client library has for them.
import type { MetricFamily, MetricsRegistry } from '../../../core/base/metrics.ts'

type Gather = () => Promise<readonly MetricFamily[]>

/**
 * Wraps `gather`, so that its calls are counted. As in Go, a scrape appears as in flight in its own response, and as
 * completed in the next one.
 */
export function countedScrapes(metrics: MetricsRegistry, gather: Gather): Gather {
  const scrapes = metrics.counter(
    'promhttp_metric_handler_requests_total',
    'Total number of scrapes by HTTP status code.',
    ['code'],
  )
  const succeeded = scrapes.labels('200')
  const failed = scrapes.labels('500')
  // Creates this series with the value 0. It is never increased
  scrapes.labels('503')
  const inFlight = metrics.gauge(
    'promhttp_metric_handler_requests_in_flight',
    'Current number of scrapes being served.',
  )
  return async () => {
    inFlight.inc()
    try {
      const families = await gather()
      succeeded.inc()
      return families
    } catch (thrown) {
      failed.inc()
      throw thrown
    } finally {
      inFlight.inc(-1)
    }
  }
}
