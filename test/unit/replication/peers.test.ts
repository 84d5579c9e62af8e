// A node that has started again since it was asked will never answer, though it is there.
import { expect, it } from 'vitest'
import { encodePeerMessage, decodePeerMessage } from '../../../protocols/bus/peer-message.ts'
import { simulatedClock } from '../../../src/ports/simulated/clock.ts'
import { Peers } from '../../../src/replication/peers/peers.ts'

it.each([
  ['has started again since', 1_000, 'given up'],
  ['has been there all the time', 60_000, 'answered'],
])('a question to a node that %s', async (_, answeringMs, outcome) => {
  const clock = simulatedClock(1.7e12)
  const answer = (value) => ({ status: 200, body: encodePeerMessage(value) })
  const request = async ({ body, signal }) => {
    if (decodePeerMessage(body).kind === 'ping') return answer(answeringMs)
    return Promise.race([
      clock.sleep(30_000).then(() => answer('late')),
      new Promise((_, reject) => signal.addEventListener('abort', () => reject(new Error('aborted')))),
    ])
  }
  const membership = {
    table: { secret: 's', nodes: [{ number: 2, name: 'b', address: 'http://b:80' }] },
    isAlive: () => true,
    onChange: () => () => {},
  }
  const peers = new Peers({ client: () => ({ request }) }, membership, clock)
  const asked = peers.request(2, { kind: 'copy', shard: 0 }, 600_000).then(
    () => 'answered',
    ({ code }) => (code === 'UNAVAILABLE' ? 'given up' : code),
  )
  const beganMs = clock.monotonicMs()
  const took = asked.then(() => clock.monotonicMs() - beganMs)
  await clock.advance(31_000)
  expect(await asked).toBe(outcome)
  expect((await took) < 5_000).toBe(outcome === 'given up')
})
