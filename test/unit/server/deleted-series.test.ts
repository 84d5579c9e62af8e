import { expect, it } from 'vitest'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { DeletedSeries } from '../../../src/server/prometheus/deleted-series.ts'

it('releases idle series once more for a deletion during the wait', async () => {
  const clock = simulatedClock(0)
  const releasedAt = []
  const deleted = new DeletedSeries(clock, null, () => releasedAt.push(clock.nowMs()))
  deleted.notifyAll()
  await clock.advance(15_000)
  deleted.notifyAll()
  await clock.advance(100_000)
  expect(releasedAt).toEqual([21_000, 42_000])
})
