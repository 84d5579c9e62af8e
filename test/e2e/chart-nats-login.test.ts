// The login of the chart's NATS: what an installation gets, which changes Helm refuses, and real servers with the
// rendered files in every state of a rollout.
import { join } from 'node:path'
import { jetstream, jetstreamManager } from '@nats-io/jetstream'
import { connect } from '@nats-io/transport-node'
import { afterAll, describe, expect, it, onTestFinished } from 'vitest'
import { mergeValues } from '../../src/config/chart/helm-values.ts'
import { startPods } from '../support/kubernetes/chart-pods.ts'
import { argsOf, helmMissing, includeWithCluster, named, render, small } from '../support/kubernetes/helm.ts'
import { admitsAnonymous } from '../support/nats/anonymous.js'
import { natsMissing } from '../support/nats/server.ts'
import { temporaryDirectory, until } from '../support/processes.ts'

const directory = temporaryDirectory()
afterAll(() => directory.remove())

const hive = (login = {}, more = {}) =>
  mergeValues({ ...small, hive: { enabled: true, nats: { login } }, server: { replicaCount: 3 } }, more)
const second = { user: 'promhive-2', existingSecret: 'next' }
const object = (kind, name, rest) => ({ apiVersion: 'v1', kind, metadata: { name }, ...rest })

describe.skipIf(helmMissing)('without a cluster', () => {
  it('a hive with a Secret demands the login, and its nodes demand the password', () => {
    const objects = render(hive({ existingSecret: 'mine' }))
    expect(objects).toEqual(render(hive({ mode: 'required', existingSecret: 'mine' })))
    expect(argsOf(objects, 'promhive-nats')).toEqual(['--config=/etc/nats/login.conf'])
    expect(named(objects, 'Secret', 'promhive-nats-login')).toBeUndefined()
  })

  it.each([
    ['disabled', { mode: 'disabled' }, []],
    ['optional', { mode: 'optional' }, ['/etc/nats-login/password', '']],
    ['required', {}, ['/etc/nats-login/password']],
    ['being replaced', { second }, ['/etc/nats-login/password', '/etc/nats-second-login/password']],
  ])('the passwords of nodes while the login is %s', (_, login, files) => {
    const args = argsOf(render(hive({ existingSecret: 'mine', ...login })), 'promhive')
    expect(args.filter((arg) => arg.startsWith('--cluster.password-file='))).toEqual(
      files.map((file) => `--cluster.password-file=${file}`),
    )
  })

  it('a container that restarts during a rollout finds the files of its own mode', () => {
    const files = (login) => named(render(hive(login)), 'ConfigMap', 'promhive-nats').data
    for (const login of [{ mode: 'optional' }, { mode: 'required' }, { second }])
      expect(files({ ...login, existingSecret: 'mine' })).toEqual(files({ mode: 'disabled' }))
  })

  it('nodes get the password of external servers', () => {
    const objects = render(hive({ existingSecret: 'mine' }, { hive: { nats: { urls: 'tls://ann@127.0.0.1' } } }))
    expect(argsOf(objects, 'promhive')).toContain('--cluster.nats-password-file=/etc/nats-login/password')
  })

  const locked = { mode: 'required', existingSecret: 'mine' }
  const external = (urls) => ({ hive: { nats: { urls } } })
  it.each([
    ['set hive.nats.login.existingSecret', hive({ mode: 'required' })],
    ['set hive.nats.login.existingSecret', hive()],
    ['needs another user', hive({ ...locked, second: { ...second, user: 'promhive' } })],
    ['cannot be combined', hive(locked, { hive: { nats: { credentialsSecret: 'seed' } } })],
    ["the chart's own NATS", hive(locked, external('nats://ann@127.0.0.1'))],
    ["the chart's own NATS", hive({ second }, external('nats://ann@127.0.0.1'))],
    ['needs a user', hive({ existingSecret: 'mine' }, external('nats://127.0.0.1'))],
    ['needs a user', hive({ existingSecret: 'mine' }, external('nats://ann:secret@127.0.0.1'))],
  ])('the chart refuses values with "%s"', (message, values) => expect(() => render(values)).toThrow(message))
})

describe.skipIf(helmMissing)('with a cluster', { timeout: 120_000 }, () => {
  const generated = 'promhive-nats-login'
  const secret = (name, password) => object('Secret', name, { data: { password: btoa(password) } })
  function nats(mode, secretName = '') {
    const annotations = mode && { 'promhive.io/login': mode, 'promhive.io/login-secret': secretName }
    return object('ConfigMap', '', { metadata: { name: 'promhive-nats', annotations } })
  }
  const optional = [nats('optional', generated), secret(generated, 'a')]
  const required = [nats('required', generated), secret(generated, 'a')]
  /** The ConfigMap of a hive that sends the first login, and also accepts the second. */
  function natsWith(...logins) {
    const recorded = logins.map(({ user, existingSecret }) => ({ user, secret: existingSecret }))
    const annotations = { 'promhive.io/login': 'required', 'promhive.io/logins': JSON.stringify(recorded) }
    return [
      object('ConfigMap', '', { metadata: { name: 'promhive-nats', annotations } }),
      secret(generated, 'a'),
      secret('next', 'b'),
    ]
  }
  const first = { user: 'promhive', existingSecret: generated }
  const swapped = { ...second, second: first }
  function statefulSet(name, secretName, updateRevision = 'old') {
    const spec = { template: { spec: { volumes: [{ name: 'data' }, { secret: { secretName } }] } } }
    const status = { currentRevision: 'old', updateRevision }
    return object('StatefulSet', name, { apiVersion: 'apps/v1', spec, status })
  }
  const rollingOut = statefulSet('promhive-nats', generated, 'new')
  const rollingBack = statefulSet('promhive', generated)
  Object.assign(rollingBack.status, { replicas: 3, updatedReplicas: 1 })
  const include = (template, values, objects) =>
    includeWithCluster(template, values, join(directory.path, 'chart'), undefined, undefined, objects)

  const lock = { mode: 'required' }
  const mine = { existingSecret: 'mine' }
  it.each([
    ['a new hive', [], {}, /^$/],
    ['an upgrade of a locked hive', required, {}, /^$/],
    ['an upgrade of an open hive', [nats('disabled')], {}, /send no password/],
    ['the first step of an open hive', [nats('disabled')], { mode: 'optional' }, /^$/],
    ['locking in one step', [nats()], lock, /send no password/],
    ['a second login', natsWith(first), { second }, /^$/],
    ['swapping the logins', natsWith(first, second), swapped, /^$/],
    ['swapping without the first step', natsWith(first), swapped, /their password/],
    [
      'swapping after a failed first step',
      [...natsWith(first, second), statefulSet('promhive', generated)],
      swapped,
      /not have the Secret next/,
    ],
    ['removing the old login', natsWith(second, first), second, /^$/],
    ['removing the old login without the swap', natsWith(first, second), second, /their password/],
    ['another user while locked', required, { user: 'ann' }, /their password/],
    ['locking during the first step', [...optional, rollingOut], lock, /wait for .*statefulset\/promhive-nats/],
    ['locking while pods return to the first step', [...optional, rollingBack], lock, /wait for/],
    ['locking after the first step', [...optional, statefulSet('promhive', generated)], lock, /^$/],
    ['locking after a failed first step', [...optional, statefulSet('promhive', 'other')], lock, /not have the Secret/],
    ['an empty password', [secret('mine', '\n')], mine, /has no password/],
    ['a Secret with another key', [object('Secret', 'mine', { data: { pass: btoa('a') } })], mine, /has no password/],
    ['a password in UTF-16', [secret('mine', '\xff\xfea\0')], mine, /one line of ASCII/],
    ['a password that looks like a hash', [secret('mine', '$2a$11$abc')], mine, /one line of ASCII/],
    ['a password from Notepad', [secret('mine', '\xef\xbb\xbfa b\r\n')], mine, /^$/],
    ['locking with another password', [...optional, secret('mine', 'b')], { ...lock, ...mine }, /their password/],
    ['another password while locked', [...required, secret('mine', 'b')], mine, /their password/],
    ['the same password in another Secret', [...required, secret('mine', 'a')], mine, /^$/],
    ['an upgrade after the generated Secret was deleted', [nats('required', generated)], {}, /their password/],
    ['an upgrade before an operator has created the Secret', [nats('required', 'mine')], mine, /^$/],
  ])('the check of %s', async (_, objects, login, message) => {
    expect(await include('promhive.checkNatsLogin', hive(login), objects).catch(String)).toMatch(message)
  })
})

describe.skipIf(helmMissing || natsMissing)('real servers', () => {
  const passwords = { first: '1e3', second: `/+=$x "y"\\@:,%#~}'` }
  const secrets = [
    object('Secret', 'first', { stringData: { password: `${passwords.first}\n` } }),
    object('Secret', 'second', { stringData: { password: `\ufeff${passwords.second}\r\n` } }),
    object('Secret', 'empty', { stringData: { password: '\n' } }),
  ]
  const natsObjects = (mode, existingSecret = '', more = {}) => [
    ...render(hive({ mode, existingSecret, ...more })).filter(({ metadata }) => metadata.name === 'promhive-nats'),
    ...secrets,
  ]

  it('do not start with an empty password', async () => {
    await expect(startPods(natsObjects('required', 'empty'))).rejects.toThrow('for NATS is empty')
  })

  it.each(['a\u00a0', 'ä', 'a\0', 'a\nb', '$2a$11$abc'])('do not start with the password %j', async (password) => {
    const objects = [...natsObjects('optional', 'odd'), object('Secret', 'odd', { stringData: { password } })]
    await expect(startPods(objects)).rejects.toThrow('must be one line of ASCII')
  })

  it('restart during a rollback to a chart without a login, unless they are locked', { timeout: 150_000 }, async () => {
    function rolledBack(mode) {
      const objects = natsObjects(mode, 'first')
      delete named(objects, 'ConfigMap', 'promhive-nats').data['login.conf']
      return objects
    }
    await (await startPods(rolledBack('optional'))).stop()
    await expect(startPods(rolledBack('required'))).rejects.toThrow('login.conf')
  })

  it('stay one cluster while they are locked, and get another password', { timeout: 400_000 }, async () => {
    const { nats: servers, replace, stop } = await startPods(natsObjects('disabled'))
    onTestFinished(stop)
    const logs = []
    let recordCount = 0

    async function withClient(server, pass, use) {
      const login = pass && { user: pass === passwords.second ? 'promhive-2' : 'promhive', pass }
      const connection = await connect({ servers: server.addresses.get('client'), reconnect: false, ...login })
      return use(connection).finally(() => connection.close())
    }
    const createStream = async (connection) =>
      (await jetstreamManager(connection, { timeout: 2_000 })).streams.add({ name: 'log', num_replicas: 3 })
    await until('the stream exists', () => withClient(servers[0], undefined, createStream), 60_000, 200)

    /** Every server has routes to both others, and appends to the same stream. */
    async function expectOneCluster(password) {
      for (const server of servers) {
        const peerCount = async () => {
          const { routes } = await (await fetch(`http://${server.addresses.get('monitor')}/routez`)).json()
          return new Set(routes.map((route) => route.remote_name)).size
        }
        await expect.poll(peerCount, { timeout: 30_000 }).toBe(2)

        const options = { msgID: String(++recordCount), timeout: 1_000, expect: { lastSequence: recordCount - 1 } }
        const append = (connection) => jetstream(connection).publish('log', 'record', options)
        const isStored = async (connection) => {
          await append(connection).catch(() => {})
          const manager = await jetstreamManager(connection, { timeout: 1_000, checkAPI: false })
          return (await manager.streams.info('log')).state.messages === recordCount
        }
        await until('the record is stored', () => withClient(server, password, isStored), 60_000, 200)
      }
    }
    /** @param clientPasswords what the nodes may send during this rollout. */
    async function rollOut(objects, clientPasswords, { isLocked = false } = {}) {
      for (const server of servers.toReversed()) {
        logs.push(server.process.log)
        await replace(server, objects)
        for (const password of clientPasswords) await expectOneCluster(password)
        if (isLocked) expect(await admitted()).not.toContain(true)
      }
    }
    const ports = servers.flatMap(({ addresses }) => [addresses.get('client'), addresses.get('cluster')])
    const admitted = () => Promise.all(ports.map(admitsAnonymous))

    expect(await admitted()).not.toContain(false)
    await rollOut(natsObjects('optional', 'first'), [undefined, passwords.first])
    await rollOut(natsObjects('required', 'first'), [passwords.first])
    expect(await admitted()).not.toContain(true)

    const old = { user: 'promhive', existingSecret: 'first' }
    const next = { user: 'promhive-2', existingSecret: 'second' }
    const locked = { isLocked: true }
    await rollOut(natsObjects('required', 'first', { second: next }), [passwords.first], locked)
    await rollOut(natsObjects('required', 'second', { ...next, second: old }), Object.values(passwords), locked)
    await rollOut(natsObjects('required', 'second', next), [passwords.second], locked)
    await expect(withClient(servers[0], passwords.first, async () => {})).rejects.toThrow('Authorization Violation')

    const log = [...logs, ...servers.map((server) => server.process.log)].join()
    expect(log).not.toMatch(/\$x|%24%78|promhive(-2)?:(?!xxxxx)\S+@/)
  })
})
