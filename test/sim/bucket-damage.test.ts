// A single server whose damaged block is in the bucket too.
import { expect, it } from 'vitest'
import { Cancel } from '../../src/base/cancel.ts'
import { StorageVerification } from '../../src/server/storage/verification.ts'
import { blockNames } from '../../src/tsdb/block/directory.ts'
import { hour } from '../support/buckets/history.ts'
import { BucketServer } from '../support/buckets/servers.ts'
import { HiveBucket } from '../support/hive/bucket.ts'
import { openSeries } from '../support/storage/model.ts'

it.each(['by itself', 'when the loss is accepted'])('the bucket takes its place %s', async (when) => {
  const server = new BucketServer(new HiveBucket([], hour / 3), 1_700_000_000_000, { shards: 2, workers: 2, chunkRangeMs: 2 * hour })
  await server.start()
  const {
    world,
    nodes: [{ storage, queries, disk }],
  } = server
  const handles = Uint32Array.from(openSeries(storage, ['a', 'b', 'c', 'd']).values())
  for (let i = 0; i < 20; i++) {
    await world.run(
      storage.appender.append({ length: 4, handles, values: new Float64Array(4), times: null, timeMs: Math.floor(world.clock.nowMs()) }),
    )
    await world.clock.advance(hour / 2)
  }
  const count = async () => {
    const query = 'abcd'
      .split('')
      .map((name) => `count_over_time(${name}[1d])`)
      .join('+')
    const input = { query, timeMs: world.clock.nowMs(), timeoutMs: null, limit: 0, lookbackMs: null, stats: 'none', cost: null, origin: {} }
    const { data, warnings } = await world.run(queries.instant({ ...input, useStartTimestamps: null }, new Cancel()))
    return [Number(JSON.parse(Buffer.concat(data).toString()).result[0].value[1]), warnings.length]
  }
  const block = blockNames(disk, '/data').sort()[3]
  const path = `/data/${block}/chunks/000001`
  disk.damage(path, 12, Uint8Array.of(disk.read(path)[12] ^ 1))
  expect((await count())[1]).toBe(1)
  expect(await count()).toEqual([80, 1])
  if (when !== 'by itself') new StorageVerification(storage.workers, null).handle('acceptLosses')
  await world.clock.advance(when === 'by itself' ? hour : 1_000)
  expect(await count()).toEqual([80, 0])
  await world.clock.advance(2 * hour)
  expect(await count()).toEqual([80, 0])
  expect(disk.exists(`/data/damaged-${block}`)).toBe(true)
  server.end()
})
