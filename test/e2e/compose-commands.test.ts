// The commands and files of docker-compose.yml as processes: volumes become directories, and the containers' addresses
// become ports of loopback. test/containers/compose.test.ts runs the containers themselves.
import { execFileSync } from 'node:child_process'
import { mkdirSync, readdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { parse } from 'yaml'
import { newSecret } from '../../cluster/nats/managed/secret.ts'
import { encodePeerMessage, peerPasswordsHeader, peerPath, peerSecretHeader } from '../../protocols/bus/peer-message.ts'
import { NodePasswords } from '../../src/server/hive/node-passwords.ts'
import { forInstalledNats, natsProgram } from '../support/kubernetes/chart-pods.ts'
import { admitsAnonymous } from '../support/nats/anonymous.js'
import { natsMissing } from '../support/nats/server.ts'
import { freePort, Process, temporaryDirectory, until } from '../support/processes.ts'
import { node, program, root } from '../support/server.ts'

const { services } = parse(readFileSync(join(root, 'docker-compose.yml'), 'utf8').replaceAll('$$', '$'), {
  merge: true,
})
const natsServers = ['nats-1', 'nats-2', 'nats-3']
const nodes = ['promhive', 'promhive-2']
const alertmanagers = ['alertmanager', 'alertmanager-2']

const directory = temporaryDirectory()
const processes = []
const addresses = new Map()
const volumeFile = (path) => join(directory.path, 'volumes', path)
const at = (service, port) => addresses.get(`${services[service].hostname ?? service}:${port}`)

/** Replaces the addresses of all containers, and the paths of one. Other hosts get a closed port. */
const local = (service, text) =>
  text
    .replace(/0\.0\.0\.0:(\d+)/g, (_, port) => at(service, port))
    .replace(/(?!localhost)\b[a-z][\w-]*:\d{4}\b/g, (address) => addresses.get(address) ?? '127.0.0.1:1')
    .replace(/(?<=^|[="])\/(?=data|etc|secrets)/g, `${directory.path}/${service}/`)

/** Creates the mounts of a service, and returns its command. */
function prepare(service) {
  for (const mount of services[service].volumes) {
    const [source, path] = mount.split(':')
    const target = join(directory.path, service, path)
    mkdirSync(dirname(target), { recursive: true })
    if (source.startsWith('./')) copy(service, join(root, source), target)
    else {
      mkdirSync(volumeFile(source), { recursive: true })
      symlinkSync(volumeFile(source), target)
    }
  }
  return services[service].command.map((word) => local(service, word))
}

function copy(service, source, target) {
  if (statSync(source).isFile())
    return writeFileSync(target, local(service, forInstalledNats(readFileSync(source, 'utf8'))))
  mkdirSync(target)
  for (const name of readdirSync(source).filter((file) => file.endsWith('.yml')))
    copy(service, join(source, name), join(target, name))
}

async function start(command, args, readyUrl) {
  const child = new Process(command, args)
  processes.push(child)
  await until(`${readyUrl} is ready`, async () => child.ended || (await fetch(readyUrl)).ok, 90_000, 200)
  if (child.ended) throw new Error(child.log)
}

const startPromhive = (args, address) =>
  start(node, [program, ...args, `--web.listen-address=${address}`], `http://${address}/-/ready`)
const get = async (address, path) => (await fetch(`http://${address}${path}`)).json()

describe.skipIf(natsMissing)('the commands of docker-compose.yml', { timeout: 120_000 }, () => {
  const secrets = () =>
    ['nats-login/password', 'gossip-secret/secret', 'grafana-login/password'].map((path) =>
      readFileSync(volumeFile(path), 'utf8'),
    )
  let generate

  beforeAll(async () => {
    const ports = [
      [natsServers, [4222, 6222, 8222]],
      [nodes, [9090]],
      [alertmanagers, [9093, 9094]],
    ]
    for (const [names, numbers] of ports)
      for (const name of names)
        for (const port of numbers)
          addresses.set(`${services[name].hostname ?? name}:${port}`, `127.0.0.1:${await freePort()}`)

    const [shell, ...words] = prepare('secrets')
    generate = () => execFileSync(shell, words)
    generate()

    const startNats = (name) => start(natsProgram, prepare(name), `http://${at(name, 8222)}/healthz`)
    const startAlertmanager = (name) =>
      startPromhive([...prepare(name), `--cluster.listen-address=${at(name, 9094)}`], at(name, 9093))
    await Promise.all([...natsServers.map(startNats), ...alertmanagers.map(startAlertmanager)])
    for (const name of nodes) await startPromhive(prepare(name), at(name, 9090))
  }, 240_000)
  afterAll(async () => {
    await Promise.all(processes.map((child) => child.stop('SIGKILL')))
    directory.remove()
  })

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

    // A peer that is admitted gets the silences when it joins
    const strangers = await Promise.all([[], [`--cluster.secret-file=${otherSecret}`]].map(startStranger))
    for (const stranger of strangers) expect(await get(stranger, '/api/v2/silences')).toEqual([])
    expect((await get(at('alertmanager', 9093), '/api/v2/status')).cluster.peers).toHaveLength(2)
    const friend = await startStranger([`--cluster.secret-file=${volumeFile('gossip-secret/secret')}`], 2)
    expect(await get(friend, '/api/v2/silences')).toHaveLength(1)
  })
})
