import { expect, it } from 'vitest'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { DirectoryBucket } from '../../../../src/storage/bucket/clients/directory.ts'
import { History } from '../../../../src/storage/bucket/history.ts'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { ulidFrom } from '../../../../src/storage/tsdb/block/ulid.ts'
import { HistoryWorld, hour } from '../../../support/buckets/history.ts'

const rows = (time: number) => [{ labels: { __name__: 'up' }, samples: [[time, 1]] as [number, number][] }]

it('tells what the bucket has, and what is wrong', async () => {
  const disk = simulatedDisk(seededRng(1))
  const world = new HistoryWorld(disk)
  const put = (cluster: string, from: number, to: number, resolutionMs = 0) => {
    const minTime = from * hour
    const maxTime = to * hour
    const ulid = ulidFrom(maxTime, `${cluster} ${resolutionMs}`)
    return world.put(rows(minTime), { cluster }, { minTime, maxTime, ulid }, { resolutionMs })
  }
  await put('us', 0, 2)
  await put('eu', 0, 2)
  await put('eu', 4, 6)
  await put('eu', 0, 2, 300_000)
  const twice = [await put('us', 2, 4), await put('us', 3, 5)]
  disk.makeDirectory('/bucket/01ARZ3NDEKTSV4RRFFQ69G5FAV')
  disk.write('/bucket/01ARZ3NDEKTSV4RRFFQ69G5FAV/index', Uint8Array.of(1))

  const identity = { externalLabels: ['cluster', 'eu'], replicaLabels: [] }
  const options = { directory: '/history', cacheBytes: 1e9, listEveryMs: 1e12, identity }
  const bucket = new DirectoryBucket(disk, '/bucket')
  const history = new History(options, { bucket, disk, clock: simulatedClock(8 * hour), logger: silentLogger })
  await history.list()
  const { groups, ...rest } = history.overview()
  expect(rest).toEqual({
    bucket: '/bucket',
    listedMs: 8 * hour,
    uploadedUntilMs: 6 * hour,
    partialBlocks: 1,
    problems: [`${twice[1]!.ulid} and ${twice[0]!.ulid} have samples of the same time`],
  })
  const gap = [{ startMs: 2 * hour, endMs: 4 * hour }]
  expect(groups.map(({ bytes, ...group }) => (expect(bytes).toBeGreaterThan(0), group))).toEqual([
    { labels: { cluster: 'eu' }, isOwn: true, resolutionMs: 0, startMs: 0, endMs: 6 * hour, blocks: 2, gaps: gap },
    { labels: { cluster: 'eu' }, isOwn: true, resolutionMs: 300_000, startMs: 0, endMs: 2 * hour, blocks: 1, gaps: [] },
    { labels: { cluster: 'us' }, isOwn: false, resolutionMs: 0, startMs: 0, endMs: 5 * hour, blocks: 3, gaps: [] },
  ])
})
