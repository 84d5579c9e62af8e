// What the metrics explorer makes of names and metadata.
import { expect, it } from 'vitest'
import { metricsOf } from '../../../../protocols/http/metric-types.ts'
import { inListOrder } from '../../../../src/web/ui/pages/explore/metric-order.ts'
import { expressionOf } from '../../../../src/web/ui/queries/metrics.ts'

const metadata = {
  requests: [{ type: 'counter', help: 'Requests.', unit: '' }],
  seconds: [{ type: 'histogram', help: '', unit: '' }],
  quantiles: [{ type: 'summary', help: '', unit: '' }],
  native: [{ type: 'histogram', help: '', unit: '' }],
}
const names = [
  'a.b',
  'native',
  'quantiles',
  'quantiles_count',
  'quantiles_sum',
  'requests_total',
  'seconds_bucket',
  'seconds_count',
  'seconds_sum',
]
const found = new Map(metricsOf(names, metadata).map((metric) => [metric.name, metric]))

it('parts of a histogram or a summary are one metric', () => {
  expect([...found.keys()]).toEqual(['a.b', 'native', 'quantiles', 'requests_total', 'seconds'])
  expect(found.get('requests_total')).toEqual({
    name: 'requests_total',
    type: 'counter',
    help: 'Requests.',
    hasBuckets: false,
  })
})

it.each([
  ['requests_total', 'code', 'sum by (code) (rate(requests_total{a="b"}[5m]))'],
  ['seconds', '', 'histogram_quantile(0.9, sum by (le) (rate(seconds_bucket{a="b"}[5m])))'],
  ['native', 'code', 'histogram_quantile(0.9, sum by (code) (rate(native{a="b"}[5m])))'],
  ['quantiles', '', 'sum (rate(quantiles_sum{a="b"}[5m])) / sum (rate(quantiles_count{a="b"}[5m]))'],
  ['a.b', 'c.d', 'avg by ("c.d") ({"a.b", a="b"})'],
])('%s by "%s" is %s', (name, by, expression) => {
  expect(expressionOf(found.get(name)!, [{ name: 'a', value: 'b', isRegex: false, isEqual: true }], by)).toBe(
    expression,
  )
})

it('believes a declared type more than a name', () => {
  const gauges = ['handles', 'handles_total', 'queue_bucket', 'queue_count', 'queue_sum']
  const declared = Object.fromEntries(gauges.map((name) => [name, [{ type: 'gauge', help: '' }]]))
  expect(metricsOf(gauges, declared).map(({ name, type }) => [name, type])).toEqual(
    gauges.map((name) => [name, 'gauge']),
  )
  expect(metricsOf(gauges, { handles: declared.handles }).map(({ type }) => type)).toEqual([
    'gauge',
    'counter',
    'histogram',
  ])
})

it("lists an application's metrics before an exporter's, and those of the monitoring last", () => {
  const names = ['ALERTS', 'alertmanager_alerts', 'node_load1', 'node_load5', 'node_uname_info', 'shop_orders_total']
  expect(inListOrder(names.map((name) => ({ name }))).map(({ name }) => name)).toEqual([
    'shop_orders_total',
    'node_load1',
    'node_load5',
    'ALERTS',
    'alertmanager_alerts',
    'node_uname_info',
  ])
})
