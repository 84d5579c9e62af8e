import { expect, it } from 'vitest'
import { ExemplarRing } from '../../../../src/storage/tsdb/head/exemplars.ts'

it('keeps no exemplar with two labels of a name', () => {
  const ring = new ExemplarRing(10)
  const add = (timeMs: number, ...labels: string[]): boolean =>
    ring.add(1, { labels, value: 1, timeMs, hasTime: true }, 0)
  expect([add(1, 'a', 'b', 'b', 'a'), add(2, 'a', '1', 'b', '2', 'a', '3'), add(3)]).toEqual([true, true, true])
  expect([...ring.entries()].map(({ exemplar }) => exemplar.timeMs)).toEqual([1, 3])
})

it('stores exemplars of one millisecond once, however often they are scraped', () => {
  const ring = new ExemplarRing(10)
  for (let scrape = 0; scrape < 3; scrape++)
    for (const [id, value] of [1, 2, 2].entries())
      ring.add(1, { labels: ['id', String(id)], value, timeMs: 5, hasTime: true }, 0)
  expect(ring.size).toBe(3)
})

it('keeps a late exemplar within the out-of-order window, once and in the order of time', () => {
  const ring = new ExemplarRing(10)
  const add = (timeMs: number): boolean => ring.add(1, { labels: [], value: 1, timeMs, hasTime: true }, 0, 10)
  expect([100, 91, 90, 91, 105, 100].map(add)).toEqual([true, true, false, true, true, true])
  expect(ring.select(new Set([1]), 0, 200).get(1)).toMatchObject([{ timeMs: 91 }, { timeMs: 100 }, { timeMs: 105 }])
})

it('an exemplar without a time repeats only another one without', () => {
  const ring = new ExemplarRing(10)
  for (const timeMs of [1, 2, 3]) ring.add(1, { labels: [], value: 1, timeMs, hasTime: timeMs === 1 }, 0)
  expect([...ring.entries()].map(({ exemplar }) => exemplar.timeMs)).toEqual([1, 2])
})
