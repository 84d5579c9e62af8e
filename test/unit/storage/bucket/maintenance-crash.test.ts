// Downsampling and retention are interrupted at each step: samples are counted before and after, and the next runs
// complete the work.
import { expect, it } from 'vitest'
import { Cancel } from '../../../../src/core/base/cancel.ts'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { CatalogReader } from '../../../../src/storage/bucket/catalog.ts'
import { DirectoryBucket } from '../../../../src/storage/bucket/clients/directory.ts'
import { History } from '../../../../src/storage/bucket/history.ts'
import { makeDurableDirectory } from '../../../../src/core/ports/disk.ts'
import { simulatedClock, type SimulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk, type SimulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { ulidFrom } from '../../../../src/storage/tsdb/block/ulid.ts'
import { ended, HistoryWorld, hour, readSamples } from '../../../support/buckets/history.ts'

const day = 24 * hour
const identity = { externalLabels: ['cluster', 'eu'], replicaLabels: [] }
/**
 * In days. The first block becomes points of 5 minutes and of an hour, the second of 5 minutes, and the last is too
 * new.
 */
const blocks = [
  [0, 14],
  [14, 16],
  [16, 18],
] as const
const perDay = 4
const rounds = 5
/** Each step takes seconds, so only LONG=1 stops at all of them. */
const every = process.env['LONG'] === '1' ? 1 : 6

async function bucketOn(disk: SimulatedDisk): Promise<DirectoryBucket> {
  makeDurableDirectory(disk, '/bucket')
  const bucket = new DirectoryBucket(disk, '/bucket')
  const world = new HistoryWorld(undefined, bucket)
  for (const [from, to] of blocks) {
    const minTime = from * day
    const maxTime = to * day
    const samples = Array.from({ length: (to - from) * perDay }, (_, i): [number, number] => [
      minTime + (i * day) / perDay,
      i,
    ])
    await world.put(
      [{ labels: { __name__: 'up' }, samples }],
      { cluster: 'eu' },
      { minTime, maxTime, ulid: ulidFrom(maxTime, 'eu') },
    )
  }
  return bucket
}

/** A server that starts, works for a while, and is asked again two days later. Failures end its work. */
async function live(bucket: DirectoryBucket, clock: SimulatedClock): Promise<void> {
  const retention = { raw: 3 * day, fiveMinutes: 10 * day, hour: 0 }
  const options = {
    directory: '/history',
    cacheBytes: 1e9,
    listEveryMs: 1e12,
    identity,
    maintenance: { compacts: 'on' as const, retention },
  }
  for (let round = 0; round < rounds; round++) {
    const history = new History(options, { bucket, disk: simulatedDisk(seededRng(9)), clock, logger: silentLogger })
    // Blocks expire by the clock only when the server has run for a day
    clock.jumpWall(-day)
    await clock.advance(day)
    const work = async (): Promise<void> => {
      await history.list()
      for (let i = 0; i < 3; i++) await history.compact()
    }
    await ended(
      clock,
      work().catch(() => {}),
    )
    clock.jumpWall(2 * day + hour)
  }
}

/** Samples behind all points that queries read. */
async function samplesIn(bucket: DirectoryBucket, nowMs: number): Promise<number> {
  const reader = await new HistoryWorld(undefined, bucket).reader(identity, nowMs)
  const { series } = await readSamples(reader.begin({ ownUntilMs: 1e13 }, new Cancel()), {
    matchers: [],
    resolutionMaxMs: hour,
  })
  return Object.values(series).reduce(
    (sum, { length, weights }) => sum + (weights?.subarray(0, length).reduce((a, b) => a + b) ?? length),
    0,
  )
}

async function left(bucket: DirectoryBucket, clock: SimulatedClock): Promise<string[]> {
  const { entries, partial, problems } = await new CatalogReader(bucket, clock).read()
  expect([...partial, ...problems]).toEqual([])
  return entries.map(({ block }) => `${block.resolutionMs / 60_000}m ${block.minTime / day}-${block.maxTime / day}`)
}

it('no sample is lost where it crashes, and the next runs complete the work', async () => {
  const whole = simulatedDisk(seededRng(1))
  const bucket = await bucketOn(whole)
  const filled = whole.operations
  const clock = simulatedClock(18 * day)
  await live(bucket, clock)
  const done = await left(bucket, clock)
  expect(done).toEqual(['60m 0-14', '5m 14-16', '0m 16-18'])
  const operations = whole.operations - filled
  expect(operations).toBeGreaterThan(60)
  for (let at = 1; at < operations; at += every) {
    const disk = simulatedDisk(seededRng(at))
    const own = await bucketOn(disk)
    disk.stopAt(disk.operations + at)
    const time = simulatedClock(18 * day)
    await live(own, time)
    disk.crash()
    expect(await samplesIn(own, time.nowMs()), `after ${at} steps`).toBe(18 * perDay)
    await live(own, time)
    expect(await left(own, time), `after ${at} steps`).toEqual(done)
    expect(await samplesIn(own, time.nowMs())).toBe(18 * perDay)
  }
})
