// Cases in which Fastify's defaults differ from what the servers need.
import { connect } from 'node:net'
import { expect, it, onTestFinished } from 'vitest'
import { plain, plainError } from '../../../../src/web/api/edge/envelope.ts'
import { readBody } from '../../../../src/web/api/edge/read-body.ts'
import { startEdge } from '../../../../src/web/api/edge/server.ts'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { SharedPages } from '../../../../src/core/base/memory/shared-pages.ts'
import { VirtualClock } from '../../../support/virtual-clock.ts'

async function start(routes, routePrefix = '/', externalUrl = '') {
  const observed = []
  const errors = []
  const api = await startEdge(
    {
      listenAddresses: ['127.0.0.1:0'],
      webConfig: null,
      readTimeoutMs: 60_000,
      connectionsMax: 0,
      responseBytesMax: 0,
    },
    () => ({
      routes: routes.map((route) => ({ methods: ['GET'], path: '/', right: 'read', ...route })),
      routePrefix,
      externalUrl,
      corsOrigin: '',
      apiPrefix: '/api/',
      errorResponse: () => plainError(500, 'failed'),
      notFound: () => plain(404, ''),
      observer: () => (status, _seconds, bytes) => observed.push([status, bytes]),
    }),
    { clock: new VirtualClock(), logger: { ...silentLogger, error: ({ err }) => errors.push(err) } },
  )
  const url = `http://${api.addresses[0]}`
  /** Returns the whole response as text. */
  const exchange = async (line, headers = '', body = '') => {
    const socket = connect(Number(new URL(url).port), '127.0.0.1')
    socket.write(`${line} HTTP/1.1\r\nHost: x\r\nConnection: close\r\n${headers}\r\n${body}`)
    return Buffer.concat(await socket.toArray()).toString()
  }
  onTestFinished(() => api.close(0))
  return { url, exchange, observed, errors }
}

it('does not start with a route that declares no right', async () => {
  await expect(start([{ path: '/new', right: undefined, handler: () => plain(200, '') }])).rejects.toThrow(
    'the route /new does not declare the right that it needs',
  )
})

it('keeps the spelling of header names, and adds no charset', async () => {
  const server = await start([
    { handler: () => ({ status: 200, contentType: 'application/json', body: '1', headers: { ETag: 'a' } }) },
  ])
  expect((await server.exchange('GET /')).split('\r\n')).toEqual(
    expect.arrayContaining(['Content-Type: application/json', 'ETag: a', '1']),
  )
})

it.each(['text', '', 'application/json'])('leaves a body with the content type %j to its route', async (type) => {
  const handler = async (request) => plain(200, String((await readBody(request, 10)).bytes))
  const server = await start([{ methods: ['POST'], path: '/push/*', ownBody: true, handler }])
  expect(await server.exchange('POST /push/a', `Content-Type: ${type}\r\nContent-Length: 3\r\n`, 'a 1')).toMatch(
    / 200 [^]*\na 1$/,
  )
})

it('serves the last route if a flag gives two the same path', async () => {
  const server = await start([{ handler: () => plain(200, 'first') }, { handler: () => plain(200, 'last') }])
  expect(await server.exchange('GET /')).toMatch(/last$/)
})

it('takes neither `*` for `/`, nor a colon in the prefix for a parameter', async () => {
  const routes = [{ handler: () => plain(200, '') }]
  const root = await start(routes)
  const prefixed = await start(routes, '/a:b')
  const responses = await Promise.all([
    root.exchange('GET *'),
    prefixed.exchange('GET /a:b/'),
    prefixed.exchange('GET /ax/'),
  ])
  expect(responses.map((text) => text.split(' ')[1])).toEqual(['404', '200', '404'])
})

it.each([10, 256 << 10])('sends %i bytes of shared memory, counts them, and releases the page', async (bytes) => {
  const pages = new SharedPages(1)
  const page = pages.take().fill(0x61)
  const server = await start([
    { handler: () => ({ status: 200, contentType: 'text/plain', body: [page.subarray(0, bytes)] }) },
  ])
  const response = await fetch(server.url)
  expect([response.headers.get('content-length'), await response.text()]).toEqual([String(bytes), 'a'.repeat(bytes)])
  await expect.poll(() => server.observed).toEqual([[200, bytes]])
  expect(pages.take()).toBe(page)
})

it.each(['identity', 'gzip'])(
  'logs an error in the middle of a body, which never looks complete: %s',
  async (encoding) => {
    async function* rest() {
      yield 'a'.repeat(300_000)
      throw new Error('broken')
    }
    const server = await start([{ compress: true, handler: () => ({ ...plain(200, '['), rest: rest() }) }])
    const outcome = await fetch(server.url, { headers: { 'accept-encoding': encoding } })
      .then((response) => response.text())
      .catch(() => 'disconnected')
    expect(['disconnected', 'failed\n']).toContain(outcome)
    expect(server.errors).toEqual(['broken'])
  },
)

it('gives a raw response the headers of the hooks, and disconnects if its function throws', async () => {
  const broken = () => {
    throw new Error('broken')
  }
  const server = await start([
    { api: true, handler: () => async (response) => void response.end('raw') },
    { path: '/broken', handler: () => broken },
  ])
  expect(await server.exchange('GET /')).toMatch(/\nVary: Accept-Encoding, Origin\r[^]*raw$/)
  expect([await server.exchange('GET /broken'), server.errors]).toEqual(['', ['broken']])
})

it.each([
  ['/', '/a/b/?c', '/outer/a/b?c'],
  ['/', '/a//b', '/outer/a/b'],
  ['/', '//a/b', '/outer/a/b'],
  ['/', '/a/./c/../b', '/outer/a/b'],
  ['/inner', '/inner/a/b/', '/outer/a/b'],
])('with the prefix %s, redirects %s both through a proxy and without it', async (prefix, from, to) => {
  const server = await start([{ path: '/a/b', handler: () => plain(200, '') }], prefix, 'http://proxy/outer')
  const location = /^Location: (.*)\r$/m.exec(await server.exchange(`GET ${from}`))[1]
  const own = prefix === '/' ? '' : prefix
  expect(new URL(location, `http://proxy/outer${from.slice(own.length)}`).href).toBe(`http://proxy${to}`)
  expect(new URL(location, `http://server${from}`).href).toBe(`http://server${to.replace('/outer', own)}`)
})
