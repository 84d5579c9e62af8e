// HTTP/2 on the port of HTTP/1.1: who gets in, and who has to go. Time stands still but where a test moves it.
import { once } from 'node:events'
import { connect as connectHttp2 } from 'node:http2'
import { connect } from 'node:net'
import { expect, it, onTestFinished, vi } from 'vitest'
import { plain, type ApiResponse } from '../../../src/web/api/edge/envelope.ts'
import type { ApiRequest } from '../../../src/web/api/edge/routes.ts'
import { startEdge } from '../../../src/web/api/edge/server.ts'
import { readBody } from '../../../src/web/api/edge/read-body.ts'
import { WebGuard } from '../../../src/web/api/edge/web-security.ts'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { VirtualClock } from '../../support/virtual-clock.ts'
import { untilDelivered } from '../../support/loopback.ts'

const readTimeoutMs = 300_000

/** A server of one path, whose handler a test may replace. */
async function start(http2WithoutTls = true) {
  const clock = new VirtualClock()
  const page = { handler: ({ raw }: ApiRequest): ApiResponse | Promise<ApiResponse> => plain(200, raw.httpVersion) }
  const route = {
    methods: ['GET', 'POST'],
    path: '/',
    right: 'read',
    handler: (request: ApiRequest) => page.handler(request),
    ownBody: true,
  }
  const api = await startEdge(
    {
      listenAddresses: ['127.0.0.1:0'],
      webConfig: null,
      readTimeoutMs,
      connectionsMax: 0,
      responseBytesMax: 0,
      http2WithoutTls,
    },
    () => ({
      routes: [route],
      routePrefix: '/',
      externalUrl: '',
      corsOrigin: '',
      apiPrefix: '/api/',
      errorResponse: () => plain(500, ''),
      notFound: () => plain(404, ''),
      observer: () => () => {},
    }),
    { clock, logger: silentLogger },
  )
  const url = `http://${api.addresses[0]}`
  const session = () => {
    const made = connectHttp2(url, { maxSendHeaderBlockLength: 1 << 20 })
    made.on('error', () => {})
    const ask = (headers = {}, isWhole = true) => {
      const stream = made.request({ ':path': '/', ...headers }, { endStream: isWhole })
      const ended = new Promise<string>((resolve) => {
        let text = ''
        stream.on('data', (part: Buffer) => (text += part.toString()))
        stream.on('error', (thrown) => resolve(thrown.message)).on('close', () => resolve(text))
      })
      return { stream, ended }
    }
    return { made, ask }
  }
  onTestFinished(() => api.close(0))
  return { api, clock, page, session, url }
}

/** A client that does nothing by itself. @returns what the server has sent. */
function silentClient(url: string, ...parts: readonly (string | readonly number[])[]) {
  const socket = connect(Number(new URL(url).port), '127.0.0.1')
  let got = ''
  socket.setNoDelay().on('data', (part) => (got += part.toString('latin1')))
  const sent = (async () => {
    for (const part of parts) {
      socket.write(typeof part === 'string' ? part : Buffer.from(part))
      await untilDelivered()
    }
  })()
  return { socket, sent, got: () => got, closed: once(socket, 'close') }
}
const preface = 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'
const settings = [0, 0, 0, 4, 0, 0, 0, 0, 0]
/** GET / of a host called a, as the first stream. */
const get = [0, 0, 6, 1, 5, 0, 0, 0, 1, 0x82, 0x86, 0x84, 0x41, 1, 0x61]

it('both versions are served on one port, however the first bytes come', async () => {
  const server = await start()
  const { made, ask } = server.session()
  const overHttp1 = fetch(server.url).then((response) => response.text())
  expect(await Promise.all([ask().ended, ask().ended, overHttp1])).toEqual(['2.0', '2.0', '1.1'])
  expect(made.remoteSettings).toMatchObject({ maxConcurrentStreams: 250, maxHeaderListSize: 1 << 20 })
  expect(await ask({ a: 'x'.repeat(50_000), b: 'x'.repeat(50_000) }).ended).toBe('2.0')
  const slow = silentClient(
    server.url,
    'PRI * HT',
    'TP/2.0\r\n\r',
    '\nSM\r\n\r',
    '\n',
    settings.slice(0, 4),
    settings.slice(4),
    get,
  )
  await expect.poll(() => slow.got()).toContain('2.0')
  slow.socket.destroy()
  made.close()
})

it('HTTP/2 without TLS is refused where it is not wanted, and so is half of it', async () => {
  const refusing = await start(false)
  const server = await start()
  for (const [url, first] of [
    [refusing.url, preface],
    [server.url, 'PRI * HTTP/2.0\r\n\r\nXX\r\n\r\n'],
  ] as const) {
    const client = silentClient(url, first)
    await client.closed
    expect(client.got()).toMatch(/^HTTP\/1\.1 400 Bad Request/)
  }
  // a connection keeps the version that it began with
  const late = silentClient(server.url, 'GET / HTTP/1.1\r\nHost: a\r\n\r\n')
  await expect.poll(() => late.got()).toContain('1.1 200')
  late.socket.write(preface)
  await late.closed
  expect(late.got()).toMatch(/^HTTP\/1\.1 200 [^]*HTTP\/1\.1 400 Bad Request/)
})

it('an idle connection is told to go; one that does not is cut', async () => {
  const server = await start()
  const { made, ask } = server.session()
  await ask().ended
  const deaf = silentClient(server.url, preface, settings, get)
  await expect.poll(() => deaf.got()).toContain('2.0')
  const closed = once(made, 'close')
  await server.clock.advance(readTimeoutMs - 20_000)
  expect(await ask().ended).toBe('2.0')
  await server.clock.advance(22_000)
  // only who has been silent for the whole time
  await expect.poll(() => deaf.got()).toContain('\x08\x07\0')
  expect(made.closed).toBe(false)
  await server.clock.advance(readTimeoutMs + 20_000)
  await Promise.all([closed, deaf.closed])
})

it('a request must arrive in time; its answer may take as long as the client is there', async () => {
  const server = await start()
  const answer = Promise.withResolvers<ApiResponse>()
  server.page.handler = ({ method, raw }) => (raw.resume(), method === 'GET' ? answer.promise : new Promise(() => {}))
  const { made, ask } = server.session()
  const whole = ask()
  const half = ask({ ':method': 'POST' }, false)
  half.stream.write('a')
  const deaf = silentClient(server.url, preface, settings, get)
  await deaf.sent
  for (let i = 0; i < 50; i++) {
    await server.clock.advance(10_000)
    // clients answer pings meanwhile
    await untilDelivered()
  }
  expect(await half.ended).toContain('NGHTTP2_ENHANCE_YOUR_CALM')
  await deaf.closed
  answer.resolve(plain(200, 'late'))
  expect(await whole.ended).toBe('late')
  made.close()
})

it('when the server stops, requests under way are answered and others are not taken', async () => {
  const server = await start()
  const answer = Promise.withResolvers<ApiResponse>()
  server.page.handler = () => answer.promise
  const { made, ask } = server.session()
  const { ended } = ask()
  await untilDelivered()
  const closed = server.api.close()
  await expect.poll(() => made.closed || made.destroyed).toBe(true)
  expect(await ask().ended).toContain('GOAWAY')
  answer.resolve(plain(200, 'done'))
  expect(await ended).toBe('done')
  await closed
})

it.each(['1.1', '2'])(
  'runs no handler for a client of HTTP/%s that left during the check of its password',
  async (version) => {
    const server = await start()
    const arrived = Promise.withResolvers()
    const verdict = Promise.withResolvers()
    const check = vi
      .spyOn(WebGuard.prototype, 'check')
      .mockImplementationOnce((_request, response) => (arrived.resolve(response), verdict.promise))
    onTestFinished(() => check.mockRestore())
    const bodies = []
    server.page.handler = async ({ raw, memory }) => {
      bodies.push('unread')
      bodies.push((await readBody({ raw, memory }, 100)).bytes.toString())
      return plain(200, '')
    }
    const client =
      version === '2'
        ? server.session().ask({ ':method': 'POST' }, false).stream.end('a 1')
        : silentClient(server.url, 'POST / HTTP/1.1\r\nHost: x\r\nUser-Agent: Go\r\nContent-Length: 3\r\n\r\na 1')
            .socket
    const closed = once(await arrived.promise, 'close')
    client.destroy()
    await closed
    await untilDelivered()
    verdict.resolve(null)
    await untilDelivered()
    expect(bodies).toEqual([])
  },
)

it.each([0, 8])('takes no part of a body for the whole when its stream is reset with code %i', async (code) => {
  const server = await start()
  const outcome = Promise.withResolvers()
  server.page.handler = async ({ raw, memory }) => {
    outcome.resolve(
      await readBody({ raw, memory }, 100).then(
        ({ bytes }) => bytes.toString(),
        (thrown) => thrown.code,
      ),
    )
    return plain(200, '')
  }
  const frame = (type, flags, stream, payload) => [0, 0, payload.length, type, flags, 0, 0, 0, stream, ...payload]
  // SETTINGS, the HEADERS of a POST, DATA without END_STREAM, RST_STREAM
  const frames = [
    frame(4, 0, 0, []),
    frame(1, 4, 1, [0x83, 0x86, 0x84, 1, 1, 120]),
    frame(0, 0, 1, [97]),
    frame(3, 0, 1, [0, 0, 0, code]),
  ]
  await silentClient(server.url, 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n', ...frames).sent
  expect(await outcome.promise).toBe('QUERY_CANCELED')
})
