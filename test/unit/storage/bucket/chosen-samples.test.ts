// Which samples of a bucket a query reads: the resolution, and the series of Thanos Receive and of Mimir.
import { expect, it } from 'vitest'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { History } from '../../../../src/storage/bucket/history.ts'
import { nodeClock } from '../../../../src/core/ports/node/clock.ts'
import { hour } from '../../../support/buckets/history.ts'
import { differences, outside, QueryWorld, truth, within } from '../../../support/buckets/queries.ts'
import { ulidFrom } from '../../../../src/storage/tsdb/block/ulid.ts'

const minute = 60_000
const range = { startMs: 31 * minute, endMs: 4 * hour, stepMs: 30 * minute }
const orders = (labels, offsetMs = 0) => ({
  labels: { __name__: 'orders_total', ...labels },
  samples: Array.from({ length: 240 }, (_, i) => [i * minute + offsetMs, i * 60 + offsetMs / 1000]),
})

it('long steps read raw samples up to the limit, and say so beyond it', async () => {
  const jobs = Array.from({ length: 80 }, (_, i) => ({
    labels: { __name__: 'busy', run: `${100 + i}` },
    samples: [100, 100, 100, 'stale'].map((value, k) => [(3 * i + k) * minute, value]),
  }))
  const world = new QueryWorld()
  for (const resolutionMs of [0, 5 * minute]) await world.upload('eu a', jobs, 0, 4 * hour, resolutionMs)
  const exact = { answer: truth(jobs, 'sum(busy)', range), warnings: [] }
  expect(await world.query('sum(busy)', range, { rawSamplesMax: 320 })).toEqual(exact)
  expect(await world.query('sum(busy)', range, { rawSamplesMax: 1, bucket: { resolution: 0 } })).toEqual(exact)
  const coarse = await world.query('sum(busy)', range, { rawSamplesMax: 160 })
  expect(coarse.warnings).toEqual([
    expect.stringContaining('are downsampled, because they exceed --query.raw-samples-max'),
  ])
  expect(coarse.answer).not.toEqual(exact.answer)
  expect(await world.query('sum(busy)', range, { rawSamplesMax: 320, bucket: { resolution: 'auto' } })).toEqual({
    ...coarse,
    warnings: [],
  })
})

it('replica labels within series count a pair once', async () => {
  const world = new QueryWorld()
  const pair = [
    ...outside([orders({ sender: 'a' })], 50 * minute, 70 * minute),
    ...outside([orders({ sender: 'b' }, 20_000)], 110 * minute, 130 * minute),
  ]
  for (const replica of ['0', '1']) await world.put(pair, { tenant_id: 't', replica }, { ulid: ulidFrom(0, replica) })
  await world.history.list()
  const query = 'rate(orders_total[10m])'
  const { answer } = await world.query(query, range, { bucket: { replicaLabels: ['replica', 'sender'] } })
  expect(differences(answer, truth([orders({ tenant_id: 't' })], query, range))).toEqual([])
  expect(Object.keys((await world.query(query, range, { bucket: { replicaLabels: [] } })).answer)).toHaveLength(4)
})

it("the shards of Mimir's compactor do not split a series", async () => {
  const world = new QueryWorld()
  await world.put(
    within([orders({})], 0, 2 * hour),
    { __compactor_shard_id__: '1_of_4' },
    { ulid: ulidFrom(0, 'shard') },
  )
  await world.put(within([orders({})], 2 * hour, 4 * hour), {})
  await world.history.list()
  const query = 'count_over_time(orders_total[1h])'
  expect((await world.query(query, range)).answer).toEqual(truth([orders({})], query, range))
})

it("after a start at which the bucket is down, responses say that other servers' series are missing", async () => {
  const world = new QueryWorld()
  await world.upload('us a', [orders({})], 0, 4 * hour)
  const { bucket, disk } = world
  disk.rename('/bucket', '/away')
  const options = {
    directory: '/history',
    cacheBytes: 1e9,
    listEveryMs: 1e9,
    identity: world.history.status().identity,
  }
  world.history = new History(options, { bucket, disk, clock: nodeClock(), logger: silentLogger })
  world.localStartMs = 0
  expect((await world.query('orders_total', range)).warnings).toEqual([
    expect.stringMatching(/^partial response: .*cannot list/),
  ])
  expect((await world.query('orders_total{cluster="asia"}', range)).warnings).toEqual([])
  expect((await world.query('orders_total', { startMs: Date.now(), endMs: Date.now(), stepMs: 0 })).warnings).toEqual(
    [],
  )
  await world.history.close()
})

it('short-lived series are read from a block that was listed after the query had been planned', async () => {
  const pods = Array.from({ length: 60 }, (_, i) => ({
    labels: { __name__: 'busy', pod: `${100 + i}` },
    samples: [[i * minute, 1]],
  }))
  const world = new QueryWorld()
  await world.upload('eu a', pods, 0, 4 * hour)
  const { answer } = await world.query('busy', { startMs: 0, endMs: 3 * hour, stepMs: 1_000 }, { maySlice: true })
  expect(Object.values(answer).map(({ size }) => size)).toEqual(pods.map(() => 300))
})
