// Which record belongs to which rule, which version wins, and which records are published and kept.
import { describe, expect, it } from 'vitest'
import { packRecord, unpackRecord } from '../../../../protocols/bus/rule-records.ts'
import { pendingAlert } from '../../../../src/alerting/rules/alerting-rule.ts'
import { addressesOf, addressSteps, RuleRecords } from '../../../../src/alerting/rules/records.ts'

const mebibyte = 1 << 20
/** `g1` is the rule in group g with expression 1. */
const rule = (name, identity = 'Down') => ({ identity, place: name[0], exprHash: Number(name[1]) })
const record = (slotMs, more = {}) => ({
  slotMs,
  refreshMs: 0,
  lackedMs: 0,
  alerts: [],
  series: new Float64Array(0),
  ...more,
})
const entry = (name, id, version = 1, body = Uint8Array.of(1)) => ({ kind: 'record', ...rule(name), id, version, body })
const idsOf = (records) => records.published().map(({ id }) => id)

function nodeOf(isShared = true) {
  const node = { sent: [] }
  node.records = new RuleRecords({ publish: (one) => node.sent.push(one), isShared })
  return node
}

describe('addresses', () => {
  const down = { kind: 'alert', name: 'Down', expr: 'up', labels: [] }
  const addressOf = (group, changes = {}) =>
    addressesOf({ labels: [], rules: [{ ...down, ...changes }], ...group }, 'g')[0]

  it('tenant, kind, name and labels identify a rule, and its expression does not', () => {
    const rules = [{}, { kind: 'record' }, { name: 'Up' }, { labels: ['a', 'b'] }].map((changes) =>
      addressOf({}, changes),
    )
    expect(new Set([...rules, addressOf({ owner: ['team', 'a'] })].map(({ identity }) => identity)).size).toBe(5)
    expect(addressOf({ labels: ['a', 'b'] })).toEqual(rules[3])
    expect(addressOf({}, { expr: 'other' }).identity).toBe(rules[0].identity)
  })

  it('are numbered among namesakes, and computed once for each name of the group', () => {
    const group = { labels: [], rules: [down, { ...down, name: 'Up' }, down] }
    expect(addressesOf(group, 'g')).toBe(addressesOf(group, 'g'))
    expect(addressesOf(group, 'h').map(({ place }) => place)).toEqual(['h;0', 'h;0', 'h;1'])
    // A reload may pause after each rule
    expect([...addressSteps(group, 'i')]).toHaveLength(3)
  })
})

describe('after a reload', () => {
  it.each([
    ['unchanged rules keep their records', 'g1 h1', 'g1 h1', 'g1 h1'],
    ['a record follows the expression before the group', 'g1 h2', 'g2 h1', 'h2 g1'],
    ['edited rules keep the records of their groups', 'g1 h2', 'g3 h4', 'g1 h2'],
    ['a rule that is both edited and moved gets the newest record that is left', 'g1 h2 i3', 'j4 i3', 'h2 i3'],
    ['a copy of a rule gets no record', 'g1', 'h1 g1', '- g1'],
    ['a rule keeps its record beside that of a removed rule', 'g1 h2', 'g1', 'g1'],
  ])('%s', (_, before, after, want) => {
    for (const records of [new RuleRecords(), nodeOf().records]) {
      const [old, next] = [before, after].map((names) => names.split(' ').map((name) => rule(name)))
      records.configure(old)
      old.forEach((one, i) => records.write(one, null, record(i + 1)))
      records.configure(next)
      const found = next.map((one) => records.find(one, null))
      expect(found.map((one) => (one === undefined ? '-' : one.place + one.exprHash)).join(' ')).toBe(want)
    }
  })

  it('only a lone server gives a rule the record of a group that it has never had', () => {
    const found = [new RuleRecords(), nodeOf().records].map((records) => {
      records.configure([rule('g1')])
      for (const id of [8, 7, 9]) records.merge(entry('h2', id))
      return records.find(rule('g1'), null)?.id
    })
    expect(found).toEqual([7, undefined])
  })

  it('a rule gets the newest of several records, and keeps it when another one is written', () => {
    const records = new RuleRecords()
    records.configure([rule('g1')])
    for (const one of [entry('h1', 7, 1), entry('i1', 8, 2)]) records.merge(one)
    expect(records.find(rule('g1'), null).id).toBe(8)
    records.merge(entry('h1', 7, 3))
    expect(records.find(rule('g1'), null).id).toBe(8)
  })

  it('a record is continued while a configured rule has it', () => {
    const records = new RuleRecords()
    records.configure([rule('g1'), rule('h2')])
    const ids = ['g1', 'h2'].map((name) => records.write(rule(name), null, record(1)).id)
    expect(ids.map((id) => records.isContinued(rule('g1'), id))).toEqual([true, true])
    records.configure([rule('i2')])
    expect([ids.map((id) => records.isContinued(rule('g1'), id)), records.hasRules]).toEqual([[false, true], true])
    records.configure([])
    expect(records.hasRules).toBe(false)
  })

  it('a new rule does not overwrite the record of a rule that has left its place', () => {
    const records = new RuleRecords()
    records.configure([rule('g1')])
    const { id } = records.write(rule('g1'), null, record(1))
    records.configure([rule('h1')])
    records.write(rule('h1'), id, record(2))
    records.configure([rule('g1'), rule('h1')])
    records.write(rule('g1'), null, record(3))
    expect(['g1', 'h1'].map((name) => records.find(rule(name), null).version)).toEqual([3, 2])
  })
})

describe('between nodes', () => {
  it('a rule has one record, whichever node begins it', () => {
    const here = nodeOf()
    const there = nodeOf()
    for (const { records } of [here, there]) records.configure([rule('g1')])
    here.records.write(rule('g1'), null, record(1))
    there.records.write(rule('g1'), null, record(2))
    here.records.merge(there.sent[0])
    expect(here.records.published()).toEqual(there.sent)
    expect(here.records.write(rule('g1'), null, record(3)).id).toBe(there.sent[0].id)
  })

  it('each write has a higher version, also if its slot is older', () => {
    const records = new RuleRecords()
    expect([10, 10, 5, 20].map((slotMs) => records.write(rule('g1'), 7, record(slotMs)).version)).toEqual([
      10, 11, 12, 20,
    ])
  })

  it.each([
    { name: 'a higher version wins', version: 6, byte: 1, wins: true },
    { name: 'higher bytes win within a version', version: 5, byte: 3, wins: true },
    { name: 'an equal record does not win', version: 5, byte: 2, wins: false },
    { name: 'lower bytes lose within a version', version: 5, byte: 1, wins: false },
    { name: 'a lower version loses', version: 4, byte: 3, wins: false },
  ])('$name', ({ version, byte, wins }) => {
    const { records } = nodeOf()
    const known = entry('g1', 7, 5, Uint8Array.of(2))
    const other = entry('g1', 7, version, Uint8Array.of(byte))
    expect([records.merge(known), records.merge(other)]).toEqual([true, wins])
    expect(records.find(rule('g1'), 7)).toBe(wins ? other : known)
  })

  it.each(['h1', 'g2'])('a record that another node has changed to %s goes to that rule', (name) => {
    const { records } = nodeOf()
    const other = rule(`h${name[1]}`)
    records.configure([rule('g1'), other])
    records.merge(entry('g1', 7))
    expect(records.find(other, null)).toBe(undefined)
    records.merge(entry(name, 7, 2))
    expect([records.find(rule('g1'), null), records.find(other, null)?.id]).toEqual([undefined, 7])
  })
})

describe('limits', () => {
  it('a sweep forgets only old records of removed rules', () => {
    const { records } = nodeOf()
    records.configure([rule('g1'), rule('g1', 'Without a record')])
    for (const one of [entry('g1', 1, 5), entry('h2', 2, 9), entry('i3', 3, 10)]) records.merge(one)
    records.sweep(10)
    expect(idsOf(records)).toEqual([1, 3])
    records.sweep(11)
    expect(idsOf(records)).toEqual([1])
    records.configure([rule('g1', 'Without a record')])
    records.sweep(11)
    expect([idsOf(records), records.hasRules]).toEqual([[], true])
  })

  it.each([
    [0, [1, 2, 3]],
    [1, [2, 3]],
  ])('removed rules keep 8 MiB of records, the latest removed first: %i bytes more', (moreBytes, kept) => {
    const { records } = nodeOf()
    const rules = ['g1', 'h2', 'i3'].map((name) => rule(name))
    records.configure(rules)
    records.merge(entry('g1', 1, 5, new Uint8Array(4 * mebibyte + moreBytes)))
    records.merge(entry('h2', 2, 5, new Uint8Array(4 * mebibyte)))
    records.merge(entry('i3', 3, 5))
    records.configure(rules.slice(1))
    records.sweep(5)
    records.configure(rules.slice(2))
    expect(idsOf(records)).toEqual(kept)
  })

  it.each([
    [0, 2],
    [1, 0],
  ])('a record above 8 MiB has no annotations: %i bytes more', (moreBytes, texts) => {
    const annotated = (length) => record(1, { alerts: [pendingAlert([], ['text', 'x'.repeat(length)], 0, 0)] })
    const otherBytes = packRecord(annotated(100_000)).length - 100_000
    const { body } = new RuleRecords().write(rule('g1'), 7, annotated(8 * mebibyte - otherBytes + moreBytes))
    expect(unpackRecord(body).alerts[0].annotations.length).toBe(texts)
  })

  it('a record above 32 MiB stays in the memory of its node', () => {
    const node = nodeOf()
    node.records.write(rule('g1'), 7, record(1, { series: new Float64Array(4 * mebibyte) }))
    node.records.merge(entry('h2', 8, 1, new Uint8Array(32 * mebibyte)))
    expect([node.sent.length, idsOf(node.records), node.records.find(rule('g1'), 7).version]).toEqual([0, [8], 1])
  })
})

describe('when the record of the other side of a partition wins', () => {
  const firing = {
    ...pendingAlert(['alertname', 'Down'], [], 1, 1_000),
    state: 'firing',
    firedAtMs: 1_000,
    validUntilMs: 241_000,
  }
  const resolvedAt = (resolvedAtMs) => ({ ...firing, state: 'inactive', seenAtMs: resolvedAtMs - 1, resolvedAtMs })

  it.each([
    { name: 'an alert that it lacks is added', winner: record(2_000), states: ['firing'] },
    {
      name: 'an earlier resolution is replaced',
      winner: record(2_000, { alerts: [resolvedAt(500)] }),
      states: ['firing'],
    },
    { name: 'a later resolution stays', winner: record(2_000, { alerts: [resolvedAt(1_500)] }), states: ['inactive'] },
    { name: 'an alert that has expired is left out', winner: record(241_000), states: [] },
  ])('$name', ({ winner, states }) => {
    const loser = nodeOf()
    const other = nodeOf()
    loser.records.write(rule('g1'), 1, record(1_000, { alerts: [firing] }))
    loser.records.merge(other.records.write(rule('g1'), 1, winner))
    for (const sent of loser.sent) other.records.merge(sent)
    expect(unpackRecord(other.records.find(rule('g1'), 1).body).alerts.map(({ state }) => state)).toEqual(states)
  })
})
