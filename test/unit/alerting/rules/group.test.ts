// A group's state across concurrent rules, reloads and changes of the clock.
import { expect, it } from 'vitest'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../../../src/core/base/metrics.ts'
import { allFeatures } from '../../../../src/promql/parse/parse.ts'
import { EvaluationPlaces } from '../../../../src/alerting/rules/group-queries.ts'
import { GroupState } from '../../../../src/alerting/rules/group.ts'
import { ruleSettings } from '../../../../src/alerting/rules/environment.ts'
import { defaultRuleFlags } from '../../../../src/alerting/rules/options.ts'
import { addressesOf } from '../../../../src/alerting/rules/records.ts'
import { RuleMetrics } from '../../../../src/alerting/rules/rule-metrics.ts'
import { memoryRuleStore, RecordingAppender, vectorOf } from '../../../support/rules.ts'

const minute = 60_000
const one = vectorOf([{ a: '1' }, 1])
const none = vectorOf()
const alert = { kind: 'alert', name: 'A', expr: 'x', forMs: 0, keepFiringForMs: 0, labels: [], annotations: [] }

function rigOf(rules, needsMetric?: string) {
  let elapsedMs = 0
  let result = none
  const environment = {
    query: async () => result,
    store: memoryRuleStore(),
    appender: new RecordingAppender(),
    notify: (_, alerts) => rig.sent.push(...alerts),
    nowMs: () => rig.startMs + elapsedMs,
    monotonicMs: () => elapsedMs,
    logger: silentLogger,
    metrics: new RuleMetrics(new MetricsRegistry()),
    flags: { ...defaultRuleFlags, concurrentEvals: true, resendDelayMs: 0 },
    features: allFeatures,
    settings: ruleSettings([], 0),
    places: new EvaluationPlaces(1),
  }
  const options = { name: 'g', file: 'f', queryOffsetMs: null, limit: 0, labels: [], rules, needsMetric }
  environment.store.records.configure(addressesOf(options, 'g'))
  const rig = {
    environment,
    startMs: 1000 * minute,
    sent: [],
    group: new GroupState(options, minute, false, environment),
    /** Evaluates one slot for each result of the rules' queries. */
    async evaluate(...results) {
      for (result of results) await rig.group.evaluate(rig.startMs + (elapsedMs += minute))
    },
  }
  return rig
}

it('counts the samples of rules that run concurrently', async () => {
  const rig = rigOf(['a', 'b', 'c'].map((name) => ({ kind: 'record', name, expr: 'x', labels: [] })))
  await rig.evaluate(one)
  expect(rig.environment.metrics.groupSamples.labels('f;g').value).toBe(3)
})

it('a replaced group does not resolve alerts for two intervals after samples were missing', async () => {
  const rig = rigOf([alert])
  await rig.evaluate(one, { ...none, lacks: ['a shard is down'] })
  rig.group = rig.group.successor(rig.environment)
  await rig.evaluate(none, none, none)
  expect(rig.sent.map(({ state }) => state)).toEqual(['firing', 'firing', 'firing', 'firing', 'inactive'])
})

it('unreadable samples resolve no alert through recording rules, and hide no new one', async () => {
  const recording = (name, expr) => ({ kind: 'record', name, expr, labels: [] })
  const rig = rigOf([
    recording('month', 'raw'),
    recording('budget', 'month'),
    { ...alert, expr: 'sum by (a) (budget)' },
  ])
  const { query } = rig.environment
  let isAway = false
  rig.environment.query = async (expr) =>
    isAway && expr === 'raw' ? { ...none, lacks: ['the bucket is away'] } : query()
  const status = () => rig.group.status().rules[2]
  await rig.evaluate(one)
  isAway = true
  await rig.evaluate(...Array(10).fill(none), vectorOf([{ a: '2' }, 1]))
  expect(status()).toMatchObject({
    alerts: [{ state: 'firing' }, { state: 'firing' }],
    lastError: expect.stringContaining('records budget'),
  })
  isAway = false
  await rig.evaluate(none)
  expect(rig.group.status().warmUpUntilMs).toBe(rig.environment.nowMs() + minute)
  await rig.evaluate(none, none)
  expect(status()).toMatchObject({ health: 'ok', alerts: [] })
})

it('a recording rule that cannot store its result resolves no alert that reads it', async () => {
  const rig = rigOf([{ kind: 'record', name: 'x', expr: 'raw', labels: [] }, alert])
  await rig.evaluate(one)
  rig.environment.query = async (expr) => (expr === 'raw' ? one : none)
  rig.environment.appender.append = () => Promise.reject(new Error('the disk is full'))
  await rig.evaluate(none, none)
  expect(rig.group.status().rules[1].state).toBe('firing')
})

it('shows a warm-up while it lasts', async () => {
  const rig = rigOf([alert])
  await rig.evaluate(one)
  const endMs = rig.startMs + 1.5 * minute
  const untilMs = rig.startMs + 2.5 * minute
  rig.environment.warmUpAt = (timeMs) => (timeMs < untilMs ? { downtime: { endMs }, untilMs } : null)
  await rig.evaluate(none)
  expect(rig.group.status()).toMatchObject({ warmUpUntilMs: untilMs, rules: [{ state: 'firing' }] })
  await rig.evaluate(none)
  expect([rig.group.status().warmUpUntilMs, rig.group.status().rules[0].state]).toEqual([undefined, 'inactive'])
})

it('a resolved alert behind a pending one follows the clock too', async () => {
  const rig = rigOf([{ ...alert, forMs: minute }])
  await rig.evaluate(one, one, none, one)
  rig.startMs -= 60 * minute
  await rig.evaluate(none)
  expect(rig.sent.at(-1).resolvedAtMs).toBe(rig.startMs + 3 * minute)
})

it('a failed write releases the handles that it opened', async () => {
  const rig = rigOf([alert])
  const { appender } = rig.environment
  appender.failure = new Error('disk full')
  await rig.evaluate(one)
  expect([appender.opened, appender.open_.size]).toEqual([2, 0])
})

it('alerts resolve when the clock is set back to before samples were missing', async () => {
  const rig = rigOf([alert])
  await rig.evaluate({ ...none, lacks: ['a shard is down'] }, one, one, one)
  rig.startMs -= 60 * minute
  await rig.evaluate(none)
  expect(rig.sent.at(-1).state).toBe('inactive')
})

it.each([
  ['dormant', 'pg_up'],
  ['ordinary', undefined],
])('the %s group has no failures once samples can be read again', async (_, needsMetric) => {
  const rig = rigOf([alert], needsMetric)
  await rig.evaluate(none, { ...none, lacks: ['a shard is down'] })
  expect(rig.group.failures()).toMatchObject([{ rule: 'A', isBroken: false }])
  await rig.evaluate(none)
  expect(rig.group.failures()).toEqual([])
})
