// Queries over downsampled blocks give about what the samples behind them give, at any zoom, and go on over the edge to
// raw samples.
import { describe, expect, it } from 'vitest'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { downsample } from '../../../support/buckets/downsample.ts'
import { hour } from '../../../support/buckets/history.ts'
import { differences, histogramOf, QueryWorld, truth, within, type Series } from '../../../support/buckets/queries.ts'

const minute = 60_000
const rng = seededRng(3)
const times = Array.from({ length: 36 * 60 }, (_, i) => i * minute + 7_000)
/** The counters grow by about 10 per second, and `x` is reset twice. */
const grown = (i: number): number => i * 600 + rng.below(30)
const all: Series[] = [
  { labels: { __name__: 'x' }, samples: times.map((time, i) => [time, grown(((i + 200) % 700) + 1)]) },
  { labels: { __name__: 'g' }, samples: times.map((time, i) => [time, 1_000 + i / 4 + rng.below(4)]) },
  { labels: { __name__: 'h' }, samples: times.map((time, i) => [time, histogramOf(grown(i + 1))]) },
]
const at = (timeMs: number) => ({ startMs: timeMs, endMs: timeMs, stepMs: 0 })

/** Two blocks of 12 hours in this resolution, and then raw samples. */
async function world(resolutionMs: number): Promise<QueryWorld> {
  const made = new QueryWorld()
  for (const from of [0, 12, 24])
    await made.upload('eu a', all, from * hour, (from + 12) * hour, from < 24 ? resolutionMs : 0)
  return made
}

describe.each([
  ['5m', await world(5 * minute)],
  ['1h', await world(hour)],
])('resolution %s', (_, made) => {
  const check = async (query: string, range, tolerance: number): Promise<void> => {
    const { answer, warnings } = await made.query(query, range)
    expect(Object.keys(answer)).toHaveLength(1)
    expect([...differences(answer, truth(all, query, range), tolerance), ...warnings]).toEqual([])
  }

  it.each([
    ['count_over_time(g[2h])', 0],
    ['sum_over_time(g[2h])', 1e-9],
    ['avg_over_time(g[2h])', 1e-9],
    ['min_over_time(g[2h])', 0],
    ['max_over_time(g[2h])', 0],
    ['count_over_time(h[2h])', 0],
    ['sum_over_time(h[2h])', 1e-9],
  ])('whole windows: %s', (query, tolerance) =>
    check(query, { startMs: 2 * hour, endMs: 35 * hour, stepMs: hour }, tolerance),
  )

  it.each([
    ['g', 0.015],
    ['avg_over_time(g[10m])', 0.015],
    ['max_over_time(g[2m])', 0.02],
    ['count_over_time(g[10m])', 0.15],
    ['rate(x[5m])', 0.06],
    ['increase(x[3h])', 0.02],
    ['irate(x[5m])', 0.08],
    ['rate(h[5m])', 0.06],
    ['increase(h[3h])', 0.02],
  ])('zoomed in: %s', async (query, tolerance) => {
    await check(query, { startMs: 5 * hour + 10 * minute, endMs: 5 * hour + 40 * minute, stepMs: 15_000 }, tolerance)
    await check(query, at(5.5 * hour), tolerance)
    // over the edge between two blocks
    await check(query, { startMs: 11 * hour, endMs: 13 * hour, stepMs: 2 * minute }, tolerance)
    // at the edge to raw samples, a range may be off by one scrape interval
    await check(
      query,
      { startMs: 23 * hour, endMs: 28 * hour, stepMs: 2 * minute },
      query.includes('[5m]') ? 0.25 : tolerance,
    )
  })

  it('rates over resets', () =>
    check('rate(x[2h])', { startMs: 3 * hour, endMs: 35 * hour, stepMs: 13 * minute }, 0.02))
})

it('a counter with resets continues in the storage, which begins within a chunk as Thanos writes it', async () => {
  const made = new QueryWorld()
  const chunks = downsample(all[0]!.samples, 5 * minute, 10_000)
  const meta = { minTime: 0, maxTime: 36 * hour }
  await made.put([{ labels: all[0]!.labels, samples: [], chunks }], { cluster: 'eu', replica: 'a' }, meta, {
    resolutionMs: 5 * minute,
  })
  await made.history.list()
  made.localStartMs = 14 * hour
  made.local = within(all, 14 * hour, Infinity)
  const range = { startMs: 2 * hour, endMs: 35 * hour, stepMs: 30 * minute }
  expect(differences((await made.query('rate(x[1h])', range)).answer, truth(all, 'rate(x[1h])', range), 0.02)).toEqual(
    [],
  )
})

it('max_source_resolution chooses the blocks, and is never exceeded', async () => {
  const made = await world(hour)
  await made.upload('eu a', all, 12 * hour, 24 * hour)
  const range = { startMs: 6 * hour, endMs: 18 * hour, stepMs: 6 * hour }
  const isRaw = async (when, resolution?: number | 'auto') => {
    const { answer, warnings } = await made.query('g', when, { bucket: { resolution } })
    const raw = truth(all, 'g', when)['g']!
    return [
      [...raw].map(([time, value]) => (answer['g']?.has(time) ? answer['g'].get(time) === value : null)),
      warnings.length,
    ]
  }
  expect(await isRaw(range)).toEqual([[false, false, false], 0])
  expect(await isRaw(range, 'auto')).toEqual([[false, false, false], 0])
  expect(await isRaw(range, 0)).toEqual([[null, null, true], 1])
  expect(await isRaw(range, hour - 1)).toEqual([[null, null, true], 1])
  expect(await isRaw(at(18 * hour))).toEqual([[true], 0])
  expect(await isRaw(at(18 * hour), hour)).toEqual([[false], 0])
})
