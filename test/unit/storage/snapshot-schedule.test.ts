import { describe, expect, it } from 'vitest'
import { SnapshotSchedule } from '../../../src/storage/worker/snapshot-schedule.ts'
import { promisesOnly, simulatedClock } from '../../../src/ports/simulated/clock.ts'

/**
 * A schedule over shards of so many series; snapshots taken are [shard, second]. A tail of a millisecond is worth one.
 */
function rig(series: readonly number[], takes = true) {
  const clock = simulatedClock(0, promisesOnly())
  const taken: [shard: number, second: number][] = []
  const schedule = new SnapshotSchedule(clock, { tailUs: 1_000, quietMs: 1_000 }, (shard) => {
    taken.push([shard, Math.floor(clock.monotonicMs() / 1000)])
    if (!takes) return
    schedule.began(shard)
    schedule.ended(shard, series[shard]!)
  })
  series.forEach((count, shard) => schedule.opened(shard, count))
  return { clock, taken, schedule }
}

describe('a snapshot by what replaying would take', () => {
  // a snapshot of no series is taken to take 2 ms, one of 10,000 series 7 ms; a record 20 µs, a sample 0.15 µs, a new
  // series 2.5 µs
  it.each<[string, number, number, number, number, [number, number][]]>([
    ['is taken when the shard is quiet', 0, 1, 10_000, 0, [[0, 1]]],
    ['is not taken for a tail that is short', 0, 1, 6_000, 0, []],
    ['is not taken for a tail that is short beside the snapshot', 10_000, 1, 20_000, 0, []],
    ['is taken when the tail is half the snapshot and the shard is quiet', 10_000, 1, 40_000, 0, [[0, 1]]],
    ['is taken of a busy shard when the tail is eight times the least', 0, 20, 10_000, 0, [[0, 2], [0, 4]]],
    ['is taken of a busy shard when the tail is four times the snapshot', 10_000, 20, 30_000, 0, [[0, 2], [0, 4]]],
    ['counts series that are new', 10_000, 1, 1_500, 1_500, [[0, 1]]],
  ])('%s', async (_, series, records, samples, created, expected) => {
    const { clock, taken, schedule } = rig([series])
    for (let i = 0; i < records; i++) {
      schedule.applied(0, samples, created)
      await clock.advance(records === 1 ? 10_000 : 333)
    }
    expect(taken).toEqual(expected)
  }) // prettier-ignore

  it('is taken of a busy shard a second after the last of many new series has come', async () => {
    const { clock, taken, schedule } = rig([10_000])
    for (let i = 0; i < 40; i++) {
      schedule.applied(0, 200, i < 10 ? 200 : 0)
      await clock.advance(333)
    }
    expect(taken).toEqual([[0, 4]])
  })

  it('leaves what came while it was written to the next one', async () => {
    const { clock, taken, schedule } = rig([0], false)
    schedule.applied(0, 10_000, 0)
    await clock.advance(1_200)
    schedule.began(0)
    schedule.applied(0, 10_000, 0)
    schedule.ended(0, 0)
    await clock.advance(10_000)
    expect(taken.slice(0, 2)).toEqual([[0, 1], [0, 2]]) // prettier-ignore
  })

  it('is not asked for again while it cannot be written', async () => {
    const { clock, taken, schedule } = rig([0], false)
    schedule.applied(0, 10_000, 0)
    await clock.advance(1_200)
    schedule.began(0)
    schedule.failed(0)
    schedule.ended(0, null)
    schedule.applied(0, 100_000, 0)
    await clock.advance(60_000)
    expect(taken).toHaveLength(1)
    // the one that is due by the clock comes through
    schedule.began(0)
    schedule.ended(0, 0)
    schedule.applied(0, 10_000, 0)
    await clock.advance(2_000)
    expect(taken.length).toBeGreaterThan(1)
  })

  it('comes one at a time, of all shards that need one', async () => {
    const { clock, taken, schedule } = rig([0, 0, 0])
    for (const shard of [0, 1, 2]) schedule.applied(shard, 10_000, 0)
    await clock.advance(60_000)
    expect(taken.map(([shard]) => shard)).toEqual([0, 1, 2])
  })

  it('that cannot be taken is tried again, and others have their turn', async () => {
    const { clock, taken, schedule } = rig([0, 0], false)
    for (const shard of [0, 1]) schedule.applied(shard, 10_000, 0)
    await clock.advance(3_400)
    expect(taken.map(([shard]) => shard)).toEqual([0, 1, 0, 1, 0])
    schedule.stop()
    await clock.advance(60_000)
    expect(taken).toHaveLength(5)
  })
})

// A shard without series is busy from 8 ms of replay on: one record of 53,200 samples
it.each([
  [54_000, 4_999, true],
  [54_000, 5_000, false],
  [53_000, 4_999, false],
  [53_000, 5_000, false],
])('a snapshot of %i new samples, %i ms after the last one, is short-lived: %s', async (samples, afterMs, expected) => {
  const { clock, schedule } = rig([0], false)
  schedule.applied(0, samples, 0)
  expect(schedule.isShortLived(0), 'the first one').toBe(false)
  schedule.began(0)
  schedule.ended(0, 0)
  await clock.advance(afterMs)
  schedule.applied(0, samples, 0)
  expect(schedule.isShortLived(0)).toBe(expected)
})

// One record of n new series takes 20 + 2.5 n µs. Polls are half a second apart, so a busy shard is taken in second 0
it.each([
  ['just below the least tail', 0, 391, false, []],
  ['of the least tail, when the shard is idle', 0, 392, false, [1]],
  ['of too few new series, while records go on', 0, 399, true, []],
  ['of enough new series, while records go on', 0, 400, true, [1]],
  ['of too few new series beside the snapshot', 10_000, 1_399, true, []],
  ['just below a busy tail', 0, 3_191, false, [1]],
  ['of a busy tail', 0, 3_192, false, [0]],
])('a record %s', async (_, series, created, goesOn, seconds) => {
  const { clock, taken, schedule } = rig([series])
  schedule.applied(0, 0, created)
  await clock.advance(700)
  if (goesOn) schedule.applied(0, 0, 0)
  await clock.advance(300)
  expect(taken.map(([, second]) => second)).toEqual(seconds)
})

it('a tail that is short beside the last snapshot is neither polled, nor taken with that of another shard', async () => {
  const { clock, taken, schedule } = rig([0, 0])
  schedule.ended(0, 10_000)
  schedule.applied(0, 0, 800)
  await clock.advance(500)
  expect(clock.pending).toBe(0)
  schedule.applied(1, 0, 800)
  await clock.advance(10_000)
  expect(taken.map(([shard]) => shard)).toEqual([1])
})

it.each(['closed', 'stop'])('nothing is requested after %s, even if a snapshot ends later', async (method) => {
  const { clock, taken, schedule } = rig([0])
  schedule.applied(0, 100_000, 0)
  schedule[method](0)
  schedule.failed(0)
  schedule.ended(0, 0)
  await clock.advance(10_000)
  expect(taken).toEqual([])
})
