// Blocks from outside in a hive of real servers with two workers. With LAUNCHER set to release 0.2.0, these tests fail.
import { execFileSync } from 'node:child_process'
import { cpSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, it } from 'vitest'
import { restoreInPlace } from '../support/storage/backups.ts'
import { blocksOf, countWithWarnings } from '../support/hive/real-damage.ts'
import { hourMs, launcher, realHive, waitMs, write } from '../support/hive/real-hive.ts'
import { natsMissing } from '../support/nats/server.ts'
import { missingPrograms } from '../support/processes.ts'
import { launcherOf } from '../support/releases.ts'
import { ServerHome } from '../support/server.ts'

const missing = natsMissing || missingPrograms('promtool')
const polling = { timeout: 60_000, interval: 250 }
const foreignBlocks = ({ homes }) =>
  Object.values(homes)
    .flatMap(blocksOf)
    .filter(({ shard }) => shard === undefined).length

/** Lets promtool write 2,000 samples of yesterday into a data directory. */
function backfill(home) {
  const startS = Math.floor((Date.now() - 24 * hourMs) / 1000)
  const lines = Array.from(
    { length: 2_000 },
    (_, n) => `old{i="${Math.floor(n / 50)}"} ${n} ${startS + (n % 50) * 300}\n`,
  )
  home.write('old.txt', `${lines.join('')}# EOF\n`)
  execFileSync('promtool', [
    'tsdb',
    'create-blocks-from',
    'openmetrics',
    join(home.path, 'old.txt'),
    home.dataDirectory,
  ])
}

describe.skipIf(missing)(`foreign blocks ${missing}`, { timeout: 2 * waitMs }, () => {
  it('that are backfilled into one node reach all replicas', async () => {
    const hive = await realHive(['--cluster.shards=4'])
    for (const name of 'abc') await hive.start(name)
    await hive.settled()
    backfill(hive.homes.c)
    await expect.poll(() => countWithWarnings(hive.servers.a), polling).toEqual([2_000, []])
    await expect.poll(() => foreignBlocks(hive), polling).toBe(0)
    await hive.servers.c.stop()
    expect(await countWithWarnings(hive.servers.b)).toEqual([2_000, []])
  })

  it('of a single server’s snapshot are divided by a running hive', async () => {
    const old = await realHive([])
    old.homes.a = new ServerHome({
      config: '',
      launcher,
      flags: ['--web.enable-admin-api', '--web.enable-remote-write-receiver'],
    })
    const { url } = await old.start('a')
    const samples = await old.writeHistory(6, 40, 60)
    const { data } = await (await fetch(`${url}/api/v1/admin/tsdb/snapshot`, { method: 'POST' })).json()
    await old.servers.a.stop()
    const hive = await realHive(['--cluster.shards=2'])
    for (const name of 'abc') await hive.start(name)
    await hive.settled()
    cpSync(join(old.homes.a.dataDirectory, 'snapshots', data.name), hive.homes.c.dataDirectory, { recursive: true })
    await expect.poll(() => countWithWarnings(hive.servers.a), polling).toEqual([samples, []])
    await expect.poll(() => foreignBlocks(hive), polling).toBe(0)
    await hive.servers.c.stop()
    expect(await countWithWarnings(hive.servers.b)).toEqual([samples, []])
  })

  it('of a backup fit into as many nodes with the same retention by size', async () => {
    const flags = ['--cluster.shards=4', '--storage.tsdb.max-block-duration=2h']
    const old = await realHive(flags)
    for (const name of 'abcd') await old.start(name)
    await old.settled()
    const samples = await old.writeHistory(24, 100, 60)
    const hive = await realHive(flags)
    const { dataDirectory } = await hive.prepare('a')
    expect((await old.tool('backup', dataDirectory)).code).toBe(0)
    await restoreInPlace(dataDirectory)
    await Promise.all(Object.values(old.servers).map((server) => server.stop('SIGKILL')))
    // A node has half of the samples
    const bytes = Number.parseInt(
      execFileSync('sh', ['-c', 'find "$0" -type f -exec cat {} + | wc -c', hive.homes.a.dataDirectory]),
    )
    for (const name of 'abcd') {
      hive.servers[name] = await (
        await hive.prepare(name)
      ).start(`--storage.tsdb.retention.size=${Math.round(0.7 * bytes)}B`)
      await sleep(3_000)
    }
    await hive.settled()
    await expect.poll(() => countWithWarnings(hive.servers.d), polling).toEqual([samples, []])
    await expect.poll(() => foreignBlocks(hive), polling).toBe(0)
    await sleep(3_000)
    expect(await countWithWarnings(hive.servers.a)).toEqual([samples, []])
  })

  it('of release 0.2.0 are divided after an upgrade of all nodes, under writes', async ({ skip }) => {
    const hive = await realHive(['--cluster.shards=4'])
    const first = await hive.prepare('a')
    const released = (first.launcher = launcherOf('ea783b1', first.path))
    if (released === '') skip('this checkout lacks the release')
    backfill(first)
    for (const name of 'abc') await hive.start(name, { launcher: released })
    await hive.settled()
    const remove = (i) =>
      fetch(`${hive.servers.a.url}/api/v1/admin/tsdb/delete_series?match[]=old{i="${i}"}`, { method: 'POST' })
    expect((await remove(0)).status).toBe(204)
    await Promise.all(Object.values(hive.servers).map((server) => server.stop()))
    for (const home of Object.values(hive.homes)) home.launcher = launcher
    await Promise.all(Object.keys(hive.homes).map((name) => hive.start(name)))

    let isOver = false
    let acked = 0
    const wanted = 1_900
    const writing = (async () => {
      for (let turn = 0, timeMs = Date.now(); !isOver; turn++) {
        const series = Array.from({ length: 16 }, (_, i) => ({
          labels: Object.entries({ __name__: 'new', i: `${i}` }),
          samples: [[1, timeMs]],
        }))
        if ((await write(hive.servers['abc'[turn % 3]], series).catch(() => 0)) === 204)
          [acked, timeMs] = [acked + 16, Date.now()]
        await sleep(100)
      }
    })()
    try {
      await hive.settled()
      expect((await remove(1)).status).toBe(204)
      for (const server of Object.values(hive.servers)) expect(await countWithWarnings(server)).toEqual([wanted, []])
      await expect.poll(() => foreignBlocks(hive), polling).toBe(0)
    } finally {
      isOver = true
      await writing
    }
    expect(await countWithWarnings(hive.servers.c)).toEqual([wanted, []])
    expect(await hive.servers.b.value('sum(count_over_time(new[1h]))')).toBe(acked)
    expect(await hive.tool('verify')).toEqual({ code: 0, log: 'this node: intact\nb: intact\nc: intact\n' })
  })
})
