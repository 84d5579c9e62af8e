// Damaged files on real servers with two workers. With LAUNCHER set to release 0.2.0, these tests fail.
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { restoreInPlace } from '../support/storage/backups.ts'
import { eventually, expectAccessible, screenshot, startBrowser } from '../support/browser.ts'
import { blocksOf, countWithWarnings, flipBit } from '../support/hive/real-damage.ts'
import { launcher, realHive, waitMs } from '../support/hive/real-hive.ts'
import { natsMissing } from '../support/nats/server.ts'
import { until } from '../support/processes.ts'
import { ServerHome } from '../support/server.ts'

const polling = { timeout: 30_000, interval: 250 }
const damaged = [expect.stringContaining('files are damaged')]
/** Compaction would find the damage before the step that a test is about. */
const noCompaction = '--storage.tsdb.max-block-duration=2h'
const oldest = (home, shard) => blocksOf(home).find((block) => block.shard === shard).path

async function hiveWithHistory(flags = [], options = {}) {
  const hive = await realHive(['--cluster.shards=2', noCompaction, ...flags], options)
  for (const name of 'ab') await hive.start(name)
  await hive.settled()
  const samples = await hive.writeHistory(8, 40, 130)
  await until(
    'all replicas have blocks',
    () => Object.values(hive.homes).every((home) => [0, 1].every((shard) => oldest(home, shard))),
    waitMs,
  )
  const restart = async (name, damage) => {
    await hive.servers[name].stop()
    for (const shard of [0, 1]) damage(hive.homes[name], shard)
    await hive.start(name)
  }
  return { hive, samples, restart }
}

const damages = {
  'an index': (home, shard) => flipBit(join(oldest(home, shard), 'index'), -10),
  'a chunk of a block': (home, shard) => flipBit(join(oldest(home, shard), 'chunks/000001')),
  'a chunk of the head'({ dataDirectory }, shard) {
    const directory = join(dataDirectory, `promhive/shards/${shard}/chunks`)
    flipBit(join(directory, readdirSync(directory).sort().at(-1)))
  },
}

describe.skipIf(natsMissing)(`damage ${natsMissing}`, { timeout: waitMs }, () => {
  it.each(Object.keys(damages))('in %s costs no sample, even if the healthy node is drained', async (what) => {
    const { hive, samples, restart } = await hiveWithHistory()
    await restart('b', damages[what])
    for (const server of Object.values(hive.servers)) expect(await countWithWarnings(server)).toEqual([samples, []])
    expect((await hive.tool('drain', 'a')).code).toBe(0)
    await hive.servers.a.stop()
    expect(await countWithWarnings(hive.servers.b)).toEqual([samples, []])
    expect(await hive.servers.b.metric('promhive_storage_losses_found_total')).toBe(2)
  })

  it('does not reach a backup', async () => {
    const { hive, samples, restart } = await hiveWithHistory()
    await restart('a', damages['a chunk of a block'])
    const home = new ServerHome({ config: '', launcher })
    onTestFinished(() => home.remove())
    expect(await hive.tool('backup', home.dataDirectory)).toMatchObject({ code: 0 })
    await restoreInPlace(home.dataDirectory)
    hive.servers.restored = await home.start()
    expect(await countWithWarnings(hive.servers.restored)).toEqual([samples, []])
  })

  it('on all replicas is repaired from the bucket, without deleted samples', async () => {
    const store = new ServerHome({ config: '' })
    const flags = [`--objstore.config={type: FILESYSTEM, config: {directory: ${store.path}}}`]
    onTestFinished(() => store.remove())
    const { hive, samples } = await hiveWithHistory(flags, { config: 'global: {external_labels: {cluster: eu}}' })
    const isUploaded = (home) =>
      readFileSync(join(home.dataDirectory, 'promhive/history/uploaded.json'), 'utf8').includes(
        oldest(home, 1).slice(-26),
      )
    await until(
      'a node knows of the upload',
      () => Promise.any(Object.values(hive.homes).map(async (home) => isUploaded(home))),
      waitMs,
    )
    expect(
      (await fetch(`${hive.servers.a.url}/api/v1/admin/tsdb/delete_series?match[]=old{i=~"1."}`, { method: 'POST' }))
        .status,
    ).toBe(204)
    // Otherwise a compaction of the tombstones may replace the block just as it is damaged
    for (const { url } of Object.values(hive.servers))
      expect((await fetch(`${url}/api/v1/admin/tsdb/clean_tombstones`, { method: 'POST' })).status).toBe(204)
    await until(
      'a node knows of the new block',
      () => Promise.any(Object.values(hive.homes).map(async (home) => isUploaded(home))),
      waitMs,
    )
    for (const home of Object.values(hive.homes)) damages['an index'](home, 1)
    await expect.poll(async () => (await hive.tool('verify')).code, polling).toBe(0)
    expect(
      Object.values(hive.servers)
        .map(({ process }) => process.log)
        .join(),
    ).toContain('repaired from the bucket')
    for (const server of Object.values(hive.servers))
      expect(await countWithWarnings(server)).toEqual([0.75 * samples, []])
  })

  it('is repaired by `verify`, or shown until it is accepted', async () => {
    const { hive, samples } = await hiveWithHistory()
    const { a, b } = hive.servers
    damages['a chunk of a block'](hive.homes.b, 0)
    expect(await hive.tool('verify')).toEqual({ code: 0, log: 'this node: intact\nb: repaired 1 range\n' })
    for (const home of Object.values(hive.homes)) damages['a chunk of a block'](home, 1)
    expect(await hive.tool('verify')).toEqual({
      code: 1,
      log: expect.stringContaining('b: shard 1 may lack samples from'),
    })
    const [count, warnings] = await countWithWarnings(b)
    // At most one series of the block is lost. It has one or two hours, depending on the time of day
    const { stats } = JSON.parse(readFileSync(join(oldest(hive.homes.b, 1), 'meta.json'), 'utf8'))
    expect(samples - count).toBeLessThanOrEqual(stats.numSamples / stats.numSeries)
    expect([count < samples, warnings]).toEqual([true, damaged])
    await expect.poll(async () => (await hive.tool('status')).log, polling).toContain('b needs a repair (shard 1')
    const browser = await startBrowser()
    onTestFinished(() => browser.close())
    const page = await browser.newPage()
    await page.goto(`${a.url}/cluster`)
    await eventually(() => page.locator('main').innerText()).toContain('b needs a repair (shard 1')
    await eventually(() => page.getByRole('list', { name: 'Shards' }).innerText()).toMatch(
      /Shard 0\s+2 of 2 live(\s+[ab]\s+in sync){2}\s+Shard 1\s+2 of 2 live(\s+[ab]\s+needs a repair){2}/,
    )
    await screenshot(page, 'hive-damage')
    await expectAccessible(page)
    expect(await a.metric('promhive_storage_losses')).toBe(1)
    expect(await hive.tool('backup', join(hive.homes.a.path, 'backup'))).toEqual({
      code: 1,
      log: expect.stringContaining('may lack'),
    })
    expect(await hive.tool('verify', '--accept-losses')).toMatchObject({ code: 0 })
    expect(await countWithWarnings(b)).toEqual([count, []])
    await hive.settled()
  })

  it.each([1, 2])(
    'on a single server with %i workers gives warnings until the file is restored or given up',
    async (workers) => {
      const hive = await realHive([])
      const flags = [
        '--web.enable-admin-api',
        '--web.enable-remote-write-receiver',
        `--storage.workers=${workers}`,
        noCompaction,
      ]
      const home = (hive.homes.a = new ServerHome({ config: '', launcher, flags }))
      await hive.start('a')
      const samples = await hive.writeHistory(8, 40, 130)
      await until('there are blocks', () => oldest(home, 1), waitMs)
      const flip = () => damages['a chunk of a block'](home, 1)
      flip()
      const [count, warnings] = await countWithWarnings(hive.servers.a)
      // At most one series of the block is lost. It has one or two hours, depending on the time of day
      const { stats } = JSON.parse(readFileSync(join(oldest(home, 1), 'meta.json'), 'utf8'))
      expect(samples - count).toBeLessThanOrEqual(stats.numSamples / stats.numSeries)
      expect([count < samples, warnings]).toEqual([true, damaged])
      await hive.servers.a.stop('SIGKILL')
      let server = await hive.start('a')
      expect((await (await fetch(`${server.url}/api/v1/labels?partial_response=true`)).json()).warnings).toEqual(
        damaged,
      )
      await expect(server.api('query', { query: 'old[1d]' })).rejects.toThrow('unavailable: partial response')
      expect(await countWithWarnings(server, '90m')).toEqual([40 * 130, []])
      flip()
      expect(await hive.tool('verify')).toEqual({ code: 0, log: 'this node: repaired 1 range\n' })
      expect(await countWithWarnings(server)).toEqual([samples, []])
      // The running server has the intact chunk in memory
      await server.stop()
      flip()
      server = await hive.start('a')
      expect(await hive.tool('verify', '--accept-losses')).toEqual({
        code: 0,
        log: expect.stringContaining('accepted that shard 1'),
      })
      expect(await countWithWarnings(server)).toEqual([count, []])
      expect(readdirSync(home.dataDirectory).filter((name) => name.startsWith('damaged-'))).toHaveLength(1)
    },
  )
})
