// Remote read of samples that are only in the bucket.
import { expect, it } from 'vitest'
import { Cancel } from '../../src/core/base/cancel.ts'
import { equals } from '../../src/core/model/matcher.ts'
import { seriesBackend } from '../../src/server/prometheus/series-backend.ts'
import { aged, Scraped } from '../support/buckets/scraped.ts'
import { HiveBucket } from '../support/hive/bucket.ts'

/** A hive whose oldest samples were uploaded before its start. */
async function agedHive() {
  const store = new HiveBucket()
  const times = [0, 1, 2].map((i) => 1_600_000_000_000 + i)
  await store.archive([{ labels: { __name__: 'a', job: 'test' }, samples: times.map((time) => [time, 1]) }])
  const hive = Object.assign(await Scraped.hive(store), { times, written: times.length })
  await hive.scrape(1)
  return hive
}

it.each([
  ['server', aged],
  ['hive', agedHive],
])('a %s returns each sample once, and fails while the bucket is down', { timeout: 120_000 }, async (_, start) => {
  const server = await start()
  const timesOf = async (node, options = {}) => {
    const backend = seriesBackend(node.queries.queryable, server.system.world.clock)
    const query = { matchers: [equals('__name__', 'a')], startMs: 0, endMs: server.nowMs, samplesMax: Infinity }
    const found = await server.run(backend.samples({ ...query, ...options }, new Cancel()))
    return found.map(({ times }) => [...times])
  }

  server.store.isAway = true
  await expect(timesOf(server.node)).rejects.toThrow('are missing')
  expect(await timesOf(server.node, { startMs: server.times.at(-2) })).toEqual([server.times.slice(-2)])
  expect((await timesOf(server.node, { skipsBucket: true }))[0].length).toBeLessThan(server.written)

  server.store.isAway = false
  await server.system.world.clock.advance(3 * server.store.everyMs)
  for (const node of server.system.nodes) expect(await timesOf(node)).toEqual([server.times])

  await server.delete('a')
  expect(await timesOf(server.node)).toEqual([])
})
