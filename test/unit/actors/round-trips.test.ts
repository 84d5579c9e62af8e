// Round trips between nodes, measured by the echoes in their heartbeats.
import { expect, it } from 'vitest'
import { RoundTrips } from '../../../actors/membership/round-trips.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'

it('counts neither the wait for the next heartbeat nor the difference between clocks, and expires', async () => {
  const clock = simulatedClock()
  const own = new RoundTrips(1, clock)
  const peer = new RoundTrips(2, { ...clock, monotonicMs: () => clock.monotonicMs() + 77_000 })
  await clock.advance(5_000)

  const heartbeat = own.report([2])
  expect(heartbeat.echo).toBeUndefined()
  await clock.advance(30)
  peer.noteReport(1, heartbeat)

  await clock.advance(500)
  const echoing = peer.report([1])
  await clock.advance(20)
  own.noteReport(2, echoing)

  await clock.advance(9_999)
  expect(own.medianMs).toBe(50)
  await clock.advance(1)
  expect(own.medianMs).toBeUndefined()
})

it.each([
  { name: 'is the time to reach a majority', echoed: 1, tripsMs: [900, 5, 800, 20], medianMs: 20 },
  { name: 'may be zero', echoed: 1, tripsMs: [0], medianMs: 0 },
  { name: 'ignores an echo for another node', echoed: 9, tripsMs: [5], medianMs: undefined },
  { name: 'ignores an echo for an earlier process', echoed: 1, tripsMs: [-1], medianMs: undefined },
])('the median $name', ({ echoed, tripsMs, medianMs }) => {
  const own = new RoundTrips(1, { monotonicMs: () => 1_000 })
  for (const [i, ms] of tripsMs.entries())
    own.noteReport(i + 2, { sentMs: 0, echo: { node: echoed, sentMs: 1_000 - ms } })

  expect(own.medianMs).toBe(medianMs)
})

it('gives each node one echo a second, from each peer in turn', async () => {
  const clock = simulatedClock()
  const echoedBy = (number) => {
    const peers = [1, 2, 3].filter((other) => other !== number)
    const trips = new RoundTrips(number, clock)
    for (const peer of peers) trips.noteReport(peer, { sentMs: 0 })
    return trips.report(peers).echo.node
  }

  expect([1, 2, 3].map(echoedBy)).toEqual([2, 3, 1])
  await clock.advance(1_000)
  expect([1, 2, 3].map(echoedBy)).toEqual([3, 1, 2])
})
