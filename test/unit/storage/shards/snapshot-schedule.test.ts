import { describe, expect, it } from 'vitest'
import { SnapshotSchedule } from '../../../../src/storage/shards/worker/snapshot-schedule.ts'
import { promisesOnly, simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'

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
    {
      name: 'is taken when the shard is quiet',
      series: 0,
      records: 1,
      samples: 10_000,
      created: 0,
      expected: [[0, 1]],
    },
    { name: 'is not taken for a tail that is short', series: 0, records: 1, samples: 6_000, created: 0, expected: [] },
    {
      name: 'is not taken for a tail that is short beside the snapshot',
      series: 10_000,
      records: 1,
      samples: 20_000,
      created: 0,
      expected: [],
    },
    {
      name: 'is taken when the tail is half the snapshot and the shard is quiet',
      series: 10_000,
      records: 1,
      samples: 40_000,
      created: 0,
      expected: [[0, 1]],
    },
    {
      name: 'is taken of a busy shard when the tail is eight times the least',
      series: 0,
      records: 20,
      samples: 10_000,
      created: 0,
      expected: [
        [0, 2],
        [0, 4],
      ],
    },
    {
      name: 'is taken of a busy shard when the tail is four times the snapshot',
      series: 10_000,
      records: 20,
      samples: 30_000,
      created: 0,
      expected: [
        [0, 2],
        [0, 4],
      ],
    },
    {
      name: 'counts series that are new',
      series: 10_000,
      records: 1,
      samples: 1_500,
      created: 1_500,
      expected: [[0, 1]],
    },
  ])('$name', async ({ series, records, samples, created, expected }) => {
    const { clock, taken, schedule } = rig([series])
    for (let i = 0; i < records; i++) {
      schedule.applied(0, samples, created)
      await clock.advance(records === 1 ? 10_000 : 333)
    }
    expect(taken).toEqual(expected)
  })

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
  { name: 'short-lived after many samples in a short time', samples: 54_000, afterMs: 4_999, isShortLived: true },
  { name: 'not short-lived after a longer time', samples: 54_000, afterMs: 5_000, isShortLived: false },
  { name: 'not short-lived after fewer samples', samples: 53_000, afterMs: 4_999, isShortLived: false },
  { name: 'not short-lived after few samples in a long time', samples: 53_000, afterMs: 5_000, isShortLived: false },
])('a snapshot is $name', async ({ samples, afterMs, isShortLived }) => {
  const { clock, schedule } = rig([0], false)
  schedule.applied(0, samples, 0)
  expect(schedule.isShortLived(0), 'the first one').toBe(false)
  schedule.began(0)
  schedule.ended(0, 0)
  await clock.advance(afterMs)
  schedule.applied(0, samples, 0)
  expect(schedule.isShortLived(0)).toBe(isShortLived)
})

// One record of n new series takes 20 + 2.5 n µs. Polls are half a second apart, so a busy shard is taken in second 0
it.each([
  { name: 'just below the least tail', series: 0, created: 391, goesOn: false, seconds: [] },
  { name: 'of the least tail, when the shard is idle', series: 0, created: 392, goesOn: false, seconds: [1] },
  { name: 'of too few new series, while records go on', series: 0, created: 399, goesOn: true, seconds: [] },
  { name: 'of enough new series, while records go on', series: 0, created: 400, goesOn: true, seconds: [1] },
  { name: 'of too few new series beside the snapshot', series: 10_000, created: 1_399, goesOn: true, seconds: [] },
  { name: 'just below a busy tail', series: 0, created: 3_191, goesOn: false, seconds: [1] },
  { name: 'of a busy tail', series: 0, created: 3_192, goesOn: false, seconds: [0] },
])('a record $name', async ({ series, created, goesOn, seconds }) => {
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
