// Posting lists against a Map of sets. A list changes its form at 2, at each power of two and at 4,097 series;
// the first page has room for 256.
import { describe, expect, it } from 'vitest'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { LabelLists } from '../../../../src/storage/tsdb/head/label-lists.ts'
import { intersect, Postings } from '../../../../src/storage/tsdb/head/postings.ts'

const sizes = [0, 1, 2, 3, 4, 5, 8, 9, 128, 129, 255, 256, 257, 512, 513, 2048, 2049, 4095, 4096, 4097, 5200]

/** Postings as a start builds them from a snapshot. @param pairsOf by series. */
function restored(pairsOf: readonly number[][], pairs: number) {
  const lists = new LabelLists()
  lists.grow(pairsOf.length)
  const uses = new Uint32Array(pairs)
  for (const own of pairsOf) for (const pair of own) uses[pair]++
  const ids = Uint32Array.from({ length: pairs }, (_, pair) => pair)
  lists.setAll(0, pairsOf.length, Uint32Array.from(pairsOf.flatMap((own) => [own.length, ...own])), ids)
  const postings = new Postings()
  postings.expect(ids, uses)
  postings.build(pairsOf.length, pairs, lists)
  return postings
}

function expectSame(postings: Postings, model: readonly Set<number>[]) {
  expect(model.map((_, pair) => [postings.count(pair), postings.list(pair).join()])).toEqual(
    model.map((set) => [set.size, Uint32Array.from(set).sort().join()]),
  )
}

describe('posting lists', () => {
  it.each(sizes)(
    'are right after a restore whose first list has %i series, and while they grow and shrink',
    (first) => {
      const rng = seededRng(first)
      const lengths = [first, ...Array.from({ length: 24 }, () => sizes[rng.below(sizes.length)])]
      let count = Math.max(...lengths)
      const pairsOf = Array.from({ length: count }, (_, series) =>
        [...lengths.keys()].filter((pair) => series < lengths[pair]),
      )
      const model = lengths.map((length) => new Set(Array.from({ length }, (_, series) => series)))
      const postings = restored(pairsOf, lengths.length)
      expectSame(postings, model)
      for (let round = 0; round < 3; round++) {
        const share = [0.001, 0.5, 0.99][rng.below(3)]
        const keep = Uint8Array.from({ length: count }, () => (rng.chance(share) ? 0 : 1))
        const free = [...keep.keys()].filter((series) => keep[series] === 0)
        model.forEach((set, pair) => {
          postings.filter(pair, keep)
          for (const series of free) set.delete(series)
        })
        expectSame(postings, model)
        // New series take the numbers of removed ones first, so lists grow out of order
        const shares = model.map(() => rng.next() ** 3)
        for (let added = rng.below(3000); added > 0; added--) {
          const series = free.pop() ?? count++
          model.forEach((set, pair) => {
            if (!rng.chance(shares[pair])) return
            postings.add(pair, series)
            set.add(series)
          })
        }
        expectSame(postings, model)
      }
    },
  )

  it.each([31, 32, 33, 1000])('intersect when one is %i times as long as the other', (factor) => {
    const rng = seededRng(factor)
    const drawn = (length: number) => {
      const set = new Set<number>()
      while (set.size < length) set.add(rng.below(factor * 40))
      return Uint32Array.from(set).sort()
    }
    const short = drawn(20)
    const long = drawn(20 * factor)
    const wanted = short.filter((series) => long.includes(series))
    expect(wanted.length).toBeGreaterThan(0)
    expect(short.subarray(0, intersect(long, short, short))).toEqual(wanted)
  })
})

it.each([254, 255, 256, 257, 2000])('the first series of a head keeps all of its %i labels', (labels) => {
  const lists = new LabelLists()
  const pairs = Array.from({ length: labels }, (_, pair) => pair + 1)
  lists.set(0, pairs)
  lists.set(1, [7, 8])
  expect([lists.equals(0, pairs), lists.equals(1, [7, 8])]).toEqual([true, true])
})
