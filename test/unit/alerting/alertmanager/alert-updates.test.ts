// How updates of an alert are merged, ordered and limited. Alerts last from 100 to 200 and were updated at 150 by
// default.
import { describe, expect, it } from 'vitest'
import { AlertStore } from '../../../../src/alerting/alertmanager/alerts/alert-store.ts'
import {
  AlertIdentity,
  compareAlerts,
  confirmedUntilMs,
  isHeld,
  latestStartMs,
  mergeAlert,
} from '../../../../src/alerting/alertmanager/alerts/alert.ts'
import { afterClockStep, ClockSteps } from '../../../../src/alerting/alertmanager/alerts/clock-steps.ts'
import { isNewer, maySweep, nextVersion } from '../../../../src/alerting/alertmanager/alerts/versions.ts'
import { xxhash64 } from '../../../../src/core/base/xxhash64.ts'
import { momentOf } from '../../../../src/core/model/moment.ts'

const hour = 3_600_000
const alertOf = ({ labels = ['alertname', 'A'], start = 100, end = 200, ...rest } = {}) => ({
  identity: new AlertIdentity(labels),
  annotations: [],
  startsAt: momentOf(start),
  endsAt: momentOf(end),
  endsByTimeout: false,
  updatedAtMs: 150,
  generatorUrl: '',
  ...rest,
})
const seen = (seenAtMs, rule = 'r') => ({ origin: { rule, seenAtMs } })

it.each([
  ['plain', 1],
  ['a\u0080b', 1],
  ['€', 5_000],
])('hashes the label value %j × %i as UTF-8', (text, times) => {
  const labels = ['a', text.repeat(times), 'b', 'c']
  expect(new AlertIdentity(labels).hash).toBe(
    xxhash64(Buffer.concat(labels.flatMap((one) => [Buffer.from(one), Buffer.of(0xff)]))),
  )
})

it('orders alerts by job, instance, number of labels, names and values', () => {
  const ordered = [
    'instance 1 job a',
    'instance 2 job a',
    'job a',
    'instance 1 job b',
    'instance 1',
    'b 1',
    'a 1',
    'a 2',
    'a 1 b 1',
    'a 1 b 2',
  ]
  const alerts = ordered.map((text) => alertOf({ labels: text.split(' ') }))
  const signs = alerts.map((a) => alerts.map((b) => Math.sign(compareAlerts(a, b))))
  expect(signs).toEqual(alerts.map((_a, i) => alerts.map((_b, j) => Math.sign(i - j))))
})

it.each([
  [{}, 200],
  [{ confirmedUntilMs: 180 }, 180],
  [{ confirmedUntilMs: 300 }, 200],
  [seen(120), 170],
  [seen(160), 200],
])('%j is confirmed until %i, and then held until its end', (given, untilMs) => {
  const alert = alertOf(given)
  expect(confirmedUntilMs(alert)).toBe(untilMs)
  expect([untilMs - 1, untilMs, 200].map((atMs) => isHeld(alert, atMs))).toEqual([false, untilMs < 200, false])
})

it.each([
  ['a later end', {}, { start: 120, end: 300 }, 150, [100, 300, 100]],
  ['an earlier start and end', {}, { start: 50, end: 180, latestStartMs: 50 }, 150, [50, 200, 100]],
  ['an end before the timeout', { endsByTimeout: true }, { end: 180 }, 150, [100, 180, 100]],
  ['a resolution', {}, { end: 150 }, 150, [100, 150, 100]],
  ['a second, earlier resolution', { endsByTimeout: true }, { start: 120, end: 150 }, 200, [100, 200, 120]],
  ['a start at the old end', {}, { start: 200, end: 300 }, 150, [200, 300, 100]],
  ['an end at the old start', {}, { start: 50, end: 100 }, 200, [50, 100, 50]],
  ['a reported later start', {}, { start: 120, latestStartMs: 120 }, 150, [100, 200, 120]],
  ['an update of a held alert', { confirmedUntilMs: 110 }, { start: 120 }, 150, [100, 200, 120]],
  [
    'an end just after the old start',
    { startsAt: { ms: 100, nanos: 1 } },
    { start: 50, endsAt: { ms: 100, nanos: 2 } },
    200,
    [50, 200, 50],
  ],
  [
    'an end just before the old start',
    { startsAt: { ms: 100, nanos: 2 } },
    { start: 50, endsAt: { ms: 100, nanos: 1 } },
    200,
    [50, 100, 50],
  ],
])('merges %s', (_, before, next, nowMs, expected) => {
  const merged = mergeAlert(alertOf(before), alertOf(next), nowMs)
  expect([merged.startsAt.ms, merged.endsAt.ms, latestStartMs(merged)]).toEqual(expected)
})

describe('versions', () => {
  it.each([
    ['a repeated post', {}, {}, { version: 150 }],
    ['a later end', {}, { end: 300 }, { version: 160, confirmedUntilMs: 300 }],
    ['an earlier end', {}, { end: 190 }, { version: 160, confirmedUntilMs: 200 }],
    ['other annotations', { version: 500 }, { annotations: ['a', 'b'] }, { version: 501 }],
    ['a confirmation', { confirmedUntilMs: 170 }, {}, { version: 160 }],
    ['a resolution at the known end', { end: 160 }, { end: 160 }, { version: 160 }],
    ['a repeated resolution', { end: 140, confirmedUntilMs: 130 }, { end: 140 }, { version: 150 }],
    ['a rule that takes over a posted alert', {}, seen(160), { version: 160, ...seen(160) }],
    ['a rule that ends a posted alert', {}, { ...seen(130), end: 140 }, { version: 151 }],
    ["a post that ends a rule's alert", seen(160), { end: 140 }, { version: 160, confirmedUntilMs: 140 }],
    ['a new evaluation', seen(150), { ...seen(155), end: 300 }, { version: 155, confirmedUntilMs: 295, ...seen(155) }],
    [
      'an extension without an evaluation',
      seen(150),
      { ...seen(150), end: 300 },
      { version: 151, confirmedUntilMs: 200 },
    ],
    ['an older evaluation', seen(150), seen(140), { version: 150, ...seen(150) }],
    ['a resolution by the rule', seen(150), { ...seen(150), end: 155 }, { version: 155 }],
    ['a resolution after a wrong clock', seen(161), { ...seen(150), end: 155 }, { version: 155 }],
    ['an outdated resolution', seen(160), { ...seen(150), end: 160 }, null],
    ['an outdated firing state', { ...seen(130), end: 150 }, seen(140), null],
  ])('of %s', (_, before, update, next) => {
    expect({ next: nextVersion(alertOf(before), alertOf({ updatedAtMs: 160, ...update })) }).toMatchObject({ next })
  })

  it.each([
    { name: 'an equal alert is not newer', alert: {}, known: {}, isNew: false },
    { name: 'a higher version is newer', alert: { version: 151 }, known: { end: 150 }, isNew: true },
    { name: 'within a version, an end is newer', alert: { end: 150 }, known: {}, isNew: true },
    { name: 'within a version, firing is not newer', alert: {}, known: { end: 150 }, isNew: false },
    { name: 'an end of a lower version is not newer', alert: { version: 149, end: 150 }, known: {}, isNew: false },
  ])('$name', ({ alert, known, isNew }) => {
    expect(isNewer(alertOf(alert), alertOf(known))).toBe(isNew)
  })

  it.each([
    { name: 'an ended alert may be forgotten', alert: {}, mayForget: true },
    { name: 'a firing alert is kept', alert: { end: 201 }, mayForget: false },
    { name: 'a current version may be forgotten', alert: { version: 200 }, mayForget: true },
    { name: 'a version from the future is kept', alert: { version: 201 }, mayForget: false },
  ])('at 200, $name', ({ alert, mayForget }) => {
    expect(maySweep(alertOf(alert), 200)).toBe(mayForget)
  })
})

describe('steps of the clock', () => {
  it.each([
    [999, 0],
    [1000, 1000],
    [-1000, -1000],
  ])('a move of %i ms is a step of %i, once', (byMs, stepMs) => {
    let nowMs = 50_000
    const steps = new ClockSteps({ nowMs: () => nowMs, monotonicMs: () => 7_000 })
    nowMs += byMs
    expect([steps.read().stepMs, steps.read().stepMs]).toEqual([stepMs, 0])
  })

  it.each([
    { name: 'a step ahead moves the end', given: {}, stepMs: 1000, expected: { start: 100, end: 1200 } },
    { name: "a step back keeps the sender's end", given: {}, stepMs: -1000, expected: { start: 100, end: 200 } },
    {
      name: 'a long step back extends it by an hour at most',
      given: {},
      stepMs: -2 * hour,
      expected: { start: 200 - hour, end: 200 - hour },
    },
    { name: 'a distant end stays', given: { end: 9 * hour }, stepMs: 1000, expected: { start: 100, end: 9 * hour } },
    {
      name: 'a long step ahead extends it to an hour from now',
      given: { end: 2 * hour },
      stepMs: 2 * hour,
      expected: { start: 100, end: 3 * hour + 160 },
    },
    {
      name: 'an end by timeout moves with the clock',
      given: { endsByTimeout: true },
      stepMs: -1000,
      expected: { start: -800, end: -800 },
    },
    {
      name: "an own rule's end moves with the clock",
      given: seen(150),
      stepMs: -1000,
      expected: { start: -800, end: -800 },
    },
    {
      name: 'an expired alert stays resolved',
      given: { end: 155 },
      stepMs: -1000,
      expected: { start: -845, end: -845 },
    },
    {
      name: 'a resolved alert stays resolved',
      given: { updatedAtMs: 200 },
      stepMs: -1000,
      expected: { start: -800, end: -800 },
    },
  ])('an alert keeps its state: $name', ({ given, stepMs, expected: { start, end } }) => {
    const alert = alertOf(given)
    const moved = {
      updatedAtMs: alert.updatedAtMs + stepMs,
      confirmedUntilMs: alert.endsAt.ms + stepMs,
      endsByTimeout: true,
    }
    expect(afterClockStep(alert, stepMs, 160 + stepMs)).toMatchObject({
      ...moved,
      startsAt: { ms: start },
      endsAt: { ms: end },
    })
  })

  it('an alert that stays resolved does not change', () => {
    expect(afterClockStep(alertOf(), 1000, 1200)).toEqual(alertOf())
  })
})

describe('limits of the store', () => {
  const numbered = (i, { name = 'A', team = 'a', ...rest } = {}) =>
    alertOf({ labels: ['alertname', name, 'i', String(1000 + i), 'team', team], ...rest })
  const alertBytes = 2048 + 2 * numbered(0).identity.key.length
  /** Adds alerts until one is refused, and returns their number. */
  const fill = (store, given = {}, nowMs = 150) =>
    Array.from({ length: 300 }).findIndex((_, i) => typeof store.put(numbered(i, given), nowMs) === 'string')

  it.each([
    [{}, 0],
    [{ generatorUrl: 'ÿÿ' }, 2],
    [{ annotations: ['a', 'b€'] }, 69],
  ])('%j takes %i more bytes', (given, bytes) => {
    const counts = [0, 1].map((lacking) =>
      fill(new AlertStore({ perNameMax: 0, bytesMax: 2 * (alertBytes + bytes) - lacking }), given),
    )
    expect(counts).toEqual([2, 1])
  })

  it.each([
    ['', [180, 20, 0]],
    ['team', [180, 10, 2]],
  ])('keeps room for rare names, and with the label %j for small tenants', (label, counts) => {
    const store = new AlertStore({ perNameMax: 0, bytesMax: 200 * alertBytes })
    const common = fill(store)
    store.setTenantLabel(label)
    expect([common, fill(store, { name: 'B' }), fill(store, { name: 'C', team: 'b' })]).toEqual(counts)
  })

  it('a name is rare up to 100 alerts', () => {
    expect(fill(new AlertStore({ perNameMax: 0, bytesMax: 105 * alertBytes }))).toBe(100)
  })

  it.each([
    { name: 'is shared without tenants', label: '', nowMs: 199, count: 0 },
    { name: 'counts only firing alerts', label: '', nowMs: 200, count: 2 },
    { name: 'is separate for each tenant', label: 'team', nowMs: 199, count: 2 },
  ])('the limit of alerts by name $name', ({ label, nowMs, count }) => {
    const store = new AlertStore({ perNameMax: 2 })
    store.setTenantLabel(label)
    expect([fill(store), fill(store, { team: 'b', end: hour }, nowMs)]).toEqual([2, count])
  })

  it('sweeps a full store every ten seconds', () => {
    const store = new AlertStore({ perNameMax: 0, bytesMax: alertBytes })
    fill(store)
    expect([10_149, 10_150].map((nowMs) => fill(store, { name: 'B', end: hour }, nowMs))).toEqual([0, 1])
  })

  it.each([
    ['generatorUrl', '', 'x'.repeat(65), 'x'.repeat(66)],
    ['annotations', [], ['a', ''], ['a', 'b']],
  ])('an update keeps the known %s if the new one does not fit', (field, empty, fitting, tooLong) => {
    const store = new AlertStore({ perNameMax: 0, bytesMax: 2 * alertBytes + 65 })
    fill(store)
    const update = (i, value) => store.put(numbered(i, { [field]: value }), 150)[field]
    expect([update(0, tooLong), update(0, fitting), update(1, fitting), update(0, empty), update(1, fitting)]).toEqual([
      empty,
      fitting,
      empty,
      empty,
      fitting,
    ])
  })

  it('finds an alert by its latest rule, until it is swept', () => {
    const store = new AlertStore({ perNameMax: 0 })
    const counts = () => ['r', 's'].map((rule) => store.ofRule(rule).length)
    for (const [i, rule] of [
      [0, 'r'],
      [1, 'r'],
      [0, 's'],
    ])
      store.put(numbered(i, seen(150, rule)), 150)
    expect(counts()).toEqual([1, 1])
    store.sweep(200)
    expect([counts(), store.size]).toEqual([[0, 0], 0])
  })
})
