// What a group reads, writes, sends and reports in each situation of its server.
import { describe, expect, it, vi } from 'vitest'
import { heartbeatRules } from '../../../../src/cli/init/starter-rules.ts'
import { PromhiveError } from '../../../../src/core/base/errors.ts'
import { MetricsRegistry } from '../../../../src/core/base/metrics.ts'
import { allFeatures } from '../../../../src/promql/parse/parse.ts'
import { AlertMemory } from '../../../../src/alerting/rules/alert-memory.ts'
import { ruleSettings } from '../../../../src/alerting/rules/environment.ts'
import { EvaluationPlaces } from '../../../../src/alerting/rules/group-queries.ts'
import { GroupState } from '../../../../src/alerting/rules/group.ts'
import { defaultRuleFlags } from '../../../../src/alerting/rules/options.ts'
import { addressesOf } from '../../../../src/alerting/rules/records.ts'
import { RuleMetrics } from '../../../../src/alerting/rules/rule-metrics.ts'
import { catchUpMs } from '../../../../src/alerting/rules/warm-up.ts'
import { loggerInto, metricValues } from '../../../support/observed.ts'
import { memoryRuleStore, RecordingAppender, vectorOf } from '../../../support/rules.ts'

const minute = 60_000
const startMs = 1000 * minute
const at = (minutes) => startMs + minutes * minute
const one = vectorOf([{ a: '1' }, 1])
const none = vectorOf()
const partial = { ...none, lacks: ['shard down'] }
const unavailable = new PromhiveError('UNAVAILABLE', 'away')
const canceled = new PromhiveError('QUERY_CANCELED', 'canceled')
const broken = new Error('broken')
const alert = { kind: 'alert', name: 'A', expr: 'x', forMs: 0, keepFiringForMs: 0, labels: [], annotations: [] }
const heartbeat = { ...alert, name: 'H', expr: 'vector(1)' }
const record = { kind: 'record', name: 'r', expr: 'x', labels: [] }
const lastSamples = (...times) => ({ ...vectorOf(...times.map(() => [{ __name__: 'r', a: '1' }, 1])), times })
const unreadable = { ...lastSamples(), lacks: ['shard down'] }
/** The series of an alert that has been active for half an hour at the start. */
const forState = (lastMs) => ({
  ...vectorOf([{ __name__: 'ALERTS_FOR_STATE', a: '1', alertname: 'A' }, at(-30) / 1000]),
  times: [lastMs],
})
const inHive = { isMoving: () => false }

/** Queries give `rig.result` and selections `rig.selected`, or reject with them. Each takes `rig.readMs`. */
function start(rules, { mayHaveRun = false, options = {}, ...overrides } = {}) {
  const rig = { nowMs: startMs, stepMs: 0, readMs: 0, result: one, selected: lastSamples(), sent: [], lines: [] }
  const registry = new MetricsRegistry()
  const read = async (result) => {
    rig.nowMs += rig.readMs
    if (result instanceof Error) throw result
    return result
  }
  const environment = {
    query: vi.fn(() => read(rig.result)),
    selectLast: vi.fn(() => read(rig.selected)),
    store: memoryRuleStore(),
    appender: new RecordingAppender(),
    notify: vi.fn((_, alerts) => rig.sent.push(...alerts.map(({ state }) => state))),
    nowMs: () => rig.nowMs + rig.stepMs,
    monotonicMs: () => rig.nowMs - at(-1),
    logger: loggerInto(rig.lines),
    metrics: new RuleMetrics(registry),
    flags: { ...defaultRuleFlags, resendDelayMs: 0 },
    features: allFeatures,
    settings: ruleSettings([], 0),
    places: new EvaluationPlaces(1),
    ...overrides,
  }
  const open = (more = {}, hasRun = false) => {
    const group = { name: 'g', file: 'f', queryOffsetMs: null, limit: 0, labels: [], rules, ...options, ...more }
    environment.store?.records.configure(addressesOf(group, group.name))
    return new GroupState(group, minute, hasRun, environment)
  }
  const { query, selectLast, store, appender, notify } = environment
  return Object.assign(rig, {
    environment,
    query,
    selectLast,
    store,
    appender,
    notify,
    open,
    group: open({}, mayHaveRun),
    rule: () => rig.group.status().rules[0],
    metrics: () => metricValues(registry, 'prometheus_'),
    /** Evaluates one slot for each result. */
    async evaluate(...results) {
      for (rig.result of results) await rig.group.evaluate((rig.nowMs += minute) + rig.stepMs)
    },
    reload(more) {
      const before = rig.group
      rig.group = open(more)
      rig.group.replace(before)
    },
  })
}

it.each([
  [[], []],
  [['promhive_partial_data', 'true'], ['firing']],
])('a join of partial data with the annotations %j sends %j', async (annotations, sent) => {
  const rig = start([{ ...alert, expr: 'x + on (a) group_left (cause) topk by (a) (1, y or x)', annotations }])
  await rig.evaluate({ ...one, lacks: ['shard down'] })
  expect(rig.sent).toEqual(sent)
})

it('runs the query of a rule only while its precondition has a result', async () => {
  const rig = start([{ ...alert, precondition: 'y' }])
  await rig.evaluate(none, one, partial)
  expect(rig.query.mock.calls.map(([expr]) => expr)).toEqual(['y', 'y', 'x', 'y'])
  expect(rig.sent).not.toContain('inactive')
  await rig.evaluate(none, none, none, none, none, none, none)
  expect([rig.sent[0], rig.sent.at(-1)]).toEqual(['firing', 'inactive'])
})

describe('reports', () => {
  it('has the counts and durations of Prometheus, and keeps its times over a reload', async () => {
    const rig = start([record, { ...alert, annotations: ['good', '{{ $value }}', 'bad', '{{ humanize "x" }}'] }])
    rig.readMs = 250
    await rig.evaluate(one)
    rig.group.missed(2)
    expect(await rig.metrics()).toMatchObject({
      'rule_evaluations_total f;g': 2,
      'rule_evaluation_failures_total f;g': 0,
      'rule_group_iterations_total f;g': 3,
      'rule_group_iterations_missed_total f;g': 2,
      'rule_group_interval_seconds f;g': 60,
      'rule_group_rules f;g': 2,
      'rule_group_last_evaluation_samples f;g': 3,
      'rule_group_last_evaluation_timestamp_seconds f;g': at(1) / 1000,
      'rule_group_last_duration_seconds f;g': 0.5,
      'rule_group_last_rule_duration_sum_seconds f;g': 0.5,
      rule_evaluation_duration_seconds_sum: 0.5,
      rule_evaluation_duration_histogram_seconds_sum: 0.5,
      rule_group_duration_seconds_sum: 0.5,
      rule_group_duration_histogram_seconds_sum: 0.5,
      template_text_expansions_total: 2,
      template_text_expansion_failures_total: 1,
    })
    expect(rig.lines).toMatchObject([{ alert: 'A' }])
    const times = { evaluationMs: 250, lastEvaluationMs: at(1) }
    expect(rig.rule()).toStrictEqual({
      kind: 'recording',
      name: 'r',
      query: 'x',
      labels: [],
      health: 'ok',
      lastError: '',
      ...times,
    })
    rig.reload({ rules: [] })
    expect(rig.group.status()).toStrictEqual({
      name: 'g',
      file: 'f',
      intervalMs: minute,
      limit: 0,
      ...times,
      evaluationMs: 500,
      rules: [],
    })
  })

  it('shows its owner, but not among the labels of its rules', () => {
    const options = { owner: ['team', 'a'], saved: { namespace: 'n' } }
    expect(start([alert], { options }).group.status()).toMatchObject({
      ...options,
      rules: [{ labels: [], state: 'unknown' }],
    })
  })

  it.each([
    { name: 'a failed recording', rule: record, result: broken, lastError: 'broken', warnings: 1 },
    { name: 'a canceled recording', rule: record, result: canceled, lastError: 'canceled', warnings: 0 },
    { name: 'a recording without storage', rule: record, result: unavailable, lastError: 'away', warnings: 1 },
    {
      name: 'a recording of partial data',
      rule: record,
      result: partial,
      lastError: 'nothing is written: shard down',
      warnings: 1,
    },
    { name: 'a failed alert query', rule: alert, result: broken, lastError: 'broken', warnings: 1 },
    { name: 'a canceled alert query', rule: alert, result: canceled, lastError: 'canceled', warnings: 0 },
    {
      name: 'an alert without storage',
      rule: alert,
      result: unavailable,
      lastError: 'alerts stay as they are: away',
      warnings: 1,
    },
    {
      name: 'an alert on partial data',
      rule: alert,
      result: partial,
      lastError: 'alerts stay as they are: shard down',
      warnings: 1,
    },
  ])('until the rule succeeds, it shows $name', async ({ rule, result, lastError, warnings }) => {
    const rig = start([rule])
    await rig.evaluate(result)
    expect(rig.rule()).toMatchObject({ health: 'err', lastError })
    await rig.evaluate(one)
    expect(rig.rule()).toMatchObject({ health: 'ok', lastError: '' })
    expect(rig.lines).toMatchObject(Array(warnings).fill({ err: lastError, time: at(1) / 1000 }))
    expect(await rig.metrics()).toMatchObject({ 'rule_evaluation_failures_total f;g': 1 })
  })

  it('does not count samples that cannot be written', async () => {
    const rig = start([record])
    rig.appender.failure = broken
    await rig.evaluate(one)
    expect(await rig.metrics()).toMatchObject({
      'rule_group_last_evaluation_samples f;g': 0,
      'rule_evaluation_failures_total f;g': 1,
    })
  })

  it.each([
    { name: 'fail a rule', isMoving: false, health: 'err', warnings: 1 },
    { name: 'are expected while it moves', isMoving: true, health: 'ok', warnings: 0 },
  ])('refused samples $name', async ({ isMoving, health, warnings }) => {
    const rig = start([record], { isMoving: () => isMoving })
    rig.appender.refusal = 'duplicate'
    await rig.evaluate(one)
    expect([rig.rule().health, rig.lines.length]).toEqual([health, warnings])
  })

  it.each([
    { name: 'traces a rule', isOn: true, result: one, ends: [[null]] },
    { name: 'traces its error', isOn: true, result: broken, ends: [['broken']] },
    { name: 'traces nothing if tracing is off', isOn: false, result: one, ends: [] },
  ])('$name', async ({ isOn, result, ends }) => {
    const span = { end: vi.fn() }
    const rig = start([record], { tracer: { isOn, begin: () => span } })
    await rig.evaluate(result)
    expect(span.end.mock.calls).toEqual(ends)
    expect(rig.query.mock.calls[0][3]).toStrictEqual({ ruleGroup: { file: 'f', name: 'g' }, ...(isOn && { span }) })
  })

  it.each([
    { name: 'a cost once each rule has one', second: { ...one, cost: 8100 }, cost: 2 },
    { name: 'a cost without a broken rule', second: broken, cost: 0.5 },
    { name: 'no cost while storage is unavailable', second: unavailable, cost: 0 },
  ])('has $name', async ({ second, cost }) => {
    const rig = start([record, { ...record, name: 's' }])
    rig.query.mockResolvedValueOnce({ ...one, cost: 900 })
    await rig.evaluate(second)
    expect(rig.group.cost).toBe(cost)
  })
})

describe('alerts', () => {
  it('numbers rules with the same name and labels, and sends only what is durable', async () => {
    const tasks = []
    const rig = start([alert, alert, alert], {
      store: { ...memoryRuleStore(), whenDurable: (task) => tasks.push(task) },
    })
    await rig.evaluate(none, one)
    expect(rig.sent).toEqual([])
    for (const task of tasks) task()
    expect(rig.notify.mock.calls.map((call) => call[2])).toEqual([0, 1, 2].map((i) => `f;g;["A",[],${i}]`))
  })

  it('has recorded an alert by the time it is sent', async () => {
    const rig = start([alert])
    const next = rig.open()
    rig.notify.mockImplementation(() => next.load())
    await rig.evaluate(one)
    expect(next.status().rules[0].state).toBe('firing')
  })

  it('needs no store', async () => {
    const rig = start([alert], { store: undefined })
    await rig.evaluate(one, none)
    expect([rig.sent, rig.rule().state, rig.rule().alerts]).toEqual([['firing', 'inactive'], 'inactive', []])
  })

  it.each([
    ['a healthy rule', alert, [one], ['firing']],
    ['a rule without samples', alert, [one, partial], ['firing']],
    ['a broken rule', alert, [one, broken], []],
    ['a repaired rule', alert, [broken, one], ['firing']],
    ['a heartbeat', heartbeat, [one], ['firing']],
    ['a heartbeat without samples', heartbeat, [one, partial], []],
  ])('while evaluations are late, repeats or drops the alerts of %s', async (_, rule, results, sent) => {
    const rig = start([rule, record])
    await rig.evaluate(...results)
    rig.sent = []
    rig.nowMs += 3.5 * minute
    rig.group.sendExpiring()
    rig.group.stop()
    rig.nowMs += 3.5 * minute
    rig.group.sendExpiring()
    expect(rig.sent).toEqual(sent)
  })

  it.each([
    {
      name: "a hive's heartbeat checks all shards once per slot",
      rule: heartbeat,
      environment: inHive,
      selected: lastSamples(),
      state: 'firing',
      reads: 2,
    },
    {
      name: "a hive's heartbeat stops if a shard is unreadable",
      rule: heartbeat,
      environment: inHive,
      selected: unreadable,
      state: 'inactive',
      reads: 2,
    },
    {
      name: 'so does the heartbeat of init, which reads whether its receiver is failing',
      rule: { ...heartbeat, expr: /expr: (.*)/.exec(heartbeatRules)![1]! },
      environment: inHive,
      selected: unreadable,
      state: 'inactive',
      reads: 2,
    },
    {
      name: 'an alert on a missing series is no heartbeat',
      rule: { ...heartbeat, expr: 'vector(1) unless on () up' },
      environment: inHive,
      selected: unreadable,
      state: 'firing',
      reads: 0,
    },
    {
      name: "a hive's heartbeat stops if the check fails",
      rule: heartbeat,
      environment: inHive,
      selected: unavailable,
      state: 'inactive',
      reads: 2,
    },
    {
      name: "a lone server's heartbeat checks no shards",
      rule: heartbeat,
      environment: {},
      selected: unreadable,
      state: 'firing',
      reads: 0,
    },
    {
      name: 'other alerts check no shards',
      rule: alert,
      environment: inHive,
      selected: unreadable,
      state: 'firing',
      reads: 0,
    },
  ])('$name', async ({ rule, environment, selected, state, reads }) => {
    const rig = Object.assign(start([rule, rule], environment), { selected })
    await rig.evaluate(one, one)
    expect([rig.rule().state, rig.selectLast.mock.calls.length]).toEqual([state, reads])
  })

  it('only records while the clock is wrong', async () => {
    const rig = start([alert, record], { store: { ...memoryRuleStore(), clockProblem: () => 'wrong clock' } })
    await rig.evaluate(one)
    expect([rig.rule().lastError, rig.appender.take()]).toEqual([
      'alerts stay as they are: wrong clock',
      [`${at(1)} r{a="1"} 1`],
    ])
  })

  it.each([
    [9_999, 0],
    [10_000, 1],
    [-10_000, 1],
    [60 * minute, 1],
  ])('a clock step of %i ms does not affect `for`', async (stepMs, warnings) => {
    const rig = start([{ ...alert, forMs: 2 * minute }])
    await rig.evaluate(one)
    rig.reload()
    rig.stepMs = stepMs
    await rig.evaluate(one)
    expect(rig.sent).toEqual([])
    await rig.evaluate(one)
    expect([rig.sent, rig.lines.length]).toEqual([['firing'], warnings])
  })

  it('keeps its alerts and their series while it is paused, and runs no query', async () => {
    let pausedUntilMs = 0
    const rig = start([alert, record], { pausedUntilMs: () => pausedUntilMs, options: { queryOffsetMs: 7 } })
    await rig.evaluate(one)
    rig.appender.take()
    pausedUntilMs = at(9)
    await rig.evaluate(none)
    expect(rig.appender.take().map((line) => line.split('{')[0])).toEqual([
      `${at(2) - 7} ALERTS`,
      `${at(2) - 7} ALERTS_FOR_STATE`,
    ])
    rig.appender.failure = broken
    await rig.evaluate(none)
    rig.group.stop()
    await rig.evaluate(none)
    expect(rig).toMatchObject({ sent: ['firing', 'firing', 'firing'], lines: [{ err: 'broken' }] })
    expect([rig.query.mock.calls.length, rig.group.status().pausedUntilMs]).toEqual([2, at(9)])
  })

  it.each([
    [0, 0],
    [1, 2],
  ])('the slot of minute %i does not undo that of minute 1, and writes %i samples', async (slot, samples) => {
    const rig = start([alert])
    await rig.evaluate(one)
    rig.appender.take()
    rig.result = none
    await rig.group.evaluate(at(slot))
    expect([rig.rule().state, rig.rule().health, rig.appender.take().length]).toEqual(['firing', 'ok', samples])
  })

  it.each([
    { name: 'skips a slot within a downtime', resumedMs: at(2), downShare: 1, sent: [] },
    { name: 'evaluates a slot without downtime', resumedMs: at(2), downShare: 0, sent: ['firing'] },
    { name: 'evaluates the slot at which it resumes', resumedMs: at(1), downShare: 1, sent: ['firing'] },
  ])('$name', async ({ resumedMs, downShare, sent }) => {
    const rig = start([alert])
    rig.store.resumedMs = resumedMs
    rig.store.uptime.downMs = (fromMs, toMs) => downShare * (toMs - fromMs)
    await rig.evaluate(one)
    expect(rig.sent).toEqual(sent)
  })

  it('returns the memory of its alerts when it is closed', async () => {
    const alertMemory = new AlertMemory(2e9)
    const rig = start([alert], { alertMemory })
    await rig.evaluate(one)
    expect(alertMemory.open().roomBytes()).toBeLessThan(1e9)
    rig.group.close()
    expect(alertMemory.open().roomBytes()).toBe(1e9)
  })
})

describe('alerts of an earlier program', () => {
  it.each([
    ['no series', lastSamples(), 1, 0],
    ['an incomplete result', unreadable, 2, 0],
    ['an unavailable storage', unavailable, 2, 0],
    ['a canceled query', canceled, 2, 0],
    ['another error', new PromhiveError('INTERNAL', 'bug'), 1, 1],
  ])('after %s, the search ends or goes on, also after a reload', async (_, selected, searches, errors) => {
    for (const reloads of [false, true]) {
      const rig = Object.assign(start([alert, record], { mayHaveRun: true }), { selected, readMs: 250 })
      rig.store.noteEarlierWork = vi.fn()
      await rig.evaluate(none)
      if (reloads) rig.reload()
      await rig.evaluate(none)
      expect([rig.selectLast.mock.calls.length, rig.lines.length, rig.store.noteEarlierWork.mock.calls]).toEqual([
        searches,
        errors,
        [],
      ])
      expect(await rig.metrics()).toMatchObject({ 'rule_group_last_restore_duration_seconds f;g': 0.25 })
    }
  })

  it.each([
    [null, at(1)],
    [[at(1), at(9)], at(1)],
    [[at(2), at(9)], at(1)],
    [[at(1.5), at(1.5)], at(1)],
    [[at(1.5), at(9)], at(-30)],
  ])(
    'they replace a record only if they were written in an unrecorded time after it: %j',
    async (unrecorded, activeAtMs) => {
      const rig = start([alert])
      await rig.evaluate(one)
      Object.assign(rig.store, { unrecorded: () => unrecorded, noteEarlierWork: vi.fn() })
      Object.assign(rig, { selected: forState(at(1.75)), group: rig.open({}, true) })
      await rig.evaluate(one)
      expect(rig.rule().alerts).toMatchObject([{ activeAtMs }])
      expect(rig.store.noteEarlierWork.mock.calls).toEqual(activeAtMs === at(1) ? [] : [[at(1.75)]])
    },
  )

  it.each([lastSamples(), unavailable])('a record stays without proof of later work: %#', async (selected) => {
    const rig = start([alert])
    await rig.evaluate(one)
    rig.store.unrecorded = () => [at(1.5), at(9)]
    Object.assign(rig, { selected, group: rig.open({}, true) })
    await rig.evaluate(one)
    expect(rig.rule().alerts).toMatchObject([{ activeAtMs: at(1) }])
    expect(rig.selectLast.mock.calls.map((call) => call.slice(1, 3))).toEqual([[at(1.5), at(2)]])
  })
})

describe('warm-ups', () => {
  const warmUp = (untilMs, downMs = at(-2) + 1) => ({
    downtime: { startMs: downMs, endMs: at(-1) },
    lengthMs: minute,
    untilMs,
  })

  it.each([
    { name: 'absent without a warm-up', rule: alert, current: null, results: [one], untilMs: undefined },
    {
      name: "the warm-up's end and the offset",
      rule: alert,
      current: warmUp(at(3)),
      results: [one],
      untilMs: at(3) + 7,
    },
    {
      name: 'estimated until scrapes resume',
      rule: alert,
      current: warmUp(Infinity),
      results: [one],
      untilMs: at(2) + 7,
    },
    { name: 'absent for a failing rule', rule: alert, current: warmUp(at(3)), results: [broken], untilMs: undefined },
    { name: 'absent for a recording rule', rule: record, current: warmUp(at(3)), results: [one], untilMs: undefined },
    { name: 'two intervals after partial data', rule: alert, current: null, results: [partial, one], untilMs: at(3) },
    {
      name: 'absent after those intervals',
      rule: alert,
      current: null,
      results: [partial, one, one],
      untilMs: undefined,
    },
  ])('the time until which alerts cannot end is $name', async ({ rule, current, results, untilMs }) => {
    const rig = start([rule], { warmUpAt: () => current, options: { queryOffsetMs: 7 } })
    await rig.evaluate(...results)
    expect(rig.group.status().warmUpUntilMs).toBe(untilMs)
  })

  it.each([
    ['its last slot has no samples', {}, true],
    ['its samples cannot be read', { selected: unavailable }, true],
    ['its next slot is at the end of the warm-up', { slotMs: at(-1) + catchUpMs }, true],
    ['its next slot is earlier', { slotMs: at(-1) + catchUpMs - 1 }, false],
    ['its last slot has samples', { selected: lastSamples(at(-0.5)) }, false],
    [
      'the downtime took a whole interval',
      { selected: lastSamples(at(-0.5)), current: warmUp(startMs + catchUpMs, at(-2)) },
      true,
    ],
    ['its last slot saw new scrapes', { slotMs: startMs }, false],
    ['its last slot was before the downtime', { current: warmUp(startMs + catchUpMs, at(-0.5)) }, false],
    ['scrapes are still to come', { current: warmUp(startMs + catchUpMs + 1) }, false],
    ['there is no warm-up', { current: null }, false],
    ['it records nothing', { rules: [alert] }, false],
  ])('decides once about an extra evaluation if %s', async (_, given, expected) => {
    const {
      rules = [alert, record],
      current = warmUp(startMs + catchUpMs),
      slotMs = at(-0.5),
      selected = lastSamples(),
    } = given
    const rig = start(rules, {
      warmUpAt: (timeMs) => (timeMs === startMs ? current : null),
      options: { queryOffsetMs: 7 },
    })
    Object.assign(rig, { selected, nowMs: startMs + 7 })
    expect([await rig.group.hasMissed(slotMs + 7), await rig.group.hasMissed(slotMs + 7)]).toEqual([expected, false])
  })
})

describe('takeovers and reloads', () => {
  it('waits for the records of other nodes', async () => {
    const current = Promise.withResolvers()
    const rig = start([alert], { store: { ...memoryRuleStore(), whenCurrent: () => current.promise } })
    const evaluation = rig.evaluate(one)
    await new Promise(setImmediate)
    expect(rig.sent).toEqual([])
    current.resolve()
    await evaluation
    expect(rig.sent).toEqual(['firing'])
  })

  it.each([
    { name: 'may catch up if it is quick', readMs: 29_999, result: one, canCatchUp: true },
    { name: 'may not catch up if it is slow', readMs: 30_000, result: one, canCatchUp: false },
    { name: 'may not catch up if it fails slowly', readMs: 30_000, result: broken, canCatchUp: false },
    { name: 'may catch up if it waited for storage', readMs: 30_000, result: unavailable, canCatchUp: true },
  ])('a group $name', async ({ readMs, result, canCatchUp }) => {
    const rig = Object.assign(start([record]), { readMs })
    await rig.evaluate(result)
    expect(rig.group.canCatchUp).toBe(canCatchUp)
  })

  it.each([
    { name: 'absent without samples', selected: lastSamples(), expected: null },
    { name: 'the one that all series have', selected: lastSamples(300, 100, 200), expected: 107 },
    { name: 'taken from the readable shards', selected: { ...unreadable, ...lastSamples(100) }, expected: 107 },
    { name: 'unknown if nothing can be read', selected: unreadable, expected: 'UNAVAILABLE' },
  ])('the last recorded slot is $name', async ({ selected, expected }) => {
    const rig = Object.assign(start([alert, record], { options: { queryOffsetMs: 7 } }), { selected })
    expect(await rig.group.lastSlot(at(-1)).catch(({ code }) => code)).toBe(expected)
    expect(rig.group.canCatchUp).toBe(expected === 'UNAVAILABLE')
    expect(rig.selectLast.mock.calls.map((call) => call.slice(1, 3))).toEqual([[at(-2) - 7, at(1)]])
  })

  it.each([
    { name: 'is stored after an extra evaluation', extraMs: at(1.5), stepMs: 0, lateMs: 10 * minute },
    { name: 'must be in order without one', extraMs: at(0.5), stepMs: 0, lateMs: 0 },
    { name: 'must be in order if only the clock was set back', extraMs: at(10.5), stepMs: -10 * minute, lateMs: 0 },
    { name: 'must be in order after a small step back too', extraMs: at(1) + 3000, stepMs: -8000, lateMs: 0 },
    { name: 'is stored after a reload too', extraMs: at(1.5), stepMs: 0, reloads: true, lateMs: 10 * minute },
  ])('the last missed slot $name', async ({ extraMs, stepMs, reloads = false, lateMs }) => {
    const rig = start([record], inHive)
    const append = vi.spyOn(rig.appender, 'append')
    rig.nowMs = extraMs
    await rig.group.evaluate(extraMs)
    if (reloads) rig.reload()
    Object.assign(rig, { nowMs: at(1.8) - stepMs, stepMs })
    await rig.group.evaluate(at(1))
    expect(append.mock.lastCall[0]).toMatchObject({ timeMs: at(1), lateMs })
  })

  it("ends the previous owner's series once, as soon as they can be read", async () => {
    const rig = start([record])
    await rig.evaluate(one)
    rig.group = rig.open()
    for (rig.selected of [unavailable, unreadable, lastSamples(at(1)), lastSamples(at(1))]) await rig.evaluate(none)
    expect([rig.appender.take(), rig.lines]).toEqual([[`${at(1)} r{a="1"} 1`, `${at(2)} r{a="1"} stale`], []])
  })

  it('ends the series of a removed rule once, as soon as that can be written', async () => {
    const rig = start([record], { options: { queryOffsetMs: 7 } })
    await rig.evaluate(one)
    rig.reload({ rules: [] })
    rig.appender.failure = broken
    await rig.evaluate(none)
    rig.appender.failure = null
    rig.reload({ rules: [] })
    await rig.evaluate(none, none)
    expect(rig.appender.take()).toEqual([`${at(1) - 7} r{a="1"} 1`, `${at(3) - 7} r{a="1"} stale`])
    expect(rig.lines).toMatchObject([{ err: 'broken' }])
  })

  it.each([
    ['removed', [], [`${at(2)} r{a="1"} stale`]],
    ['moved to another group', [record], []],
  ])('releases the series of a rule that was %s', async (_, rules, written) => {
    const rig = start([record])
    await rig.evaluate(one)
    rig.appender.take()
    rig.open({ name: 'other', rules })
    await rig.group.writeStaleForAll(at(2))
    expect([rig.appender.take(), rig.appender.open_.size]).toEqual([written, 0])
  })

  it.each([
    ['stop', false],
    ['cancel', true],
  ])('starts no rule after %s', async (method, isAborted) => {
    const rig = start([record, alert])
    rig.query.mockImplementation(async () => (rig.group[method](), one))
    await rig.evaluate(one)
    expect(rig.query.mock.calls.map((call) => call[2].aborted)).toEqual([isAborted])
    expect(await rig.metrics()).toMatchObject({ 'rule_group_last_evaluation_samples f;g': 0 })
  })
})
