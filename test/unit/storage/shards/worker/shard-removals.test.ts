// When samples and series leave the head of a shard.
import { expect, it } from 'vitest'
import { silentLogger } from '../../../../../src/core/base/logger.ts'
import { finishSteps } from '../../../../../src/core/base/steps.ts'
import { staleNaN } from '../../../../../src/core/model/staleness.ts'
import { Shard } from '../../../../../src/storage/shards/worker/shard.ts'
import { applyNext, deletionOf, startParts, timesOf, windowMs } from '../../../../support/storage/worker-parts.ts'

it.each([
  { name: 'not near at first', spanMs: 170_000, isNear: false, isDue: false },
  { name: 'near in the last ten seconds', spanMs: 170_001, isNear: true, isDue: false },
  { name: 'not due at a window and a half', spanMs: 180_000, isNear: true, isDue: false },
  { name: 'due after that', spanMs: 180_001, isNear: true, isDue: true },
])('with windows of two minutes, a cut is $name', ({ spanMs, isNear, isDue }) => {
  const { shard } = startParts()
  applyNext(shard, {
    names: ['a'],
    samples: [
      [0, 250_000],
      [0, 250_000 + spanMs],
    ],
  })
  expect([shard.cutIsNear, shard.windowPassed, shard.windowStart, shard.minValidMs]).toEqual([
    isNear,
    isDue,
    240_000,
    190_000 + spanMs,
  ])
})

it.each([
  { name: 'waits if there is enough memory', headBytesMax: 1e6, oldestMs: 119_999, isDue: false },
  { name: 'is cut early if memory is short', headBytesMax: 500, oldestMs: 119_999, isDue: true },
  { name: 'is not cut before it is closed', headBytesMax: 500, oldestMs: 120_000, isDue: false },
])('a window $name', ({ headBytesMax, oldestMs, isDue }) => {
  const { shard } = startParts()
  applyNext(shard, {
    names: ['a'],
    samples: [
      [0, oldestMs],
      [0, 180_000],
    ],
    limits: { headBytesMax },
  })
  expect(shard.windowPassed).toBe(isDue)
})

it('a cut drops old samples and the series that nobody uses, and its window stays closed after a restart', () => {
  const { shard, exemplars, snapshots, disk } = startParts()
  applyNext(shard, {
    names: ['a', 'b', 'c'],
    samples: [
      [0, 1],
      [1, 1],
      [2, 1],
      [0, windowMs + 1],
    ],
    exemplars: [[1, 1]],
  })
  applyNext(shard, { released: [0, 1] })
  for (const endMs of [windowMs, 0]) finishSteps(shard.dropUntil(endMs))
  expect([timesOf(shard), exemplars.size]).toEqual([{ a: [windowMs + 1], c: [] }, 0])
  snapshots.now(shard)
  for (const one of [shard, startParts(disk).shard])
    expect([one.minTime, one.maxTime, one.minValidMs]).toEqual([windowMs + 1, windowMs + 1, windowMs])
})

it('stale series leave on request, unless they return meanwhile', () => {
  const { shard } = startParts()
  const requests = []
  shard.onCutStaleSeries = (offset) => requests.push(offset)
  applyNext(shard, {
    names: 'abcde'.split(''),
    samples: [0, 1, 2, 3, 4].map((ref) => [ref, 5, ref === 3 ? 1 : staleNaN]),
  })
  applyNext(shard, { released: [0, 1, 2, 3] })
  expect([shard.endedSeries(), shard.limiter.usage.count()]).toEqual([[0, 1, 2], 5])
  applyNext(shard, { cutsStaleSeries: true })
  expect([requests, shard.limiter.usage.count()]).toEqual([[3], 2])
  shard.retiring = new Set(shard.endedSeries())
  applyNext(shard, { names: ['b'] })
  expect([...shard.dropRetiring()], 'pauses').toHaveLength(1)
  expect([Object.keys(timesOf(shard)), [...shard.retiring]]).toEqual([['b', 'd', 'e'], []])
})

it('a stale series that has returned with older samples has not ended', () => {
  const { shard, head } = startParts()
  const limits = { accounting: 2 }
  applyNext(shard, { names: ['a'], samples: [[0, 5, staleNaN]], limits })
  applyNext(shard, { released: [0], cutsStaleSeries: true })
  applyNext(shard, { names: ['a'], samples: [[0, 4]], limits })
  applyNext(shard, { released: [0] })
  head.outOfOrder.drop(head.outOfOrder.freeze(0))
  expect([head.hasEnded(0), shard.endedSeries()]).toEqual([true, []])
})

it('a deleted series makes room for a new one', () => {
  const { shard } = startParts()
  const limits = { seriesMax: 1 }
  applyNext(shard, { names: ['a'], samples: [[0, 1]], limits })
  applyNext(shard, { released: [0] })
  applyNext(shard, { names: ['b'], limits })
  applyNext(shard, { deletions: [deletionOf('a', 0, 1)] })
  applyNext(shard, { names: ['c'], limits })
  expect(timesOf(shard)).toEqual({ a: [], c: [] })
})

it('an abandoned shard leaves nothing in the head that it shares', () => {
  const { head, exemplars } = startParts()
  const shards = [0, 1].map((id) => new Shard(id, head, exemplars, silentLogger))
  for (const shard of shards) applyNext(shard, { names: [`m${shard.id}`], samples: [[0, 5]], exemplars: [[0, 5]] })
  for (const shard of shards) applyNext(shard, { samples: [[0, 4]], lateMs: 10 })
  shards[0].abandon()
  expect(shards.map(timesOf)).toEqual([{}, { m1: [4, 5] }])
  expect([head.live, exemplars.size]).toEqual([1, 1])
})
