// Tenants at a real server, its Alertmanager and its Pushgateway. With LONG=1, also in a hive.
// Everything of the tenant `bank`, and of no tenant, contains the marker, which the tenant `shop` must never see.
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { protoFile } from '../../protocols/proto-file.ts'
import { decodeReadResponse } from '../../protocols/remote/read-client.ts'
import { allRoutes, bearer, isOfHive, shapes, silenceOf, startGuarded, tokenLine } from '../support/access/guarded.ts'
import { Exporter } from '../support/exporter.ts'
import { delta, nanos, requestOf } from '../support/otlp.ts'
import { until } from '../support/processes.ts'
import { compressed, encodeV1, encodeV2 } from '../support/remote-write.ts'

const marker = 'zebra'
const all = ['read', 'write', 'silence']
const access = {
  scope_label: 'tenant_id',
  tokens: ['shop', 'bank', 'both', 'gateway', 'mixed', 'emptied'].map(tokenLine),
  grants: [
    { tokens: ['shop'], may: all, scope: ['shop'] },
    { tokens: ['bank'], may: all, scope: ['bank'] },
    { tokens: ['both'], may: all, scope: ['shop', 'shop.test'] },
    { tokens: ['gateway'], may: all },
    { tokens: ['mixed'], may: ['read'], scope: ['shop', 'bank'] },
    { tokens: ['mixed'], may: ['write'], scope: ['shop'] },
    { tokens: ['emptied'], may: all, scope: [] },
  ],
}
const rules = JSON.stringify({
  groups: [
    { name: 'shared', rules: [{ alert: 'Shared', expr: 'load', annotations: { text: '{{ $labels.owner }}' } }] },
    {
      name: 'shop',
      rules: [{ record: 'shop:load', expr: 'sum(load{tenant_id="shop"})', labels: { tenant_id: 'shop' } }],
    },
    {
      name: marker,
      rules: [
        { alert: marker, expr: 'vector(1)', labels: { tenant_id: 'bank' } },
        { record: `${marker}:all`, expr: 'sum(load)' },
      ],
    },
  ],
})
const limits = 'limits: [{ by: tenant_id, max_series: 10000, except: { small: 10 } }]'
const readRequest = protoFile(`
  message ReadRequest { repeated Query queries = 1; repeated int32 types = 2; }
  message Query { int64 end_ms = 2; repeated Matcher matchers = 3; }
  message Matcher { string name = 2; string value = 3; }
`)('ReadRequest')
const json = { 'Content-Type': 'application/json' }
const v2 = { 'Content-Type': 'application/x-protobuf;proto=io.prometheus.write.v2.Request' }

describe.each(shapes)('%s', (_, count) => {
  let guarded, node, exporter, routes, bankSilence
  const nowMs = Date.now()
  const send = (url, token, body, headers = {}, method = 'POST') =>
    fetch(url, { method, body, headers: { ...bearer(token), ...headers } })
  const get = (url, token, headers) => send(url, token, undefined, headers, 'GET')
  const series = (labels, value = 1, more = {}) => ({
    labels: Object.entries(labels),
    samples: [[value, nowMs]],
    ...more,
  })
  const write = (token, list, { headers, query = '', encode = encodeV1 } = {}) =>
    send(`${guarded.nodes[0].server}/api/v1/write${query}`, token, compressed(encode(list)), headers)
  /** The values of an instant query by tenant. */
  const values = async (token, query, headers, more = '') => {
    const { data } = await (
      await get(`${node.server}/api/v1/query?query=${encodeURIComponent(query)}${more}`, token, headers)
    ).json()
    return data.result.map(({ metric, value }) => `${metric.tenant_id ?? '-'} ${value[1]}`).sort()
  }
  const silence = (token, matchers, more) =>
    send(`${node.alertmanager}/api/v2/silences`, token, silenceOf(matchers, more), json)

  beforeAll(async () => {
    routes = (await allRoutes()).filter((route) => count > 1 || !isOfHive(route))
    exporter = await Exporter.start(({ url }, response) => {
      const owner = url.slice(1)
      const shared = `# HELP pods Of all.\npods{tenant_id="shop"} 1\npods{tenant_id="bank",owner="${marker}"} 2\n# HELP ${marker}_pods x\n${marker}_pods 1\n`
      const own = `# HELP load Of ${owner}.\nload{owner="${owner}"} 1\n# HELP ${owner}_only x\n${owner}_only{${owner}="1"} 1\n`
      response.setHeader('Content-Type', 'text/plain; version=0.0.4').end(owner === 'shared' ? shared : own)
    })
    const job = (name, path, labels, more) => ({
      job_name: name,
      metrics_path: path,
      static_configs: [{ targets: [exporter.address], labels }],
      ...more,
    })
    const config = JSON.stringify({
      global: { scrape_interval: '500ms', evaluation_interval: '500ms' },
      rule_files: ['rules.yml'],
      scrape_configs: [
        job('shop', '/shop', { tenant_id: 'shop' }),
        job(marker, `/${marker}`, { tenant_id: 'bank' }),
        job(
          'shared',
          '/shared',
          { secret: marker },
          { metric_relabel_configs: [{ action: 'labeldrop', regex: 'secret' }] },
        ),
        job(`${marker}-dropped`, '/', {}, { relabel_configs: [{ action: 'drop' }] }),
      ],
    })
    const flags = [
      '--web.enable-admin-api',
      '--scrape.discovery-reload-interval=100ms',
      '--enable-feature=exemplar-storage,search-api,query-cost,otlp-deltatocumulative,promql-experimental-functions',
    ]
    guarded = await startGuarded({
      access,
      nodes: count,
      config,
      files: { 'rules.yml': rules, 'limits.yml': limits },
      flags,
    })
    node = guarded.nodes.at(-1)
    for (const [token, owner] of [
      ['shop', 'shop'],
      ['bank', marker],
    ]) {
      const exemplars = [{ labels: [['trace', owner]], value: 1, timeMs: nowMs }]
      const target = { job: 'app', instance: 'a' }
      await write(token, [
        series({ __name__: 'hits', ...target }, 1, { exemplars }),
        series({ __name__: 'target_info', ...target, [`of_${owner}`]: owner }),
      ])
      await send(
        `${node.alertmanager}/api/v2/alerts`,
        token,
        JSON.stringify([{ labels: { alertname: 'Sent', owner } }]),
        json,
      )
      await send(`${node.pushgateway}/metrics/job/batch`, token, `pushed{owner="${owner}"} 1\n`)
      const { silenceID } = await (await silence(token, [['alertname', 'Sent']], { comment: owner })).json()
      if (token === 'bank') bankSilence = silenceID
    }
    const isComplete = async () => {
      const text = await (await get(`${node.server}/api/v1/alerts`, 'admin')).text()
      return (text.match(/"Shared"/g)?.length === 2 && (await values('admin', 'pods')).length === 2) || null
    }
    await until('all targets are scraped, and their alerts fire', isComplete, 60_000)
  }, 240_000)
  afterAll(() => Promise.all([guarded?.stop(), exporter?.stop()]))

  it('shows nothing of other tenants on any route, and refuses tenants where it cannot restrict them', async () => {
    const parameters = new URLSearchParams({
      query: '{__name__=~".+"}', 'match[]': '{__name__=~".+"}', start: nowMs / 1000 - 60, end: nowMs / 1000 + 600, step: 60, label: 'owner',
      rules: '{groups: [{name: g, rules: [{alert: A, expr: load}]}]}', time: Date.now() / 1000, include_metadata: true, filter: 'alertname=~".+"', labels: '{"a":"b"}', scrapePool: '', uid: 'job:shared', limit: 1000,
    }) // prettier-ignore
    const reads = routes.filter(
      ({ method, right, path }) => method === 'GET' && right === 'read' && !/live$|^\/api\/grpc/.test(path),
    )
    const embedded = reads.filter(
      ({ program, path }) => program === 'alertmanager' && /alerts|silences|decisions|groups|history/.test(path),
    )
    const urls = [
      ...reads.flatMap(({ program, url, forTenants }) =>
        [url, `${url}?${parameters}`].map((one) => [node[program] + one, forTenants]),
      ),
      ...embedded.map(({ url }) => [`${node.server}/alertmanager${url}?${parameters}`, true]),
      [`${node.alertmanager}/api/v2/silence/${bankSilence}`, true],
      [`${node.server}/api/v1/labels?start=0`, true],
    ]
    const wrong = []
    const revealing = new Set()
    for (const [url, isOpen] of urls) {
      if ((await (await get(url, 'gateway')).text()).includes(marker)) revealing.add(new URL(url).pathname)
      for (const [token, headers] of [['shop'], ['gateway', { 'X-Scope-OrgID': 'shop' }]]) {
        const response = await get(url, token, headers)
        const text = await response.text()
        if (text.includes(marker) || (response.status === 403) === (isOpen === true))
          wrong.push(`${url.split('?')[0]}: ${response.status}`)
      }
    }
    expect(wrong).toEqual([])
    // the same requests do find the marker without a scope
    expect(revealing.size).toBeGreaterThan(30)
  })

  it('shows tenants their own data', async () => {
    const text = async (base, path) => (await get(node[base] + path, 'shop')).text()
    expect(await text('server', '/api/v1/targets')).toContain('"scrapePool":"shop"')
    const { groups } = JSON.parse(await text('server', '/api/v1/rules')).data
    expect(groups.map(({ name, rules: [rule] }) => [name, rule.alerts?.length])).toEqual([
      ['shared', 1],
      ['shop', undefined],
    ])
    expect(Object.keys(JSON.parse(await text('server', '/api/v1/metadata')).data).sort()).toEqual([
      'load',
      'pods',
      'shop_only',
    ])
    expect(await text('server', '/api/v1/query_exemplars?query=hits')).toContain('"trace":"shop"')
    expect(await text('server', '/federate?match[]=hits')).toContain('tenant_id="shop"')
    const { targets } = JSON.parse(await text('server', '/api/promhive/availability')).data
    expect(targets).toMatchObject([{ labels: { job: 'shop' }, total: { upMs: expect.toSatisfy((ms) => ms > 0) } }])
    // The targets of all tenants have this name
    const outages = await text('server', `/api/promhive/availability/outages?target=${exporter.address}`)
    expect(JSON.parse(outages).data.target.id).toBe(targets[0].id)
    expect(await text('server', '/api/promhive/dashboards')).toContain('Job shop')
    expect(await text('server', '/api/promhive/dashboards_with_data')).toContain('Job shop')
    expect(await text('alertmanager', '/api/v2/alerts/groups')).toContain('"owner":"shop"')
    expect(await text('pushgateway', '/api/v1/metrics')).toContain('"owner":"shop"')
    const read = async (types) => {
      const request = readRequest.encode({
        queries: [{ endMs: nowMs, matchers: [{ name: '__name__', value: 'hits' }] }],
        types,
      })
      return Buffer.from(await (await send(`${node.server}/api/v1/read`, 'shop', compressed(request))).arrayBuffer())
    }
    const [samples] = decodeReadResponse(await read([0]), 1 << 20)
    expect(samples.map(({ labels }) => labels.join())).toEqual(['__name__,hits,instance,a,job,app,tenant_id,shop'])
    expect((await read([1])).toString().match(/shop|bank/g)).toEqual(['shop'])
  })

  it("backtests over the tenant's own series, also in templates, and routes only its own alerts", async () => {
    const backtest = async (token, rule) => {
      const form = new URLSearchParams({
        rules: JSON.stringify({ groups: [{ name: 'g', rules: [rule] }] }),
        start: nowMs / 1000 - 1,
      })
      return (await (await get(`${node.server}/api/promhive/backtest?${form}`, token)).json()).data
    }
    const rule = { alert: 'A', expr: 'hits', annotations: { all: '{{ query "count(hits)" | first | value }}' } }
    const counts = ({ rules: [{ alerts }] }) =>
      alerts.map(({ labels, periods }) => `${labels.tenant_id} ${periods[0].annotations.all}`)
    expect(counts(await backtest('gateway', rule)).sort()).toEqual(['bank 2', 'shop 2'])
    const own = await backtest('shop', rule)
    expect([counts(own), own.notifications.receivers.length, own.warnings]).toEqual([['shop 1'], 1, []])
    expect((await get(`${node.server}/alertmanager/api/promhive/routes`, 'shop')).status).toBe(403)
    const sized = async (bytes) => {
      const body = new URLSearchParams({ rules: '#'.repeat(bytes), start: 0 })
      return (await send(`${node.server}/api/promhive/backtest`, 'shop', body)).status
    }
    expect([await sized(256 << 10), await sized((256 << 10) + 1)]).toEqual([400, 413])
    const foreign = await backtest('shop', { ...rule, labels: { tenant_id: 'bank' } })
    expect([foreign.notifications.receivers, foreign.warnings]).toEqual([
      [],
      [expect.stringContaining('lack the labels {tenant_id="shop"}')],
    ])
  })

  it('restricts series that the query does not name, and adds no label to absent()', async () => {
    const { data } = await (await get(`${node.server}/api/v1/query?query=info(hits)`, 'shop')).json()
    expect(data.result.map(({ metric }) => metric)).toEqual([
      { __name__: 'hits', instance: 'a', job: 'app', of_shop: 'shop', tenant_id: 'shop' },
    ])
    expect(await values('shop', `absent(${marker}_only)`)).toEqual(['- 1'])
    expect(await values('shop', 'hits{tenant_id="bank"}')).toEqual([])
  })

  it.each([
    ['remote write 1', (token, labels) => write(token, [series({ __name__: 'one', ...labels })]), 'one', 1],
    [
      'remote write 2',
      (token, labels) => write(token, [series({ __name__: 'two', ...labels })], { headers: v2, encode: encodeV2 }),
      'two',
      1,
    ],
    ['OTLP', (token, labels, at = 0) => {
      const attributes = Object.entries(labels).map(([key, stringValue]) => ({ key, value: { stringValue } }))
      const sum = { aggregationTemporality: delta, dataPoints: [{ attributes, timeUnixNano: nanos(nowMs - 10 + at), asDouble: 1 }] }
      return send(`${guarded.nodes[0].server}/api/v1/otlp/v1/metrics`, token, requestOf({}, [{ name: 'three', sum }]), json)
    }, 'three', 2], // prettier-ignore
  ])('stores equal bytes of two tenants as two series: %s', async (_, post, name, value) => {
    for (const at of [0, 1])
      for (const token of ['shop', 'bank', 'gateway']) expect((await post(token, {}, at)).ok).toBe(true)
    // a series that its owner has just written is in the receiver's cache
    expect((await post('bank', { tenant_id: 'bank', n: '2' })).ok).toBe(true)
    const refused = await post('shop', { tenant_id: 'bank', n: '2' }, 1)
    expect([refused.status, await refused.text()]).toEqual([
      400,
      expect.stringMatching(/may only write \{tenant_id=\\?"shop/),
    ])
    expect(await values('admin', `${name}{n=""}`)).toEqual([`- ${value}`, `bank ${value}`, `shop ${value}`])
  })

  it('lets headers choose among the granted tenants', async () => {
    const chosen = [series({ __name__: 'chosen' })]
    expect((await write('both', chosen)).status).toBe(400)
    expect((await write('both', chosen, { headers: { 'X-Scope-OrgID': 'shop.test' } })).status).toBe(204)
    expect((await write('both', [series({ __name__: 'chosen', tenant_id: 'shop' })])).status).toBe(204)
    expect((await write('gateway', chosen, { headers: { 'THANOS-TENANT': 'shopxtest' } })).status).toBe(204)
    expect((await write('mixed', chosen, { headers: { 'X-Scope-OrgID': 'bank' } })).status).toBe(403)
    expect(await values('both', 'chosen')).toEqual(['shop 1', 'shop.test 1'])
    expect(await values('both', 'chosen', { 'THANOS-TENANT': 'shop' })).toEqual(['shop 1'])
    expect(await values('gateway', 'chosen', { 'X-Scope-OrgID': 'shop|shopxtest' })).toEqual(['shop 1', 'shopxtest 1'])
    const status = async (token, tenant) =>
      (await get(`${node.server}/api/v1/labels`, token, { 'X-Scope-OrgID': tenant })).status
    const cases = [
      ['shop', 'shop|bank'],
      ['gateway', 'shop|'],
      ['gateway', 'x'.repeat(150)],
      ['gateway', 'x'.repeat(151)],
      ['emptied', ''],
    ]
    expect(await Promise.all(cases.map((one) => status(...one)))).toEqual([403, 400, 200, 400, 403])
    expect(
      (
        await send(`${node.server}/api/v1/admin/tsdb/delete_series?match[]=hits`, 'admin', '', {
          'X-Scope-OrgID': 'shop',
        })
      ).status,
    ).toBe(403)
  })

  it('applies extra_label and extra_filters[] in addition', async () => {
    for (const env of ['prod', 'test'])
      await write('shop', [series({ __name__: 'extra' }, env.length + Number(env === 'test'))], {
        query: `?extra_label=env=${env}`,
      })
    expect(await values('gateway', 'extra', {}, '&extra_label=env=prod')).toEqual(['shop 4'])
    expect(await values('shop', 'extra', {}, '&extra_filters[]={env!="prod"}&extra_filters[]=&extra_label=')).toEqual([
      'shop 5',
    ])
    expect(await values('shop', 'hits', {}, '&extra_label=tenant_id=bank')).toEqual([])
    const url = `${node.server}/api/v1/query?query=extra`
    const form = { 'Content-Type': 'application/x-www-form-urlencoded' }
    expect(
      (await (await send(`${url}&extra_label=env=prod`, 'gateway', 'extra_label=env=test', form)).json()).data.result,
    ).toEqual([])
    const wrong = [
      'extra_filters[]={a="1"}&extra_filters[]={a="2"}',
      'extra_label=env',
      'extra_filters[]={',
      'extra_label=env=a;b',
      `${'a&'.repeat(10_000)}extra_label=env=prod`,
    ]
    for (const more of wrong) expect((await get(`${url}&${more}`, 'gateway')).status).toBe(400)
    const names = await (
      await get(`${node.server}/api/v1/label/env/values?extra_filters[]={env!="prod"}`, 'gateway')
    ).json()
    expect(names.data).toEqual(['test'])
  })

  it('limits the series of each tenant by the label that it adds', async () => {
    const many = Array.from({ length: 200 }, (_, i) => series({ __name__: 'many', i: String(i) }))
    const refused = await write('gateway', many, { headers: { 'X-Scope-OrgID': 'small' } })
    expect([refused.status, await refused.text()]).toEqual([
      400,
      expect.stringContaining('tenant_id="small" is at its limit of 10 series'),
    ])
    expect((await write('shop', many)).status).toBe(204)
    const [shop, small] = await values('admin', 'count by (tenant_id) (many)')
    expect(shop).toBe('shop 200')
    expect(Number(small.split(' ')[1])).toBeLessThan(60)
  })

  it('keeps silences, alerts and pushed groups within the tenant', async () => {
    const { silenceID } = await (await silence('both', [['alertname', '.+', true]])).json()
    const at = (id) => `${node.alertmanager}/api/v2/silence/${id}`
    expect((await (await get(at(silenceID), 'both')).json()).matchers.at(-1)).toMatchObject({
      name: 'tenant_id',
      value: 'shop|shop\\.test',
    })
    const silenced = await (await get(`${node.alertmanager}/api/v2/alerts`, 'admin')).json()
    const muted = silenced.filter(({ status }) => status.silencedBy.includes(silenceID))
    expect(new Set(muted.map(({ labels }) => labels.tenant_id))).toEqual(new Set(['shop']))
    // it also covers shop.test
    expect((await (await get(at(silenceID), 'shop')).json()).matchers.at(-1).value).toBe('shop')
    expect((await send(at(silenceID), 'shop', undefined, {}, 'DELETE')).status).toBe(403)
    expect((await get(at(silenceID), 'bank')).status).toBe(404)
    expect((await silence('shop', [['tenant_id', 'bank']])).status).toBe(403)
    expect((await silence('shop', [['tenant_id', 'shop|bank', true]])).status).toBe(403)
    expect((await silence('shop', [['a', 'b']], { id: bankSilence })).status).toBe(404)
    expect((await send(at(bankSilence), 'shop', undefined, {}, 'DELETE')).status).toBe(404)
    expect(
      (await send(`${node.server}/alertmanager/api/v2/silence/${bankSilence}`, 'shop', undefined, {}, 'DELETE')).status,
    ).toBe(404)
    expect((await (await get(at(bankSilence), 'bank')).json()).status.state).toBe('active')

    const acknowledge = (tenant) => {
      const { fingerprint } = silenced.find(({ labels }) => labels.tenant_id === tenant)
      return send(
        `${node.server}/alertmanager/api/promhive/alerts/${fingerprint}/acknowledgement`,
        'shop',
        '{"name":"forged"}',
        json,
      )
    }
    expect((await acknowledge('bank')).status).toBe(404)
    const acknowledgement = await (await acknowledge('shop')).json()
    expect(acknowledgement.name).toBe('shop')
    expect((await send(at(acknowledgement.silenceID), 'shop', undefined, {}, 'DELETE')).status).toBe(200)

    const alert = JSON.stringify([{ labels: { alertname: 'Forged', tenant_id: 'bank' } }])
    expect((await send(`${node.alertmanager}/api/v2/alerts`, 'shop', alert, json)).status).toBe(400)
    expect(await (await get(`${node.alertmanager}/api/v2/alerts`, 'admin')).text()).not.toContain('Forged')

    expect((await send(`${node.pushgateway}/metrics/job/batch/tenant_id/bank`, 'shop', 'a 1\n')).status).toBe(403)
    await send(`${node.pushgateway}/metrics/job/other`, 'shop', 'pushed{tenant_id="bank"} 1\n')
    await send(`${node.pushgateway}/metrics/job/batch`, 'shop', undefined, {}, 'DELETE')
    expect((await (await get(`${node.pushgateway}/metrics`, 'admin')).text()).match(/^pushed.*/gm)).toEqual([
      `pushed{instance="",job="batch",owner="${marker}",tenant_id="bank"} 1`,
      'pushed{instance="",job="other",tenant_id="shop"} 1',
    ])
  })
})
