// The burn-rate alerts beside the rules that Sloth generates for the same objective. Prometheus' engine evaluates
// Sloth's rules in `promtool test rules`, and ours evaluates ours, over the same samples, once a minute.
// docs/reference/objectives.md has the table, and explains each difference. SLOTH and PROMTOOL name the programs.
import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { GroupTest } from '../../src/analysis/rule-tests/group-test.ts'
import { asGroups } from '../../src/config/built-in-rules/rule-file.ts'
import { builtInRules } from '../../src/config/built-in-rules/table.ts'
import { parseRuleFile } from '../../src/config/rule-files.ts'
import { allFeatures } from '../../src/promql/parse/parse.ts'
import { ruleChecks } from '../../src/server/prometheus/rule-checks.ts'

const sloth = process.env['SLOTH'] ?? 'sloth'
const promtool = process.env['PROMTOOL'] ?? 'promtool'
// Before version 3, a range includes its start
const hasPrograms =
  spawnSync(sloth, ['version']).status === 0 && /version 3/.test(String(spawnSync(promtool, ['--version']).stdout))

/** The minute of the scenario in which each severity first fires. `SiteDown` counts apart. */
type FirstAlerts = { critical?: number; warning?: number; SiteDown?: number }
type Scenario = {
  /** Whether it begins after three healthy days, which takes long, and not after seven hours. */
  hasDays?: true
  minutes: number
  /** The share of the requests that fail in a minute of the scenario, which begins with 1; null without any. */
  failing: (minute: number) => number | null
  /** Whether the series begin with the scenario. */
  isYoung?: true
  sloth: FirstAlerts
  ours: FirstAlerts
}

/** The minutes before a scenario. */
const healthyOf = ({ hasDays }: Scenario): number => (hasDays ? 73 : 7) * 60

/** The value of a series in each minute. */
function valuesOf(scenario: Scenario, valueAt: (minute: number) => number | string): string {
  const { minutes, isYoung } = scenario
  const healthy = healthyOf(scenario)
  const value = (minute: number) => (isYoung && minute < 0 ? '_' : valueAt(minute))
  return Array.from({ length: healthy + minutes + 1 }, (_, i) => value(i - healthy)).join(' ')
}

function counterOf(scenario: Scenario, increaseAt: (share: number) => number): string {
  let count = 0
  return valuesOf(scenario, (minute) => {
    const share = minute > 0 ? scenario.failing(minute) : 0
    return (count += share === null ? 0 : Math.round(increaseAt(share)))
  })
}

const firstAlertsQuery = 'min by (alertname, severity) (min_over_time(timestamp(ALERTS{alertstate="firing"})[5d:1m]))'

/** Both programs print the query's result, because the test expects none. */
function firstAlertsIn(failures: string, scenario: Scenario): FirstAlerts {
  const samples = failures.matchAll(/\{alertname="(\w+)", severity="(\w+)"\} ([\d.E+]+)/g)
  return Object.fromEntries(
    Array.from(samples, ([, name, severity, seconds]) => [
      name === 'SiteDown' ? name : severity,
      Number(seconds) / 60 - healthyOf(scenario),
    ]),
  )
}

function bySloth(events: object, input_series: object[], scenario: Scenario): FirstAlerts {
  const directory = mkdtempSync(join(tmpdir(), 'sloth-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const run = (program: string, ...args: string[]) => spawnSync(program, args, { cwd: directory, encoding: 'utf8' })
  const alerting = {
    name: 'Burn',
    page_alert: { labels: { severity: 'critical' } },
    ticket_alert: { labels: { severity: 'warning' } },
  }
  const slo = { name: 'checkout', objective: 99.9, sli: { events }, alerting }
  writeFileSync(join(directory, 'slo.yml'), `version: prometheus/v1\nservice: shop\nslos: ${JSON.stringify([slo])}\n`)
  const generated = run(sloth, 'generate', '--input=slo.yml', '--out=rules.yml')
  expect(generated.status, generated.stderr).toBe(0)

  // The second query must pass, which shows that the rules have run to the end
  const eval_time = `${healthyOf(scenario) + scenario.minutes}m`
  const promql_expr_test = [
    { expr: firstAlertsQuery, eval_time },
    { expr: 'count(slo:sli_error:ratio_rate3d)', eval_time, exp_samples: [{ labels: '{}', value: 1 }] },
  ]
  // In another order, the alerts would come a minute later
  const group_eval_order = ['sli-recordings', 'meta-recordings', 'alerts'].map(
    (kind) => `sloth-slo-${kind}-shop-checkout`,
  )
  const tests = [{ interval: '1m', input_series, promql_expr_test }]
  writeFileSync(
    join(directory, 'test.yml'),
    JSON.stringify({ rule_files: ['rules.yml'], group_eval_order, evaluation_interval: '1m', tests }),
  )
  const { status, stdout, stderr } = run(promtool, 'test', 'rules', 'test.yml')
  const found = firstAlertsIn(stdout + stderr, scenario)
  expect(stdout + stderr).not.toContain('count(slo')
  expect(status, stdout + stderr).toBe(Object.keys(found).length > 0 ? 1 : 0)
  // Seven hours do not fill the windows of its warning
  if (!scenario.hasDays && !scenario.isYoung) delete found.warning
  return found
}

async function byOurs(groups: object[], input_series: object[], scenario: Scenario): Promise<FirstAlerts> {
  const promql_expr_test = [
    { expr: firstAlertsQuery, eval_time: (healthyOf(scenario) + scenario.minutes) * 60_000, exp_samples: [] },
  ]
  const test = {
    name: '',
    interval: 60_000,
    input_series,
    alert_rule_test: [],
    promql_expr_test,
    external_labels: {},
    external_url: '',
    start_timestamp: '',
  }
  const failures = await new GroupTest(test, {
    intervalMs: 60_000,
    order: new Map(),
    ruleFiles: ['rules.yml'],
    readRuleFile: () => ({ groups, problems: [] }),
    features: allFeatures,
    fuzzy: false,
    diff: false,
    onDump: null,
    monotonicMs: () => 0,
  }).run()
  for (const failure of failures) expect(failure).toContain('got: {alertname')
  return firstAlertsIn(failures.join('\n'), scenario)
}

describe.skipIf(!hasPrograms)('99.9 % of the requests', { timeout: 300_000 }, () => {
  const failed = 'sum(rate(requests_total{code="500"}[{{.window}}]))'
  const total = 'sum(rate(requests_total[{{.window}}]))'
  const file = JSON.stringify({
    groups: [{ name: 'shop', objectives: [{ name: 'checkout', objective: 99.9, failed, total }] }],
  })

  it.for<[string, Scenario]>([
    [
      'all fail for 10 minutes, after three days',
      {
        hasDays: true,
        minutes: 480,
        failing: (minute) => (minute <= 10 ? 1 : 0),
        sloth: { critical: 1, warning: 5 },
        ours: { critical: 1 },
      },
    ],
    ['2 % fail', { minutes: 120, failing: () => 0.02, sloth: { critical: 44 }, ours: { critical: 44 } }],
    ['0.7 % fail', { minutes: 360, failing: () => 0.007, sloth: { critical: 309 }, ours: { critical: 309 } }],
    [
      '0.47 % fail, after three days',
      { hasDays: true, minutes: 1_000, failing: () => 0.0047, sloth: { warning: 920 }, ours: { warning: 920 } },
    ],
    ['0.05 % fail', { minutes: 480, failing: () => 0.0005, sloth: {}, ours: {} }],
    ['no traffic', { minutes: 480, failing: () => null, sloth: {}, ours: {} }],
    [
      'a new service, whose first minute has 10 % failures',
      {
        minutes: 120,
        isYoung: true,
        failing: (minute) => (minute === 1 ? 0.1 : 0),
        sloth: { critical: 1, warning: 1 },
        ours: {},
      },
    ],
    [
      'a new service, of which 5 % fail',
      { minutes: 60, isYoung: true, failing: () => 0.05, sloth: { critical: 1, warning: 1 }, ours: { critical: 18 } },
    ],
  ])('%s', async ([, scenario]) => {
    const series = [
      { series: 'requests_total{code="500"}', values: counterOf(scenario, (share) => 10_000 * share) },
      { series: 'requests_total{code="200"}', values: counterOf(scenario, (share) => 10_000 * (1 - share)) },
    ]
    const { groups } = parseRuleFile(file, 'rules.yml', ruleChecks(allFeatures))
    expect({
      sloth: bySloth({ error_query: failed, total_query: total }, series, scenario),
      ours: await byOurs(groups, series, scenario),
    }).toEqual({ sloth: scenario.sloth, ours: scenario.ours })
  })
})

describe.skipIf(!hasPrograms)('99.9 % of the time', { timeout: 300_000 }, () => {
  const total_query = 'count_over_time(probe_success[{{.window}}])'
  const error_query = `${total_query} - sum_over_time(probe_success[{{.window}}])`
  const rules = builtInRules({ downAfterMs: 300_000, diskPercent: 90, scrapeIntervalMs: 60_000, jobs: new Set() })
  const groups = asGroups(rules.filter(({ name }) => /^(SiteDown|DowntimeBudget)/.test(name)))

  it.for<[string, Scenario]>([
    [
      'down for 20 minutes',
      {
        minutes: 480,
        failing: (minute) => Number(minute <= 20),
        sloth: { critical: 1 },
        ours: { SiteDown: 6 },
      },
    ],
    [
      'down for 2 minutes, once',
      { minutes: 120, failing: (minute) => Number(minute <= 2), sloth: { critical: 1 }, ours: {} },
    ],
    [
      'down for 1 minute in 20',
      {
        minutes: 120,
        failing: (minute) => Number(minute % 20 === 1),
        sloth: { critical: 1 },
        ours: { critical: 22 },
      },
    ],
  ])('%s', async ([, scenario]) => {
    const hasFailed = (minute: number): boolean => minute > 0 && scenario.failing(minute) === 1
    const downtime = (minute: number) => (hasFailed(minute) ? 60 : hasFailed(minute - 1) ? 'stale' : '_')
    const series = Object.entries({
      probe_success: (minute: number) => Number(!hasFailed(minute)),
      probe_http_status_code: (minute: number) => (hasFailed(minute) ? 502 : 200),
      promhive_check_objective_ratio: () => 0.999,
      promhive_check_downtime_seconds: downtime,
    }).map(([name, valueAt]) => ({
      series: `${name}{job="checks", instance="shop"}`,
      values: valuesOf(scenario, valueAt),
    }))
    expect({
      sloth: bySloth({ error_query, total_query }, series, scenario),
      ours: await byOurs(groups, series, scenario),
    }).toEqual({ sloth: scenario.sloth, ours: scenario.ours })
  })
})
