// Traces of the whole server, sent to a collector.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, describe, expect, it } from 'vitest'
import { freePort, Process, temporaryDirectory, until } from '../support/processes.ts'
import { node, program, ServerHome } from '../support/server.ts'
import { traceCollector } from '../support/trace-collector.ts'

const closers: (() => unknown)[] = []
afterAll(async () => {
  for (const close of closers.reverse()) await close()
})

async function start(config: string, files: Record<string, string> = {}) {
  const home = new ServerHome({ config, files })
  const server = await home.start()
  closers.push(
    () => home.remove(),
    () => server.process.stop('SIGKILL'),
  )
  return server
}

async function collector(kind: 'http' | 'grpc') {
  const opened = await traceCollector(kind)
  closers.push(opened.close)
  return opened
}

describe('traces', () => {
  it('by gRPC: a query goes on with the trace of its caller, and a rule has one of its own', async () => {
    const { address, spans, requests } = await collector('grpc')
    const receiver = await collector('http')
    const config = `
tracing: { endpoint: '${address}', insecure: true, sampling_fraction: 1, compression: gzip, headers: { x-team: red } }
rule_files: [rules.yml]
remote_write: [{ url: 'http://${receiver.address}/write' }]
`
    const rules = 'groups: [{ name: g, interval: 1s, rules: [{ record: one, expr: vector(1) }] }]'
    const server = await start(config, { 'rules.yml': rules })
    const traceId = '4bf92f3577b34da6a3ce929d0e0e4736'
    const headers = { traceparent: `00-${traceId}-00f067aa0ba902b7-01` }
    await server.api('query', { query: 'sum(one)' }, { headers })
    // one that its caller does not want to see
    await server.api('query', { query: 'unseen' }, { headers: { traceparent: headers.traceparent.replace(/1$/, '0') } })
    await until('the rule has run', () => server.value('one'))
    await until('its sample is sent', () => receiver.requests.length > 0)
    await server.process.stop('SIGTERM')

    const [request] = spans.filter((span) => span.traceId === traceId && span.kind === 2)
    expect(request).toMatchObject({
      service: 'prometheus',
      name: 'GET /api/v1/query',
      parentId: '00f067aa0ba902b7',
      error: null,
    })
    expect(request!.attributes).toMatchObject({ 'http.response.status_code': 200 })
    expect(Math.abs(request!.startMs - Date.now())).toBeLessThan(60_000)
    const [query] = spans.filter(({ parentId }) => parentId === request!.id)
    expect(query).toMatchObject({ name: 'promqlExec', attributes: { query: 'sum(one)' } })
    expect(query!.startMs).toBeGreaterThanOrEqual(request!.startMs)
    expect(query!.endMs).toBeLessThanOrEqual(request!.endMs)
    expect(spans.filter(({ parentId }) => parentId === query!.id).map(({ name }) => name)).toContain('promqlInnerEval')
    expect(spans.filter(({ attributes }) => attributes['query'] === 'unseen')).toEqual([])

    const rule = spans.find(({ name }) => name === 'rule')!
    expect(rule).toMatchObject({ parentId: '', attributes: { name: 'one', group: 'g' } })
    expect(spans.find(({ parentId }) => parentId === rule.id)).toMatchObject({
      name: 'promqlExec',
      attributes: { query: 'vector(1)' },
    })
    const sending = spans.find(({ name }) => name === 'HTTP POST')!
    expect(sending.attributes).toMatchObject({ 'server.address': receiver.address })
    expect(receiver.requests.map((headers) => headers['traceparent'])).toContain(
      `00-${sending.traceId}-${sending.id}-01`,
    )
    expect(requests).toContainEqual(
      expect.objectContaining({ 'x-team': 'red', 'content-type': 'application/grpc', 'grpc-encoding': 'gzip' }),
    )
  })

  it('by HTTP: what a collector has no time for comes again; a reload ends it', async () => {
    const { address, spans, requests, refusals } = await collector('http')
    refusals.push(503)
    const home = new ServerHome({
      config: `tracing: { endpoint: '${address}', client_type: http, insecure: true, sampling_fraction: 1 }`,
    })
    const server = await home.start('--web.enable-lifecycle')
    closers.push(() => home.remove())
    await server.api('labels')
    await until('the spans are there', () => spans.find(({ name }) => name === 'GET /api/v1/labels'), 30_000)
    expect(requests.map((headers) => headers[':path'])).toEqual(['/v1/traces', '/v1/traces'])
    expect(server.log).toMatch(/level=WARN .*traces cannot be sent.* status 503/i)
    home.write('prometheus.yml', '')
    await fetch(`${server.url}/-/reload`, { method: 'POST' })
    const before = requests.length
    await server.api('labels')
    await server.process.stop('SIGTERM')
    expect(requests.length).toBe(before)
    expect(server.log).not.toMatch(/level=ERROR/i)
  })

  it('of an Alertmanager: what comes in, and what goes out to receivers', async () => {
    const { address, spans } = await collector('http')
    const webhook = await collector('http')
    const { path, remove } = temporaryDirectory()
    closers.push(remove)
    const file = join(path, 'alertmanager.yml')
    writeFileSync(
      file,
      `
tracing: { endpoint: '${address}', client_type: http, insecure: true, sampling_fraction: 1 }
route: { receiver: r, group_wait: 0s }
receivers: [{ name: r, webhook_configs: [{ url: 'http://${webhook.address}/secret' }] }]
`,
    )
    const port = await freePort()
    const flags = ['--cluster.listen-address=', `--web.listen-address=127.0.0.1:${port}`, `--storage.path=${path}/data`]
    const child = new Process(node, [program, 'alertmanager', `--config.file=${file}`, ...flags])
    closers.push(() => child.stop('SIGKILL'))
    const body = JSON.stringify([{ labels: { alertname: 'a' } }])
    const headers = { 'content-type': 'application/json' }
    await until(
      'alerts are taken',
      async () => (await fetch(`http://127.0.0.1:${port}/api/v2/alerts`, { method: 'POST', headers, body })).ok,
    )
    await until('somebody is told', () => webhook.requests.length > 0)
    await child.stop('SIGTERM')
    expect(spans).toContainEqual(
      expect.objectContaining({ service: 'alertmanager', name: 'POST /api/v2/alerts', kind: 2 }),
    )
    const sending = spans.find(({ name }) => name === 'HTTP POST')!
    expect(webhook.requests[0]!['traceparent']).toBe(`00-${sending.traceId}-${sending.id}-01`)
    expect(JSON.stringify(spans)).not.toContain('secret')
  })
})
