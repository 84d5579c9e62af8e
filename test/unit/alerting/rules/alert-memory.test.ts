// Careless alerting rules keep to their share of the memory, say so, and leave room for others.
import { expect, it } from 'vitest'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../../../src/core/base/metrics.ts'
import { valueLabelWarning } from '../../../../protocols/http/value-label.ts'
import { allFeatures } from '../../../../src/promql/parse/parse.ts'
import { AlertMemory } from '../../../../src/alerting/rules/alert-memory.ts'
import { EvaluationPlaces } from '../../../../src/alerting/rules/group-queries.ts'
import { GroupState } from '../../../../src/alerting/rules/group.ts'
import { ruleSettings } from '../../../../src/alerting/rules/environment.ts'
import { defaultRuleFlags } from '../../../../src/alerting/rules/options.ts'
import { RuleMetrics } from '../../../../src/alerting/rules/rule-metrics.ts'
import { RecordingAppender, vectorOf } from '../../../support/rules.ts'

const totalBytes = 1 << 20
const pods = (count, value = 1) =>
  vectorOf(...Array.from({ length: count }, (_, i) => [{ pod: `p${1000 + count - i}` }, value]))
const listing = (count) => ({
  annotations: ['all', `{{ range query "${count}" }}{{ .Labels.pod }} is down; {{ end }}`],
})
const age = { labels: ['age', '{{ $value }}'] }

/** A group with one rule. The query of a template is the number of pods that it returns. */
function rigOf(rule = {}, alertMemory = new AlertMemory(totalBytes), tenant = 'shop') {
  let result
  const rig = { sent: [], queries: 0, exemptions: [], nowMs: 0 }
  const appender = new RecordingAppender()
  const open = appender.open.bind(appender)
  appender.open = (labels, isExempt) => (rig.exemptions.push(isExempt), open(labels))
  const rules = [
    { kind: 'alert', name: 'A', expr: 'x', forMs: 0, keepFiringForMs: 0, labels: [], annotations: [], ...rule },
  ]
  const options = {
    name: 'g',
    file: 'f',
    queryOffsetMs: null,
    limit: 0,
    labels: [],
    rules,
    ...(tenant && { owner: ['team', tenant], isLimited: true }),
  }
  rig.group = new GroupState(options, 1_000, false, {
    query: async (expr) => (expr === 'x' ? result : (rig.queries++, pods(Number(expr)))),
    notify: (_, alerts) => rig.sent.push(...alerts),
    nowMs: () => rig.nowMs,
    monotonicMs: () => rig.nowMs,
    logger: silentLogger,
    metrics: new RuleMetrics(new MetricsRegistry()),
    flags: defaultRuleFlags,
    features: allFeatures,
    settings: ruleSettings([], 0),
    places: new EvaluationPlaces(0),
    appender,
    alertMemory,
  })
  rig.evaluate = async (...results) => {
    for (result of results) await rig.group.evaluate((rig.nowMs += 1_000))
    return rig.group.status().rules[0]
  }
  return rig
}
const changing = (evaluations, count) => Array.from({ length: evaluations }, (_, i) => pods(count, i))

it('shortens annotations only while they do not fit, and queries once for all alerts', async () => {
  const rig = rigOf(listing(200))
  const many = await rig.evaluate(pods(100))
  expect([many.health, many.lastError]).toEqual([
    'ok',
    'annotations are shortened to 256 characters to fit the memory limit',
  ])
  expect([rig.sent.length, rig.queries]).toEqual([100, 1])
  expect(rig.sent[0].annotations[1]).toMatch(/^(?=.{256}$)p1200 is down; .*\[shortened to fit the memory limit\]$/)
  const few = await rig.evaluate(pods(10))
  expect([few.lastError, few.alerts[0].annotations[1].length]).toEqual(['', 3_000])
})

it.each(['', 'x'])('shortens a fixed text between characters: %j', async (start) => {
  const { alerts } = await rigOf({ annotations: ['a', start + '🔥'.repeat(999)] }).evaluate(pods(100))
  expect(alerts[0].annotations[1]).toContain('🔥... [shortened')
})

it('drops new alerts at the limit, and keeps the known ones', async () => {
  const rig = rigOf()
  const full = await rig.evaluate(pods(157))
  expect([full.health, full.alerts.length]).toEqual(['ok', 157])
  const over = await rig.evaluate(pods(158))
  expect([over.health, over.lastError, over.alerts]).toEqual([
    'err',
    expect.stringContaining('1 new alerts are dropped'),
    full.alerts,
  ])
})

it('leaves room for other tenants and other rules, and returns it when groups end', async () => {
  const memory = new AlertMemory(totalBytes)
  const careless = Array.from({ length: 8 }, () => rigOf(listing(200), memory))
  await Promise.all(careless.map((rig) => rig.evaluate(pods(200))))
  const own = rigOf({}, memory)
  const other = rigOf({}, memory, 'bank')
  expect([(await own.evaluate(pods(10))).health, (await other.evaluate(pods(50))).health]).toEqual(['ok', 'ok'])
  for (const { group } of [...careless, own, other]) group.close()
  expect(memory.open().roomBytes()).toBe(totalBytes / 2)
})

it.each([
  { name: 'a few alerts of another tenant', teams: 1, each: 3, admitted: 3 },
  { name: 'a hundredth of its room for another tenant', teams: 1, each: 4, admitted: 3 },
  { name: 'a tenth of its room for all tenants', teams: 40, each: 1, admitted: 28 },
])('a shared rule that one tenant has filled still takes $name', async ({ teams, each, admitted }) => {
  const rig = rigOf({}, new AlertMemory(totalBytes, () => 'team'), '')
  const of = (team, count) => Array.from({ length: count }, (_, i) => [{ pod: `p${1000 + i}`, team }, 1])
  const others = Array.from({ length: teams }, (_, i) => of(`t${100 + i}`, each)).flat()
  const all = vectorOf(...of('shop', 400), ...others)
  await rig.evaluate(vectorOf(...of('shop', 400)), all, all)
  const ofShop = rig.sent.filter(({ labels }) => labels.includes('shop')).length
  expect([ofShop, rig.sent.length - ofShop]).toEqual([315, admitted])
})

it('sends the start and end of alerts with a changing label, but bounds their memory and series', async () => {
  const memory = new AlertMemory(totalBytes)
  const rig = rigOf(age, memory)
  const { lastError } = await rig.evaluate(...changing(10, 100))
  expect(lastError).toMatch(/has made 512 within an hour; the label "age" contains the value/)
  expect([rig.sent.length, rig.exemptions.length, rig.exemptions.filter(Boolean).length]).toEqual([1_900, 512, 30])
  expect(totalBytes - 2 * memory.open().roomBytes()).toBeLessThanOrEqual(totalBytes / 4)
  rig.nowMs += 3_600_000
  expect((await rig.evaluate(pods(100))).health).toBe('ok')
})

it('counts alerts that keep firing', async () => {
  expect((await rigOf({ ...age, keepFiringForMs: 60_000 }).evaluate(...changing(5, 100))).alerts).toHaveLength(155)
})

it.each([
  [1_024, 'p1001 is down'],
  [1_025, 'reads 1025 series, and the memory limit allows 1024'],
])('sends an alert whose template reads %i series', async (count, text) => {
  expect((await rigOf(listing(count)).evaluate(pods(1))).alerts[0].annotations[1]).toContain(text)
})

it.each([
  ['{{$value}}', true],
  ['over {{ printf "%.1f" .Value }}', true],
  ['{{ query "up" | first | value }}', true],
  ['{{- if gt $value 9.0 }}page{{ else if gt $value 1.0 }}ticket{{ end }}', false],
  ['{{ $labels.value }} $value', false],
])('warns of the label %s: %s', (template, warns) => {
  expect(valueLabelWarning([['a', template]]) !== '').toBe(warns)
})
