// What the notifier counts, keeps over reloads, and closes. Requests take 500 ms.
import { expect, it, vi } from 'vitest'
import { Notifier } from '../../../../actors/notifier/notifier.ts'
import { MetricsRegistry } from '../../../../src/core/base/metrics.ts'
import { leadsToListener } from '../../../../src/alerting/notifier/own-url.ts'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import { defaultAlertmanagerOptions, defaultNotifierFlags } from '../../../support/default-options.ts'
import { loggerInto, metricValues } from '../../../support/observed.ts'
import { testRuntime } from '../../../support/runtime.ts'

const alert = { labels: ['alertname', 'A'], annotations: [], startsAtMs: 1, endsAtMs: 2, generatorUrl: '' }
const url = 'http://am/api/v2/alerts'

function start(status = 200, flags = {}) {
  const clock = simulatedClock()
  const metrics = new MetricsRegistry()
  const lines = []
  const own = vi.fn(() => true)
  const client = {
    request: vi.fn(() => clock.sleep(500).then(() => ({ status }))),
    close: vi.fn(() => clock.sleep(100)),
  }
  const notifier = new Notifier({
    clock,
    metrics,
    own: { take: own, listensAt: (url) => url.includes('//own') },
    runtime: testRuntime(clock),
    http: { client: () => client },
    logger: loggerInto(lines),
    flags: { ...defaultNotifierFlags, ...flags },
    compileRelabel: (values) => (labels) =>
      ['dropped', ...values].some((value) => labels.includes(value)) ? null : labels,
  })
  const apply = (...keys) =>
    notifier.apply({
      alertmanagers: keys.map((key) => ({ ...defaultAlertmanagerOptions, key })),
      alertRelabelConfigs: [],
      externalLabels: [],
    })
  const discover = (key, ...hosts) =>
    notifier.setTargets(key, [{ source: 's', labels: [], targets: hosts.map((host) => ['__address__', host]) }])
  apply('a')
  discover('a', 'am')
  return {
    notifier,
    clock,
    client,
    lines,
    own,
    apply,
    discover,
    values: () => metricValues(metrics, 'prometheus_notifications_'),
  }
}

it.each([
  [199, 1],
  [200, 0],
  [299, 0],
  [300, 1],
])('the status %i counts as %i errors', async (status, errors) => {
  const { notifier, clock, lines, values } = start(status)
  await clock.advance(1_000)
  notifier.send([alert])
  await clock.advance(500)
  expect(await values()).toMatchObject({
    [`errors_total ${url}`]: errors,
    [`dropped_total ${url}`]: errors,
    [`sent_total ${url}`]: 1 - errors,
    [`queue_length ${url}`]: 0,
    ...(errors === 0 && { [`latency_seconds_sum ${url}`]: 0.5 }),
  })
  expect(lines).toHaveLength(errors)
})

it('only the own Alertmanager gets expired alerts, and none gets dropped ones', async () => {
  const { notifier, clock, client, own } = start()
  for (const more of [{ hasExpired: true }, { labels: ['alertname', 'dropped'] }])
    notifier.send([{ ...alert, ...more }])
  await clock.advance(1)
  expect([own.mock.calls.length, client.request.mock.calls.length]).toEqual([1, 0])
})

it('equal entries have their own targets, whose metrics stay while any of them has the URL', async () => {
  const { notifier, clock, client, apply, discover, values } = start()
  const state = () =>
    clock
      .advance(100)
      .then(values)
      .then((all) => [all.alertmanagers_discovered, `sent_total ${url}` in all, client.close.mock.calls.length])
  apply('a', 'b')
  expect(await state()).toEqual([2, true, 0])
  for (const key of ['b', 'unknown']) discover(key, 'am', 'dropped')
  expect([await state(), notifier.alertmanagers().dropped.length, notifier.connections()[0].relabel]).toEqual([
    [3, true, 0],
    1,
    null,
  ])
  apply('a')
  expect(await state()).toEqual([2, true, 1])
  discover('a')
  expect(await state()).toEqual([1, false, 1])
})

it.each([
  { name: 'sends the queue with draining', drainOnShutdown: true, stopMs: 1_100, dropped: [1] },
  { name: 'drops the queue without draining', drainOnShutdown: false, stopMs: 600, dropped: [1, 2] },
])('a stop is final, and $name', async ({ drainOnShutdown, stopMs, dropped }) => {
  const { notifier, clock, lines, own, discover, values } = start(200, { drainOnShutdown, queueCapacity: 2 })
  notifier.send([alert])
  await clock.advance(1)
  notifier.send([alert, alert, alert])
  discover('a', 'am')
  expect(await values()).toMatchObject({ [`queue_length ${url}`]: 2, [`dropped_total ${url}`]: 1 })
  const stoppedMs = notifier.stop().then(() => clock.nowMs())
  notifier.send([alert])
  await clock.advance(2_000)
  expect([await stoppedMs, lines.map(({ count }) => count), own.mock.calls.length]).toEqual([stopMs, dropped, 2])
})

it('the own Alertmanager gets each alert once and counts once, however often it is named', async () => {
  const { notifier, clock, client, own, apply, discover, values } = start()
  apply('a', 'b')
  discover('a', 'own', 'own-alias')
  discover('b', 'own')
  notifier.send([alert])
  await clock.advance(1_000)

  expect(own.mock.calls).toEqual([[[alert]]])
  expect(client.request).not.toHaveBeenCalled()
  expect(notifier.alertmanagers().active).toContain('http://own/api/v2/alerts')
  expect(await values()).toMatchObject({
    alertmanagers_discovered: 1,
    'sent_total embedded': 1,
    'errors_total embedded': 0,
    'latency_seconds_count embedded': 1,
    'latency_histogram_seconds_count embedded': 1,
  })
})

it.each([
  { host: 'own', taken: [] },
  { host: 'am', taken: [alert] },
])('an entry that drops an alert for $host leaves $taken.length for the own Alertmanager', ({ host, taken }) => {
  const { notifier, own, discover } = start()
  const entry = { ...defaultAlertmanagerOptions, key: 'a', alertRelabelConfigs: ['A'] }
  notifier.apply({ alertmanagers: [entry], alertRelabelConfigs: [], externalLabels: [] })
  discover('a', host)
  notifier.send([alert])

  expect(own.mock.calls.flat(2)).toEqual(taken)
})

it('alerts that the own Alertmanager rejects count as errors', async () => {
  const { notifier, own, values } = start()
  own.mockReturnValue(false)
  notifier.send([alert])

  expect(await values()).toMatchObject({ 'sent_total embedded': 0, 'errors_total embedded': 1 })
})

it.each([
  { target: 'localhost:9093', listener: '[::]:9093', isOwn: true },
  { target: 'localhost:9093', listener: '127.0.0.1:9093', isOwn: true },
  { target: ':9093', listener: '0.0.0.0:9093', isOwn: true },
  { target: '[::1]:9093', listener: '[::]:9093', isOwn: true },
  { target: 'Mon:9093', listener: '[::]:9093', isOwn: true },
  { target: '192.0.2.1', listener: '[::]:80', isOwn: true },
  { target: 'localhost:9094', listener: '[::]:9093', isOwn: false },
  { target: 'localhost:9093', listener: '192.0.2.1:9093', isOwn: false },
  { target: '192.0.2.1:9093', listener: '127.0.0.1:9093', isOwn: false },
  { target: '127.0.0.2:9093', listener: '127.0.0.1:9093', isOwn: false },
  { target: 'mon.example:9093', listener: '[::]:9093', isOwn: false },
])('$target leads to $listener: $isOwn', ({ target, listener, isOwn }) => {
  expect(leadsToListener(`http://${target}/api/v2/alerts`, [listener], () => ['mon', '192.0.2.1'])).toBe(isOwn)
})
