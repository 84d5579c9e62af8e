// Bodies in pieces of one byte arrive whole, and in each turn of the event loop only about one read of them is handled.
import { Transform } from 'node:stream'
import { gzipSync } from 'node:zlib'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { defaultHttpClientOptions, defaultTlsOptions } from '../../../src/core/model/http-options.ts'
import { BodyBuffer, BodyStream } from '../../../src/core/ports/body-buffer.ts'
import { nodeClock } from '../../../src/core/ports/node/clock.ts'
import { decompress } from '../../../src/core/ports/node/http/gunzip.ts'
import { nodeHttp } from '../../../src/core/ports/node/http/http.ts'
import { nodeProber } from '../../../src/core/ports/node/prober.ts'
import { plain } from '../../../src/web/api/edge/envelope.ts'
import type { ApiRequest } from '../../../src/web/api/edge/routes.ts'
import { startEdge } from '../../../src/web/api/edge/server.ts'
import { untilDelivered } from '../../support/loopback.ts'
import { postTinyPieces, startTinySite } from '../../support/net/tiny-pieces.ts'

const options = { ...defaultHttpClientOptions, tls: { ...defaultTlsOptions, insecureSkipVerify: true } }
const timeoutMs = 60_000
const textOf = (bytes: number): Buffer => Buffer.alloc(bytes, 'some text\n')

/** Collects a body, and notes how many pieces have come in one turn of the event loop. */
class Arrivals {
  readonly body = new BodyBuffer()
  mostPiecesInTurn = 0
  #piecesInTurn = 0

  readonly add = (piece: Uint8Array): void => {
    if (this.#piecesInTurn === 0) setImmediate(() => (this.#piecesInTurn = 0))
    this.#piecesInTurn++
    this.mostPiecesInTurn = Math.max(this.mostPiecesInTurn, this.#piecesInTurn)
    this.body.append(piece, 0, piece.length)
  }
}

// Plain connections read 256 KiB at a time, and others 64 KiB. TLS may add the rest of a record from the last read
describe.each([
  { framing: 'chunks', bytes: 300_000, piecesMax: 50_000 },
  { framing: 'chunks in TLS', bytes: 200_000, piecesMax: 16_000 },
  { framing: 'TLS records', bytes: 30_000, piecesMax: 5_000 },
  { framing: 'HTTP/2 frames', bytes: 100_000, piecesMax: 10_000 },
] as const)('a response in $framing', ({ framing, bytes, piecesMax }) => {
  const text = textOf(bytes)

  it('lets other work run', async () => {
    using site = await startTinySite(framing, text)
    const client = nodeHttp({ environment: {}, userAgent: 'test' }).client(options)
    onTestFinished(() => client.close())
    const arrivals = new Arrivals()

    await client.request({
      method: 'GET',
      url: site.url,
      timeoutMs,
      bodyBytesMax: 0,
      into: new BodyStream(arrivals.add),
    })

    expect(text.equals(arrivals.body.view())).toBe(true)
    expect(arrivals.mostPiecesInTurn).toBeLessThan(piecesMax)
  })

  it('is decompressed for a check without a queue of writes', async () => {
    using site = await startTinySite(framing, gzipSync(text, { level: 0 }), { 'content-encoding': 'gzip' })
    const write = vi.spyOn(Transform.prototype, 'write')
    onTestFinished(() => write.mockRestore())
    const arrivals = new Arrivals()

    const page = { url: site.url, options, isInsecure: false, followsRedirects: true, bodyBytesMax: 1 << 20 }
    const { failure } = await nodeProber({ environment: {} }).get({ ...page, readBody: arrivals.add }, { timeoutMs })

    expect(failure).toBeNull()
    expect(text.equals(arrivals.body.view())).toBe(true)
    expect(write.mock.calls.length).toBeLessThan(bytes / 10)
  })
})

describe('gzip', () => {
  const emptyMembers = (count: number): Buffer => Buffer.alloc(count * gzipSync('').length, gzipSync(''))

  it('ends at its deadline also while it gives no output', async () => {
    const deadline = { error: null as Error | null }
    setImmediate(() => (deadline.error = new Error('time is over')))
    await expect(decompress(emptyMembers(100_000), 1 << 20, deadline)).rejects.toThrow('time is over')
  })

  it('has members that end anywhere near the end of a step', async () => {
    for (let bytes = (128 << 10) - 60; bytes < 128 << 10; bytes++) {
      const members = Buffer.concat([gzipSync(textOf(bytes), { level: 0 }), gzipSync('end')])
      const body = await decompress(members, 1 << 20, { error: null })
      expect(Buffer.concat([textOf(bytes), Buffer.from('end')]).equals(body), `${bytes} bytes`).toBe(true)
    }
  })

  it('fails if it is cut off after several steps', async () => {
    const cut = emptyMembers(20_000).subarray(0, -1)
    await expect(decompress(cut, 1 << 20, { error: null })).rejects.toThrow('unexpected end of file')
  })
})

// Node itself keeps these bounds
describe('a request', () => {
  /** Returns the URL of a server with one route. */
  async function serve(onRequest: (request: ApiRequest['raw']) => void): Promise<URL> {
    const handler = ({ raw }: ApiRequest) => {
      onRequest(raw)
      return new Promise((resolve) => raw.once('close', () => resolve(plain(200, ''))))
    }
    const api = await startEdge(
      {
        listenAddresses: ['127.0.0.1:0'],
        webConfig: null,
        readTimeoutMs: timeoutMs,
        connectionsMax: 0,
        responseBytesMax: 0,
        http2WithoutTls: true,
      },
      () => ({
        routes: [{ methods: ['POST'], path: '/', right: 'read', handler, ownBody: true }],
        routePrefix: '/',
        externalUrl: '',
        corsOrigin: '',
        apiPrefix: '/api/',
        errorResponse: () => plain(500, ''),
        notFound: () => plain(404, ''),
        observer: () => () => {},
      }),
      { clock: nodeClock(), logger: silentLogger },
    )
    onTestFinished(() => api.close(0))
    return new URL(`http://${api.addresses[0]}/`)
  }

  it('has its chunks joined', async () => {
    const text = textOf(200_000)
    const arrivals = new Arrivals()
    const url = await serve((request) => request.on('data', arrivals.add))

    using _client = await postTinyPieces('chunks', url, text)

    await expect.poll(() => arrivals.body.length).toBe(text.length)
    expect(text.equals(arrivals.body.view())).toBe(true)
    expect(arrivals.mostPiecesInTurn).toBeLessThan(100)
  })

  it('waits if its connection has too many frames that nobody reads', async () => {
    const requests: ApiRequest['raw'][] = []
    const url = await serve((request) => requests.push(request))
    const unreadFrames = () => requests.reduce((sum, { stream }) => sum + stream.readableLength, 0)

    // Half of the connection's window is always free
    const bytes = 30_000
    using client = await postTinyPieces('HTTP/2 frames', url, textOf(bytes))
    for (const frames of [bytes, 2 * bytes]) {
      await expect.poll(unreadFrames).toBe(frames)
      client.repeatOverHttp2()
    }
    await expect.poll(unreadFrames).toBeGreaterThan(2 * bytes)
    await untilDelivered()
    expect(unreadFrames()).toBeLessThan(3 * bytes)

    const arrivals = new Arrivals()
    for (const request of requests) request.on('data', arrivals.add)
    await expect.poll(() => arrivals.body.length).toBe(3 * bytes)
  })
})
