import { expect, it } from 'vitest'
import { RuleManager } from '../../../../actors/rule-group/manager.ts'
import { Pauses } from '../../../../actors/runtime/pauses.ts'
import type { OutgoingAlert } from '../../../../src/alerting/notifier/alert.ts'
import { PromhiveError } from '../../../../src/core/base/errors.ts'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../../../src/core/base/metrics.ts'
import type { Labels } from '../../../../src/core/model/labels.ts'
import { labelsFromObject, labelsToObject } from '../../../../src/core/model/labels.ts'
import type { SimulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import { allFeatures } from '../../../../src/promql/parse/parse.ts'
import type {
  AlertingRuleOptions,
  RuleFlags,
  RuleGroup,
  RuleManagerOptions,
  RuleOptions,
} from '../../../../src/alerting/rules/options.ts'
import { defaultRuleFlags } from '../../../../src/alerting/rules/options.ts'
import type { LastSamples, QueryVector } from '../../../../src/alerting/rules/querying.ts'
import { groupPhaseMs } from '../../../../src/alerting/rules/slots.ts'
import { RecordingAppender, startedRuleStore, vectorOf } from '../../../support/rules.ts'
import { testRuntime } from '../../../support/runtime.ts'
import { slicingClock } from '../../../support/virtual-clock.ts'
import { MemoryDisk } from '../../../support/tsdb/memory-disk.ts'

// Groups under a virtual clock: slots, reloads, staleness, restore, sending.

const position = { line: 1, column: 1 }
const record = (name: string, expr: string, labels: string[] = []): RuleOptions => ({
  kind: 'record',
  name,
  expr,
  labels,
  position,
})
const alert = (name: string, expr: string, more: Partial<AlertingRuleOptions> = {}): RuleOptions => ({
  kind: 'alert',
  name,
  expr,
  forMs: 0,
  keepFiringForMs: 0,
  labels: [],
  annotations: [],
  position,
  ...more,
})
const group = (name: string, rules: RuleOptions[], more: Partial<RuleGroup> = {}): RuleGroup => ({
  name,
  file: '/rules.yml',
  intervalMs: null,
  queryOffsetMs: null,
  limit: 0,
  labels: [],
  rules,
  ...more,
})
const options = (...groups: RuleGroup[]): RuleManagerOptions => ({
  groups,
  intervalMs: 10_000,
  queryOffsetMs: 0,
  externalLabels: [],
})

const startMs = 1_700_000_000_000
const phaseMs = groupPhaseMs('/rules.yml', 'g', 10_000)
/** The first slot after the start, for a group called g. */
const firstMs = startMs - ((startMs - phaseMs) % 10_000) + 10_000

type Setup = {
  clock: SimulatedClock
  appender: RecordingAppender
  answers: Map<string, QueryVector | Error>
  asked: [expr: string, timeMs: number][]
  sent: OutgoingAlert[][]
  manager: RuleManager
  registry: MetricsRegistry
  /** How long queries take. */
  slow: { ms: number }
  last: LastSamples
  failures: string[]
}

function setUp(
  flags: Partial<RuleFlags> = {},
  logger = silentLogger,
  share?,
  disk = new MemoryDisk(),
  nowMs = startMs,
): Setup {
  const failures: string[] = []
  const clock = simulatedClock(nowMs)
  const store = startedRuleStore(clock, disk)
  const appender = new RecordingAppender()
  const answers = new Map<string, QueryVector | Error>()
  const asked: [string, number][] = []
  const sent: OutgoingAlert[][] = []
  const registry = new MetricsRegistry()
  const slow = { ms: 0 }
  const last: { labels: Labels[]; times: Float64Array; values: Float64Array } = {
    labels: [],
    times: new Float64Array(0),
    values: new Float64Array(0),
  }
  const manager = new RuleManager({
    runtime: testRuntime(clock, registry, failures),
    logger,
    async query(expr, timeMs, signal) {
      asked.push([expr, timeMs])
      if (slow.ms > 0) await clock.sleep(slow.ms)
      if (signal.aborted) throw new PromhiveError('QUERY_CANCELED', 'query was canceled')
      const answer = answers.get(expr) ?? vectorOf()
      if (answer instanceof Error) throw answer
      return answer
    },
    selectLast: () => Promise.resolve(last),
    appender,
    send: (alerts) => void sent.push([...alerts]),
    clock,
    metrics: registry,
    flags: { ...defaultRuleFlags, externalUrl: 'http://prom', ...flags },
    features: allFeatures,
    share,
    store,
    pauses: new Pauses({ disk, clock, dataDirectory: '/data', logger }),
  })
  return { clock, appender, answers, asked, sent, manager, registry, slow, last, failures, store }
}

async function metric(registry: MetricsRegistry, name: string): Promise<Record<string, number>> {
  const family = (await registry.gather()).find((each) => each.name === name)
  return Object.fromEntries((family?.samples ?? []).map(({ labels, value }) => [labels.join(), value]))
}

it('evaluates at the slots of the group, in order, and writes at the slot', async () => {
  const { clock, appender, answers, asked, manager, registry } = setUp()
  answers.set('up', vectorOf([{ __name__: 'up', job: 'a' }, 1]))
  await manager.apply(options(group('g', [record('r', 'up', ['x', 'y']), record('s', 'r')])))
  await clock.advance(30_000)
  expect(asked).toEqual([]) // not started
  manager.start()
  await clock.advance(30_000)
  const slots = [firstMs + 30_000, firstMs + 40_000, firstMs + 50_000]
  expect(asked).toEqual(
    slots.flatMap((slot) => [
      ['up', slot],
      ['r', slot],
    ]),
  )
  expect(appender.take()).toEqual(slots.map((slot) => `${slot} r{job="a", x="y"} 1`))
  expect(appender.opened).toBe(1)
  const [status] = manager.groups()
  expect(status).toMatchObject({ name: 'g', file: '/rules.yml', intervalMs: 10_000, lastEvaluationMs: slots[2] })
  expect(status!.rules).toMatchObject([
    { kind: 'recording', name: 'r', query: 'up', health: 'ok', lastError: '', lastEvaluationMs: slots[2] },
    { kind: 'recording', name: 's', health: 'ok' },
  ])
  const key = 'rule_group,/rules.yml;g'
  expect(await metric(registry, 'prometheus_rule_group_iterations_total')).toEqual({ [key]: 3 })
  expect(await metric(registry, 'prometheus_rule_evaluations_total')).toEqual({ [key]: 6 })
  expect(await metric(registry, 'prometheus_rule_group_rules')).toEqual({ [key]: 2 })
  expect(await metric(registry, 'prometheus_rule_group_interval_seconds')).toEqual({ [key]: 10 })
  expect(await metric(registry, 'prometheus_rule_group_last_evaluation_samples')).toEqual({ [key]: 1 })
  await manager.stop()
  await clock.advance(30_000)
  expect(asked).toHaveLength(6)
})

it('asks and writes before the slot by the query offset of the group or of all', async () => {
  const { clock, appender, answers, asked, manager } = setUp()
  answers.set('up', vectorOf([{}, 1]))
  manager.start()
  await manager.apply({ ...options(group('g', [record('r', 'up')])), queryOffsetMs: 3_000 })
  await clock.advance(10_000)
  expect(asked).toEqual([['up', firstMs - 3_000]])
  expect(appender.take()).toEqual([`${firstMs - 3_000} r 1`])
  await manager.apply({ ...options(group('g', [record('r', 'up')], { queryOffsetMs: 5_000 })), queryOffsetMs: 3_000 })
  await clock.advance(10_000)
  expect(asked[1]).toEqual(['up', firstMs + 5_000])
  await manager.stop()
})

it('marks series stale that vanish, and again when the rule or the group is gone', async () => {
  const { clock, appender, answers, manager } = setUp()
  manager.start()
  answers.set('up', vectorOf([{ i: '1' }, 1], [{ i: '2' }, 1]))
  const other = record('other', 'up')
  await manager.apply(options(group('g', [record('r', 'up'), other])))
  await clock.advance(10_000)
  expect(appender.take()).toHaveLength(4)
  answers.set('up', vectorOf([{ i: '2' }, 1]))
  await clock.advance(10_000)
  expect(appender.take()).toEqual([
    `${firstMs + 10_000} r{i="2"} 1`,
    `${firstMs + 10_000} r{i="1"} stale`,
    `${firstMs + 10_000} other{i="2"} 1`,
    `${firstMs + 10_000} other{i="1"} stale`,
  ])
  // the rule goes: its series end with the next evaluation
  await manager.apply(options(group('g', [other])))
  await clock.advance(10_000)
  expect(appender.take()).toEqual([`${firstMs + 20_000} other{i="2"} 1`, `${firstMs + 20_000} r{i="2"} stale`])
  // the group goes: after two intervals, at the time it went
  const goneMs = clock.nowMs()
  await manager.apply(options())
  await clock.advance(19_999)
  expect(appender.take()).toEqual([])
  await clock.advance(1)
  expect(appender.take()).toEqual([`${goneMs} other{i="2"} stale`])
  expect(appender.open_.size).toBe(0)
  await manager.stop()
})

it('leaves unchanged groups alone and hands alerts of changed ones over', async () => {
  const { clock, answers, manager, sent } = setUp()
  manager.start()
  answers.set('up == 0', vectorOf([{ job: 'a' }, 0]))
  const rule = alert('Down', 'up == 0', { forMs: 15_000 })
  await manager.apply(options(group('g', [rule])))
  await clock.advance(10_000)
  const activeAt = (): number | undefined => {
    const first = manager.groups()[0]!.rules.find((each) => each.kind === 'alerting')
    return first?.kind === 'alerting' ? first.alerts[0]?.activeAtMs : undefined
  }
  expect(activeAt()).toBe(firstMs)
  await manager.apply(options(group('g', [{ ...rule, position: { line: 9, column: 9 } }])))
  await clock.advance(10_000)
  expect(activeAt()).toBe(firstMs)
  await manager.apply(options(group('g', [record('new', 'x'), rule])))
  expect(activeAt()).toBe(firstMs)
  await clock.advance(10_000)
  expect(sent).toHaveLength(1)
  expect(sent[0]![0]).toMatchObject({
    startsAtMs: firstMs + 20_000,
    generatorUrl: 'http://prom/graph?g0.expr=up+%3D%3D+0&g0.tab=1',
  })
  await manager.stop()
})

it('a paused group keeps its alerts as they are, also over a restart', async () => {
  const disk = new MemoryDisk()
  const flags = { resendDelayMs: 20_000 }
  const { clock, appender, answers, asked, sent, manager } = setUp(flags, silentLogger, undefined, disk)
  answers.set('up == 0', vectorOf([{ job: 'a' }, 0]))
  await manager.apply(options(group('g', [alert('Down', 'up == 0'), record('r', 'up')])))
  manager.start()
  await clock.advance(40_000)
  const untilMs = clock.nowMs() + 100_000
  const order = { kind: 'group', of: 'g', one: '/elsewhere/rules.yml', untilMs, orderedMs: clock.nowMs() }
  expect(manager.pause(order)).toMatchObject([{ name: 'g', pausedUntilMs: untilMs }])
  for (const log of [asked, sent]) log.length = 0
  appender.take()
  answers.set('up == 0', vectorOf())
  await clock.advance(90_000)
  expect(asked).toEqual([])
  const ends = sent.flat().map(({ endsAtMs }) => endsAtMs)
  expect(ends).toHaveLength(3)
  // never more than the validity of an alert between two messages, and none of them says that the alert has ended
  expect(ends.every((endMs, i) => endMs > (i === 0 ? clock.nowMs() - 90_000 : ends[i - 1]))).toBe(true)
  expect(appender.take().filter((line) => line.includes('ALERTS{') && line.endsWith(' 1'))).toHaveLength(9)
  await manager.stop()

  // a restart: its alerts are in its record
  const again = setUp(flags, silentLogger, undefined, disk, clock.nowMs())
  await again.manager.apply(options(group('g', [alert('Down', 'up == 0')])))
  again.manager.pause({ ...order, untilMs: clock.nowMs() + 80_000, orderedMs: clock.nowMs() })
  again.manager.start()
  await again.clock.advance(70_000)
  expect(again.asked).toEqual([])
  expect(again.manager.groups()[0].rules[0].alerts).toMatchObject([{ state: 'firing' }])
  again.answers.set('up == 0', vectorOf())
  await again.clock.advance(40_000)
  expect(again.asked.length).toBeGreaterThan(1)
  expect(again.sent.at(-1)[0].endsAtMs).toBeLessThanOrEqual(again.clock.nowMs())
  await again.manager.stop()
})

it('takes the latest slot after an evaluation that was too slow, and counts the others', async () => {
  const { clock, asked, manager, registry, slow } = setUp()
  manager.start()
  slow.ms = 35_000
  await manager.apply(options(group('g', [record('r', 'up')])))
  await clock.advance(firstMs - startMs)
  slow.ms = 0
  await clock.advance(45_000)
  expect(asked.map(([, timeMs]) => timeMs - firstMs)).toEqual([0, 30_000, 40_000])
  expect(await metric(registry, 'prometheus_rule_group_iterations_missed_total')).toEqual({
    'rule_group,/rules.yml;g': 2,
  })
  expect(await metric(registry, 'prometheus_rule_group_iterations_total')).toEqual({ 'rule_group,/rules.yml;g': 5 })
  await manager.stop()
})

it.each([-10 * 3_600_000, -25_000, -8_000, 300, 60_000, 10 * 3_600_000])(
  'follows a clock that is set by %i ms',
  async (byMs) => {
    const { clock, asked, answers, sent, manager } = setUp()
    answers.set('down', vectorOf([{ job: 'a' }, 1]))
    manager.start()
    await manager.apply(options(group('g', [alert('Down', 'down', { forMs: 60_000 })])))
    await clock.advance(25_000)
    const before = asked.length
    clock.jumpWall(byMs)
    await clock.advance(100_000)
    const times = asked.slice(before).map(([, timeMs]) => timeMs)
    // no slot is missing, but for one where the clock stood still over it, and none lies in the future
    expect(times.length).toBeGreaterThanOrEqual(8)
    expect(times.at(-1)! - clock.nowMs()).toBeLessThanOrEqual(0)
    expect(times.at(-1)! - clock.nowMs()).toBeGreaterThan(-10_000)
    // it fires after a minute, not at once and not after hours
    expect(sent.length).toBeGreaterThan(0)
    const firedMs = sent[0]![0]!.startsAtMs
    // the 25 s in which the server has run before come again, and do not count
    expect(Math.abs(clock.nowMs() - 65_000 + (byMs === -25_000 ? 25_000 : 0) - firedMs)).toBeLessThanOrEqual(25_000)
    await manager.stop()
  },
)

it('shows failures of queries, limits and appends as the health of the rule', async () => {
  const { clock, appender, answers, manager, registry } = setUp()
  manager.start()
  answers.set('bad', new PromhiveError('PROMQL_EXECUTION', 'found duplicate series'))
  answers.set('two', vectorOf([{ a: '1' }, 1], [{ a: '2' }, 2]))
  answers.set('one', vectorOf([{}, 1]))
  await manager.apply(options(group('g', [record('r', 'bad'), record('s', 'two'), record('t', 'one')], { limit: 1 })))
  await clock.advance(10_000)
  const health = (): unknown => manager.groups()[0]!.rules.map((rule) => [rule.health, rule.lastError])
  expect(health()).toEqual([
    ['err', 'found duplicate series'],
    ['err', 'exceeded limit of 1 with 2 series'],
    ['ok', ''],
  ])
  expect(await metric(registry, 'prometheus_rule_evaluation_failures_total')).toEqual({ 'rule_group,/rules.yml;g': 2 })
  appender.refusal = 'duplicate sample for timestamp'
  await clock.advance(10_000)
  expect(health()).toContainEqual(['err', 'duplicate sample for timestamp'])
  appender.refusal = ''
  appender.failure = new PromhiveError('STORAGE_FULL', 'no space left')
  await clock.advance(10_000)
  expect(health()).toContainEqual(['err', 'no space left'])
  appender.failure = null
  await clock.advance(10_000)
  expect(health()).toContainEqual(['ok', ''])
  await manager.stop()
})

it('continues the alerts of Prometheus in the first evaluation', async () => {
  const { clock, appender, answers, manager, last } = setUp()
  answers.set('up == 0', vectorOf([{ job: 'a' }, 0]))
  const downAtMs = Math.floor((firstMs - 60_000) / 1000) * 1000
  Object.assign(last, {
    labels: [labelsFromObject({ __name__: 'ALERTS_FOR_STATE', alertname: 'Down', job: 'a' })],
    times: Float64Array.of(downAtMs),
    values: Float64Array.of(downAtMs / 1000 - 1800),
  })
  manager.start()
  await manager.apply(options(group('g', [alert('Down', 'up == 0', { forMs: 30 * 60_000 })])))
  const state = (): string => {
    const rule = manager.groups()[0]!.rules[0]!
    return rule.kind === 'alerting' ? rule.state : ''
  }
  expect(state()).toBe('unknown')
  await clock.advance(10_000)
  expect(state()).toBe('firing')
  expect(appender.take()).toEqual([
    `${firstMs} ALERTS{alertname="Down", alertstate="firing", job="a"} 1`,
    `${firstMs} ALERTS_FOR_STATE{alertname="Down", job="a"} ${downAtMs / 1000 - 1800}`,
  ])
  await manager.stop()
})

it('restores `for` state of a group that a reload changes before it was restored', async () => {
  const { clock, answers, manager, last } = setUp()
  answers.set('up == 0', vectorOf([{ job: 'a' }, 0]))
  const downAtMs = Math.floor((firstMs - 60_000) / 1000) * 1000
  Object.assign(last, {
    labels: [labelsFromObject({ __name__: 'ALERTS_FOR_STATE', alertname: 'Down', job: 'a' })],
    times: Float64Array.of(downAtMs),
    values: Float64Array.of(downAtMs / 1000 - 7200),
  })
  const down = alert('Down', 'up == 0', { forMs: 3_600_000 })
  manager.start()
  await manager.apply(options(group('g', [down])))
  await manager.apply(options(group('g', [down, record('r', 'up')])))
  await clock.advance(30_000)
  expect(manager.groups()[0]!.rules[0]).toMatchObject({ state: 'firing' })
  await manager.stop()
})

it('hands groups over to other nodes, and takes theirs over with the state of their alerts', async () => {
  let own = false
  let changed = () => {}
  const share = { isOwn: () => own, onChange: (handler) => ((changed = handler), () => {}) }
  const { clock, appender, answers, asked, manager, last } = setUp({}, silentLogger, share)
  answers.set('up == 0', vectorOf([{ job: 'a' }, 0]))
  const downAtMs = Math.floor((firstMs - 60_000) / 1000) * 1000
  Object.assign(last, {
    labels: [labelsFromObject({ __name__: 'ALERTS_FOR_STATE', alertname: 'Down', job: 'a' })],
    times: Float64Array.of(downAtMs),
    values: Float64Array.of(downAtMs / 1000 - 1800),
  })
  manager.start()
  await manager.apply(options(group('g', [alert('Down', 'up == 0', { forMs: 30 * 60_000 })])))
  await clock.advance(20_000)
  expect([asked.length, manager.groups().length]).toEqual([0, 0])
  own = true
  changed()
  await clock.advance(1)
  // the slot that passed while the other node may have been dead is made up for at its own time
  expect(asked.filter(([, timeMs]) => timeMs !== downAtMs).map(([, timeMs]) => clock.nowMs() - timeMs)).toEqual([
    expect.toSatisfy((agoMs) => agoMs > 0 && agoMs < 18_000),
  ])
  await clock.advance(40_000)
  expect(manager.groups()[0]!.rules[0]).toMatchObject({ state: 'firing' })
  expect(appender.take().length).toBeGreaterThan(0)
  own = false
  changed()
  await clock.advance(100_000)
  expect([appender.take(), manager.groups().length]).toEqual([[], 0])
  await manager.stop()
})

it('evaluates a group of a hive at the same times wherever a node keeps its files', async () => {
  const share = { isOwn: () => true, onChange: () => () => {} }
  const times = []
  for (const folder of ['/etc/a', '/srv/rules/b']) {
    const { clock, asked, manager } = setUp({}, silentLogger, share)
    await manager.apply(options(group('g', [record('r', 'x')], { file: `${folder}/rules.yml` })))
    manager.start()
    await clock.advance(30_000)
    await manager.stop()
    times.push(asked.map(([, timeMs]) => timeMs))
  }
  expect(times[0]!.length).toBeGreaterThan(1)
  expect(times[1]).toEqual(times[0])
})

it('goes on sending the end of alerts after a restart', async () => {
  const disk = new MemoryDisk()
  const groups = options(
    group('g', [alert('Down', 'up == 0', { annotations: ['summary', '{{ $labels.job }} is down'] })]),
  )
  const { clock, answers, manager } = setUp({}, silentLogger, undefined, disk)
  answers.set('up == 0', vectorOf([{ job: 'a' }, 0], [{ job: 'b' }, 0]))
  await manager.apply(groups)
  manager.start()
  await clock.advance(10_000)
  answers.set('up == 0', vectorOf([{ job: 'b' }, 0]))
  await clock.advance(10_000)
  const again = setUp({}, silentLogger, undefined, disk, clock.nowMs())
  await again.manager.apply(groups)
  again.manager.start()
  await again.clock.advance(10_000)
  expect(again.sent.flat()).toMatchObject([
    { annotations: ['summary', 'a is down'], endsAtMs: firstMs + 10_000 },
    { annotations: ['summary', 'b is down'], endsAtMs: firstMs + 20_000 },
  ])
})

it.each([
  ['group is renamed', (rule) => [group('new', [rule])]],
  ['file is renamed', (rule) => [group('g', [rule], { file: '/new.yml' })]],
  ['group is renamed and its expression edited', (rule) => [group('new', [{ ...rule, expr: 'b' }])]],
  ['group loses it to another one', (rule) => [group('g', [record('r', 'x')]), group('h', [rule])]],
  ['group gets a rule of its name before it', (rule) => [group('g', [{ ...rule, expr: 'x' }, rule])]],
  [
    'group gets a namesake',
    (rule) => [group('g', [{ ...rule, expr: 'x' }], { file: '/stage/rules.yml' }), group('g', [rule])],
  ],
])('a rule keeps its alert and its series when its %s', async (_, changed) => {
  const { clock, appender, answers, manager, sent } = setUp()
  for (const expr of 'ab') answers.set(expr, vectorOf([{ job: 'a' }, 0]))
  const rule = alert('Down', 'a', { forMs: 600_000 })
  await manager.apply(options(group('g', [rule])))
  manager.start()
  await clock.advance(630_000)
  appender.take()
  await manager.apply(options(...changed(rule)))
  await clock.advance(300_000)
  expect(appender.take().filter((line) => /stale|pending/.test(line))).toEqual([])
  expect(new Set(sent.flat().map(({ startsAtMs }) => startsAtMs))).toEqual(new Set([firstMs + 600_000]))
  expect(sent.flat().filter(({ origin, endsAtMs }) => endsAtMs < origin.seenAtMs + 60_000)).toEqual([])
  expect([sent.at(-1)[0].endsAtMs > clock.nowMs(), appender.open_.size]).toEqual([true, 2])
})

it('does not trust a record if another program has evaluated the rule since', async () => {
  const disk = new MemoryDisk()
  const groups = options(group('g', [alert('Down', 'a', { forMs: 600_000 })]))
  const first = setUp({}, silentLogger, undefined, disk)
  await first.manager.apply(groups)
  first.manager.start()
  await first.clock.advance(30_000)
  const { clock, answers, last, manager } = setUp({}, silentLogger, undefined, disk, startMs + 1_800_000)
  answers.set('a', vectorOf([{ job: 'a' }, 0]))
  const labels = [labelsFromObject({ __name__: 'ALERTS_FOR_STATE', alertname: 'Down', job: 'a' })]
  Object.assign(last, {
    labels,
    times: Float64Array.of(startMs + 1_790_000),
    values: Float64Array.of(startMs / 1000 + 100),
  })
  await manager.apply(groups)
  manager.start()
  await clock.advance(10_000)
  expect(manager.groups()[0].rules[0].state).toBe('firing')
})

it('writes a large record less often, and limits those of removed rules', async () => {
  const { clock, answers, manager, store } = setUp()
  const resultOf = (count) => vectorOf(...Array.from({ length: count }, (_, i) => [{ job: `${i}`.padEnd(2_000) }, 0]))
  const versions = new Set()
  manager.start()
  await manager.apply(options(group('g', [alert('Down', 'a')])))
  for (let slot = 0; slot < 12; slot++) {
    answers.set('a', resultOf(1_000 + slot))
    await clock.advance(10_000)
    versions.add(store.records.published()[0].version)
  }
  expect(versions.size).toBe(2)
  for (let edit = 0; edit < 6; edit++) {
    await manager.apply(options(group('g', [alert(`Down${edit}`, 'a')])))
    await clock.advance(10_000)
  }
  expect(store.records.published()).toHaveLength(4)
})

it('a rule that returns long after it was removed begins again', async () => {
  const { clock, answers, manager } = setUp()
  answers.set('a', vectorOf([{ job: 'a' }, 0]))
  const groups = options(group('g', [alert('Down', 'a', { forMs: 60_000 })]))
  manager.start()
  for (const next of [groups, options()]) {
    await manager.apply(next)
    await clock.advance(300_000)
  }
  await manager.apply(groups)
  await clock.advance(10_000)
  expect(manager.groups()[0].rules[0].state).toBe('pending')
})

it('sends an alert only when its record is on the disk', async () => {
  const disk = new MemoryDisk()
  const { clock, answers, manager, sent } = setUp({}, silentLogger, undefined, disk)
  answers.set('a', vectorOf([{ job: 'the-job' }, 0]))
  const stored = []
  sent.push = () => stored.push(Buffer.from(disk.read('/data/rule-state/records')).includes('the-job'))
  await manager.apply(options(group('g', [alert('Down', 'a')])))
  manager.start()
  await clock.advance(10_000)
  expect(stored).toEqual([true])
})

it('sends alerts with external time, and resolved ones with the time they ended', async () => {
  const { clock, answers, manager, sent } = setUp({ resendDelayMs: 15_000 })
  manager.start()
  answers.set('x', vectorOf([{ job: 'a' }, 1]))
  await manager.apply(options(group('g', [alert('X', 'x', { annotations: ['summary', '{{ $labels.job }}'] })])))
  await clock.advance(30_000)
  expect(sent.flat()).toMatchObject([
    { startsAtMs: firstMs, endsAtMs: firstMs + 60_000, annotations: ['summary', 'a'] },
    { startsAtMs: firstMs, endsAtMs: firstMs + 80_000 },
  ])
  expect(labelsToObject(sent[0]![0]!.labels)).toEqual({ alertname: 'X', job: 'a' })
  sent.length = 0
  answers.delete('x')
  await clock.advance(10_000)
  expect(sent.flat()).toMatchObject([{ startsAtMs: firstMs, endsAtMs: firstMs + 30_000 }])
  await manager.stop()
})

it('runs independent rules side by side up to the limit, dependent ones after', async () => {
  const { clock, asked, manager, slow } = setUp({ concurrentEvals: true, maxConcurrentEvals: 2 })
  manager.start()
  slow.ms = 1_000
  const rules = [record('a', 'x'), record('b', 'y'), record('c', 'z'), record('d', 'a + b')]
  await manager.apply(options(group('g', rules)))
  await clock.advance(firstMs - startMs)
  // two beside each other, the third takes the group's own place
  expect(asked.map(([expr]) => expr)).toEqual(['x', 'y', 'z'])
  await clock.advance(1_000)
  expect(asked.map(([expr]) => expr)).toEqual(['x', 'y', 'z', 'a + b'])
  await clock.advance(5_000)
  await manager.stop()
})

it('stops in the middle of an evaluation without starting another rule', async () => {
  const { clock, asked, manager, slow } = setUp()
  manager.start()
  slow.ms = 5_000
  await manager.apply(options(group('g', [record('a', 'x'), record('b', 'y')])))
  await clock.advance(firstMs - startMs + 1_000)
  const stopped = manager.stop()
  await clock.advance(10_000)
  await stopped
  expect(asked.map(([expr]) => expr)).toEqual(['x'])
})

it('answers a request for an evaluation if a reload replaces the group while the request waits', async () => {
  const { clock, manager, slow } = setUp()
  slow.ms = 2_000
  manager.start()
  await manager.apply(options(group('g', [record('r', 'up')])))
  await clock.advance(firstMs - startMs + 1_000)
  let isAnswered = false
  void manager.evaluateNow({ file: '', name: 'g' }).then(() => (isAnswered = true))
  void manager.apply(options(group('g', [record('s', 'up')])))
  await clock.advance(30_000)
  expect(isAnswered).toBe(true)
})

it('refuses a configuration whose expressions do not parse, and keeps the old one', async () => {
  const { manager } = setUp()
  await manager.apply(options(group('g', [record('a', 'x')])))
  await expect(manager.apply(options(group('h', [record('a', 'x +')])))).rejects.toThrow('cannot parse rule expression')
  expect(manager.groups().map(({ name }) => name)).toEqual(['g'])
  await manager.stop()
})

it.each([
  ['prometheusRule', 'prometheusRule/shop/alerts', ['shop']],
  ['/rules', '/rules/shop/alerts', ['shop']],
  ['/rules', '/of/another/node/shop/alerts', ['shop']],
  ['prometheusRule', 'prometheusRule/gone/alerts', []],
  ['prometheusRule', 'alerts', ['bank', 'shop']],
])('of groups with equal names below %s, an order for %s pauses %j', async (directory, one, teams) => {
  const { manager } = setUp()
  const fileOf = (team) => `${directory}/${team}/alerts`
  await manager.apply(
    options(...['bank', 'shop'].map((team) => group('g', [record('r', 'up')], { file: fileOf(team) }))),
  )
  const paused = () => manager.groups().flatMap(({ file, pausedUntilMs }) => (pausedUntilMs ? file : []))
  expect(manager.pause({ kind: 'group', of: 'g', one, untilMs: startMs + 1_000, orderedMs: startMs })).toHaveLength(
    teams.length,
  )
  expect(paused()).toEqual(teams.map(fileOf))
  manager.pause({ kind: 'group', of: 'g', one: fileOf('shop'), untilMs: 0, orderedMs: startMs + 1 })
  expect(paused()).toEqual(teams.filter((team) => team !== 'shop').map(fileOf))
})

it('a group gets no alerts from its namesake in another namespace', async () => {
  const disk = new MemoryDisk()
  const node = (nowMs) => setUp({}, silentLogger, undefined, disk, nowMs)
  const groups = ['bank', 'shop'].map((team) =>
    group('g', [alert('Down', team)], { file: `prometheusRule/${team}/alerts` }),
  )
  const first = node(startMs)
  first.answers.set('shop', vectorOf([{ job: 'shop' }, 1]))
  await first.manager.apply(options(...groups))
  first.manager.start()
  await first.clock.advance(180_000)
  const second = node(first.clock.nowMs())
  await second.manager.apply(options(...groups))
  second.manager.start()
  expect(second.manager.groups().map(({ rules }) => rules[0].alerts.length)).toEqual([0, 1])
})

it('opens the rules of a large group in slices, and leaves off at a shutdown', async () => {
  const { clock, manager } = setUp()
  await manager.apply(options(group('g', [record('r', 'up')])))
  const slicing = slicingClock()
  Object.assign(clock, { monotonicMs: slicing.monotonicMs, sleep: slicing.sleep })
  const large = (expr: string) =>
    options(
      group(
        'g',
        Array.from({ length: 600 }, (_, i) => record(`r${i}`, expr)),
      ),
    )
  await manager.apply(large('up'))
  // A slice has six steps, and a rule takes one for its address and one for its expression
  expect(slicing.pauses).toBeGreaterThanOrEqual(200)
  const applied = manager.apply(large('down'))
  await slicing.sleep()
  await Promise.all([applied, manager.stop()])
  expect(manager.groups()[0]!.rules[599]!.query).toBe('up')
})
