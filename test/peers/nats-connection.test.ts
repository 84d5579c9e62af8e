// How a node gets to a real nats-server: credentials of all kinds, TLS, a server that comes later, and what it says
// where it cannot.
import type { NatsHive } from '../../cluster/nats/hive.ts'
import type { NatsOptions } from '../../cluster/nats/options.ts'
import { writeFileSync } from 'node:fs'
import { createServer, type Server } from 'node:net'
import { nkeys } from '@nats-io/transport-node'
import { afterAll, describe, expect, it } from 'vitest'
import { PromhiveError } from '../../src/core/base/errors.ts'
import { silentLogger } from '../../src/core/base/logger.ts'
import { Secret } from '../../src/core/base/secret.ts'
import { caCertificate, clientCertificate, clientKey, serverCertificate, serverKey } from '../support/certificates.ts'
import { natsAccounts } from '../support/nats/accounts.ts'
import { natsNode, newHive } from '../support/nats/hive.ts'
import { natsMissing, startNats, type NatsServerOptions } from '../support/nats/server.ts'
import { freePort, temporaryDirectory, until } from '../support/processes.ts'

const { path: directory, remove } = temporaryDirectory()
afterAll(remove)
const file = (name: string, text: string | Uint8Array): string => {
  writeFileSync(`${directory}/${name}`, text)
  return `${directory}/${name}`
}
const secret = (text: string): Secret => new Secret(text)

/** Null where a node can write to its log, else what it said. */
async function tried(addresses: readonly string[], more: Partial<NatsOptions>): Promise<string | null> {
  try {
    const node = await natsNode({ addresses }, newHive(), more)
    try {
      expect(await node.log.append(0, Uint8Array.of(1), { publisher: 1, sequence: 1 })).toEqual({
        kind: 'ok',
        offset: 1,
      })
    } finally {
      await node.close()
    }
    return null
  } catch (thrown) {
    if (!(thrown instanceof PromhiveError)) throw thrown
    return `${thrown.code}: ${thrown.message}`
  }
}

describe.skipIf(natsMissing !== '')(
  `connections to nats-server${natsMissing === '' ? '' : ` (${natsMissing})`}`,
  { concurrent: true },
  () => {
    const check = async (
      options: NatsServerOptions,
      attempts: readonly (readonly [Partial<NatsOptions>, string | null])[],
    ): Promise<void> => {
      const nats = await startNats(options)
      try {
        for (const [more, expected] of attempts) {
          const said = await tried(nats.addresses, more)
          if (expected === null) expect(said).toBeNull()
          else expect(said).toContain(expected)
          expect(said ?? '').not.toMatch(/hidden/)
        }
      } finally {
        await nats.close()
      }
    }

    it('user and password', () =>
      check({ config: 'authorization { user: ann, password: "hidden one" }' }, [
        [{ credentials: { kind: 'password', user: 'ann', password: secret('hidden one') } }, null],
        [
          { credentials: { kind: 'password', user: 'ann', password: secret('hidden two') } },
          'CONFIG_INVALID: cannot connect to NATS at 127.0.0.1',
        ],
        [
          { credentials: { kind: 'password', user: 'ann', password: secret('hidden two') } },
          'the server refuses user "ann" with a password',
        ],
        [{}, 'the server wants credentials, and none are given'],
      ]))

    it('a user who may do no more than docs/reference/hive.md says', async () => {
      const hive = newHive()
      const mine = `"promhive.${hive}.>"`
      const nats = await startNats({
        config: `authorization { users: [{ user: node, password: hidden, permissions: {
        publish: [${mine}, "$JS.API.>"], subscribe: [${mine}] } }] }`,
      })
      const refused: unknown[] = []
      const logger = { ...silentLogger, error: (...line: unknown[]) => void refused.push(line) }
      const credentials = { kind: 'password', user: 'node', password: secret('hidden') } as const
      const a = await natsNode(nats, hive, { credentials, logger })
      const b = await natsNode(nats, hive, { credentials, logger })
      try {
        const followed: number[] = []
        b.log.follow(
          1,
          1,
          ({ offset }) => followed.push(offset),
          (why) => expect.fail(JSON.stringify(why)),
        )
        // More than one portion.
        const record = new Uint8Array(500_000)
        for (let sequence = 1; sequence <= 40; sequence++) await a.log.append(1, record, { publisher: 1, sequence })
        await until('the follower is level', () => followed.length === 40)
        await a.log.trim(1, 30)
        expect(await b.log.refresh(1)).toEqual({ first: 30, end: 40 })
        const version = await a.table.write(Uint8Array.of(1), 0)
        expect(await b.table.read()).toEqual({ value: Uint8Array.of(1), version })
        b.bus.subscribe('ask', ({ body }, reply) => reply.send({ body }))
        await b.link.connection!.flush()
        expect(await a.bus.request('ask', { body: 7 }, 1000)).toEqual({ body: 7 })
        expect(refused).toEqual([])
      } finally {
        await Promise.all([a.close(), b.close()])
        await nats.close()
      }
    })

    it(
      'a user who may not move the leader of a stream keeps writing',
      { concurrent: false, timeout: 120_000 },
      async () => {
        const config = `authorization { users: [{ user: free, password: hidden },
        { user: limited, password: hidden, permissions: { publish: { deny: ["$JS.API.STREAM.LEADER.>"] } } }] }`
        const nats = await startNats({ servers: 3, config })
        const hive = newHive()
        const connect = (user) =>
          natsNode(nats, hive, { credentials: { kind: 'password', user, password: secret('hidden') } })
        const free = await connect('free')
        const limited = await connect('limited')
        const writes = async () =>
          (await limited.log.append(0, Uint8Array.of(1), { publisher: 1, sequence: 1 })).kind === 'ok'
        try {
          await until('the stream takes records', writes, 30_000)
          await expect(limited.log.stepDown(0)).rejects.toThrow(/permissions violation/i)
          const leaders = new Set()
          const hasMoved = async () => {
            const leader = await free.log.leaderOf(0)
            if (leader !== null && leaders.add(leader).size === 1) await free.log.stepDown(0).catch(() => {})
            return leaders.size > 1
          }
          await until('another user has moved the leader', hasMoved, 30_000)
          await until('the stream takes records again', writes, 30_000)
        } finally {
          await Promise.all([free.close(), limited.close()])
          await nats.close()
        }
      },
    )

    it('servers that take more than a follower bears: a record has its own limit', async () => {
      const nats = await startNats({ config: 'max_payload: 8MB' })
      const node = await natsNode(nats, newHive())
      try {
        const record = new Uint8Array(node.log.recordBytesMax)
        expect(record.length).toBeGreaterThan(4_000_000)
        expect(record.length).toBeLessThan(4 << 20)
        const seen: number[] = []
        for (let sequence = 1; sequence <= 5; sequence++)
          expect(await node.log.append(1, record, { publisher: 1, sequence })).toEqual({ kind: 'ok', offset: sequence })
        node.log.follow(
          1,
          1,
          ({ bytes }) => seen.push(bytes.length),
          (why) => expect.fail(JSON.stringify(why)),
        )
        await until('the follower is level', () => seen.length === 5)
        expect(new Set(seen)).toEqual(new Set([record.length]))
        // The limit must outlast the connection, or a spooled record of this size would look too large
        await nats.kill(0)
        await until('the client tries to reconnect', () => node.link.connection.info === undefined)
        expect(await node.log.append(1, record, { publisher: 1, sequence: 6 })).toMatchObject({ kind: 'unavailable' })
      } finally {
        await node.close()
        await nats.close()
      }
    })

    it('accounts and servers with limits: what can be read is read, and the rest is named', async () => {
      const accounts = {
        demanding: 'max_bytes_required: true, max_store: 1GB',
        small: 'max_store: 50KB',
        alone: 'max_consumers: 1',
      }
      const lines = Object.entries(accounts).map(
        ([name, limits]) => `${name}: { users: [{ user: ${name}, password: p }], jetstream: { ${limits} } }`,
      )
      const store = `jetstream { store_dir: "${directory}/limits", limits { max_request_batch: 10 } }`
      const nats = await startNats({ jetstream: false, config: `${store}\naccounts { ${lines.join('\n')} }` })
      const errors: string[] = []
      const logger = { ...silentLogger, error: (fields) => errors.push(fields.why) }
      const join = (user: string, hive: string) =>
        natsNode(nats, hive, { credentials: { kind: 'password', user, password: secret('p') }, logger })
      const names = Object.fromEntries(Object.keys(accounts).map((name) => [name, newHive()]))
      const nodes = await Promise.all([...Object.keys(accounts), 'alone'].map((name) => join(name, names[name]!)))
      const [demanding, small, first, second] = nodes as [NatsHive, NatsHive, NatsHive, NatsHive]
      try {
        expect(await demanding.table.write(Uint8Array.of(1), 0)).toBe(1)
        expect(await demanding.sent(1).write(Uint8Array.of(1), 0)).toBe(1)
        const seen = [demanding, first].map(() => 0)
        for (const [i, { log }] of [demanding, first].entries()) {
          log.follow(1, 1, () => seen[i]!++, expect.fail)
          for (let sequence = 1; sequence <= 25; sequence++)
            expect(await log.append(1, new Uint8Array(9), { publisher: 1, sequence })).toEqual({
              kind: 'ok',
              offset: sequence,
            })
        }
        await until('both have read everything', () => seen.join() === '25,25')
        const outcomes = []
        for (let sequence = 1; sequence <= 6; sequence++) {
          outcomes.push((await small.log.append(1, new Uint8Array(9_000), { publisher: 1, sequence })).kind)
          if (sequence === 2) expect((await small.log.usage(1)).usedShare).toBeCloseTo(18_000 / 50_000, 1)
        }
        expect(new Set(outcomes)).toEqual(new Set(['ok', 'full']))
        second.log.follow(1, 1, () => {}, expect.fail)
        await until('what cannot be read is told', () => errors.length > 0)
        expect(errors).toEqual([
          expect.stringMatching(/^maximum consumers limit reached: allow the account as many consumers/),
        ])
        const unread = second.metrics().find(({ name }) => name === 'promhive_cluster_streams_unread')
        expect(unread!.samples[0]!.value).toBe(1)
      } finally {
        await Promise.all(nodes.map((node) => node.close()))
        await nats.close()
      }
    })

    it('a token', () =>
      check({ config: 'authorization { token: "hidden one" }' }, [
        [{ credentials: { kind: 'token', token: secret('hidden one') } }, null],
        [{ credentials: { kind: 'token', token: secret('hidden two') } }, 'the server refuses a token'],
      ]))

    it('an NKey', async () => {
      const known = nkeys.createUser()
      const unknown = nkeys.createUser()
      await check({ config: `authorization { users: [{ nkey: ${known.getPublicKey()} }] }` }, [
        [
          { credentials: { kind: 'nkey', file: file('known.nk', `${Buffer.from(known.getSeed()).toString()}\n`) } },
          null,
        ],
        [
          { credentials: { kind: 'nkey', file: file('unknown.nk', unknown.getSeed()) } },
          'the server refuses the NKey of',
        ],
        [{ credentials: { kind: 'nkey', file: file('empty.nk', '') } }, 'cannot read an NKey seed from'],
        [{ credentials: { kind: 'nkey', file: `${directory}/missing.nk` } }, 'ENOENT'],
      ])
    })

    it('a credentials file with a JWT, read again when it is renewed', async () => {
      const accounts = natsAccounts()
      const nats = await startNats({ config: accounts.config })
      const credentials = { kind: 'jwt', file: file('node.creds', accounts.credentials()) } as const
      try {
        expect(await tried(nats.addresses, { credentials })).toBeNull()
        const foreign = file('foreign.creds', natsAccounts().credentials())
        expect(await tried(nats.addresses, { credentials: { kind: 'jwt', file: foreign } })).toContain(
          'the server refuses the credentials of',
        )
        // The server ends the connection when the token runs out; by then the file has a new one.
        writeFileSync(credentials.file, accounts.credentials(Date.now() + 3000))
        const node = await natsNode(nats, newHive(), { credentials })
        writeFileSync(credentials.file, accounts.credentials())
        const turns: boolean[] = []
        node.link.onConnectionChange((connected) => turns.push(connected))
        await until('the node is back with the new token', () => turns.join() === 'false,true')
        expect(await node.log.append(0, Uint8Array.of(1), { publisher: 1, sequence: 1 })).toEqual({
          kind: 'ok',
          offset: 1,
        })
        await node.close()
      } finally {
        await nats.close()
      }
    })

    // a handshake that takes the server more than its timeout, two seconds by default, ends without a message:
    // no other test of this file may delay it
    it('TLS with certificates of both sides', { concurrent: false }, () => {
      const server = {
        cert: file('server.pem', serverCertificate),
        key: file('server.key', serverKey),
        ca: file('ca.pem', caCertificate),
      }
      const client = { cert: file('client.pem', clientCertificate), key: file('client.key', clientKey) }
      return check(
        {
          config: `tls { cert_file: "${server.cert}", key_file: "${server.key}", ca_file: "${server.ca}", verify: true, timeout: 10 }`,
        },
        [
          [{ tls: { ca: server.ca, ...client } }, null],
          [{ tls: { ca: server.ca } }, 'a client certificate'],
          [{ tls: client }, 'name the CA that signed it'],
          [{}, 'name the CA that signed it'],
        ],
      )
    })

    it('TLS that the server does not have', () =>
      check({}, [[{ tls: {} }, 'the server has no TLS, but TLS is asked for']]))

    it('no JetStream, on the server or for the account', async () => {
      await check({ jetstream: false }, [[{}, 'CONFIG_INVALID: cannot use NATS at']])
      await check({ config: 'accounts { A { users: [{ user: ann, password: hidden }] } }' }, [
        [
          { credentials: { kind: 'password', user: 'ann', password: secret('hidden') } },
          'JetStream is not enabled for this account',
        ],
      ])
    })

    it('a server that starts later: what was asked for before works then', async () => {
      const port = await freePort()
      const addresses = [`127.0.0.1:${port}`]
      expect(await tried(addresses, {})).toContain('UNAVAILABLE: cannot connect to NATS at 127.0.0.1')
      const hive = newHive()
      const node = await natsNode({ addresses }, hive, { patient: true })
      const heard: unknown[] = []
      node.bus.subscribe('early', ({ body }) => heard.push(body))
      node.table.watch(({ value }) => heard.push(value[0]))
      node.log.follow(
        3,
        1,
        ({ offset }) => heard.push(`record ${offset}`),
        (why) => expect.fail(JSON.stringify(why)),
      )
      expect(await node.log.append(3, Uint8Array.of(1), { publisher: 1, sequence: 1 })).toMatchObject({
        kind: 'unavailable',
      })
      await expect(node.bus.request('early', { body: 0 }, 1000)).rejects.toMatchObject({ code: 'UNAVAILABLE' })
      await expect(node.table.read()).rejects.toMatchObject({ code: 'UNAVAILABLE' })
      const nats = await startNats({ port })
      try {
        await until('the node is connected', () => node.link.connected)
        await node.link.connection!.flush()
        node.bus.publish('early', { body: 'news' })
        await node.table.write(Uint8Array.of(7), 0)
        await node.log.append(3, Uint8Array.of(1), { publisher: 1, sequence: 1 })
        await until('all of it is heard', () => heard.length === 3)
        expect(heard.map(String).sort()).toEqual(['7', 'news', 'record 1'])
      } finally {
        await node.close()
        await nats.close()
      }
    })
  },
)

describe('what is no NATS server, or an old one', () => {
  const servers: Server[] = []
  afterAll(() => servers.forEach((server) => server.close()))
  it.each([
    ['HTTP/1.1 400 Bad Request\r\n\r\n', 'what listens there is no NATS server'],
    [
      'INFO {"server_id":"x","version":"2.8.4","max_payload":1048576,"headers":true,"jetstream":true}\r\n',
      'version 2.8.4, and 2.9 is the oldest',
    ],
  ])('says so: %s', async (greeting, expected) => {
    const server = createServer((socket) => {
      socket.write(greeting)
      socket.on('data', (data) => void (data.includes('PING') && socket.write('PONG\r\n')))
      socket.on('error', () => {})
    })
    servers.push(server)
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
    const { port } = server.address() as { port: number }
    expect(await tried([`127.0.0.1:${port}`], {})).toContain(expected)
  })
})
