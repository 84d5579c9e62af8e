import { expect, it } from 'vitest'
import { Ending } from '../../../../../src/alerting/alertmanager/notifying/ending.ts'
import { simulatedClock } from '../../../../../src/core/ports/simulated/clock.ts'

it.each([
  { name: 'take their full time', end: null, endsMs: [100, 200], isCut: false },
  { name: 'end on leaving', end: 'stop', endsMs: [40, 40], isCut: false },
  { name: 'end on a cut', end: 'abort', endsMs: [40, 40], isCut: true },
])('running and later waits $name', async ({ end, endsMs, isCut }) => {
  const clock = simulatedClock()
  const ending = new Ending(clock)
  const endedMs = []
  const sleep = () => ending.sleep(100).then(() => endedMs.push(clock.monotonicMs()))
  void sleep().then(sleep)
  if (end !== null) clock.after(40, () => ending[end]())
  await clock.advance(200)
  expect([endedMs, ending.isStopping, ending.abortSignal.aborted]).toEqual([endsMs, end !== null, isCut])
})
