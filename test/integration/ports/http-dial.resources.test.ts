// Names and addresses: a few dead ones must not hold up the others, and a slow one gets the time there is.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, Socket, type AddressInfo, type Server } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest'
import { race } from '../../../src/core/ports/node/net/dial.ts'
import { hostLookup, type HostLookup } from '../../../src/core/ports/node/net/lookup.ts'
import { nodeResolver } from '../../../src/core/ports/node/resolver.ts'
import { dnsServer, type DnsAnswer, type DnsServer } from '../../support/discovery/dns-server.ts'

describe('addresses of one name', () => {
  let server: Server
  let port = 0
  beforeAll(async () => {
    server = createServer((socket) => socket.on('error', () => {}))
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
    port = (server.address() as AddressInfo).port
  })
  afterAll(() => void server.close())
  afterEach(() => void vi.useRealTimers())

  type Manner = 'silent' | 'refuses' | number
  /** Sockets that behave as the address says; a number: connected after so many ms. */
  async function dialed(manners: Readonly<Record<string, Manner>>, timeoutMs = 5_000) {
    const sockets: Socket[] = []
    const tried: string[] = []
    const started = performance.now()
    const outcome = await new Promise<string>((resolve) => {
      const connect = (address: string): Socket => {
        tried.push(address)
        const socket = new Socket()
        sockets.push(socket)
        const manner = manners[address]!
        if (manner === 'refuses') setTimeout(() => socket.emit('error', new Error(`${address} refuses`)), 1)
        else if (manner !== 'silent') setTimeout(() => socket.destroyed || socket.connect(port, '127.0.0.1'), manner)
        return socket
      }
      race(Object.keys(manners), connect, performance.now() + timeoutMs, (error, socket) =>
        resolve(error?.message ?? tried[sockets.indexOf(socket!)]!),
      )
    })
    const tookMs = performance.now() - started
    const left = sockets.filter((socket) => !socket.destroyed).length
    for (const socket of sockets) socket.destroy()
    return { outcome, tried, tookMs, left }
  }

  it('one that needs longer than a moment is waited for', async () => {
    expect(await dialed({ '127.0.0.1': 600 })).toMatchObject({ outcome: '127.0.0.1', left: 1 })
    // also where the other family refuses, or is slower still
    expect(await dialed({ '::1': 600, '127.0.0.1': 'refuses' })).toMatchObject({ outcome: '::1', left: 1 })
    expect(await dialed({ '::1': 500, '127.0.0.1': 900 })).toMatchObject({ outcome: '::1', left: 1 })
  })

  it('a family that is silent costs 300 ms, one that refuses nothing', async () => {
    const silent = await dialed({ '127.0.0.1': 0, '::1': 'silent' })
    expect(silent).toMatchObject({ outcome: '127.0.0.1', tried: ['::1', '127.0.0.1'], left: 1 })
    expect(silent.tookMs).toBeGreaterThan(290)
    const refused = await dialed({ '127.0.0.1': 0, '::1': 'refuses' })
    expect(refused).toMatchObject({ outcome: '127.0.0.1', tried: ['::1', '127.0.0.1'], left: 1 })
    expect(refused.tookMs).toBeLessThan(290)
  })

  it('all that fail: what the first one said', async () => {
    expect(await dialed({ '::1': 'refuses', '127.0.0.1': 'refuses', '127.0.0.2': 'refuses' })).toEqual({
      outcome: '::1 refuses',
      tried: ['::1', '127.0.0.1', '127.0.0.2'],
      tookMs: expect.any(Number) as number,
      left: 0,
    })
  })

  it('of one family each gets its share of the time', async () => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] })
    const tried: string[] = []
    const outcome = new Promise((resolve) =>
      race(
        ['127.0.0.1', '127.0.0.2', '127.0.0.3'],
        (address) => (tried.push(address), new Socket()),
        performance.now() + 9_000,
        (error) => resolve(error?.message),
      ),
    )
    await vi.advanceTimersByTimeAsync(2_900)
    expect(tried).toHaveLength(1)
    await vi.advanceTimersByTimeAsync(200)
    expect(tried).toHaveLength(2)
    await vi.advanceTimersByTimeAsync(6_000)
    expect(tried).toHaveLength(3)
    expect(await outcome).toBe('dial tcp: i/o timeout')
  })
})

describe('names', () => {
  const directory = mkdtempSync(join(tmpdir(), 'promhive-names-'))
  const table: Record<string, DnsAnswer> = {}
  let server: DnsServer
  let hosts = 0
  beforeAll(async () => (server = await dnsServer((question) => table[question])))
  afterAll(async () => {
    await server.close()
    rmSync(directory, { recursive: true })
  })
  const records = (type: 'A' | 'AAAA', ...addresses: string[]): DnsAnswer => ({
    kind: 'records',
    records: addresses.map((address) => ({ type, address })),
  })
  function lookup(hostsText = ''): HostLookup {
    const resolvConf = join(directory, 'resolv.conf')
    const file = join(directory, `hosts${hosts++}`)
    writeFileSync(resolvConf, 'search lan\n')
    writeFileSync(file, hostsText)
    return hostLookup(nodeResolver({ servers: [server.address], resolvConf, timeoutMs: 300 }), file)
  }

  it('many that nobody answers for hold up no other', async () => {
    table['A good.lan'] = records('A', '127.0.0.9')
    table['AAAA good.lan'] = records('AAAA', '0:0:0:0:0:0:0:1')
    for (let i = 0; i < 50; i++)
      for (const type of ['A', 'AAAA'])
        for (const end of ['', '.lan']) table[`${type} dead${i}${end}`] = { kind: 'silence' }
    const find = lookup()
    const dead = Promise.allSettled(Array.from({ length: 50 }, (_, i) => find(`dead${i}`)))
    const started = performance.now()
    expect([...(await find('good'))].sort()).toEqual(['127.0.0.9', '::1'])
    expect(performance.now() - started).toBeLessThan(250)
    for (const one of await dead)
      expect(one).toMatchObject({
        reason: { code: 'ETIMEOUT', hostname: expect.stringMatching(/^dead\d+$/) as string },
      })
  })

  it('asked for at once are asked once', async () => {
    table['A shared.lan'] = records('A', '127.0.0.8')
    const find = lookup()
    server.asked.length = 0
    await Promise.all(Array.from({ length: 20 }, () => find('shared')))
    expect(server.asked.filter((question) => question === 'A shared.lan')).toHaveLength(1)
  })

  it('with an answer to one question only', async () => {
    table['A half.lan'] = records('A', '127.0.0.7')
    table['AAAA half.lan'] = { kind: 'silence' }
    const started = performance.now()
    expect(await lookup()('half')).toEqual(['127.0.0.7'])
    expect(performance.now() - started).toBeLessThan(600)
  })

  it.each([
    ['box', ['127.0.0.3', '::1']],
    ['BOX.', ['127.0.0.3', '::1']],
    ['alias', ['127.0.0.3']],
  ])('of the hosts file: %s', async (name, found) => {
    expect(
      await lookup('# comment\r\n127.0.0.3\tbox alias # box2\r\n::1 Box.\nnonsense x\n\n127.0.0.3 box')(name),
    ).toEqual(found)
  })

  it('that only the system knows', async () => {
    expect(await lookup()('localhost')).toContain('127.0.0.1')
  })
})
