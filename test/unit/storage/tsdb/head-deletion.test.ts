import { expect, it } from 'vitest'
import { SampleColumns } from '../../../../src/core/model/samples.ts'
import { deleteSamples } from '../../../../src/storage/tsdb/head/delete.ts'
import { readSeries } from '../../../../src/storage/tsdb/head/read.ts'
import { applyNext, deletionOf, startParts, timesOf } from '../../../support/storage/worker-parts.ts'
import { counterOf } from '../../../support/tsdb/histograms.ts'

it.each([
  { startMs: 0, endMs: 9, left: [10, 15, 20, 30], rewritten: 0 },
  { startMs: 0, endMs: 10, left: [15, 20, 30], rewritten: 1 },
  { startMs: 11, endMs: 19, left: [10, 20, 30], rewritten: 0 },
  { startMs: 20, endMs: 20, left: [10, 15, 30], rewritten: 1 },
  { startMs: 30, endMs: 99, left: [10, 15, 20], rewritten: 1 },
  { startMs: 0, endMs: 99, left: [], rewritten: 1 },
])('deleting from $startMs to $endMs leaves $left, of which 15 came late', ({ startMs, endMs, left, rewritten }) => {
  const { head, shards } = startParts(undefined, { ids: [0, 1], shardsTotal: 2 })
  const shard = shards.get(1)
  applyNext(shard, { names: ['b', 'a'], samples: [[0, 20], [1, 10], [1, 20], [1, 30]] }) // prettier-ignore
  applyNext(shard, { samples: [[1, 15]], lateMs: 100 })
  expect([0, 1].map((id) => deleteSamples(head, id, deletionOf('a', startMs, endMs)))).toEqual([0, rewritten])
  // Deleted samples do not return when they are sent again
  applyNext(shard, { samples: [[1, 20], [1, 30], [1, 40]] }) // prettier-ignore
  expect(timesOf(shard)).toEqual({ a: [...left, 40], b: [20] })
})

it('each series keeps its own floats and histograms, and its open chunk', () => {
  const { head, shard } = startParts()
  applyNext(shard, { names: ['a', 'b'], samples: [[0, 1, 5], [0, 2, 6], [1, 1, 7], [1, 4, 8]] }) // prettier-ignore
  head.appendHistogram(0, 3, counterOf(Float64Array.of(9)), -Infinity)
  expect(deleteSamples(head, 0, { matchers: [], startMs: 1, endMs: 1 })).toBe(2)
  const a = new SampleColumns()
  const b = new SampleColumns()
  for (const [series, columns] of [a, b].entries()) readSeries(head, series, 0, 9, columns)
  expect([timesOf(shard), a.values[0], a.histograms[1].count, b.values[0]]).toEqual([{ a: [2, 3], b: [4] }, 6, 9, 8])
  expect(head.chunks.live).toBe(1)
})
