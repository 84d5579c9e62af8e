// A batch of queries on a real server with tenants: results, scopes, the query log and the costs are those of single
// queries.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { bearer, startGuarded, tokenLine } from '../support/access/guarded.ts'
import { temporaryDirectory, until } from '../support/processes.ts'
import { batchResponses, instant, postBatch } from '../support/dashboards/query-batches.ts'

const logs = temporaryDirectory()
const logFile = join(logs.path, 'queries.log')
const rules = ['shop', 'bank'].map((team) => ({ record: 'orders', expr: 'vector(1)', labels: { team } }))
let site, url

const get = async (path, token = 'admin') => (await fetch(`${url}/api/${path}`, { headers: bearer(token) })).json()

beforeAll(async () => {
  site = await startGuarded({
    nodes: 1,
    workers: 1,
    config: `global: {evaluation_interval: 1s, query_log_file: ${logFile}}\nrule_files: [rules.yml]`,
    files: { 'rules.yml': JSON.stringify({ groups: [{ name: 'g', rules }] }) },
    access: {
      scope_label: 'team',
      tokens: [tokenLine('shop')],
      grants: [{ tokens: ['shop'], may: ['read'], scope: ['shop'] }],
    },
  })
  url = site.nodes[0].server
  await until('both tenants have a sample', async () => (await get('v1/query?query=orders')).data.result.length === 2)
}, 120_000)
afterAll(async () => {
  await site?.stop()
  logs.remove()
})

it.each([
  ['a tenant', 'shop', {}, '', ['shop']],
  ['an administrator', 'admin', {}, '', ['bank', 'shop']],
  ['a tenant header', 'admin', { 'X-Scope-OrgID': 'bank' }, '', ['bank']],
  ['the filter of a gateway', 'admin', {}, '?extra_label=team=bank', ['bank']],
])('gives %s its series', async (_, token, more, search, teams) => {
  const headers = { ...bearer(token), ...more }
  const [{ data }] = await batchResponses(url, [instant('orders')], { headers, search })
  expect(data.result.map(({ metric }) => metric.team).sort()).toEqual(teams)
})

it('refuses a stranger, and a tenant that names another', async () => {
  const statusOf = async (headers) => (await postBatch(url, [instant('orders')], { headers })).status
  expect([await statusOf({}), await statusOf({ ...bearer('shop'), 'X-Scope-OrgID': 'bank' })]).toEqual([401, 403])
})

it('gives small, large and streamed results as single queries do, and frees their memory', async () => {
  const seriesOf = (count) =>
    Array.from({ length: count }, (_, i) => `label_replace(vector(time() / 7), "i", "${i}", "", "")`).join(' or ')
  const queries = [seriesOf(20), seriesOf(1), '(', '1', seriesOf(21)].map((query) => ({
    kind: 'range',
    parameters: { query, start: '0', end: query === '1' ? '5' : '10000', step: '1' },
  }))
  const alone = []
  for (const { parameters } of queries)
    alone.push(JSON.stringify(await get(`v1/query_range?${new URLSearchParams(parameters)}`)))
  expect(alone[0].length).toBeGreaterThan(4 << 20)

  const responses = await batchResponses(url, queries, { headers: bearer('admin') })
  expect(responses.map((response, i) => JSON.stringify(response) === alone[i])).toEqual(Array(5).fill(true))

  // This client leaves in the middle of the response
  await (await postBatch(url, Array(30).fill(queries[0]), { headers: bearer('admin') })).body.cancel()
  await until('the memory is free', async () => {
    const metrics = await (await fetch(`${url}/metrics`, { headers: bearer('admin') })).text()
    return /^promhive_query_memory_reserved_bytes 0$/m.test(metrics)
  })
})

it('logs each query, and adds its cost to its panel', async () => {
  const ofPanel = (id) => ({ ...instant(`orders * ${id}`), headers: { 'x-dashboard-uid': 'wall', 'x-panel-id': id } })
  await batchResponses(url, ['41', '42', '42'].map(ofPanel), { headers: bearer('shop') })

  const [{ tenant, panels }] = (await get('promhive/query_costs')).data.result
  expect([tenant, panels.map(({ name, queries }) => `${name}: ${queries}`).sort()]).toEqual([
    'shop',
    ['41: 1', '42: 2'],
  ])
  await until('three queries are logged', () => readFileSync(logFile, 'utf8').match(/orders \* 4/g)?.length === 3)
})
