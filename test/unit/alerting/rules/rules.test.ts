import { expect, it } from 'vitest'
import { labelsFromObject, labelsToObject, printSeries } from '../../../../src/core/model/labels.ts'
import { staleNaN } from '../../../../src/core/model/staleness.ts'
import { allFeatures } from '../../../../src/promql/parse/parse.ts'
import type { AlertEvaluation } from '../../../../src/alerting/rules/alerting-rule.ts'
import { AlertingRule, needsSending, resolvedRetentionMs } from '../../../../src/alerting/rules/alerting-rule.ts'
import { dependencyFinder } from '../../../../src/alerting/rules/dependencies.ts'
import { readExpression } from '../../../../src/alerting/rules/expression.ts'
import type { AlertingRuleOptions } from '../../../../src/alerting/rules/options.ts'
import type { QueryVector } from '../../../../src/alerting/rules/querying.ts'
import { keepsSeries } from '../../../../src/alerting/rules/recorded-metadata.ts'
import { recordSamples } from '../../../../src/alerting/rules/recording-rule.ts'
import { writtenMatchers } from '../../../../src/alerting/rules/left-series.ts'
import { olderRecord } from '../../../../src/alerting/rules/older-records.ts'
import { overrideLabels } from '../../../../src/core/model/label-changes.ts'
import { groupPhaseMs, slotBefore } from '../../../../src/alerting/rules/slots.ts'
import { xxhash64 } from '../../../../src/core/base/xxhash64.ts'
import { labelsMap } from '../../../../src/alerting/template/alert-template.ts'
import { vectorOf } from '../../../support/rules.ts'

const minute = 60_000
const position = { line: 1, column: 1 }

it.each([
  // The slot that Prometheus takes at or before 1700000000000 for a group called node
  { file: '/etc/prometheus/rules/alerts.yml', intervalMs: minute, slotMs: 1699999964244 },
  { file: '/etc/prometheus/rules/alerts.yml', intervalMs: 15_000, slotMs: 1699999994244 },
  { file: 'a', intervalMs: minute, slotMs: 1699999960536 },
  { file: '', intervalMs: 100, slotMs: 1699999999930 },
])('slots are those of Prometheus: $file $intervalMs', ({ file, intervalMs, slotMs }) => {
  expect(slotBefore(1_700_000_000_000, intervalMs, groupPhaseMs(file, 'node', intervalMs))).toBe(slotMs)
})

it('xxhash64', () => {
  expect(xxhash64(new Uint8Array()).toString(16)).toBe('ef46db3751d8e999')
  expect(xxhash64(new TextEncoder().encode('abc')).toString(16)).toBe('44bc2cf5ad770999')
})

it.each([
  [{ a: '1', c: '3' }, ['b', '2'], { a: '1', b: '2', c: '3' }],
  [{ a: '1', c: '3' }, ['a', '', 'c', '4', 'd', '5'], { c: '4', d: '5' }],
  [{}, ['x', '', 'y', '1'], { y: '1' }],
])('overrides labels: %j + %j', (labels, changes, want) => {
  expect(labelsToObject(overrideLabels(labelsFromObject(labels as Record<string, string>), changes))).toEqual(want)
})

it('records under the rule name and labels', () => {
  const samples = recordSamples(
    'job:up',
    ['job', 'api', 'old', ''],
    vectorOf([{ __name__: 'up', job: 'x', old: '1', z: '1' }, 5]),
    0,
  )
  expect(samples.labels.map(printSeries)).toEqual(['job:up{job="api", z="1"}'])
  expect([...samples.values]).toEqual([5])
})

const stored = vectorOf([{ __name__: 'hits_total', __type__: 'summary', __unit__: 'hits', a: '1' }, 1])
const counted = { type: 'counter', unit: 'hits', help: 'Hits.' }
it.each([
  {
    name: 'is unknown by default',
    expression: 'hits_total',
    given: null,
    isWorkedOut: false,
    isLabelled: false,
    series: 'r{a="1"}',
    metadata: { type: 'unknown', unit: '', help: '' },
  },
  {
    name: 'is taken from the rule',
    expression: 'hits_total',
    given: counted,
    isWorkedOut: false,
    isLabelled: false,
    series: 'r{a="1"}',
    metadata: counted,
  },
  {
    name: 'can be added as labels',
    expression: 'sum(hits_total)',
    given: counted,
    isWorkedOut: false,
    isLabelled: true,
    series: 'r{__type__="counter", __unit__="hits", a="1"}',
    metadata: counted,
  },
  {
    name: 'is kept by a filter',
    expression: 'hits_total > 0',
    given: null,
    isWorkedOut: true,
    isLabelled: false,
    series: 'r{a="1"}',
    metadata: { type: 'counter', unit: '', help: '' },
  },
  {
    name: 'is kept by a selection of series',
    expression: 'topk(1, hits_total and x)',
    given: null,
    isWorkedOut: true,
    isLabelled: true,
    series: 'r{__type__="summary", __unit__="hits", a="1"}',
    metadata: { type: 'summary', unit: 'hits', help: '' },
  },
  {
    name: 'ignores a replaced type label',
    expression: 'label_replace(hits_total, "__type__", "x", "", "")',
    given: null,
    isWorkedOut: true,
    isLabelled: true,
    series: 'r{__type__="gauge", a="1"}',
    metadata: { type: 'gauge', unit: '', help: '' },
  },
  {
    name: "is a gauge's after arithmetic",
    expression: 'hits_total * 2',
    given: null,
    isWorkedOut: true,
    isLabelled: true,
    series: 'r{__type__="gauge", a="1"}',
    metadata: { type: 'gauge', unit: '', help: '' },
  },
  {
    name: 'gets a derived type beside a given unit',
    expression: 'hits_total * 2',
    given: { ...counted, type: 'unknown' },
    isWorkedOut: true,
    isLabelled: true,
    series: 'r{__type__="gauge", __unit__="hits", a="1"}',
    metadata: { ...counted, type: 'gauge' },
  },
])('the metadata of a recording $name', ({ expression, given, isWorkedOut, isLabelled, series, metadata }) => {
  const { expr } = readExpression(expression, allFeatures)
  const metadataRule = { given, keepsSeries: isWorkedOut ? keepsSeries(expr) : null, isLabelled }
  const recorded = recordSamples('r', [], stored, 0, metadataRule)
  expect([recorded.labels.map(printSeries), recorded.metadata]).toEqual([[series], metadata])
})

it('a native histogram is recorded as one', () => {
  const histogram = { counterReset: 3 }
  const metadataRule = { given: { type: 'counter', unit: '', help: '' }, keepsSeries: true, isLabelled: true }
  const recorded = recordSamples(
    'r',
    [],
    { ...vectorOf([{ __name__: 'x' }, 0]), histograms: [histogram] },
    0,
    metadataRule,
  )
  expect(recorded.labels.map(printSeries)).toEqual(['r{__type__="gaugehistogram"}'])
})

it('refuses samples that become the same, and too many', () => {
  const vector = vectorOf([{ a: '1' }, 1], [{ a: '2' }, 2])
  expect(() => recordSamples('r', ['a', '3'], vector, 0)).toThrow(
    'vector contains metrics with the same labelset after applying rule labels',
  )
  expect(() => recordSamples('r', [], vector, 1)).toThrow('exceeded limit of 1 with 2 series')
  expect(recordSamples('r', [], vector, 2).labels).toHaveLength(2)
})

function alert(options: Partial<AlertingRuleOptions> = {}): AlertingRule {
  const full: AlertingRuleOptions = {
    kind: 'alert',
    name: 'Down',
    expr: 'up == 0',
    forMs: 0,
    keepFiringForMs: 0,
    labels: [],
    annotations: [],
    position,
    ...options,
  }
  return new AlertingRule(full, [])
}

function evaluation(timeMs: number, more: Partial<AlertEvaluation> = {}): AlertEvaluation {
  return {
    timeMs,
    queryOffsetMs: 0,
    limit: 0,
    externalLabels: labelsMap(['dc', 'eu']),
    externalUrl: 'http://prom/x',
    pathPrefix: '/x',
    query: () => Promise.resolve(vectorOf()),
    signal: new AbortController().signal,
    monotonicMs: () => 0,
    expanded: () => {},
    ...more,
  }
}

const down = vectorOf([{ __name__: 'up', job: 'a' }, 0])
const nothing = vectorOf()

/** States after each step of `minutes: vector`. */
async function states(
  rule: AlertingRule,
  steps: readonly (readonly [minutes: number, vector: QueryVector])[],
): Promise<string[]> {
  const out: string[] = []
  for (const [minutes, vector] of steps) {
    await rule.evaluate(vector, evaluation(minutes * minute))
    out.push([...rule.active.values()].map(({ state }) => state).join() || '-')
  }
  return out
}

it.each<[string, Partial<AlertingRuleOptions>, [number, QueryVector][], string[]]>([
  ['fires at once without for', {}, [[0, down]], ['firing']],
  ['waits for `for`', { forMs: 2 * minute }, [[0, down], [1, down], [2, down]], ['pending', 'pending', 'firing']],
  ['forgets what was pending', { forMs: 2 * minute }, [[0, down], [1, nothing], [2, down]], ['pending', '-', 'pending']],
  ['keeps what is resolved for 15 minutes', {}, [[0, down], [1, nothing], [16, nothing], [17, nothing]], ['firing', 'inactive', 'inactive', '-']],
  ['fires anew after it was resolved', {}, [[0, down], [1, nothing], [2, down]], ['firing', 'inactive', 'firing']],
  ['keeps firing', { keepFiringForMs: 2 * minute }, [[0, down], [1, nothing], [2, nothing], [3, nothing]], ['firing', 'firing', 'firing', 'inactive']],
  ['a return resets keep_firing_for', { keepFiringForMs: 2 * minute }, [[0, down], [1, nothing], [2, down], [3, nothing], [4, nothing], [5, nothing]], ['firing', 'firing', 'firing', 'firing', 'firing', 'inactive']],
  ['pending is not kept', { forMs: 5 * minute, keepFiringForMs: 5 * minute }, [[0, down], [1, nothing]], ['pending', '-']],
])('%s', async (_, options, steps, want) => {
  expect(await states(alert(options), steps)).toEqual(want)
}) // prettier-ignore

it('the retention is longer than 15 minutes after resolution, not after firing', async () => {
  const rule = alert()
  await rule.evaluate(down, evaluation(0))
  await rule.evaluate(nothing, evaluation(minute))
  await rule.evaluate(nothing, evaluation(minute + resolvedRetentionMs))
  expect(rule.active.size).toBe(1)
  await rule.evaluate(nothing, evaluation(minute + resolvedRetentionMs + 1))
  expect(rule.active.size).toBe(0)
})

it('goes back to pending where the hold time has grown', async () => {
  const before = alert({ forMs: minute })
  await states(before, [
    [0, down],
    [1, down],
  ])
  const after = alert({ forMs: 5 * minute })
  for (const [key, each] of before.active) after.active.set(key, each)
  expect(
    await states(after, [
      [2, down],
      [5, down],
    ]),
  ).toEqual(['pending', 'firing'])
})

it('writes ALERTS and ALERTS_FOR_STATE with expanded labels', async () => {
  const rule = alert({
    labels: ['gone', '{{ $labels.nope }}', 'severity', '{{ if eq $value 0.0 }}page{{ end }}'],
    forMs: minute,
  })
  await rule.evaluate(down, evaluation(90_500))
  const samples = rule.samples()
  expect(samples.labels.map((labels, i) => `${printSeries(labels)} ${samples.values[i]}`)).toEqual([
    'ALERTS{alertname="Down", alertstate="pending", job="a", severity="page"} 1',
    'ALERTS_FOR_STATE{alertname="Down", job="a", severity="page"} 90',
  ])
})

it('describes alerts without the type and unit of their metric, and finds what older versions wrote with them', async () => {
  const rule = alert({ labels: ['__type__', 'gauge', 'severity', 'page'], forMs: 60 * minute })
  const typed = vectorOf([{ __name__: 'up', __type__: 'gauge', __unit__: 'ratio', job: 'a' }, 0])
  await rule.evaluate(typed, evaluation(10 * minute))
  expect(rule.samples().labels.map(printSeries)).toEqual([
    'ALERTS{alertname="Down", alertstate="pending", job="a", severity="page"}',
    'ALERTS_FOR_STATE{alertname="Down", job="a", severity="page"}',
  ])
  expect(writtenMatchers(rule, 'ALERTS').map(({ name }) => name)).toEqual(['__name__', 'alertname', 'severity'])
  const written = (labels) =>
    labelsFromObject({ __name__: 'ALERTS_FOR_STATE', alertname: 'Down', job: 'a', severity: 'page', ...labels })
  const series = {
    labels: [written({}), written({ __type__: 'gauge' })],
    times: Float64Array.of(9 * minute, 9 * minute),
  }
  const { alerts } = await olderOf(rule, { ...series, values: Float64Array.of(120, staleNaN) }, typed, 10 * minute)
  expect(alerts).toMatchObject([{ state: 'pending', activeAtMs: 2 * minute, seenAtMs: 9 * minute }])
})

it('expands annotations, asks queries, and says where a template is at fault', async () => {
  const failures: (string | null)[] = []
  const rule = alert({
    annotations: [
      'a',
      'value {{ $value }} of {{ $labels.job }} in {{ $externalLabels.dc }} at {{ $externalURL }} {{ pathPrefix }}',
      'b',
      '{{ with query "count(up)" }}{{ . | first | value }}{{ end }} of {{ .ExternalURL }}',
      'c',
      '{{ $labels.job.x }}',
      'd',
      '{{ nope }}',
      'e',
      'plain',
    ],
  })
  const asked: unknown[] = []
  await rule.evaluate(
    vectorOf([{ job: 'a' }, 1.5]),
    evaluation(minute, {
      expanded: (failure) => void failures.push(failure),
      query: (expr, timeMs) => {
        asked.push([expr, timeMs])
        return Promise.resolve(vectorOf([{}, 42]))
      },
    }),
  )
  const [only] = rule.active.values()
  expect(labelsToObject(only!.annotations)).toEqual({
    a: 'value 1.5 of a in eu at http://prom/x /x',
    b: '42 of http://prom/x',
    c: '<error expanding template: error executing template __alert_Down: template: __alert_Down:1:122: executing "__alert_Down" at <$labels.job.x>: can\'t evaluate field x in type string>',
    d: '<error expanding template: error parsing template __alert_Down: template: __alert_Down:1: function "nope" not defined>',
    e: 'plain',
  })
  expect(asked).toEqual([['count(up)', minute]])
  expect(failures.filter((failure) => failure !== null)).toHaveLength(2)
  expect(failures).toHaveLength(5)
})

it('keeps its alerts as they are if the end of the group cancels the query of a template', async () => {
  const rule = alert({ annotations: ['a', '{{ query "up" | first | value }}'] })
  const abort = new AbortController()
  await rule.evaluate(vectorOf([{}, 1]), evaluation(0, { query: async () => vectorOf([{}, 42]) }))
  const query = async () => (abort.abort(), Promise.reject(new Error('query was canceled')))
  await expect(rule.evaluate(vectorOf([{}, 1]), evaluation(minute, { query, signal: abort.signal }))).rejects.toThrow(
    'canceled',
  )
  expect([...rule.active.values()].map(({ annotations }) => annotations)).toEqual([['a', '42']])
})

it('refuses equal label sets and too many alerts', async () => {
  const rule = alert({ labels: ['job', 'same'] })
  const two = vectorOf([{ job: 'a' }, 1], [{ job: 'b' }, 1])
  await expect(rule.evaluate(two, evaluation(0))).rejects.toThrow(
    'vector contains metrics with the same labelset after applying alert labels',
  )
  const limited = alert()
  await expect(limited.evaluate(two, evaluation(0, { limit: 1 }))).rejects.toThrow('exceeded limit of 1 with 2 alerts')
  expect(limited.active.size).toBe(0)
})

it('sends the end of an alert again after it was pending once more', async () => {
  const rule = alert({ forMs: minute })
  const sent = []
  for (const [i, vector] of [down, down, nothing, down, nothing].entries()) {
    await rule.evaluate(vector, evaluation(i * minute))
    sent.push(rule.takeUnsent(i * minute, 1_000, minute).map(({ state, resolvedAtMs }) => `${state} ${resolvedAtMs}`))
  }
  expect(sent).toEqual([[], ['firing null'], ['inactive 120000'], [], ['inactive 120000']])
})

it('sends firing alerts again after the delay and resolved ones at once', async () => {
  const rule = alert()
  await rule.evaluate(down, evaluation(0))
  const sent = (timeMs: number): string[] =>
    rule.takeUnsent(timeMs, minute, 15_000).map((each) => `${each.state} ${each.validUntilMs}`)
  expect(sent(0)).toEqual(['firing 240000'])
  expect(sent(minute)).toEqual([])
  expect(sent(minute + 1)).toEqual(['firing 300001'])
  await rule.evaluate(nothing, evaluation(minute + 2))
  expect(sent(minute + 2)).toEqual(['inactive 300002'])
  expect(sent(minute + 3)).toEqual([])
  const [resolved] = rule.active.values()
  expect(needsSending({ ...resolved!, state: 'pending' }, 1e9, 0)).toBe(false)
})

it.each([
  // In minutes. The alert begins at 0, and the server is down from minute 5 to 15
  { name: 'was firing', forMinutes: 5, grace: 10, tolerance: 60, activeSince: 0 },
  {
    name: 'was firing, and its Alertmanager has forgotten it',
    forMinutes: 5,
    grace: 10,
    tolerance: 9,
    activeSince: undefined,
  },
  { name: 'was pending', forMinutes: 6, grace: 0, tolerance: 60, activeSince: 10 },
  {
    name: 'was pending, with a `for` below the grace period',
    forMinutes: 6,
    grace: 10,
    tolerance: 60,
    activeSince: 10,
  },
  { name: 'less than the grace period was missing', forMinutes: 12, grace: 10, tolerance: 60, activeSince: 13 },
  { name: 'more was missing', forMinutes: 20, grace: 10, tolerance: 60, activeSince: 10 },
  {
    name: 'was pending, and the downtime is beyond the tolerance',
    forMinutes: 20,
    grace: 10,
    tolerance: 9,
    activeSince: undefined,
  },
])('after a downtime: $name', async ({ forMinutes, grace, tolerance, activeSince }) => {
  const rule = alert({ forMs: forMinutes * minute })
  for (const at of [0, 5]) await rule.evaluate(down, evaluation(at * minute))
  rule.takeUnsent(5 * minute, minute, minute)
  rule.skipDowntime(10 * minute, 15 * minute, {
    intervalMs: minute,
    graceMs: grace * minute,
    toleranceMs: tolerance * minute,
    isKept: false,
  })
  expect([...rule.active.values()].map(({ activeAtMs }) => activeAtMs / minute)[0]).toBe(activeSince)
})

/** The first record of a rule whose expression has always had this result. */
function olderOf(rule, series, result, nowMs, selections = []) {
  const selectLast = async (...selection) => (selections.push(selection.slice(0, 3)), series)
  const environment = { selectLast, flags: { outageToleranceMs: 60 * minute, resendDelayMs: minute } }
  const at = { ...evaluation(nowMs, { query: async () => result }), intervalMs: minute }
  return olderRecord({ options: rule.options, labels: rule.labels, alerting: rule }, at, [], environment)
}

it('builds a first record from the series that have not ended, and that the expression has returned', async () => {
  const rule = alert({ forMs: 20 * minute, labels: ['severity', 'page', 'who', '{{ $labels.job }}'] })
  const series = (job) =>
    labelsFromObject({ __name__: 'ALERTS_FOR_STATE', alertname: 'Down', job, severity: 'page', who: job })
  const found = {
    labels: ['pending', 'firing', 'ended', 'of another rule'].map(series),
    times: new Float64Array(4).fill(50 * minute),
    values: Float64Array.of(49 * 60, 30 * 60, staleNaN, 0),
  }
  const result = vectorOf(...['pending', 'firing', 'ended'].map((job) => [{ job }, 0]))
  const selections = []
  expect(await olderOf(rule, found, result, 60 * minute, selections)).toMatchObject({
    slotMs: 50 * minute,
    alerts: [
      { state: 'pending', activeAtMs: 49 * minute },
      { state: 'firing', firedAtMs: 50 * minute },
    ],
  })
  const matchers = Object.entries({ __name__: 'ALERTS_FOR_STATE', alertname: 'Down', severity: 'page' })
  expect(selections).toEqual([[matchers.map(([name, value]) => ({ name, kind: '=', value })), 0, 60 * minute]])
})

it('does not count unknown alerts against the limit', async () => {
  const rule = alert()
  await rule.evaluate(vectorOf([{ job: 'a' }, 0], [{ job: 'b' }, 0]), evaluation(0, { limit: 2 }))
  await rule.evaluate(vectorOf([{ job: 'c' }, 0]), evaluation(minute, { limit: 2, keepsBeforeMs: minute }))
  expect([...rule.active.values()].map(({ state }) => state)).toEqual(['firing', 'firing', 'firing'])
})

const dependent = (kind: 'record' | 'alert', name: string, expr: string) => ({
  kind,
  name,
  expr: readExpression(expr, allFeatures).expr,
})

it.each([
  ['independent', [dependent('record', 'a', 'x'), dependent('record', 'b', 'y')], [-1, -1]],
  ['a chain', [dependent('record', 'a', 'x'), dependent('record', 'b', 'a'), dependent('record', 'c', 'b')], [-1, 0, 1]],
  ['many on one', [dependent('record', 'a', 'x'), dependent('record', 'b', 'sum(a)'), dependent('record', 'c', 'rate(a[5m])')], [-1, 0, 0]],
  ['a wildcard', [dependent('record', 'a', 'x'), dependent('record', 'b', '{job="x"}')], [-1, 0]],
  ['a pattern', [dependent('record', 'ab', 'x'), dependent('record', 'b', '{__name__=~"a.*"}')], [-1, 0]],
  ['alerts', [dependent('alert', 'A', 'x'), dependent('alert', 'B', 'ALERTS{alertname="A"}'), dependent('alert', 'C', 'ALERTS{alertname="Z"}')], [-1, 0, -1]],
  ['all alerts', [dependent('alert', 'A', 'x'), dependent('record', 'b', 'count(ALERTS)')], [-1, 0]],
  ['a later rule is no dependency', [dependent('record', 'a', 'b'), dependent('record', 'b', 'x')], [-1, -1]],
  ['one rule', [dependent('record', 'a', '{x="1"}')], [-1]],
  ['info()', [dependent('record', 'target_info', 'x'), dependent('record', 'b', 'info(y)')], [-1, 0]],
  ['a native histogram as a classic one', [dependent('record', 'a', 'x'), dependent('record', 'b', 'a_count')], [-1, 0]],
])('dependencies: %s', (_, rules, want) => {
  expect(rules.map(dependencyFinder())).toEqual(want)
}) // prettier-ignore

it('knows dependencies inside subqueries, calls and parameters', () => {
  const rules = [
    dependent('record', 'a', 'x'),
    dependent('record', 'b', 'topk(scalar(a), max_over_time((-y)[5m:1m])) + on() z'),
  ]
  expect(rules.map(dependencyFinder())).toEqual([-1, 0])
})
