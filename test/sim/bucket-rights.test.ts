// Buckets that refuse some requests or are down, and servers that follow another one under its labels.
import { describe, expect, it } from 'vitest'
import { silentLogger } from '../../src/core/base/logger.ts'
import { releaseLabels } from '../../src/cli/tool/bucket-release.ts'
import { originOf } from '../../src/storage/data-directory/origin.ts'
import { missedDeletions } from '../../src/server/hive/missed-deletions.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { filesBelow } from '../../src/core/ports/files-below.ts'
import { simulatedDisk } from '../../src/core/ports/simulated/disk.ts'
import { writeBlock } from '../support/tsdb/blocks.ts'
import { HiveBucket } from '../support/hive/bucket.ts'
import { hour } from '../support/buckets/history.ts'
import { newStore, Scraped, together } from '../support/buckets/scraped.ts'
import { BucketServer, reloadLabels } from '../support/buckets/servers.ts'

const eu = { cluster: 'eu' }
const us = { cluster: 'us' }
const start = (store = newStore()) => Scraped.server(store, { retentionMs: 4 * hour, maxBlockMs: 2 * hour })
const refusing = (refuses, flags = []) => Object.assign(newStore(flags), { refuses })
const createOnly = (right) => right === 'overwrite' || right === 'delete'

async function failingTasks(server) {
  const { samples } = (await server.run(server.store.metrics.gather())).find(
    ({ name }) => name === 'promhive_history_task_failing',
  )
  return samples.flatMap(({ labels, value }) => (value === 1 ? [labels[1]] : []))
}

async function expectUploads(server) {
  const { blocks } = await server.catalog()
  const own = blocks.filter(({ labels }) => labels[1] === server.store.labels.cluster)
  expect(own.at(-1)?.maxTime).toBeGreaterThan(server.nowMs - 5 * hour)
}

describe('uploads, expiry and compaction continue', () => {
  it.each([
    ['without overwrites', createOnly, ['claim', 'cleanup']],
    ['without deletes', (right) => right === 'delete', ['cleanup']],
    ['if claims cannot be read', (right, path) => right === 'read' && path.includes('/claims/'), ['claim', 'cleanup']],
    [
      'if claims cannot be written',
      (right, path) => right !== 'read' && path.includes('/claims/'),
      ['claim', 'cleanup'],
    ],
  ])('%s', async (_, refuses, failing) => {
    const server = await start(refusing(refuses, ['--delete-delay=1h']))
    await server.scrape(2)
    await server.system.crash()
    await server.scrape(10)
    await expectUploads(server)
    expect([await server.count(), await failingTasks(server)]).toEqual([[server.written], failing])
    expect(await server.localCount('a')).toBeLessThan(server.written / 2)
    const { blocks, entries } = await server.catalog()
    expect(blocks.filter(({ sources }) => sources.length > 1)).toHaveLength(2)
    expect(entries.some(({ markedForDeletionMs }) => markedForDeletionMs !== null)).toBe(!failing.includes('claim'))
    server.store.refuses = () => false
    await server.scrape(1)
    expect([await failingTasks(server), await server.problems()]).toEqual([[], []])
  })
})

describe('a bucket that replaces no object gets blocks', () => {
  const events = {
    'a lost disk': (server) => server.system.restore([]),
    'a change of labels': (server) => reloadLabels(server.system, us),
    async 'a deletion that it cannot get'(server) {
      await expect(server.delete('b')).rejects.toThrow('until it can renew its claim')
      await server.scrape(0.25)
      expect(await failingTasks(server)).toEqual(['deletion', 'claim'])
    },
    async 'an interrupted upload'(server) {
      server.store.refuses = (right, path) => createOnly(right) || (right === 'create' && path.endsWith('/index'))
      await server.scrape(2)
      expect([(await server.catalog()).partial.length, await failingTasks(server)]).toEqual([1, ['upload', 'claim']])
      server.store.refuses = createOnly
    },
  }
  it.each(Object.keys(events))('after %s', async (event) => {
    const server = await start(refusing(createOnly))
    await server.scrape(1)
    await events[event](server)
    await server.scrape(3)
    await expectUploads(server)
  })
})

it('an idle server writes nothing, but shows a tool that it is running', async () => {
  const server = await start(new HiveBucket([], 5 * 60_000))
  const written = []
  server.store.onWrite = (_, path) => written.push(path)
  await server.system.world.clock.advance(24 * hour)
  await expect(server.runTool(releaseLabels, { label: eu, dryRun: true })).rejects.toThrow('may be running')
  expect(await server.runTool(releaseLabels, { label: eu, dryRun: true, force: true })).toContain('nothing is changed')
  expect(written).toEqual([])
  await expect(server.runTool(releaseLabels, { label: eu })).rejects.toThrow('was running at')
})

it('a server with an empty disk starts while its bucket is down', async () => {
  const server = await start(Object.assign(newStore(), { isAway: true }))
  await server.scrape(1)
  expect(await server.countOf('a[45m]')).toEqual([1])
  server.store.isAway = false
  await server.scrape(2)
  await expectUploads(server)
})

it.each(['is up', 'is down'])(
  'a deletion on a trial spares the blocks of a Prometheus that starts while the bucket %s',
  async (state) => {
    const real = await start()
    const trial = await start()
    await together([real, trial], 1)
    const blocks = (await real.system.snapshot()).filter(([path]) => !path.includes('/origin/'))
    await trial.delete('b')
    await trial.system.stop()
    trial.store.isAway = state === 'is down'
    await trial.system.restore(blocks)
    await trial.system.crash()
    trial.store.isAway = false
    await trial.scrape(1)
    await trial.system.crash()
    await trial.scrape(5)
    expect(await trial.localCount('b')).toBeLessThanOrEqual(trial.written - 4)
    expect([await trial.count('b'), await trial.problems()]).toEqual([[trial.written], []])
    expect(trial.system.log.join()).toContain('send delete_series again')
  },
)

it('a restore does not repeat a deletion that a later one under other labels covers', async () => {
  const server = await start()
  await server.scrape(1)
  await server.delete('b')
  await reloadLabels(server.system, us)
  await server.scrape(0.25)
  await server.delete('b')
  await server.append(server.startMs + 1)
  await reloadLabels(server.system, { cluster: 'asia' })
  await server.system.restore(await server.system.snapshot())
  await server.scrape(0.5)
  expect(await server.localCount('b')).toBe(3)
})

it("with the pod's name as replica label, later pods hide deleted samples, but not those that were written again", async () => {
  const server = await start(newStore().sharedWith({ ...eu, pod: 'a' }, ['--query.replica-label=pod']))
  const nextPod = async (pod) => {
    await server.system.stop()
    server.store.labels = { ...eu, pod }
    await server.system.restore([])
  }
  const early = (name) => server.countOf(`${name}[30d] @ ${server.startMs / 1000 + 3000}`)
  await server.scrape(3)
  await nextPod('b')
  await server.delete('b')
  await nextPod('c')
  expect([await early('a'), await early('b')]).toEqual([[2], [0]])
  await server.append(server.startMs)
  await server.scrape(2)
  await nextPod('d')
  expect(await early('b')).toEqual([1])
})

it('labels that a running server has given up can be released for a new one', async () => {
  const first = await start(new HiveBucket([], 5 * 60_000))
  await first.scrape(2)
  await reloadLabels(first.system, us)
  const second = await new Scraped(first.system.on(first.store.sharedWith(eu))).startOn([])
  await together([first, second], 0.25)
  expect(await second.problems()).toEqual([expect.stringContaining('bucket release')])
  expect(await first.runTool(releaseLabels, { label: eu })).toContain('keeps running')
  await together([first, second], 0.25)
  await second.delete('b')
  await together([first, second], 3)
  for (const server of [first, second]) await expectUploads(server)
  expect([await first.ruleCount('b'), await first.problems(), await second.problems()]).toEqual([
    [first.written],
    [],
    [],
  ])
})

it('a server that moves to released labels keeps the samples that their last owner has deleted', async () => {
  const trial = await start()
  const real = await new Scraped(trial.system.on(trial.store.sharedWith(us))).startOn([])
  await together([trial, real], 1)
  await trial.delete('b')
  await trial.system.stop()
  await real.runTool(releaseLabels, { label: eu })
  await reloadLabels(real.system, eu)
  await real.scrape(0.5)
  expect([await real.localCount('b'), await real.count('b')]).toEqual([real.written, [real.written]])
  expect(real.system.log.join()).toContain('send delete_series again')
})

it('a later pod shows the samples that both replicas have deleted and written again', async () => {
  const flags = ['--query.replica-label=pod']
  const first = await start(newStore().sharedWith({ ...eu, pod: 'a' }, flags))
  const podOf = (pod) => new Scraped(first.system.on(first.store.sharedWith({ ...eu, pod }, flags))).startOn([])
  const pair = [first, await podOf('b')]
  await together(pair, 0.5)
  for (const server of pair) await server.delete('b')
  for (const server of pair) await server.append(first.startMs + 60_000)
  await together(pair, 2)
  expect(await (await podOf('c')).countOf(`b[30d] @ ${first.startMs / 1000 + 3000}`)).toEqual([1])
})

it('a repeated deletion spares what a restored backup has got while the bucket was down', async () => {
  const server = await start()
  await server.scrape(1)
  const backup = await server.system.snapshot()
  await server.delete('b')
  await server.system.stop()
  server.store.isAway = true
  await server.system.restore(backup)
  await server.append(server.times.at(-1) + 60_000)
  await server.system.crash()
  server.store.isAway = false
  await server.scrape(0.5)
  expect([await server.localCount('b'), await server.count('b')]).toEqual([3, [3]])
  expect(server.system.log.join()).toContain('send delete_series again')
})

it('repeats a deletion in restored blocks that were merged while the bucket was down', async () => {
  const server = await start()
  await server.scrape(1)
  // They overlap, so they are merged at once
  const disk = simulatedDisk(seededRng(1))
  const blocks = [1, 2].map((offsetMs) => {
    const samples = server.times.slice(0, 2).map((timeMs) => [timeMs + offsetMs, 1])
    return writeBlock(disk, '/data', [{ labels: { __name__: 'b' }, samples }], { offsetMs })
  })
  const files = filesBelow(disk, '/data').map((path) => [path, disk.read(path)])
  const backup = [...(await server.system.snapshot()), ...files]
  await server.delete('b')
  await server.system.stop()
  server.store.isAway = true
  await server.system.restore(backup)
  await server.system.world.clock.advance(hour)
  expect(blocks.filter(({ ulid }) => server.node.disk.exists(`/data/${ulid}`))).toEqual([])
  expect(await server.localCount('b')).toBeGreaterThan(4)

  await server.system.stop()
  server.store.isAway = false
  await server.system.start()
  await server.system.world.clock.advance(hour / 4)
  expect(await server.localCount('b')).toBe(0)
})

it('a backup that joins a hive repeats only the deletions since it was made, also after a change of labels', async () => {
  const server = await start()
  const { clock } = server.system.world
  await server.scrape(0.25)
  await server.delete('b')
  await reloadLabels(server.system, us)
  await server.scrape(0.25)
  await server.delete('b')
  const origin = await server.run(
    originOf({ disk: server.node.disk, dataDirectory: '/data', clock }, server.node.storage.holders),
  )
  await server.delete('a')
  const { settings, disk } = server.store
  const missed = await missedDeletions(origin, origin.labels, settings, { disk, clock, logger: silentLogger })
  expect(missed.map(({ matchers }) => matchers[0].value)).toEqual(['a'])
})

it('a deletion on a trial spares the samples of a server without a bucket that becomes a hive', async () => {
  const trial = await Scraped.hive()
  const real = new Scraped(
    Object.assign(new BucketServer(newStore(), trial.nowMs - hour, { shards: 2 }), { hasBucket: false }),
  )
  await real.startOn([])
  await real.append()
  await trial.delete('b')
  await trial.system.restore(await real.system.snapshot(true))
  await trial.scrape(1)
  expect(await trial.count('b')).toEqual([trial.written + 1])
})
