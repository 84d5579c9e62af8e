// Which rules depend on a recording rule that cannot read its samples, and for how long.
import { expect, it } from 'vitest'
import { afterMissingSample, incompleteInput } from '../../../../src/alerting/rules/recorded-inputs.ts'
import { addressesOf, RuleRecords } from '../../../../src/alerting/rules/records.ts'

const recording = { kind: 'record', name: 'slo:30d', expr: 'x', labels: ['slo', 'shop'] }
const record = { slotMs: 0, alerts: [] }
const addressOf = (owner) => addressesOf({ labels: [], owner, rules: [recording] }, 'g')[0]
const [ann, bob] = ['ann', 'bob'].map((name) => ['team', name])

it.each([
  ['slo:30d > 1', {}, true],
  ['up or rate(slo:30d{slo=~"s.+", job="a"}[5m])', {}, true],
  ['{__name__=~"slo:.+"}', {}, true],
  ['slo:30d{slo="bank"}', {}, false],
  ['slo:5m', {}, false],
  ['{slo="shop"}', {}, false],
  ['slo:30d', { options: recording }, false],
  ['slo:30d', { reader: ann }, true],
  ['slo:30d', { writer: ann, reader: ann }, true],
  ['slo:30d', { writer: ann, reader: bob }, false],
  ['slo:30d', { writer: ann }, false],
])('%s with %j: %s', (query, { writer, reader, options = { kind: 'alert', name: 'A', labels: [] } }, isIncomplete) => {
  const entry = new RuleRecords().write(addressOf(writer), null, record, 100)
  const found = incompleteInput({ query, options }, { labels: [], owner: reader }, [entry], {})
  expect(found).toEqual(isIncomplete ? { metric: 'slo:30d', untilMs: 100 } : null)
})

it('other nodes know of the failure until it expires, or the rule has written samples', () => {
  const other = new RuleRecords()
  const records = new RuleRecords({
    publish: (entry) => other.merge(entry),
    isShared: true,
  })
  const { id } = records.write(addressOf(), null, record, 100)
  expect([99, 100].map((timeMs) => other.incompleteAt(timeMs).length)).toEqual([1, 0])
  records.write(addressOf(), id, record)
  expect(other.incompleteAt(99)).toEqual([])
})

it('a missing sample counts for the lookback and at most two minutes more', () => {
  const rule = { incompleteUntilMs: 0 }
  const times = [0, 60_000, 75_000].map(
    (sampleMs) => (rule.incompleteUntilMs = afterMissingSample(rule, sampleMs, 300_000)),
  )
  expect(times).toEqual([420_000, 420_000, 495_000])
})

it('a rule with several incomplete inputs depends on the one that stays so longest', () => {
  const entries = [100, 300, 200].map((untilMs) => new RuleRecords().write(addressOf(), null, record, untilMs))
  const rule = { query: 'slo:30d', options: { kind: 'alert', name: 'A', labels: [] } }

  expect(incompleteInput(rule, { labels: [] }, entries, {})).toMatchObject({ untilMs: 300 })
})
