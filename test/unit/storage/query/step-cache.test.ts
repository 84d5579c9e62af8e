import { expect, it } from 'vitest'
import { memoryBudget } from '../../../../src/core/base/memory/memory-budget.ts'
import { emptyVector } from '../../../../src/promql/vector.ts'
import { StepCache } from '../../../../src/storage/query/reuse/step-cache.ts'

const memory = memoryBudget(1 << 30)

function keep(cache: StepCache, key: string, { steps = 10_000, samplesRead = 1e6 } = {}): void {
  const columns = { values: new Float64Array(steps), presence: new Uint8Array(steps).fill(1) }
  const vector = { ...emptyVector(steps), ...columns, length: 1, labels: [['job', 'a']] }
  const result = { kind: 'matrix', grid: { startMs: 0, stepMs: 1, steps }, vector, order: Int32Array.of(0) } as const
  const cost = { peakSamples: 0, series: 1, samplesRead }
  cache.keep(key, result, { versions: [], untrackedFromMs: Infinity, changedFromMs: Infinity, annotations: '', cost })
}

const newCache = () => new StepCache({ monotonicMs: () => 0 }, { memory, workers: 2 })
const panels = Array.from({ length: 100 }, (_, i) => `panel ${i}`)

it('keeps the same part of a dashboard that does not fit, whatever else is asked', () => {
  const cache = newCache()
  const kept = () => panels.filter((key) => cache.hold(key) !== null)
  const refresh = () => panels.forEach((key) => keep(cache, key, { samplesRead: 10 }))
  refresh()
  expect(kept()).toEqual([])

  refresh()
  const fitting = kept()
  expect(fitting.length).toBeGreaterThan(10)
  for (let i = 0; i < 100; i++) keep(cache, `once ${i}`)
  refresh()
  expect(kept()).toEqual(fitting)
  expect(cache.bytes).toBeLessThanOrEqual(memory.cacheBytes / 20 / 2)
})

it('keeps the result of an expensive query at once, unless it is very large', () => {
  const cache = newCache()
  keep(cache, 'expensive')
  keep(cache, 'large', { steps: 100_000 })
  expect([cache.hold('expensive') !== null, cache.hold('large') !== null]).toEqual([true, false])
})
