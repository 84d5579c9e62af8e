// How the manager names, lists, hands over and stops its groups.
import { expect, it, vi } from 'vitest'
import { RuleManager } from '../../../../actors/rule-group/manager.ts'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../../../src/core/base/metrics.ts'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import { allFeatures } from '../../../../src/promql/parse/parse.ts'
import { selectorReads } from '../../../../src/storage/query/selector-reads.ts'
import { defaultRuleFlags } from '../../../../src/alerting/rules/options.ts'
import { groupPhaseMs } from '../../../../src/alerting/rules/slots.ts'
import { catchUpMs } from '../../../../src/alerting/rules/warm-up.ts'
import { metricValues } from '../../../support/observed.ts'
import { memoryRuleStore, RecordingAppender, vectorOf } from '../../../support/rules.ts'
import { testRuntime } from '../../../support/runtime.ts'

const alert = { kind: 'alert', name: 'A', expr: 'x', forMs: 0, keepFiringForMs: 0, labels: [], annotations: [] }
const record = { kind: 'record', name: 'r', expr: 'x', labels: [] }
const groupOf = (more = {}) => ({
  name: 'g',
  file: 'f',
  intervalMs: null,
  queryOffsetMs: null,
  limit: 0,
  labels: [],
  rules: [alert],
  ...more,
})
/** One second before a slot of the default group. */
const startMs = 1.7e12 + groupPhaseMs('f', 'g', 10_000) - 1_000

function start({ isHive = false, ...deps } = {}) {
  const clock = simulatedClock(startMs)
  const metrics = new MetricsRegistry()
  const listeners = new Set()
  const rig = {
    clock,
    listeners,
    queryMs: 0,
    isOwn: true,
    store: memoryRuleStore(),
    appender: new RecordingAppender(),
    send: vi.fn(),
  }
  const query = vi.fn(() => clock.sleep(rig.queryMs).then(() => ({ ...vectorOf([{}, 1]), cost: 100, canBatch: true })))
  const selectLast = vi.fn(async () => ({ ...vectorOf(), times: [] }))
  const share = {
    isOwn: () => rig.isOwn,
    onChange: (listener) => (listeners.add(listener), () => listeners.delete(listener)),
  }
  const manager = new RuleManager({
    ...rig,
    query,
    selectLast,
    metrics,
    runtime: testRuntime(clock),
    logger: silentLogger,
    flags: defaultRuleFlags,
    features: allFeatures,
    ...(isHive && { share }),
    ...deps,
  })
  manager.start()
  return Object.assign(rig, {
    manager,
    query,
    selectLast,
    apply: (groups = [groupOf()], intervalMs = 10_000) =>
      manager.apply({ groups, intervalMs, queryOffsetMs: 0, externalLabels: [] }),
    own(isOwn) {
      rig.isOwn = isOwn
      for (const listener of listeners) listener()
    },
    slots: () => query.mock.calls.map(([, timeMs]) => timeMs - startMs),
    hasMetrics: async () => 'prometheus_rule_group_rules f;g' in (await metricValues(metrics)),
  })
}

it.each([
  ['', '', ['/a/f', '/b/f', '/c/other', 'prometheusRule/n/r']],
  ['/elsewhere/a/f', 'a/f', ['/a/f']],
  ['/elsewhere/other', 'other', ['/c/other']],
  ['prometheusRule/m/r', 'prometheusRule/m/r', []],
])('a pause of the file %j is stored as %j', async (file, stored, files) => {
  const pauses = { take: vi.fn(), untilMs: () => 0 }
  const { manager, apply } = start({ pauses })
  await apply([
    groupOf({ file: '/a/f', name: 'z' }),
    ...['/b/f', '/a/f', '/c/other', 'prometheusRule/n/r'].map((path) => groupOf({ file: path })),
  ])
  expect(
    manager
      .pause({ of: 'g', one: file })
      .map((group) => group.file)
      .sort(),
  ).toEqual(files)
  expect(pauses.take.mock.calls).toEqual([[[{ of: 'g', one: stored }]]])
  expect(
    manager
      .groups()
      .slice(0, 3)
      .map((group) => `${group.file} ${group.name}`),
  ).toEqual(['/a/f g', '/a/f z', '/b/f g'])
})

it('a group follows the global interval, and has metrics until it is removed', async () => {
  const { manager, apply, hasMetrics } = start()
  const groups = [groupOf()]
  for (const intervalMs of [10_000, 20_000]) await apply(groups, intervalMs)
  expect([manager.groups()[0].intervalMs, await hasMetrics()]).toEqual([20_000, true])
  await apply([])
  expect([manager.groups(), await hasMetrics()]).toEqual([[], false])
})

it.each([
  [false, 0],
  [true, 1],
])('looks for earlier alerts of a group that a reload adds: %s', async (restoreNewRuleGroups, searches) => {
  const { clock, apply, selectLast, slots } = start({
    isHive: true,
    flags: { ...defaultRuleFlags, restoreNewRuleGroups },
  })
  await apply([])
  await clock.advance(2_000)
  await apply()
  await clock.advance(10_000)
  expect([slots(), selectLast.mock.calls.length]).toEqual([[11_000], searches])
})

it.each([
  [false, [1_000]],
  [true, [1_000, 11_000]],
])('a reload that waits past a slot repeats it only in a hive: %s', async (isHive, expected) => {
  const { clock, apply, slots } = Object.assign(start({ isHive }), { queryMs: 12_000 })
  await apply()
  await clock.advance(2_000)
  await Promise.all([apply([groupOf({ limit: 9 })]), clock.advance(15_000)])
  expect(slots()).toEqual(expected)
})

it.each([
  [1_000, false],
  [3_000, true],
])('a moved group with a query of %i ms is cancelled: %s, and a stop waits for it', async (queryMs, isCancelled) => {
  const rig = Object.assign(start({ isHive: true }), { queryMs })
  await rig.apply()
  await rig.clock.advance(1_000)
  rig.own(false)
  expect([rig.manager.groups(), rig.manager.workItems().length]).toEqual([[], 1])
  const stoppedMs = rig.manager.stop().then(() => rig.clock.nowMs() - startMs)
  await rig.clock.advance(5_000)
  expect([await stoppedMs, rig.query.mock.calls[0][2].aborted]).toEqual([1_000 + queryMs, isCancelled])
  expect(await rig.hasMetrics()).toBe(false)
})

it('a group that returns during its last evaluation keeps its metrics, and repeats the slot', async () => {
  const rig = Object.assign(start({ isHive: true }), { queryMs: 1_000 })
  await rig.apply()
  await rig.clock.advance(1_500)
  for (const isOwn of [false, true]) rig.own(isOwn)
  await rig.clock.advance(3_000)
  expect([await rig.hasMetrics(), rig.slots(), rig.manager.costs()[0][1]]).toEqual([true, [1_000, 1_000], 1])
})

it.each([
  [0, true],
  [5_000, false],
])('resends alerts during a long evaluation, unless timers are %i ms late', async (lateMs, resends) => {
  const rig = start()
  await rig.apply()
  await rig.clock.advance(2_000)
  const { after } = rig.clock
  rig.clock.after = (delayMs, task) => after(delayMs + lateMs, task)
  rig.queryMs = 1e6
  await rig.clock.advance(240_000)
  expect(rig.send.mock.calls.length > 1).toBe(resends)
})

it('evaluates a group whose slot fell into a downtime before the warm-up ends', async () => {
  const warmUp = { downtime: { startMs: 0, endMs: startMs }, untilMs: startMs + 5_000 + catchUpMs }
  const { clock, apply, slots } = start({ warmUpAt: () => warmUp })
  await apply([groupOf({ rules: [record] })], 86_400_000)
  await clock.advance(15_000)
  expect(slots()).toEqual([5_000])
})

it.each([
  [false, 1],
  [true, 0],
])('with tracing %s, the second evaluation has %i batches', async (isOn, count) => {
  const batches = { query: vi.fn(async () => []), costMax: 200 }
  const { clock, apply } = start({ batches, tracer: { isOn, begin: () => null } })
  await apply([groupOf({ rules: [record, alert] })])
  await clock.advance(12_000)
  expect(batches.query).toHaveBeenCalledTimes(count)
})

it('a lone node waits half an interval for its disk, and then passes the samples to the next query', async () => {
  const { clock, apply, appender, query } = start()
  appender.append = () => new Promise(() => {})
  await apply([groupOf({ rules: [record, alert] })])
  await clock.advance(5_999)
  expect(query).toHaveBeenCalledOnce()
  await clock.advance(1)
  expect(query.mock.calls[1][3].unsynced[0].labels).toEqual([['__name__', 'r']])
})

it('checks selectors while it runs, and leaves no timer or listener after a stop', async () => {
  const empty = { series: async () => [], labelTexts: async () => [] }
  const selectors = { reads: (signal) => selectorReads(empty, signal), readsRemote: () => false, lookbackMs: 0 }
  const { manager, clock, apply, listeners } = start({ isHive: true, selectors })
  await apply([groupOf(), groupOf({ name: 'removed' })])
  manager.start()
  await clock.advance(51_000)
  const [[status]] = await Promise.all([manager.evaluateNow({ file: '', name: 'g' }), clock.advance(1)])
  expect(status).toMatchObject({ lastEvaluationMs: startMs + 51_000, rules: [{ emptySelectors: [{ selector: 'x' }] }] })
  await apply()
  await manager.stop()
  await apply([groupOf({ name: 'late' })])
  expect([clock.pending, listeners.size]).toEqual([0, 0])
})
