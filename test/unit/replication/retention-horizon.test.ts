import { expect, it } from 'vitest'
import { RetentionHorizon } from '../../../src/replication/disk/retention-horizon.ts'
import { embeddedBus } from '../../../cluster/embedded/bus.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'

it('goes by the fullest of the nodes that have the same limit', async () => {
  const clock = simulatedClock(10_000)
  const bus = embeddedBus(clock)
  const a = new RetentionHorizon(bus, clock)
  const b = new RetentionHorizon(bus, clock)
  expect(b.fromMs('100')).toBe(-Infinity)
  a.publish('100', -Infinity)
  a.publish('100', 5000)
  await clock.advance(1)
  b.publish('100', 4000)
  await clock.advance(1)
  expect([a, b].map((one) => one.fromMs('100'))).toEqual([5000, 5000])
  expect(b.fromMs('200')).toBe(-Infinity)
})

it('never adopts a cutoff in the future, which would delete every new block', async () => {
  const clock = simulatedClock(10_000)
  const bus = embeddedBus(clock)
  const ahead = { nowMs: () => 1e9 }
  const [a, b, c] = [clock, ahead, clock].map((own) => new RetentionHorizon(bus, own))
  a.publish('100', 1e9)
  expect(a.fromMs('100')).toBe(10_000)
  b.publish('100', 1e9)
  await clock.advance(0)
  // The clock is corrected
  ahead.nowMs = () => clock.nowMs()
  b.publish('100', 5_000)
  await clock.advance(60_000)
  expect([a, b, c].map((one) => one.fromMs('100'))).toEqual([10_000, 10_000, 10_000])
})
