// A series gives the same bits and statistics after others with the same timestamps as alone.
import { expect, it } from 'vitest'
import { seededRng } from '../../../src/core/base/rng.ts'
import { Budget, matrixSeries, plan, runQuery } from '../../../src/promql/engine.ts'
import { WindowSharing } from '../../../src/promql/functions/window-sharing.ts'
import { growthFactor } from '../../../src/promql/kernels/counter.ts'
import { allFeatures, parseExpr } from '../../../src/promql/parse/parse.ts'
import { parseSeriesDescription } from '../../../src/promql/promqltest/series-description.ts'
import { MemoryStorage } from '../../../src/promql/promqltest/storage.ts'

const range = { startMs: 0, endMs: 900_000, stepMs: 30_000, lookbackMs: 100_000, defaultSubqueryStepMs: 60_000 }
const [{ histogram }] = parseSeriesDescription('h {{count:3 sum:4 buckets:[1 2]}}').value.values

// Runs of series have the same times, which are regular or not. Counters are young or old, and some are reset
const rng = seededRng(1)
const storage = new MemoryStorage()
const all = []
for (let run = 0; run < 6; run++) {
  const times = Array.from({ length: 50 }, (_, i) => 7_000 + i * 15_000 + (run % 2) * rng.below(9_000))
  for (let i = 0; i < 5; i++) {
    const id = `${run}${i}`
    const hasHistogram = id === '22'
    let value = [0, -5, 1e6][rng.below(3)]
    const values = times.map(() => (value = rng.chance(0.01) ? 0 : value + rng.below(100) / 7))
    for (const [k, time] of times.entries())
      storage.append(['__name__', 'x', 'id', id], time, values[k], hasHistogram && k === 20 ? histogram : null)
    all.push({ id, times, values, hasHistogram })
  }
}

function run(text: string) {
  const { value, stats } = runQuery(plan(parseExpr(text, allFeatures).expr, range), storage, new Budget({ samplesMax: 1e7 })) // prettier-ignore
  return { series: matrixSeries(value), samples: stats.totalQueryableSamples, read: stats.samplesRead }
}

it.each(['rate(X[2m])', 'increase(X[40s])', 'delta(X[1m])', 'max_over_time(X[1m])', 'changes(X[1m] anchored)'])(
  '%s does not depend on the previous series',
  (template) => {
    const alone = all.map(({ id }) => run(template.replace('X', `x{id="${id}"}`)))
    expect(run(template.replace('X', 'x'))).toEqual({
      series: alone.flatMap(({ series }) => series),
      samples: alone.reduce((sum, { samples }) => sum + samples, 0),
      read: alone.reduce((sum, { read }) => sum + read, 0),
    })
  },
)

it('rate keeps a factor only where computing it again would give the same bits', () => {
  const rangeMs = 120_000
  const [isCounter, perSecond] = [true, true]
  const { series } = run('rate(x[2m])')
  for (const [i, { times, values, hasHistogram }] of all.entries()) {
    if (hasHistogram) continue
    const expected = []
    for (let endMs = range.startMs; endMs <= range.endMs; endMs += range.stepMs) {
      const inside = [...times.keys()].filter((k) => times[k] > endMs - rangeMs && times[k] <= endMs)
      if (inside.length < 2) continue
      const [a, b] = [inside[0], inside.at(-1)]
      let growth = values[b] - values[a]
      for (let k = a + 1; k <= b; k++) if (values[k] < values[k - 1]) growth += values[k - 1]
      expected.push(growth * growthFactor(growth, values[a], times[a], times[b], b - a, endMs, rangeMs, isCounter, perSecond)) // prettier-ignore
    }
    expect([...series[i].values]).toEqual(expected)
  }
})

it("does not take another query's times for those of its own windows", () => {
  const [paused, other] = [new WindowSharing(10), new WindowSharing(10)]
  const [own, others] = [Float64Array.of(1, 2, 3), Float64Array.of(4, 5, 6)]
  paused.remember(own, 3)
  expect([paused.fits(own, 3), paused.fits(others, 3)]).toEqual([true, false])
  other.remember(others, 3)
  expect([paused.fits(others, 3), other.fits(others, 3)]).toEqual([false, true])
})
