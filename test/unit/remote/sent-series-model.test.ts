// The series of a remote-write endpoint against a Map, with labels that fill, exceed and free its pages.
import { expect, it } from 'vitest'
import { SentSeries } from '../../../actors/remote-write/sent-series.ts'
import { seededRng } from '../../../src/base/rng.ts'
import { expectSameLines, modelSeed, pick } from '../../support/tsdb/series-model.ts'

it.each([false, true])('every series keeps its labels while others come and go, shared by publishers: %s', (isShared) => {
  const rng = seededRng(modelSeed)
  const sent = new SentSeries(isShared)
  let held: { series: number; text: string }[] = []
  for (const [round, count] of [1024, 1, 3000, 10, 2000, 2000].entries()) {
    for (let i = 0; i < count; i++) {
      const n = rng.below(5000)
      const text = `${n}`.padEnd(n % 700 === 0 ? (256 << 10) + (n % 3) - 1 : n % 400, '.')
      // Few different hashes, so that they collide
      held.push({ series: sent.add(Buffer.from(text), n % 1500), text })
    }
    const formOf = (series: number): string => {
      const { bytes, start, end } = sent.form(series)
      return Buffer.from(bytes.buffer, start, end - start).toString()
    }
    expectSameLines(
      held.map(({ series }) => formOf(series)),
      held.map(({ text }) => text),
    )
    expect(new Set(held.map(({ series }) => series)).size).toBe(isShared ? new Set(held.map(({ text }) => text)).size : held.length)
    const share = pick(rng, [0.3, 0.9, 1])
    const gone = new Set(held.filter(() => rng.chance(share)))
    for (const { series } of gone) sent.remove(series, round * 400_000)
    held = held.filter((one) => !gone.has(one))
  }
})
