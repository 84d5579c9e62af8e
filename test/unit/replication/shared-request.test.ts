// Remote write drops samples of unknown type in its stateless modes, so the metadata that shards share must never be
// older than the call.
import { expect, it } from 'vitest'
import { sharedRequest } from '../../../src/replication/reading/shared-request.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'

it('gives each caller a response from after its call, with at most one request a second', async () => {
  const clock = simulatedClock(0)
  const starts = []
  const request = sharedRequest(clock, 1_000, async () => (starts.push(clock.nowMs()), clock.nowMs()))
  const callsMs = [0, 0, 10, 999, 1_001, 5_000]
  const responses = callsMs.map((atMs) => clock.sleep(atMs).then(request))
  await clock.advance(10_000)
  expect(await Promise.all(responses)).toEqual([0, 0, 1_000, 1_000, 2_000, 5_000])
  expect(starts).toEqual([0, 1_000, 2_000, 5_000])
})
