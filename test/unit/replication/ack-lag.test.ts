import { expect, it } from 'vitest'
import { AckLag, lagMsMax } from '../../../src/replication/writing/ack-lag.ts'

/** Writes a record every second for a minute, and returns the seconds in which the shard counts as lagging. */
function laggingSeconds(ackedAt: (second: number) => number | null) {
  const lag = new AckLag()
  const lagging = []
  for (let second = 1; second <= 120; second++) {
    if (second <= 60) lag.noteAccepted(second, second * 1000)
    const offset = ackedAt(second)
    if (offset !== null) lag.noteAck(offset, second * 1000)
    if (lag.isLagging(second * 1000)) lagging.push(second)
  }
  return lagging
}

it('a leader with a steady, short delay is not lagging', () => {
  expect(laggingSeconds((second) => second - lagMsMax / 1000)).toEqual([])
})

it('a leader that falls behind is lagging until it has caught up', () => {
  const lagging = laggingSeconds((second) => (second < 80 ? Math.floor(second / 2) : 60))
  expect([lagging[0], lagging.at(-1), lagging.length]).toEqual([23, 79, 57])
})

it('replicas that are down are not lagging, also after a time of overload', () => {
  expect(laggingSeconds((second) => (second < 5 ? second : null))).toEqual([])
  expect(laggingSeconds((second) => (second < 30 ? Math.floor(second / 2) : null)).at(-1)).toBe(38)
})

it('an ack that overtakes the response of NATS counts', () => {
  const lag = new AckLag()
  lag.noteAck(1, 0)
  lag.noteAccepted(1, 0)
  lag.noteAck(1, 2 * lagMsMax)
  expect(lag.isLagging(2 * lagMsMax)).toBe(false)
})
