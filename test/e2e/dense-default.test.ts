// Which installations --storage.dense-if-new converts: new ones, also after a restore, and never existing ones.
import { execFile } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { promisify } from 'node:util'
import { expect, it, onTestFinished } from 'vitest'
import { nodeDisk } from '../../src/core/ports/node/disk.ts'
import { untilDense } from '../support/bench/dense.ts'
import { ManagedHive } from '../support/hive/managed-hive.ts'
import { natsMissing } from '../support/nats/server.ts'
import { Process, until } from '../support/processes.ts'
import { node, program, root, ServerHome, type Server } from '../support/server.ts'
import { writeBlock } from '../support/tsdb/blocks.ts'
import { variedRows } from '../support/tsdb/dense-directory.ts'

const dayMs = 86_400_000
const ifNew = '--storage.dense-if-new'
const timeout = 120_000

const run = (...args: string[]) => promisify(execFile)(node, [program, ...args])

/** 0 if the server converts no blocks. */
async function denseAfterMs({ url }: Pick<Server, 'url'>): Promise<number> {
  const { data } = await (await fetch(`${url}/api/promhive/storage`)).json()
  return data.conversion?.afterMs ?? 0
}

function newHome(): ServerHome {
  const flags = ['--storage.workers=1', '--storage.tsdb.block-reload-interval=1s', '--web.enable-admin-api']
  const home = new ServerHome({ config: '{}', flags })
  onTestFinished(() => home.remove())
  return home
}

async function start(home: ServerHome, ...flags: string[]): Promise<Server> {
  const server = await home.start(...flags)
  onTestFinished(() => server.stop('SIGKILL'))
  return server
}

/** Starts and kills a server, and returns its `denseAfterMs`. */
async function decisionOf(home: ServerHome, ...flags: string[]): Promise<number> {
  const server = await start(home, ...flags)
  const afterMs = await denseAfterMs(server)
  await server.stop('SIGKILL')
  return afterMs
}

function writeOldBlock({ dataDirectory }: ServerHome): void {
  const minTime = Date.now() - 3 * dayMs
  writeBlock(nodeDisk(), dataDirectory, variedRows(minTime, 400), { minTime })
}

it('converts the blocks of a new server, and of its restored backup', { timeout }, async () => {
  const home = newHome()
  expect(await decisionOf(home, ifNew)).toBe(dayMs)
  writeOldBlock(home)
  expect(await decisionOf(home), 'without the flag').toBe(0)
  expect(await decisionOf(home, ifNew, '--storage.dense-after=0'), 'turned off').toBe(0)

  const server = await start(home, ifNew)
  await untilDense(home.dataDirectory)
  const deletion = `${server.url}/api/v1/admin/tsdb/delete_series?match[]=m{kind="noise"}`
  expect((await fetch(deletion, { method: 'POST' })).status).toBe(204)
  const samples = await server.samples('m[4d]')
  expect(samples.map(({ values }) => values.length)).toEqual([400, 400, 400, 400])

  const copy = newHome()
  await run('cluster', 'backup', `${home.path}/backup`, `--url=${server.url}`)
  await run('cluster', 'restore-backup', `${home.path}/backup`, copy.dataDirectory)
  const restored = await start(copy, ifNew)
  expect([await denseAfterMs(restored), await restored.samples('m[4d]')]).toEqual([dayMs, samples])
})

it.each<[string, (home: ServerHome) => Promise<unknown>]>([
  ['a server has run on', (home) => decisionOf(home)],
  ['has a block', async (home) => writeOldBlock(home)],
  ["has Prometheus' log", async (home) => mkdirSync(`${home.dataDirectory}/wal`, { recursive: true })],
])('converts nothing in a directory that %s', { timeout }, async (_, prepare) => {
  const home = newHome()
  await prepare(home)
  expect(await decisionOf(home, ifNew)).toBe(0)
})

it('converts nothing beside a Thanos sidecar', { timeout }, async () => {
  const durations = ['min', 'max'].map((limit) => `--storage.tsdb.${limit}-block-duration=2h`)
  expect(await decisionOf(newHome(), ifNew, ...durations)).toBe(0)
})

it.skipIf(natsMissing).each([
  { founder: 'new', other: 'existing', afterMs: dayMs },
  { founder: 'existing', other: 'new', afterMs: 0 },
])('in a hive, a node that is $other follows a founder that is $founder', { timeout }, async (row) => {
  const hive = new ManagedHive()
  await decisionOf(hive.home(row.founder === 'existing' ? 'a' : 'b'))

  const founder = await hive.start('a', ifNew, '--cluster.init')
  const other = await hive.start('b', ifNew, hive.joinFlag('a'))
  expect([await denseAfterMs(founder), await denseAfterMs(other)]).toEqual([row.afterMs, row.afterMs])
})

it.runIf(process.platform === 'linux').each([
  { name: 'promhive', flags: [], afterMs: dayMs },
  { name: 'promhive', flags: [ifNew], afterMs: dayMs },
  { name: 'promhive', flags: ['--no-storage.dense-if-new'], afterMs: 0 },
  { name: 'prometheus', flags: [], afterMs: 0 },
])("the image's command $name with $flags converts after $afterMs ms", { timeout }, async (row) => {
  const home = newHome()
  const script = readFileSync(`${root}/image/launcher.sh`, 'utf8')
    .replace('home=/promhive', `home='${root.replace(/\/$/, '')}'; cd "$home"`)
    .replace('own_volume=/data', `own_volume='${home.dataDirectory}'`)
  writeFileSync(`${home.path}/${row.name}`, script, { mode: 0o755 })
  const flags = [
    `--config.file=${home.path}/prometheus.yml`,
    `--storage.tsdb.path=${home.dataDirectory}`,
    '--web.listen-address=127.0.0.1:0',
    ...row.flags,
  ]

  const launcher = new Process(`${home.path}/${row.name}`, flags, { PATH: `${dirname(node)}:${process.env['PATH']}` })
  onTestFinished(() => launcher.stop('SIGTERM'))
  const address = await until('it is ready', () => /Server is ready.*? address=(\S+)/.exec(launcher.log)?.[1], 60_000)
  expect(await denseAfterMs({ url: `http://${address}` })).toBe(row.afterMs)
})
