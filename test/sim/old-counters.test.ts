// Counters that pass 2^31 and 2^32, as they do after months.
import { expect, it } from 'vitest'
import { viewOf } from '../../src/core/base/byte-ranges.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { CauseTable } from '../../src/core/model/series-limits.ts'
import { simulatedDisk } from '../../src/core/ports/simulated/disk.ts'
import { calm } from '../../src/simulation/faults.ts'
import { HiveWorld } from '../../src/simulation/hive-world.ts'
import { isLogLost } from '../../src/storage/shards/main/other-replicas.ts'
import { decodeRecordHead, encodeRecordHead } from '../../cluster/embedded/log-format.ts'
import { isLaterLog, logStartOf, nextLog, offsetsPerLog } from '../../protocols/bus/cluster-table.ts'
import { SeriesCache } from '../../protocols/remote/series-cache.ts'
import { openSeries, readAll, StorageModel } from '../support/storage/model.ts'
import { smallWorld, StorageWorld } from '../support/storage/world.ts'

const boundaries = [2 ** 31, 2 ** 32]
const worldOf = (options) =>
  new StorageWorld(simulatedDisk(seededRng(1)), 1_700_000_000_000, { ...smallWorld, shards: 1, ...options })

it.each(boundaries)(
  'a writer admits and refuses new series as before when it has written %d records',
  async (records) => {
    const world = worldOf({ sequenceFrom: records - 3, seriesLimits: { seriesMax: 6, labels: [] } })
    const storage = { appender: (await world.open()).appender.receiving() }
    const model = new StorageModel()
    for (let i = 0; i < 8; i++) {
      const handles = openSeries(storage, [`m${i}`])
      expect(await model.append(world, storage, handles, world.clock.nowMs())).toBe(i < 6)
      expect(storage.appender.isRefused(handles.get(`m${i}`))).toBe(i >= 6)
    }
    world.crash()
    expect(model.differences(await world.run(readAll(await world.open())))).toEqual([])
  },
)

it('a series with 2^16 refs stays in the head', async () => {
  const world = worldOf({ walSegmentBytes: 8 << 20, seriesLimits: { seriesMax: 1, labels: [] } })
  const storage = { appender: (await world.open()).appender.receiving() }
  for (let i = 0; i < 2 ** 16; i++) storage.appender.open(['__name__', 'm'])
  expect(await new StorageModel().append(world, storage, openSeries(storage, ['other']), world.clock.nowMs())).toBe(
    false,
  )
})

it.each(boundaries)(
  'a node that is down while a log passes %d and is trimmed catches up, and the log stays',
  async (countersNear) => {
    const world = new HiveWorld(seededRng(1), { shards: 1, chunkRangeMs: 7_200_000, work: 'writes', countersNear })
    calm(world)
    for (const name of ['a', 'b']) {
      world.startNode(name)
      await world.clock.advance(5000)
    }
    const { storage, membership } = world.node('a')
    const model = new StorageModel()
    const handles = openSeries(storage, ['m'])
    const write = async (count) => {
      for (let i = 0; i < count; i++) {
        await model.append(world, storage, handles, Math.round(world.clock.nowMs()))
        await world.clock.advance(500)
      }
    }
    await write(1)
    world.nats.loseAll()
    await world.clock.advance(30_000)
    const log = logStartOf(membership.table.rows[0])
    expect(log % offsetsPerLog).toBe(countersNear - 10)
    world.crash('b')
    await write(30)
    world.nats.stream(0).dropBefore(log + 20)
    world.startNode('b')
    await world.clock.advance(120_000)
    expect(logStartOf(membership.table.rows[0])).toBe(log)
    expect(model.acknowledged).toBeGreaterThan(20)
    for (const node of world.nodes) expect(model.differences(await world.run(readAll(node.storage)))).toEqual([])
    world.end()
  },
)

it.each([1, 2 ** 31 - 1, 2 ** 31, 2 ** 32 - 1, 2 ** 32, 5.8 * 2 ** 32])(
  'a log that ends at %d is told from the next one',
  (end) => {
    const first = nextLog(end, 0)
    expect([isLaterLog(first, end), isLaterLog(end + 1e6, end)]).toEqual([true, false])
    // The offsets of rebuilt records lie in between
    expect(first - 2 ** 30).toBeGreaterThan(end)
  },
)

it.each([true, false])('a partial replica can begin in a log of any length that is in use: %s', (isCurrentLog) => {
  const others = { isPartial: () => true, isCurrentLog: () => isCurrentLog }
  expect(isLogLost(others, 0, { log: 1, offset: 0 }, { kind: 'truncated', first: 2 ** 33 })).toBe(!isCurrentLog)
})

it.each(boundaries)('the log and the caches of receivers keep numbers around %d', (number) => {
  const bytes = new Uint8Array(64)
  const view = viewOf(bytes)
  const counters = { batch: number - 1, publisher: number, sequence: number + 1, offset: number + 2 }
  encodeRecordHead(bytes, view, 0, { ...counters, position: 0 })
  expect(decodeRecordHead(bytes, view, 0, 64, 0)).toMatchObject(counters)
  const cache = new SeriesCache({ bytesMax: 0, entriesMax: 10, idleMs: 1, seed: 1, hasWideHandles: true })
  cache.partition = number
  cache.add(bytes, view, 0, 64, number + 1)
  expect(cache.handle(cache.find(view, 0, 64))).toBe(number + 1)
  cache.partition = 0
  expect(cache.find(view, 0, 64)).toBe(-1)
})

it('the numbers of causes start over', () => {
  const causes = new CauseTable(2 ** 31 - 2)
  expect(['a', 'b', 'a'].map((job) => causes.idOf('job', job, () => job))).toEqual([2 ** 31 - 1, 1, 2 ** 31 - 1])
})
