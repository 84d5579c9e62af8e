// The series of a remote-write endpoint against a Map, with labels that fill, exceed and free its pages.
import { expect, it } from 'vitest'
import { SentSeries } from '../../../../src/storage/remote-write/sent-series.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { expectSameLines, modelSeed, pick } from '../../../support/tsdb/series-model.ts'

it.each([false, true])(
  'every series keeps its labels while others come and go, shared by publishers: %s',
  (isShared) => {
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
        const { bytes, start, end } = sent.encodedLabels(series)
        return Buffer.from(bytes.buffer, start, end - start).toString()
      }
      expectSameLines(
        held.map(({ series }) => formOf(series)),
        held.map(({ text }) => text),
      )
      expect(new Set(held.map(({ series }) => series)).size).toBe(
        isShared ? new Set(held.map(({ text }) => text)).size : held.length,
      )
      const share = pick(rng, [0.3, 0.9, 1])
      const gone = new Set(held.filter(() => rng.chance(share)))
      for (const { series } of gone) sent.remove(series, round * 400_000)
      held = held.filter((one) => !gone.has(one))
    }
  },
)

it('a few lasting series do not hold the memory of those that came and went', () => {
  const sent = new SentSeries()
  const textOf = (n: number): string => `${n}`.padEnd(200, '.')
  const lasting = new Map<number, string>()
  for (let round = 0; round < 50; round++) {
    const added = Array.from({ length: 2_000 }, (_, i) => sent.add(Buffer.from(textOf(round * 2_000 + i)), i))
    added.forEach((series, i) => (i % 200 === 0 ? lasting.set(series, textOf(round * 2_000 + i)) : sent.remove(series)))
  }
  const pages = new Set<Uint8Array>()
  for (const [series, text] of lasting) {
    const { bytes, start, end } = sent.encodedLabels(series)
    expect(Buffer.from(bytes.subarray(start, end)).toString()).toBe(text)
    pages.add(bytes)
  }
  // At most 2,500 series exist at a time, with 500 kB of labels.
  expect([...pages].reduce((sum, { length }) => sum + length, 0)).toBeLessThan(2_000_000)
})
