// A rule group moves from node to node. All nodes read and write one storage.
import { describe, expect, it } from 'vitest'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../../../src/core/base/metrics.ts'
import { labelsFromObject, labelsToObject, printSeries } from '../../../../src/core/model/labels.ts'
import { staleNaN } from '../../../../src/core/model/staleness.ts'
import { allFeatures } from '../../../../src/promql/parse/parse.ts'
import { EvaluationPlaces } from '../../../../src/alerting/rules/group-queries.ts'
import { GroupState } from '../../../../src/alerting/rules/group.ts'
import { ruleSettings } from '../../../../src/alerting/rules/environment.ts'
import { defaultRuleFlags } from '../../../../src/alerting/rules/options.ts'
import { RuleMetrics } from '../../../../src/alerting/rules/rule-metrics.ts'
import { addressesOf, RuleRecords } from '../../../../src/alerting/rules/records.ts'
import { PromhiveError } from '../../../../src/core/base/errors.ts'
import { memoryRuleStore, RecordingAppender, vectorOf } from '../../../support/rules.ts'

const intervalMs = 10_000
const alert = (expr, forMs = 0) => ({
  kind: 'alert',
  name: 'Down',
  expr,
  forMs,
  keepFiringForMs: 0,
  labels: [],
  annotations: [],
})

/** @param holds whether an expression has a result in a slot. Slots are counted from 0. */
function hive(rules, holds, ownAlertmanager) {
  const stored = []
  const ended: string[] = []
  const store = (labels, timeMs, value) => stored.push({ labels, timeMs, value })
  const lastSamples = (endMs) => {
    const samples = stored.filter(({ timeMs }) => timeMs <= endMs).sort((a, b) => a.timeMs - b.timeMs)
    return [...new Map(samples.map((one) => [printSeries(one.labels), one])).values()]
  }
  const appender = new RecordingAppender()
  const append = appender.append.bind(appender)
  appender.append = (batch) => {
    batch.handles.forEach((handle, i) => {
      const labels = appender.open_.get(handle)
      // As in the storage, the first sample of a time stays
      if (stored.some((one) => one.timeMs >= batch.timeMs && printSeries(one.labels) === printSeries(labels))) return
      store(labels, batch.timeMs, batch.values[i])
      if (Number.isNaN(batch.values[i])) ended.push(`${batch.timeMs} ${printSeries(labels)} stale`)
    })
    return append(batch)
  }
  const away = { samples: false, alerts: false }
  const lacksIf = (isAway) => (isAway ? { lacks: ['partial response'] } : {})
  const move = { atMs: 0, down: [0, 0] }
  const records = new RuleRecords({ publish: () => {}, isShared: true })
  const downMs = (fromMs, toMs) => Math.max(0, Math.min(toMs, move.down[1]) - Math.max(fromMs, move.down[0]))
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
      return {
        labels: found.map(({ labels }) => labels),
        times: column('timeMs'),
        values: column('value'),
        ...lacksIf(away.alerts),
      }
    },
    appender,
    notify: (_, alerts) => sent.push(...alerts.map(({ state, hasExpired }) => (hasExpired ? 'expired' : state))),
    store: { ...memoryRuleStore(records), resumedMs: Infinity, uptime: { downMs, repeated: [] } },
    nowMs: () => Math.max(move.atMs, slot * intervalMs),
    monotonicMs: () => environment.nowMs(),
    logger: silentLogger,
    metrics: new RuleMetrics(new MetricsRegistry()),
    flags: { ...defaultRuleFlags, forGracePeriodMs: 0 },
    features: allFeatures,
    settings: ruleSettings([], 0),
    ownAlertmanager,
    isMoving: () => false,
    places: new EvaluationPlaces(0),
  }
  const options = { name: 'g', file: 'rules.yml', intervalMs, queryOffsetMs: null, limit: 0, labels: [], rules }
  records.configure(addressesOf(options, 'g'))
  let group
  /** The node that has the group evaluates more slots. @returns the states of the alerts that it sent. */
  async function goOn(slots) {
    sent = []
    for (let i = 0; i < slots; i++, slot++) await group.evaluate(slot * intervalMs)
    return sent
  }
  /** @param back how many slots of the previous node this one evaluates again. */
  function takeOver(slots, back = 0) {
    // The previous node has crashed, so its group is not closed
    move.atMs = Math.max(move.atMs, (slot - 1) * intervalMs)
    slot -= back
    group = new GroupState(options, intervalMs, true, environment)
    return goOn(slots)
  }
  const markers = () => ended.splice(0).sort()
  /** Another node has the group at the same time. */
  const beside = () =>
    new GroupState(options, intervalMs, true, {
      ...environment,
      notify: () => {},
      query: async () => vectorOf([{ job: 'a' }, 0]),
    })
  /** Lets slots pass in which only the timer runs. */
  function wait(slots) {
    sent = []
    for (let i = 0; i < slots; i++, slot++) group.sendExpiring()
    return sent
  }
  return { takeOver, goOn, wait, beside, markers, away, move, store, appender }
}

it('an alert that ended during a move does not fire again on a later node that lacks samples', async () => {
  const { takeOver, away } = hive([alert('a')], (slot) => slot < 4)
  expect(await takeOver(4)).toEqual(['firing'])
  expect(await takeOver(4)).toEqual(['inactive'])
  away.samples = true
  // The end is repeated, in case an Alertmanager has missed it
  expect(await takeOver(4)).toEqual(['inactive'])
})

it('series that ended during a move get their markers in the slot after their last sample', async () => {
  const recorded = (expr) => ({ kind: 'record', name: 'r', expr, labels: [] })
  const rules = [alert('a'), alert('b', 3_600_000), alert('stays'), recorded('a'), recorded('stays')]
  const { takeOver, markers, store } = hive(rules, (slot, expr) => slot < 4 || expr === 'stays')
  await takeOver(4)
  // written by another group with the same slots
  store(labelsFromObject({ __name__: 'r', job: 'other' }), 30_000, 1)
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
  const { takeOver, goOn, markers, beside } = hive([alert('a')], () => false)
  await takeOver(4)
  await beside().evaluate(30_000 + 1)
  expect(await goOn(1)).toEqual(['inactive'])
  expect(markers().map((line) => line.split('{')[0])).toEqual(['40000 ALERTS_FOR_STATE', '40000 ALERTS'])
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

it('the end of an alert is sent although its series cannot be read, and they end when they can', async () => {
  const { takeOver, goOn, markers, away } = hive([alert('a')], (slot) => slot < 4)
  await takeOver(4)
  away.alerts = true
  expect([await takeOver(6), markers()]).toEqual([['inactive'], []])
  away.alerts = false
  await goOn(1)
  expect(markers()).toHaveLength(2)
})

it('an alert goes on firing at once on a node that can read nothing', async () => {
  const { takeOver, away } = hive([alert('a', 3 * intervalMs)], () => true)
  await takeOver(4)
  away.samples = away.alerts = true
  expect(await takeOver(1)).toEqual(['firing'])
})

it('for later rules, recorded series end at once', async () => {
  let seen
  const { takeOver, markers } = hive(
    [{ kind: 'record', name: 'r', expr: 'a', labels: [] }, alert('r')],
    (slot, expr) => {
      if (expr === 'r') seen = markers()
      return expr === 'a' && slot < 4
    },
  )
  await takeOver(4)
  await takeOver(1)
  expect(seen).toEqual(['40000 r{job="a"} stale'])
})

it('a repeated slot does not store an alert as firing before it fired', async () => {
  const { takeOver, appender } = hive([alert('a')], (slot) => slot >= 3)
  await takeOver(4)
  appender.take()
  await takeOver(4, 4)
  expect(appender.take().map((line) => line.split('{')[0])).toEqual(['30000 ALERTS', '30000 ALERTS_FOR_STATE'])
})

it('an alert is sent again while its group is late, but not while its rule is broken', async () => {
  let isBroken = false
  const { takeOver, goOn, wait } = hive([alert('a')], () => {
    if (isBroken) throw new PromhiveError('PROMQL_EXECUTION', 'many-to-many matching not allowed')
    return true
  })
  await takeOver(1)
  expect(wait(60)).toEqual(Array(4).fill('firing'))
  isBroken = true
  await goOn(1)
  expect(wait(60)).toEqual([])
})

it('an unknown alert that has expired in separate Alertmanagers goes there again only when it is confirmed', async () => {
  const { takeOver, goOn, away, move } = hive([alert('a', 2 * intervalMs)], () => true)
  await takeOver(4)
  move.down = [35_000, 635_000]
  away.samples = true
  expect(await takeOver(1, -60)).toEqual(['expired'])
  away.samples = false
  expect(await goOn(1)).toEqual(['firing'])
})

it.each([
  ['evaluated late', 0],
  ['missed', 4],
])('slots of a downtime that are %s do not count towards `for`', async (_, missed) => {
  const { takeOver, goOn, move } = hive([alert('a', 12 * intervalMs)], () => true)
  await takeOver(4)
  Object.assign(move, { down: [35_000, 75_000], atMs: 75_000 })
  expect(await takeOver(12 - missed, -missed)).toEqual([])
  expect(await goOn(1)).toEqual(['firing'])
})

it('nor do slots whose samples cannot be read', async () => {
  const { takeOver, goOn, away } = hive([alert('a', 8 * intervalMs)], () => true)
  await takeOver(4)
  away.samples = true
  await goOn(10)
  away.samples = false
  // The first two results still count as incomplete, but have the alert
  expect([await goOn(4), await goOn(1)]).toEqual([[], ['firing']])
})

it('a slot of a downtime begins no alert', async () => {
  const { takeOver, move } = hive([alert('a')], (slot) => slot >= 4 && slot < 8)
  await takeOver(4)
  Object.assign(move, { down: [35_000, 75_000], atMs: 75_000 })
  expect(await takeOver(8)).toEqual([])
})

describe('moves', () => {
  it.each([
    { name: 'goes on after a move', skipped: 0, healthySlot: -1, firingSlot: 30 },
    { name: 'goes on after two quick moves', skipped: 3, healthySlot: -1, firingSlot: 30 },
    { name: 'begins again if the alert ended during the move', skipped: 0, healthySlot: 20, firingSlot: 51 },
  ])('the `for` of a pending alert $name', async ({ skipped, healthySlot, firingSlot }) => {
    const { takeOver, goOn } = hive([alert('a', 30 * intervalMs)], (slot) => slot !== healthySlot)
    await takeOver(20)
    expect(await takeOver(firingSlot - 20 - skipped, -skipped)).toEqual([])
    expect(await goOn(1)).toEqual(['firing'])
  })

  it('a rule does not send the alert of a rule with the same name in another group', async () => {
    const { takeOver, store } = hive([alert('a')], () => false)
    await takeOver(2)
    store(labelsFromObject({ __name__: 'ALERTS_FOR_STATE', alertname: 'Down', job: 'other' }), 10_000, 0)
    expect(await takeOver(4)).toEqual([])
  })

  it('a pending alert fires in the first slot after a move, and its series ends before later rules read it', async () => {
    let seen
    const { takeOver, markers } = hive(
      [alert('a', 4 * intervalMs), { ...alert('ALERTS'), name: 'Over' }],
      (_, expr) => {
        if (expr === 'ALERTS') seen = markers()
        return expr === 'a'
      },
    )
    expect([await takeOver(4), await takeOver(1)]).toEqual([[], ['firing']])
    expect(seen).toEqual(['40000 ALERTS{alertname="Down", alertstate="pending", job="a"} stale'])
  })

  it('a firing alert that only the first result lacks resolves and waits again', async () => {
    const { takeOver } = hive([alert('a', 5 * intervalMs)], (slot) => slot !== 7)
    await takeOver(7)
    expect(await takeOver(4)).toEqual(['inactive'])
  })

  it.each([0, intervalMs])(
    'repeated slots do not page for an alert that has ended since (for: %d ms)',
    async (forMs) => {
      const { takeOver } = hive([alert('a', forMs)], (slot) => slot < 6)
      await takeOver(7)
      expect(await takeOver(5, 3)).toEqual(['inactive'])
    },
  )

  it('nor for one that has ended and is pending again', async () => {
    const { takeOver } = hive([alert('a', 5 * intervalMs)], (slot) => slot !== 7)
    await takeOver(9)
    expect(await takeOver(5, 3)).not.toContain('firing')
  })

  it.each([[[]], [[alert('b')]]])('keep_firing_for keeps a flapping alert firing beside %j', async (others) => {
    const rule = { ...alert('a', 2 * intervalMs), keepFiringForMs: 4 * intervalMs }
    const { takeOver, goOn } = hive([rule, ...others], (slot, expr) => expr === 'a' && (slot < 4 || slot % 2 === 0))
    await takeOver(6)
    expect(await takeOver(7)).not.toContain('inactive')
    expect(await goOn(7)).toEqual(['firing'])
  })
})

it('without a record or readable samples, an alert continues from the embedded Alertmanager of release 0.4', async () => {
  const stored = {
    labels: ['alertname', 'Down', 'job', 'a'],
    annotations: [],
    activeAtMs: 0,
    firedAtMs: 20_000,
    seenAtMs: 30_000,
  }
  const { takeOver, goOn, away } = hive([alert('a', 2 * intervalMs)], () => false, {
    firing: () => [stored],
    lacksAlerts: false,
  })
  away.samples = away.alerts = true
  expect(await takeOver(1, -4)).toEqual(['firing'])
  away.samples = away.alerts = false
  expect(await goOn(4)).toEqual(['inactive'])
})
