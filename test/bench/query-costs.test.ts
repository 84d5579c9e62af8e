// What the totals of queries cost: CPU time for each query, and memory after a day of the worst input.
import { expect, it } from 'vitest'
import { collectGarbage } from '../../src/core/ports/node/garbage/collect-garbage.ts'
import { costEntriesMax, QueryCosts } from '../../src/storage/query/costs/query-costs.ts'
import { requesterOf } from '../../src/web/api/prometheus/requester.ts'

const isBench = process.env['BENCH'] === '1'

function recorder() {
  const time = { ms: 0 }
  const costs = new QueryCosts({ nowMs: () => time.ms, monotonicMs: () => time.ms }, () => '')
  /** Does what the server does for a panel's query. Its texts are new, as those of each request are. */
  const record = (key, query, name) => {
    const headers = {
      'x-dashboard-uid': `${key >> 4}${name}`,
      'x-dashboard-title': `${key >> 4} ${name}`,
      'x-panel-id': `${key}${name}`,
      'x-panel-title': `${key} ${name}`,
    }
    const caller = { name: 'grafana', credential: 'token', scopeLabel: '' }
    const requester = requesterOf({ caller, scope: null, header: (header) => headers[header] ?? '' })
    costs.record({ query: `${key}${query}`, origin: { httpRequest: {}, requester }, ms: 1 + (key % 7), samples: 1 })
  }
  return { time, costs, record }
}

it.each([
  ['200 panels', 200],
  ['a flood of unique panels and queries', Infinity],
])('CPU time for a query of %s', (name, keys) => {
  const count = isBench ? 500_000 : 2_000
  const { costs, record } = recorder()
  const query = ' * sum by (instance) (rate(node_cpu_seconds_total{job="node", mode!="idle"}[5m]))'

  const before = process.cpuUsage()
  for (let i = 0; i < count; i++) record(i % keys, query, 'node-exporter')
  const { user, system } = process.cpuUsage(before)

  if (isBench) console.log(`${name}: ${((user + system) / count).toFixed(2)} µs`)
  expect(costs.list({ table: 'caller', range: '1h' })).toMatchObject([{ queries: count }])
})

it.runIf(isBench)('memory when long texts fill all periods', { timeout: 120_000 }, () => {
  collectGarbage()
  const before = process.memoryUsage().heapUsed
  const { time, costs, record } = recorder()

  for (let key = 0; time.ms < 28 * 3_600_000; time.ms += 600_000)
    for (let i = 0; i < costEntriesMax; i++) record((key += 16), 'q'.repeat(20_000), 'n'.repeat(3_000))
  collectGarbage()

  const megabytes = (process.memoryUsage().heapUsed - before) / 1e6
  console.log(`${megabytes.toFixed(1)} MB`)
  expect(megabytes).toBeLessThan(30)
  expect(costs.list({ table: 'query', range: '1d' }).length).toBeGreaterThan(costEntriesMax)
})
