import { expect, it } from 'vitest'
import { Liveness } from '../../../actors/membership/liveness.ts'
import { simulatedClock } from '../../../src/ports/simulated/clock.ts'

it('tells a clock that is wrong from heartbeats that were held back', async () => {
  const clock = simulatedClock(1_000_000)
  const liveness = new Liveness(clock, 1)
  const heartbeat = (lateMs: number, skewMs = 0): void =>
    liveness.hear({ number: 2, configuration: '', wallMs: clock.nowMs() - lateMs + skewMs })
  for (let i = 0; i < 40; i++) {
    heartbeat(5)
    await clock.advance(1000)
  }
  // Servers hang for twelve seconds, and then deliver what they had.
  await clock.advance(12_000)
  for (let lateMs = 12_000; lateMs >= 0; lateMs -= 1000) heartbeat(lateMs)
  expect(Math.abs(liveness.skewMs(2))).toBeLessThan(10)
  for (let i = 0; i < 31; i++) {
    await clock.advance(1000)
    heartbeat(5, -3000)
  }
  expect(liveness.skewMs(2)).toBe(-3005)
  heartbeat(5, 4000)
  expect(liveness.skewMs(2)).toBe(3995)
  expect(liveness.skewMs(3)).toBe(0)
})

it('knows that its own clock is wrong when two others agree', async () => {
  const clock = simulatedClock(1_000_000)
  let setMs = 0
  const liveness = new Liveness({ ...clock, nowMs: () => clock.nowMs() + setMs, monotonicMs: () => clock.monotonicMs() }, 1)
  const hear = async (...numbers: readonly number[]): Promise<boolean> => {
    for (let i = 0; i < 6; i++) {
      for (const number of [1, ...numbers]) liveness.hear({ number, configuration: '', wallMs: clock.nowMs() + (number === 1 ? setMs : 0) })
      await clock.advance(1000)
    }
    return liveness.isClockOff
  }
  expect(await hear(2, 3)).toBe(false)
  setMs = 300_000
  expect(await hear(2, 3)).toBe(true)
  setMs = -300_000
  expect(await hear(2, 3)).toBe(true)
  setMs = 0
  expect(await hear(2, 3)).toBe(false)
  setMs = 300_000
  // of two clocks nobody knows which one is right
  await clock.advance(10_000)
  expect(await hear(2)).toBe(false)
})
