// A server that founds a hive with fewer shards keeps all its samples, whenever it crashes.
import { expect, it } from 'vitest'
import { silentLogger } from '../../src/core/base/logger.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { finishResharding, prepareResharding } from '../../src/storage/data-directory/founder-shards.ts'
import { reshardingDirectory } from '../../src/storage/data-directory/layout.ts'
import { needsOneWorker, writeWorkerCount } from '../../src/storage/data-directory/worker-count.ts'
import { equals } from '../../src/core/model/matcher.ts'
import { replaceFile } from '../../src/core/ports/disk.ts'
import { simulatedDisk } from '../../src/core/ports/simulated/disk.ts'
import { simulatedRandom } from '../../src/core/ports/simulated/random.ts'
import { placeSealed } from '../../src/storage/data-directory/sealed-blocks.ts'
import { readLedgers, recordOnly, requestsOf } from '../../src/storage/shards/shared/ledger.ts'
import { blockNames } from '../../src/storage/tsdb/block/directory.ts'
import { isLong } from '../support/long-tests.ts'
import { afterPowerCut, crashesDuring } from '../support/storage/disk-checks.ts'
import { openSeries, readAll, StorageModel } from '../support/storage/model.ts'
import { smallWorld, StorageWorld } from '../support/storage/world.ts'
import { writeBlock } from '../support/tsdb/blocks.ts'

const startMs = 1_699_999_920_000
const deletion = { id: 'D', matchers: [equals('job', 'gone')], startMs, endMs: startMs + 1, ofAllServers: false }
const keptFiles = ['pauses.json', 'takeover.json'].map((name) => `/data/promhive/${name}`)
const oldSeries = { labels: { __name__: 'old' }, samples: [[startMs, 1]] }
const some = (disks) => disks.filter((_, i) => isLong || i % 9 === 0)

/** A server with two shards, which have blocks, heads and deletions. */
async function singleServer() {
  const disk = simulatedDisk(seededRng(1))
  const world = new StorageWorld(disk, startMs, { ...smallWorld, workers: 2 })
  const model = new StorageModel()
  const storage = await world.open()
  const handles = openSeries(storage, ['s0', 's1', 's2', 's3', 's4', 's5'])
  for (let i = 0; i < 14; i++) {
    await model.append(world, storage, handles, world.clock.nowMs())
    await world.clock.advance(30_000)
  }
  await model.delete(world, storage, 's3', startMs + 100_000, startMs + 300_000)
  await world.run(storage.appender.appendDeletion(recordOnly(deletion)))
  for (const path of keptFiles) replaceFile(disk, path, new Uint8Array(0))
  expect(blockNames(disk, '/data')).toHaveLength(2)

  const warnings = []
  const logger = { ...silentLogger, warn: ({ why }) => warnings.push(why) }
  const deps = { disk, random: simulatedRandom(1), logger, dataDirectory: '/data' }
  return {
    disk,
    warnings,
    prepare: () => world.run(prepareResharding(storage.workers, deps)),
    async expectComplete(crashed, shards) {
      const next = new StorageWorld(crashed, world.clock.nowMs(), { ...smallWorld, shards: 1 })
      const opened = await next.open()
      expect(opened.shards).toBe(shards)
      expect(model.differences(await next.run(readAll(opened)))).toEqual([])
      expect(requestsOf(await next.run(readLedgers(opened.workers)))).toEqual([deletion])
      expect([...keptFiles, reshardingDirectory('/data')].filter((path) => crashed.exists(path))).toEqual(keptFiles)
      expect(next.errors).toEqual([])
    },
  }
}

function startAsMember(disk, shards = 1) {
  finishResharding(disk, '/data', shards)
  placeSealed(disk, '/data', 1)
}

it('remains a single server until the hive is founded', async () => {
  const { disk, prepare, expectComplete } = await singleServer()
  const crashes = await crashesDuring(disk, prepare)
  for (const crashed of [...some(crashes), afterPowerCut(disk)]) await expectComplete(crashed, 2)
})

it('finishes at the next start once the hive is founded', async () => {
  const { disk, prepare, expectComplete } = await singleServer()
  expect(await prepare()).toBe(true)
  const founded = afterPowerCut(disk)
  const crashes = await crashesDuring(founded, () => startAsMember(founded))
  for (const crashed of [...some(crashes), afterPowerCut(founded)]) {
    startAsMember(crashed)
    await expectComplete(crashed, 1)
  }
})

it('discards its preparation if the hive has the old shards', async () => {
  const { disk, prepare, expectComplete } = await singleServer()
  await prepare()
  const founded = afterPowerCut(disk)
  startAsMember(founded, 2)
  await expectComplete(founded, 2)
})

it.each([
  ['its storage is damaged', (disk) => disk.remove(`/data/${writeBlock(disk, '/data', [oldSeries]).ulid}/index`)],
  ['the disk lacks 1 MB to rewrite them', (disk) => disk.setFree(5_000)],
])('keeps its shards if %s', async (why, cause) => {
  const { disk, prepare, warnings } = await singleServer()
  cause(disk)
  expect([await prepare(), warnings]).toEqual([false, [why]])
})

it('needs one worker until its load has needed more', async () => {
  const { disk } = await singleServer()
  expect(needsOneWorker(disk, '/data')).toBe(true)
  writeWorkerCount(disk, '/data', 2, silentLogger)
  expect(needsOneWorker(disk, '/data')).toBe(false)
})
