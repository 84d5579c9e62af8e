import { describe, expect, it } from 'vitest'
import { HistoryQueries } from '../../../actors/history/querying.ts'
import { sourceNumber } from '../../../src/history/blocks/description.ts'
import { uploadedRanges } from '../../../src/history/uploaded-ranges.ts'
import { simulatedClock } from '../../../src/ports/simulated/clock.ts'
import { completeFromMs, wholeFromMs } from '../../../src/server/history/local-start.ts'
import { blockHints, newCompaction } from '../../../src/tsdb/block/meta.ts'
import { blockUlid, derivedUlid, lateBlockUlid } from '../../../src/tsdb/block/ulid.ts'
import { mergedDescription } from '../../../src/tsdb/compact/plan.ts'
import { wholeUlid } from '../../../src/tsdb/compact/whole-blocks.ts'

it.each([
  ['nothing but a head', [], 7],
  [
    'all shards alike',
    [
      [0, 10, 20],
      [1, 10, 20],
    ],
    10,
  ],
  [
    'one has lost a block of a shorter window',
    [
      [0, 10, 40],
      [1, 20, 30],
      [1, 30, 40],
    ],
    20,
  ],
  [
    'one has cut its last samples into a window that the others have lost',
    [
      [0, 10, 20],
      [1, 20, 30],
    ],
    20,
  ],
  [
    'one had its first series later',
    [
      [0, 10, 20],
      [0, 20, 30],
      [1, 30, 40],
    ],
    10,
  ],
])('local samples are whole from there on: %s', (_, blocks, fromMs) => {
  const metas = blocks.map(([shard, minTime, maxTime]) => ({ minTime, maxTime, promhive: { shard } }))
  expect(wholeFromMs(metas, blocks.length === 0 ? 7 : 50)).toBe(fromMs)
})

describe('with windows of 10 ms and a head from 100 on', () => {
  const block = (ulid: string, minTime: number, maxTime: number, hints = []) => ({
    ulid,
    minTime,
    maxTime,
    compaction: newCompaction(ulid, hints),
    promhive: { shard: 0 },
  })
  const cut = (...starts: number[]) => starts.map((start) => block(blockUlid(0, start, start + 10, 'head', 0), start, start + 10))
  const late = (start: number) => block(lateBlockUlid(0, start, start + 10, 123_456_789), start, start + 10, [blockHints.outOfOrder])
  const lateCopy = (start: number) => block(derivedUlid(late(start).ulid, 'shard 4'), start, start + 10, [blockHints.outOfOrder])
  const snapshot = (from: number, to: number) => block(blockUlid(0, from, to, 'snapshot', 7), from, to)
  /** One merged block in the bucket. */
  const bucket = (starts: number[]) => {
    const sources = Float64Array.from(starts, (start) => sourceNumber(wholeUlid(start, start + 10, 'eu'))).sort()
    return uploadedRanges([{ minTime: starts[0], maxTime: starts.at(-1) + 10, sources }], 10, 'eu')
  }
  const all = [10, 20, 30, 40, 50, 60, 70, 80, 90]

  it.each([
    ['nothing is lost', cut(60, 70, 80, 90), all, 60],
    ['late samples are in stored windows', [...cut(70, 80, 90), late(70), late(80)], all, 70],
    ['late samples are in a removed window', [late(60), ...cut(70, 80, 90)], all, 70],
    ['the same after a split', [lateCopy(60), ...cut(70, 80, 90)], all, 70],
    ['there are only late samples', [late(60), late(70)], all, 100],
    ['the server was down', cut(40, 50, 80, 90), [30, 40, 50, 80, 90], 40],
    ['late samples have filled the time when it was down', [...cut(60), late(70), ...cut(80, 90)], all, 60],
    ['a backup lacks windows', cut(20, 30, 80, 90), [10, 20, 30, 40, 50, 80, 90], 60],
    ['a backup lacks one window', [...cut(20), snapshot(30, 44), ...cut(80, 90)], [20, 30, 40, 50, 80, 90], 60],
    ['a backup lacks no whole window', [...cut(20), snapshot(30, 44), ...cut(80, 90)], [20, 30, 40, 80, 90], 20],
    ['a backup is just restored', cut(20, 30), [20, 30, 40, 50], 60],
  ])('the bucket is read up to the right time, before and after a compaction: %s', (_, blocks, uploaded, fromMs) => {
    expect(completeFromMs(blocks, 100, bucket(uploaded), 10)).toBe(fromMs)
    expect(completeFromMs([{ ...mergedDescription(blocks), promhive: { shard: 0 } }], 100, bucket(uploaded), 10)).toBe(fromMs)
  })

  it('the old head of a shard whose series have ended does not stand in for lost windows', () => {
    expect(completeFromMs(cut(20, 30, 80, 90), 25, bucket(all), 10)).toBe(80)
  })
})

it.each([
  [10, [{ startMs: 0, endMs: 9 }]],
  [11, []],
])('a block of %i ms with one source counts as uploaded only if it is not longer than a window', (maxTime, ranges) => {
  expect(uploadedRanges([{ minTime: 0, maxTime, sources: Float64Array.of(1) }], 10, 'eu')).toEqual(ranges)
})

it('queries determine the start of the local samples again after ten seconds, and after a listing of the bucket', async () => {
  const clock = simulatedClock()
  const client = { status: null }
  let startMs = 1
  const queries = new HistoryQueries({ client, clock, localStartMs: async () => startMs++ })
  const known = () => queries.unreadFromMs({})
  expect(await known()).toBe(1)
  await clock.advance(10_000)
  expect(await known()).toBe(1)
  await clock.advance(1)
  expect(await known()).toBe(2)
  client.status = { listedMs: 5, sources: [] }
  expect([await known(), await known()]).toEqual([3, 3])
})
