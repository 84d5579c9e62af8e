// A rule group moves to another node while no sample can be read: its alerts go on, because all nodes were told of them.
import { expect, it } from 'vitest'
import { FiringAlerts } from '../../../actors/rule-group/firing-alerts.ts'
import { embeddedBus } from '../../../cluster/embedded/bus.ts'
import { PromhiveError } from '../../../src/base/errors.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { MetricsRegistry } from '../../../src/base/metrics.ts'
import { simulatedClock } from '../../../src/ports/simulated/clock.ts'
import { allFeatures } from '../../../src/promql/parse/parse.ts'
import { EvaluationPlaces } from '../../../src/rules/group-queries.ts'
import { GroupState } from '../../../src/rules/group.ts'
import { ruleSettings } from '../../../src/rules/environment.ts'
import { defaultRuleFlags } from '../../../src/rules/options.ts'
import { RuleMetrics } from '../../../src/rules/rule-metrics.ts'
import { RecordingAppender, vectorOf } from '../../support/rules.ts'

const minute = 60_000
const rule = { kind: 'alert', name: 'Down', expr: 'up == 0', forMs: 10 * minute, keepFiringForMs: 0, labels: [], annotations: [] }
const options = { name: 'g', file: 'rules.yml', intervalMs: minute, queryOffsetMs: null, limit: 0, labels: [], rules: [rule] }
const down = () => vectorOf([{ job: 'db' }, 0])
const nothing = { labels: [], times: new Float64Array(0), values: new Float64Array(0) }

/** Two nodes. On the first one, an alert has begun to fire. */
async function hive() {
  const clock = simulatedClock(1.7e12)
  const bus = embeddedBus(clock)
  const world = { answer: down, sent: [] }
  const node = () => {
    const firing = new FiringAlerts(bus, clock)
    const group = new GroupState(options, minute, true, {
      query: async () => world.answer(),
      selectLast: async () => ({ ...nothing, lacks: ['partial response'] }),
      appender: new RecordingAppender(),
      notify: (_, alerts) => world.sent.push(...alerts),
      onAlertsSent: (_, name, alerts) => firing.publish(name, alerts),
      nowMs: () => clock.nowMs(),
      monotonicMs: () => clock.monotonicMs(),
      logger: silentLogger,
      metrics: new RuleMetrics(new MetricsRegistry()),
      flags: defaultRuleFlags,
      features: allFeatures,
      settings: ruleSettings([], 0),
      isMoving: () => false,
      places: new EvaluationPlaces(0),
    })
    /** @returns the alerts that were sent meanwhile. */
    const run = async (minutes, step = () => group.evaluate(clock.nowMs())) => {
      world.sent = []
      for (let i = 0; i < minutes; i++) {
        await step()
        await clock.advance(minute)
      }
      return world.sent
    }
    return { firing, group, run, takeOver: () => group.inherit((name) => firing.of(name)) }
  }
  const [first, second] = [node(), node()]
  const [fired] = await first.run(11)
  expect(fired.state).toBe('firing')
  return { clock, world, first, second, fired }
}

it.each([
  ['cannot be read', () => ({ ...vectorOf(), lacks: ['partial response'] })],
  ['are new', () => ({ ...down(), lacks: ['partial response'] })],
  ['are whole', down],
])('goes on firing at once where its samples %s', async (_, answer) => {
  const { world, second, fired } = await hive()
  world.answer = answer
  second.takeOver()
  expect(await second.run(1)).toMatchObject([{ state: 'firing', labels: fired.labels, firedAtMs: fired.firedAtMs }])
})

it('continues no alert that has ended or expired', async () => {
  const ended = await hive()
  ended.world.answer = vectorOf
  await ended.first.run(1)
  expect(ended.second.firing.of('0;Down')).toEqual([])
  const { clock, second } = await hive()
  expect(second.firing.of('0;Down')).toHaveLength(1)
  await clock.advance(4 * minute)
  expect(second.firing.of('0;Down')).toEqual([])
})

it('sends an alert again while its group is late, but not while its rule is broken', async () => {
  const { clock, world, first } = await hive()
  const sent = await first.run(20, () => first.group.sendExpiring())
  expect(sent.at(-1).validUntilMs).toBeGreaterThan(clock.nowMs())
  expect(sent.length).toBeLessThan(8)
  world.answer = () => Promise.reject(new PromhiveError('PROMQL_EXECUTION', 'many-to-many matching not allowed'))
  await first.run(1)
  expect(await first.run(5, () => first.group.sendExpiring())).toEqual([])
})

it('lets an alert fire that it has found as a pending one, when it learns late that it was sent', async () => {
  const { second, fired } = await hive()
  expect(await second.run(1)).toEqual([])
  second.takeOver()
  expect(await second.run(1)).toMatchObject([{ state: 'firing', firedAtMs: fired.firedAtMs }])
})

it('divides many alerts into messages that NATS accepts', () => {
  const clock = simulatedClock(1.7e12)
  const messages = []
  const firing = new FiringAlerts({ subscribe: () => () => {}, publish: (_, { body }) => messages.push(body) }, clock)
  const annotations = ['summary', '€'.repeat(2_000)]
  firing.publish(
    'r',
    Array.from({ length: 1_000 }, (_, i) => ({ state: 'firing', labels: ['i', `${i}`], annotations, validUntilMs: 2e12 })),
  )
  expect(messages.flatMap((news) => news.firing)).toHaveLength(1_000)
  expect(Math.max(...messages.map((news) => Buffer.byteLength(JSON.stringify(news))))).toBeLessThan(1 << 19)
})
