import { expect, it } from 'vitest'
import { within } from '../../../../src/core/ports/clock.ts'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'

it.each([
  { workMs: 99, fails: false, expected: 'done' },
  { workMs: 99, fails: true, expected: 'failed' },
  { workMs: 101, fails: false, expected: undefined },
  { workMs: 101, fails: true, expected: undefined },
])('work of $workMs ms gives $expected within 100 ms', async ({ workMs, fails, expected }) => {
  const clock = simulatedClock()
  const work = clock.sleep(workMs).then(() => (fails ? Promise.reject(new Error('failed')) : 'done'))
  const outcome = within(clock, 100, work).catch((thrown: Error) => thrown.message)
  await clock.advance(200)
  expect(await outcome).toBe(expected)
})

it('leaves no timer', async () => {
  const clock = simulatedClock()
  await within(clock, 100, Promise.resolve())
  await clock.advance(0)
  expect(await clock.step()).toBe(false)
})
