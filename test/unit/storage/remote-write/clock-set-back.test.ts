// The storage accepts new samples at once after a clock that was ahead has been set back, so remote write must send
// them.
import { expect, it } from 'vitest'
import { sending, url } from '../../../support/storage/sending.ts'

it.each([2, 48])('sends new samples after the clock was %i hours ahead', async (hours) => {
  const world = sending()
  await world.apply({ url })
  await world.append(1)
  await world.append(2, world.clock.nowMs() + hours * 3_600_000)
  await world.append(3)
  await world.append(4)
  await world.stop()
  expect(world.values().filter((value) => value !== 2)).toEqual([1, 3, 4])
})

it('does not send an out-of-order sample while the clock is right', async () => {
  const world = sending()
  await world.apply({ url })
  world.builder.add(0, world.clock.nowMs(), 1)
  world.builder.add(0, world.clock.nowMs() - 60_000, 2)
  await world.append(3, world.clock.nowMs() + 1)
  await world.stop()
  expect(world.values()).toEqual([1, 3])
})
