// Checks of servers that are healthy but peculiar, on real sockets.
import { once } from 'node:events'
import { createServer, type Socket } from 'node:net'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { nodeProber } from '../../src/core/ports/node/prober.ts'
import { parseCheck } from '../../src/ingest/checks/definition.ts'
import { runCheck } from '../../src/ingest/checks/run.ts'

async function listen(onSocket: (socket: Socket) => void): Promise<string> {
  const server = createServer((socket) => onSocket(socket.on('error', () => {})))
  onTestFinished(() => void server.close())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return `127.0.0.1:${server.address().port}`
}

const ports = { prober: nodeProber({ environment: {} }), clock: { monotonicMs: () => 0 } }
const check = (address: string, options = {}) =>
  runCheck(parseCheck(address, options).value, ports, { timeoutMs: 30_000 })

/** @param headOf gives the status and the header lines for a path. */
const site = async (headOf: (path: string) => string) =>
  `http://${await listen((socket) =>
    socket.once('data', (request) => {
      socket.end(`HTTP/1.1 ${headOf(String(request).split(' ')[1]!)}\r\nContent-Length: 7\r\n\r\nWelcome`, 'latin1')
    }),
  )}`

describe('an invalid header line', () => {
  it.each([
    'Set-Cookie: visitor=ab\x01cd',
    'X-Delete: \x7f',
    'X-Build(id): 7',
    'X-Gr\xf6\xdfe: 7',
    ': no name',
    'no colon',
    ' continues nothing',
    'X-Build(id): 7\r\n and continues',
  ])('is skipped: %j', async (line) => {
    const url = await site(() => `200 OK\r\n${line}`)
    expect(await check(url, { keyword: 'Welcome' })).toMatchObject({ state: 'up' })
  })

  it.each(['Content-Length: 1\x01', 'Transfer-Encoding: chunked\x00'])(
    'that frames the body fails: %j',
    async (line) => {
      expect(await check(await site(() => `200 OK\r\n${line}`))).toMatchObject({ cause: 'invalid response' })
    },
  )
})

describe('a redirect', () => {
  const redirecting = (location: string) =>
    site((path) => (path === '/app' ? `302 Found\r\nLocation: ${location}` : '200 OK'))

  it('to another server is named, without its secrets', async () => {
    const login = await site(() => '200 OK')
    const { detail, warning } = await check(`${await redirecting(`${login}/login;session=1?state=2`)}/app`)
    expect(detail).toBe(`HTTP status 200 after a redirect to ${login}/login`)
    expect(warning).toContain(`ends at ${login}/login. If that is a login page`)
  })

  it('to another page needs no warning with a keyword', async () => {
    const url = await redirecting('/login')
    expect(await check(`${url}/app`)).toHaveProperty('warning')
    expect(await check(`${url}/app`, { keyword: 'Welcome' })).not.toHaveProperty('warning')
    expect((await check(`${url}/app`, { keyword: 'Orders' })).detail).toContain(`after a redirect to ${url}/login`)
  })

  it('that only adds a slash is not named', async () => {
    expect((await check(`${await redirecting('/app/')}/app`)).detail).toBe('HTTP status 200')
  })
})

describe('a port', () => {
  const packet = (number: number, text: string) =>
    Buffer.from(`${String.fromCharCode(text.length, 0, 0, number)}${text}`, 'latin1')
  const error = (number: number, code: number) =>
    packet(number, `\xff${String.fromCharCode(code & 0xff, code >> 8)}refused`)
  const greeting = packet(0, '\x0a10.11.19-MariaDB\0\x01\0\0\0abcdefgh\0')

  /** Sends the first packet at once, and each other one as the response to one of the client. */
  async function scripted(...packets: readonly (Buffer | string)[]) {
    const ended: Buffer[][] = []
    const address = await listen((socket) => {
      const received: Buffer[] = []
      socket.on('data', (bytes) => socket.write(packets[received.push(bytes)] ?? ''))
      socket.on('close', () => ended.push(received)).write(packets[0] ?? '')
    })
    return async () => {
      const { cause } = await check(`tcp://${address}`)
      await vi.waitUntil(() => ended.length > 0, { timeout: 10_000, interval: 5 })
      return { cause, received: ended.pop()! }
    }
  }

  it('of MySQL gets a login from the first check on', async () => {
    const run = await scripted(greeting, error(2, 1045))
    for (const { cause, received } of [await run(), await run()]) {
      expect(cause).toBe('')
      expect(received.join()).toContain('promhive-check\0')
    }
  })

  it.each([
    ['caching_sha2_password', 0],
    ['client_ed25519', 64],
    ['parsec', 1],
  ])('of MySQL gets a reply for the method %s', async (method, length) => {
    const run = await scripted(greeting, packet(2, `\xfe${method}\0salt`), error(4, 1045))
    expect((await run()).received[1]).toEqual(packet(3, '\0'.repeat(length)))
  })

  it.each([
    [1129, 'blocked by the database'],
    [1040, 'too many connections'],
    [2003, 'refused by the database'],
    [1130, ''],
  ])('of MySQL with the error %i has the cause %j', async (code, cause) => {
    const run = await scripted(error(0, code))
    await run()
    expect(await run()).toEqual({ cause, received: [] })
  })

  it.each(['SSH-2.0-Example\r\n', '\x01\0\0\0\x0a', '\x03\0\0\0\xff\xff\xff'])(
    'that sends %j gets nothing',
    async (banner) => {
      const run = await scripted(Buffer.from(banner, 'latin1'))
      expect([await run(), await run()]).toEqual(Array(2).fill({ cause: '', received: [] }))
    },
  )

  it('that is silent is not waited for', async () => {
    const accepted = Promise.withResolvers<Socket>()
    expect(await check(`tcp://${await listen(accepted.resolve)}`)).toMatchObject({ state: 'up' })
    const socket = await accepted.promise
    expect([socket.readableEnded, socket.bytesRead]).toEqual([false, 0])
    socket.destroy()
  })
})
