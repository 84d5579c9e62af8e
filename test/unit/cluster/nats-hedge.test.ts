import { expect, it } from 'vitest'
import { hedge } from '../../../cluster/nats/hedge.ts'
import { simulatedClock } from '../../../src/ports/simulated/clock.ts'

it.each([
  { end: 'resolve', outcome: { status: 'fulfilled', value: 'first' } },
  { end: 'reject', outcome: { status: 'rejected', reason: 'first' } },
])('starts no more attempts after a late $end', async ({ end, outcome }) => {
  const clock = simulatedClock(0)
  const attempts = []
  const result = hedge(clock, 700, () => new Promise((resolve, reject) => attempts.push({ resolve, reject })))

  await clock.advance(2_000)
  attempts[0][end]('first')
  attempts[1].reject('timeout')
  expect(await Promise.allSettled([result])).toEqual([outcome])

  await clock.advance(10_000)
  expect(attempts).toHaveLength(3)
})
