import { expect, it } from 'vitest'
import { failureReasons, type Receiver } from '../../../../src/alerting/alertmanager/notification.ts'
import { NotificationMetrics } from '../../../../src/alerting/alertmanager/notifying/notification-metrics.ts'
import { MetricsRegistry } from '../../../../src/core/base/metrics.ts'

it("failures are counted under Alertmanager's reasons", () => {
  expect([...failureReasons].sort().join(' ')).toBe(
    'authError clientError configError contextCanceled contextDeadlineExceeded encodingError fileReadError missingContext other rateLimited requestError serverError templateError',
  )
})

it('counters that name receivers begin as zeros, so that a first failure is a rise', async () => {
  const registry = new MetricsRegistry()
  const receiver: Receiver = {
    integration: 'slack',
    index: 0,
    sendResolved: true,
    send: () => Promise.reject(new Error()),
    close: async () => {},
  }
  new NotificationMetrics(registry, { receiverNames: true }).configured(new Map([['team-a', [receiver]]]))
  const failed = (await registry.gather()).find(({ name }) => name === 'alertmanager_notifications_failed_total')!
  expect(failed.samples).toHaveLength(failureReasons.length)
  expect(failed.samples[0]).toEqual({
    suffix: '',
    labels: ['integration', 'slack', 'receiver_name', 'team-a', 'reason', 'other'],
    value: 0,
  })
})
