// A server with an access file, an Alertmanager and a Pushgateway, alone or as a hive; and the routes of the three
// programs.
import { hash } from 'node:crypto'
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { join } from 'node:path'
import bcrypt from 'bcryptjs'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { parsePushgatewayFlags } from '../../../src/config/pushgateway-flags.ts'
import { PushgatewayServer } from '../../../src/server/pushgateway/server.ts'
import { startAlertmanager } from '../alertmanager/alertmanager.ts'
import { startRig } from '../fake-api-backend.ts'
import { natsMissing, startNats } from '../nats/server.ts'
import { freePort, until } from '../processes.ts'
import { ServerHome } from '../server.ts'

export const tokenOf = (name) => `secret-of-${name}`
export const tokenLine = (name) => ({ name, sha256: hash('sha256', tokenOf(name)) })
export const bearer = (name) => ({ Authorization: `Bearer ${tokenOf(name)}` })
export const basic = (user, password) => ({
  Authorization: `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}`,
})
export const password = 'correct horse'

/** Names and numbers of nodes for `describe.each`. */
export const shapes = [['a lone node', 1], ...(process.env.LONG && natsMissing === '' ? [['a hive', 2]] : [])]

const alertmanagerConfig = JSON.stringify({
  route: { receiver: 'nobody', group_by: ['alertname'], group_wait: '0s' },
  receivers: [{ name: 'nobody' }],
})

/**
 * Starts the nodes; more than one form a hive. The token `admin` is always added to the access file.
 * `prepare` gets the directory of the first node before its start.
 * Users of the web configuration: alice, bob, carol.
 */
export async function startGuarded({
  access,
  nodes: count = 1,
  workers = 1,
  config = '{}',
  files = {},
  flags = [],
  ports = [],
  prepare,
}) {
  const nats = count > 1 ? await startNats() : null
  const homes = []
  const nodes = []
  const accessText = ({ tokens = [], grants, ...rest }) =>
    JSON.stringify(
      { ...rest, tokens: [tokenLine('admin'), ...tokens], grants: [{ tokens: ['admin'], may: ['admin'] }, ...grants] },
      null,
      1,
    )
  const start = async (i) => {
    const home = homes[i]
    const alertmanager = `127.0.0.1:${await freePort()}`
    const pushgateway = `127.0.0.1:${await freePort()}`
    const server = await home.start(
      `--web.access.file=${join(home.path, 'access.yml')}`,
      ...('limits.yml' in files ? [`--storage.limits.file=${join(home.path, 'limits.yml')}`] : []),
      `--alertmanager.config.file=${join(home.path, 'am.yml')}`,
      `--alertmanager.web.listen-address=${alertmanager}`,
      `--alertmanager.web.external-url=http://${alertmanager}`,
      `--alertmanager.web.config.file=${join(home.path, 'web.yml')}`,
      `--pushgateway.web.listen-address=${pushgateway}`,
    )
    nodes[i] = {
      process: server,
      home,
      write: (name, text) => home.write(name, text),
      server: server.url,
      alertmanager: `http://${alertmanager}`,
      pushgateway: `http://${pushgateway}`,
    }
    await until('the Pushgateway listens', async () => (await fetch(`http://${pushgateway}/-/ready`)).ok || null)
  }
  const stop = async () => {
    await Promise.all(nodes.map((node) => node.process.stop('SIGKILL')))
    for (const home of homes) home.remove()
    await nats?.close()
  }
  try {
    for (let i = 0; i < count; i++) {
      const listen = `127.0.0.1:${ports[i] ?? (await freePort())}`
      const hashed = bcrypt.hashSync(password, 4)
      homes[i] = new ServerHome({
        config,
        listen,
        web: JSON.stringify({ basic_auth_users: { alice: hashed, bob: hashed, carol: hashed } }),
        files: { ...files, 'am.yml': alertmanagerConfig, 'access.yml': accessText(access) },
        flags: [
          `--storage.workers=${workers}`,
          `--web.external-url=http://${listen}`,
          '--web.enable-remote-write-receiver',
          '--web.enable-otlp-receiver',
          '--pushgateway.web.enable-admin-api',
          ...(nats === null
            ? []
            : [`--cluster.nats=${nats.url}`, `--cluster.name=n${i}`, '--cluster.shards=4', '--cluster.replicas=1']),
          ...flags,
        ],
      })
      if (i === 0) await prepare?.(homes[0])
      await start(i)
    }
    if (nats !== null) {
      const isSettled = async () =>
        (await nodes[0].process.api('cluster', {}, { headers: bearer('admin') })).settled || null
      await until('the hive has settled', isSettled, 120_000, 200)
    }
  } catch (thrown) {
    await stop()
    throw thrown
  }
  return {
    nodes,
    nats,
    /** Replaces the access file of all nodes. A text is written as it is. */
    rewrite: (next) =>
      homes.forEach((home) => home.write('access.yml', typeof next === 'string' ? next : accessText(next))),
    async restart(i) {
      await nodes[i].process.stop()
      await start(i)
    },
    stop,
  }
}

/**
 * The routes that Fastify registers for each program, with all optional ones. `url` is a path that the route matches.
 */
export async function allRoutes() {
  const routes = []
  let program = ''
  const collect = ({ fastify }) =>
    fastify.addHook('onRoute', ({ method, config, constraints }) => {
      const url = config.path
        .replace(':name', 'job')
        .replace(':id', '00000000-0000-4000-8000-000000000000')
        .replace('*', 'job/x')
      if (constraints.protocol === undefined) routes.push({ ...config, program, method, url })
    })
  subscribe('fastify.initialization', collect)
  try {
    program = 'server'
    const rig = await startRig({}, (backend) => Object.assign(backend, { cluster: {}, alertmanager: () => null }))
    await rig.api.close(0)
    program = 'alertmanager'
    await (await startAlertmanager(alertmanagerConfig)).close()
    program = 'pushgateway'
    const { flags } = parsePushgatewayFlags(['--web.listen-address=127.0.0.1:0', '--web.enable-admin-api'], '')
    const pushgateway = new PushgatewayServer(flags, silentLogger, () => {})
    await pushgateway.start()
    await pushgateway.stop()
  } finally {
    unsubscribe('fastify.initialization', collect)
  }
  return routes
}

/** Whether only a node of a hive has this route. */
export const isOfHive = ({ path }) => /^\/api\/(v1\/cluster|promhive\/copies)/.test(path)

export const silenceOf = (matchers, more = {}) =>
  JSON.stringify({
    matchers: matchers.map(([name, value, isRegex = false, isEqual = true]) => ({ name, value, isRegex, isEqual })),
    startsAt: new Date().toISOString(),
    endsAt: new Date(Date.now() + 3_600_000).toISOString(),
    createdBy: 'somebody else',
    comment: 'test',
    ...more,
  })
