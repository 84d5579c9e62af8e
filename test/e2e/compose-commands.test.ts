// The commands and files of docker-compose.yml as processes. test/containers/compose.test.ts runs the containers.
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { newSecret } from '../../cluster/nats/managed/secret.ts'
import { encodePeerMessage, peerPasswordsHeader, peerPath, peerSecretHeader } from '../../protocols/bus/peer-message.ts'
import { NodePasswords } from '../../src/server/hive/node-passwords.ts'
import {
  at,
  directory,
  natsServers,
  nodes,
  startCompose,
  startPromhive,
  stopCompose,
  volumeFile,
} from '../support/containers/compose-processes.ts'
import { admitsAnonymous } from '../support/nats/anonymous.js'
import { natsMissing } from '../support/nats/server.ts'
import { freePort, until } from '../support/processes.ts'
import { root } from '../support/server.ts'

const get = async (address, path) => (await fetch(`http://${address}${path}`)).json()

describe.skipIf(natsMissing)('the commands of docker-compose.yml', { timeout: 120_000 }, () => {
  const secrets = () =>
    ['nats-login/password', 'gossip-secret/secret', 'grafana-login/password'].map((path) =>
      readFileSync(volumeFile(path), 'utf8'),
    )
  let generate

  beforeAll(async () => {
    generate = await startCompose()
  }, 240_000)
  afterAll(stopCompose)

  it('generate different secrets, and keep them', () => {
    const first = secrets()
    expect(new Set(first.filter((secret) => /^[\da-f]{64}$/.test(secret))).size).toBe(3)
    generate()
    expect(secrets()).toEqual(first)
  })

  it('close NATS to clients and routes without the password', async () => {
    for (const name of natsServers)
      for (const port of [4222, 6222]) expect(await admitsAnonymous(at(name, port))).toBe(false)
  })

  it('start nodes that work together, and refuse whoever has only the secret from NATS', async () => {
    const isSettled = async () => {
      const { data } = await get(at('promhive-2', 9090), '/api/v1/cluster')
      return data.settled && data.nodes.length === nodes.length
    }
    await until('the second node has copied its replicas', isSettled, 100_000, 500)

    const { secret } = JSON.parse(JSON.parse(readFileSync(volumeFile('data/promhive/table.json'), 'utf8')).table)
    const ping = async (passwords) => {
      const headers = { [peerSecretHeader]: secret, [peerPasswordsHeader]: new NodePasswords(passwords).header }
      const body = encodePeerMessage({ kind: 'ping' })
      return (await fetch(`http://${at('promhive', 9090)}${peerPath}`, { method: 'POST', headers, body })).status
    }
    expect([await ping([]), await ping(['wrong']), await ping([secrets()[0]])]).toEqual([403, 403, 200])
  })

  it('let no page of another origin read the samples', async () => {
    const { headers } = await fetch(`http://${at('promhive', 9090)}/api/v1/labels`, {
      headers: { origin: 'https://example.org' },
    })
    expect(headers.get('access-control-allow-origin')).toBeNull()
  })

  it('share silences between their Alertmanagers, and with no other peer', async () => {
    const otherSecret = join(directory.path, 'other-secret')
    writeFileSync(otherSecret, newSecret())
    const startStranger = async (flags, i) => {
      const address = `127.0.0.1:${await freePort()}`
      const gossip = [
        `--cluster.listen-address=127.0.0.1:${await freePort()}`,
        `--cluster.peer=${at('alertmanager', 9094)}`,
      ]
      const files = [
        `--config.file=${root}/examples/compose/alertmanager.yml`,
        `--storage.path=${directory.path}/stranger-${i}`,
      ]
      await startPromhive(['alertmanager', ...files, ...gossip, ...flags], address)
      return address
    }
    const silence = {
      matchers: [{ name: 'a', value: 'b', isRegex: false }],
      startsAt: '2020-01-01T00:00:00Z',
      endsAt: '2200-01-01T00:00:00Z',
      createdBy: 'ann',
      comment: 'work',
    }
    await fetch(`http://${at('alertmanager', 9093)}/api/v2/silences`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(silence),
    })
    await expect.poll(() => get(at('alertmanager-2', 9093), '/api/v2/silences'), { timeout: 60_000 }).toHaveLength(1)

    // Peers join in the background. The strangers start first, so they have had more time than the friend
    const strangers = await Promise.all([[], [`--cluster.secret-file=${otherSecret}`]].map(startStranger))
    const friend = await startStranger([`--cluster.secret-file=${volumeFile('gossip-secret/secret')}`], 2)
    await expect.poll(() => get(friend, '/api/v2/silences'), { timeout: 60_000 }).toHaveLength(1)
    for (const stranger of strangers) expect(await get(stranger, '/api/v2/silences')).toEqual([])
    expect((await get(at('alertmanager', 9093), '/api/v2/status')).cluster.peers).toHaveLength(3)
  })
})
