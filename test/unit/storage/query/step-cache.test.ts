import { expect, it } from 'vitest'
import { memoryBudget } from '../../../../src/core/base/memory/memory-budget.ts'
import { emptyVector } from '../../../../src/promql/vector.ts'
import { StepCache } from '../../../../src/storage/query/reuse/step-cache.ts'

const memory = memoryBudget(1 << 30)

function resultOf({ steps = 10_000, samplesRead = 1e6 } = {}) {
  const columns = { values: new Float64Array(steps), presence: new Uint8Array(steps).fill(1) }
  const vector = { ...emptyVector(steps), ...columns, length: 1, labels: [['job', 'a']] }
  const result = { kind: 'matrix', grid: { startMs: 0, stepMs: 1, steps }, vector, order: Int32Array.of(0) } as const
  const cost = { peakSamples: 0, series: 1, samplesRead }
  const changes = { versions: [], untrackedFromMs: Infinity, changedFromMs: Infinity }
  return [result, { ...changes, annotations: '', cost, discardReason: null }] as const
}

const keep = (cache: StepCache, key: string, options = {}): void => cache.keep(key, ...resultOf(options))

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

/** A cache with a clock, and dashboards of 100 panels that are each too large for it. */
function dashboards() {
  let nowMs = 0
  const cache = new StepCache({ monotonicMs: () => nowMs }, { memory, workers: 2 })
  const keysOf = (range: string) => panels.map((panel) => `${range} ${panel}`)
  return {
    kept: (range: string) => keysOf(range).filter((key) => cache.hold(key) !== null),
    refresh(range: string, atMs: number, { viewers = 1 } = {}) {
      nowMs = atMs
      for (const key of keysOf(range))
        for (let i = 0; i < viewers; i++) {
          nowMs += 10
          keep(cache, key, { samplesRead: 10 })
        }
    },
  }
}

it('gives the room of a range that the user has left to the next one, after two missed refreshes', () => {
  const { kept, refresh } = dashboards()
  for (const atMs of [0, 30_000, 60_000]) refresh('day', atMs)
  const fitting = kept('day').length
  expect(fitting).toBeGreaterThan(10)

  for (const atMs of [70_000, 100_000]) refresh('hour', atMs)
  expect([kept('day').length, kept('hour').length]).toEqual([fitting, 0])
  for (const atMs of [130_000, 160_000]) refresh('hour', atMs)
  expect(kept('day')).toEqual([])
  expect(kept('hour').length).toBeGreaterThanOrEqual(fitting - 1)
})

it('keeps a dashboard that is refreshed slowly, beside a quick one', () => {
  const { kept, refresh } = dashboards()
  for (const atMs of [0, 300_000]) refresh('slow', atMs)
  const fitting = kept('slow')
  for (let atMs = 305_000; atMs < 600_000; atMs += 5_000) refresh('quick', atMs)
  expect(kept('slow')).toEqual(fitting)
})

it('keeps the same part of a dashboard that several viewers refresh at once', () => {
  const { kept, refresh } = dashboards()
  refresh('day', 0, { viewers: 3 })
  const fitting = kept('day')
  expect(fitting[0]).toBe('day panel 0')
  for (const atMs of [60_000, 120_000, 180_000]) {
    refresh('day', atMs, { viewers: 3 })
    refresh('other', atMs + 30_000)
    expect(kept('day')).toEqual(fitting)
  }
})

it('says why it lacks a result', () => {
  const cache = newCache()
  const why = (key: string, options = {}) => cache.whyMissing(key, ...resultOf(options))
  cache.noteSliced('pods')
  expect([why('new'), why('new', { steps: 100_000 }), why('pods')]).toEqual(['notKept', 'tooLarge', 'sliced'])

  for (const key of panels) for (let i = 0; i < 2; i++) keep(cache, key)
  expect(why('new')).toBe('cacheFull')
})
