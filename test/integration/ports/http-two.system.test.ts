// HTTP/2 of the real client: connections that many requests share, and what becomes of them when the path goes dead.
import { once } from 'node:events'
import {
  createSecureServer,
  type ClientHttp2Session,
  type Http2SecureServer,
  type ServerHttp2Session,
  type ServerHttp2Stream,
} from 'node:http2'
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net'
import { gzipSync } from 'node:zlib'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { defaultHttpClientOptions, type TlsOptions } from '../../../src/core/model/http-options.ts'
import { BodyBuffer } from '../../../src/core/ports/body-buffer.ts'
import type { HttpResponse, HttpClient, HttpRequest } from '../../../src/core/ports/http.ts'
import { nodeHttp } from '../../../src/core/ports/node/http/http.ts'
import { caCertificate, serverCertificate, serverKey } from '../../support/certificates.ts'
import { untilDelivered } from '../../support/loopback.ts'

const tls: TlsOptions = {
  ca: caCertificate, caFile: '', cert: '', certFile: '', key: '', keyFile: '', serverName: '', insecureSkipVerify: false, minVersion: '', maxVersion: '',
} // prettier-ignore

let server: Http2SecureServer
let sessions: ServerHttp2Session[]
let streams: (stream: ServerHttp2Stream, path: string) => void
let client: HttpClient
let url: string
/** Between client and server; connections of before `silence` was called carry nothing any more. */
let relay: Server
let silence: () => void
let sockets: Set<Socket>

const listen = (what: Server | Http2SecureServer): Promise<number> =>
  new Promise((resolve) => what.listen(0, '127.0.0.1', () => resolve((what.address() as AddressInfo).port)))

beforeEach(async () => {
  sessions = []
  sockets = new Set()
  streams = (stream) => (stream.respond({ ':status': 200 }), stream.end('ok'))
  server = createSecureServer({ cert: serverCertificate, key: serverKey, settings: { maxConcurrentStreams: 20 } })
  server.on('session', (session) => void sessions.push(session))
  server.on('sessionError', () => {})
  server.on('stream', (stream, headers) => (stream.on('error', () => {}), streams(stream, headers[':path']!)))
  const port = await listen(server)
  let quiet: (() => void)[] = []
  relay = createServer((near) => {
    const far = connect(port, '127.0.0.1').setNoDelay()
    near.setNoDelay().pipe(far).pipe(near)
    quiet.push(() => (near.unpipe(far).resume(), far.unpipe(near).resume()))
    for (const [one, other] of [
      [near, far],
      [far, near],
    ] as const)
      one.on('error', () => {}).on('close', () => other.destroy())
    sockets.add(near)
    near.on('close', () => sockets.delete(near))
  })
  silence = () => {
    for (const each of quiet) each()
    quiet = []
  }
  url = `https://127.0.0.1:${await listen(relay)}/`
  client = nodeHttp({ environment: {}, userAgent: 'test' }).client({ ...defaultHttpClientOptions, tls })
})
afterEach(async () => {
  vi.useRealTimers()
  vi.restoreAllMocks()
  for (const socket of sockets) socket.destroy()
  for (const session of sessions) session.destroy()
  await client.close()
  await Promise.all([relay, server].map((each) => new Promise((resolve) => each.close(resolve))))
})

const get = (request: Partial<HttpRequest> = {}): Promise<HttpResponse> =>
  client.request({ method: 'GET', url, timeoutMs: 30_000, bodyBytesMax: 0, ...request })
const text = ({ body }: HttpResponse): string => Buffer.from(body).toString()

it('requests share a connection, and open another where it is full', async () => {
  expect(text(await get())).toBe('ok')
  await Promise.all(Array.from({ length: 20 }, () => get()))
  expect(sessions).toHaveLength(1)
  streams = (stream) => void setTimeout(() => (stream.respond({ ':status': 200 }), stream.end('ok')), 100)
  const answers = await Promise.all(Array.from({ length: 30 }, () => get()))
  expect(answers.every((answer) => text(answer) === 'ok')).toBe(true)
  expect(sessions.length).toBeGreaterThan(1)
})

it('large bodies, plain and gzip, both ways', async () => {
  const body = Buffer.alloc(9 << 20, 'metric 1\n')
  streams = (stream, path) => {
    const received: Buffer[] = []
    stream.on('data', (bytes: Buffer) => received.push(bytes))
    stream.on('end', () => {
      const gzip = path === '/gzip'
      stream.respond({ ':status': 200, ...(gzip && { 'content-encoding': 'gzip' }) })
      stream.end(gzip ? gzipSync(Buffer.concat(received)) : Buffer.concat(received))
    })
  }
  for (const path of ['', 'gzip']) {
    const answer = await get({ method: 'POST', url: url + path, body })
    expect(Buffer.from(answer.body).equals(body)).toBe(true)
  }
  await expect(get({ method: 'POST', body, bodyBytesMax: 1000 })).rejects.toMatchObject({ code: 'TOO_LARGE' })
})

it('a request that nobody looked at is sent again, once', async () => {
  let refused = 0
  streams = (stream) => (refused++ === 0 ? stream.close(7) : (stream.respond({ ':status': 200 }), stream.end('again')))
  expect(text(await get({ method: 'POST', body: Buffer.from('x') }))).toBe('again')
  streams = (stream) => (refused++, stream.close(7))
  refused = 0
  await expect(get()).rejects.toThrow('REFUSED_STREAM')
  expect(refused).toBe(2)
})

it('an error of the server is told, and harms no other request', async () => {
  streams = (stream, path) =>
    path === '/bad' ? stream.close(2) : setTimeout(() => (stream.respond({ ':status': 200 }), stream.end('ok')), 50)
  const good = get()
  await expect(get({ url: url + 'bad' })).rejects.toThrow('stream error: INTERNAL_ERROR; received from peer')
  expect(text(await good)).toBe('ok')
})

it('a server that goes away is connected to again', async () => {
  await get()
  sessions[0]!.goaway(0)
  expect(text(await get())).toBe('ok')
  sessions.at(-1)!.destroy()
  expect(text(await get())).toBe('ok')
})

it('a path that went dead costs one request its time, not all', async () => {
  await get()
  silence()
  await expect(get({ timeoutMs: 100 })).rejects.toMatchObject({ code: 'QUERY_TIMEOUT' })
  expect(text(await get())).toBe('ok')
  expect(sessions).toHaveLength(2)
})

it('a target that is only slow keeps its connection', async () => {
  streams = (stream, path) => path !== '/slow' && (stream.respond({ ':status': 200 }), stream.end('ok'))
  await get()
  for (let i = 0; i < 3; i++) {
    await expect(get({ url: `${url}slow`, timeoutMs: 50 })).rejects.toMatchObject({ code: 'QUERY_TIMEOUT' })
    await untilDelivered() // for the answer to the ping
    expect(text(await get())).toBe('ok')
  }
  expect(sessions).toHaveLength(1)
})

it('a minute of silence is looked into', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval', 'performance'] })
  await get()
  await untilDelivered()
  let pings = 0
  sessions[0]!.on('ping', () => pings++)
  await vi.advanceTimersByTimeAsync(50_000)
  await untilDelivered()
  expect(pings).toBe(0)
  await vi.advanceTimersByTimeAsync(20_000)
  await untilDelivered()
  expect(pings).toBe(1)
  expect(sockets.size).toBe(1)
  silence()
  await vi.advanceTimersByTimeAsync(60_000)
  await vi.advanceTimersByTimeAsync(30_000)
  await untilDelivered()
  expect(sockets.size).toBe(0)
})

it('a large upload does not fail other requests on its connection', async () => {
  await get()
  const uploading = Promise.withResolvers<void>()
  streams = (stream, path) =>
    path === '/upload' ? uploading.resolve() : (stream.respond({ ':status': 200 }), stream.end('ok'))
  const cancel = new AbortController()
  const upload = get({ method: 'PUT', url: `${url}upload`, body: new Uint8Array(16 << 20), signal: cancel.signal })
  await uploading.promise
  expect(text(await get())).toBe('ok')
  cancel.abort()
  await expect(upload).rejects.toMatchObject({ code: 'QUERY_CANCELED' })
})

it.each(['has its response', 'is cancelled'])('a stalled upload frees its stream when the request %s', async (how) => {
  const cancel = new AbortController()
  let closed: Promise<unknown> | undefined
  streams = (stream) => {
    closed = once(stream.pause(), 'close').then(() => stream.rstCode)
    if (how === 'is cancelled') cancel.abort()
    else stream.respond({ ':status': 413 }, { endStream: true })
  }
  await Promise.allSettled([get({ method: 'PUT', body: new Uint8Array(1 << 20), signal: cancel.signal })])
  expect(await closed).toBe(8)
})

it('a connection that runs out of stream ids is replaced', async () => {
  const connecting = vi.spyOn(process.getBuiltinModule('node:http2'), 'connect')
  await get()
  const session = connecting.mock.results[0]!.value as ClientHttp2Session & { setNextStreamID(id: number): void }
  session.setNextStreamID(2 ** 31 - 3)
  for (let i = 0; i < 4; i++) expect(text(await get())).toBe('ok')
  expect(sessions).toHaveLength(2)
})

it('a failed allocation for the body fails only its request', async () => {
  const into = new BodyBuffer()
  into.reserve = () => void new Uint8Array(2 ** 53)
  await expect(get({ into })).rejects.toMatchObject({ code: 'UNAVAILABLE' })
  expect(text(await get())).toBe('ok')
})

it('every call of close waits for running requests', async () => {
  const running = get()
  await Promise.all([client.close(), client.close()])
  expect(text(await running)).toBe('ok')
})
