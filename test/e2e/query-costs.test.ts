// Who loads a real server: by API and on the command line, for tenants, and with LONG=1 in a hive.
import bcrypt from 'bcryptjs'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { basic, bearer, password, shapes, startGuarded, tokenLine } from '../support/access/guarded.ts'
import { Process, until } from '../support/processes.ts'
import { compressed, encodeV1 } from '../support/remote-write.ts'
import { node, program, ServerHome } from '../support/server.ts'

const panel = (id, title) => ({
  'X-Dashboard-Uid': 'wall',
  'X-Dashboard-Title': 'B%C3%BCro',
  'X-Panel-Id': id,
  'X-Panel-Title': title,
})
const rowsOf = ({ result }, ...fields) => result.map((row) => fields.map((field) => row[field]).join(' ')).sort()

describe.each(shapes)('%s', (_, nodes) => {
  let site
  const get = async (path, headers, at = 0) =>
    (await fetch(`${site.nodes[at % nodes].server}/api/${path}`, { headers })).json()
  const costs = async (by, token = 'admin') => (await get(`promhive/query_costs?by=${by}`, bearer(token))).data

  beforeAll(async () => {
    site = await startGuarded({
      nodes,
      workers: 2 / nodes,
      config: 'global: {evaluation_interval: 1s}\nrule_files: [rules.yml]',
      files: { 'rules.yml': 'groups: [{name: g, rules: [{record: one, expr: vector(1)}]}]' },
      access: {
        scope_label: 'team',
        tokens: ['shop', 'bank'].map(tokenLine),
        grants: [
          { users: ['alice'], may: ['read'] },
          ...['shop', 'bank'].map((name) => ({ tokens: [name], may: ['read'], scope: [name] })),
        ],
      },
    })
    const alice = basic('alice', password)
    const hasSample = async () => (await get('v1/series?match[]=one', alice)).data.length > 0 || null
    await until('the rule has written a sample', hasSample, 30_000)

    for (let i = 0; i < 6; i++) await get('v1/query?query=one', { ...alice, ...panel('4', 'CPU %') }, i)
    await get('v1/query?query=secret', { ...bearer('bank'), ...panel('5', 'x'.repeat(5000)) })
    await get('v1/query?query=orders', { ...bearer('shop'), ...panel('6', '\xe2\x82\xac\tnow%EF%BF%BD') }, 1)
    // The first fails while it is evaluated, and the second cannot be parsed
    await get('v1/query?query=topk(NaN,vector(1))', bearer('shop'))
    await get('v1/query?query=(', bearer('shop'))
  }, 180_000)
  afterAll(() => site?.stop())

  it('adds up the queries of each dashboard, panel, caller, tenant and rule group', async () => {
    const dashboards = await costs('dashboard')
    expect(dashboards.isApproximate).toBe(false)
    expect(rowsOf(dashboards, 'tenant', 'queries')).toEqual([' 6', 'bank 1', 'shop 1'])
    const [unscoped, bank] = ['', 'bank'].map((tenant) => dashboards.result.find((row) => row.tenant === tenant))
    expect(unscoped).toMatchObject({ name: 'wall', title: 'Büro', kind: 'grafana', samples: 6 })
    expect(unscoped.seconds).toBeGreaterThan(0)
    expect(unscoped.panels).toEqual([{ name: '4', title: 'CPU %', queries: 6, seconds: unscoped.seconds, samples: 6 }])
    expect(bank.panels[0].title.length).toBeLessThan(200)

    const callers = ['server rules', 'token bank', 'token shop', 'user alice']
    expect(rowsOf(await costs('caller'), 'kind', 'name')).toEqual(callers)
    expect(rowsOf(await costs('tenant'), 'name')).toEqual(['', 'bank', 'shop'])
    expect(rowsOf(await costs('rule_group'), 'name')).toEqual(['g'])
  })

  it('shows a tenant only its own rows', async () => {
    const queries = await costs('query', 'shop')
    expect(rowsOf(queries, 'name', 'queries')).toEqual(['orders 1', 'topk(NaN,vector(1)) 1'])
    expect(queries.total.queries).toBe(2)
    expect((await costs('dashboard', 'shop')).result).toMatchObject([{ panels: [{ name: '6', title: '€ now\ufffd' }] }])
    expect(rowsOf(await costs('caller', 'shop'), 'name')).toEqual(['shop'])
    expect(rowsOf(await costs('tenant', 'shop'), 'name')).toEqual(['shop'])
    expect(rowsOf(await costs('rule_group', 'shop'), 'name')).toEqual([])
    expect((await get('promhive/query_costs?extra_label=job=a', bearer('shop'))).error).toContain('cannot be narrowed')
  })

  it.each(['by=panel', 'by=__proto__', 'range=2h', 'limit=-1'])('refuses %s', async (parameter) => {
    expect((await get(`promhive/query_costs?${parameter}`, bearer('admin'))).errorType).toBe('bad_data')
  })

  it('prints the rows on the command line', async () => {
    const header = `--header=Authorization=${bearer('shop').Authorization}`
    const tool = new Process(node, [program, 'tool', 'query', 'costs', header, site.nodes[0].server])
    expect(await tool.exited, tool.log).toBe(0)
    expect(tool.log).toMatch(/^SECONDS +SHARE +QUERIES +SAMPLES +NAME\n.* 1 +0 +wall "Büro" \(grafana, tenant shop\)\n/)
    expect(tool.log).toContain('panel 6 "€ now\ufffd"')
  })

  it('blames an expensive query, not the quick ones that wait behind it', { timeout: 120_000 }, async () => {
    const end = Math.floor(Date.now() / 1000)
    const series = Array.from({ length: 1000 }, (_, i) => ({
      labels: [
        ['__name__', 'load'],
        ['i', String(i)],
      ],
      samples: Array.from({ length: 120 }, (_, k) => [k * i, (end - 119 + k) * 1000]),
    }))
    const headers = { ...bearer('admin'), 'Content-Encoding': 'snappy', 'Content-Type': 'application/x-protobuf' }
    await fetch(`${site.nodes[0].server}/api/v1/write`, { method: 'POST', headers, body: compressed(encodeV1(series)) })

    const expensive = 'sum(quantile_over_time(0.9,load[2m]))'
    const request = (query, range) => get(`v1/query_range?query=${query}&nocache=1&step=1&${range}`, bearer('admin'))
    for (let i = 0; i < 6; i++) {
      const quick = () => request('absent(none)', `start=${end}&end=${end}`)
      await Promise.all([
        request(expensive, `start=${end - 300}&end=${end + 300}`),
        ...Array.from({ length: 8 }, quick),
      ])
    }
    const { result } = await costs('query')
    const secondsOf = (query) => result.find(({ name }) => name === query).seconds
    expect(secondsOf(expensive)).toBeGreaterThan(2 * secondsOf('absent(none)'))
  })

  it.runIf(nodes > 1)('warns of a node that does not respond', { timeout: 60_000 }, async () => {
    await site.nodes[1].process.stop('SIGKILL')
    const { data, warnings } = await get('promhive/query_costs', bearer('admin'))
    expect(rowsOf(data, 'tenant', 'queries')).toEqual([' 3', 'bank 1'])
    expect(warnings).toEqual([expect.stringContaining('node n1 does not respond')])
  })
})

it.each([
  ['names the user of the web configuration', { alice: bcrypt.hashSync(password, 4) }, 'user alice'],
  ['does not trust a user name that nobody has checked', {}, 'address 127.0.0.1'],
])('without an access file, it %s', async (_, users, caller) => {
  const home = new ServerHome({ config: '', web: JSON.stringify({ basic_auth_users: users }) })
  const server = await home.start()
  onTestFinished(() => server.stop('SIGKILL').then(() => home.remove()))

  const get = async (path) => (await fetch(`${server.url}/api/${path}`, { headers: basic('alice', password) })).json()
  await get('v1/query?query=1')
  expect(rowsOf((await get('promhive/query_costs?by=caller')).data, 'kind', 'name')).toEqual([caller])
})
