// Two servers that scrape the same targets are one to queries: no gap while either had data, and no false reset or
// burst of a counter.
import { describe, expect, it } from 'vitest'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { hour } from '../../../support/buckets/history.ts'
import {
  differences,
  histogramOf,
  outside,
  QueryWorld,
  truth,
  within,
  type Series,
} from '../../../support/buckets/queries.ts'
import { repetitions } from '../../../support/long-tests.ts'

const minute = 60_000
const endMs = 12 * hour

/** What a replica scrapes at its offset within the minute. The counters grow by 10 per second. */
function scraped(offsetMs: number, shift = 0): Series[] {
  const times = Array.from({ length: endMs / minute }, (_, i) => i * minute + offsetMs)
  return [
    { labels: { __name__: 'x' }, samples: times.map((time) => [time, 1e6 + shift + time / 100]) },
    { labels: { __name__: 'h' }, samples: times.map((time) => [time, histogramOf(1e6 + shift + time / 100)]) },
  ]
}
const steady = scraped(7_000)
const range = { startMs: 2 * hour, endMs: endMs - hour, stepMs: 2 * minute }

async function pair(
  cluster: string,
  a: readonly Series[],
  b: readonly Series[],
  resolutionsMs = [0, 0],
): Promise<QueryWorld> {
  const made = new QueryWorld()
  await made.upload(`${cluster} a`, a, 0, endMs, resolutionsMs[0])
  await made.upload(`${cluster} b`, b, 0, endMs, resolutionsMs[1])
  return made
}

async function check(
  made: QueryWorld,
  queries: Record<string, number>,
  when = range,
  expected = steady,
): Promise<void> {
  for (const [query, tolerance] of Object.entries(queries)) {
    const { answer, warnings } = await made.query(query, when)
    expect([...differences(answer, truth(expected, query, when), tolerance), ...warnings], query).toEqual([])
  }
}

describe.each([
  ['the same', 0],
  ['a lower', -5_000],
  ['a higher', 5_000_000],
])('replica b has %s counter', (_, shift) => {
  const a = outside(steady, 4 * hour + 10 * minute, 7 * hour + 50 * minute)
  const b = outside(scraped(31_000, shift), 9 * hour, 10 * hour)
  const rates = {
    'sum(rate(x[5m]))': 1e-9,
    'sum(irate(x[5m]))': 1e-9,
    'sum(rate(h[5m]))': 1e-9,
    'sum(resets(x[1h]))': 0,
    'count(x)': 0,
  }

  it.each(['eu', 'us'])('in blocks of cluster %s', async (cluster) => {
    await check(await pair(cluster, a, b), { ...rates, 'sum(count_over_time(x[1m]))': 0 })
  })

  it('in its blocks, and this server has its gap in the storage', async () => {
    const made = await pair('eu', a, b)
    made.localStartMs = hour
    made.local = within(a, hour, Infinity)
    await check(made, rates)
    for (const timeMs of [4 * hour + 12 * minute, 6 * hour, 7 * hour + 51 * minute])
      await check(made, rates, { startMs: timeMs, endMs: timeMs, stepMs: 0 })
  })

  it('and takes over without overlap', async () => {
    await check(await pair('us', within(steady, 0, 5 * hour), within(scraped(31_000, shift), 5 * hour, endMs)), rates)
  })

  it.each([
    [5 * minute, 5 * minute],
    [hour, hour],
    [hour, 0],
    [0, 5 * minute],
    [5 * minute, hour],
  ])('in resolutions %i and %i', async (...resolutionsMs) => {
    const made = await pair('us', a, b, resolutionsMs)
    const queries = { 'sum(rate(x[2h]))': 0.02, 'sum(rate(x[10m]))': 0.2, 'sum(rate(h[2h]))': 0.02, 'count(x)': 0 }
    await check(made, queries, { ...range, startMs: 3 * hour, stepMs: 7 * minute })
    await check(made, { 'sum(count_over_time(x[8h]))': 0.05 }, { startMs: 10 * hour, endMs: 10 * hour, stepMs: 0 })
  })
})

it('real resets stay, and a counter that both replicas see keeps its exact growth', async () => {
  for (let seed = 0; seed < repetitions(8); seed++) {
    const rng = seededRng(seed)
    // The target changes only between the scrapes of a minute, so both replicas see the same values
    let value = 0
    const values = Array.from(
      { length: endMs / minute },
      () => (value = rng.chance(0.02) ? 0 : value + rng.below(3) ** 5),
    )
    const seen = (offsetMs: number): Series[] => [
      { labels: { __name__: 'x' }, samples: values.map((one, i) => [i * minute + offsetMs, one]) },
    ]
    let a = seen(7_000)
    let b = seen(7_000 + rng.below(20_000))
    for (let from = hour; from < endMs - hour; from += hour) {
      const outage = [from + rng.below(20) * minute, from + (20 + rng.below(35)) * minute] as const
      if (rng.chance(0.6)) a = outside(a, ...outage)
      else b = outside(b, ...outage)
    }
    const queries = {
      'sum(resets(x[1h]))': 0,
      'sum(x)': 0,
      'sum(increase(x[2h]))': 0.01,
      'sum(count_over_time(x[10m]))': 0,
    }
    await check(await pair('us', a, b), queries, { ...range, stepMs: 5 * minute }, seen(7_000))
  }
})

it('the partner fills a gap soon after both were down', async () => {
  const both = (all: readonly Series[]) => outside(all, 2 * hour, 5 * hour)
  const made = await pair('us', outside(both(steady), 6 * hour, 7 * hour), both(scraped(31_000)))
  await check(made, { 'count(count_over_time(x[1m]))': 0 }, range, both(steady))
})

it('a failed scrape of one replica does not end a series, but the end of the target does', async () => {
  const ended = (offsetMs: number, failedMs = -1): Series[] => {
    const { labels, samples } = within(scraped(offsetMs), 0, 5 * hour)[0]!
    const marked = samples.map(([time, value]) => [time, time === failedMs + offsetMs ? 'stale' : value] as const)
    return [{ labels, samples: [...marked, [5 * hour + offsetMs, 'stale']] }]
  }
  await check(await pair('us', ended(7_000, 3 * hour), ended(31_000, 4 * hour)), { 'count(x)': 0 }, range, ended(7_000))
})

it('the bucket is not read while the storage has no gap, nor for rules', async () => {
  const made = await pair('eu', steady, scraped(31_000))
  made.localStartMs = 0
  made.local = steady
  await check(made, { x: 0, 'rate(x[5m])': 0, 'count_over_time(x[1h])': 0 })
  made.local = outside(steady, 4 * hour, 5 * hour)
  await made.query('increase(x[10h])', { startMs: endMs, endMs, stepMs: 0 }, { form: 'vector' })
  expect(made.calls).toBe(0)
})

it('dedup=false and replicaLabels[] decide which servers are merged', async () => {
  const made = await pair('eu', steady, scraped(31_000))
  await made.upload('us a', steady, 0, endMs)
  const seriesOf = async (query: string, replicaLabels?: string[]) =>
    Object.keys((await made.query(query, range, { bucket: { replicaLabels } })).answer).sort()
  expect(await seriesOf('x')).toEqual(['x', 'x{cluster="us"}'])
  expect(await seriesOf('x', [])).toEqual(['x', 'x{cluster="eu", replica="b"}', 'x{cluster="us", replica="a"}'])
  expect(await seriesOf('x', ['cluster'])).toEqual(['x', 'x{replica="b"}'])
  expect(await seriesOf('x', ['cluster', 'replica'])).toEqual(['x'])
  expect(await seriesOf('x{replica="b"}')).toEqual(['x'])
})
