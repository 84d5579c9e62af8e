// Replays the requests that mimirtool makes, as in its source (pkg/mimirtool/client and commands). The program itself
// does not run here.
import { afterAll, beforeAll, expect, it } from 'vitest'
import { parse, stringify } from 'yaml'
import { basic, startGuarded, tokenLine, tokenOf } from '../support/access/guarded.ts'
import { compressed, encodeV1 } from '../support/remote-write.ts'

// `rules diff` compares expressions, labels and annotations character by character
const texts = [
  'yes',
  '1e3',
  '007',
  '',
  ' a',
  'a: b # c',
  'a\n\n',
  '\n  a\nb',
  'a \n',
  'é\t"',
  `${'long  words '.repeat(20)}{{ $value }}`,
]
const annotations = Object.fromEntries(texts.map((text, i) => [`a${i}`, text]))
const groups = [
  {
    name: '100% a/b; c?',
    interval: '1m30s',
    query_offset: '5s',
    limit: 3,
    rules: [{ record: 'a:b', expr: 'sum(\n  up\n)\n' }],
  },
  {
    name: 'alerts',
    labels: { a: 'b' },
    rules: [{ alert: 'A', expr: '1', for: '5m', keep_firing_for: '1h', annotations }],
  },
]

const tenants = ['shop', 'bank']
let guarded
beforeAll(async () => {
  const grants = tenants.map((name) => ({ tokens: [name], may: ['configure', 'read', 'write'], scope: [name] }))
  const access = { scope_label: 'team', tokens: tenants.map(tokenLine), grants }
  guarded = await startGuarded({ access, flags: ['--web.enable-config-api'] })
})
afterAll(() => guarded?.stop())

/** With --id and --key, and without a content type. Gives the YAML of a response, or null for status 404. */
async function request(method, path, payload) {
  const body = payload && Buffer.from(stringify(payload, { version: '1.1' }))
  const headers = { ...basic('shop', tokenOf('shop')), 'X-Scope-OrgID': 'shop' }
  const response = await fetch(`${guarded.nodes[0].server}/mimir${path}`, { method, headers, body })
  const text = await response.text()
  if (response.status === 404) return null
  expect(response.ok, text).toBe(true)
  return parse(text, { version: '1.1' })
}
const rules = (...names) => ['/prometheus/config/v1/rules', ...names.map(encodeURIComponent)].join('/')

it('rules load, list, diff, delete and delete-namespace', async () => {
  for (const group of groups) {
    expect(await request('GET', rules('team/a', group.name))).toBeNull()
    await request('POST', rules('team/a'), group)
    expect(await request('GET', rules('team/a', group.name))).toEqual(group)
  }
  expect(await request('GET', rules())).toEqual({ 'team/a': groups })
  await request('DELETE', rules('team/a', groups[0].name))
  expect(await request('GET', rules())).toEqual({ 'team/a': [groups[1]] })
  await request('DELETE', rules('team/a'))
  expect(await request('GET', rules())).toEqual({})
})

it('alertmanager load, get and delete', async () => {
  const config = {
    template_files: { 'a.tmpl': '{{ define "a" }}b{{ end }}\n' },
    alertmanager_config: '# ours\ntemplates: [a.tmpl]\nroute:\n  receiver: a\nreceivers:\n  - name: a\n',
  }
  await request('POST', '/api/v1/alerts', config)
  expect(await request('GET', '/api/v1/alerts')).toEqual(config)
  await request('DELETE', '/api/v1/alerts')
  expect(await request('GET', '/api/v1/alerts')).toBeNull()
})

it.each(['/mimir', '/mimir/prometheus'])('analyze prometheus below %s sees the series of its tenant', async (base) => {
  const { server } = guarded.nodes[0]
  for (const name of tenants) {
    const body = compressed(
      encodeV1([{ labels: Object.entries({ __name__: `${name}_orders`, job: name }), samples: [[1, Date.now()]] }]),
    )
    const headers = {
      ...basic(name, tokenOf(name)),
      'Content-Type': 'application/x-protobuf',
      'Content-Encoding': 'snappy',
    }
    expect((await fetch(`${server}/api/v1/write`, { method: 'POST', headers, body })).status).toBe(204)
  }
  const headers = { ...basic('shop', tokenOf('shop')), 'X-Scope-OrgID': 'shop' }
  const api = async (path, options = {}) =>
    (await (await fetch(`${server}${base}/api/v1/${path}`, { headers, ...options })).json()).data
  const names = await api('label/__name__/values')
  expect(names.filter((name) => name.endsWith('_orders'))).toEqual(['shop_orders'])
  const body = new URLSearchParams({ query: 'count by (job) (shop_orders or bank_orders)' })
  expect((await api('query', { method: 'POST', body })).result).toMatchObject([{ metric: { job: 'shop' } }])
  expect((await fetch(`${server}${base}/api/v1/labels`)).status).toBe(401)
})
