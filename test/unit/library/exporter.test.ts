import { createServer, type IncomingMessage, type RequestListener } from 'node:http'
import type { AddressInfo } from 'node:net'
import { afterEach, describe, expect, it } from 'vitest'
import { plainReading } from '../../../protocols/exposition/entries.ts'
import { readProtobufEntries } from '../../../protocols/exposition/protobuf.ts'
import { unsnappy } from '../../../protocols/remote/snappy.ts'
import { Registry } from '../../../src/library/client.ts'
import {
  fastifyMetrics,
  metricsHandler,
  Pusher,
  RemoteWriter,
  requestMetrics,
  startExporter,
} from '../../../src/library/exporter.ts'
import { untilDelivered } from '../../support/loopback.ts'

const closing: (() => unknown)[] = []
afterEach(async () => {
  for (const close of closing.splice(0)) await close()
})
async function serve(listener: (...exchange: Parameters<RequestListener>) => unknown): Promise<string> {
  const server = createServer((request, response) => void listener(request, response)).listen(0, '127.0.0.1')
  await new Promise((resolve) => server.once('listening', resolve))
  closing.push(
    () => server.closeAllConnections(),
    () => server.close(),
  )
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}
const filled = (): Registry => {
  const registry = new Registry()
  const gauge = registry.gauge({ name: 'g', help: 'G.', labels: ['i'] })
  for (let i = 0; i < 200; i++) gauge.set({ i }, i)
  return registry
}
const failing = (registry: Registry): Registry => {
  registry.gauge({ name: 'bad', help: 'B.', collect: () => Promise.reject(new Error('no answer')) })
  return registry
}

describe('the handler', () => {
  it.each([
    ['', '', 'text/plain; version=0.0.4; charset=utf-8', null],
    [
      'application/openmetrics-text;version=1.0.0,text/plain;q=0.5',
      'gzip',
      'application/openmetrics-text; version=1.0.0; charset=utf-8',
      'gzip',
    ],
    [
      'application/vnd.google.protobuf;proto=io.prometheus.client.MetricFamily;encoding=delimited;q=0.7,*/*;q=0.1',
      'gzip;q=0',
      'application/vnd.google.protobuf; proto=io.prometheus.client.MetricFamily; encoding=delimited',
      null,
    ],
  ])('gives %j what it takes', async (accept, encoding, type, encoded) => {
    const url = await serve(metricsHandler(filled()))
    const answer = await fetch(url, { headers: { accept, 'accept-encoding': encoding === '' ? 'identity' : encoding } })
    expect([answer.status, answer.headers.get('content-type'), answer.headers.get('content-encoding')]).toEqual([
      200,
      type,
      encoded,
    ])
    const body = new Uint8Array(await answer.arrayBuffer())
    if (type.includes('protobuf'))
      expect([...readProtobufEntries(body, plainReading)].filter(({ kind }) => kind === 'sample')).toHaveLength(200)
    else expect(new TextDecoder().decode(body)).toContain('g{i="7"} 7\n')
  })

  it('fails, goes on or throws where something cannot be collected', async () => {
    const told: string[] = []
    const onError = (error: Error): void => void told.push(error.message)
    const failed = await fetch(await serve(metricsHandler(failing(filled()), { onError })))
    expect([failed.status, await failed.text()]).toEqual([
      500,
      'An error has occurred while serving metrics:\n\ncannot collect bad: no answer\n',
    ])
    const rest = await fetch(await serve(metricsHandler(failing(filled()), { onError, onFailure: 'continue' })))
    expect([rest.status, (await rest.text()).includes('g{i="7"} 7')]).toEqual([200, true])
    expect(told).toEqual(['cannot collect bad: no answer', 'cannot collect bad: no answer'])
    const handler = metricsHandler(failing(filled()), { onFailure: 'throw' })
    await expect(handler({ method: 'GET', headers: {} } as IncomingMessage, {} as never)).rejects.toThrow('no answer')
  })

  it('counts scrapes and errors in the registry that it is given', async () => {
    const registry = failing(filled())
    for (const onFailure of ['continue', 'fail'] as const)
      await (await fetch(await serve(metricsHandler(registry, { registry, onFailure })))).text()
    await untilDelivered()
    const { body } = await registry.expose()
    const lines = new TextDecoder()
      .decode(body)
      .split('\n')
      .filter((line) => line.startsWith('promhttp_'))
    expect(lines).toEqual([
      'promhttp_metric_handler_errors_total{cause="encoding"} 0',
      'promhttp_metric_handler_errors_total{cause="gathering"} 2',
      'promhttp_metric_handler_requests_in_flight 0',
      'promhttp_metric_handler_requests_total{code="200"} 1',
      'promhttp_metric_handler_requests_total{code="500"} 1',
      'promhttp_metric_handler_requests_total{code="503"} 0',
    ])
  })

  it('leaves out who is too slow, and refuses more scrapes than it may', async () => {
    const registry = filled()
    let begun = (): void => {}
    const running = new Promise<void>((resolve) => (begun = resolve))
    registry.gauge({ name: 'slow', help: 'S.', collect: () => (begun(), new Promise(() => {})) })
    const url = await serve(metricsHandler(registry, { timeoutMs: 300, requestsMax: 1, onFailure: 'continue' }))
    const first = fetch(url)
    await running
    const second = await fetch(url)
    expect([second.status, await second.text()]).toEqual([
      503,
      'Limit of concurrent requests reached (1), try again later.\n',
    ])
    expect(await (await first).text()).toContain('g{i="7"} 7')
  })
})

it('an exporter has its pages, probes and own metrics', async () => {
  const exporter = await startExporter(
    {
      name: 'x_exporter',
      version: '1.2',
      about: 'Says <x>.',
      listenAddress: ':9999',
      flags: [{ name: 'x.size', kind: 'int', initial: '3', help: 'Size.' }],
      setup: ({ flags, registry }) => registry.gauge({ name: 'x_size', help: 'X.' }).set(flags['x.size']),
      probe({ target, parameters, registry }) {
        if (target === 'bad') throw new Error('no such target')
        registry
          .gauge({ name: 'x_up', help: 'U.', labels: ['target', 'module'] })
          .set({ target, module: parameters.get('module') ?? '' }, 1)
      },
    },
    ['--web.listen-address=127.0.0.1:0', '--web.telemetry-path=/m', '--x.size=4', '--log.level=error'],
  )
  closing.push(exporter.close)
  const get = async (path: string): Promise<[number, string]> => {
    const answer = await fetch(`http://${exporter.addresses[0]!}${path}`)
    return [answer.status, await answer.text()]
  }
  const [, text] = await get('/m')
  for (const name of [
    'x_size 4',
    'process_cpu_seconds_total ',
    'process_resident_memory_bytes ',
    'nodejs_eventloop_lag_p99_seconds ',
    'nodejs_heap_size_used_bytes ',
    'x_exporter_build_info{version="1.2",',
  ]) {
    expect(text).toContain(`\n${name}`)
  }
  expect(await get('/health')).toEqual([200, 'ok\n'])
  expect(await get('/probe')).toEqual([400, 'Target parameter is missing\n'])
  expect(await get('/probe?target=bad')).toEqual([500, 'no such target\n'])
  expect((await get('/probe?target=a%26b&module=m'))[1]).toContain('x_up{target="a&b",module="m"} 1')
  const [status, page] = await get('/')
  expect([status, page.includes('Says &lt;x&gt;.'), page.includes('href="/m"')]).toEqual([200, true, true])
  await expect(
    startExporter({ name: 'x', version: '', about: '', listenAddress: ':0' }, ['--web.listen-adress=:1']),
  ).rejects.toThrow("did you mean '--web.listen-address'?")
})

it('pushes and writes to other programs', async () => {
  const seen: { request: IncomingMessage; body: Buffer }[] = []
  let busy = 1
  const url = await serve((request, response) => {
    const parts: Buffer[] = []
    request.on('data', (part: Buffer) => parts.push(part))
    request.on('end', () => {
      seen.push({ request, body: Buffer.concat(parts) })
      response
        .writeHead(request.url === '/write' && busy-- > 0 ? 503 : request.url === '/bad' ? 400 : 202)
        .end('said why')
    })
  })
  const registry = new Registry()
  registry.counter({ name: 'done', help: 'D.', labels: ['a'] }).inc({ a: 'b' }, 3)
  const pusher = new Pusher(registry, {
    url,
    job: 'a b',
    grouping: { path: '/x', none: '' },
    user: { name: 'u', password: 'p' },
  })
  await pusher.push()
  await pusher.add()
  await pusher.delete()
  const path = '/metrics/job/a%20b/path@base64/L3g/none@base64/='
  expect(seen.map(({ request }) => `${request.method} ${request.url}`)).toEqual([
    `PUT ${path}`,
    `POST ${path}`,
    `DELETE ${path}`,
  ])
  expect(seen[0]!.request.headers.authorization).toBe('Basic dTpw')
  expect([...readProtobufEntries(seen[0]!.body, plainReading)].find(({ kind }) => kind === 'sample')).toMatchObject({
    labels: ['__name__', 'done_total', 'a', 'b'],
    value: 3,
  })
  seen.length = 0
  await new RemoteWriter(registry, { url: `${url}/write`, labels: { job: 'j' } }).write()
  expect(seen).toHaveLength(2) // once more, because the first was refused for now
  const text = new TextDecoder('latin1').decode(unsnappy(seen[1]!.body, 1 << 20))
  for (const part of ['__name__', 'done_total', 'job', 'a']) expect(text).toContain(part)
  await expect(new RemoteWriter(registry, { url: `${url}/bad` }).write()).rejects.toThrow(
    `cannot POST ${url}/bad: 400 said why`,
  )
})

it('counts requests by route, also those of express and fastify', async () => {
  const registry = new Registry()
  const metrics = requestMetrics(registry)
  const url = await serve(
    metrics.wrap(
      (request, response) => {
        response.statusCode = request.url === '/a/1' ? 200 : 404
        response.end()
      },
      ({ url = '' }) => url.replace(/\d+/, ':id'),
    ),
  )
  await fetch(`${url}/a/1`)
  await fetch(`${url}/b`, { method: 'POST' })
  const { fastify } = await import('fastify')
  const app = fastify()
  await app.register(metrics.fastify)
  app.get('/users/:id', async () => 'x')
  app.get('/metrics', fastifyMetrics(registry))
  closing.push(() => app.close())
  const address = await app.listen({ port: 0, host: '127.0.0.1' })
  await fetch(`${address}/users/7`)
  const express = await serve((request, response) => {
    metrics.express(request, response, () => {
      Object.assign(request, { baseUrl: '/api', route: { path: '/:id' } })
      response.end()
    })
  })
  await fetch(`${express}/api/9`)
  const text = await (await fetch(`${address}/metrics`, { headers: { 'accept-encoding': 'identity' } })).text()
  for (const labels of [
    'method="GET",route="/a/:id",code="200"',
    'method="POST",route="/b",code="404"',
    'method="GET",route="/users/:id",code="200"',
    'method="GET",route="/api/:id",code="200"',
  ]) {
    expect(text).toContain(`http_request_duration_seconds_count{${labels}} 1\n`)
  }
  expect(text).toContain('http_requests_in_flight 1\n')
})

it('a grouping value of dots does not address another group', async () => {
  const paths: unknown[] = []
  const url = await serve((request, response) => {
    paths.push(request.url)
    response.end()
  })
  for (const dir of ['.', '..']) await new Pusher(new Registry(), { url, job: 'j', grouping: { dir } }).delete()
  expect(paths).toEqual(['/metrics/job/j/dir@base64/Lg', '/metrics/job/j/dir@base64/Li4'])
})

it('remote write is retried after status 429', async () => {
  let requests = 0
  const url = await serve((_, response) => response.writeHead(++requests === 1 ? 429 : 204).end())
  await new RemoteWriter(filled(), { url }).write()
  expect(requests).toBe(2)
})
