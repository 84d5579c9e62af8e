// The files in services/: their form, and the unit tests of their alerts, which are beside this file.
import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { parse } from 'yaml'
import { testRules } from '../../../../src/cli/tool/test-rules.ts'
import { serviceFile, services } from '../../../../src/config/built-in-rules/service-files.ts'
import { utf8Bytes } from '../../../../src/core/base/bytes.ts'
import { parseExpr, stableFeatures } from '../../../../src/promql/parse/parse.ts'
import { builtInRuleFile } from '../../../support/checks/built-in-rules.ts'

const { groups } = parse(builtInRuleFile())
const servicesWith = (file) => services().filter(({ name }) => serviceFile(name, file) !== null)
const writtenRules = (name: string) => serviceFile(name, 'rules.yml').groups.flatMap(({ rules }) => rules)
const otherKeys = (object: object, known: string): string[] =>
  Object.keys(object).filter((key) => !known.split(' ').includes(key))

async function runUnitTests(rules: readonly object[], tests: object): Promise<string> {
  const files = {
    '/rules.yml': JSON.stringify({ groups: [{ name: 'service', rules }] }),
    '/test.yml': JSON.stringify({ ...tests, rule_files: ['rules.yml'] }),
  }
  const lines: string[] = []
  const io = {
    print: (line) => void lines.push(line),
    printError: (line) => void lines.push(line),
    readFile: (path) => utf8Bytes(files[path]),
    glob: (pattern) => [pattern],
    exists: (path) => path in files,
  }
  const options = { run: [], features: stableFeatures, junit: null, nowMs: () => 0, monotonicMs: () => 0 }
  await testRules(['/test.yml'], options, io)
  return lines.join('\n').trim()
}

it('no two built-in rules have the same name', () => {
  const names = groups.flatMap(({ rules }) => rules.map(({ alert }) => alert))
  expect(names).toEqual([...new Set(names)])
})

it.each(services())('$name says how its exporter is recognized', (service) => {
  expect(otherKeys(service, 'name title port prefix metric up dashboard')).toEqual([])
  expect(service).toMatchObject({ title: expect.any(String), port: expect.any(Number) })
  expect(service.metric.startsWith(service.prefix)).toBe(true)
  expect(serviceFile(service.name, 'dashboard.yml') !== null).toBe(service.dashboard === `promhive-${service.name}`)
})

describe.each(servicesWith('rules.yml'))('the alerts of $name', ({ name }) => {
  // All values stay texts, because YAML would take the series 0x10 for the number 16
  const tests = parse(readFileSync(new URL(`${name}.yml`, import.meta.url), 'utf8'), {
    schema: 'failsafe',
    merge: true,
  })

  it('have no key that would be ignored, and each fires in a test', () => {
    const cases = tests.tests.flatMap(({ alert_rule_test: checks = [] }) => checks)
    const fired = cases.filter(({ exp_alerts: alerts }) => alerts?.length > 0).map(({ alertname }) => alertname)

    expect(serviceFile(name, 'rules.yml').groups.map((group) => otherKeys(group, 'name rules'))).toEqual([[]])
    for (const rule of writtenRules(name)) {
      expect(otherKeys(rule, 'alert expr for keep_firing_for labels annotations')).toEqual([])
      expect(['warning', 'critical']).toContain(rule.labels.severity)
      expect(fired).toContain(rule.alert)
    }
  })

  it('pass their unit tests', async () => {
    // The outage of a service has tests of its own, and a slow expression
    const written = new Set(writtenRules(name).map(({ alert }) => alert))
    const rules = groups.find((group) => group.name === name).rules.filter(({ alert }) => written.has(alert))
    // The instructions for the server are needed, but promtool's format has no way to leave them out of a comparison
    const instructionsOf = (alertname: string) => {
      const { annotations } = rules.find(({ alert }) => alert === alertname)
      return Object.fromEntries(Object.entries(annotations).filter(([key]) => key === 'promhive_unknown_while'))
    }
    const tested = rules.map((rule) => ({
      ...rule,
      annotations: {
        summary: rule.annotations.summary,
        promhive_for: rule.annotations.promhive_for,
        ...instructionsOf(rule.alert),
      },
    }))
    for (const { alertname, exp_alerts: alerts } of tests.tests.flatMap((test) => test.alert_rule_test ?? []))
      for (const alert of alerts ?? []) Object.assign(alert.exp_annotations, instructionsOf(alertname))

    expect(await runUnitTests(tested, tests)).toMatch(/SUCCESS$/)
  })
})

it.each(servicesWith('dashboard.yml'))('the dashboard of $name has valid queries for one instance', (service) => {
  const panels = serviceFile(service.name, 'dashboard.yml').rows.flatMap((row) => row.panels)
  const panelKeys =
    'title description width height kind unit queries isStacked showsName belowZeroPattern colors min max ' +
    'thresholds steps noDataText valueTexts'

  expect(service.dashboard).toBe(`promhive-${service.name}`)
  expect(panels.flatMap((panel) => otherKeys(panel, panelKeys))).toEqual([])
  for (const query of panels.flatMap(({ queries }) => Object.values(queries))) {
    expect(query).toContain('instance="$instance"')
    expect(
      parseExpr(query.replaceAll(/\$__(rate_interval|interval|range_s|range)/g, '5m'), stableFeatures).problems,
    ).toEqual([])
  }
})

/** Runs a query on series that have one value a minute, and compares its result in the tenth minute. */
async function expectSamples(expr: string, series: Record<string, string>, samples: Record<string, number>) {
  const test = {
    interval: '1m',
    input_series: Object.entries(series).map(([series, values]) => ({ series, values })),
    promql_expr_test: [
      { expr, eval_time: '10m', exp_samples: Object.entries(samples).map(([labels, value]) => ({ labels, value })) },
    ],
  }
  expect(await runUnitTests([], { tests: [test] })).toMatch(/SUCCESS$/)
}

it('counts restarts also where cAdvisor reports the creation as the start, and no deployments', async () => {
  const { queries } = serviceFile('cadvisor', 'dashboard.yml').rows[0].panels.find(({ title }) => title === 'Restarted')
  const query = queries.restarted.replace(/\$__range(_s)?/g, '300').replaceAll('$instance', 'a')
  const start = (labels: string) => `container_start_time_seconds{instance="a", ${labels}}`
  const series = {
    [start('name="crashed", id="/1"')]: '1x7 stale',
    [start('name="crashed", id="/1", container_label_restartcount="1"')]: '_x8 1x2',
    [start('name="deployed", id="/2", container_label_restartcount="1"')]: '1x7 stale',
    [start('name="deployed", id="/3"')]: '_x8 480x2',
  }
  await expectSamples(query, series, { '{}': 1 })
})

it('has one line in the graph of a broken replica of MariaDB, MySQL 8.0 and MySQL 8.4', async () => {
  const { annotations } = writtenRules('mysql').find(({ alert }) => alert === 'MysqlReplicationBroken')
  const threads = (word: string, instance: string) => ({
    [`mysql_slave_status_${word}_io_running{instance="${instance}", master_host="p"}`]: '1x10',
    [`mysql_slave_status_${word}_sql_running{instance="${instance}", master_host="p"}`]: '0x10',
  })
  const series = {
    ...threads('slave', 'mariadb'),
    'mysql_global_status_slave_running{instance="mariadb"}': '0x10',
    'mysql_global_status_slave_running{instance="hidden"}': '0x10',
    ...threads('slave', '8.0'),
    ...threads('replica', '8.4'),
  }
  const lines = ['mariadb', 'hidden', '8.0', '8.4'].map((instance) => [`{instance="${instance}"}`, 1])
  await expectSamples(`count by (instance) (${annotations.promhive_graph})`, series, Object.fromEntries(lines))
})
