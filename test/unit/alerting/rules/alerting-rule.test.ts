// The alerts of one rule: unknown results, records of other nodes, downtimes, validity and memory. rules.test.ts has
// the ordinary cases.
import { describe, expect, it } from 'vitest'
import { labelsFromObject, labelsKey, labelValue } from '../../../../src/core/model/labels.ts'
import { formerNamesLabel, settingLabels } from '../../../../src/core/model/targets/setting-labels.ts'
import { infoLabels, severityTemplate } from '../../../../src/core/model/targets/target-series.ts'
import { AlertMemory, labelBytesOf } from '../../../../src/alerting/rules/alert-memory.ts'
import { AlertingRule, pendingAlert } from '../../../../src/alerting/rules/alerting-rule.ts'
import { TargetChanges } from '../../../../src/alerting/rules/target-changes.ts'
import { labelsMap } from '../../../../src/alerting/template/alert-template.ts'
import { vectorOf } from '../../../support/rules.ts'

const labelsOf = (job) => ['alertname', 'Down', 'job', job]
const pending = (seenAtMs, more = {}, job = 'a') => ({ ...pendingAlert(labelsOf(job), [], 0, 0), seenAtMs, ...more })
const firing = (seenAtMs, more = {}, job = 'a') => pending(seenAtMs, { state: 'firing', firedAtMs: 0, ...more }, job)
const resolved = (resolvedAtMs, more = {}, job = 'a') =>
  firing(resolvedAtMs - 1, { state: 'inactive', resolvedAtMs, ...more }, job)
const alertsOf = (rule) => [...rule.active.values()]
const jobsOf = (rule) =>
  alertsOf(rule)
    .map(({ labels }) => labels.at(-1))
    .join('')

function ruleOf(options = {}, alerts = [], memory) {
  const defaults = { kind: 'alert', name: 'Down', expr: 'x', forMs: 0, keepFiringForMs: 0, labels: [], annotations: [] }
  const rule = new AlertingRule({ ...defaults, ...options }, [], [], memory)
  for (const alert of alerts) rule.active.set(labelsKey(alert.labels), { ...alert })
  return rule
}

/** @param jobs a letter for each series of the result. */
function evaluate(rule, timeMs, jobs, { lacks, ...more } = {}) {
  const vector = { ...vectorOf(...Array.from(jobs, (job) => [{ job }, timeMs])), lacks }
  return rule.evaluate(vector, { timeMs, limit: 0, isSureWhereSeen: false, expanded: () => {}, ...more })
}

describe('promhive_for', () => {
  const template = '{{ if eq $labels.job "a" }}10ms{{ else if eq $labels.job "b" }}soon{{ end }}'
  const templates = { externalLabels: labelsMap([]), externalUrl: '', pathPrefix: '', monotonicMs: () => 0 }
  const statesOf = (rule) => alertsOf(rule).map(({ state }) => state)

  it("replaces the rule's `for` where it gives a duration", async () => {
    const rule = ruleOf({ forMs: 30, annotations: ['promhive_for', template] })
    for (const timeMs of [10, 20]) await evaluate(rule, timeMs, 'abc', templates)
    expect(statesOf(rule)).toEqual(['firing', 'pending', 'pending'])
    await evaluate(rule, 40, 'abc', templates)
    expect(statesOf(rule)).toEqual(['firing', 'firing', 'firing'])
  })

  it('does not make a firing alert pending when it grows', async () => {
    const rule = ruleOf({ annotations: ['promhive_for', '1h'] }, [firing(0)])
    await evaluate(rule, 10, 'a')
    expect(statesOf(rule)).toEqual(['firing'])
  })

  it('decides whether the grace period applies after a downtime', () => {
    const rule = ruleOf({}, [pending(0, { annotations: ['promhive_for', '100ms'] })])
    rule.skipDowntime(10, 500, { intervalMs: 10, toleranceMs: 100, graceMs: 50, isKept: true })
    expect(alertsOf(rule)[0].activeAtMs).toBe(450)
  })
})

it("keeps a target's severity while the series of its settings cannot be read", async () => {
  const allLabels = labelsFromObject({ instance: 'db', job: 'a', [settingLabels.severity]: 'warning' })
  const known = [{ labels: ['instance', 'db', 'job', 'a'], allLabels }]
  const lookup = () => ({ all: () => known, customized: () => known })
  const targets = new TargetChanges({ lookup, isComplete: () => true, deletedAtMs: () => null }, [])
  const evaluation = {
    limit: 0,
    isSureWhereSeen: true,
    continuity: { targets, lagMs: 0, lookbackMs: 0, reachMs: 0, outlastMs: 0 },
    externalLabels: labelsMap([]),
    monotonicMs: () => 0,
    expanded: () => {},
  }
  const rule = ruleOf({ labels: [infoLabels.severity, '', 'severity', severityTemplate] })
  const series = { instance: 'db', job: 'a' }

  await rule.evaluate(vectorOf([{ ...series, [infoLabels.severity]: 'warning' }, 0]), { ...evaluation, timeMs: 10 })
  await rule.evaluate({ ...vectorOf([series, 0]), lacks: ['a shard'] }, { ...evaluation, timeMs: 20 })
  expect(alertsOf(rule).map(({ labels }) => labelValue(labels, 'severity'))).toEqual(['warning'])
})

it.each([
  ['renamed', { instance: 'old' }, 'firing'],
  ['renamed', { machine: 'old' }, 'firing'],
  ['renamed', { job: 'old' }, 'firing'],
  ['removed', { instance: 'old' }, 'firing'],
  ['renamed', { instance: '{{ "old" }}' }, undefined],
  ['removed', { instance: '{{ "old" }}' }, undefined],
])('takes only a name from its result for a leftover of a target that was %s: %o', async (change, name, state) => {
  const present = { instance: 'new', machine: 'new', job: 'new' }
  const formerNames = JSON.stringify([{ instance: 'old', machine: 'old', job: 'old', untilMs: 1 }])
  const allLabels = labelsFromObject({ ...present, [formerNamesLabel]: formerNames })
  const known =
    change === 'renamed' ? [{ labels: labelsFromObject(present), allLabels, intervalMs: 1, timeoutMs: 1 }] : []
  const lookup = () => ({ all: () => known, customized: () => known })
  const rule = ruleOf({ labels: labelsFromObject(name) })
  const targets = new TargetChanges({ lookup, isComplete: () => true, deletedAtMs: () => 1 }, [], rule.labels)

  await rule.evaluate(vectorOf([{}, 1]), {
    timeMs: 60_000,
    limit: 0,
    continuity: { targets, lagMs: 0, lookbackMs: 300_000, reachMs: 0, outlastMs: 0 },
    externalLabels: labelsMap([]),
    monotonicMs: () => 0,
    expanded: () => {},
  })
  expect(alertsOf(rule)[0]?.state).toBe(state)
})

describe('evaluations', () => {
  const results = {
    '+': ['a'],
    '-': [''],
    'partial+': ['a', { lacks: [] }],
    'partial-': ['', { lacks: [] }],
    'sure+': ['a', { lacks: [], isSureWhereSeen: true }],
    'warm+': ['a', { keepsBeforeMs: 20 }],
    'warm-': ['', { keepsBeforeMs: 20 }],
  }

  // Slots are at 10, 20 and so on. `!` marks the changes that must be recorded before alerts are sent.
  it.each([
    ['every change of state is recorded', 20, 0, '+ + + + - -', 'pending! pending firing! firing inactive! inactive'],
    ['so is the end of a pending alert', 20, 0, '+ - -', 'pending! none! none'],
    [
      'a resolved alert begins again',
      10,
      0,
      '+ + - + - + +',
      'pending! firing! inactive! pending! inactive! pending! firing!',
    ],
    [
      'keep_firing_for begins again at each absence',
      0,
      20,
      '+ - + - - -',
      'firing! firing! firing! firing! firing inactive!',
    ],
    ['keep_firing_for keeps no pending alert', 20, 20, '+ -', 'pending! none!'],
    [
      'unknown slots do not count towards for',
      20,
      0,
      '+ partial- partial+ + +',
      'pending! pending pending pending firing!',
    ],
    [
      'nor towards keep_firing_for',
      0,
      20,
      '+ partial- - partial- - -',
      'firing! firing firing! firing firing inactive!',
    ],
    ['a partial result begins only alerts that are sure', 0, 0, 'partial+ sure+', 'none firing!'],
    ['a warm-up keeps an alert from before it', 0, 0, '+ warm- warm- -', 'firing! firing firing inactive!'],
    ['also if old samples have confirmed it', 0, 0, '+ warm+ warm-', 'firing! firing firing'],
    ['but its absence does not count towards for', 20, 0, '+ warm- warm+ +', 'pending! pending pending firing!'],
    [
      'a new alert begins, fires and ends during a warm-up',
      10,
      0,
      '- warm+ warm+ warm-',
      'none pending! firing! inactive!',
    ],
  ])('%s', async (_, forMs, keepFiringForMs, script, want) => {
    const rule = ruleOf({ forMs, keepFiringForMs })
    const states = []
    for (const [i, step] of script.split(' ').entries()) {
      const { changes } = rule
      await evaluate(rule, 10 * (i + 1), ...results[step])
      states.push((alertsOf(rule)[0]?.state ?? 'none') + (rule.changes > changes ? '!' : ''))
    }
    expect(states.join(' ')).toBe(want)
  })

  it('a warm-up keeps an alert from before the clock was set back', async () => {
    const rule = ruleOf({})
    await evaluate(rule, 100, 'a')
    await evaluate(rule, 30, '', { keepsBeforeMs: 20 })
    expect(alertsOf(rule)).toMatchObject([{ state: 'firing' }])
  })

  it('an alert that was sent unconfirmed is sent again as soon as a result has it', async () => {
    const rule = ruleOf({}, [firing(10)])
    const sent = []
    for (const [i, jobs] of ['', '', 'a', 'a'].entries()) {
      await evaluate(rule, 20 + i, jobs, { keepsBeforeMs: 20 })
      sent.push(rule.takeUnsent(20 + i, 60, 1).length)
    }
    expect(sent).toEqual([1, 0, 1, 0])
  })

  it.each([
    ['by one interval, if slots were missed', 100, 20],
    ['not at all, if the slot is older than the last', 15, 10],
    ['never into the future', 5, 5],
  ])('an unknown slot postpones a pending alert %s', async (_, timeMs, activeAtMs) => {
    const rule = ruleOf({ forMs: 1_000 })
    for (const slotMs of [10, 20]) await evaluate(rule, slotMs, 'a')
    await evaluate(rule, timeMs, '', { lacks: [], intervalMs: 10 })
    expect(alertsOf(rule)).toMatchObject([{ activeAtMs }])
  })

  it.each([
    ['resolved', resolved(10)],
    ['pending again', pending(20, { replaced: resolved(10) })],
  ])('an alert that is %s is kept for 15 minutes after its end', async (_, alert) => {
    const rule = ruleOf({}, [alert])
    await evaluate(rule, 900_010, '')
    expect(alertsOf(rule)).toEqual([resolved(10)])
    await evaluate(rule, 900_011, '', { lacks: [] })
    expect(alertsOf(rule)).toEqual([])
  })

  it('an alert that becomes pending under a longer `for` is recorded, and has no trace of having fired', async () => {
    const rule = ruleOf({ forMs: 100, keepFiringForMs: 50 }, [firing(10, { lastSentAtMs: 10 })])
    await evaluate(rule, 20, '')
    expect(alertsOf(rule)).toEqual([pending(20)])
    const present = ruleOf({ forMs: 100 }, [firing(10)])
    await evaluate(present, 20, 'a')
    expect(present.changes).toBeGreaterThan(0)
  })

  it('an alert that fires again forgets its previous end', async () => {
    const rule = ruleOf({}, [resolved(10)])
    await evaluate(rule, 20, 'a')
    expect(alertsOf(rule)).toEqual([firing(20, { activeAtMs: 20, beganAtMs: 20, firedAtMs: 20, value: 20 })])
  })

  it('the name of a tenant is never a template', async () => {
    const rule = new AlertingRule(ruleOf().options, [], ['team', '{{ 1 }}'])
    await evaluate(rule, 10, 'a')
    expect(alertsOf(rule)[0].labels.at(-1)).toBe('{{ 1 }}')
  })

  it('the value of a histogram is 0', async () => {
    const vector = { ...vectorOf([{ job: 'a' }, 5], [{ job: 'b' }, 5]), histograms: [{}, null] }
    const alerts = await ruleOf().alertsIn(vector, { timeMs: 0 })
    expect([...alerts.values()].map(({ value }) => value)).toEqual([0, 5])
  })

  it('the state of the rule is that of its most urgent alert, and only live alerts have series', () => {
    const alerts = [resolved(10), pending(10, { activeAtMs: 2_500 }, 'b'), firing(10, { activeAtMs: 7_000 }, 'c')]
    expect([0, 1, 2, 3].map((count) => ruleOf({}, alerts.slice(0, count)).state())).toEqual([
      'inactive',
      'inactive',
      'pending',
      'firing',
    ])
    expect([...ruleOf({}, alerts).samples().values]).toEqual([1, 2, 1, 7])
  })
})

describe('a record of another node', () => {
  it.each([
    ['the later confirmation', firing(20), firing(10)],
    ['the later confirmation of a pending alert', pending(20), pending(10)],
    ['an end after the last confirmation', resolved(20), firing(19)],
    ['a confirmation in the slot of the end', firing(20), resolved(20)],
    ['the later end', resolved(30, { seenAtMs: 5 }), resolved(20, { seenAtMs: 10 })],
    ['a firing alert over a pending one of a node that has not heard of it', firing(10), pending(20)],
    ['a pending alert that follows an end', pending(30, { replaced: resolved(20) }), firing(10)],
    ['a pending alert over the end that it follows', pending(30, { replaced: resolved(20) }), resolved(20)],
    ['a pending alert after an end that it has not heard of', pending(30), resolved(20)],
    ['an end after a pending alert', resolved(20, { seenAtMs: 5 }), pending(10)],
  ])('both nodes choose %s', (_, winner, loser) => {
    for (const [own, other] of [
      [winner, loser],
      [loser, winner],
    ]) {
      const rule = ruleOf({}, [own])
      rule.load([other], 30)
      expect(alertsOf(rule)).toEqual([winner])
    }
  })

  it.each([firing(10), resolved(10)])('an alert that is already known as $state is not sent again', (alert) => {
    const rule = ruleOf({}, [{ ...alert, lastSentAtMs: 10 }])
    rule.load([alert, { ...alert, labels: labelsOf('b'), lastSentAtMs: 10 }], 10)
    expect(rule.takeUnsent(20, 60, 10).map(({ labels }) => labels)).toEqual([labelsOf('b')])
  })

  it.each([
    { name: 'an earlier record', slotMs: 10, jobs: 'abce', laterMs: 20 },
    { name: 'a record of the same slot', slotMs: 20, jobs: 'abcde', laterMs: 20 },
    { name: 'a later record', slotMs: 30, jobs: 'bcde', laterMs: 30 },
  ])(
    'pending alerts are those of the later slot, and firing ones those of both: $name',
    ({ slotMs, jobs, laterMs }) => {
      const rule = Object.assign(ruleOf({}, [pending(20), pending(20, {}, 'b'), firing(20, {}, 'c')]), { slotMs: 20 })
      rule.load([pending(5, {}, 'b'), pending(5, {}, 'd'), firing(5, {}, 'e')], slotMs)
      expect([jobsOf(rule), rule.slotMs]).toEqual([jobs, laterMs])
      expect(alertsOf(rule)).toContainEqual(pending(20, {}, 'b'))
    },
  )
})

describe('a downtime of 25 until 100', () => {
  function skip(alert, options = {}, forMs = 50) {
    const rule = ruleOf({ forMs }, [alert])
    rule.skipDowntime(25, 100, { intervalMs: 10, toleranceMs: 24, graceMs: 0, isKept: false, ...options })
    expect(rule.changes).toBeGreaterThan(0)
    return alertsOf(rule)
  }

  it.each([
    ['a pending alert at the tolerance', pending(0), { toleranceMs: 25 }, 1],
    ['a pending alert beyond it', pending(0), { isKept: true }, 0],
    ['an alert that has expired', firing(0, { validUntilMs: 100 }), {}, 0],
    ['an alert that is still valid', firing(0, { validUntilMs: 101 }), {}, 1],
    ['an alert that the embedded Alertmanager has kept', firing(0), { isKept: true }, 1],
    ['a resolved alert', resolved(10), {}, 1],
  ])('begins again only with what is lost: %s', (_, alert, options, count) => {
    expect(skip(alert, options)).toHaveLength(count)
  })

  it.each([
    ['whole slots', pending(0), 0, { activeAtMs: 20 }],
    ['a grace period as long as `for`', pending(0), 50, { activeAtMs: 100 }],
    ['no grace period above `for`', pending(0), 51, { activeAtMs: 20 }],
    ['keep_firing_for', firing(0, { keepFiringSinceMs: 5 }), 50, { activeAtMs: 0, keepFiringSinceMs: 25 }],
    [
      'nothing for a resolved alert',
      resolved(10, { keepFiringSinceMs: 5 }),
      50,
      { activeAtMs: 0, keepFiringSinceMs: 5 },
    ],
  ])('is added to the waits: %s', (_, alert, graceMs, want) => {
    expect(skip(alert, { toleranceMs: 60, graceMs })).toMatchObject([want])
  })
})

describe('sending', () => {
  it.each([
    {
      name: 'a confirmed alert is valid for four steps from now',
      alert: firing(100, { validUntilMs: 50 }),
      extendsUnknown: false,
      validUntilMs: 190,
      hasExpired: undefined,
    },
    {
      name: 'so is an unknown one that is still valid',
      alert: firing(90, { validUntilMs: 111 }),
      extendsUnknown: true,
      validUntilMs: 190,
      hasExpired: undefined,
    },
    {
      name: 'an unknown one stays expired',
      alert: firing(90, { validUntilMs: 110 }),
      extendsUnknown: true,
      validUntilMs: 110,
      hasExpired: true,
    },
    {
      name: 'an unknown one may be left to expire',
      alert: firing(90, { validUntilMs: 111 }),
      extendsUnknown: false,
      validUntilMs: 111,
      hasExpired: true,
    },
    {
      name: 'an end goes to all Alertmanagers',
      alert: resolved(90, { validUntilMs: 50 }),
      extendsUnknown: false,
      validUntilMs: 190,
      hasExpired: undefined,
    },
  ])('$name', ({ alert, extendsUnknown, validUntilMs, hasExpired }) => {
    const rule = ruleOf({}, [alert])
    const [sent] = rule.takeUnsent(100, 5, 20, 110, extendsUnknown)
    expect([sent.validUntilMs, sent.hasExpired, alertsOf(rule)[0].validUntilMs]).toEqual([
      190,
      hasExpired,
      validUntilMs,
    ])
  })

  it('unknown alerts are extended by default', () => {
    expect(ruleOf({}, [firing(90)]).takeUnsent(100, 5, 20)[0].hasExpired).toBe(undefined)
  })

  it.each([
    [20, 1],
    [21, 0],
  ])(
    'an alert that is confirmed at 20 and valid until %i is sent at once only if it has expired',
    async (validUntilMs, count) => {
      const rule = ruleOf({}, [firing(10, { lastSentAtMs: 10, validUntilMs })])
      await evaluate(rule, 20, 'a')
      expect(rule.takeUnsent(20, 60, 10)).toHaveLength(count)
    },
  )

  it.each([
    { name: 'not extended once it has expired', alertOf: firing, validUntilMs: 100, extendedToMs: [] },
    { name: 'extended just before it expires', alertOf: firing, validUntilMs: 101, extendedToMs: [180] },
    { name: 'extended in its last step and a half', alertOf: firing, validUntilMs: 130, extendedToMs: [180] },
    { name: 'not extended earlier', alertOf: firing, validUntilMs: 131, extendedToMs: [] },
    { name: 'not extended if it is resolved', alertOf: resolved, validUntilMs: 130, extendedToMs: [] },
  ])('without evaluations, an alert is $name', ({ alertOf, validUntilMs, extendedToMs }) => {
    const expiring = ruleOf({}, [alertOf(10, { validUntilMs })]).takeExpiring(100, 5, 20)
    expect(expiring.map((alert) => alert.validUntilMs)).toEqual(extendedToMs)
  })

  it('a step of the clock moves all times, and the alerts are recorded and sent again', () => {
    const rule = Object.assign(ruleOf({}, [pending(30, { lastSentAtMs: 30, replaced: resolved(20) })]), { slotMs: 30 })
    rule.clockWasSet(100)
    const replaced = resolved(120, { activeAtMs: 100, firedAtMs: 100 })
    expect([alertsOf(rule), rule.slotMs, rule.changes]).toEqual([[pending(130, { activeAtMs: 100, replaced })], 130, 1])
  })

  it('forgotten alerts are a change to record', () => {
    const rule = ruleOf({}, [firing(10)])
    rule.forget()
    expect([alertsOf(rule), rule.changes]).toEqual([[], 1])
  })
})

describe('memory', () => {
  const alertBytes = labelBytesOf(labelsKey(labelsOf('a')))
  /** With an annotation of the least length. */
  const leastBytes = alertBytes + 512
  const long = { annotations: ['text', 'x'.repeat(5_000)] }
  const roomFor = (bytes) => ({ ...new AlertMemory().open(), roomBytes: () => bytes })
  const lengthsOf = (rule) => alertsOf(rule).map(({ annotations }) => annotations[1].length)

  it.each([
    ['known alerts come first', {}, 'abc', {}, 'ca', 1],
    ['an absent alert makes room', {}, 'ab', {}, 'cab', 0],
    ['one that keeps firing does not', { keepFiringForMs: 50 }, 'ab', {}, 'ca', 1],
    ['nor does an unknown one', {}, 'ab', { lacks: [], isSureWhereSeen: true }, 'ca', 1],
  ])('with room for two alerts, %s', async (_, options, jobs, more, want, dropped) => {
    const rule = ruleOf({ ...long, ...options }, [firing(0, {}, 'c')], roomFor(2 * leastBytes))
    await evaluate(rule, 10, jobs, more)
    expect([jobsOf(rule), rule.omissions.dropped]).toEqual([want, dropped])
  })

  it('resolved alerts and absent pending ones leave their room to new alerts', async () => {
    const rule = ruleOf(
      { keepFiringForMs: 50 },
      [resolved(5), resolved(5, {}, 'b'), pending(5, {}, 'c')],
      roomFor(alertBytes),
    )
    await evaluate(rule, 10, 'ab')
    expect(alertsOf(rule).map(({ state }) => state)).toEqual(['firing', 'inactive'])
  })

  it('dropped alerts count against the limit', async () => {
    await expect(evaluate(ruleOf({}, [], roomFor(0)), 10, 'ab', { limit: 1 })).rejects.toThrow(
      'limit of 1 with 2 alerts',
    )
  })

  it.each([
    [2 * 2 * 768, 1_024],
    [2 * 2 * 768 - 1, 512],
    [0, 256],
  ])('%i spare bytes are divided among annotations, also those of unknown alerts', async (spareBytes, length) => {
    const rule = ruleOf(long, [firing(0, long)], roomFor(2 * leastBytes + spareBytes))
    await evaluate(rule, 10, 'b', { lacks: [], isSureWhereSeen: true })
    expect([lengthsOf(rule), rule.omissions.shortenedTo]).toEqual([[length, length], length])
  })

  it('each annotation of an alert gets an equal share', async () => {
    const rule = ruleOf({ annotations: [...long.annotations, 'title', 'x'] }, [], roomFor(alertBytes + 2 * 2 * 1_500))
    await evaluate(rule, 10, 'a')
    expect(lengthsOf(rule)).toEqual([1_024])
  })

  it('an annotation that has become short is not reported as shortened, and names never are', async () => {
    const name = 'n'.repeat(300)
    const rule = ruleOf(
      { annotations: [name, 'x'] },
      [firing(0, long), firing(0, { annotations: [name, 'x'] }, 'b')],
      roomFor(0),
    )
    await evaluate(rule, 10, 'a', { lacks: [], isSureWhereSeen: true })
    expect([alertsOf(rule).map(({ annotations }) => annotations), rule.omissions.shortenedTo]).toEqual([
      Array(2).fill([name, 'x']),
      0,
    ])
  })

  it('is taken while texts are expanded, so that other rules cannot take it too', async () => {
    const rule = ruleOf(long)
    const used = []
    await evaluate(rule, 10, 'ab', { expanded: () => used.push(rule.memory.usedBytes()) })
    expect([...used, rule.memory.usedBytes()]).toEqual([2 * leastBytes, alertBytes + 10_008, 2 * (alertBytes + 10_008)])
  })

  it('includes loaded alerts, their annotations and the ends that they have replaced', () => {
    const rule = ruleOf()
    rule.load([pending(10, { ...long, replaced: resolved(5) })], 10)
    expect(rule.memory.usedBytes()).toBe(2 * alertBytes + 10_008)
  })

  it.each([
    [4, 'abcd'],
    [3, 'abd'],
    [0, 'ab'],
  ])('with room for %i alerts, only ends that were sent are forgotten, the oldest first', (count, want) => {
    const sent = { lastSentAtMs: 10 }
    const alerts = [firing(10, sent), resolved(11, sent, 'b'), resolved(10, sent, 'c'), resolved(10, sent, 'd')]
    const rule = ruleOf({}, alerts, roomFor(count * alertBytes))
    rule.settleMemory()
    expect([jobsOf(rule), rule.memory.usedBytes()]).toEqual([want, want.length * alertBytes])
  })
})
