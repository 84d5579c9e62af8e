// The embedded Pushgateways of a real hive serve the same groups, and the hive warns of what its nodes do not share.
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it, onTestFinished } from 'vitest'
import { hourMs, launcher, realHive, waitMs } from '../support/hive/real-hive.ts'
import { isLong } from '../support/long-tests.ts'
import { natsMissing } from '../support/nats/server.ts'
import { freePort, missingPrograms, Process, temporaryDirectory, until } from '../support/processes.ts'
import { ServerHome } from '../support/server.ts'

const options = { timeout: 300_000 }

async function gateways(common = {}) {
  const hive = await realHive(['--cluster.shards=2'], common)
  const addresses = {}
  const addressOf = async (name) => (addresses[name] ??= `127.0.0.1:${await freePort()}`)
  const send = async (name, method, path, body?) => fetch(`http://${await addressOf(name)}${path}`, { method, body })
  const ready = (name) =>
    until('the Pushgateway is ready', async () => (await send(name, 'GET', '/-/ready')).ok, 60_000)
  const lines = async (name) => (await (await send(name, 'GET', '/metrics')).text()).match(/^.*job=.*$/gm) ?? []
  return {
    hive,
    addressOf,
    ready,
    send,
    async start(name, { flags = [], ...more } = {}) {
      const own = [`--pushgateway.web.listen-address=${await addressOf(name)}`, '--pushgateway.web.enable-admin-api']
      await hive.start(name, { flags: [...own, ...flags], ...more })
      await ready(name)
    },
    push: async (name, method, job, body?) =>
      expect((await send(name, method, `/metrics/job/${job}`, body)).ok).toBe(true),
    /**
     * Push times must be equal too. It waits, because a node that a busy machine holds up is skipped until the next
     * poll.
     */
    async expectOn(names, expected) {
      const served = async () => {
        const distinct = new Set(
          await Promise.all(Array.from(names, async (name) => JSON.stringify(await lines(name)))),
        )
        return [...distinct].map((all) =>
          JSON.parse(all).flatMap((line) => (line.startsWith('push_') ? [] : line.replace(/\{.*job="(.*)"\}/, '@$1'))),
        )
      }
      await expect.poll(served, { timeout: 30_000 }).toEqual([expected])
    },
  }
}

const missing = natsMissing + missingPrograms('prometheus-pushgateway')

it.skipIf(missing !== '')('the last change wins through a join, crashes and an outage of NATS', options, async () => {
  const { hive, addressOf, ready, send, start, push, expectOn } = await gateways()
  for (const name of 'ab') await start(name)
  await push('a', 'PUT', 'backup', 'x 1\nold 1\n')
  await push('b', 'PUT', 'backup', 'x 2\n')
  await Promise.all([push('a', 'POST', 'etl', 'y 1\n'), push('b', 'POST', 'etl', 'z 1\n')])
  await start('c')
  await expectOn('abc', ['x@backup 2', 'y@etl 1', 'z@etl 1'])
  expect((await send('c', 'POST', '/metrics/job/etl', '# TYPE x counter\nx 1\n')).status).toBe(400)
  await expectOn('abc', ['x@backup 2', 'y@etl 1', 'z@etl 1'])

  await hive.settled()
  await hive.nats.kill(0)
  await hive.servers.c.stop('SIGKILL')
  await push('a', 'DELETE', 'etl')
  await push('a', 'PUT', 'backup', 'x 3\n')
  await expectOn('ab', ['x@backup 3'])
  await hive.nats.restart(0)
  await hive.servers.a.stop('SIGKILL')
  await start('c')
  await expectOn('bc', ['x@backup 3'])

  // The original Pushgateway reads a file with versions and tombstones
  expect(await hive.servers.b.stop('SIGTERM', 60_000)).toBe(0)
  const file = `${hive.homes.b.dataDirectory}/pushgateway/metrics`
  const stock = new Process('prometheus-pushgateway', [
    `--web.listen-address=${await addressOf('stock')}`,
    `--persistence.file=${file}`,
  ])
  onTestFinished(async () => void (await stock.stop('SIGKILL')))
  await ready('stock')
  await expectOn(['stock'], ['x@backup 3'])

  await send('c', 'PUT', '/api/v1/admin/wipe')
  await start('a')
  await expectOn('ac', [])
})

it.skipIf(natsMissing !== '')(
  'a backup gives the groups to a single server, and its backup gives them to a hive',
  options,
  async () => {
    const directory = temporaryDirectory()
    onTestFinished(directory.remove)
    const { hive, addressOf, ready, start, push, expectOn } = await gateways()
    const moveTo = async ({ dataDirectory }, { url }, name) => {
      const backup = join(directory.path, name)
      expect(await hive.tool('backup', backup, `--url=${url}`)).toMatchObject({ code: 0 })
      expect(await hive.tool('restore-backup', backup, dataDirectory)).toMatchObject({ code: 0 })
    }
    // The node that coordinates the backup runs no Pushgateway
    await hive.start('a')
    await start('b', { flags: [`--pushgateway.persistence.file=${directory.path}/elsewhere`] })
    await hive.settled()
    for (const job of ['deleted', 'kept']) await push('b', 'PUT', job, 'x 1\n')
    await push('b', 'DELETE', 'deleted')

    const flags = [
      '--web.enable-admin-api',
      '--storage.workers=1',
      `--pushgateway.web.listen-address=${await addressOf('s')}`,
    ]
    const home = new ServerHome({ config: '', flags, launcher })
    await moveTo(home, hive.servers.a, 'of-hive')
    const single = await home.start()
    onTestFinished(() => single.stop('SIGKILL').then(() => home.remove()))
    await ready('s')
    await expectOn('bs', ['x@kept 1'])

    await push('s', 'PUT', 'new', 'x 2\n')
    const restored = await gateways()
    await moveTo(
      await restored.hive.prepare('a', {
        flags: [`--pushgateway.web.listen-address=${await restored.addressOf('a')}`],
      }),
      single,
      'of-single',
    )
    for (const name of 'ab') await restored.start(name)
    await restored.expectOn('ab', ['x@kept 1', 'x@new 2'])
  },
)

const preload = join(import.meta.dirname, '../support/hive/shifted-clock.cjs')
const withShiftedClock = {
  files: { shift: '0' },
  wrap: (data) => ['env', `NODE_OPTIONS=--require ${preload}`, `CLOCK_SHIFT_FILE=${join(data, '../shift')}`],
}

it.skipIf(!isLong || natsMissing !== '')(
  'a node that was drained while frozen brings no deleted group back',
  options,
  async () => {
    const { hive, ready, send, start, push, expectOn } = await gateways(withShiftedClock)
    const polls = () => sleep(12_000)
    for (const name of 'ab') await start(name)
    await hive.settled()
    for (const job of ['deleted', 'kept']) await push('b', 'PUT', job, 'x 1\n')
    await expectOn('ab', ['x@deleted 1', 'x@kept 1'])
    process.kill(hive.servers.b.process.pid, 'SIGSTOP')
    expect(await hive.tool('drain', 'b')).toMatchObject({ code: 0 })
    await until('b has left', async () => (await hive.status()).nodes[1].state === 'left', waitMs, 250)
    await push('a', 'DELETE', 'deleted')
    for (const name of 'ab') hive.homes[name].write('shift', String(2 * hourMs))
    await polls()

    process.kill(hive.servers.b.process.pid, 'SIGCONT')
    await polls()
    await expectOn('a', ['x@kept 1'])
    const requests = [
      ['PUT', '/metrics/job/refused', 'x 1\n'],
      ['GET', '/metrics'],
      ['GET', '/-/ready'],
      ['GET', '/-/healthy'],
    ]
    expect(await Promise.all(requests.map(async (request) => (await send('b', ...request)).status))).toEqual([
      503, 503, 503, 200,
    ])

    expect(await hive.tool('restore', 'b')).toMatchObject({ code: 0 })
    await ready('b')
    await push('b', 'PUT', 'new', 'x 1\n')
    await expectOn('ab', ['x@kept 1', 'x@new 1'])
  },
)

it.skipIf(natsMissing !== '')('the log and the status warn of loopback targets and OTLP deltas', options, async () => {
  const port = await freePort()
  const listen = `127.0.0.1:${port}`
  // With a plain loopback address, the node would know that the hive has only one machine
  const flags = [
    '--cluster.shards=1',
    `--cluster.address=http://[::ffff:127.0.0.1]:${port}`,
    '--no-cluster.forward-writes',
  ]
  const hive = await realHive([...flags, '--web.enable-otlp-receiver', '--enable-feature=otlp-deltatocumulative'])
  const server = await hive.start('a', {
    listen,
    config: `scrape_configs: [{job_name: own, static_configs: [{targets: ['${listen}']}]}]`,
  })
  await until('both are logged', () => /WARN.*OTLP deltas[^]*WARN.*loopback address/.test(server.log), 60_000)
  expect((await hive.tool('status')).log).toMatch(/OTLP deltas.*\n.*loopback address.* job "own"/)
})
