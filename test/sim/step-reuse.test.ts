// A refreshed range query reuses its earlier steps, unless something could make them differ from a new evaluation.
import { describe, expect, it } from 'vitest'
import { replaceFile } from '../../src/core/ports/disk.ts'
import { blockNames } from '../../src/storage/tsdb/block/directory.ts'
import { readMeta, writeMeta } from '../../src/storage/tsdb/block/meta.ts'
import type { Queryable } from '../../src/storage/query/queryable.ts'
import { operations } from '../../src/storage/shards/shared/operations.ts'
import { RefreshingClient, type RangeInput } from '../support/storage/refreshing-client.ts'
import { rulesOf } from '../support/storage/retention-rules.ts'

const minute = 60_000
const beginMs = 1_700_006_400_000
const at = (minutes: number): number => beginMs + minutes * minute
const sample = (name: string, job: string, minutes: number, value = minutes) => ({
  labels: { __name__: name, job },
  timeMs: at(minutes),
  value,
})
const during = (from: number, to: number): number[] => Array.from({ length: to - from + 1 }, (_, i) => from + i)
const scrape = (minutes: number) => ['a', 'b', 'c'].map((job, i) => sample('load', job, minutes, minutes + i / 7))
const range = (query: string, to: number, more = {}): RangeInput => ({
  query,
  startMs: at(to - 30),
  endMs: at(to),
  stepMs: minute,
  ...more,
})

/** Has samples up to minute 40. */
async function open(workers: number, options: Parameters<typeof RefreshingClient.open>[1] = {}) {
  const client = await RefreshingClient.open(at(45), { ...options, world: { workers, ...options.world } })
  await client.write(during(0, 40).flatMap(scrape))
  return client
}

/** Returns the number of reused steps. */
async function refresh(client: RefreshingClient, input: RangeInput): Promise<number> {
  const { response, fresh, reusedSteps } = await client.refresh(input)
  expect(response).toEqual(fresh)
  return reusedSteps
}

/** Asks often enough for the result to be kept. */
async function show(client: RefreshingClient, input: RangeInput): Promise<void> {
  await refresh(client, input)
  await refresh(client, input)
}

describe.each([1, 3])('with %i workers', (workers) => {
  it('only the newest steps are evaluated, back to the oldest sample that has arrived', async () => {
    const client = await open(workers)
    await show(client, range('sum(load)', 40))
    await client.write(scrape(41))
    expect(await refresh(client, range('sum(load)', 41))).toBe(26)

    await client.write([...scrape(42), sample('load', 'late', 30)])
    expect(await client.explain(range('sum(load)', 42))).toEqual({ steps: 31, reusableSteps: 17 })
    expect(await refresh(client, range('sum(load)', 42))).toBe(17)

    await client.write([{ ...sample('load', 'a', 34.99), stale: true }])
    expect(await refresh(client, range('sum(load)', 42))).toBeGreaterThan(0)
    expect(await refresh(client, range('sum(load)', 42, { limit: 1, asColumns: true }))).toBeGreaterThan(0)
    expect(await refresh(client, { ...range('sum(load)', 42), startMs: at(12) + 1 })).toBe(0)
    expect(await refresh(client, range('sum(load)', 42, { lookbackMs: 10_000 }))).toBe(0)
    await client.close()
  })

  it.each([
    ['load @ end()', 'it uses @'],
    ['load offset -1m', 'later samples'],
    ['max_over_time(load[5m:1m] offset -1m)', 'later samples'],
    ['count_over_time(load[range() / 2])', 'it uses @'],
    ['topk(1, load * 0)', 'order'],
    ['stddev(load)', 'order'],
    ['topk(scalar(count(load)), load)', 'all steps'],
    ['vector(time())', 'no selector'],
  ])('%s is always evaluated', async (query, reason) => {
    const client = await open(workers)
    await show(client, range(query, 39))
    expect(await refresh(client, range(query, 40))).toBe(0)
    expect((await client.explain(range(query, 40)))!.reason).toContain(reason)
    await client.close()
  })

  it.each(['topk(1, load)', 'avg(load)', 'rate(load[5m])', 'load offset 5m', 'max_over_time(sum(load)[5m:1m])'])(
    '%s is reused',
    async (query) => {
      const client = await open(workers)
      await show(client, range(query, 39))
      expect(await refresh(client, range(query, 40))).toBeGreaterThan(20)
      await client.close()
    },
  )

  it.each([
    ['an info of the old steps only', 'rate(old[3m])', []],
    ['an error of the new steps', 'load * on () group_left () new', [sample('new', 'a', 41), sample('new', 'b', 41)]],
    ['series that differ in their names', 'last_over_time(load[1m]) and delta({job="x"}[3m])', []],
    ['the same in a subquery', 'count_over_time((old or next)[1m:30s])', []],
    ['the same after a count by name', 'max_over_time(count by (__name__) ({job="x"})[1m:30s])', []],
  ])('the response has %s', async (_, query, added) => {
    const client = await open(workers)
    await client.write(during(8, 12).map((minutes) => sample('old', 'x', minutes)))
    await show(client, range(query, 40))
    await client.write([...added, sample('next', 'x', 41), sample('next', 'x', 42)])
    const { response, fresh } = await client.refresh(range(query, 42, { startMs: at(10) }))
    expect(response).toEqual(fresh)
    expect(fresh!.error ?? fresh!.infos[0]).toMatch(/might not be a counter|duplicate series|same labelset/)
    await refresh(client, range(query, 50))
    await client.close()
  })

  it('a tenant gets only its own steps', async () => {
    const client = await open(workers)
    const of = (value: string) => range('sum(load)', 40, { scope: [{ name: 'job', kind: '=', value }] })
    await show(client, of('a'))
    expect(await refresh(client, of('b'))).toBe(0)
    expect(await refresh(client, range('sum(load)', 40))).toBe(0)
    expect(await refresh(client, of('a'))).toBeGreaterThan(0)
    await client.close()
  })

  it.each([
    ['samples in memory', { samplesMax: 250 }],
    ['samples read', { costLimits: () => ({ seriesMax: 0, samplesReadMax: 250, durationMaxMs: 0 }) }],
  ])('a growing query reaches the limit of %s when a fresh one does', async (_, service) => {
    const client = await open(workers, { service })
    const growing = (to: number) => range('sum(load)', to, { startMs: at(20) })
    await client.write(during(41, 110).flatMap(scrape))
    let reused = 0
    for (let to = 30; to <= 110; to += 4) reused += await refresh(client, growing(to))
    expect(reused).toBeGreaterThan(0)
    expect((await client.refresh(growing(110))).response!.error).toMatch(/too many samples/)
    await client.close()
  })

  const withSeriesMax = (seriesMax: number) => ({
    service: { costLimits: () => ({ seriesMax, samplesReadMax: 0, durationMaxMs: 0 }) },
  })

  it.each([
    ['sum(load)', 3],
    ['sum(load)', 7],
    ['sum(load) / count(load) + sum(load offset 1m)', 9],
  ])('every refresh of %s reuses steps under a limit of %i series', async (query, seriesMax) => {
    const client = await open(workers, withSeriesMax(seriesMax))
    await show(client, range(query, 34))
    for (let to = 35; to <= 40; to++) expect(await refresh(client, range(query, to))).toBe(26)
    await client.close()
  })

  it("other tenants' series do not count towards a tenant's limit", async () => {
    const client = await open(workers, withSeriesMax(1))
    const input = (to: number) => range('sum(load)', to, { scope: [{ name: 'job', kind: '=', value: 'a' }] })
    await show(client, input(39))
    expect(await refresh(client, input(40))).toBe(26)
    await client.close()
  })

  it.each([
    ['sum(load)', 5],
    ['sum(load) / count(load)', 10],
  ])('%s reaches a limit of %i series that neither its kept nor its new steps reach', async (query, seriesMax) => {
    const client = await open(workers, { ...withSeriesMax(seriesMax), world: { chunkRangeMs: 10 * minute } })
    const { world, storage } = client
    const replaced = (job: string, minutes: number[]) => client.write(minutes.map((one) => sample('pod', job, one)))
    const input = (to: number) => range(query.replaceAll('load', 'pod'), to, { startMs: at(30) })
    for (const job of ['a', 'b', 'c']) await replaced(job, during(41, 44))
    await client.write(during(41, 90).flatMap(scrape))
    await world.clock.advance(50 * minute)
    await world.run(storage.maintain())
    await world.clock.advance(minute)
    await show(client, input(90))

    for (const job of ['d', 'e']) await replaced(job, [91])
    expect(await refresh(client, input(91))).toBeGreaterThan(0)
    await replaced('f', [92])
    const { response, fresh } = await client.refresh(input(92))
    expect(response).toEqual(fresh)
    expect(response!.error).toMatch(/too many series/)
    await client.close()
  })

  it('the explanation has the reason whenever the next refresh reuses nothing', async () => {
    const client = await open(workers)
    const expectReason = async (input: RangeInput, reason: string, { isTemporary = true } = {}): Promise<void> => {
      const explained = (await client.explain(input))!
      expect(explained).toMatchObject({ reusableSteps: 0, reason: expect.stringContaining(reason) })
      expect(explained.isTemporary ?? false).toBe(isTemporary)
      expect(await refresh(client, input)).toBe(0)
    }
    await expectReason(range('sum(load)', 40), 'no result is kept')
    await expectReason(range('sum(load)', 40), 'no result is kept')
    await expectReason(range('sum(load)', 39), 'covers too little')
    await client.write([sample('load', 'late', 10)])
    await expectReason(range('sum(load)', 39), 'have changed')
    await expectReason(range('sum(load)', 39), 'new samples at the previous refresh')
    expect(await refresh(client, range('sum(load)', 39))).toBeGreaterThan(0)

    const short = range('sum(load)', 40, { startMs: at(38), stepMs: 1_000 })
    await show(client, short)
    await expectReason(short, 'last two minutes', { isTemporary: false })

    await client.write(during(8, 12).map((minutes) => sample('old', 'x', minutes)))
    const withOldInfo = range('rate(old[3m])', 40)
    await show(client, withOldInfo)
    await refresh(client, withOldInfo)
    await expectReason(withOldInfo, 'other warnings or infos')
    await client.close()
  })

  it('a deletion, a retention rule, an expired block and an imported one are changes', async () => {
    const client = await open(workers, { world: { chunkRangeMs: 10 * minute } })
    const { world, storage } = client
    const input = range('sum(load)', 40, { startMs: at(0) })
    const expectChange = async (change: () => Promise<unknown>): Promise<void> => {
      await show(client, input)
      const before = await client.refresh(input)
      expect(before.reusedSteps).toBeGreaterThan(0)
      await world.run(change())
      const after = await client.refresh(input)
      expect(after.response).toEqual(after.fresh)
      expect(after.response).not.toEqual(before.response)
    }
    await world.clock.advance(minute)
    await expectChange(() => storage.appender.deleteSeries([{ name: 'job', kind: '=', value: 'a' }], at(2), at(9)))

    // The samples are hidden before their blocks are rewritten
    await world.run(storage.maintain())
    await expectChange(() => storage.configure({ ...storage.settings, retentionRules: rulesOf({ '{job="b"}': '1m' }) }))
    await world.run(storage.maintain())
    await world.clock.advance(minute)
    expect(storage.retentionRules.status()!.removed.series).toBeGreaterThan(0)
    expect(await refresh(client, input)).toBe(0)
    await world.run(storage.configure({ ...storage.settings, retentionRules: undefined }))

    // Moves the blocks away, and returns them as those of another program
    const blocks = blockNames(world.disk, '/data')
    const saved = world.files().filter((path) => blocks.includes(path.split('/')[2]))
    const contents = saved.map((path) => world.disk.read(path).slice())
    await expectChange(() => storage.workers.requestAll(operations.dropBlocks, { beyondTime: blocks, beyondSize: [] }))
    await expectChange(() => {
      for (const [i, path] of saved.entries()) {
        world.disk.makeDirectory(path.slice(0, path.lastIndexOf('/')))
        replaceFile(world.disk, path, contents[i])
      }
      for (const path of blocks.map((ulid) => `/data/${ulid}`))
        writeMeta(world.disk, path, { ...readMeta(world.disk, path), shard: null })
      return storage.workers.requestAll(operations.maintain, null)
    })
    await client.close()
  })

  it('samples of an append that a query has not seen count as a change', async () => {
    let isolation = []
    const client = await open(workers, { service: { isolation: async () => ({ isolation }) } })
    await refresh(client, range('sum(load)', 40))
    isolation = [client.storage.appender.hidden()]
    await client.write([sample('load', 'new', 25)])
    const hiding = await client.refresh(range('sum(load)', 40))

    isolation = []
    const { response, fresh, reusedSteps } = await client.refresh(range('sum(load)', 40))
    expect(response).toEqual(fresh)
    expect(response).not.toEqual(hiding.response)
    expect(reusedSteps).toBe(14)
    await client.close()
  })

  it('a write during a check is no difference', async () => {
    const client = await open(workers)
    await show(client, range('sum(load)', 40))
    for (let i = 1; client.metric('checks_total', 'equal') === 0; i++) {
      const late = client.send([sample('load', 'late', 30 + i / 1000, i)])
      await client.world.run(Promise.all([client.request(range('sum(load)', 40)), late]))
      expect(i).toBeLessThan(110)
    }
    expect(client.errors).toEqual([])
    await client.close()
  })
})

/** Changes what the shards return for each stage. */
const withStages =
  (change: (...given: [Awaited<ReturnType<Queryable['leaves']>>, Parameters<Queryable['leaves']>[2]]) => void) =>
  (inner: Queryable): Queryable => ({
    ...inner,
    direct: () => null,
    async leaves(stage, query, read) {
      const found = await inner.leaves(stage, query, read)
      change(found, read)
      return found
    },
  })

it('a change that the storage has not reported is found, and turns reuse off', async () => {
  const wrap = withStages(({ results }) => Object.assign(results[0][0].report ?? {}, { changedFromMs: Infinity }))
  const client = await open(1, { wrap })
  await show(client, range('sum(load)', 40))
  await client.write([sample('load', 'late', 20)])
  for (let i = 0; i < 101; i++) await client.world.run(client.request(range('sum(load)', 40)))

  expect(client.metric('checks_total', 'different')).toBe(1)
  expect(client.metric('enabled')).toBe(0)
  expect(client.errors).toEqual([expect.stringContaining(`"series":"{}","timeMs":${at(20)}`)])
  expect(await refresh(client, range('sum(load)', 40))).toBe(0)
  await client.close()
})

it.each([
  ['a source warns', withStages((_, read) => read.note({ lacks: ['a shard is missing'] }))],
  ['a node of 0.8 has read', withStages(({ results }) => delete results[0][0].report)],
  ['the bucket has old steps', (inner) => ({ ...withStages(() => {})(inner), pushdownFromMs: async () => at(12) })],
])('nothing is reused if %s', async (_, wrap) => {
  const client = await open(1, { wrap })
  await show(client, range('sum(load)', 40))
  expect(await refresh(client, range('sum(load)', 40))).toBe(0)
  await client.close()
})

it('both parts count for the limit on series if a node of 0.9 has read, and the explanation says so', async () => {
  const client = await open(1, {
    wrap: withStages(({ results }) => delete results[0][0].report?.series),
    service: { costLimits: () => ({ seriesMax: 5, samplesReadMax: 0, durationMaxMs: 0 }) },
  })
  await show(client, range('sum(load)', 39))
  expect(await refresh(client, range('sum(load)', 40))).toBe(0)
  expect((await client.explain(range('sum(load)', 40)))!.reason).toContain('close to a limit')
  await client.close()
})

it('a query that is no longer asked is forgotten', async () => {
  const client = await open(1)
  await show(client, range('sum(load)', 40))
  await client.world.clock.advance(11 * minute)
  await client.world.run(client.storage.maintain())
  expect(await refresh(client, range('sum(load)', 40))).toBe(0)
  await client.close()
})
