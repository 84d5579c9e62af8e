// An Alertmanager without its server: posted alerts, their durability, and changes of its configurations.
import { expect, it, vi } from 'vitest'
import { Alertmanager } from '../../../actors/alertmanager/alertmanager.ts'
import { NotificationMetrics } from '../../../src/alerting/alertmanager/notifying/notification-metrics.ts'
import { lonePeer } from '../../../src/alerting/alertmanager/shared-state.ts'
import { MetricsRegistry } from '../../../src/core/base/metrics.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import { parseAlertmanagerConfig } from '../../../src/config/alertmanager/alertmanager-config.ts'
import { compareText, labelsFromObject } from '../../../src/core/model/labels.ts'
import { momentOf } from '../../../src/core/model/moment.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { draft, openNotifications, openSilences } from '../../support/alertmanager/shared-state.ts'
import { loggerInto, metricValues } from '../../support/observed.ts'
import { testRuntime } from '../../support/runtime.ts'

const startMs = 1.7e12
const inhibit_rules = [{ source_matchers: ['alertname="Source"'], target_matchers: ['alertname="Down"'] }]
const configOf = (name, route = {}) =>
  parseAlertmanagerConfig(
    JSON.stringify({ route: { receiver: name, group_wait: '1s', ...route }, receivers: [{ name }], inhibit_rules }),
    'am.yml',
  ).config
const plain = configOf('file')
const posted = (alertname, { team = 'a', ...more } = {}) => ({
  labels: labelsFromObject({ alertname, team }),
  annotations: [],
  startsAt: null,
  endsAt: null,
  generatorUrl: '',
  ...more,
})
const ended = { endsAt: momentOf(startMs) }
const durable = () => ({ save: vi.fn(async () => {}), sweepUntilMs: () => 0, onSwept: vi.fn() })

/** Receivers take `rig.callMs` to send and to close, and then note that in `rig.calls`. */
function start(options = {}, deps = {}) {
  const clock = simulatedClock(startMs)
  const metrics = new MetricsRegistry()
  const rig = {
    clock,
    calls: [],
    lines: [],
    callMs: 0,
    label: '',
    metrics: () => metricValues(metrics, 'alertmanager_'),
  }
  const call = (text) => clock.sleep(rig.callMs).then(() => (rig.calls.push(text), { kind: 'sent' }))
  const receiverOf = (name) => ({
    integration: 'webhook',
    index: 0,
    sendResolved: true,
    send: ({ alerts }) => call(`${name}: ${alerts.length}`),
    close: () => call(`${name} closed`),
  })
  const manager = new Alertmanager(
    {
      matcherMode: 'fallback',
      externalUrl: '',
      peerTimeoutMs: 0,
      startDelayMs: 0,
      sweepIntervalMs: 10_000,
      alertsPerNameMax: 0,
      ...options,
    },
    {
      clock,
      metrics,
      random: seededRng(1),
      logger: loggerInto(rig.lines),
      events: null,
      peer: lonePeer,
      notificationMetrics: new NotificationMetrics(metrics, { receiverNames: true }),
      runtime: testRuntime(clock),
      silences: openSilences(clock),
      log: openNotifications(clock),
      tenancy: () => ({ label: rig.label }),
      openReceivers: (_, used) => ({
        receivers: new Map(Array.from(used, (name) => [name, [receiverOf(name)]])),
        routeLabels: (_group, alerts) => ['count', String(alerts.length)],
      }),
      ...deps,
    },
  )
  manager.apply(plain)
  return Object.assign(rig, {
    manager,
    stored: (name) => [...manager.store.all()].find(({ identity }) => identity.name === name),
  })
}

it.each(['post', 'postInSlices'])('%s stores valid alerts, and names or logs the others', async (method) => {
  const { manager, lines, metrics } = start({ alertsPerNameMax: 1, alertsBytesMax: 2 ** 20 })
  const huge = posted(`H${'x'.repeat(200)}`, { generatorUrl: 'x'.repeat(2 ** 20) })
  expect(
    await manager[method]([
      posted('A'),
      posted('A', { team: 'b' }),
      posted('B', { labels: [] }),
      huge,
      posted('C', ended),
    ]),
  ).toEqual([
    'at least one label pair required',
    `cannot store 1 new alerts such as "H${'x'.repeat(99)}": the 2 known ones fill the limit of 1 MiB (--alerts.max-memory)`,
  ])
  expect(lines).toMatchObject([{ alertname: 'A' }])
  expect(await metrics()).toMatchObject({
    'alerts_received_total firing v2': 4,
    'alerts_invalid_total v2': 1,
    alerts_limited_total: 2,
    dispatcher_alert_processing_duration_seconds_count: 2,
    'notifications_total webhook file': 0,
    inhibition_rules: 1,
  })
})

it.each(['post', 'postInSlices'])(
  '%s saves only new versions, and records only new alerts as events',
  async (method) => {
    const durability = durable()
    const events = { apply: vi.fn(), record: vi.fn() }
    const { manager } = start({}, { durability, events })
    const origin = { rule: 'r', seenAtMs: startMs }
    manager.post([posted('first of its group')])
    for (const mock of [durability.save, events.record]) mock.mockClear()
    for (const more of [{}, {}, { annotations: ['a', 'b'] }, ended])
      await manager[method]([posted('A', { origin, ...more })])
    expect(durability.save.mock.calls.map(([alerts]) => alerts.length)).toEqual([1, 0, 1, 0])
    expect(events.record.mock.calls.filter((call) => /alert_?created/i.test(JSON.stringify(call)))).toHaveLength(1)
    manager.apply(plain, '')
    expect(events.apply).toHaveBeenCalledOnce()
  },
)

it('acknowledges a request only when its alerts are durable', async () => {
  const { manager } = start({}, { durability: { save: () => Promise.reject(new Error('disk full')) } })
  await expect(manager.postInSlices([posted('A')])).rejects.toThrow('disk full')
})

it.each(['post', 'replace'])('a long request pauses, and does not undo a %s in its pause', async (method) => {
  const { manager, clock, stored } = start()
  const request = manager.postInSlices([...Array(1_000).fill(posted('A')), posted('B'), posted('A')])
  expect([manager.store.size, manager.groups()]).toEqual([1, []])
  manager[method]([{ ...(method === 'post' ? posted('A') : stored('A')), generatorUrl: 'newer' }])
  await Promise.all([request, clock.advance(1)])
  for (const alerts of [manager.store.all(), manager.groups()[0].alerts()])
    expect(Array.from(alerts, ({ generatorUrl }) => generatorUrl)).toEqual(['newer', ''])
})

it.each([
  { name: 'is not routed if both are resolved', before: ended, next: ended, routed: 0 },
  { name: 'is routed if it fires again', before: ended, next: {}, routed: 1 },
  { name: 'is routed if it resolves', before: {}, next: ended, routed: 1 },
  { name: 'is routed if both fire', before: {}, next: {}, routed: 1 },
])("another node's version $name", async ({ before, next, routed }) => {
  const own = start({ alertsPerNameMax: 1 })
  const other = start()
  own.manager.post([posted('A', before), posted('B')])
  other.manager.post([posted('A', next), posted('B', { team: 'b' })])
  expect(own.manager.replace(other.manager.retained())).toEqual([other.stored('A')])
  expect(await own.metrics()).toMatchObject({
    alerts_limited_total: 1,
    dispatcher_alert_processing_duration_seconds_count: 2 + routed,
  })
})

it('notifies nobody before the start delay, and loses no alert in a step of the clock', async () => {
  const { manager, clock, calls } = start({ startDelayMs: 5_000 })
  manager.post([posted('A'), posted('B', ended)])
  expect([...manager.alerts()]).toHaveLength(2)
  clock.jumpWall(3_600_000)
  await clock.advance(4_999)
  expect([calls, [...manager.alerts()].length, manager.untilDueMs(manager.groups()[0])]).toEqual([[], 1, 1])
  await clock.advance(10)
  expect(calls).toEqual(['file: 2'])
})

it.each([
  { name: 'in memory', make: undefined, size: 1 },
  { name: 'with durable alerts', make: durable, size: 2 },
])(
  'sweeps resolved alerts when they may go, but groups keep them until they have notified: $name',
  async ({ make, size }) => {
    const durability = make?.()
    const { manager, clock } = start({ startDelayMs: 60_000 }, { durability })
    manager.post([posted('A'), posted('B', { endsAt: momentOf(startMs + 15_000) })])
    await clock.advance(20_000)
    manager.apply(plain)
    expect([manager.store.size, manager.retained().length]).toEqual([size, 2])
    await Promise.all([manager.stop(), clock.advance(20_000)])
    if (durability) expect(durability.onSwept).toHaveBeenCalledTimes(2)
  },
)

it('shows what suppresses an alert, also after a reload and a sweep, until all alerts are discarded', async () => {
  const { manager, clock, stored } = start()
  manager.post([posted('Down'), posted('Source')])
  const [down, source] = ['Down', 'Source'].map(stored)
  const inhibited = { silencedBy: [], inhibitedBy: [source.identity.fingerprint] }
  expect(manager.suppressionOf(down)).toEqual(inhibited)
  manager.apply(plain)
  await clock.advance(10_000)
  expect(manager.suppressionOf(down)).toEqual(inhibited)
  manager.discard()
  expect(manager.groups()).toEqual([])
  const id = await manager.silences.set(draft(clock))
  expect([manager.suppressionOf(down), manager.retained()]).toEqual([{ silencedBy: [id], inhibitedBy: [] }, []])
})

it.each([
  [{}, []],
  [{ labels: { count: 'x' } }, ['count', '1']],
])('flushes a group on request, and shows the labels of its route %j', async (route, labels) => {
  const { manager, clock, calls } = start()
  manager.apply(configOf('next', route))
  manager.post([posted('A')])
  const [group] = manager.groups()
  const flushed = Promise.all([manager.flushNow(group.key), manager.flushNow('unknown')])
  await clock.advance(10)
  expect([await flushed, calls.toSorted(compareText), manager.routeLabels(group), manager.mutedBy(group)]).toEqual([
    [true, false],
    ['file closed', 'next: 1'],
    labels,
    [],
  ])
})

it("a saved configuration gets its tenant's alerts, or all if it has no tenant, until it is removed", async () => {
  const rig = Object.assign(start(), { label: 'team' })
  const { manager, clock, calls } = rig
  for (const owner of ['', 'a', 'b']) manager.apply(configOf(owner || 'shared'), owner)
  manager.post([posted('A'), posted('A', { team: 'b' })])
  for (const owner of ['b', 'unknown']) manager.remove(owner)
  await clock.advance(2_000)
  expect(calls.toSorted(compareText)).toEqual([
    'a: 1',
    'b closed',
    'file closed',
    'file: 1',
    'file: 1',
    'shared: 1',
    'shared: 1',
  ])
  expect([...manager.saved.keys()]).toEqual(['', 'a'])
  expect([[], ['team', 'a']].map((labels) => manager.routesOf(labels).map(({ receiver }) => receiver))).toEqual([
    ['file', 'shared'],
    ['file', 'shared', 'a'],
  ])
})

it.each(['post', 'postInSlices'])('%s follows a new label of tenants', async (method) => {
  const { manager } = Object.assign(start({ alertsPerNameMax: 1 }), { label: 'team' })
  await manager[method]([posted('A'), posted('A', { team: 'b' })])
  expect(manager.store.size).toBe(2)
  expect(manager.routesOf([])[0].groupBy).toContain('team')
})

it.each([
  ['120h', 0],
  ['121h', 1],
])('a repeat interval of %s gives %i warnings about the retention', (repeat_interval, count) => {
  const { manager, lines } = start()
  manager.apply(configOf('file', { repeat_interval, routes: [{ matchers: ['a="b"'] }] }))
  expect(lines.filter(({ retention }) => retention !== undefined)).toHaveLength(count)
})

it('a stop waits for the running notification, and then for its receiver to close', async () => {
  const rig = Object.assign(start(), { callMs: 3_000 })
  rig.manager.post([posted('A')])
  await rig.clock.advance(2_000)
  const stoppedMs = rig.manager.stop().then(() => rig.clock.nowMs() - startMs)
  await rig.clock.advance(9_000)
  expect([await stoppedMs, rig.calls]).toEqual([7_000, ['file: 1', 'file closed']])
})
