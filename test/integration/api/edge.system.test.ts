// The edge itself: life cycle, readiness, CORS, compression, clients that go away, metrics, pages, bodies that are
// meant to hurt.
import { once } from 'node:events'
import { Agent, request, type IncomingMessage } from 'node:http'
import { connect, type Socket } from 'node:net'
import { gunzipSync, gzipSync, inflateSync } from 'node:zlib'
import { describe, expect, it } from 'vitest'
import type { Api } from '../../../src/web/api/edge/server.ts'
import { notices } from '../../../src/web/api/prometheus/notifications.ts'
import { utf8Bytes } from '../../../src/core/base/bytes.ts'
import { PromhiveError } from '../../../src/core/base/errors.ts'
import { startRig, withRig } from '../../support/fake-api-backend.ts'
import { untilDelivered } from '../../support/loopback.ts'
import { compressed, encodeV1 } from '../../support/remote-write.ts'

/** Without fetch's own ideas of headers and decompression. */
function raw(
  url: string,
  options: { method?: string; headers?: Record<string, string>; body?: Uint8Array } = {},
): Promise<{ status: number; headers: Record<string, unknown>; body: Buffer }> {
  return new Promise((resolve, reject) => {
    const sent = request(url, { method: options.method ?? 'GET', headers: options.headers ?? {} }, (answer) => {
      const parts: Buffer[] = []
      answer.on('data', (part: Buffer) => parts.push(part))
      answer.on('end', () =>
        resolve({ status: answer.statusCode!, headers: answer.headers, body: Buffer.concat(parts) }),
      )
      answer.on('error', reject)
    })
    sent.on('error', reject)
    sent.end(options.body)
  })
}

async function until(condition: () => boolean): Promise<void> {
  for (let i = 0; i < 500 && !condition(); i++) await new Promise((resolve) => setTimeout(resolve, 10))
  expect(condition()).toBe(true)
}

describe('life cycle', () => {
  it('is healthy at once, ready later, and says when it is stopping', () =>
    withRig({}, async ({ backend, url }) => {
      const ask = async (path: string, method = 'GET'): Promise<[number, string, string | null]> => {
        const answer = await fetch(url + path, { method })
        return [answer.status, await answer.text(), answer.headers.get('x-prometheus-stopping')]
      }
      backend.state = 'starting'
      expect(await ask('/-/healthy')).toEqual([200, 'Prometheus Server is Healthy.\n', null])
      expect(await ask('/-/healthy', 'HEAD')).toEqual([200, '', null])
      for (const path of [
        '/-/ready',
        '/-/available',
        '/api/v1/query?query=up',
        '/api/v1/status/config',
        '/federate?match[]=up',
        '/consoles/x',
      ]) {
        expect(await ask(path)).toEqual([503, 'Service Unavailable', 'false'])
      }
      expect((await ask('/-/ready', 'HEAD'))[0]).toBe(503)
      for (const path of ['/api/v1/status/walreplay', '/api/v1/notifications', '/metrics', '/version', '/query'])
        expect((await ask(path))[0]).toBe(200)
      expect((await ask('/metrics'))[1]).toContain('\nprometheus_ready 0\n')
      backend.state = 'ready'
      expect(await ask('/-/ready')).toEqual([200, 'Prometheus Server is Ready.\n', null])
      expect((await ask('/metrics'))[1]).toContain('\nprometheus_ready 1\n')
      expect(await ask('/-/available')).toEqual([200, 'Prometheus Server is Available.\n', null])
      expect(await ask('/-/available', 'HEAD')).toEqual([200, '', null])
      backend.cluster = { whyNotReady: () => null, whyNotAvailable: () => 'it is copying' }
      expect(await ask('/-/available')).toEqual([503, 'it is copying\n', null])
      expect((await ask('/-/ready'))[0]).toBe(200)
      backend.state = 'stopping'
      expect(await ask('/-/available')).toEqual([503, 'Service Unavailable', 'true'])
      expect(await ask('/-/ready')).toEqual([503, 'Service Unavailable', 'true'])
    }))

  it('reloads and quits where that is enabled', () =>
    withRig({ enableLifecycle: true }, async ({ backend, url }) => {
      const reload = await fetch(`${url}/-/reload`, { method: 'POST' })
      expect([reload.status, await reload.text()]).toEqual([200, ''])
      backend.reloadError = "couldn't load configuration: line 3: field x not found"
      const failed = await fetch(`${url}/-/reload`, { method: 'PUT' })
      expect([failed.status, await failed.text()]).toEqual([500, `failed to reload config: ${backend.reloadError}\n`])
      const get = await fetch(`${url}/-/reload`)
      expect([get.status, await get.text()]).toEqual([405, 'Only POST or PUT requests allowed'])
      expect(await (await fetch(`${url}/-/quit`, { method: 'PUT' })).text()).toBe('Requesting termination... Goodbye!')
      expect(await (await fetch(`${url}/-/quit`, { method: 'POST' })).text()).toBe('Termination already in progress.')
      await until(() => backend.quits === 1)
    }))

  it('refuses both where it is not', () =>
    withRig({}, async ({ backend, url }) => {
      for (const path of ['/-/reload', '/-/quit']) {
        const answer = await fetch(url + path, { method: 'POST' })
        expect([answer.status, await answer.text()]).toEqual([403, 'Lifecycle API is not enabled.'])
      }
      expect([backend.quits, backend.asked]).toEqual([0, []])
    }))

  it('waits for requests under way when it closes, and no longer than asked', async () => {
    const rig = await startRig()
    rig.backend.hang = true
    const waiting = fetch(`${rig.url}/api/v1/query?query=up`).catch(() => 'cut')
    await until(() => rig.backend.asked.length === 1)
    await rig.api.close(50)
    expect(await waiting).toBe('cut')
    await until(() => rig.backend.cancelled === 1)
    await expect(fetch(`${rig.url}/-/healthy`)).rejects.toThrow()
  })

  it('closes a connection as soon as its last request has been served', async () => {
    const rig = await startRig()
    const socket = connect(Number(new URL(rig.url).port), '127.0.0.1').resume()
    socket.write('POST /api/v1/query HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: 1\r\n\r\n')
    await once(socket, 'data')
    const closing = rig.api.close(3_600_000)
    socket.write('x')
    await Promise.all([closing, once(socket, 'close')])
  })

  it('says which address it cannot have', async () => {
    await withRig({}, async ({ api }) => {
      await expect(startRig({ listenAddresses: [api.addresses[0]!] })).rejects.toThrow(
        /^cannot listen on 127\.0\.0\.1:\d+: listen EADDRINUSE/,
      )
      await expect(startRig({ listenAddresses: ['localhost'] })).rejects.toThrow(
        'cannot listen on "localhost": no port',
      )
    })
  })

  it('listens on several addresses', () =>
    withRig({ listenAddresses: ['127.0.0.1:0', '127.0.0.1:0'] }, async ({ api }) => {
      expect(api.addresses.length).toBe(2)
      for (const address of api.addresses) expect((await fetch(`http://${address}/-/healthy`)).status).toBe(200)
    }))
})

describe('clients', () => {
  it('a query ends when its client goes away', () =>
    withRig({}, async ({ backend, url }) => {
      backend.hang = true
      const controller = new AbortController()
      const asked = fetch(`${url}/api/v1/query?query=up`, { signal: controller.signal }).catch(() => null)
      await until(() => backend.asked.length === 1)
      controller.abort()
      await asked
      await until(() => backend.cancelled === 1)
    }))

  it('connections that say nothing shut nobody out: those silent the longest are closed', () =>
    withRig({ connectionsMax: 10 }, async ({ api, url, backend }) => {
      const port = Number(api.addresses[0]!.split(':')[1])
      const silent: Socket[] = []
      const busy = new Agent({ keepAlive: true })
      const answered = new Promise<number>((resolve, reject) => {
        backend.holdMs = 400
        request(`${url}/api/v1/query?query=up`, { agent: busy }, (answer) => resolve(answer.resume().statusCode!))
          .on('error', reject)
          .end()
      })
      await until(() => backend.asked.length === 1)
      for (let round = 0; round < 20; round++) {
        for (let i = 0; i < 10; i++) silent.push(connect(port, '127.0.0.1').on('error', () => {}))
        expect((await raw(`${url}/-/healthy`)).status).toBe(200)
      }
      expect(await answered).toBe(200)
      await until(() => silent.filter((socket) => !socket.destroyed).length <= 10)
      expect(silent.at(-1)!.destroyed).toBe(false)
      for (const socket of silent) socket.destroy()
      busy.destroy()
    }))

  it('where all are at work one more is closed', () =>
    withRig({ connectionsMax: 2 }, async ({ url, backend }) => {
      backend.holdMs = 300
      const both = [0, 1].map(() => raw(`${url}/api/v1/query?query=up`))
      await until(() => backend.asked.length === 2)
      await expect(raw(`${url}/-/healthy`)).rejects.toThrow(/hang up|ECONNRESET/)
      for (const one of both) expect((await one).status).toBe(200)
      expect((await raw(`${url}/-/healthy`)).status).toBe(200)
    }))

  it.each(['gzip', 'identity'])('slow readers of large answers fill no memory: %s', (encoding) =>
    withRig({ responseBytesMax: 20 << 20 }, async ({ url, backend }) => {
      const part = new Uint8Array(256 << 10).map((_, i) => (i * 7919) >> 3)
      backend.answer = { ...backend.answer, data: Array.from({ length: 60 }, () => part) }
      const headers = { 'accept-encoding': encoding }
      const slow = await new Promise<IncomingMessage>((resolve, reject) => {
        request(`${url}/api/v1/query?query=up`, { headers }, resolve).on('error', reject).end()
      })
      const refused = await raw(`${url}/api/v1/query?query=up`, { headers })
      expect([refused.status, refused.headers['retry-after'], refused.body.toString()]).toEqual([
        503,
        '5',
        expect.stringContaining('too many large answers') as string,
      ])
      expect((await raw(`${url}/-/healthy`)).status).toBe(200)
      let bytes = 0
      for await (const chunk of slow) bytes += (chunk as Buffer).length
      expect(bytes).toBeGreaterThan(encoding === 'gzip' ? 10_000 : 60 * part.length)
      expect((await raw(`${url}/api/v1/query?query=up`, { headers })).status).toBe(200)
    }),
  )

  it('a request that does not arrive in time is cut off', () =>
    withRig({ readTimeoutMs: 300 }, async ({ api }) => {
      const socket = connect(Number(api.addresses[0]!.split(':')[1]), '127.0.0.1')
      let text = ''
      socket.on('data', (part) => (text += part.toString())).on('error', () => {})
      socket.write(
        'POST /api/v1/query HTTP/1.1\r\nHost: x\r\nContent-Type: application/x-www-form-urlencoded\r\nContent-Length: 100\r\n\r\nquery=',
      )
      await new Promise((resolve) => socket.on('close', resolve))
      expect(text).toMatch(/^HTTP\/1\.1 408/)
    }))

  const talk = async (api: Api, parts: readonly string[]): Promise<string> => {
    const socket = connect(Number(api.addresses[0]!.split(':')[1]), '127.0.0.1').setNoDelay()
    let text = ''
    socket.on('data', (part) => (text += part.toString())).on('error', () => {})
    const closed = new Promise((resolve) => socket.on('close', resolve))
    for (const part of parts) {
      socket.write(part)
      await untilDelivered()
    }
    await closed
    return text
  }
  const form = 'Content-Type: application/x-www-form-urlencoded'
  it.each([
    [['GET /-/healthy HTTP/1.0\n\n'], /^HTTP\/1\.1 200 [^]*Healthy/],
    [['GET /-/healthy HTTP/1.1\nHost: x\nConnection: keep-alive\n\n'], /^HTTP\/1\.1 200 [^]*Healthy/],
    [['GET /-/healthy HTTP/1.0\r\nHost: x\r\n\n'], /^HTTP\/1\.1 200 [^]*Healthy/],
    [
      [`POST /api/v1/query HTTP/1.1\nHost: x\n${form}\nContent-Length: 8\n\nquery`, '=up'],
      /^HTTP\/1\.1 200 [^]*success/,
    ],
    [['GET /-/healthy HTTP/1.1\nHost: x\rA: b\n\n'], /^HTTP\/1\.1 400 /],
    [['GET http://other:1/-/healthy HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n'], /^HTTP\/1\.1 200 [^]*Healthy/],
    [['GET HTTP://other?x HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n'], /^HTTP\/1\.1 302 /],
  ])('takes requests as old clients and proxies write them: %j', (parts, answer) =>
    withRig({}, async ({ api }) => expect(await talk(api, parts)).toMatch(answer)),
  )

  it('a request with bare line feeds is ended if its body does not arrive', () =>
    withRig({ readTimeoutMs: 100 }, async ({ api }) => {
      expect(await talk(api, [`POST /api/v1/query HTTP/1.1\nHost: x\n${form}\nContent-Length: 8\n\nquery`])).toMatch(
        /^HTTP\/1\.1 408 /,
      )
    }))

  const healthy = 'GET /-/healthy HTTP/1.1\r\nHost: x\r\n\r\n'
  const unencoded = 'GET /-/ready?city=Köln HTTP/1.1\r\nHost: x\r\n\r\n'
  const post = `POST /api/v1/query HTTP/1.1\nHost: x\n${form}\nContent-Length: 8\n`
  it.each([
    { name: 'is served on a used connection', parts: [healthy, unencoded], statuses: ['200', '200'] },
    {
      name: 'is served if its URL comes in two packets',
      parts: [unencoded.slice(0, 21), unencoded.slice(21)],
      statuses: ['200'],
    },
    { name: 'is the last of its connection', parts: [unencoded + healthy], statuses: ['200'] },
    {
      name: 'is refused with two different lengths',
      parts: [`${post}Content-Length: 9\n\nquery=up`],
      statuses: ['400'],
    },
    {
      name: 'is refused with a length and chunks',
      parts: [`${post}Transfer-Encoding: chunked\n\n0\r\n\r\n`],
      statuses: ['400'],
    },
    { name: 'is refused with a control character', parts: [unencoded.replace('ö', '\x01')], statuses: ['400'] },
    { name: 'is refused with too large a head', parts: [post, 'x'.repeat(1 << 20)], statuses: ['431'] },
    { name: 'is ended if its head does not arrive', parts: [post], options: { readTimeoutMs: 100 }, statuses: ['408'] },
  ])('a request that must be rewritten $name', ({ parts, options = {}, statuses }) =>
    withRig(options, async ({ api }) =>
      expect((await talk(api, parts)).match(/(?<=HTTP\/1\.1 )\d+/g)).toEqual(statuses),
    ),
  )

  it('a request behind another one is not taken for one with bare line feeds', () =>
    withRig({}, async ({ api }) => {
      const text = await talk(api, ['GET /-/healthy HTTP/1.1\r\nHost: x\r\n\r\nGET /-/ready HTTP/1.1\n\n'])
      expect(text).not.toContain('Ready')
    }))

  it('garbage on the socket does no harm', () =>
    withRig({}, async ({ api, url }) => {
      for (const bytes of [
        '\0\0\0\0',
        'GET / HTTP/9.9\r\n\r\n',
        'GET /\x01 HTTP/1.1\r\n\r\n',
        `GET /${'x'.repeat(100_000)} HTTP/1.1\r\n\r\n`,
      ]) {
        const socket = connect(Number(api.addresses[0]!.split(':')[1]), '127.0.0.1')
        socket.on('error', () => {})
        socket.end(bytes)
        await new Promise((resolve) => socket.on('close', resolve).resume())
      }
      expect((await fetch(`${url}/-/healthy`)).status).toBe(200)
    }))
})

describe('CORS', () => {
  it('any origin by default', () =>
    withRig({}, async ({ url }) => {
      const answer = await raw(`${url}/api/v1/labels`, { headers: { Origin: 'https://grafana.example' } })
      expect(answer.headers).toMatchObject({
        'access-control-allow-origin': '*',
        'access-control-allow-headers': 'Accept, Authorization, Content-Type, Origin',
        'access-control-allow-methods': 'GET, POST, OPTIONS',
        'access-control-expose-headers': 'Date',
        vary: 'Accept-Encoding, Origin',
      })
      const preflight = await raw(`${url}/api/v1/query`, {
        method: 'OPTIONS',
        headers: { Origin: 'https://grafana.example' },
      })
      expect([preflight.status, preflight.headers['access-control-allow-origin']]).toEqual([204, '*'])
      expect((await raw(`${url}/api/v1/labels`)).headers['access-control-allow-origin']).toBeUndefined()
    }))
  it('a pattern takes whole origins only', () =>
    withRig({ corsOrigin: 'https?://(domain1|domain2)\\.com' }, async ({ url }) => {
      const rows: [string, string | undefined][] = [
        ['https://domain1.com', 'https://domain1.com'],
        ['http://domain2.com', 'http://domain2.com'],
        ['https://domain1.com.evil', undefined],
        ['https://evil/https://domain1.com', undefined],
      ]
      for (const [origin, allowed] of rows) {
        const { headers } = await raw(`${url}/api/v1/labels`, { headers: { Origin: origin } })
        expect([headers['access-control-allow-origin'], headers['access-control-expose-headers']]).toEqual([
          allowed,
          'Date',
        ])
      }
    }))
})

describe('compression', () => {
  const large = utf8Bytes(JSON.stringify({ resultType: 'string', result: [1, 'abc '.repeat(2_000)] }))
  const rows: readonly (readonly [accept: string, encoding: string | undefined])[] = [
    ['gzip, deflate', 'gzip'],
    ['deflate, gzip', 'deflate'],
    ['br, zstd', undefined],
    ['', undefined],
  ]
  for (const [accept, encoding] of rows) {
    for (const [size, copies] of [
      ['small', 0],
      ['medium', 1],
      ['large', 5],
      ['streamed', 100],
    ] as const) {
      it(`${size} answers for ${JSON.stringify(accept)}`, () =>
        withRig({}, async ({ backend, url }) => {
          const data = copies === 0 ? utf8Bytes('[]') : large
          const parts =
            copies > 1
              ? [
                  utf8Bytes('['),
                  ...Array.from({ length: copies }, (_, i) => (i === 0 ? [data] : [utf8Bytes(','), data])).flat(),
                  utf8Bytes(']'),
                ]
              : [data]
          backend.answer = { data: parts, truncated: false, warnings: [], infos: [] }
          const answer = await raw(`${url}/api/v1/query?query=up`, { headers: { 'Accept-Encoding': accept } })
          const expected = copies === 0 ? undefined : encoding
          expect(answer.headers['content-encoding']).toBe(expected)
          const plain =
            expected === 'gzip'
              ? gunzipSync(answer.body)
              : expected === 'deflate'
                ? inflateSync(answer.body)
                : answer.body
          expect(plain.toString()).toBe(`{"status":"success","data":${Buffer.concat(parts).toString()}}`)
        }))
    }
  }
  it('a client that goes away in the middle of an answer leaves nothing behind', () =>
    withRig({}, async ({ backend, api, url }) => {
      backend.answer = { data: Array.from({ length: 2_000 }, () => large), truncated: false, warnings: [], infos: [] }
      for (const encoding of ['', 'gzip']) {
        const socket = connect(Number(api.addresses[0]!.split(':')[1]), '127.0.0.1')
        socket.write(`GET /api/v1/query?query=up HTTP/1.1\r\nHost: x\r\nAccept-Encoding: ${encoding}\r\n\r\n`)
        await new Promise((resolve) => socket.once('data', resolve))
        socket.destroy()
      }
      expect((await fetch(`${url}/-/healthy`)).status).toBe(200)
    }))
})

describe('request metrics', () => {
  it('count by route and status', () =>
    withRig({}, async ({ backend, url }) => {
      await fetch(`${url}/api/v1/label/a/values`)
      await fetch(`${url}/api/v1/label/b/values`)
      await fetch(`${url}/api/v1/query?query=up&time=x`)
      backend.failWith = new PromhiveError('QUERY_TIMEOUT', 'slow')
      await fetch(`${url}/api/v1/query?query=up`)
      await untilDelivered()
      const text = await (await fetch(`${url}/metrics`)).text()
      const lines = text.split('\n')
      for (const line of [
        'prometheus_http_requests_total{handler="/api/v1/label/:name/values",code="200"} 2',
        'prometheus_http_requests_total{handler="/api/v1/query",code="200"} 0',
        'prometheus_http_requests_total{handler="/api/v1/query",code="400"} 1',
        'prometheus_http_requests_total{handler="/api/v1/query",code="503"} 1',
        'prometheus_http_request_duration_seconds_count{handler="/api/v1/query"} 2',
        'prometheus_http_response_size_bytes_count{handler="/api/v1/label/:name/values"} 2',
        'prometheus_http_response_size_bytes_bucket{handler="/api/v1/label/:name/values",le="100"} 2',
        '# TYPE prometheus_http_request_duration_seconds histogram',
      ]) {
        expect(lines).toContain(line)
      }
      // A route without requests has only its counter
      expect(lines.filter((line) => line.includes('handler="/api/v1/rules"'))).toEqual([
        'prometheus_http_requests_total{handler="/api/v1/rules",code="200"} 0',
      ])
    }))
  it('in OpenMetrics for those who ask', () =>
    withRig({}, async ({ backend, url }) => {
      backend.registry.counter('x_total', 'With "quotes" and \\.').inc(3)
      const answer = await fetch(`${url}/metrics`, {
        headers: { Accept: 'application/openmetrics-text;version=1.0.0,text/plain;q=0.5' },
      })
      expect(answer.headers.get('content-type')).toBe(
        'application/openmetrics-text; version=1.0.0; charset=utf-8; escaping=underscores',
      )
      const text = await answer.text()
      expect(text).toContain('# HELP x With \\"quotes\\" and \\\\.\n# TYPE x counter\nx_total 3.0\n')
      expect(text).toContain('prometheus_http_response_size_bytes_bucket{handler="/api/v1/query",le="100.0"} 0.0\n')
      expect(text.endsWith('\n# EOF\n')).toBe(true)
    }))
})

describe('paths', () => {
  it('below a prefix', () =>
    withRig({ routePrefix: '/prom', externalUrl: 'http://example.org/outer/' }, async ({ url }) => {
      const at = async (path: string): Promise<[number, string | null]> => {
        const answer = await fetch(url + path, { redirect: 'manual' })
        return [answer.status, answer.headers.get('location')]
      }
      expect(await at('/')).toEqual([302, '/prom'])
      expect(await at('/prom/')).toEqual([302, '/outer/query'])
      expect(await at('/prom/graph?g0.expr=up%22')).toEqual([302, '/outer/query?g0.expr=up%22'])
      expect((await at('/prom/-/healthy'))[0]).toBe(200)
      expect((await at('/prom/api/v1/labels'))[0]).toBe(200)
      expect((await at('/api/v1/labels'))[0]).toBe(404)
      expect(await at('/prom/api/v1/labels/')).toEqual([301, '../../../api/v1/labels'])
    }))

  it('the write paths of other stores, with and without the prefix', () =>
    withRig({ routePrefix: '/prometheus', enableRemoteWriteReceiver: true }, async ({ url, backend }) => {
      const body = compressed(encodeV1([{ labels: [['__name__', 'm']], samples: [[1, 1]] }]))
      const paths = ['/api/v1/write', '/api/v1/push', '/api/v1/receive', '/insert/0/prometheus/api/v1/write']
      for (const path of paths.flatMap((one) => [one, `/prometheus${one}`]))
        expect([path, (await raw(url + path, { method: 'POST', body })).status]).toEqual([path, 204])
      expect(backend.appender.samples).toHaveLength(8)
      await raw(`${url}/insert/12/prometheus`, { method: 'POST', body })
      expect(backend.appender.samples.at(-1)).toBe('{__name__="m", vm_account_id="12", vm_project_id="0"} 1 @1')
      for (const path of ['/otlp/v1/metrics', '/api/v1/otlp', '/opentelemetry/v1/metrics'])
        expect(String((await raw(url + path, { method: 'POST' })).body)).toContain('--web.enable-otlp-receiver')
    }))

  it('pages that Prometheus had in other places', () =>
    withRig({ externalUrl: 'http://example.org/outer/' }, async ({ url }) => {
      const rows: readonly (readonly [string, string | null])[] = [
        ['/classic', '/outer/query'],
        ['/classic/', '/outer/query'],
        ['/classic/graph?g0.expr=up&g0.tab=1', '/outer/query?g0.expr=up&g0.tab=1'],
        ['/classic/targets', '/outer/targets?'],
        ['/new/graph?g0.expr=up', '/outer/query?g0.expr=up'],
        ['/new/tsdb-status', '/outer/tsdb-status?'],
        ['/graph/?g0.expr=up', '../graph?g0.expr=up'],
        ['/new/nothing', null],
      ]
      for (const [from, to] of rows) {
        const { headers } = await fetch(url + from, { redirect: 'manual' })
        expect([from, headers.get('location')]).toEqual([from, to])
      }
    }))

  it('pages, files and what climbs out of them', () =>
    withRig({}, async ({ backend, url }) => {
      expect(await (await fetch(`${url}/query`)).text()).toContain(
        '<title>Prometheus Time Series Collection and Processing Server</title>',
      )
      const found: string[] = []
      const assets = {
        find: (path: string) => {
          found.push(path)
          const bytes = path === 'assets/packed.js.gz' ? gzipSync('packed before') : utf8Bytes(path)
          const isThere = ['index.html', 'assets/app.js', 'assets/packed.js', 'assets/packed.js.gz'].includes(path)
          return Promise.resolve(isThere ? { bytes, contentType: 'text/x' } : null)
        },
      }
      backend.ui = assets
      expect(await (await fetch(`${url}/rules`)).text()).toBe('index.html')
      const script = await fetch(`${url}/assets/app.js`)
      expect([await script.text(), script.headers.get('cache-control')]).toEqual([
        'assets/app.js',
        'public, max-age=31536000, immutable',
      ])
      const packed = await fetch(`${url}/assets/packed.js`)
      expect([await packed.text(), packed.headers.get('content-encoding')]).toEqual(['packed before', 'gzip'])
      expect(
        await (await fetch(`${url}/assets/packed.js`, { headers: { 'Accept-Encoding': 'identity' } })).text(),
      ).toBe('assets/packed.js')
      expect((await fetch(`${url}/favicon.ico`)).status).toBe(404)
      expect((await raw(`${url}/assets/..%2f..%2fsecret`)).status).toBe(404)
      expect((await raw(`${url}/assets/%2e%2e/secret`)).status).toBe(404)
      expect(found.some((path) => path.includes('..'))).toBe(false)
      expect((await fetch(`${url}/user/x`)).status).toBe(404)
    }))

  it('consoles and profiles', () =>
    withRig({}, async ({ backend, url }) => {
      expect((await fetch(`${url}/consoles/index.html`)).status).toBe(404)
      backend.consoles = {
        indexPath: '',
        expand: (path, parameters) => {
          if (path === 'broken') return Promise.reject(new Error('template: line 1: bad'))
          return Promise.resolve(path === 'a/b.html' ? `<p>${parameters['x']![0]}</p>` : null)
        },
      }
      expect(await (await fetch(`${url}/consoles/a/b.html?x=1`)).text()).toBe('<p>1</p>')
      expect((await fetch(`${url}/consoles/none`)).status).toBe(404)
      const broken = await fetch(`${url}/consoles/broken`)
      expect([broken.status, await broken.text()]).toEqual([500, 'template: line 1: bad\n'])
      expect((await fetch(`${url}/debug/pprof/heap`)).status).toBe(404)
    }))
})

describe('notifications', () => {
  it('are listed and told live', () =>
    withRig({ notificationSubscribersMax: 1 }, async ({ notifications, url, backend }) => {
      notifications.add(notices.starting)
      expect(await (await fetch(`${url}/api/v1/notifications`)).json()).toEqual({
        status: 'success',
        data: [{ text: notices.starting, date: '2026-01-02T13:37:00.5Z', active: true }],
      })
      const live = await fetch(`${url}/api/v1/notifications/live`)
      expect([live.status, live.headers.get('content-type')]).toEqual([200, 'text/event-stream'])
      expect((await fetch(`${url}/api/v1/notifications/live`)).status).toBe(204)
      const reader = live.body!.getReader()
      const decoder = new TextDecoder()
      let text = ''
      const readUntil = async (wanted: string): Promise<void> => {
        while (!text.includes(wanted)) text += decoder.decode((await reader.read()).value)
      }
      await readUntil('replaying')
      notifications.remove(notices.starting)
      await readUntil('"active":false')
      notifications.add(notices.reloadFailed)
      notifications.add(notices.reloadFailed)
      await readUntil('Configuration reload')
      expect(text.startsWith(`data: {"text":"${notices.starting}"`)).toBe(true)
      expect(notifications.list().length).toBe(1)
      expect(await backend.registry.gather()).toContainEqual(
        expect.objectContaining({
          name: 'prometheus_api_notification_active_subscribers',
          samples: [{ suffix: '', labels: [], value: 1 }],
        }),
      )
      await reader.cancel()
      let leave: (() => void) | null = null
      await until(() => (leave ??= notifications.subscribe(() => true)) !== null)
    }))
  it('end when the server closes', async () => {
    const rig = await startRig()
    const live = await fetch(`${rig.url}/api/v1/notifications/live`)
    const closed = rig.api.close(10_000)
    expect(await live.text()).toBe('')
    await closed
  })
})

describe('requests as they really come', () => {
  it.each([
    ['//api/v1/query?query=up', '/api/v1/query?query=up'],
    ['/api//v1///query?query=a//b', '/api/v1/query?query=a//b'],
    ['//-/ready', '/-/ready'],
    ['//federate', '/federate'],
    ['/x/../api/v1/./labels', '/api/v1/labels'],
    ['/api/v1/..', '/api'],
    ['///', '/'],
    ['///example.com/%2e//', '/example.com/%2e/'],
    ['/\\\\example.com//', '/%5C%5Cexample.com/'],
  ])('%s is sent to %s', (path, to) =>
    withRig({}, async ({ url }) => {
      for (const method of ['GET', 'POST']) {
        const answer = await new Promise<{ status: number; location: unknown }>((resolve, reject) => {
          const { hostname, port } = new URL(url)
          const sent = request({ hostname, port, path, method }, (got) => {
            got.resume()
            resolve({ status: got.statusCode!, location: got.headers.location })
          })
          sent.on('error', reject).end()
        })
        expect(answer).toEqual({ status: 307, location: to })
      }
    }),
  )

  it.each([
    ['/-/%68ealthy', 200],
    ['/api/v1/l%61bel/%6aob/values', 200],
    ['/-%2Fhealthy', 200],
    ['/-/%zz', 400],
  ])('%s, which is escaped needlessly, has status %i', (path, status) =>
    withRig({}, async ({ url }) => expect((await raw(url + path)).status).toBe(status)),
  )

  it('takes forms of both kinds', () =>
    withRig({}, async ({ url, backend }) => {
      const form = new FormData()
      form.append('query', 'up{a="ü & b"}')
      form.append('time', '100')
      form.append('file', new Blob(['x']), 'query.txt')
      for (const body of [
        form,
        new URLSearchParams([
          ['query', 'up{a="ü & b"}'],
          ['time', '100'],
        ]),
      ]) {
        // prettier-ignore
        backend.asked.length = 0
        const answer = await fetch(`${url}/api/v1/query`, { method: 'POST', body })
        expect(answer.status).toBe(200)
        expect(JSON.stringify(backend.asked)).toContain('ü & b')
      }
      const broken = await fetch(`${url}/api/v1/query`, {
        method: 'POST',
        body: 'no parts',
        headers: { 'content-type': 'multipart/form-data; boundary=x' },
      })
      expect([broken.status, await broken.text()]).toEqual([
        400,
        expect.stringContaining('error parsing form values: multipart:') as string,
      ])
    }))

  it('takes a URL and headers of up to a megabyte', () =>
    withRig({}, async ({ url }) => {
      const long = `${url}/api/v1/labels?${'match[]=up&'.repeat(9_000)}x=${'y'.repeat(800_000)}`
      expect((await raw(long, { headers: { 'x-long': 'z'.repeat(100_000) } })).status).toBe(200)
      expect((await raw(`${url}/api/v1/label/${'n'.repeat(500_000)}/values`)).status).toBe(200)
      expect((await raw(`${url}/-/healthy`, { headers: { 'x-long': 'z'.repeat(1 << 20) } })).status).toBe(431)
    }))
})

it.each(['history', 'monitors'])('responds with 404 and JSON if the server has no %s', (part) =>
  withRig({}, async ({ url, backend }) => {
    backend.status[part] = async () => null
    const response = await fetch(`${url}/api/promhive/${part}`)
    expect(response.status).toBe(404)
    expect((await response.json()).error).toContain('start it with --')
  }),
)
