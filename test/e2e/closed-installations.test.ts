// Sets up each kind of installation by its own commands, finds every port on which it listens, and tries each route.
// A new port needs a decision here, and a new route one in test/support/access/route-decisions.txt.
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import bcrypt from 'bcryptjs'
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { rightsOfRole } from '../../src/cli/user/roles.ts'
import { bearer, tokenLine, tokenOf } from '../support/access/guarded.ts'
import { listeningPorts } from '../support/access/listening-ports.ts'
import { answersStrangers, demandsCertificate, roles, webPortFaults } from '../support/access/port-checks.ts'
import * as compose from '../support/containers/compose-processes.ts'
import { InitHive, password } from '../support/hive/init-hive.ts'
import { startPods } from '../support/kubernetes/chart-pods.ts'
import { helmMissing, render, small } from '../support/kubernetes/helm.ts'
import { natsMissing, startNats } from '../support/nats/server.ts'
import { freePort, Process, temporaryDirectory, until } from '../support/processes.ts'
import { node, program, ServerHome } from '../support/server.ts'

const probe = new URL('../support/access/route-probe.js', import.meta.url).href
const loginOf = (role) => [role, `Basic ${btoa(`${role}:${password}`)}`]
/** Each user has the name of a role. */
const logins = Object.fromEntries(roles.map(loginOf))
const tokens = Object.fromEntries(roles.map((role) => [role, bearer(role).Authorization]))
const portOf = (address) => address.split(':').at(-1)
const userCommands = (passwordFlag) =>
  roles.filter((role) => role !== 'admin').map((role) => `user add ${role} --role=${role} ${passwordFlag}`)

/** What protects a port. Each function resolves with the faults that it finds. */
const protections = {
  login: ({ port }) => webPortFaults(port, logins),
  token: ({ port }) => webPortFaults(port, tokens),
  loopback: async ({ port, isLoopback }) => (isLoopback ? webPortFaults(port, null) : ['listens beyond loopback']),
  secret: async ({ port }) => ((await answersStrangers(port)) ? ['answers without the secret'] : []),
  certificate: async ({ port, protocol }) =>
    protocol === 'tcp' && (await demandsCertificate(port)) ? [] : ['demands no certificate'],
  // The monitoring of NATS is open, and must show no password
  statistics: async ({ port }) =>
    /password|nats:\/\/\w+:\w+@/.test(await (await fetch(`http://127.0.0.1:${port}/varz`)).text())
      ? ['shows a password']
      : [],
  // The chart's test checks which ports its policies leave open
  policy: () => [],
}

/** @param decisions the protection for each number of a port. */
async function faultsOf(pids, decisions) {
  const ports = listeningPorts(pids)
  const faults = []
  for (const listening of ports) {
    const check = protections[decisions[listening.port]]
    const found = check === undefined ? ['has no decision'] : await check(listening)
    for (const fault of found) faults.push(`${listening.program} ${listening.protocol} ${listening.port}: ${fault}`)
  }
  const unused = Object.keys(decisions).filter((decided) => !ports.some(({ port }) => port === Number(decided)))
  return [...faults, ...unused.map((port) => `nothing listens on ${port}`)]
}

describe.runIf(process.platform === 'linux')('closed by default', { timeout: 300_000 }, () => {
  beforeEach(() => {
    vi.stubEnv('NODE_OPTIONS', `--import=${probe}`)
    return () => vi.unstubAllEnvs()
  })

  it.each([
    ['init', 'loopback', false, []],
    ['init with a password', 'login', true, []],
    ['init, and then a first user', 'login', false, ['user add admin --role=admin --password-file=password']],
  ])('%s', async (_, protection, hasPassword, firstCommands) => {
    const { path, remove } = temporaryDirectory()
    onTestFinished(remove)
    const launch = (line) => new Process('sh', ['-c', 'cd "$0" && exec "$@"', path, node, program, ...line.split(' ')])
    const run = async (line) => {
      const command = launch(line)
      expect(await command.exited, command.log).toBe(0)
    }
    const [web, alertmanager, pushgateway] = [await freePort(), await freePort(), await freePort()]
    writeFileSync(join(path, 'password'), password)

    const addresses = `--web.listen-address=127.0.0.1:${web} --alertmanager.web.listen-address=127.0.0.1:${alertmanager}`
    await run(`init --no-notifications --ports=${web} ${addresses}${hasPassword ? ' --password-file=password' : ''}`)
    if (protection === 'login')
      for (const line of [...firstCommands, ...userCommands('--password-file=password')]) await run(line)
    // With a Pushgateway, the first user would keep a grant for its senders
    appendFileSync(join(path, 'promhive.flags'), `--pushgateway.web.listen-address=127.0.0.1:${pushgateway}\n`)
    const server = launch('start')
    onTestFinished(() => server.stop('SIGKILL'))
    for (const port of [web, alertmanager, pushgateway])
      await until(
        `port ${port} is ready`,
        async () => (await fetch(`http://127.0.0.1:${port}/-/ready`)).status !== 503,
        60_000,
      )

    const decisions = { [web]: protection, [alertmanager]: protection, [pushgateway]: protection }
    expect(await faultsOf([server.pid], decisions)).toEqual([])
  })

  it.skipIf(natsMissing !== '')(`a hive ${natsMissing}`, async () => {
    const hive = new InitHive()
    await hive.found(['a'], userCommands(hive.passwordFlag))
    const { web, alertmanager, peer } = hive.portsOf('a')
    const decisions = {
      [web]: 'login',
      [alertmanager]: 'login',
      [peer]: 'certificate',
      [peer + 1]: 'secret',
      [peer + 2]: 'secret',
    }
    expect(await faultsOf([hive.pidOf('a')], decisions)).toEqual([])
  })

  it.skipIf(natsMissing !== '')(`Compose ${natsMissing}`, async () => {
    onTestFinished(compose.stopCompose)
    await compose.startCompose()
    const parts = [
      [compose.natsServers, { 4222: 'secret', 6222: 'secret', 8222: 'statistics' }],
      [compose.nodes, { 9090: 'loopback' }],
      [compose.alertmanagers, { 9093: 'loopback', 9094: 'certificate' }],
    ]
    const decisions = {}
    for (const [services, ports] of parts)
      for (const service of services)
        for (const [port, protection] of Object.entries(ports))
          decisions[portOf(compose.at(service, port))] = protection
    expect(
      await faultsOf(
        compose.processes.map(({ pid }) => pid),
        decisions,
      ),
    ).toEqual([])
  })

  it.skipIf(natsMissing + helmMissing !== '')(`the chart ${natsMissing || helmMissing}`, async () => {
    const objects = render({
      ...small,
      access: { existingSecret: 'access' },
      alertmanager: { replicaCount: 2 },
      hive: { enabled: true, copies: 1, nats: { replicaCount: 1, login: { existingSecret: 'nats' } } },
    })
    const policies = objects.filter(({ kind }) => kind === 'NetworkPolicy')
    const openPorts = ({ spec }) => spec.ingress.filter(({ from }) => from === undefined).flatMap(({ ports }) => ports)
    expect(Object.fromEntries(policies.map((policy) => [policy.metadata.name, openPorts(policy)]))).toEqual({
      'promhive-server': [{ port: 'http' }],
      'promhive-alertmanager': [{ port: 'http' }],
      'promhive-kube-state-metrics': [],
      'promhive-nats': [],
    })

    const access = {
      tokens: roles.map(tokenLine),
      grants: roles.map((role) => ({ tokens: [role], may: rightsOfRole[role] })),
    }
    const secret = (name, stringData) => ({ kind: 'Secret', metadata: { name }, stringData })
    const pods = await startPods([
      ...objects,
      secret('access', { 'access.yml': JSON.stringify(access), token: tokenOf('admin') }),
      secret('nats', { password }),
    ])
    onTestFinished(pods.stop)

    const all = [...pods.nats, ...pods.alertmanagers, ...pods.servers]
    const byNumber = { 9090: 'token', 9093: 'token', 9094: 'policy', 4222: 'secret', 8222: 'statistics' }
    const decisions = {}
    for (const { addresses } of all)
      for (const [port, address] of addresses) if (port in byNumber) decisions[portOf(address)] = byNumber[port]
    expect(
      await faultsOf(
        all.map((pod) => pod.process.pid),
        decisions,
      ),
    ).toEqual([])
  })

  it('an Alertmanager with a password gossips only with a flag of the cluster', async () => {
    const { path, remove } = temporaryDirectory()
    onTestFinished(remove)
    writeFileSync(join(path, 'alertmanager.yml'), '{ route: { receiver: r }, receivers: [{ name: r }] }')
    writeFileSync(join(path, 'web.yml'), `basic_auth_users: { admin: '${bcrypt.hashSync(password, 4)}' }`)
    const portsWith = async (...flags) => {
      const web = await freePort()
      const files = [`--config.file=${path}/alertmanager.yml`, `--web.config.file=${path}/web.yml`]
      const args = [...files, `--storage.path=${path}/${web}`, `--web.listen-address=127.0.0.1:${web}`, ...flags]
      const child = new Process(node, [program, 'alertmanager', ...args])
      onTestFinished(() => child.stop('SIGKILL'))
      await until('it listens', async () => (await fetch(`http://127.0.0.1:${web}/-/ready`)).status === 401, 60_000)
      return new Set(listeningPorts([child.pid]).map(({ port }) => port)).difference(new Set([web]))
    }

    expect(await portsWith()).toEqual(new Set())
    const gossip = await freePort()
    expect(await portsWith(`--cluster.listen-address=127.0.0.1:${gossip}`)).toEqual(new Set([gossip]))
  })

  it.skipIf(natsMissing !== '')(`the NATS servers of the manual ${natsMissing}`, async () => {
    const manual = readFileSync(new URL('../../docs/nats.md', import.meta.url), 'utf8')
    const [, config] = /^(server_name: [^`]+)/m.exec(manual)
    const home = new ServerHome({ config: '', files: { 'nats-password': password } })
    onTestFinished(() => home.remove())
    const ports = {}
    for (const name of ['nats-1', 'nats-2', 'nats-3'])
      for (const port of [4222, 6222]) ports[`${name}:${port}`] = await freePort()
    const onLoopback = (text) => text.replace(/nats-\d:\d+/g, (address) => `127.0.0.1:${ports[address]}`)

    for (const name of ['nats-1', 'nats-2', 'nats-3']) {
      const own = config
        .replace('server_name: nats-1', `server_name: ${name}\nlisten: "${name}:4222"`)
        .replace('0.0.0.0', name)
        .replace('/var/lib/nats', join(home.path, name))
      home.write(`${name}.conf`, onLoopback(own).replaceAll('PASSWORD', password))
      const nats = new Process('nats-server', ['-c', join(home.path, `${name}.conf`)])
      onTestFinished(() => nats.stop('SIGKILL'))
      await until(`${name} is ready`, () => nats.log.includes('Server is ready'), 60_000)
    }
    for (const port of Object.values(ports)) expect(await answersStrangers(port), `port ${port}`).toBe(false)

    const [command] = /^promhive serve [^`]+/m.exec(manual)
    const flags = onLoopback(command).replaceAll('=nats-password', `=${home.path}/nats-password`)
    const server = await home.start(...flags.match(/--cluster\.\S+/g))
    onTestFinished(() => server.stop('SIGKILL'))
    expect(await server.value('vector(1)')).toBe(1)
  })

  it.skipIf(natsMissing !== '')(`notices a NATS without a login ${natsMissing}`, async () => {
    const nats = await startNats()
    onTestFinished(() => nats.close())
    expect(await answersStrangers(Number(new URL(nats.url).port))).toBe(true)
  })
})
