// Blind spots of a real server with two tenants: from its receivers to the API, the commands and a restored backup.
// test/sim/blind-spots.test.ts tests when entries begin and end.
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, it, onTestFinished } from 'vitest'
import { restoreInPlace } from '../support/storage/backups.ts'
import { bearer, tokenLine, tokenOf } from '../support/access/guarded.ts'
import { Process } from '../support/processes.ts'
import { compressed, encodeV1 } from '../support/remote-write.ts'
import { node, program, ServerHome, type Server } from '../support/server.ts'

const access = {
  scope_label: 'team',
  tokens: ['admin', 'shop', 'bank', 'viewer'].map(tokenLine),
  grants: [
    { tokens: ['admin'], may: ['admin'] },
    { tokens: ['viewer'], may: ['read'] },
    ...['shop', 'bank'].map((team) => ({ tokens: [team], may: ['read', 'write', 'silence'], scope: [team] })),
  ],
}

async function send({ url }: Server, series: Record<string, string>, moreHeaders = {}): Promise<void> {
  const headers = { ...moreHeaders, 'Content-Encoding': 'snappy', 'Content-Type': 'application/x-protobuf' }
  const body = compressed(encodeV1([{ labels: Object.entries(series), samples: [[1, Date.now()]] }]))
  expect((await fetch(`${url}/api/v1/write`, { method: 'POST', headers, body })).status).toBe(204)
}

/** Both servers of an HA pair send the same target. */
async function sendPair({ url }: Server): Promise<void> {
  for (const copy of ['a', 'b']) {
    const labels = Object.entries({ __name__: 'up', copy, instance: 'till-1', job: 'tills' })
    const headers = { ...bearer('shop'), 'Content-Encoding': 'snappy', 'Content-Type': 'application/x-protobuf' }
    const body = compressed(encodeV1([{ labels, samples: [[1, Date.now()]] }]))
    expect((await fetch(`${url}/api/v1/write`, { method: 'POST', headers, body })).status).toBe(204)
  }
}

async function sendOtlp({ url }: Server): Promise<void> {
  const pairs = { 'service.name': 'ledger', 'service.instance.id': 'one', 'host.name': 'h' }
  const attributes = Object.entries(pairs).map(([key, stringValue]) => ({ key, value: { stringValue } }))
  const metrics = [{ name: 'backlog', gauge: { dataPoints: [{ timeUnixNano: `${Date.now()}000000`, asDouble: 1 }] } }]
  const body = JSON.stringify({ resourceMetrics: [{ resource: { attributes }, scopeMetrics: [{ metrics }] }] })
  const headers = { ...bearer('bank'), 'Content-Type': 'application/json' }
  expect((await fetch(`${url}/api/v1/otlp/v1/metrics`, { method: 'POST', headers, body })).status).toBe(200)
}

it("the server's own metrics show a failing receiver for the heartbeat, but no failed test", async () => {
  const receiver = createServer((_, response) => response.writeHead(401).end())
  await once(receiver.listen(0, '127.0.0.1'), 'listening')
  const url = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}/`
  const routes = {
    route: { receiver: 'team', group_wait: '0s' },
    receivers: [{ name: 'team', webhook_configs: [{ url }] }],
  }
  const rules = { groups: [{ name: 'g', interval: '1s', rules: [{ alert: 'Real', expr: 'trigger' }] }] }
  const files = { 'alertmanager.yml': JSON.stringify(routes), 'rules.yml': JSON.stringify(rules) }
  const home = new ServerHome({ config: 'rule_files: [rules.yml]', files })
  const server = await home.start(
    `--alertmanager.config.file=${home.path}/alertmanager.yml`,
    '--alertmanager.web.listen-address=127.0.0.1:0',
    '--web.enable-silences',
    '--web.enable-remote-write-receiver',
  )
  onTestFinished(async () => {
    await server.stop('SIGKILL')
    receiver.close()
    home.remove()
  })
  const failing = String.raw`promhive_alertmanager_receiver_failing\{integration="webhook\[0\]",receiver="team"\}`

  expect(await server.metric(failing)).toBe(0)
  const body = new URLSearchParams({ receiver: 'team' })
  const tested = await fetch(`${server.url}/alertmanager/api/promhive/receivers/test`, { method: 'POST', body })
  expect(await tested.json()).toMatchObject({ results: [{ error: expect.stringContaining('401') }] })
  expect(await server.metric(failing)).toBe(0)

  await send(server, { __name__: 'trigger' })
  await expect.poll(() => server.metric(failing)).toBe(1)
})

it('silent senders are listed for their tenants, dismissed, and restored', { timeout: 240_000 }, async () => {
  const files = {
    'access.yml': JSON.stringify(access),
    'client.yml': `authorization: { credentials: ${tokenOf('admin')} }`,
  }
  // The live agent below stops before the test does
  const config = `blind_spots: { exempt: ['{job="kept"}'] }`
  const home = new ServerHome({ config, files })
  const restored = new ServerHome({ config, files })
  let server: Server
  onTestFinished(async () => {
    await server?.stop('SIGKILL')
    for (const one of [home, restored]) one.remove()
  })
  const start = async (at: ServerHome) => {
    server = await at.start(
      `--web.access.file=${at.path}/access.yml`,
      '--web.enable-admin-api',
      '--web.enable-remote-write-receiver',
      '--web.remote-write-receiver.replica-label=copy',
      '--web.enable-otlp-receiver',
      '--query.lookback-delta=8s',
      '--blind-spots.expect-after=1s',
    )
  }
  const request = (token: string, path = '', method = 'GET') =>
    fetch(`${server.url}/api/promhive/blind-spots${path}`, { method, headers: bearer(token) })
  const list = async (token: string) => (await request(token)).json()
  const run = async (...words: string[]) => {
    const tool = new Process(node, [
      program,
      ...words,
      `--url=${server.url}`,
      `--http.config.file=${home.path}/client.yml`,
    ])
    return { code: await tool.exited, log: tool.log }
  }

  await start(home)
  // A live agent with the login and the proxy of the pair. It stops sending one job
  const sendLive = (job: string) =>
    send(server, { __name__: 'up', instance: 'office', job }, { ...bearer('shop'), 'X-Forwarded-For': '10.0.0.1' })
  for (let i = 0; i < 10; i++) {
    await Promise.all([sendPair(server), sendOtlp(server), sendLive('kept'), sendLive('removed')])
    await new Promise((resolve) => setTimeout(resolve, 500))
  }
  const sendAndList = () => sendLive('kept').then(() => list('admin'))
  await expect
    .poll(sendAndList, { timeout: 120_000, interval: 500 })
    .toMatchObject({ data: { length: 2 }, notes: [{ kind: 'silent-sender' }, { kind: 'no-heartbeat' }] })

  const ofShop = await list('shop')
  const labels = { instance: 'till-1', job: 'tills', team: 'shop' }
  expect(ofShop).toEqual({
    status: 'success',
    omitted: 0,
    notes: [expect.objectContaining({ labels: { instance: 'office', job: 'removed', team: 'shop' } })],
    data: [expect.objectContaining({ kind: 'silent-sender', labels })],
  })
  const [till] = ofShop.data
  expect((await list('bank')).data.map(({ labels }) => labels)).toEqual([{ job: 'ledger', team: 'bank' }])
  const metrics = await (await fetch(`${server.url}/metrics`, { headers: bearer('admin') })).text()
  expect(metrics).toContain(`promhive_blind_spot{id="${till.id}",kind="silent-sender",`)
  const status = await run('status')
  expect(status.log).toContain(`${till.id} ${till.message}`)
  expect(status.log).toContain('Samples of office of job "removed" {team="shop"} have stopped')

  expect((await request('viewer', `/${till.id}/dismiss`, 'POST')).status).toBe(403)
  expect((await request('bank', `/${till.id}/dismiss`, 'POST')).status).toBe(404)
  expect(await run('dismiss', '--job=ledger')).toEqual({
    code: 0,
    log: expect.stringContaining('Dismissed silent-sender'),
  })
  expect(await run('dismiss', 'mistyped')).toEqual({
    code: 1,
    log: expect.stringContaining('no blind spot with the id'),
  })

  expect((await run('cluster', 'backup', restored.dataDirectory)).code).toBe(0)
  await restoreInPlace(restored.dataDirectory)
  await server.stop()
  await start(restored)
  expect((await list('admin')).data).toEqual([till])
  expect((await request('shop', `/${till.id}/dismiss`, 'POST')).status).toBe(200)
  expect((await list('admin')).data).toEqual([])
})

it.each([
  { flags: [], status: 403 },
  { flags: ['--web.enable-silences'], status: 404 },
  { flags: ['--web.enable-admin-api'], status: 404 },
])('without an access file, a dismissal with $flags gets $status', { timeout: 120_000 }, async ({ flags, status }) => {
  const home = new ServerHome({ config: '{}', flags: ['--storage.workers=1', ...flags] })
  onTestFinished(() => home.remove())
  const server = await home.start()
  onTestFinished(() => server.stop('SIGKILL'))
  expect((await fetch(`${server.url}/api/promhive/blind-spots/unknown/dismiss`, { method: 'POST' })).status).toBe(
    status,
  )
})
