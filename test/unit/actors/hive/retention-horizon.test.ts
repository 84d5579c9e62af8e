import { expect, it } from 'vitest'
import { RetentionHorizon } from '../../../../actors/hive/retention-horizon.ts'
import { embeddedBus } from '../../../../cluster/embedded/bus.ts'
import { simulatedClock } from '../../../../src/ports/simulated/clock.ts'

it('goes by the fullest of the nodes that have the same limit', async () => {
  const clock = simulatedClock(0)
  const bus = embeddedBus(clock)
  const [a, b] = [new RetentionHorizon(bus), new RetentionHorizon(bus)]
  expect(b.fromMs('100')).toBe(-Infinity)
  a.publish('100', -Infinity)
  a.publish('100', 5000)
  await clock.advance(1)
  b.publish('100', 4000)
  await clock.advance(1)
  expect([a, b].map((one) => one.fromMs('100'))).toEqual([5000, 5000])
  expect(b.fromMs('200')).toBe(-Infinity)
})
