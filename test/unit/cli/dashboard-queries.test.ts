import { readFileSync, writeFileSync } from 'node:fs'
import { expect, it, onTestFinished } from 'vitest'
import { checkDashboards } from '../../../src/cli/tool/check/dashboards.ts'
import { stableFeatures } from '../../../src/promql/parse/parse.ts'
import { expressionProblem } from '../../../src/cli/tool/check/expression-problem.ts'
import { temporaryDirectory } from '../../support/processes.ts'

it.each([
  'rate(up{job=~"$job", instance="${host:regex}:[[port]]"}[$__rate_interval])',
  'topk($count, sum by ($label) (increase(a[${__range_s}s] offset $shift)))',
  '$aggregation(a{$filters, $label="x"}) * 100',
  'max_over_time(node_${metric}_total[$range:$step]) > $threshold',
  'label_replace(a, "b", "$1", "c", "(.*)$")',
])('accepts %s', (expr) => expect(expressionProblem(expr, stableFeatures)).toBeNull())

it.each([
  'rate(a{job="$job"})',
  'median_over_time(a[$__interval])',
  'a default 0',
  'sum(a) by (job) limit 3',
  'rate(a[5m]) keep_metric_names',
  'WITH (f = {job="x"}) a{f}',
])('finds the MetricsQL in %s', (expr) => expect(expressionProblem(expr, stableFeatures)).not.toBeNull())

it('`check dashboards` lists such queries only on request', () => {
  const { path, remove } = temporaryDirectory()
  onTestFinished(remove)
  const datasource = { type: 'victoriametrics-metrics-datasource', uid: 'a' }
  const panel = { type: 'timeseries', title: 'Load', datasource, targets: [{ expr: 'up' }, { expr: 'median(up)' }] }
  writeFileSync(`${path}/a.json`, JSON.stringify({ title: 'A', panels: [panel] }))
  const lines: string[] = []
  const print = (line: string) => void lines.push(line)
  const check = (flags) => checkDashboards([path], flags, { print, printError: print, readFile: readFileSync })

  expect(check({ lintFatal: true })).toBe(0)
  expect(check({ lintFatal: true, queryFeatures: stableFeatures })).toBe(3)
  expect(lines.join('\n')).toMatch(/"Load": not PromQL \(unknown function with name "median"\): median\(up\)/)
})

it.each([
  ['query_result(topk_max(5, up))', 'topk_max(5, up)'],
  ['label_values({job="a" or job="b"}, instance)', '{job="a" or job="b"}'],
  ['label_names({job="a" or job="b"})', '{job="a" or job="b"}'],
  ['up{job="a" or job="b"}', 'up{job="a" or job="b"}'],
  ['query_result(topk(5, up{job=~"$job"}))', null],
  ['label_values(up{job="a", env=~"$env"}, instance)', null],
  ['label_values({}, instance)', null],
  ['label_values(instance)', null],
  ['label_names()', null],
  ['metrics(node_.*, or not)', null],
  ['', null],
])('`check dashboards --queries` checks the variable %j', (query, reported) => {
  const list = [
    { name: 'host', type: 'query', query },
    { name: 'size', type: 'custom', query: 'a b,c' },
    { name: 'logs', type: 'query', datasource: { type: 'mysql' }, query: 'SELECT name FROM hosts' },
  ]
  const remarks = queryRemarksOn({ templating: { list } })
  expect(remarks).toEqual(reported === null ? [] : [['variable "host"', reported]])
})

it('`check dashboards --queries` checks annotations', () => {
  const list = [
    { name: 'restarts', expr: 'changes(up)' },
    { name: 'alerts', target: { expr: 'ALERTS{job="$job"}' } },
    { name: 'logs', datasource: { type: 'loki' }, expr: '{job="a"} |= "error"' },
  ]
  expect(queryRemarksOn({ annotations: { list } })).toEqual([['annotation "restarts"', 'changes(up)']])
})

/** What each remark concerns, and its expression. */
function queryRemarksOn(dashboard: object): string[][] {
  const { path, remove } = temporaryDirectory()
  onTestFinished(remove)
  writeFileSync(`${path}/a.json`, JSON.stringify({ title: 'A', panels: [], ...dashboard }))
  const lines: string[] = []
  const print = (line: string) => void lines.push(line)
  const io = { print, printError: print, readFile: readFileSync }
  expect(checkDashboards([path], { lintFatal: false, queryFeatures: stableFeatures }, io)).toBe(0)
  return Array.from(lines.join('\n').matchAll(/^ +(.*): not PromQL \(.*\): (.*)$/gm), (match) => match.slice(1))
}
