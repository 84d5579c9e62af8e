// The totals of queries, against a plain Map that forgets nothing.
import { expect, it } from 'vitest'
import { unlistedKey } from '../../../../protocols/bus/query-costs.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { equals } from '../../../../src/core/model/matcher.ts'
import { tenantsWithin, tenantText } from '../../../../src/core/model/usage/requester.ts'
import { matcherOfValues } from '../../../../src/core/model/scope.ts'
import { mergeCosts } from '../../../../src/storage/query/costs/cost-table.ts'
import { costEntriesMax, QueryCosts } from '../../../../src/storage/query/costs/query-costs.ts'
import { costReport } from '../../../../src/storage/query/costs/report.ts'

const minuteMs = 60_000
const hourMs = 60 * minuteMs
const startMs = 1e12

function hiveOf(count = 1) {
  const time = { uptimeMs: 0 }
  const clock = { nowMs: () => startMs + time.uptimeMs, monotonicMs: () => 777 + time.uptimeMs }
  const nodes = Array.from({ length: count }, () => new QueryCosts(clock, () => 'team'))
  const record = (query, ms, { node = 0, samples = 0, origin = null, scope } = {}) =>
    nodes[node].record({ query, origin, scope, ms, samples })
  const report = (by, range = '1h', limit = 0) =>
    costReport({ by, limit }, async (table) => mergeCosts(nodes.map((node) => node.list({ table, range }))))
  return { time, nodes, record, report }
}

const cases = [10, costEntriesMax - 1, costEntriesMax, costEntriesMax + 1, 20_000].flatMap((keys) =>
  [1, 3].map((nodes) => ({ keys, nodes })),
)
it.each(cases)('has the totals of $keys different queries on $nodes nodes', async ({ keys, nodes }) => {
  const rng = seededRng(keys + nodes)
  const { time, record, report } = hiveOf(nodes)
  const expected = new Map()
  const add = (key, node) => {
    const [query, ms, samples] = [`q${key}`, 1 + rng.below(20), rng.below(1000)]
    record(query, ms, { node, samples })
    const sum = expected.get(query) ?? { queries: 0, ms: 0, samples: 0 }
    expected.set(query, { queries: sum.queries + 1, ms: sum.ms + ms, samples: sum.samples + samples })
  }
  // The first period of the first node has all keys, so that it meets the limit exactly
  for (let key = 0; key < keys; key++) add(key, 0)
  for (let i = 0; i < 20_000; i++) {
    time.uptimeMs += 150
    add(Math.floor(keys * rng.next() ** 8), rng.below(nodes))
  }

  const totalMs = [...expected.values()].reduce((sum, { ms }) => sum + ms, 0)
  const errorMsMax = keys > costEntriesMax ? (2 * totalMs) / costEntriesMax : 0
  for (const range of ['1h', '1d']) {
    const { result, total, isApproximate } = await report('query', range)
    expect(isApproximate).toBe(keys > costEntriesMax)
    expect(total).toMatchObject({ queries: keys + 20_000, seconds: totalMs / 1000 })

    const wrong = result.filter(({ name, queries, seconds, samples, missedSeconds = 0 }) => {
      const sum = expected.get(name)
      const lackingMs = sum.ms - Math.round(seconds * 1000)
      if (missedSeconds === 0) return lackingMs !== 0 || queries !== sum.queries || samples !== sum.samples
      return lackingMs < 0 || lackingMs > Math.round(missedSeconds * 1000) || missedSeconds * 1000 > errorMsMax
    })
    expect(wrong).toEqual([])
    const listed = new Set(result.map(({ name }) => name))
    expect([...expected].filter(([name, { ms }]) => ms > errorMsMax && !listed.has(name))).toEqual([])
    const heaviest = [...expected].sort(([, a], [, b]) => b.ms - a.ms).slice(0, 3)
    expect(result.slice(0, 3).map(({ name }) => name)).toEqual(heaviest.map(([name]) => name))
  }
})

it('finds many quick queries that begin during a flood of slower unique ones, in bounded memory', async () => {
  const { nodes, record, report } = hiveOf()
  for (let i = 0; i < 50_000; i++) {
    record(`unique${i}`, 100)
    if (i >= 10_000) record('wall screen', 1)
  }
  // Its share of the time is 0.8 %, twice the share that guarantees a row
  const { result } = await report('query', '1h', 1)
  expect(result).toMatchObject([{ name: 'wall screen', queries: 40_000, seconds: 40 }])
  expect(nodes[0].list({ table: 'query', range: '1d' }).length).toBeLessThanOrEqual(costEntriesMax + 1)
})

it('says that it has dropped queries that took no measurable time', () => {
  const { nodes, record } = hiveOf()
  for (let i = 0; i <= costEntriesMax; i++) record(`q${i}`, 0)
  expect(nodes[0].list({ table: 'query', range: '1h' }).map(({ key }) => key)).toContain(unlistedKey)
})

it.each([
  ['1h', 70 * minuteMs, 10 * minuteMs],
  ['1d', 28 * hourMs, 4 * hourMs],
])('forgets old periods of the range %s, and says since when it counts', async (range, forgottenMs, periodMs) => {
  const { time, nodes, record, report } = hiveOf()
  const state = async () => [(await report('query', range)).result.map(({ name }) => name), nodes[0].sinceMs(range)]
  record('old', 2)
  time.uptimeMs = forgottenMs - 1
  record('new', 1)
  expect(await state()).toEqual([['old', 'new'], startMs])
  time.uptimeMs = forgottenMs
  expect(await state()).toEqual([['new'], startMs + periodMs])
})

it('cuts long queries, and keeps those apart that differ only after the cut', async () => {
  const { record, report } = hiveOf()
  for (const end of ['a', 'b', 'b']) record(`${'x\n'.repeat(50_000)}${end}`, 1)
  const { result } = await report('query')
  expect(result.map(({ name, queries, isCut }) => [name.length, queries, isCut])).toEqual([
    [1016, 2, true],
    [1016, 1, true],
  ])
})

it('counts the queries of a rule group for its tenant', async () => {
  const { record, report } = hiveOf()
  record('up', 5, { origin: { ruleGroup: { file: 'f', name: 'a\nb' } }, scope: [equals('team', 'shop')], samples: 3 })
  const figures = { tenant: 'shop', queries: 1, seconds: 0.005, samples: 3 }
  expect((await report('rule_group')).result).toEqual([{ name: 'a b', file: 'f', ...figures }])
  expect((await report('caller')).result).toEqual([{ name: 'rules', kind: 'server', ...figures }])
})

const teams = (...names) => [matcherOfValues('team', names)]
const many = Array.from({ length: 100 }, (_, i) => `team-${i}`)
it.each([
  ['its own', teams('a'), teams('a'), true],
  ['one of its tenants', teams('a', 'b'), teams('b'), true],
  ['its own with a further condition', teams('a'), [...teams('a'), equals('job', 'x')], true],
  ['its own long list, in another order', teams(...many), teams(...many.toReversed()), true],
  ['the same condition of a gateway', [equals('env', 'x')], [equals('env', 'x')], true],
  ['another tenant', teams('a'), teams('b'), false],
  ['more tenants', teams('a'), teams('a', 'b'), false],
  ['more tenants after the cut', teams(...many), teams(...many, 'z'), false],
  ['a tenant with the separator in its name', teams('a', 'b'), teams('a|b'), false],
  ['no scope', teams('a'), undefined, false],
  ['another condition of a gateway', [equals('env', 'x')], [equals('env', 'y')], false],
])('whether a scope may see a query of %s', (_, reader, ofQuery, isVisible) => {
  expect(tenantsWithin(reader, 'team')(tenantText(ofQuery, 'team'))).toBe(isVisible)
})
