import { expect, it } from 'vitest'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { CatalogReader } from '../../../../src/storage/bucket/catalog.ts'
import { DirectoryBucket } from '../../../../src/storage/bucket/clients/directory.ts'
import { History } from '../../../../src/storage/bucket/history.ts'
import { makeDurableDirectory } from '../../../../src/core/ports/disk.ts'
import { simulatedClock, type SimulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk, type SimulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { ulidFrom } from '../../../../src/storage/tsdb/block/ulid.ts'
import { ended, HistoryWorld, hour, readText } from '../../../support/buckets/history.ts'

const identity = { externalLabels: ['cluster', 'eu'], replicaLabels: [] }
const up = { name: '__name__', kind: '=', value: 'up' } as const

/** Five windows of two hours: the first four make one of eight. Another server has the same. */
async function bucketOn(disk: SimulatedDisk): Promise<DirectoryBucket> {
  makeDurableDirectory(disk, '/bucket')
  const bucket = new DirectoryBucket(disk, '/bucket')
  const world = new HistoryWorld(undefined, bucket)
  for (const cluster of ['eu', 'us'])
    for (let window = 0; window < 5; window++) {
      const minTime = window * 2 * hour
      const maxTime = (window + 1) * 2 * hour
      const ulid = ulidFrom(maxTime, `${cluster} ${window}`)
      await world.put(
        [{ labels: { __name__: 'up' }, samples: [[minTime + 5, window]] }],
        { cluster },
        { minTime, maxTime, ulid },
      )
    }
  return bucket
}

/** A server that compacts once. */
async function compact(bucket: DirectoryBucket, clock: SimulatedClock): Promise<void> {
  const options = {
    directory: '/history',
    cacheBytes: 1e9,
    listEveryMs: 1e12,
    identity,
    maintenance: { compacts: 'auto' as const },
  }
  const history = new History(options, { bucket, disk: simulatedDisk(seededRng(9)), clock, logger: silentLogger })
  await ended(
    clock,
    history.list().then(() => history.compact()),
  )
}

async function samplesIn(bucket: DirectoryBucket, nowMs: number): Promise<Record<string, string>> {
  const reader = await new HistoryWorld(undefined, bucket).reader(identity, nowMs)
  return (await readText(reader, { matchers: [up] })).series
}
const samples = [0, 1, 2, 3, 4].map((window) => `${window * 2 * hour + 5}:${window}`).join(' ')
const all = { up: samples, 'up{cluster="us"}': samples }

it('puts blocks together, marks those that are covered, and removes them two days later', async () => {
  const disk = simulatedDisk(seededRng(1))
  const bucket = await bucketOn(disk)
  const clock = simulatedClock(10 * hour)
  const names = (): number => disk.list('/bucket').length
  await compact(bucket, clock)
  expect(names()).toBe(11)
  expect(await samplesIn(bucket, clock.nowMs())).toEqual(all)
  await compact(bucket, clock)
  const marked = disk.list('/bucket').filter((ulid) => disk.exists(`/bucket/${ulid}/deletion-mark.json`))
  expect(marked).toHaveLength(4)
  clock.jumpWall(47 * hour)
  await compact(bucket, clock)
  expect(names()).toBe(11)
  clock.jumpWall(2 * hour)
  await compact(bucket, clock)
  // one of eight hours and the newest; the blocks of the other server are its own
  expect(names()).toBe(2 + 5)
  expect(await samplesIn(bucket, clock.nowMs())).toEqual(all)
})

it('a crash at any step loses no sample', async () => {
  const whole = simulatedDisk(seededRng(1))
  const before = whole.operations
  const bucket = await bucketOn(whole)
  const filled = whole.operations - before
  const clock = simulatedClock(10 * hour)
  for (let round = 0; round < 3; round++) {
    await compact(bucket, clock)
    clock.jumpWall(49 * hour)
  }
  const operations = whole.operations - filled
  expect(operations).toBeGreaterThan(20)
  for (let at = 1; at < operations; at += 2) {
    const disk = simulatedDisk(seededRng(at))
    const own = await bucketOn(disk)
    disk.stopAt(disk.operations + at)
    const time = simulatedClock(10 * hour)
    for (let round = 0; round < 3; round++) {
      await compact(own, time).catch(() => {})
      time.jumpWall(49 * hour)
    }
    disk.crash()
    expect(await samplesIn(own, time.nowMs())).toEqual(all)
    for (let round = 0; round < 3; round++) {
      await compact(own, time)
      time.jumpWall(49 * hour)
    }
    expect(await samplesIn(own, time.nowMs())).toEqual(all)
    const catalog = await new CatalogReader(own, time).read()
    expect(catalog).toMatchObject({ partial: [], problems: [] })
    expect(catalog.entries).toHaveLength(7)
  }
})
