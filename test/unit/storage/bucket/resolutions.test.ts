import { expect, it } from 'vitest'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { CatalogReader } from '../../../../src/storage/bucket/catalog.ts'
import { DirectoryBucket } from '../../../../src/storage/bucket/clients/directory.ts'
import { History } from '../../../../src/storage/bucket/history.ts'
import type { HistoryRetention } from '../../../../src/storage/bucket/downsampling/resolutions.ts'
import { makeDurableDirectory } from '../../../../src/core/ports/disk.ts'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { ended, HistoryWorld, hour, readText } from '../../../support/buckets/history.ts'
import { ulidFrom } from '../../../../src/storage/tsdb/block/ulid.ts'

const day = 24 * hour
const identity = { externalLabels: ['cluster', 'eu'], replicaLabels: [] }
const names: Readonly<Record<number, string>> = { 0: 'raw', 300_000: '5m', 3_600_000: '1h' }

/**
 * What a server leaves in a bucket with 32 days of samples, one each hour, in blocks of a day: `resolution from-to` in
 * days.
 */
async function keptBy(retention: HistoryRetention, valueOf = (hours: number) => hours) {
  const disk = simulatedDisk(seededRng(1))
  makeDurableDirectory(disk, '/bucket')
  const bucket = new DirectoryBucket(disk, '/bucket')
  const world = new HistoryWorld(undefined, bucket)
  for (let at = 0; at < 32; at++) {
    const minTime = at * day
    const maxTime = (at + 1) * day
    const samples = Array.from({ length: 24 }, (_, i): [number, number] => [minTime + i * hour, valueOf(at * 24 + i)])
    await world.put(
      [{ labels: { __name__: 'up' }, samples }],
      { cluster: 'eu' },
      { minTime, maxTime, ulid: ulidFrom(maxTime, 'eu') },
    )
  }
  const clock = simulatedClock(32 * day)
  const options = {
    directory: '/history',
    cacheBytes: 1e9,
    listEveryMs: 1e12,
    identity,
    maintenance: { compacts: 'on' as const, retention },
  }
  const history = new History(options, { bucket, disk: simulatedDisk(seededRng(9)), clock, logger: silentLogger })
  const work = async (): Promise<void> => {
    await history.list()
    while (await history.compact());
    // what is marked now is removed in two days
    await history.list()
    await history.compact()
    await history.list()
  }
  await ended(clock, work())
  const catalog = await new CatalogReader(bucket, clock).read()
  const staying = catalog.entries.filter(({ markedForDeletionMs }) => markedForDeletionMs === null)
  const { series } = await readText(await world.reader(identity, clock.nowMs() + 2 * day), {
    matchers: [{ name: '__name__', kind: '=', value: 'up' }],
    resolutionMaxMs: hour,
  })
  return {
    blocks: staying
      .map(({ block }) => `${names[block.resolutionMs]} ${block.minTime / day}-${block.maxTime / day}`)
      .sort(),
    points: series['up']?.split(' ').length,
  }
}

it('downsamples what is complete, and keeps each resolution for its time', async () => {
  const raw = ['raw 0-14', 'raw 14-28', 'raw 28-30', 'raw 30-31', 'raw 31-32']
  const hours = ['1h 0-14', '1h 14-28']
  const points = 768
  expect(await keptBy({ raw: 0, fiveMinutes: 0, hour: 0 })).toEqual({
    blocks: [...hours, '5m 0-14', '5m 14-28', '5m 28-30', ...raw],
    points,
  })
  // what was older than all of these from the start went at once: the points of an hour begin twenty days ago
  const blocks = ['1h 11-14', '1h 14-28', '5m 14-28', '5m 28-30', ...raw.slice(2)]
  expect(await keptBy({ raw: 3 * day, fiveMinutes: 10 * day, hour: 20 * day })).toEqual({ blocks, points: 21 * 24 })
})

it('a block without a number has no coarser points, and goes when its time is over', async () => {
  const { blocks } = await keptBy({ raw: 3 * day, fiveMinutes: 0, hour: 0 }, () => NaN)
  expect(blocks).toEqual(['raw 28-30', 'raw 30-31', 'raw 31-32'])
})
