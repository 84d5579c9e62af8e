// Which names a node accepts in the certificates of real nats-servers, and what it reports when a cluster of them
// rejects it.
import { execFileSync } from 'node:child_process'
import { copyFileSync, writeFileSync } from 'node:fs'
import { basename } from 'node:path'
import { nkeys } from '@nats-io/transport-node'
import { afterAll, describe, expect, it, onTestFinished } from 'vitest'
import { NatsLink } from '../../cluster/nats/link.ts'
import type { NatsOptions } from '../../cluster/nats/options.ts'
import { silentLogger } from '../../src/core/base/logger.ts'
import { natsOptions, newHive } from '../support/nats/hive.ts'
import { natsMissing, startNats } from '../support/nats/server.ts'
import { missingPrograms, temporaryDirectory, until } from '../support/processes.ts'

const missing = natsMissing || missingPrograms('openssl')
const { path: directory, remove } = temporaryDirectory()
afterAll(remove)

/** Creates a self-signed certificate, which is its own CA. */
function certificate(name: string, altNames: string): { cert: string; key: string } {
  const cert = `${directory}/${name}.pem`
  const key = `${directory}/${name}.key`
  const args = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=${name} -addext subjectAltName=${altNames}`
  execFileSync('openssl', [...args.split(' '), '-out', cert, '-keyout', key], { stdio: 'ignore' })
  return { cert, key }
}

const tlsConfig = ({ cert, key }: { cert: string; key: string }, more = '') =>
  `tls { cert_file: "${cert}", key_file: "${key}", timeout: 10 ${more} }`

async function servers(count: number, config: string) {
  const nats = await startNats({ servers: count, config })
  onTestFinished(() => nats.close())
  return nats
}

async function open(addresses: readonly string[], more: Partial<NatsOptions>): Promise<NatsLink> {
  const link = await NatsLink.open(natsOptions({ addresses }, newHive(), more))
  onTestFinished(() => link.close())
  return link
}

const byName = (address: string) => address.replace('127.0.0.1', 'localhost')

describe.skipIf(missing !== '')(`TLS and rejections of nats-server${missing === '' ? '' : ` (${missing})`}`, () => {
  it('accepts a certificate for the IP address', async () => {
    const own = certificate('ip', 'IP:127.0.0.1')
    const { addresses } = await servers(1, tlsConfig(own))
    expect((await open(addresses, { tls: { ca: own.cert } })).connected).toBe(true)
    await expect(open(addresses.map(byName), { tls: { ca: own.cert } })).rejects.toThrow(
      /certificate is not good|nothing listens/,
    )
  })

  // Servers before 2.10.4 lack the setting
  it.skipIf(
    missing !== '' || /v2\.9\./.test(String(execFileSync(process.env['NATS_SERVER'] ?? 'nats-server', ['-v']))),
  )('connects to a server that expects TLS first', async () => {
    const own = certificate('first', 'IP:127.0.0.1')
    const { addresses } = await servers(1, tlsConfig(own, ', handshake_first: true'))
    expect((await open(addresses, { tls: { ca: own.cert } })).connected).toBe(true)
    await expect(open(addresses, { tls: {} })).rejects.toThrow('certificate is not good')
  })

  it('connects to a server whose greeting is late', async () => {
    const own = certificate('late', 'IP:127.0.0.1')
    const nats = await servers(1, tlsConfig(own))
    nats.pause(0)
    setTimeout(() => nats.resume(0), 900)
    expect((await open(nats.addresses, { tls: { ca: own.cert } })).connected).toBe(true)
  })

  it('subscribes again when a revoked permission returns', { timeout: 40_000 }, async () => {
    const allow = (subject: string) =>
      writeFileSync(
        `${directory}/users.conf`,
        `no_auth_user: u, authorization {users: [{user: u, password: p, permissions: {subscribe: ['${subject}']}}]}`,
      )
    allow('>')
    const nats = await servers(1, `include "../${basename(directory)}/users.conf"`)
    let refusals = 0
    const link = await open(nats.addresses, { logger: { ...silentLogger, error: () => void refusals++ } })
    const heard = new Set<number>()
    for (const [i, queue] of [undefined, undefined, 'queue'].entries()) link.subscribe('a', () => heard.add(i), queue)
    await link.connection!.flush()
    allow('typo')
    process.kill(nats.pids()[0]!, 'SIGHUP')
    await until('the subscriptions are revoked', () => refusals > 0)
    allow('>')
    process.kill(nats.pids()[0]!, 'SIGHUP')
    await until('all have returned', () => (link.connection!.publish('a'), heard.size === 3), 20_000)
    expect(await link.request((manager) => manager.getAccountInfo())).toMatchObject({ streams: 0 })
  })

  it('refuses a certificate for localhost at an IP address', async () => {
    const own = certificate('name', 'DNS:localhost')
    const { addresses } = await servers(1, tlsConfig(own))
    await expect(open(addresses, { tls: { ca: own.cert } })).rejects.toThrow(/certificate is not good.*127\.0\.0\.1/)
  })

  it('reconnects to an announced server, whose certificate has only the configured name', async () => {
    const own = certificate('cluster', 'DNS:localhost')
    const nats = await servers(3, tlsConfig(own))
    const link = await open([byName(nats.addresses[0]!)], { tls: { ca: own.cert } })
    await until('the others are announced', () => link.connection!.getServers().length > 2)
    await nats.kill(0)
    await until(
      'the node uses another server',
      () => link.connected && link.connection!.info!.server_name !== 'n0',
      30_000,
    )
  })

  it('reports a wrong NKey, and a missing or wrong client certificate, to three servers', async () => {
    const own = certificate('server', 'IP:127.0.0.1,DNS:localhost')
    const client = certificate('client', 'DNS:client')
    const stranger = certificate('stranger', 'DNS:stranger')
    const known = nkeys.createUser()
    const unknown = nkeys.createUser()
    const nkey = (name: string, seed: Uint8Array) => {
      writeFileSync(`${directory}/${name}`, seed)
      return { kind: 'nkey', file: `${directory}/${name}` } as const
    }
    const config = `${tlsConfig(own, `, verify: true, ca_file: "${client.cert}"`)}\nauthorization { users: [{ nkey: ${known.getPublicKey()} }] }`
    const nats = await servers(3, config)
    const good = { credentials: nkey('known.nk', known.getSeed()), tls: { ca: own.cert, ...client } }
    for (const addresses of [nats.addresses, nats.addresses.slice(0, 1)]) {
      await expect(open(addresses, { ...good, credentials: nkey('unknown.nk', unknown.getSeed()) })).rejects.toThrow(
        'the server refuses the NKey',
      )
      await expect(open(addresses, { ...good, tls: { ca: own.cert } })).rejects.toThrow(
        'the server wants a client certificate',
      )
      await expect(open(addresses, { ...good, tls: { ca: own.cert, ...stranger } })).rejects.toThrow(
        'the server refuses the client certificate',
      )
    }

    // Credentials that become wrong while a node runs are logged once, and the node connects when they are corrected.
    const warnings: string[] = []
    const credentials = nkey('changing.nk', known.getSeed())
    const logger = { ...silentLogger, warn: (fields) => warnings.push(fields.why ?? '') }
    const link = await open(nats.addresses, { ...good, credentials, logger })
    copyFileSync(`${directory}/unknown.nk`, credentials.file)
    await link.connection!.reconnect()
    await until('the reason is logged', () => warnings.some((why) => why.includes('the server refuses the NKey')))
    copyFileSync(good.credentials.file, credentials.file)
    await until('the node is connected again', () => link.connected)
    expect(warnings.filter((why) => why.includes('NKey'))).toHaveLength(1)
  })
})
