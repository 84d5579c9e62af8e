import { execFileSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { parse } from 'yaml'
import { Cancel } from '../../../../src/core/base/cancel.ts'
import { backtestLimits } from '../../../../src/core/base/limits.ts'
import { failure, success } from '../../../../src/core/base/result.ts'
import { testRules } from '../../../../src/cli/tool/test-rules.ts'
import { toolIo } from '../../../../src/cli/tool/tool-io.ts'
import { labelsFromObject, labelsToObject } from '../../../../src/core/model/labels.ts'
import { staleNaN } from '../../../../src/core/model/staleness.ts'
import { BacktestBudget } from '../../../../src/analysis/backtest/allowance.ts'
import { backtest, schedule } from '../../../../src/analysis/backtest/backtest.ts'
import { ServerBacktests } from '../../../../src/server/prometheus/backtests.ts'
import { unitTest } from '../../../../src/analysis/backtest/unit-test.ts'
import {
  withComparison,
  draftParameters,
  prometheusRule,
  readDraft,
  ruleFile,
} from '../../../../src/web/ui/pages/draft/draft-rule.ts'
import { groupsOf, memoryServer, routesOf } from '../../../support/alertmanager/backtest.ts'
import { missingPrograms, temporaryDirectory } from '../../../support/processes.ts'

const startMs = Date.UTC(2026, 2, 2, 9)
const allowance = () => new BacktestBudget(60_000, () => performance.now(), new Cancel())
const fileOf = (...rules) => JSON.stringify({ groups: [{ name: 'g', rules }] })

/** Two hosts for an hour. Errors of `a` grow faster after half of it, and `b` disappears for a while. */
function hosts() {
  const { server, storage } = memoryServer('global: { evaluation_interval: 15s, external_labels: { region: north } }')
  for (let i = 0, errors = 0; i < 360; i++) {
    const ms = startMs + i * 10_000 + 1_234
    storage.append(['__name__', 'errors_total', 'host', 'a'], ms, (errors += i < 180 ? 1.1 : 7.3))
    storage.append(['__name__', 'errors_total', 'host', 'b "x"'], ms, i >= 200 && i < 230 ? staleNaN : i)
    storage.append(['__name__', 'temperature', 'host', 'a'], ms, i < 200 ? -3 : i < 205 ? NaN : 1e21)
  }
  return server
}

const run = (server, text, options = {}, limits = allowance()) =>
  backtest(
    {
      groups: groupsOf(text),
      startMs,
      endMs: startMs + 3_600_000,
      routing: failure('none'),
      evaluationsMax: 1e6,
      ...options,
    },
    server,
    limits,
  )
const firedOf = ({ rules }) =>
  rules[0].alerts.flatMap(({ periods }) => periods.map(({ firedAtMs }) => (firedAtMs - startMs) / 1000))

describe('a backtest', () => {
  it('expands annotations when an alert begins to fire', async () => {
    const annotations = {
      text: '{{ $labels.host }} in {{ $externalLabels.region }}: {{ query "count(errors_total)" | first | value }}',
    }
    const { rules } = await run(hosts(), fileOf({ alert: 'A', expr: 'temperature > 0', for: '1m', annotations }))
    const times = { activeAtMs: startMs + 2_055_000, firedAtMs: startMs + 2_115_000, endedAtMs: null }
    expect(rules[0].alerts).toEqual([
      {
        labels: { alertname: 'A', host: 'a' },
        periods: [{ ...times, value: '1e+21', annotations: { text: 'a in north: 1' } }],
      },
    ])
  })

  it.each([
    'temperature @ end() > 0',
    'temperature @ start() > 0',
    'temperature > step()',
    'temperature offset (step() * 100) > 0',
  ])('evaluates %s as an instant query', async (expr) => {
    const range = { startMs: startMs + 1_800_000, endMs: startMs + 2_400_000 }
    expect(firedOf(await run(hosts(), fileOf({ alert: 'A', expr }), range))).toEqual([2_055])
  })

  it('names selectors without samples, and says why notifications are unknown', async () => {
    const rules = fileOf(
      { record: 'job:new', expr: '1' },
      { alert: 'A', expr: 'job:new > 1 or temperatur > 1 or errors_total < 0' },
    )
    expect((await run(hosts(), rules)).warnings).toEqual([
      'A: job:new has no samples in this time. A backtest does not evaluate recording rules',
      'A: temperatur has no samples in this time',
      'Notifications are unknown: none',
    ])
  })

  it.each(['temperature > 0', 'temperature < -100'])('warns if the samples of %s begin late', async (expr) => {
    const { warnings } = await run(hosts(), fileOf({ alert: 'A', expr }), { startMs: startMs - 23 * 3_600_000 })
    expect(warnings[0]).toBe('A: temperature has samples only in the last 1h of 1d')
  })

  it('warns once if the samples of all rules begin late', async () => {
    const rules = fileOf({ alert: 'A', expr: 'temperature > errors_total' }, { alert: 'B', expr: 'temperature > 0' })
    expect((await run(hosts(), rules, { startMs: startMs - 23 * 3_600_000 })).warnings).toEqual([
      'All metrics of these rules have samples only in the last 1h of 1d. Choose a shorter time range',
      'Notifications are unknown: none',
    ])
  })

  it.each([
    { expr: 'pg_up == 0', annotations: { promhive_check_selectors: 'false' } },
    { expr: 'promhive_rule_metric_vanished' },
  ])('does not warn of a metric that may be missing: %j', async (rule) => {
    expect((await run(hosts(), fileOf({ alert: 'A', ...rule }))).warnings).toEqual(['Notifications are unknown: none'])
  })

  it.each([
    [{}, []],
    [{ host: 'c' }, ['temperature{host="c"}']],
  ])('knows whether a recording rule with a stored name and the labels %j is new', async (labels, unrecorded) => {
    const rules = fileOf({ record: 'temperature', expr: '1', labels }, { alert: 'A', expr: 'temperature{host="c"}' })
    expect((await run(hosts(), rules)).unrecorded).toEqual(unrecorded)
  })

  it('bounds templates', async () => {
    const annotations = { wide: '{{ printf "%20000d" 1 | len }}', long: '{{ range 1000000 }}{{ end }}' }
    const { rules, warnings } = await run(hosts(), fileOf({ alert: 'A', expr: 'temperature > 0', annotations }))
    expect(rules[0].alerts[0].periods[0].annotations).toEqual({
      wide: expect.stringContaining('over the limit of 16384'),
      long: expect.stringContaining('exceeded the number of steps'),
    })
    expect(warnings[0]).toContain('error executing template')
  })

  it('is refused just beyond its limits', async () => {
    const one = fileOf({ alert: 'A', expr: 'many' })
    await run(hosts(), one, { evaluationsMax: 241 })
    await expect(run(hosts(), one, { evaluationsMax: 240 })).rejects.toThrow(
      'cannot backtest 241 evaluations in 1h: the limit is 240',
    )

    const { server, storage } = memoryServer()
    const short = { endMs: startMs + 20_000 }
    for (let i = 0; i < backtestLimits.seriesMax; i++) storage.append(['__name__', 'many', 'i', String(i)], startMs, 1)
    expect((await run(server, one, short)).rules[0].alerts).toHaveLength(1_000)
    storage.append(['__name__', 'many'], startMs, 1)
    await expect(run(server, one, short)).rejects.toThrow('more than 1000 alerts at once')

    const failing = fileOf({ alert: 'A', expr: 'label_replace(vector(1), "a", "b", "c", "(")' })
    expect((await run(hosts(), failing, { endMs: startMs + 999 * 15_000 })).rules[0].failures.count).toBe(1_000)
    await expect(run(hosts(), failing, { endMs: startMs + 1_000 * 15_000 })).rejects.toThrow(
      'fails more than 1000 times: invalid regular',
    )

    const limits = allowance()
    for (let i = 0; i < backtestLimits.periodsMax; i++) limits.countPeriod()
    expect(() => limits.countPeriod()).toThrow('more than 20000 times')
    limits.countText(['x'.repeat(backtestLimits.textMax)])
    expect(() => limits.countText(['x'])).toThrow('more than 16 MiB')
  })

  it.each([
    [backtestLimits.otherSamplesMax, []],
    [backtestLimits.otherSamplesMax + 1, [expect.stringContaining('other rules are left out')]],
  ])('warns if the other alerts in its groups have too many samples: %i', async (count, warnings) => {
    const server = hosts()
    const counted = [{ labels: ['alertname', 'Other', 'alertstate', 'firing'], timesMs: [0], values: [count] }]
    const source = async (expr, ...rest) =>
      expr.startsWith('count_over_time(ALERTS') ? counted : server.source(expr, ...rest)
    const routing = success({ config: routesOf('{route: {receiver: a}, receivers: [{name: a}]}'), origin: '' })
    expect(
      (await run({ ...server, source }, fileOf({ alert: 'A', expr: 'temperature > 0' }), { routing })).warnings,
    ).toEqual(warnings)
  })

  it('runs at most twice at a time in a server', async () => {
    const { config, features } = hosts()
    const blocked = Promise.withResolvers()
    const backtests = new ServerBacktests({
      settings: { flags: { 'query.timeout': 60_000, 'cluster.nats': '' }, promql: features, externalUrl: '' },
      clock: { monotonicMs: () => 0 },
      loaded: () => ({ config, groups: [] }),
      queries: () => ({ range: () => blocked.promise }),
      scopeLabel: () => '',
      ownAlertmanagerConfig: () => null,
      alertmanagerConnections: () => [],
    })
    const start = () =>
      backtests
        .run({ rules: fileOf({ alert: 'A', expr: 'up' }) }, { startMs, endMs: startMs + 60_000 }, new Cancel())
        .catch(String)
    const running = [start(), start()]
    expect(await start()).toContain('while 2 other backtests are running')
    blocked.reject(new Error('no storage'))
    expect([...(await Promise.all(running)), await start()]).toEqual(Array(3).fill('Error: no storage'))
  })

  it('ends when its time is up, or when the client has gone', async () => {
    const rules = fileOf({ alert: 'A', expr: 'errors_total' })
    let ms = 0
    await expect(run(hosts(), rules, {}, new BacktestBudget(100, () => ms++, new Cancel()))).rejects.toThrow(
      'cannot backtest within 100ms',
    )
    const gone = new Cancel()
    gone.cancel()
    await expect(run(hosts(), rules, {}, new BacktestBudget(1e6, () => ms++, gone))).rejects.toThrow('canceled')
  })
})

describe('the unit test of a draft', () => {
  const summary = '{{ $labels.host }} has {{ $value }} in {{ $externalLabels.region }}'
  const rules = {
    gauge: { expr: 'temperature > 0', for: '1m' },
    rate: { expr: 'rate(errors_total[5m]) > 0.5', for: '2m', keep_firing_for: '1m' },
    share: {
      expr: 'increase(errors_total[2m]) / scalar(sum(increase(errors_total[2m]))) > 0.7 and on () count(errors_total) == 2',
    },
    absent: { expr: 'absent(errors_total{host=~"b.*"})', for: '30s' },
    clock: { expr: 'temperature > 0 and on () hour() == 9' },
  }
  async function write(rule) {
    const home = temporaryDirectory()
    onTestFinished(home.remove)
    const server = hosts()
    const text = fileOf({ alert: 'A', ...rule, labels: { page: 'yes' }, annotations: { summary, ...rule.annotations } })
    const [{ labels, periods }] = (await run(server, text)).rules[0].alerts
    const [scheduled] = schedule(groupsOf(text)[0], { startMs, endMs: startMs }, server)
    const test = await unitTest(
      scheduled,
      { atMs: periods[0].firedAtMs, labels: labelsFromObject(labels) },
      server,
      allowance(),
    )
    writeFileSync(join(home.path, 'rules.yml'), text)
    writeFileSync(join(home.path, 'test.yml'), test)
    expect(parse(test).tests[0].alert_rule_test.map(({ exp_alerts }) => exp_alerts.length)).toEqual([0, 1])
    return { file: join(home.path, 'test.yml'), features: server.features }
  }

  it.each(Object.entries(rules))('passes our tool: %s', async (_, rule) => {
    const { file, features } = await write(rule)
    const lines = []
    const io = { ...toolIo(), print: (line) => lines.push(line), printError: (line) => lines.push(line) }
    const options = { run: [], features, junit: null, nowMs: () => 0, monotonicMs: () => 0 }
    expect(await testRules([file], options, io), lines.join('\n')).toBe(0)
  })

  it('covers the time that promhive_for sets', async () => {
    const annotations = { promhive_for: '{{ if eq $labels.host "a" }}10m{{ end }}' }
    const { file } = await write({ expr: 'temperature > 0', for: '1m', annotations })
    const [, firing] = parse(readFileSync(file, 'utf8')).tests[0].alert_rule_test
    expect(firing.eval_time).toBe('15m15s')
  })

  const missing = missingPrograms('promtool')
  // The promtool of Debian does not know start_timestamp
  it.skipIf(missing)(`passes promtool ${missing}`, async () => {
    const files = []
    for (const [name, rule] of Object.entries(rules)) if (name !== 'clock') files.push((await write(rule)).file)
    expect(execFileSync('promtool', ['test', 'rules', ...files], { encoding: 'utf8' }).match(/SUCCESS/g)).toHaveLength(
      4,
    )
  })
})

describe('a draft', () => {
  const texts = [
    'yes',
    '1',
    '1e3',
    '0x1',
    '~',
    '',
    ' a',
    "it's",
    'a: b',
    'a #b',
    '{{ $value }}',
    'a\nb',
    '\u2028\u0085',
    '"\\',
    'é😀',
    '- a',
    '5m',
  ]
  const draft = {
    name: 'Disk: full',
    expr: 'a{b="c: #d"}\n  > 1',
    for: '5m',
    keepFiringFor: '',
    labels: [['on', 'no']],
    annotations: texts.map((text, i) => [`a${i}`, text]),
    group: '',
    interval: '30s',
  }

  it('keeps its texts in the URL, in a rule file and in a PrometheusRule', () => {
    expect(readDraft(draftParameters(draft))).toEqual(draft)
    const [{ intervalMs, rules }] = groupsOf(ruleFile(draft))
    expect([intervalMs, rules[0]]).toMatchObject([
      30_000,
      { name: draft.name, expr: draft.expr, forMs: 300_000, labels: ['on', 'no'] },
    ])
    expect(labelsToObject(rules[0].annotations)).toEqual(Object.fromEntries(draft.annotations))
    expect(parse(prometheusRule(draft))).toMatchObject({
      metadata: { name: 'disk-full' },
      spec: parse(ruleFile(draft)),
    })
  })

  it.each([
    ['a / b', 'a / b > 1'],
    ['a or b', '(a or b) > 1'],
    ['(a or b)', '(a or b) > 1'],
    ['(a) unless (b)', '((a) unless (b)) > 1'],
    ['a{b="x or y"}', 'a{b="x or y"} > 1'],
    ['a # or (', 'a # or (\n > 1'],
  ])('compares the whole of %s', (query, expr) => expect(withComparison(query, '>', '1')).toBe(expr))
})
