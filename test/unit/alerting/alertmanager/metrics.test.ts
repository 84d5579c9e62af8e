// The values of an Alertmanager's metrics.
import { expect, it } from 'vitest'
import { AlertmanagerMetrics } from '../../../../actors/alertmanager/metrics.ts'
import { AlertIdentity } from '../../../../src/alerting/alertmanager/alerts/alert.ts'
import { failureReasons, fallbackReasons } from '../../../../src/alerting/alertmanager/notification.ts'
import { NotificationMetrics } from '../../../../src/alerting/alertmanager/notifying/notification-metrics.ts'
import { AlertGroup } from '../../../../src/alerting/alertmanager/routing/alert-group.ts'
import { storageProblems } from '../../../../src/alerting/alertmanager/storage-problems.ts'
import { MetricsRegistry } from '../../../../src/core/base/metrics.ts'
import { metricValues } from '../../../support/observed.ts'

const prefix = 'alertmanager_'

it.each([
  [false, 'email'],
  [true, 'email team'],
])('counts notifications, with names of receivers: %s', async (hasNames, labels) => {
  const registry = new MetricsRegistry()
  const metrics = new NotificationMetrics(registry, { receiverNames: hasNames })
  const email = { integration: 'email' }
  const keys = [
    `notifications_total ${labels}`,
    `notifications_failed_total ${labels} ${failureReasons[0]}`,
    `promhive_notification_fallbacks_total ${labels} ${fallbackReasons[0]}`,
    `notification_requests_total ${labels}`,
    `notification_requests_failed_total ${labels}`,
    `notification_latency_seconds_sum ${labels}`,
    'notifications_suppressed_total silence',
  ]
  const values = () => metricValues(registry, prefix).then((all) => keys.map((key) => all[key]))
  metrics.configured(new Map([['team', [email]]]))
  expect(await values()).toEqual([...Array(6).fill(hasNames ? 0 : undefined), 0])
  metrics.attempted(email, 'team')
  metrics.failed(email, 'team', failureReasons[0])
  metrics.fellBack(email, 'team', { reason: fallbackReasons[0] })
  for (const hasFailed of [true, false]) metrics.requested(email, 'team', 3, hasFailed)
  metrics.suppressed('silence', 4)
  expect(await values()).toEqual([1, 1, 1, 2, 1, 6, 4])
})

it.each([false, true])('counts alerts, each once in its highest state; with optional labels: %s', async (hasLabels) => {
  const [a, b, c, d, resolved] = [2, 2, 2, 2, 1].map((ms, i) => ({
    identity: new AlertIdentity(['i', String(i)]),
    endsAt: { ms },
  }))
  const groups = [[a, c], [b]].map(([muted, ...others]) => {
    const group = new AlertGroup({ key: '{}', legacyKey: '{}' }, [])
    for (const alert of [a, b, ...others]) group.add(alert)
    group.processed(new Set([muted.identity]), [])
    for (const alert of [a, c, d, resolved]) group.add(alert)
    return group
  })
  const registry = new MetricsRegistry()
  const metrics = new AlertmanagerMetrics(registry, {
    alertsPerNameMax: 9,
    groups: () => groups,
    nowMs: () => 1,
    hasGroupKeyLabel: hasLabels,
    hasAlertNameLabel: hasLabels,
  })
  for (const isResolved of [false, false, true]) metrics.countReceived(isResolved)
  metrics.countInvalid()
  metrics.countLimited('A')
  metrics.observeProcessing(2, 3)
  metrics.setConfigured({ receivers: 4, integrations: 5, inhibitionRules: 6 })
  const alerts = hasLabels ? 'alerts {}:{}' : 'alerts'
  expect(await metricValues(registry, prefix)).toMatchObject({
    [`${alerts} suppressed`]: 2,
    [`${alerts} active`]: 1,
    [`${alerts} unprocessed`]: 1,
    [hasLabels ? 'alerts_limited_total A' : 'alerts_limited_total']: 1,
    'alerts_received_total firing v2': 2,
    'alerts_received_total resolved v2': 1,
    'alerts_invalid_total v2': 1,
    'alerts_subscriber_channel_writes_total inhibitor': 2,
    alerts_per_alert_limit: 9,
    dispatcher_aggregation_groups: 2,
    dispatcher_aggregation_group_limit_reached_total: 0,
    dispatcher_alert_processing_duration_seconds_sum: 3,
    receivers: 4,
    integrations: 5,
    inhibition_rules: 6,
  })
})

it('shows the latest problem of a state file, until it is over', async () => {
  const registry = new MetricsRegistry()
  const shown = ['another notice']
  const report = storageProblems(registry, {
    add: (text) => shown.push(text),
    remove: (text) => shown.splice(shown.indexOf(text), 1),
  })('silences')
  for (const problem of ['disk full', 'read-only', null]) {
    report(problem)
    expect(shown).toEqual([
      'another notice',
      ...(problem === null ? [] : [expect.stringMatching(`^Silences .*: ${problem}$`)]),
    ])
    expect(await metricValues(registry, prefix)).toEqual({
      'promhive_storage_failing silences': problem === null ? 0 : 1,
    })
  }
})
