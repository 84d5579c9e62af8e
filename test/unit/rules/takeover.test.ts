// A rule group moves from node to node. All nodes read and write one storage.
import { expect, it } from 'vitest'
import { silentLogger } from '../../../src/base/logger.ts'
import { MetricsRegistry } from '../../../src/base/metrics.ts'
import { labelsFromObject, labelsToObject, printSeries } from '../../../src/model/labels.ts'
import { staleNaN } from '../../../src/model/staleness.ts'
import { allFeatures } from '../../../src/promql/parse/parse.ts'
import { EvaluationPlaces } from '../../../src/rules/group-queries.ts'
import { GroupState } from '../../../src/rules/group.ts'
import { ruleSettings } from '../../../src/rules/environment.ts'
import { defaultRuleFlags } from '../../../src/rules/options.ts'
import { RuleMetrics } from '../../../src/rules/rule-metrics.ts'
import { RecordingAppender, vectorOf } from '../../support/rules.ts'

const intervalMs = 10_000
const alert = (expr, forMs = 0) => ({ kind: 'alert', name: 'Down', expr, forMs, keepFiringForMs: 0, labels: [], annotations: [] })

/** @param holds whether an expression has a result in a slot. Slots are counted from 0. */
function hive(rules, holds, resumption) {
  const stored = []
  const store = (labels, timeMs, value) => stored.push({ labels, timeMs, value })
  const lastSamples = (endMs) => {
    const samples = stored.filter(({ timeMs }) => timeMs <= endMs).sort((a, b) => a.timeMs - b.timeMs)
    return [...new Map(samples.map((one) => [printSeries(one.labels), one])).values()]
  }
  const appender = new RecordingAppender()
  const append = appender.append.bind(appender)
  appender.append = (batch) => {
    batch.handles.forEach((handle, i) => store(appender.open_.get(handle), batch.timeMs, batch.values[i]))
    return append(batch)
  }
  const away = { samples: false, alerts: false }
  const lacksIf = (isAway) => (isAway ? { lacks: ['partial response'] } : {})
  const move = { isUnderWay: false, startedMs: -Infinity, atMs: 0, inherited: [] }
  let slot = 0
  let sent = []
  const environment = {
    query: async (expr, timeMs) => ({
      ...(!away.samples && holds(timeMs / intervalMs, expr) ? vectorOf([{ job: expr }, 0]) : vectorOf()),
      ...lacksIf(away.samples),
    }),
    async selectLast(matchers, startMs, endMs) {
      const matches = ({ labels }) => matchers.every(({ name, value }) => labelsToObject(labels)[name] === value)
      const found = away.alerts ? [] : lastSamples(endMs).filter((one) => matches(one) && one.timeMs >= startMs)
      const column = (name) => Float64Array.from(found, (one) => (Number.isNaN(one[name]) ? staleNaN : one[name]))
      return { labels: found.map(({ labels }) => labels), times: column('timeMs'), values: column('value'), ...lacksIf(away.alerts) }
    },
    appender,
    notify: (_, alerts) => sent.push(...alerts.map(({ state }) => state)),
    startedMs: () => move.startedMs,
    nowMs: () => Math.max(move.atMs, slot * intervalMs),
    monotonicMs: () => environment.nowMs(),
    logger: silentLogger,
    metrics: new RuleMetrics(new MetricsRegistry()),
    flags: defaultRuleFlags,
    features: allFeatures,
    settings: ruleSettings([], 0),
    resumption,
    isMoving: () => move.isUnderWay,
    places: new EvaluationPlaces(0),
  }
  const options = { name: 'g', file: 'rules.yml', intervalMs, queryOffsetMs: null, limit: 0, labels: [], rules }
  let group
  /** The node that has the group evaluates more slots. @returns the states of the alerts that it sent. */
  async function goOn(slots) {
    sent = []
    for (let i = 0; i < slots; i++, slot++) {
      await group.evaluate(slot * intervalMs)
      if (group.shouldRestore && i >= 1) await group.restore()
    }
    return sent
  }
  /** @param back how many slots of the previous node this one evaluates again. */
  function takeOver(slots, back = 0) {
    slot -= back
    group = new GroupState(options, intervalMs, true, environment)
    group.inherit(() => move.inherited)
    return goOn(slots)
  }
  const markers = () => appender.take().filter((line) => line.endsWith(' stale')).sort() // prettier-ignore
  return { takeOver, goOn, markers, away, move, store, appender }
}

it('an alert that ended during a move does not fire again on a later node that lacks samples', async () => {
  const { takeOver, away } = hive([alert('a')], (slot) => slot < 4)
  expect(await takeOver(4)).toEqual(['firing'])
  expect(await takeOver(4)).toEqual(['inactive'])
  away.samples = true
  expect(await takeOver(4)).toEqual([])
  // a node that can read everything still repeats the end
  away.samples = false
  expect(await takeOver(4)).toEqual(['inactive'])
})

it('series that ended during a move get their markers in the slot after their last sample', async () => {
  const recorded = (expr) => ({ kind: 'record', name: 'r', expr, labels: [] })
  const rules = [alert('a'), alert('b', 3_600_000), alert('stays'), recorded('a'), recorded('stays')]
  const { takeOver, markers, store } = hive(rules, (slot, expr) => slot < 4 || expr === 'stays')
  await takeOver(4)
  // written by another group, or received from another server
  store(labelsFromObject({ __name__: 'r', job: 'other' }), 31_234, 1)
  await takeOver(6)
  expect(markers()).toEqual([
    '40000 ALERTS_FOR_STATE{alertname="Down", job="a"} stale',
    '40000 ALERTS_FOR_STATE{alertname="Down", job="b"} stale',
    '40000 ALERTS{alertname="Down", alertstate="firing", job="a"} stale',
    '40000 ALERTS{alertname="Down", alertstate="pending", job="b"} stale',
    '40000 r{job="a"} stale',
  ])
})

it('so do series that only the previous node has seen, because a scrape came late', async () => {
  let isLate = true
  const { takeOver, markers } = hive([alert('a')], () => isLate)
  await takeOver(8)
  isLate = false
  await takeOver(8, 6)
  expect(markers().map((line) => line.split('{')[0])).toEqual(['80000 ALERTS_FOR_STATE', '80000 ALERTS'])
})

it('and series that it writes while both nodes have the group', async () => {
  const { takeOver, goOn, markers, move, store } = hive([alert('a')], () => false)
  move.isUnderWay = true
  await takeOver(4)
  store(labelsFromObject({ __name__: 'ALERTS', alertname: 'Down', alertstate: 'firing', job: 'a' }), 30_000, 1)
  move.isUnderWay = false
  await goOn(1)
  expect(markers()).toEqual(['40000 ALERTS{alertname="Down", alertstate="firing", job="a"} stale'])
})

it('no series ends while samples cannot be read', async () => {
  const { takeOver, goOn, markers, away } = hive([alert('a', 3_600_000)], (slot) => slot < 4)
  await takeOver(4)
  away.samples = true
  await takeOver(6)
  expect(markers()).toEqual([])
  away.samples = false
  await goOn(4)
  expect(markers()).toHaveLength(2)
})

it('the end of an alert is sent as soon as the series of alerts can be read', async () => {
  const { takeOver, goOn, markers, away } = hive([alert('a')], (slot) => slot < 4)
  await takeOver(4)
  away.alerts = true
  expect([await takeOver(6), markers()]).toEqual([[], []])
  away.alerts = false
  expect(await goOn(2)).toEqual(['inactive'])
  expect(markers()).toHaveLength(2)
})

it('with an embedded Alertmanager, a rule does not send the alert of a rule with the same name in another group', async () => {
  const { takeOver, store } = hive([alert('a')], () => false, { firing: () => [], lacksAlerts: false, ruleKey: (_, rule) => rule })
  store(labelsFromObject({ __name__: 'ALERTS', alertname: 'Down', alertstate: 'firing', job: 'other' }), 11_234, 1)
  expect(await takeOver(4)).toEqual([])
})

it.each([
  ['at once after a move', 0, ['40000 r{job="a"} stale']],
  ['not before the restore after a downtime', 3, []],
])('for later rules, recorded series end %s', async (_, skipped, wanted) => {
  let seen
  const { takeOver, markers } = hive([{ kind: 'record', name: 'r', expr: 'a', labels: [] }, alert('r')], (slot, expr) => {
    if (expr === 'r') seen = markers()
    return expr === 'a' && slot < 4
  })
  await takeOver(4)
  await takeOver(1, -skipped)
  expect(seen).toEqual(wanted)
})

it.each([
  ['goes on after a move', 0, -1, 30],
  ['goes on after two quick moves', 3, -1, 30],
  ['begins again after a downtime', 4, -1, 54],
  ['begins again if the alert ended during the move', 0, 20, 51],
])('the `for` of a pending alert %s', async (_, skipped, healthySlot, firingSlot) => {
  const { takeOver, goOn } = hive([alert('a', 30 * intervalMs)], (slot) => slot !== healthySlot)
  await takeOver(20)
  expect(await takeOver(firingSlot - 20 - skipped, -skipped)).toEqual([])
  expect(await goOn(1)).toEqual(['firing'])
})

it('a repeated slot does not store a resumed alert as firing before it fired', async () => {
  const resumed = { labels: ['alertname', 'Down', 'job', 'a'], annotations: [], activeAtMs: 30_000, firedAtMs: 30_000, seenAtMs: 30_000 }
  const resumption = { firing: () => [resumed], ruleKey: (_, rule) => rule, startedMs: () => 0, longestScrapeIntervalMs: () => 0 }
  const { takeOver, appender } = hive([alert('a')], (slot) => slot >= 3, resumption)
  await takeOver(4)
  expect(appender.take().map((line) => line.split('{')[0])).toEqual(['30000 ALERTS', '30000 ALERTS_FOR_STATE'])
})

it('a pending alert fires in the first slot after a move, and its series ends before later rules read it', async () => {
  let seen
  const { takeOver, markers } = hive([alert('a', 4 * intervalMs), { ...alert('ALERTS'), name: 'Over' }], (_, expr) => {
    if (expr === 'ALERTS') seen = markers()
    return expr === 'a'
  })
  expect([await takeOver(4), await takeOver(1)]).toEqual([[], ['firing']])
  expect(seen).toEqual(['40000 ALERTS{alertname="Down", alertstate="pending", job="a"} stale'])
})

it.each([
  ['resolves and waits again after a move', -Infinity, ['inactive']],
  ['goes on after a start, when its samples may be missing', 65_000, ['firing', 'firing']],
])('a firing alert that only the first result lacks %s', async (_, startedMs, wanted) => {
  const { takeOver, move } = hive([alert('a', 5 * intervalMs)], (slot) => slot !== 7)
  await takeOver(7)
  const firing = { labels: ['alertname', 'Down', 'job', 'a'], annotations: [], activeAtMs: 0, firedAtMs: 50_000, validUntilMs: 290_000 }
  Object.assign(move, { startedMs, inherited: [firing] })
  expect(await takeOver(4)).toEqual(wanted)
})

it.each([0, intervalMs])('repeated slots do not page for an alert that has ended since (for: %d ms)', async (forMs) => {
  const { takeOver, move } = hive([alert('a', forMs)], (slot) => slot < 6)
  await takeOver(7)
  move.atMs = 65_000
  expect(await takeOver(5, 3)).toEqual(['inactive'])
})

it('nor for one that has ended and is pending again', async () => {
  const { takeOver, move } = hive([alert('a', 5 * intervalMs)], (slot) => slot !== 7)
  await takeOver(9)
  move.atMs = 85_000
  expect(await takeOver(5, 3)).not.toContain('firing')
})

it('after a start, a pending alert does not fire on samples from before the downtime', async () => {
  const { takeOver, move } = hive([alert('a', 6 * intervalMs)], (slot) => slot < 8)
  await takeOver(4)
  move.startedMs = 65_000
  expect(await takeOver(4, -3)).toEqual([])
})

const fired = { labels: ['alertname', 'Down', 'job', 'a'], annotations: [], activeAtMs: 0, firedAtMs: 20_000, validUntilMs: 260_000 }

it.each([
  ['a move', { inherited: [fired] }, []],
  ['a start', { inherited: [fired], startedMs: 45_000 }, []],
  ['a move to a node that has not heard of it', {}, []],
  ['a move with another rule of its name', { inherited: [fired] }, [alert('b')]],
])('keep_firing_for keeps a flapping alert firing after %s', async (_, how, others) => {
  const rule = { ...alert('a', 2 * intervalMs), keepFiringForMs: 4 * intervalMs }
  const { takeOver, goOn, move } = hive([rule, ...others], (slot, expr) => expr === 'a' && (slot < 4 || slot % 2 === 0))
  await takeOver(5)
  Object.assign(move, how)
  expect(await takeOver(7)).not.toContain('inactive')
  expect(await goOn(7)).toEqual(['firing'])
})

it('a resumed alert still waits for its samples if its group moves again after the start', async () => {
  let firing = []
  const resumption = { firing: () => firing, ruleKey: (_, rule) => rule, startedMs: () => 35_000, longestScrapeIntervalMs: () => 0 }
  const { takeOver, move } = hive([alert('a', 2 * intervalMs)], (slot) => slot < 4 || slot > 9, resumption)
  await takeOver(4)
  firing = [{ ...fired, seenAtMs: 30_000 }]
  Object.assign(move, { startedMs: 35_000, inherited: [fired] })
  expect([await takeOver(4), await takeOver(4)]).toEqual([['firing'], ['firing']])
})

it.each([
  ['goes on if the slots of a downtime are evaluated late', 0, ['firing']],
  ['begins again if four of them are missed', 4, []],
])('the wait of a pending alert %s', async (_, missed, wanted) => {
  const { takeOver, goOn, move } = hive([alert('a', 12 * intervalMs)], () => true)
  await takeOver(4)
  move.startedMs = move.atMs = 85_000
  expect(await takeOver(8 - missed, -missed)).toEqual([])
  expect(await goOn(1)).toEqual(wanted)
})
