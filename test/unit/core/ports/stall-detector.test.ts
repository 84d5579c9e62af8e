import { expect, it } from 'vitest'
import { StallDetector } from '../../../../src/core/ports/stall-detector.ts'

it.each([
  { event: 'a run on time', wallMs: 3000, monotonicMs: 3000, expected: [false, false] },
  { event: 'a stall', wallMs: 3001, monotonicMs: 3001, expected: [true, true] },
  { event: 'a sleep of the machine', wallMs: 3001, monotonicMs: 0, expected: [true, true] },
  { event: 'a clock that is set back', wallMs: -3001, monotonicMs: 0, expected: [false, true] },
  { event: 'a stall that a clock step hides', wallMs: 0, monotonicMs: 3001, expected: [true, true] },
])('$event', ({ wallMs, monotonicMs, expected }) => {
  const clock = { nowMs: () => 0, monotonicMs: () => 0 }
  const detector = new StallDetector(clock)
  expect(detector.hasStalled(3000)).toBe(true)
  detector.mark()
  Object.assign(clock, { nowMs: () => wallMs, monotonicMs: () => monotonicMs })
  expect([detector.hasStalled(3000), detector.hasStalledOrJumped(3000)]).toEqual(expected)
})
