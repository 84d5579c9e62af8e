import { expect, it, vi } from 'vitest'
import { SyncTimer } from '../../../src/replication/disk/sync-timer.ts'
import { VirtualClock } from '../../support/virtual-clock.ts'

it.each([
  [100, 100],
  [500, 300],
  [4_299, 300],
  [4_300, 0],
])('%i ms after its start, a sync of 300 ms counts as %i', async (laterMs, durationMs) => {
  const clock = new VirtualClock(1_000)
  const timer = new SyncTimer(clock)
  void timer.time(() => clock.sleep(300))
  await clock.advance(laterMs)
  expect(timer.durationMs).toBe(durationMs)
})

it('probes with one sync at a time, also after failures, until it is stopped', async () => {
  const clock = new VirtualClock()
  const syncNames = vi.fn(() => clock.sleep(3_000).then(() => Promise.reject(new Error('broken'))))
  const stop = new SyncTimer(clock).probe({ syncNames }, '/data')
  await clock.advance(7_000)
  stop()
  await clock.advance(9_000)
  expect(syncNames.mock.calls).toEqual([['/data'], ['/data']])
})
