import { describe, expect, it } from 'vitest'
import { BlindSpotAlerts } from '../../../../src/alerting/blind-spots/alerts.ts'
import { DiskForecast } from '../../../../src/alerting/blind-spots/disk-forecast.ts'
import { MetricWatch } from '../../../../src/alerting/blind-spots/metric-watch.ts'
import { metricFaults } from '../../../../src/alerting/blind-spots/server-faults.ts'
import { MetricsRegistry, singleMetric } from '../../../../src/core/base/metrics.ts'
import { labelsToObject } from '../../../../src/core/model/labels.ts'
import { read } from '../../../reference/markdown.ts'

const minuteMs = 60_000
const lookbackMs = 5 * minuteMs

it('every metric of a fault exists', () => {
  const known = read('docs/reference/metrics.md') + read('test/unit/charts/exposed-metrics.txt')
  const names = metricFaults.flatMap(({ metrics }) => metrics).filter((name) => name.startsWith('promhive_'))
  expect(names.filter((name) => !known.includes(name))).toEqual([])
})

it.each([
  { metric: 'prometheus_config_last_reload_successful', values: [1, 0, 0, 1], holds: [0, 1, 1, 0] },
  { metric: 'promhive_storage_losses', values: [0, 2, 0], holds: [0, 1, 0] },
  { metric: 'promhive_status_page_failing_destinations', values: [0, 1, 0], holds: [0, 1, 0] },
  { metric: 'promhive_appends_refused_total', values: [3, 3, 3, 4, 4, 4], holds: [1, 1, 0, 1, 1, 0] },
  {
    metric: 'promhive_remote_write_dropped_backlogs_total',
    labels: ['reason', 'limit'],
    values: [0, 1],
    holds: [0, 1],
  },
  { metric: 'promhive_remote_write_dropped_backlogs_total', labels: ['reason', 'removed'], values: [1], holds: [0] },
])('$metric $labels at $values is a fault at $holds', ({ metric, labels = [], values, holds }) => {
  const watch = new MetricWatch(lookbackMs)
  const counts = values.map(
    (value, i) => watch.holding((name) => (name === metric ? [{ labels, value }] : []), i * 3 * minuteMs).length,
  )
  expect(counts).toEqual(holds)
})

it('one Alertmanager that takes alerts is enough', () => {
  const watch = new MetricWatch(lookbackMs)
  const counts = [1, 2, 2, 2, 3].map((sent, i) => {
    const values = { prometheus_notifications_errors_total: i, prometheus_notifications_sent_total: sent }
    const samplesOf = (name) => (name in values ? [{ labels: [], value: values[name] }] : [])
    return watch.holding(samplesOf, i * 3 * minuteMs).length
  })
  expect(counts).toEqual([0, 0, 0, 1, 0])
})

it('only the collectors of wanted metrics run again', async () => {
  const registry = new MetricsRegistry()
  const runs = { wanted: 0, other: 0 }
  for (const name of Object.keys(runs)) registry.collect(() => [singleMetric('gauge', name, '', ++runs[name])])
  await registry.collected(new Set(['wanted']))
  expect(await registry.collected(new Set(['wanted']))).toMatchObject([{ name: 'wanted', samples: [{ value: 2 }] }])
  expect(runs.other).toBe(1)
})

it.each([
  { name: 'stays at 95 %', freeGb: () => 5, changes: [] },
  { name: 'has less than the reserve', freeGb: () => 0.9, changes: [0] },
  { name: 'stays near the reserve', freeGb: (minute) => (minute % 2 === 0 ? 0.9 : 1.1), changes: [0] },
  { name: 'fills within days', freeGb: (minute) => 10 - minute / 1000, changes: [] },
  { name: 'is mostly empty', freeGb: (minute) => Math.max(30, 90 - minute), changes: [] },
  { name: 'is used by a merge', freeGb: (minute) => (minute % 60 > 50 ? 3 : 10), changes: [] },
  { name: 'fills within hours, and is freed', freeGb: (m) => (m < 100 ? 24 - m / 10 : 50), changes: [41, 100] },
])('a disk of 100 GB that $name', ({ freeGb, changes }) => {
  const forecast = new DiskForecast()
  const states = Array.from({ length: 180 }, (_, minute) =>
    forecast.isFilling({ freeBytes: freeGb(minute) * 1e9, totalBytes: 100e9, reserveBytes: 1e9 }, minute * minuteMs),
  )
  expect([...states.keys()].filter((minute) => states[minute] !== (states[minute - 1] ?? false))).toEqual(changes)
})

describe('the alert for a fault of the server', () => {
  const startMs = 1e12
  const report = { subject: 'The disk is full', message: 'Free it.', severity: 'critical', metrics: ['m'] }
  const record = { id: '1', kind: 'failing-disk', state: 'open', labels: [], sinceMs: startMs, report }

  /** The minutes at which it is first sent, and resolved. `ruleAt` gives the alert of a rule with `for: 10m`. */
  function run({ ruleAt = null, listedUntil = 30, wallMs = (minute) => startMs + minute * minuteMs }) {
    let minute = 0
    const ruleAlerts = () =>
      [ruleAt(minute) ?? []]
        .flat()
        .map((alert) => ({ labels: [], annotations: [], beganAtMs: startMs, validUntilMs: Infinity, ...alert }))
    const alerts = new BlindSpotAlerts({
      rulesReading: () => (ruleAt === null ? [] : [{ forMs: 10 * minuteMs, alerts: ruleAlerts() }]),
      externalUrl: '',
      lookbackMs,
      intervalMs: 15_000,
    })
    const events = {}
    for (; minute < 40; minute += 0.25) {
      const now = { nowMs: wallMs(minute), monotonicMs: minute * minuteMs }
      for (const { labels, startsAtMs, endsAtMs } of alerts.update(minute <= listedUntil ? [record] : [], now)) {
        expect(labelsToObject(labels)).toMatchObject({ alertname: 'BlindSpot', severity: 'critical' })
        expect(startsAtMs).toBeLessThanOrEqual(Math.min(endsAtMs, now.nowMs))
        events[endsAtMs > now.nowMs ? 'fires' : 'resolves'] ??= minute
      }
    }
    return events
  }
  const [pending, firing] = [{ state: 'pending' }, { state: 'firing' }]
  const sentAt = (fires) => ({ fires, resolves: 31 })

  it.each([
    { name: 'no rule', expected: sentAt(0) },
    { name: 'a clock that is set back', wallMs: (minute) => startMs - minute * 3_600_000, expected: sentAt(0) },
    { name: 'a rule that fires', ruleAt: (minute) => (minute < 10 ? pending : firing), expected: {} },
    { name: 'a rule that notices nothing', ruleAt: () => null, expected: sentAt(3) },
    { name: 'a rule that never fires', ruleAt: () => pending, expected: sentAt(15.75) },
    { name: 'a rule that resolves early', ruleAt: (minute) => (minute <= 20 ? firing : null), expected: sentAt(23) },
    { name: 'a rule that ends with the fault', ruleAt: (minute) => (minute <= 29 ? firing : null), expected: {} },
    { name: 'a rule whose alert has expired', ruleAt: () => ({ ...firing, validUntilMs: 0 }), expected: sentAt(3) },
    { name: 'an older alert of the rule', ruleAt: () => ({ ...firing, beganAtMs: 0 }), expected: sentAt(3) },
    {
      name: 'an alert on another subject',
      ruleAt: () => ({ ...firing, labels: ['subject', 'x'] }),
      expected: sentAt(3),
    },
  ])('with $name', ({ expected, ...options }) => expect(run(options)).toEqual(expected))
})

it.each([
  { end: 'a repair', isWaived: () => false, resolves: 20 },
  { end: 'a dismissal', isWaived: (minute) => minute > 10, resolves: 11 },
  { end: 'a dismissal whose record ends at once', isWaived: (minute) => minute === 10.25, resolves: 11 },
  { end: 'a repair, if another entry was dismissed earlier', isWaived: (minute) => minute === 7, resolves: 20 },
])('after $end at minute 10, the alert of a job resolves at minute $resolves', ({ isWaived, resolves }) => {
  const record = { id: '1', kind: 'empty-job', labels: [], sinceMs: 0, report: { subject: 'job', message: '' } }
  const alerts = new BlindSpotAlerts({ rulesReading: () => [], externalUrl: '', lookbackMs, intervalMs: 15_000 })
  const resolutions = []
  for (let minute = 0; minute < 30; minute += 0.25) {
    const nowMs = minute * minuteMs
    alerts.noteWaivers(() => isWaived(minute))
    const sent = alerts.update(minute <= 10 ? [record] : [], { nowMs, monotonicMs: nowMs })
    if (sent.some(({ endsAtMs }) => endsAtMs <= nowMs)) resolutions.push(minute)
  }
  expect(resolutions).toEqual([resolves])
})
