// The expressions of a job's dashboard. test/e2e/page-values.test.ts checks their values.
import { expect, it } from 'vitest'
import { jobDashboard } from '../../../../src/web/dashboards/own/job.ts'
import { parseExpr } from '../../../../src/promql/parse/parse.ts'

const features = {
  experimentalFunctions: false,
  binopFillModifiers: false,
  delayedNameRemoval: false,
  printsUnquotedNames: false,
}
const values = (count) => Array.from({ length: count }, (_, i) => `v${i}`)

/**
 * By title, the legends and the expressions without the matchers that all have.
 * @param series by name, the values of its labels.
 */
async function panelsOf(series, types = {}) {
  const { panels } = await jobDashboard('a', {
    names: Object.keys(series),
    types: new Map(Object.entries(types).map(([name, type]) => [name, { type, help: '' }])),
    labelsOf: async (name) => new Map(Object.entries(series[name] ?? {})),
  })
  const drawn = panels.filter(({ type }) => type !== 'row')
  for (const { expr } of drawn.flatMap(({ targets }) => targets))
    expect(parseExpr(expr.replaceAll('$__rate_interval', '1m'), features).expr, expr).toBeTruthy()
  const short = (expr) =>
    expr.replace(/job="a", instance=~"\$instance"(, )?|\[\$__rate_interval\]/g, '').replaceAll('{}', '')
  return Object.fromEntries(
    drawn.map(({ title, targets }) => [
      title,
      targets.map(({ legendFormat, expr }) => `${legendFormat}: ${short(expr)}`),
    ]),
  )
}

it.each([
  ['pool', { state: ['busy', 'idle'] }, '{{state}} {{instance}}: avg by (instance, state) (pool)'],
  ['pool', { user: values(11), kind: ['one'] }, '{{instance}}: avg by (instance) (pool)'],
  [
    'pool',
    { 'a.b': values(10), cpu: ['0', '1'] },
    '{{a.b}} cpu={{cpu}} {{instance}}: avg by (instance, "a.b", cpu) (pool)',
  ],
  [
    'hits_total',
    { cpu: ['0', '1', '2', '3'], mode: values(8) },
    '{{mode}} {{instance}}: sum by (instance, mode) (rate(hits_total))',
  ],
  ['hits_total', { code: ['200'] }, '{{code}} {{instance}}: sum by (instance, code) (rate(hits_total))'],
  [
    'hits_total',
    { method: values(3), code: values(12) },
    '{{code}} {{instance}}: sum by (instance, code) (rate(hits_total))',
  ],
])('%s with %j is %s', async (name, labels, query) =>
  expect((await panelsOf({ [name]: labels }))[name]).toEqual([query]),
)

const failed = '"5..|Unknown|DeadlineExceeded|Unimplemented|Internal|Unavailable|DataLoss|(?i).*(error|fail).*"'
const family = (name, labels, ...suffixes) =>
  Object.fromEntries(['count', 'sum', ...suffixes].map((suffix) => [`${name}_${suffix}`, labels]))
const share = (errors, all) => [`failed requests: (sum(${errors}) or vector(0)) / sum(${all})`]

it('finds the requests of gRPC servers, before those of their clients', async () => {
  const labels = { grpc_code: ['OK'] }
  const series = {
    grpc_client_handled_total: labels,
    grpc_server_handled_total: labels,
    ...family('grpc_server_handling_seconds', {}, 'bucket'),
  }
  const { Rate, Errors, Duration } = await panelsOf(series)
  expect(Rate).toEqual(['{{grpc_code}}: sum by (grpc_code) (rate(grpc_server_handled_total))'])
  expect(Errors).toEqual(
    share(`rate(grpc_server_handled_total{grpc_code=~${failed}})`, 'rate(grpc_server_handled_total)'),
  )
  expect(Duration[0]).toBe('median: histogram_quantile(0.5, sum by (le) (rate(grpc_server_handling_seconds_bucket)))')
})

it("counts the observations of Spring's summary, and prefers the status code to the outcome", async () => {
  const name = 'http_server_requests_seconds'
  const { Rate, Duration } = await panelsOf(family(name, { outcome: ['SUCCESS'], status: ['200'] }))
  expect(Rate).toEqual([`{{status}}: sum by (status) (rate(${name}_count))`])
  expect(Duration).toEqual([`mean: sum(rate(${name}_sum)) / sum(rate(${name}_count))`])
})

it('counts the observations of a native histogram', async () => {
  const name = 'http_server_request_duration_seconds'
  const { Errors } = await panelsOf({ [name]: { http_response_status_code: ['200'] } }, { [name]: 'histogram' })
  expect(Errors).toEqual(
    share(`histogram_count(rate(${name}{http_response_status_code=~${failed}}))`, `histogram_count(rate(${name}))`),
  )
})

it('takes errors from a counter of their own', async () => {
  const { Errors, Duration } = await panelsOf({ api_requests_total: {}, api_errors_total: {} })
  expect([Errors, Duration]).toEqual([share('rate(api_errors_total)', 'rate(api_requests_total)'), undefined])
})

it('finds no requests in a node exporter', async () => {
  const series = {
    node_nfs_requests_total: { method: values(3) },
    promhttp_metric_handler_requests_total: { code: ['200'] },
  }
  expect(Object.keys(await panelsOf(series))).toEqual(Object.keys(series))
})
