// Random dashboards are refreshed while samples arrive, late or in time, and while the storage deletes, cuts, merges
// and expires them. Every response must be that of the same query without reuse.
import { expect, it } from 'vitest'
import { seededRng, type Rng } from '../../src/core/base/rng.ts'
import { parseTestHistogram } from '../../src/promql/promqltest/series-description.ts'
import { variants } from '../support/long-tests.ts'
import { dataMinutes, dataStartMs, randomQuery, randomSeries } from '../support/promql/cases.ts'
import { randomHistogramQuery } from '../support/promql/histogram-cases.ts'
import { RefreshingClient, type Sample } from '../support/storage/refreshing-client.ts'
import { resize, smallWorld } from '../support/storage/world.ts'

const minute = 60_000

/** These depend on the range, or nearly do. Random queries seldom contain them. */
const chosen = [
  'avg by (job) (memory)',
  'avg(rate(requests_total[5m]))',
  'stddev(memory)',
  'sum(rate(requests_total[3m]))',
  'topk(2, round(memory, 100))',
  'bottomk(3, sum by (job, instance) (resets(requests_total[5m])))',
  'topk(2, sum by (job, instance) (memory{instance!="a"}))',
  'limitk(2, memory)',
  'rate(memory[2m])',
  'sum_over_time(memory[20m])',
  'avg_over_time(memory[20m])',
  'count_over_time(memory[range()])',
  'memory * step()',
  'memory - start()',
  'max_over_time(sum by (job) (memory)[20s:7s])',
  'rate(requests_total[3m] anchored)',
  'rate(requests_total[3m] smoothed)',
  'histogram_quantile(0.9, sum by (job) (rate(latency[5m])))',
  'histogram_count(sum(rate(latency[5m])))',
]

/** Counters with resets. The instance `c` has wider buckets. */
function randomHistograms(rng: Rng) {
  return ['a', 'b', 'c', 'd', 'e'].map((instance, i) => {
    let counts = [0, 0, 0]
    const samples = Array.from({ length: 2 * dataMinutes }, (_, k) => {
      const isReset = rng.chance(0.03)
      counts = counts.map((count) => (isReset ? 0 : count) + rng.below(9))
      const count = counts[0] + counts[1] + counts[2]
      const text = `{{schema:${instance === 'c' ? 0 : 1} count:${count} sum:${count / 7} buckets:[${counts.join(' ')}]}}`
      return { timeMs: dataStartMs + k * 30_000 + i * 1_234, histogram: parseTestHistogram(text).value.histogram }
    })
    return { labels: { __name__: 'latency', job: instance === 'c' ? 'web' : 'api', instance }, samples }
  })
}

/** Most samples arrive at once, those of some series minutes later, and a few at any time. */
function arrivals(rng: Rng): (Sample & { arrivalMs: number })[] {
  return [...randomSeries(rng), ...randomHistograms(rng)].flatMap(({ labels, samples }) => {
    const lagMs = rng.chance(0.05) ? rng.below(4 * minute) : 0
    return samples.map((sample) => {
      const lateMs = rng.chance(0.001) ? rng.below(20 * minute) : 0
      return { ...sample, labels, arrivalMs: sample.timeMs + lagMs + lateMs }
    })
  })
}

function randomPanels(rng: Rng) {
  const floats = Array.from({ length: 16 }, () => randomQuery(rng))
  const histograms = Array.from({ length: 4 }, () => randomHistogramQuery(rng))
  return [...chosen, ...floats, ...histograms].map((query) => ({
    query,
    stepMs: [10_000, 15_000, 30_000, 47_000][rng.below(4)],
    lengthMs: (10 + rng.below(20)) * minute,
    // Some dashboards show a range that has not ended yet
    aheadMs: rng.chance(0.15) ? 5 * minute : 0,
    limit: rng.chance(0.1) ? 2 : 0,
    asColumns: rng.chance(0.3),
  }))
}

const first = Number(process.env['SEED'] ?? 1)
const seeds = Array.from({ length: 40 }, (_, i) => first + i)

it.each(variants(seeds, 2))('a refreshed dashboard equals a fresh one, seed %i', async (seed) => {
  const rng = seededRng(seed)
  const client = await RefreshingClient.open(dataStartMs, {
    world: {
      workers: 3,
      scaling: {},
      chunkRangeMs: 12 * minute,
      blocks: { ...smallWorld.blocks, maxBlockMs: 36 * minute, retentionMs: rng.chance(0.5) ? 15 * minute : 0 },
    },
    service: {
      samplesMax: rng.chance(0.3) ? 1_500 : 1e6,
      // Some queries exceed this limit, and many come close to it
      costLimits: () => (seed % 4 === 3 ? { seriesMax: 8 + (seed % 7), samplesReadMax: 0, durationMaxMs: 0 } : null),
    },
  })
  const { world, storage } = client
  if (seed % 2 === 0) await resize(world, storage, 3)
  const panels = randomPanels(rng)
  let pending = arrivals(rng).sort((a, b) => a.timeMs - b.timeMs)
  const reusing = []

  await world.clock.advance(15 * minute)
  while (world.clock.nowMs() < dataStartMs + (dataMinutes + 2) * minute) {
    await world.clock.advance(rng.below(150_000))
    const nowMs = world.clock.nowMs()
    await client.write(pending.filter(({ arrivalMs }) => arrivalMs <= nowMs))
    pending = pending.filter(({ arrivalMs }) => arrivalMs > nowMs)

    if (rng.chance(0.08)) {
      const fromMs = nowMs - rng.below(25 * minute)
      const matchers = [{ name: 'instance', kind: '=' as const, value: 'abc'[rng.below(3)] }]
      await world.run(storage.appender.deleteSeries(matchers, fromMs, fromMs + 3 * minute))
    }
    if (rng.chance(0.2)) await world.run(storage.maintain())
    if (rng.chance(0.05)) await resize(world, storage, 1 + rng.below(3))
    // Cuts and merges change the last bits of a mean, so they must not happen between the two requests
    await world.clock.advance(1_000)

    for (const { lengthMs, aheadMs, ...panel } of panels) {
      const aligned = (timeMs: number): number => Math.floor(timeMs / panel.stepMs) * panel.stepMs
      const input = { ...panel, startMs: aligned(nowMs - lengthMs), endMs: aligned(nowMs + aheadMs) }
      const { response, fresh, reusedSteps } = await client.refresh(input)
      expect(response, JSON.stringify({ ...input, reusedSteps })).toEqual(fresh)
      if (reusedSteps > 0) reusing.push(input)
    }
  }

  expect(reusing.length).toBeGreaterThan(100)
  // Each worker checks one in 101 of its own reuses, so the refreshes above may all have escaped a check
  for (let i = 0; i < 2 * 101 && client.metric('checks_total', 'equal') === 0; i++) await client.refresh(reusing.at(-1))
  expect(client.metric('checks_total', 'equal')).toBeGreaterThan(0)
  expect([...client.errors, ...world.errors]).toEqual([])
  await client.close()
})
