// Requests that run at the same time share one limit, and return their memory however they end.
import { request } from 'node:http'
import { Readable } from 'node:stream'
import { finished } from 'node:stream/promises'
import { expect, it, onTestFinished, vi } from 'vitest'
import { plain, plainError } from '../../../../src/web/api/edge/envelope.ts'
import { readBody } from '../../../../src/web/api/edge/read-body.ts'
import { RequestMemory, RequestPool } from '../../../../src/web/api/edge/request-memory.ts'
import { startEdge } from '../../../../src/web/api/edge/server.ts'
import { Cancel } from '../../../../src/core/base/cancel.ts'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import { VirtualClock } from '../../../support/virtual-clock.ts'

const mib = 1 << 20

/** Has 8 MiB for requests. `rooms` tells for each request how much more it could reserve. */
async function start() {
  const rooms = []
  const handler = async (received) => {
    rooms.push(() => received.memory.roomBytes)
    await readBody(received, 64 * mib)
    if (received.query === 'fail') throw new Error('failed')
    return plain(200, '')
  }
  const api = await startEdge(
    {
      listenAddresses: ['127.0.0.1:0'],
      webConfig: null,
      readTimeoutMs: 60_000,
      connectionsMax: 0,
      responseBytesMax: 0,
      requestBytesMax: 8 * mib,
    },
    () => ({
      routes: [{ methods: ['POST'], path: '/', right: 'write', ownBody: true, handler }],
      routePrefix: '/',
      externalUrl: '',
      corsOrigin: '',
      apiPrefix: '/api/',
      errorResponse: ({ message }) => plainError(500, message),
      observer: () => () => {},
    }),
    { clock: new VirtualClock(), logger: silentLogger },
  )
  const url = `http://${api.addresses[0]}/`
  onTestFinished(() => api.close(0))
  return {
    post: async (bytes, query = '') => {
      const response = await fetch(`${url}?${query}`, { method: 'POST', body: new Uint8Array(bytes) })
      await response.text()
      return [response.status, response.headers.get('retry-after')]
    },
    /** Sends the beginning of a body of 8 MiB, and resolves when the server has it. */
    begin: async (bytes) => {
      const index = rooms.length
      const sending = request(url, { method: 'POST', headers: { 'content-length': 8 * mib }, agent: false }).on(
        'error',
        () => {},
      )
      sending.write(new Uint8Array(bytes))
      await vi.waitUntil(() => rooms[index]?.() === 8 * mib - bytes, { timeout: 20_000 })
      return { abort: () => (sending.destroy(), vi.waitUntil(() => rooms[index]() === 8 * mib, { timeout: 20_000 })) }
    },
  }
}

it('refuses for good what can never fit, and for now what others have left no room for', async () => {
  const server = await start()
  expect(await server.post(9 * mib)).toEqual([413, null])
  const stalled = await server.begin(8 * mib - 1)
  expect(await server.post(2 * mib)).toEqual([503, '1'])
  expect(await server.post(mib)).toEqual([200, null])
  await stalled.abort()
  expect(await server.post(8 * mib, 'fail')).toEqual([500, null])
  expect(await server.post(8 * mib)).toEqual([200, null])
})

it.each([
  [2 * mib, 200],
  [2 * mib + 1, 503],
])('leaves room for parsing: beside bodies of %i bytes, a large one gets %i', async (otherBytes, status) => {
  const server = await start()
  const stalled = await server.begin(otherBytes)
  expect([(await server.post(mib + 1))[0], (await server.post(mib))[0]]).toEqual([status, 200])
  await stalled.abort()
  expect(await server.post(mib + 1)).toEqual([200, null])
})

it('gives no memory to a body that is only announced', async () => {
  const server = await start()
  const stalled = await server.begin(1)
  const response = await server.post(7 * mib)
  await stalled.abort()
  expect(response).toEqual([200, null])
})

/** A pool of 8 MiB. `begin` starts a request that has its body, and needs more for parsing. */
function waitingRoom() {
  const clock = simulatedClock(0)
  const pool = new RequestPool(8 * mib, undefined, clock)
  const requests = []
  const begin = (bodyBytes, parsedBytes, cancellation) => {
    const request = { memory: new RequestMemory(pool, cancellation), state: 'waiting' }
    request.memory.reserveBody(bodyBytes)
    request.memory.acquire(parsedBytes).then(
      () => (request.state = 'served'),
      ({ code }) => (request.state = code),
    )
    requests.push(request)
    return request.memory
  }
  const states = async (afterMs = 1) => (await clock.advance(afterMs), requests.map(({ state }) => state).join())
  return { pool, begin, states }
}

it('lets requests wait in order while their bodies fit, and small ones pass', async () => {
  const { pool, begin, states } = waitingRoom()
  const [first, second, third, fourth] = [1, 2, 3, 4].map(() => begin(mib, 7 * mib))
  fourth.release()
  begin(1_000, 100_000).release()
  expect(await states()).toBe('served,waiting,waiting,UNAVAILABLE,served')
  first.release()
  expect(await states()).toBe('served,served,waiting,UNAVAILABLE,served')
  second.release()
  expect(await states()).toBe('served,served,served,UNAVAILABLE,served')
  third.release()
  expect([pool.reservedBytes, pool.bodyBytes]).toEqual([0, 0])
})

it('ends a wait with its request, or after 20 seconds', async () => {
  const { pool, begin, states } = waitingRoom()
  const [first, second, third] = [1, 2, 3].map(() => begin(mib, 7 * mib))
  second.release()
  expect(await states(19_999)).toBe('served,UNAVAILABLE,waiting')
  expect(await states(2)).toBe('served,UNAVAILABLE,UNAVAILABLE')
  first.release()
  third.release()
  expect([pool.reservedBytes, pool.bodyBytes]).toEqual([0, 0])
})

it('gives the place of a client that has left to the next one', async () => {
  const { begin, states } = waitingRoom()
  const left = new Cancel()
  begin(mib, 7 * mib)
  const abandoned = [1, 2].map(() => begin(mib, 7 * mib, left))
  left.cancel()
  expect(await states()).toBe('served,UNAVAILABLE,UNAVAILABLE')
  for (const memory of abandoned) memory.release()
  begin(mib, 7 * mib)
  begin(mib, 7 * mib, left)
  expect(await states()).toBe('served,UNAVAILABLE,UNAVAILABLE,waiting,UNAVAILABLE')
})

it('loses nothing to a handler that reserves after its timeout', () => {
  const pool = new RequestPool(8 * mib)
  const memory = new RequestMemory(pool)
  memory.release()
  memory.reserve(mib)
  expect(pool.reservedBytes).toBe(0)
})

it('collects the garbage of large requests, but not that of many small ones', () => {
  const collect = vi.fn()
  const pool = new RequestPool(64 * mib, collect)
  const serve = (bytes) => {
    const memory = new RequestMemory(pool)
    memory.reserve(bytes)
    memory.release()
  }
  for (let i = 0; i < 1_000; i++) serve(mib)
  expect(collect).toHaveBeenCalledTimes(0)
  for (let i = 0; i < 4; i++) serve(20 * mib)
  expect(collect).toHaveBeenCalledTimes(2)
})

it.each([
  ['accepted', 0],
  ['refused', 8 * mib],
])('collects the chunks of a large body that is %s, while it arrives', async (_, reservedByOthers) => {
  const collect = vi.fn()
  const pool = new RequestPool(8 * mib, collect)
  new RequestMemory(pool).reserve(reservedByOthers)
  const chunks = Array.from({ length: 96 }, () => Buffer.alloc(64 << 10))
  const raw = Object.assign(Readable.from(chunks), { headers: { 'content-length': String(6 * mib) } })
  const outcome = await readBody({ raw, memory: new RequestMemory(pool) }, 64 * mib).catch((thrown) => thrown)
  await finished(raw)
  expect(outcome.code ?? outcome.bytes.length).toBe(reservedByOthers > 0 ? 'UNAVAILABLE' : 6 * mib)
  expect(collect).toHaveBeenCalledTimes(1)
})

it.each([
  [1, 1],
  [2, 32],
])(
  'reads a large body of HTTP/%i whole, and leaves %i of its chunks to the collector',
  async (httpVersionMajor, left) => {
    const chunks = Array.from({ length: 32 }, (_, i) => Buffer.alloc(64 << 10, i))
    const whole = Buffer.concat(chunks)
    const raw = Object.assign(Readable.from(chunks), {
      httpVersionMajor,
      headers: { 'content-length': String(whole.length) },
    })
    const { bytes } = await readBody({ raw, memory: new RequestMemory() }, 64 * mib)
    expect([whole.equals(bytes), chunks.filter(({ buffer }) => !buffer.detached).length]).toEqual([true, left])
  },
)
