// A backtest equals what really happened. Rules run live in virtual time with the rule manager, the notifier's
// relabelling and an Alertmanager that posts to webhooks. Afterwards some of them are backtested over the same storage.
import { expect, it } from 'vitest'
import { memoryRuleStore } from '../support/rules.ts'
import { RuleManager } from '../../actors/rule-group/manager.ts'
import { ActorRuntime } from '../../actors/runtime/runtime.ts'
import { NotificationMetrics } from '../../src/alerting/alertmanager/notifying/notification-metrics.ts'
import { lonePeer } from '../../src/alerting/alertmanager/shared-state.ts'
import { Cancel } from '../../src/core/base/cancel.ts'
import { silentLogger as logger } from '../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../src/core/base/metrics.ts'
import { success } from '../../src/core/base/result.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { labelsToObject, labelValue } from '../../src/core/model/labels.ts'
import { momentOf } from '../../src/core/model/moment.ts'
import { staleNaN } from '../../src/core/model/staleness.ts'
import { relabelAlerts } from '../../src/alerting/notifier/alert-relabel.ts'
import { promisesOnly, simulatedClock } from '../../src/core/ports/simulated/clock.ts'
import { stableFeatures as features } from '../../src/promql/parse/parse.ts'
import { compileRelabel } from '../../src/ingest/relabel/relabel.ts'
import { defaultRuleFlags } from '../../src/alerting/rules/options.ts'
import { Alertmanager } from '../../actors/alertmanager/alertmanager.ts'
import { BacktestBudget } from '../../src/analysis/backtest/allowance.ts'
import { backtest } from '../../src/analysis/backtest/backtest.ts'
import { vectorsByStep } from '../../src/analysis/backtest/slot-results.ts'
import { instantAt } from '../../src/analysis/backtest/source.ts'
import { openNotifications, openSilences } from '../support/alertmanager/shared-state.ts'
import { alertSamples, groupsOf, memoryServer, routesOf, storedAlertSamples } from '../support/alertmanager/backtest.ts'

const minuteMs = 60_000
const startMs = Date.UTC(2026, 2, 2, 9)
const endMs = startMs + 150 * minuteMs

const config = `
global: { evaluation_interval: 15s, external_labels: { region: north } }
alerting: { alert_relabel_configs: [{ source_labels: [host], regex: d, target_label: team, replacement: db }] }`

const drafts = `
groups:
  - name: drafts
    rules:
      - { alert: Load, expr: load > 6, for: 2m, keep_firing_for: 1m, labels: { severity: warning } }
      - { alert: Load, expr: 'avg_over_time(load[3m]) > 8', labels: { severity: critical } }
  - name: slow
    interval: 1m
    query_offset: 30s
    rules:
      - { alert: Joined, expr: 'load * on (host) group_left () owner > 7', for: 1m, labels: { severity: '{{ $labels.zone }}' } }`

const others = `
groups:
  - name: others
    interval: 20s
    rules:
      - { alert: Maintenance, expr: maintenance > 7, for: 1m }
      - { alert: Noise, expr: noise > 7 }`

const routes = `
route:
  receiver: chat
  group_by: [zone]
  group_interval: 2m
  repeat_interval: 10m
  routes:
    - { matchers: [severity=critical, region=north], receiver: pager, group_by: ['...'], group_wait: 0s, continue: true }
    - { matchers: [team=db], receiver: db, group_by: [alertname], mute_time_intervals: [lunch] }
    - { matchers: [alertname=Maintenance], receiver: nobody }
    - { receiver: chat }
inhibit_rules:
  - { source_matchers: [severity=critical], target_matchers: [severity=warning], equal: [host] }
  - { source_matchers: [alertname=Maintenance], target_matchers: [alertname=~"Load|Noise"], equal: [zone] }
time_intervals: [{ name: lunch, time_intervals: [{ times: [{ start_time: '10:00', end_time: '10:25' }] }] }]
receivers:
  - { name: nobody }
  - { name: chat, webhook_configs: [{ url: 'http://chat' }] }
  - { name: db, webhook_configs: [{ url: 'http://db' }] }
  - { name: pager, webhook_configs: [{ url: 'http://pager', send_resolved: false }] }`

/** Random walks with gaps. Now and then a host has a second owner, which makes the join fail. */
function fill(storage, random) {
  const zones = { a: 'x', b: 'x', c: 'y', d: 'y' }
  const walks = Object.entries(zones).flatMap(([host, zone]) => [['__name__', 'load', 'host', host, 'zone', zone]])
  for (const zone of ['x', 'y'])
    walks.push(['__name__', 'maintenance', 'zone', zone], ['__name__', 'noise', 'zone', zone])
  const times = Array.from({ length: 1000 }, (_, i) => startMs - 5 * minuteMs + i * 10_000 + 3)
  for (const labels of walks) {
    let value = 5
    for (const ms of times) {
      value = Math.max(0, Math.min(10, value + (random.next() - 0.5) * 2.5))
      storage.append(labels, ms, random.chance(0.01) ? staleNaN : value)
    }
  }
  const doubledAt = 100 + random.below(600)
  for (const [i, ms] of times.entries()) {
    for (const host of Object.keys(zones)) storage.append(['__name__', 'owner', 'host', host], ms, 1)
    if (i >= doubledAt && i <= doubledAt + 40)
      storage.append(['__name__', 'owner', 'host', 'a', 'second', '1'], ms, i < doubledAt + 40 ? 1 : staleNaN)
  }
}

/** Runs all rules from the start to the end. Returns the notifications, and the number of failed queries. */
async function live(server, storage, random) {
  const clock = simulatedClock(startMs, promisesOnly())
  const metrics = new MetricsRegistry()
  const runtime = new ActorRuntime({ clock, random, logger, metrics })
  const notifications = []
  let failures = 0
  const receiverOf = ({ name, webhook_configs }) => [
    name,
    webhook_configs.map(({ send_resolved }, index) => ({
      integration: 'webhook',
      index,
      sendResolved: send_resolved,
      send: async (notification) => (notifications.push(notification), await clock.sleep(1), { kind: 'sent' }),
      close: async () => {},
    })),
  ]
  const alertmanager = new Alertmanager(
    {
      matcherMode: 'fallback',
      externalUrl: '',
      peerTimeoutMs: 0,
      startDelayMs: 0,
      sweepIntervalMs: 30 * minuteMs,
      alertsPerNameMax: 0,
    },
    {
      clock,
      random,
      logger,
      metrics,
      runtime,
      peer: lonePeer,
      events: null,
      notificationMetrics: new NotificationMetrics(metrics, { receiverNames: false }),
      silences: openSilences(clock),
      log: openNotifications(clock),
      openReceivers: ({ receivers }) => ({ receivers: new Map(receivers.map(receiverOf)), routeLabels: () => [] }),
    },
  )
  alertmanager.apply(routesOf(routes))
  const { alerting, global } = server.config
  const relabelling = compileRelabel(alerting.alertRelabelConfigs)
  const handles = []
  const manager = new RuleManager({
    runtime,
    clock,
    logger,
    metrics,
    features,
    flags: defaultRuleFlags,
    store: memoryRuleStore(),
    query: (expr, ms) =>
      server.source(expr, instantAt(ms), 0).then(
        (found) => vectorsByStep(found, ms, 0, 1)[0],
        (thrown) => (failures++, Promise.reject(thrown)),
      ),
    selectLast: async () => ({ labels: [], times: new Float64Array(), values: new Float64Array() }),
    appender: {
      open: (labels) => handles.push(labels) - 1,
      release: () => {},
      isRefused: () => false,
      async append({ length, handles: used, values, timeMs }) {
        for (let i = 0; i < length; i++) storage.append(handles[used[i]], timeMs, values[i])
        return { appended: length }
      },
    },
    // Evaluations take time, so a flush that is due at their slot comes first
    send: (alerts) =>
      clock.after(0, () =>
        alertmanager.post(
          relabelAlerts(alerts, alerting.externalLabels, (labels) => relabelling.apply(labels)).map((alert) => ({
            ...alert,
            startsAt: momentOf(alert.startsAtMs),
            endsAt: momentOf(alert.endsAtMs),
          })),
        ),
      ),
  })
  const settings = { intervalMs: global.evaluationIntervalMs, queryOffsetMs: 0, externalLabels: global.externalLabels }
  await manager.apply({ ...settings, groups: server.groups })
  manager.start()
  await clock.advance(endMs - startMs)
  return { notifications, failures }
}

const firstSeed = Number(process.env.SEED ?? 1)
const seeds = Array.from({ length: process.env.LONG ? 20 : 1 }, (_, i) => firstSeed + i)

it.each(seeds)('a backtest equals the live alerts and notifications, seed %i', async (seed) => {
  const random = seededRng(seed)
  const { server: bare, storage } = memoryServer(config)
  const server = {
    ...bare,
    groups: [...groupsOf(drafts, `/${seed}/drafts.yml`), ...groupsOf(others, `/${seed}/others.yml`)],
  }
  fill(storage, random)
  const real = await live(server, storage, random)

  const options = {
    groups: groupsOf(drafts),
    startMs,
    endMs,
    routing: success({ config: routesOf(routes), origin: '' }),
    evaluationsMax: 10_000,
  }
  const result = await backtest(options, server, new BacktestBudget(60_000, () => performance.now(), new Cancel()))
  expect(result.warnings).toEqual([])
  expect(real.failures).toBeGreaterThan(3)
  expect(result.rules.map(({ failures }) => failures?.count)).toEqual([undefined, undefined, real.failures])

  const stored = (name) => server.source(`ALERTS{alertname="${name}"}[1d]`, instantAt(endMs))
  const loads = alertSamples(result, 'Load')
  expect(loads.length).toBeGreaterThan(100)
  expect(loads).toEqual(storedAlertSamples(await stored('Load')))
  // Failed evaluations write no samples, and those of this group are offset
  const joined = storedAlertSamples(await stored('Joined'), 30_000)
  const failedFromMs = result.rules[2].failures.firstAtMs
  const hasFailed = (line) => parseInt(line) >= failedFromMs && parseInt(line) < failedFromMs + real.failures * minuteMs
  expect(alertSamples(result, 'Joined').filter((line) => !hasFailed(line))).toEqual(joined)

  const expected = real.notifications
    .filter(({ alerts }) => alerts.some(({ labels }) => ['Load', 'Joined'].includes(labelValue(labels, 'alertname'))))
    .map(({ nowMs: atMs, receiver, reason, groupLabels, alerts }) => {
      const firing = alerts.filter(({ status }) => status === 'firing').length
      const resolved = alerts.length - firing
      return {
        atMs,
        receiver,
        integration: 'webhook[0]',
        reason,
        groupLabels: labelsToObject(groupLabels),
        firing,
        resolved,
      }
    })
  const lines = (all) => all.map((one) => JSON.stringify(one)).sort()
  expect(expected.length).toBeGreaterThan(20)
  expect(lines(result.notifications.first)).toEqual(lines(expected))
  for (const { name, integrations } of result.notifications.receivers)
    expect(integrations[0].notifications).toBe(expected.filter(({ receiver }) => receiver === name).length)
})
