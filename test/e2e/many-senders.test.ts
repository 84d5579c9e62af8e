// Senders of several tenants and programs at a real server, and at one node of a hive while the other is queried.
import { zstdCompressSync } from 'node:zlib'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { protoFile } from '../../protocols/proto-file.ts'
import { natsMissing, startNats } from '../support/nats/server.ts'
import { attributes, delta, nanos, requestOf } from '../support/otlp.ts'
import { freePort } from '../support/processes.ts'
import { compressed, encodeV1, encodeV2 } from '../support/remote-write.ts'
import { ServerHome, type Server } from '../support/server.ts'

const metadataRequest = protoFile(`
  message WriteRequest { repeated Metadata metadata = 3; }
  message Metadata { int32 type = 1; string family = 2; string help = 4; string unit = 5; }
`)('WriteRequest')
const flags = [
  '--web.enable-remote-write-receiver',
  '--web.enable-otlp-receiver',
  '--web.enable-lifecycle',
  '--enable-feature=otlp-deltatocumulative',
]
const access = '{ scope_label: tenant_id, grants: [{ everyone: true, may: [read, write, admin] }] }'

describe.each(natsMissing ? [1] : [1, 2])('%i nodes', { timeout: 120_000 }, (nodes) => {
  const starts: (() => Promise<Server>)[] = []
  const homes = [] as ServerHome[]
  const servers = [] as Server[]
  const nowMs = Date.now()
  let nats
  beforeAll(async () => {
    nats = nodes > 1 ? await startNats() : null
    for (let i = 0; i < nodes; i++) {
      const listen = `127.0.0.1:${await freePort()}`
      const own = nats
        ? [`--cluster.nats=${nats.addresses[0]}`, `--cluster.name=n${i}`, `--cluster.address=http://${listen}`]
        : ['--storage.workers=2']
      homes.push(
        new ServerHome({ config: 'global: {}', listen, flags: [...flags, ...own], files: { 'access.yml': access } }),
      )
      starts.push(() => homes[i].start(`--web.access.file=${homes[i].path}/access.yml`))
      servers.push(await starts[i]())
    }
  }, 120_000)
  afterAll(async () => {
    await Promise.all([...servers.map(({ process }) => process.stop('SIGKILL')), nats?.close()])
    for (const home of homes) home.remove()
  })

  const of = (tenant: string) => ({ 'THANOS-TENANT': tenant })
  const post = async (path: string, body?, headers = {}) =>
    (await fetch(servers[0].url + path, { method: 'POST', body, headers })).status
  const samples = (name: string, minutesAgo = 0) =>
    compressed(
      encodeV1(
        Array.from({ length: 100 }, (_, i) => ({
          labels: Object.entries({ __name__: name, i: `${i}` }),
          samples: [[1, nowMs - minutesAgo * 60_000]],
        })),
      ),
    )
  const otlp = (body: Uint8Array, headers = {}) =>
    post('/otlp/v1/metrics', body, { 'Content-Type': 'application/json', ...headers })
  const deltaOf = (name: string, agoMs: number, both = {}) => {
    const dataPoints = [{ timeUnixNano: nanos(nowMs - agoMs), asInt: '10', attributes: attributes(both) }]
    return requestOf(both, [
      { name, description: 'Sent.', unit: 'By', sum: { dataPoints, aggregationTemporality: delta, isMonotonic: true } },
    ])
  }

  it("one tenant does not move another's time bound, and a notice names refused senders", async () => {
    const send = (tenant: string, minutesAgo: number) =>
      post('/api/v1/write', samples('depth', minutesAgo), { ...of(tenant), 'User-Agent': 'agent' })
    expect([
      await send('ship', 91),
      await send('office', 0),
      await send('ship', 90),
      await send('rig', 3 * 24 * 60),
      await send('', 90),
    ]).toEqual([204, 204, 204, 204, 204])
    // The second is older than the retention
    expect([await send('office', 1), await send('mine', 16 * 24 * 60)]).toEqual([400, 400])
    const notice = (await servers[0].api('notifications')).find(({ text }) => text.includes('out_of_order_time_window'))
    expect(notice.details).toContain('agent at 127.0.0.1 for {tenant_id="office"}: out of order sample')
    await servers.at(-1).process.stop('SIGKILL')
    servers[nodes - 1] = await starts.at(-1)()
    expect(await servers.at(-1).value('sum(count_over_time(depth[20d]))')).toBe(500)
  })

  it('the paths of a VictoriaMetrics cluster choose the tenant', async () => {
    for (const path of [
      '0/prometheus',
      '7/prometheus/',
      '7:0/prometheus/api/v1/push',
      '7:2/prometheus/api/v1/write',
      'multitenant/prometheus',
    ])
      expect(await post(`/insert/${path}`, samples('inserted')), path).toBe(204)
    expect([
      await post('/insert/x/prometheus', samples('inserted')),
      await post('/insert/8/prometheus', samples('inserted'), of('7')),
    ]).toEqual([400, 403])
    const tenants = await servers.at(-1).query('count by (tenant_id) (inserted)')
    expect(tenants.map(({ metric, value }) => `${metric.tenant_id ?? '-'} ${value}`).sort()).toEqual([
      '- 100',
      '7 100',
      '7:2 100',
    ])
  })

  it('a backlog on the path for several tenants is accepted', async () => {
    const send = (name: string, minutesAgo: number) => post('/insert/multitenant/prometheus', samples(name, minutesAgo))
    expect([await send('online', 0), await send('offline', 90)]).toEqual([204, 204])
    expect(await servers.at(-1).value('sum(count_over_time(offline[2h]))')).toBe(100)
  })

  it('metadata of all protocols is kept for its tenant', async () => {
    const help = 'Long. '.repeat(100)
    await post(
      '/api/v1/write',
      compressed(metadataRequest.encode({ metadata: [{ type: 2, family: 'first', help, unit: 'bytes' }] })),
      of('shop'),
    )
    const second = {
      labels: [
        ['A', 'b'],
        ['__name__', 'second_bucket'],
      ],
      samples: [[1, nowMs]],
      metadata: { type: 3, help, unit: '' },
    }
    const v2 = { 'Content-Type': 'application/x-protobuf;proto=io.prometheus.write.v2.Request' }
    await post('/api/v1/write', compressed(encodeV2([second])), { ...v2, ...of('shop') })
    await otlp(deltaOf('third', 0), of('bank'))
    const shop = { first: [{ type: 'gauge', help, unit: 'bytes' }], second: [{ type: 'histogram', help, unit: '' }] }
    const bank = { third_bytes_total: [{ type: 'counter', help: 'Sent.', unit: 'bytes' }] }
    for (const [tenant, expected] of Object.entries({ shop, bank, '': { ...shop, ...bank } }))
      expect(await servers.at(-1).api('metadata', {}, { headers: of(tenant) })).toEqual(expected)
  })

  it('OTLP takes zstd in several frames, but no truncated one', async () => {
    const body = deltaOf('packed', 0)
    const frames = Buffer.concat([body.subarray(0, 50), body.subarray(50)].map((part) => zstdCompressSync(part)))
    const zstd = { 'Content-Encoding': 'zstd' }
    expect([await otlp(frames.subarray(0, -3), zstd), await otlp(frames, zstd)]).toEqual([400, 200])
    expect(await servers.at(-1).value('packed_bytes_total')).toBe(10)
  })

  it('totals of deltas outlive a reload and another order of attributes', async () => {
    await otlp(deltaOf('added', 3_000, { a: 1, b: 2 }))
    await otlp(deltaOf('added', 2_000, { b: 2, a: 1 }))
    homes[0].write('prometheus.yml', 'otlp: { promote_resource_attributes: [other] }')
    expect(await post('/-/reload')).toBe(200)
    await otlp(deltaOf('added', 1_000, { a: 1, b: 2 }))
    const [{ values }] = await servers.at(-1).samples('added_bytes_total[1h]')
    expect(values.map(([, value]) => value)).toEqual([10, 20, 30])
  })
})
