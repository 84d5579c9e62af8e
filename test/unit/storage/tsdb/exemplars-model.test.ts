import { expect, it } from 'vitest'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { ExemplarRing } from '../../../../src/storage/tsdb/head/exemplars.ts'
import { modelSeed, pick } from '../../../support/tsdb/series-model.ts'

it('the ring has the newest exemplars while it wraps around, is resized and forgets series', () => {
  const rng = seededRng(modelSeed)
  let capacity = 5
  const ring = new ExemplarRing(capacity)
  // A forgotten exemplar leaves a gap
  let model: ({ series: number; timeMs: number } | null)[] = []
  for (let timeMs = 1; timeMs < 1000; timeMs++) {
    const series = rng.below(6)
    if (rng.chance(0.05)) {
      ring.resize((capacity = pick(rng, [0, 1, 5, 6, 30])))
      model = model.filter((one) => one !== null)
    } else if (rng.chance(0.04)) {
      ring.forget(new Set([series]))
      model = model.map((one) => (one?.series === series ? null : one))
    } else {
      ring.add(series, { labels: [], value: 1, timeMs, hasTime: true }, 0)
      model.push({ series, timeMs })
    }
    model = model.slice(Math.max(0, model.length - capacity))
    const wanted = model.filter((one) => one !== null)
    expect(Array.from(ring.entries(), (entry) => ({ series: entry.series, timeMs: entry.exemplar.timeMs }))).toEqual(
      wanted,
    )
    expect([ring.size, ring.series]).toEqual([wanted.length, new Set(wanted.map((one) => one.series)).size])
  }
})
