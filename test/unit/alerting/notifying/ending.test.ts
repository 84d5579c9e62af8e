import { expect, it } from 'vitest'
import { Ending } from '../../../../src/alerting/notifying/ending.ts'
import { simulatedClock } from '../../../../src/ports/simulated/clock.ts'

it.each([
  [null, [100, 200], false],
  ['leave', [40, 40], false],
  ['cut', [40, 40], true],
])('%s after 40 ms: running and later waits end at %j', async (end, want, isCut) => {
  const clock = simulatedClock()
  const ending = new Ending(clock)
  const endedMs = []
  const sleep = () => ending.sleep(100).then(() => endedMs.push(clock.monotonicMs()))
  void sleep().then(sleep)
  if (end !== null) clock.after(40, () => ending[end]())
  await clock.advance(200)
  expect([endedMs, ending.isLeaving, ending.whenCut.aborted]).toEqual([want, end !== null, isCut])
})
