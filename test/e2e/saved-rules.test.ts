// What teams save through the API of a real server: rule groups and dashboards; and their limits. With LONG=1, also in
// a hive.
import { execFileSync } from 'node:child_process'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { parse } from 'yaml'
import { bearer, shapes, startGuarded, tokenLine, tokenOf } from '../support/access/guarded.ts'
import { until } from '../support/processes.ts'
import { compressed, encodeV1 } from '../support/remote-write.ts'
import { node as nodeProgram, program } from '../support/server.ts'

const may = ['read', 'write', 'edit', 'configure']
const scopes = { shop: ['shop'], bank: ['bank'], small: ['small'], both: ['shop', 'bank'] }
const access = {
  scope_label: 'tenant_id',
  tokens: [...Object.keys(scopes), 'reader'].map(tokenLine),
  grants: [
    ...Object.entries(scopes).map(([name, scope]) => ({ tokens: [name], may, scope })),
    { tokens: ['reader'], may: ['read'] },
  ],
}
const limits = `limits: [{ by: tenant_id, max_series: 1000 }]
tenants: { max_concurrent_queries: 1, except: { small: { max_rules: 2, min_rule_interval: 1m } } }`
const revenue = `name: a/b
rules:
  # by customer
  - record: customer:revenue
    expr: sum by (customer, region) (info(revenue))
  - record: forged
    expr: label_replace(vector(1), "tenant_id", "bank", "", "")
  - alert: Revenue
    expr: sum(revenue)
    annotations: { all: '{{ range query "revenue" }}{{ .Labels.customer }}{{ end }}' }
`
const groupOf = (name, count, more) =>
  JSON.stringify({ name, rules: Array.from({ length: count }, (_, i) => ({ alert: `A${i}`, expr: 'none' })), ...more })

describe.each(shapes)('%s', { timeout: 120_000 }, (_, count) => {
  let guarded
  /** Changes go to the first node, and reads to the last. */
  const send = async (token, method, path, body, headers) => {
    const response = await fetch(guarded.nodes.at(method === 'GET' ? -1 : 0).server + path, {
      method,
      body,
      headers: { ...bearer(token), ...headers },
    })
    return { status: response.status, text: await response.text(), tag: response.headers.get('etag') }
  }
  const ruler = (token, method, path, ...rest) => send(token, method, `/config/v1/rules${path}`, ...rest)
  const data = async (token, path) => JSON.parse((await send(token, 'GET', path)).text).data
  const query = async (text) =>
    (await data('admin', `/api/v1/query?query=${text}`)).result.map(({ metric }) => Object.values(metric).join()).sort()
  const refusal = (status, text) => ({ status, text: expect.stringContaining(text), tag: null })
  const firing = (token) =>
    until('the alert fires', async () => (await data(token, '/api/v1/alerts')).alerts[0] ?? null, 60_000)

  beforeAll(async () => {
    const flags = [
      '--web.enable-config-api',
      '--web.enable-dashboard-editing',
      '--web.enable-admin-api',
      '--web.enable-lifecycle',
      '--enable-feature=promql-experimental-functions',
    ]
    guarded = await startGuarded({
      access,
      nodes: count,
      workers: 2,
      config: 'global: {evaluation_interval: 500ms}',
      files: { 'limits.yml': limits },
      flags,
    })
    for (const tenant of ['shop', 'bank']) {
      const all = [
        { __name__: 'revenue', customer: `of-${tenant}`, 'tenant.id': 'other' },
        { __name__: 'target_info', region: `of-${tenant}` },
      ]
      const series = all.map((labels) => ({
        labels: Object.entries({ ...labels, instance: 'i', job: 'j' }).sort(([a], [b]) => (a < b ? -1 : 1)),
        samples: [[1, Date.now() - 1_000]],
      }))
      expect((await send(tenant, 'POST', '/api/v1/write', compressed(encodeV1(series)))).status).toBe(204)
    }
  }, 240_000)
  afterAll(() => guarded?.stop())

  it('shows tenants their own limits and cardinality', async () => {
    const own = await data('shop', '/api/promhive/limits')
    expect(own).toMatchObject({ refusals: [], tenants: [{ tenant: 'shop', rules: 0, queriesMax: 1 }] })
    if (count === 1)
      expect(own.limits).toEqual([{ by: 'tenant_id', value: 'shop', limit: 1000, used: 2, enforced: true }])
    expect(await data('shop', '/api/v1/status/tsdb?match[]=revenue&focusLabel=customer')).toMatchObject({
      headStats: { numSeries: 2 },
      seriesCountByFocusLabelValue: [{ name: 'of-shop', value: 1 }],
    })
  })

  it('federates a series under its own tenant', async () => {
    expect((await send('shop', 'GET', '/federate?match[]=revenue')).text.match(/tenant.id="\w+"/g)).toEqual([
      'tenant_id="shop"',
    ])
  })

  it("makes a tenant's queries wait for each other, and not those of others", async () => {
    const abort = new AbortController()
    const slow = encodeURIComponent(Array(100).fill('sum(quantile_over_time(0.5, vector(time())[1h:1s]))').join('+'))
    const url = `${guarded.nodes.at(-1).server}/api/v1/query_range?query=${slow}&start=0&end=10000&step=1`
    void fetch(url, { headers: bearer('bank'), signal: abort.signal }).catch(() => {})
    await until('the query runs', async () => (await data('admin', '/api/promhive/queries')).running[0] ?? null)
    const responses = await Promise.all([
      send('bank', 'GET', '/api/v1/query?query=1&timeout=50ms'),
      send('shop', 'GET', '/api/v1/query?query=1'),
    ])
    abort.abort()
    expect(responses).toMatchObject([refusal(503, 'limit of 1 concurrent'), { status: 200 }])
  })

  it('runs equal groups of two tenants, each on its own series', async () => {
    for (const tenant of ['shop', 'bank']) {
      expect((await ruler(tenant, 'POST', '/my%20rules', revenue)).status).toBe(202)
      expect(await firing(tenant)).toMatchObject({
        labels: { tenant_id: tenant },
        annotations: { all: `of-${tenant}` },
        value: '1e+00',
      })
      if (tenant === 'shop') expect(await query('forged')).toEqual(['forged,shop'])
    }
    expect(await query('customer:revenue')).toEqual([
      'customer:revenue,of-bank,of-bank,bank',
      'customer:revenue,of-shop,of-shop,shop',
    ])
    expect((await data('both', '/api/v1/rules')).groups.map(({ file }) => file)).toEqual([
      'saved:bank:my rules',
      'saved:shop:my rules',
    ])
    expect(await data('shop', '/api/promhive/saved_rules')).toMatchObject([{ tenant: 'shop', problem: '' }])
  })

  it("responds as Grafana's rule editor expects", async () => {
    expect((await data('shop', '/api/v1/status/buildinfo')).features).toEqual({ ruler_config_api: 'true' })
    expect((await data('reader', '/api/v1/status/buildinfo')).features).toBeUndefined()
    expect(await ruler('shop', 'GET', '/test/test?subtype=mimir')).toEqual(refusal(404, 'group does not exist'))
    expect(parse((await ruler('shop', 'GET', '')).text)).toEqual({ 'my rules': [parse(revenue)] })
    expect((await ruler('small', 'GET', '')).text).toBe('{}\n')
    const { groups } = await data('shop', '/api/v1/rules?file[]=my rules')
    expect(groups.map(({ name, rules }) => [name, rules[2].labels])).toEqual([['a/b', {}]])
  })

  it.each([
    {
      name: 'an invalid expression',
      token: 'shop',
      text: 'name: g\nrules:\n- alert: A\n  expr: sum(',
      status: 400,
      message: 'group:4:',
    },
    { name: 'a whole rule file', token: 'shop', text: 'groups: []', status: 400, message: 'a single group' },
    { name: 'an empty text', token: 'shop', text: '', status: 400, message: 'a single group' },
    { name: 'a group without rules', token: 'shop', text: groupOf('g', 0), status: 400, message: 'no rules' },
    { name: 'a name that is a path', token: 'shop', text: groupOf('..', 1), status: 400, message: 'must not be' },
    {
      name: "another tenant's label",
      token: 'shop',
      text: groupOf('g', 1, { labels: { tenant_id: 'bank' } }),
      status: 400,
      message: 'can only write tenant_id="shop"',
    },
    {
      name: "another tenant's samples",
      token: 'shop',
      text: groupOf('g', 1, { source_tenants: ['bank'] }),
      status: 400,
      message: 'source_tenants',
    },
    {
      name: 'too short an interval',
      token: 'small',
      text: groupOf('g', 1, { interval: '59s' }),
      status: 400,
      message: 'at least 1m',
    },
    { name: 'too many rules', token: 'small', text: groupOf('g', 3), status: 400, message: 'would have 3 rules' },
    { name: 'an ambiguous tenant', token: 'both', text: groupOf('g', 1), status: 400, message: 'X-Scope-OrgID' },
    { name: 'a reader', token: 'reader', text: groupOf('g', 1), status: 403, message: 'configure' },
  ])('refuses $name', async ({ token, text, status, message }) => {
    expect(await ruler(token, 'POST', '/n', text)).toEqual(refusal(status, message))
  })

  it('keeps concurrent saves within the limit, and deletes a namespace', async () => {
    const saves = await Promise.all(
      ['a', 'b', 'c'].map((name) => ruler('small', 'POST', '/n', groupOf(name, 1, { interval: '1m' }))),
    )
    expect(saves.map(({ status }) => status).sort((a, b) => a - b)).toEqual([202, 202, 400])
    for (const [token, status] of [
      ['shop', 404],
      ['small', 202],
      ['small', 404],
    ])
      expect((await ruler(token, 'DELETE', '/n')).status).toBe(status)
    await until('the groups have stopped', async () => (await data('small', '/api/v1/rules')).groups.length === 0)
  })

  it('changes one rule of a group, unless somebody else has changed the group', async () => {
    const path = '/my%20rules/a%2Fb'
    const { tag, text } = await ruler('bank', 'GET', path)
    expect(text).toBe(revenue)
    const save = (search, headers) =>
      send('bank', 'POST', `/api/promhive/saved_rules/my%20rules${search}`, groupOf('a/b', 1), headers)
    expect((await save('?index=1', { 'If-Match': tag })).status).toBe(200)
    expect(await save('?index=0', { 'If-Match': tag })).toEqual(refusal(412, 'bank has changed it'))
    expect(await save('')).toEqual(refusal(400, 'already has a rule'))
    expect((await ruler('bank', 'GET', path)).text).toMatch(/# by customer.*customer:revenue.*A0.*Revenue/s)
    expect(await data('bank', `/api/promhive/saved_rules${path}`)).toMatchObject([
      { author: 'bank' },
      { author: 'bank' },
    ])
  })

  it('deletes one rule of the version that is named, and with the last one its group', async () => {
    const remove = (token, index, tag) =>
      send(token, 'DELETE', `/api/promhive/saved_rules/n/pair?index=${index}`, null, tag && { 'If-Match': tag })
    const { tag } = await ruler('shop', 'POST', '/n', groupOf('pair', 2))
    expect((await remove('shop', 0, null)).status).toBe(400)
    expect((await remove('shop', 2, tag)).status).toBe(404)
    expect((await remove('bank', 0, tag)).status).toBe(404)
    expect((await remove('reader', 0, tag)).status).toBe(403)

    const { version } = JSON.parse((await remove('shop', 0, tag)).text).data
    expect((await remove('shop', 0, tag)).status).toBe(412)
    const ruleNames = async () => parse((await ruler('shop', 'GET', '/n/pair')).text).rules?.map(({ alert }) => alert)
    await expect.poll(ruleNames).toEqual(['A1'])
    await remove('shop', 0, `"${version}"`)
    await expect.poll(async () => (await ruler('shop', 'GET', '/n/pair')).status).toBe(404)
  })

  it('runs a group of no tenant on all series', async () => {
    await ruler('admin', 'POST', '/all', '{name: g, rules: [{record: customers, expr: count(revenue)}]}')
    await until('it has run', async () => (await query('customers==2')).length === 1, 60_000)
    expect((await send('admin', 'POST', '/api/promhive/rules/evaluate?group=g&file=all')).status).toBe(200)
  })

  it('gives each tenant dashboards of its own', async () => {
    const source = (uid) => `/api/promhive/dashboard/source?uid=${uid}`
    const put = (token, uid, headers = { 'If-None-Match': '*' }) =>
      send(token, 'PUT', source(uid), JSON.stringify({ title: token, panels: [] }), headers)
    const shop = await put('shop', 'd')
    const bank = await put('bank', 'd')
    const shared = await put('admin', 'shared')
    const listed = async (token) =>
      (await data(token, '/api/promhive/dashboards')).dashboards
        .filter(({ isOwn }) => !isOwn)
        .map(({ uid, title, readOnly }) => [uid, title, readOnly].join())
    expect(await listed('shop')).toEqual(['d@shop,shop,', 'shared,admin,all tenants share it'])
    expect((await data('shop', '/api/promhive/dashboard?uid=d')).title).toBe('shop')
    expect((await send('shop', 'GET', source('d@bank'))).status).toBe(404)
    expect((await send('shop', 'GET', '/api/promhive/dashboard/versions?uid=d@bank')).status).toBe(403)
    expect((await put('shop', 'd@bank', { 'If-Match': bank.tag })).status).toBe(403)
    expect((await put('shop', 'shared', { 'If-Match': shared.tag })).status).toBe(403)
    await put('both', 'd@shop', { 'If-Match': shop.tag })
    expect((await put('shop', 'd', { 'If-Match': shop.tag })).status).toBe(412)
    await send('admin', 'DELETE', source('d@bank'), null, { 'If-Match': bank.tag })
    expect(await listed('admin')).toEqual(['d@shop,both,', 'shared,admin,'])
  })

  it("refuses a tenant's recorded and alert series at its limit, but no alert, and writes them when there is room", async () => {
    const limitBank = async (seriesMax) => {
      for (const node of guarded.nodes) {
        node.write('limits.yml', limits.replace('1000', `1000, except: { bank: ${seriesMax} }`))
        expect((await fetch(`${node.server}/-/reload`, { method: 'POST', headers: bearer('admin') })).status).toBe(200)
      }
    }
    const errors = async () =>
      (await data('bank', '/api/v1/rules?file[]=flood')).groups[0]?.rules.map(({ lastError }) => lastError ?? '')
    const expr = Array.from({ length: 60 }, (_, i) => `label_replace(vector(1), "i", "${i}", "", "")`).join(' or ')
    await limitBank(10)
    await ruler(
      'bank',
      'POST',
      '/flood',
      JSON.stringify({
        name: 'g',
        rules: [
          { record: 'flood', expr },
          { alert: 'Flood', expr },
        ],
      }),
    )
    await expect
      .poll(errors, { timeout: 60_000 })
      .toEqual(Array(2).fill(expect.stringContaining('a series limit has refused')))
    expect((await data('bank', '/api/v1/rules?rule_name[]=Flood')).groups[0].rules[0].alerts).toHaveLength(60)
    expect((await query('ALERTS{alertname="Flood"}')).length).toBeLessThan(60)
    expect((await query('flood')).length).toBeLessThan(60)
    await limitBank(1000)
    await expect.poll(() => query('ALERTS{alertname="Flood"}'), { timeout: 60_000 }).toHaveLength(60)
    await expect.poll(() => query('flood'), { timeout: 60_000 }).toHaveLength(60)
    await expect.poll(errors, { timeout: 60_000 }).toEqual(['', ''])
  })

  it('takes If-Match: * for any version that exists', async () => {
    const save = async (rules, headers) => (await ruler('bank', 'POST', '/any', groupOf('g', rules), headers)).status
    expect([await save(1, { 'If-Match': '*' }), await save(1), await save(2, { 'If-Match': '*' })]).toEqual([
      412, 202, 202,
    ])
  })

  it('keeps the secrets of receivers private, also in versions, backups and files of older releases', async () => {
    const { home, server } = guarded.nodes.at(-1)
    const shell = (script) => execFileSync('sh', ['-c', script], { cwd: home.path, encoding: 'utf8' }).trim()
    const modes = () => shell('grep -rl hunter . | xargs -r ls -l | cut -c 1-10').split('\n')
    for (const version of [1, 2]) {
      const config = `{ global: { smtp_auth_password: hunter${version} }, route: { receiver: a }, receivers: [{ name: a }] }`
      expect(
        (await send('bank', 'POST', '/mimir/api/v1/alerts', JSON.stringify({ alertmanager_config: config }))).status,
      ).toBe(201)
    }
    expect(modes()).toEqual(Array(3).fill('-rw-------'))
    home.write('http.yml', `authorization: { credentials: ${tokenOf('admin')} }`)
    const cluster = (...words) =>
      execFileSync(nodeProgram, [program, 'cluster', ...words], { cwd: home.path, stdio: 'pipe' })
    cluster('backup', `--url=${server}`, '--http.config.file=http.yml', 'backup')
    cluster('restore-backup', 'backup', 'restored')
    shell('chmod -R go+rX data/saved')
    await guarded.restart(count - 1)
    expect(modes()).toEqual(Array(9).fill('-rw-------'))
  })

  it('shows the administrator what a tenant has saved, and removes all of it', async () => {
    const path = '/api/promhive/saved_documents'
    await send('bank', 'PUT', '/api/promhive/dashboard/source?uid=e', '{"uid":"e","title":"E","panels":[]}', {
      'If-None-Match': '*',
    })
    const { true: ofBank, false: others } = Object.groupBy(await data('admin', path), ({ tenant }) => tenant === 'bank')
    expect(new Set(ofBank.map(({ kind }) => kind))).toEqual(new Set(['dashboards', 'rules', 'alertmanager']))
    const remove = async (token, tenant) => (await send(token, 'DELETE', `${path}?tenant=${tenant}`)).status
    expect([await remove('shop', 'bank'), await remove('admin', ''), await remove('admin', 'bnak')]).toEqual([
      403, 400, 404,
    ])
    expect(await remove('admin', 'bank')).toBe(200)
    expect(await data('admin', path)).toEqual(others)
    await expect
      .poll(async () => (await data('bank', '/api/v1/rules')).groups.filter(({ owner }) => owner), { timeout: 60_000 })
      .toEqual([])
  })

  it('has everything after a restart, and stops the rules of tenants if their label is removed', async () => {
    await guarded.restart(count - 1)
    expect((await firing('shop')).annotations).toEqual({ all: 'of-shop' })
    expect((await data('shop', '/api/promhive/dashboard?uid=d')).title).toBe('both')
    guarded.rewrite({ grants: [] })
    await until(
      'only the group of no tenant runs',
      async () => (await data('admin', '/api/v1/rules')).groups.map(({ file }) => file).join() === 'all',
      60_000,
    )
    expect((await data('admin', '/api/promhive/saved_rules')).at(-1).problem).toContain('scope_label')
  })
})

it.runIf(shapes.length > 1)(
  "a removed tenant's alerts end on all nodes, also on one that was down",
  { timeout: 400_000 },
  async () => {
    const config = 'global: { evaluation_interval: 2s }'
    const hive = await startGuarded({
      access,
      nodes: 3,
      config,
      flags: ['--web.enable-config-api', '--rules.alert.resend-delay=5s'],
    })
    onTestFinished(hive.stop)
    const path = '/api/promhive/saved_documents'
    const send = (token, url, options) => fetch(url, { ...options, headers: bearer(token) })
    const get = async (url) => (await send('admin', url)).json()
    const tenantsOn = async ({ server, alertmanager }) =>
      [
        (await get(server + path)).data.map(({ tenant }) => tenant),
        (await get(`${server}/api/v1/alerts`)).data.alerts.map(({ labels }) => labels.tenant_id),
        (await get(`${alertmanager}/api/v2/alerts`)).map(({ labels }) => labels.tenant_id),
      ].map((tenants) => [...new Set<string>(tenants)].sort().join())
    const expectEverywhere = (tenants) =>
      expect
        .poll(async () => (await Promise.all(hive.nodes.map(tenantsOn))).flat(), { timeout: 180_000, interval: 2_000 })
        .toEqual(Array(9).fill(tenants))
    for (const tenant of ['shop', 'bank'])
      for (const name of ['A', 'B', 'C']) {
        const body = JSON.stringify({ name, rules: [{ alert: name, expr: 'vector(1)' }] })
        expect((await send(tenant, `${hive.nodes[0].server}/config/v1/rules/n`, { method: 'POST', body })).status).toBe(
          202,
        )
      }
    await expectEverywhere('bank,shop')
    await hive.nodes[2].process.stop('SIGKILL')
    expect((await send('admin', `${hive.nodes[1].server}${path}?tenant=bank`, { method: 'DELETE' })).status).toBe(200)
    await hive.restart(2)
    await expectEverywhere('shop')
  },
)
