import { expect, it } from 'vitest'
import { MetricsRegistry } from '../../../../src/core/base/metrics.ts'
import { NotifierMetrics } from '../../../../src/alerting/notifier/notifier-metrics.ts'
import { metricValues } from '../../../support/observed.ts'

it('an Alertmanager has series from its discovery to its removal', async () => {
  const registry = new MetricsRegistry()
  const metrics = new NotifierMetrics(registry, 9)
  const values = () => metricValues(registry, 'prometheus_notifications_')
  metrics.add('am')
  metrics.observeLatency('am', 2)
  expect(await values()).toMatchObject({
    'errors_total am': 0,
    'latency_seconds_sum am': 2,
    'latency_histogram_seconds_sum am': 2,
  })
  metrics.remove('am')
  expect(await values()).toEqual({ alertmanagers_discovered: 0, queue_capacity: 9 })
})
