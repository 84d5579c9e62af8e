// A single server that has lost uploaded samples, although it has all blocks of its record.
import { expect, it } from 'vitest'
import { Cancel } from '../../src/core/base/cancel.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { hour } from '../support/buckets/history.ts'
import { BucketServer } from '../support/buckets/servers.ts'
import { HiveBucket } from '../support/hive/bucket.ts'
import { openSeries } from '../support/storage/model.ts'

const startMs = 1_700_006_400_000

async function started() {
  const server = new BucketServer(new HiveBucket([], hour / 2), startMs, {
    shards: 1,
    workers: 1,
    chunkRangeMs: 2 * hour,
  })
  await server.start()
  await scrape(server, 6)
  return server
}

async function scrape({ world, nodes: [{ storage }] }, hours) {
  const handles = Uint32Array.from(openSeries(storage, ['a']).values())
  for (let i = 0; i < hours; i++) {
    await world.clock.advance(hour)
    const timeMs = Math.floor(world.clock.nowMs())
    await world.run(storage.appender.append({ length: 1, handles, values: new Float64Array(1), times: null, timeMs }))
  }
}

async function count({ world, nodes: [{ queries }] }) {
  const input = {
    query: 'count_over_time(a[1d])',
    timeMs: world.clock.nowMs(),
    timeoutMs: null,
    limit: 0,
    lookbackMs: null,
    stats: 'none',
  }
  const { data, warnings } = await world.run(
    queries.instant({ ...input, cost: null, origin: {}, useStartTimestamps: null }, new Cancel()),
  )
  return { samples: Number(JSON.parse(Buffer.concat(data).toString()).result[0]?.value[1]), warnings }
}

it('an old copy of the disk warns until the bucket is listed, and a restart does not', async () => {
  const server = await started()
  const copy = server.world.disk.copy(seededRng(1))
  await scrape(server, 8)
  const since = async () => {
    const {
      world,
      nodes: [{ history }],
    } = server
    return world.run(
      history.queries.series({
        matchers: [[{ name: '__name__', kind: '=', value: 'a' }]],
        startMs: startMs + 5 * hour,
        endMs: Infinity,
      }),
    )
  }
  server.store.isAway = true
  await server.crash()
  expect((await since()).lacks).toEqual([])
  await server.rollBack(copy)
  expect((await since()).lacks).toEqual([expect.stringContaining('partial response')])
  server.store.isAway = false
  await server.world.clock.advance(60_000)
  const { samples, warnings } = await count(server)
  expect(samples).toBeGreaterThan(6)
  expect(warnings).toEqual([])
  server.end()
})

it("the time of a head's loss is still read from the bucket when the loss has ended", async () => {
  const server = await started()
  const {
    world,
    nodes: [{ storage, history }],
  } = server
  const loss = { id: 'head', shard: 0, startMs, endMs: startMs + 1.5 * hour }
  const unreadFromMs = () => world.run(history.queries.unreadFromMs({}))
  expect(await unreadFromMs()).toBeLessThan(loss.endMs)
  storage.workers.losses.set(1, [loss])
  await world.clock.advance(hour)
  storage.workers.losses.set(1, [])
  expect(await unreadFromMs()).toBe(loss.endMs + 1)
  server.end()
})
