// Failures of the NATS server that a node runs, and crashes while NATS moves.
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { startWebhooks } from '../support/access/webhooks.ts'
import { ManagedHive } from '../support/hive/managed-hive.ts'
import { waitMs } from '../support/hive/real-hive.ts'
import { natsMissing } from '../support/nats/server.ts'
import { freePort, until } from '../support/processes.ts'

const all = ['a', 'b', 'c']

describe.skipIf(natsMissing !== '')(`managed NATS ${natsMissing}`, { timeout: 900_000 }, () => {
  it('a member scrapes and pages while its server hangs, and while its ports are taken', async () => {
    const pager = await startWebhooks()
    onTestFinished(() => pager.stop())
    const files = { 'rules.yml': 'groups: [{ name: g, rules: [{ alert: Down, expr: up == 0 }] }]' }
    const hive = new ManagedHive({ files: { ...files, 'routes.yml': pager.config('/', { group_by: ['job'] }) } })
    const home = hive.home('a')
    const flags = [
      `--alertmanager.config.file=${join(home.path, 'routes.yml')}`,
      '--alertmanager.web.listen-address=127.0.0.1:0',
    ]

    async function expectPage(job: string): Promise<void> {
      const jobs = [{ job_name: job, static_configs: [{ targets: [`127.0.0.1:${await freePort()}`] }] }]
      const global = { scrape_interval: '2s', evaluation_interval: '2s' }
      home.write('prometheus.yml', JSON.stringify({ global, rule_files: ['rules.yml'], scrape_configs: jobs }))
      hive.servers.a.process.signal('SIGHUP')
      await until('the outage pages', () => JSON.stringify(pager.at('/')).includes(job), 60_000)
    }

    await hive.start('a', '--cluster.init', ...flags)
    const frozen = hive.natsPid('a')!
    process.kill(frozen, 'SIGSTOP')
    await expectPage('while-frozen')
    expect(hive.natsPid('a')).toBe(frozen)
    await until('the server is replaced', () => ![null, frozen].includes(hive.natsPid('a')), waitMs, 500)
    await hive.settled('a')

    expect(await hive.servers.a.stop('SIGTERM', 60_000)).toBe(0)
    expect(hive.natsPid('a')).toBe(null)
    const squatters = [0, 1].map((offset) =>
      createServer((socket) => socket.destroy()).listen(hive.peerPorts.a + offset, '127.0.0.1'),
    )
    writeFileSync(join(home.dataDirectory, 'cluster/roster.json'), 'damaged')
    await hive.start('a', ...flags)
    await expectPage('without-ports')
    expect(await hive.write('a')).toBe(true)
    expect((await hive.status('a')).warnings!.join()).toMatch(
      /cannot open the peer port.*NATS cannot run on a.*address already in use/,
    )

    for (const squatter of squatters) squatter.close()
    await hive.settled('a')
    await hive.expectAllWrites('a')
    expect((await hive.status('a')).managedNats).toEqual({ generation: 1, nodes: ['a'] })
  })

  it('loses nothing if all nodes are killed at each step of a change', async () => {
    const hive = new ManagedHive()
    await hive.start('a', '--cluster.init')
    await hive.start('b', hive.joinFlag('a'))
    const writer = setInterval(() => void hive.write('b'), 200)
    onTestFinished(() => clearInterval(writer))
    await hive.start('c', hive.joinFlag('b'))

    const data = hive.homes.a.dataDirectory
    const stored = (path: string) => JSON.parse(readFileSync(join(data, path), 'utf8'))
    const table = () => JSON.parse(stored('promhive/table.json').table)
    const steps = {
      'the table has the generation': () => table().nats.number === 2,
      'a node has adopted it': () => stored('cluster/roster.json').generation.number === 2,
      'its server has started': () => existsSync(join(data, 'cluster/nats', table().nats.id, 'jetstream')),
      'the table is restored': () => table().revision > 1e6,
      'a new log has begun': () => table().rows[0].logs !== undefined,
    }
    for (const [step, isReached] of Object.entries(steps)) {
      await until(step, isReached, waitMs, 20)
      await hive.kill(...all)
      await Promise.all(all.map((name) => hive.start(name)))
    }

    expect(await hive.settled(...all)).toEqual(all)
    await hive.expectAllWrites(...all)
    expect(await hive.status('a')).toMatchObject({ gone: null, managedNats: { generation: 2 } })

    for (const name of all) {
      expect(await hive.servers[name].stop('SIGTERM', 60_000)).toBe(0)
      await hive.start(name)
      await hive.settled(...all)
    }
    await hive.expectAllWrites(...all)
    await until('the old storage is removed', () => readdirSync(join(data, 'cluster/nats')).length === 1, waitMs, 1000)
  })

  it('continues after the quorum is lost, and takes back nodes that have slept through that', async () => {
    const hive = new ManagedHive()
    await hive.start('a', '--cluster.init')
    await Promise.all(['b', 'c'].map((name) => hive.start(name, hive.joinFlag('a'))))
    await hive.settled(...all)
    expect(await hive.write('a')).toBe(true)
    await expect(hive.servers.c.api('cluster/drain-dead', { node: 'a' }, { method: 'POST' })).rejects.toThrow(
      'a still responds',
    )

    await hive.kill('a')
    const sleepers = [hive.servers.b.process.pid, hive.natsPid('b')!]
    for (const pid of sleepers) process.kill(pid, 'SIGSTOP')
    await until('the survivor spools', () => hive.write('c'), waitMs)
    await expect(hive.servers.c.api('cluster/drain-dead', { node: 'a' }, { method: 'POST' })).rejects.toThrow(
      'NATS also runs on b',
    )

    const drained = await hive.tool('c', 'drain', '--dead', 'a', 'b')
    expect(drained.log).toContain("the hive's secret is still on a, b.")
    expect(drained).toEqual({
      code: 0,
      log: expect.stringMatching(/make sure that a, b are switched off.*NATS runs on c\n/s),
    })
    expect(await hive.write('c')).toBe(true)
    await hive.expectAllWrites('c')

    for (const pid of sleepers) process.kill(pid, 'SIGCONT')
    await hive.start('a', '--cluster.init')
    expect(await hive.settled('c', 'a', 'b')).toEqual(['c'])
    await hive.expectAllWrites(...all)
    expect(all.filter((name) => hive.natsPid(name) !== null)).toEqual(['c'])
  })

  it('keeps two takeovers apart, and reports them', async () => {
    const hive = new ManagedHive()
    await hive.start('a', '--cluster.init')
    await Promise.all(['b', 'c'].map((name) => hive.start(name, hive.joinFlag('a'))))
    await hive.settled(...all)

    await hive.kill('b', 'c')
    await hive.servers.a.api('cluster/drain-dead', { node: ['b', 'c'] }, { method: 'POST' })
    await hive.kill('a')
    await hive.start('b')
    await hive.servers.b.api('cluster/drain-dead', { node: ['a', 'c'] }, { method: 'POST' })
    await hive.start('a')

    for (const name of ['a', 'b']) {
      expect(await hive.settled(name)).toEqual([name])
      expect((await hive.status(name)).warnings!.join()).toContain('The hive is split')
    }
  })
})
