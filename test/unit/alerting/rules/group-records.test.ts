// When a group loads and writes the records of its rules.
import { describe, expect, it } from 'vitest'
import { unpackRecord } from '../../../../protocols/bus/rule-records.ts'
import { finishSteps } from '../../../../src/core/base/steps.ts'
import { allFeatures } from '../../../../src/promql/parse/parse.ts'
import { pendingAlert } from '../../../../src/alerting/rules/alerting-rule.ts'
import { GroupRecords } from '../../../../src/alerting/rules/group-records.ts'
import { defaultRuleFlags } from '../../../../src/alerting/rules/options.ts'
import { addressesOf, hashOf, RuleRecords } from '../../../../src/alerting/rules/records.ts'
import { openRules } from '../../../../src/alerting/rules/rule-state.ts'
import { memoryRuleStore, RecordingAppender, vectorOf } from '../../../support/rules.ts'

const startMs = 1_000_000
const down = { kind: 'alert', name: 'Down', expr: 'up', forMs: 0, keepFiringForMs: 0, labels: [], annotations: [] }
const recording = { kind: 'record', name: 'm', expr: 'up', labels: [] }
const jobsOf = (alerts) => Array.from(alerts, ({ labels }) => labels.at(-1)).join('')

/** Records that all groups share, as the nodes of a hive do. */
function hiveOf(flags = defaultRuleFlags) {
  const hive = { nowMs: startMs, downMs: 0, written: [] }
  const publish = ({ body }) => hive.written.push(unpackRecord(body))
  const records = (hive.records = new RuleRecords({ publish, isShared: true }))
  const store = { ...memoryRuleStore(records), uptime: { downMs: () => hive.downMs } }
  const environment = { store, flags, features: allFeatures, nowMs: () => hive.nowMs, nameOf: ({ name }) => name }
  /** Starts a group. Its `evaluate` moves the clock, and gives the first rule an alert for each letter. */
  hive.open = ({ rules = [down], name = 'g', intervalMs = 10_000 } = {}) => {
    const options = { name, labels: [], rules }
    records.configure(addressesOf(options, name))
    const opened = finishSteps(openRules(options, environment))
    const [rule] = opened
    const group = new GroupRecords(options, opened, intervalMs, environment)
    group.load()
    async function evaluate(jobs, afterMs = 0) {
      const timeMs = (hive.nowMs += afterMs)
      group.load()
      await rule.alerting?.evaluate(vectorOf(...Array.from(jobs, (job) => [{ job }, 0])), {
        timeMs,
        limit: 0,
        expanded: () => {},
      })
      for (const one of opened) group.save(one, timeMs)
      return hive.written.splice(0).map(({ alerts }) => jobsOf(alerts))
    }
    return { options, group, rule, rules: opened, evaluate, jobs: () => jobsOf(rule.alerting.active.values()) }
  }
  return hive
}

describe('writing', () => {
  it.each([
    [10_000, 60_000],
    [90_000, 90_000],
  ])(
    'with an interval of %i ms, a record is written at each change, and with alerts every %i ms',
    async (intervalMs, refreshMs) => {
      const { evaluate } = hiveOf().open({ intervalMs })
      const written = []
      for (const [jobs, afterMs] of [['', 0], ['', refreshMs], ['a', 1], ['a', refreshMs - 1], ['a', 1], ['ab', 1]])
      written.push(await evaluate(jobs, afterMs)) // prettier-ignore
      expect(written).toEqual([[''], [], ['a'], [], ['a'], ['ab']])
    },
  )

  it.each([
    { name: 'a small record is written at once', bytes: 250_000, afterMs: 1, writes: 1 },
    { name: 'a large record waits', bytes: 300_000, afterMs: 15_000, writes: 0 },
    { name: 'a large record is written after its wait', bytes: 300_000, afterMs: 15_100, writes: 1 },
    { name: 'a huge record waits longer', bytes: 2_000_000, afterMs: 59_999, writes: 0 },
    { name: 'a huge record waits a minute at most', bytes: 2_000_000, afterMs: 60_000, writes: 1 },
  ])('a change of $name', async ({ bytes, afterMs, writes }) => {
    const { rule, evaluate } = hiveOf().open({ rules: [{ ...down, annotations: ['text', 'x'.repeat(bytes)] }] })
    await evaluate('a')
    rule.alerting.forget()
    expect(await evaluate('', afterMs)).toHaveLength(writes)
  })

  it('a record lists the series that the rule has written, and those that it has yet to end', async () => {
    const hive = hiveOf()
    for (const job of ['a', 'b']) {
      const { group, rule } = hive.open({ rules: [recording] })
      await rule.written.write(vectorOf([{ job }, 0]), startMs, new RecordingAppender())
      group.save(rule, startMs)
    }
    const [a, b] = ['a', 'b'].map((job) => hashOf(['job', job]))
    expect(hive.written.map(({ series }) => [...series])).toEqual([[a], [a, b]])
  })

  it('a change of series is written also when alerts have changed as often', async () => {
    const { rule, evaluate } = hiveOf().open()
    await evaluate('')
    await rule.written.write(vectorOf([{ job: 'a' }, 0], [{ job: 'b' }, 0]), startMs, new RecordingAppender())
    expect(await evaluate('a')).toEqual(['a'])
  })

  it.each([
    ['is unchanged', {}, []],
    ['has moved to another group', { name: 'h' }, ['a']],
    ['was edited', { rules: [{ ...down, expr: 'other' }] }, ['a']],
  ])('a rule that %s writes its loaded record only to give it a new address', async (_, changes, want) => {
    const hive = hiveOf()
    await hive.open().evaluate('a')
    expect(await hive.open(changes).evaluate('a', 10_000)).toEqual(want)
  })

  it('a group that is renamed while it runs takes the records of its new name', async () => {
    const hive = hiveOf()
    const { options, evaluate } = hive.open()
    await evaluate('a')
    const added = hive.open()
    options.name = 'dir/g'
    hive.records.configure([...addressesOf(added.options, 'g'), ...addressesOf(options, 'dir/g')])
    await evaluate('ab', 10_000)
    expect(hive.records.published().map(({ place }) => place)).toEqual(['g;0', 'dir/g;0'])
  })

  it('a group without a store, or that has not loaded yet, writes nothing', () => {
    const { options, rules, rule } = hiveOf().open()
    const [alone, unloaded] = [undefined, memoryRuleStore()].map(
      (store) => new GroupRecords(options, rules, 1, { store, flags: defaultRuleFlags }),
    )
    alone.load()
    for (const group of [alone, unloaded]) group.save(rule, startMs)
    expect([alone.has(rule), unloaded.has(rule), unloaded.isContinued(rule)]).toEqual([false, false, false])
  })
})

describe('loading', () => {
  it.each([
    { name: 'four minutes', intervalMs: 1_000, validMs: 240_000, downMs: 0 },
    { name: 'four long intervals', intervalMs: 100_000, validMs: 400_000, downMs: 0 },
    { name: 'four minutes and a downtime', intervalMs: 1_000, validMs: 740_000, downMs: 500_000 },
  ])('alerts are outdated after $name', async ({ intervalMs, validMs, downMs }) => {
    const hive = hiveOf({ ...defaultRuleFlags, resendDelayMs: 1_000 })
    await hive.open({ intervalMs }).evaluate('a')
    const jobsAfter = (afterMs) =>
      Object.assign(hive, { nowMs: startMs + afterMs, downMs })
        .open()
        .jobs()
    expect([jobsAfter(validMs), jobsAfter(validMs + 1)]).toEqual(['a', ''])
  })

  it.each([
    [240_000, 'ab'],
    [240_001, 'b'],
  ])(
    'a node that was frozen for %i ms merges its alerts with the record, unless they are outdated',
    async (frozenMs, want) => {
      const hive = hiveOf()
      const frozen = hive.open()
      const other = hive.open()
      await frozen.evaluate('a')
      hive.nowMs += frozenMs
      await other.rule.alerting.evaluate(vectorOf([{ job: 'b' }, 0]), { timeMs: hive.nowMs, limit: 0 })
      other.group.save(other.rule, hive.nowMs)
      frozen.group.close()
      expect(jobsOf(hive.written.at(-1).alerts)).toBe(want)
    },
  )

  it('a rule that has found alerts before its first record arrives writes both', async () => {
    const hive = hiveOf()
    const first = hive.open()
    const second = hive.open()
    await second.rule.alerting.evaluate(vectorOf([{ job: 'b' }, 0]), { timeMs: startMs, limit: 0 })
    await first.evaluate('a')
    expect(await second.evaluate('ab')).toEqual(['ba'])
  })

  it('a rule that has loaded the records of two nodes writes the alerts of both', async () => {
    const hive = hiveOf()
    const first = hive.open()
    const second = hive.open()
    await first.evaluate('a')
    const third = hive.open()
    await second.rule.alerting.evaluate(vectorOf([{ job: 'b' }, 0]), { timeMs: startMs, limit: 0 })
    second.group.save(second.rule, startMs)
    hive.written.length = 0
    expect(await third.evaluate('ab')).toEqual(['ab'])
  })

  it('a rule does not load what it has written itself', async () => {
    const { rule, evaluate } = hiveOf().open()
    await evaluate('a')
    expect([await evaluate('a', 10_000), rule.loadedMs]).toEqual([[], -Infinity])
  })

  it.each([
    { name: 'stay within ten seconds', aheadMs: 10_000, slotMs: startMs + 10_000, seenAtMs: startMs + 10_000 },
    { name: 'move to the present beyond that', aheadMs: 10_001, slotMs: startMs, seenAtMs: startMs - 60_000 },
  ])('times that are ahead $name', ({ aheadMs, slotMs, seenAtMs }) => {
    const { group, rule } = hiveOf().open()
    const recordedMs = startMs + aheadMs
    group.apply(rule, {
      slotMs: recordedMs,
      lackedMs: recordedMs - 5,
      alerts: [pendingAlert([], [], 0, recordedMs)],
      series: [],
    })
    expect([...rule.alerting.active.values()]).toMatchObject([{ activeAtMs: slotMs, seenAtMs }])
    expect([rule.alerting.slotMs, rule.lackedMs, rule.loadedMs]).toEqual([slotMs, slotMs - 5, startMs])
  })
})

describe('the end of a group', () => {
  it.each([
    ['the latest slot of its alerts', 'a', 10_000, [startMs + 10_000]],
    ['nothing if that slot is recorded', 'a', 0, []],
    ['nothing without alerts', '', 10_000, []],
  ])('writes %s, and nothing afterwards', async (_, jobs, afterMs, want) => {
    const hive = hiveOf()
    const { group, evaluate } = hive.open()
    await evaluate(jobs)
    await evaluate(jobs, afterMs)
    group.close()
    expect(hive.written.splice(0).map(({ slotMs }) => slotMs)).toEqual(want)
    expect(await evaluate('b', 10_000)).toEqual([])
  })

  it('loads nothing when it is closed again', async () => {
    const hive = hiveOf()
    const { group, evaluate, jobs } = hive.open()
    await evaluate('')
    group.close()
    await hive.open().evaluate('a', 10_000)
    group.close()
    expect(jobs()).toBe('')
  })

  it('writes changes that are not recorded yet', async () => {
    const hive = hiveOf()
    const { group, rule, evaluate } = hive.open()
    await evaluate('a')
    rule.alerting.forget()
    group.close()
    expect(hive.written).toMatchObject([{ alerts: [] }])
  })

  it('pairs the rules that a reload keeps', async () => {
    const hive = hiveOf()
    const old = hive.open({ rules: [down, recording] })
    await old.evaluate('')
    const next = hive.open({ rules: [{ ...down, name: 'New' }, recording] })
    await next.evaluate('')
    const pairs = next.group
      .pairs(old.group)
      .map(([rule, before]) => [next.rules.indexOf(rule), old.rules.indexOf(before)])
    expect([pairs, old.rules.map((rule) => old.group.isContinued(rule))]).toEqual([[[1, 1]], [false, true]])
  })
})
