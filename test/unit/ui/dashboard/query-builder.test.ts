// The expressions, titles and units of the dashboard editor's query builder.
import { expect, it } from 'vitest'
import { metricsOf } from '../../../../protocols/http/metric-types.ts'
import { edited } from '../../../../src/dashboards/editing/edits.ts'
import { readMatchers } from '../../../../src/ui/alerts/matchers.ts'
import { editsFor, editsForType, titleOf, unitFor } from '../../../../src/ui/dashboard/editing/builder/defaults.ts'
import { consistent, promqlOf, recipeOf } from '../../../../src/ui/dashboard/editing/builder/recipe.ts'
import { edit, opened } from '../../../support/dashboards/edits.ts'

const names = [
  'http_requests_total',
  'took_seconds_bucket',
  'took_seconds_sum',
  'took_seconds_count',
  'size_bytes',
  'free_bytes',
  'cpu.load',
]
const metrics = new Map(
  metricsOf(names, { size_bytes: [{ type: 'histogram', help: '' }] }).map((one) => [one.name, one]),
)
const recipe = (name, calculation, filters = '', ...by) => ({
  metric: metrics.get(name),
  calculation,
  filters: readMatchers(filters),
  by,
})

it.each([
  [
    recipe('http_requests_total', 'rate', '', 'job', 'code'),
    'sum by (job, code) (rate(http_requests_total[I]))',
    'HTTP requests per second by job, code',
    'reqps',
  ],
  [
    recipe('http_requests_total', 'rate', 'code=~"5.."'),
    'sum(rate(http_requests_total{code=~"5.."}[I]))',
    'HTTP request errors per second',
    'reqps',
  ],
  [
    recipe('http_requests_total', 'ratio', 'job="a", code=~"5.."'),
    '(sum(rate(http_requests_total{job="a", code=~"5.."}[I])) or 0 * sum(rate(http_requests_total{job="a"}[I]))) / sum(rate(http_requests_total{job="a"}[I]))',
    'HTTP error rate (a)',
    'percentunit',
  ],
  [
    recipe('http_requests_total', 'increase'),
    'sum(increase(http_requests_total[$__range]))',
    'HTTP requests, increase',
    '',
  ],
  [
    recipe('took_seconds', 'p99', '', 'job'),
    'histogram_quantile(0.99, sum by (le, job) (rate(took_seconds_bucket[I])))',
    'Took, p99 by job',
    's',
  ],
  [recipe('took_seconds', 'heatmap'), 'sum by (le) (rate(took_seconds_bucket[I]))', 'Took', 's'],
  [
    recipe('took_seconds', 'mean'),
    'sum(rate(took_seconds_sum[I])) / sum(rate(took_seconds_count[I]))',
    'Took, average',
    's',
  ],
  [recipe('size_bytes', 'p50'), 'histogram_quantile(0.5, sum(rate(size_bytes[I])))', 'Size, p50', 'bytes'],
  [
    recipe('size_bytes', 'observations'),
    'histogram_count(sum(rate(size_bytes[I])))',
    'Size, observations per second',
    'count:/s',
  ],
  [
    recipe('free_bytes', 'value', 'path!="} by (x) \\""'),
    'free_bytes{path!="} by (x) \\""}',
    'Free (not } by (x) ")',
    'bytes',
  ],
  [
    recipe('cpu.load', 'max', '"host.name"="a"', 'host.name'),
    'max by ("host.name") ({"cpu.load", "host.name"="a"})',
    'CPU load, max by host.name (a)',
    '',
  ],
])('writes and reads again: %#', (one, expr, title, unit) => {
  expect([promqlOf(one), titleOf(one), unitFor(one)]).toEqual([
    expr.replaceAll('[I]', '[$__rate_interval]'),
    title,
    unit,
  ])
  expect(recipeOf(promqlOf(one), metrics)).toEqual(one)
})

it.each([
  '',
  'other',
  'free_bytes * 2',
  'sum(rate(http_requests_total[5m]))',
  'sum without (job) (free_bytes)',
  'free_bytes{a="',
])('leaves %j to its author', (expr) => {
  expect(recipeOf(expr, metrics)).toBeNull()
})

it('replaces a calculation that no longer fits', () => {
  expect(consistent(recipe('free_bytes', 'value', '', 'job')).calculation).toBe('sum')
  expect(consistent(recipe('http_requests_total', 'ratio')).calculation).toBe('rate')
})

it('lets title, unit and kind follow the query until the user sets them', () => {
  const path = 'panels/0'
  let text = edit('', { kind: 'add', title: 'New panel', type: 'timeseries', unit: '', exprs: [''] })
  const change = (editsOf) => {
    text = edit(text, ...editsOf({ dashboard: opened(text), panel: edited({ text, edits: [], path }).panel }))
    const [{ title, kind, field, options }] = opened(text).panels
    return [title, kind, options.yUnit ?? field.unit]
  }
  const build = (...choices) => change((data) => editsFor(data, 0, recipe(...choices), metrics))
  expect(build('free_bytes', 'value')).toEqual(['Free', 'graph', 'bytes'])
  expect(build('took_seconds', 'heatmap')).toEqual(['Took', 'heat', 's'])
  expect(change((data) => editsForType(data, 'stat', metrics))).toEqual(['Took, p90', 'stat', 's'])
  text = edit(text, { kind: 'panel', path, title: 'Mine', unit: 'ms' })
  expect(build('free_bytes', 'value')).toEqual(['Mine', 'stat', 'ms'])
})
